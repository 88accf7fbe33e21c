"""The lanes `lint` and `tests`: what a change must pass first."""
from kit.run import lane
from lanes.lint import lint
from lanes.tests import tests

if __name__ == "__main__":
    lane("quick", lambda: lint() | tests())
