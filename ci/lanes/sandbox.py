"""Runs the sandbox's examples as a user would, from a copy outside the checkout: sandbox [rdkafka] [python]."""
import argparse
import pathlib
import re
import subprocess
import tempfile

from support import projects
from support.cache import PYTHON, python
from support.run import ROOT, Failed, lane, sh


def passed(done: subprocess.CompletedProcess[str]) -> int:
    count = sum(int(number) for number in re.findall(r"(\d+) passed", done.stdout))
    if not count:
        raise Failed(f"no test ran:\n{done.stdout}")
    return count


def run_rdkafka(example: pathlib.Path) -> int:
    return passed(sh(["cargo", "test", "-q"], projects.prepare_rdkafka(), quiet=True, cwd=example))


def run_python(example: pathlib.Path) -> int:
    """Installs the wheel in a new virtual environment, and runs the example's tests with the binary that the wheel brings."""
    if missing := set((example / "requirements.txt").read_text().split()) - set(PYTHON):
        raise Failed(f"examples/python/requirements.txt has versions that ci/support/cache.py lacks: {' '.join(sorted(missing))}")
    interpreter = projects.install_wheel(example, python())
    # The tests mostly wait. With so few tests, pytest-xdist deals them out in turn, so the two long ones run side by side.
    parallel = ["-n", "4"]
    return passed(sh([interpreter, "-m", "pytest", "-q", "--tb=short", *parallel], projects.PYTHON_ENVIRONMENT, quiet=True, cwd=example))


EXAMPLES = {"python": run_python, "rdkafka": run_rdkafka}


def run_examples(names: list[str]) -> dict[str, int]:
    figures = {}
    with tempfile.TemporaryDirectory(prefix="highwater-examples-") as directory:
        for name in names:
            copy = projects.copy(ROOT / "examples" / name, pathlib.Path(directory, name))
            figures[f"{name}_tests"] = EXAMPLES[name](copy)
    return figures


if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="ci/lane sandbox", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="EXAMPLE", help="the examples to run; by default both")
    given = parser.parse_args()
    if unknown := [name for name in given.names if name not in EXAMPLES]:
        parser.error(f"unknown example {' '.join(unknown)}; there are: {' '.join(EXAMPLES)}")
    lane("sandbox", lambda: run_examples(given.names or list(EXAMPLES)))
