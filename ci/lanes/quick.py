"""The lanes `lint` and `tests`: what a change must pass first."""
from lanes.lint import lint
from lanes.tests import tests
from support.run import lane

if __name__ == "__main__":
    lane("quick", lambda: lint() | tests())
