"""Runs the sandbox's examples as a user would, from a copy outside the checkout: sandbox [rdkafka] [python] [java]."""
import argparse
import pathlib
import re
import subprocess
import tempfile

from support import cargo, projects
from support.cache import PYTHON, python
from support.run import ROOT, Failed, lane, sh


def passed(done: subprocess.CompletedProcess[str], pattern: str = r"(\d+) passed") -> int:
    count = sum(int(number) for number in re.findall(pattern, done.stdout))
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


def run_java(example: pathlib.Path) -> int:
    """Installs the artifact in Maven's local repository, and runs the example's tests with the binary that the artifact brings."""
    sources = "".join(file.read_text() for file in example.rglob("*.java"))
    if any(block not in sources for block in re.findall(r"```java\n(.*?)```", (ROOT / "docs" / "junit.md").read_text(), re.S)):
        raise Failed("docs/junit.md has a test that examples/java lacks")
    binary = cargo.build("highwater")
    version = sh([binary, "--version"], quiet=True).stdout.split()[1]
    for file in ROOT / "java" / "pom.xml", ROOT / "docs" / "junit.md", example / "pom.xml":
        if f"<version>{version}</version>" not in file.read_text():
            raise Failed(f"{file} does not have the version {version}")
    # Like the default, this path is not canonical.
    directory = binary.parent / ".." / binary.parent.name
    sh(["mvn", "-B", "-q", "-f", ROOT / "java", f"-Dhighwater.directory={directory}", "install"], quiet=True)
    return passed(sh(["mvn", "-B", "test"], {"HIGHWATER_BINARY": ""}, quiet=True, cwd=example), r"Tests run: (\d+),.* in ")


EXAMPLES = {"java": run_java, "python": run_python, "rdkafka": run_rdkafka}


def run_examples(names: list[str]) -> dict[str, int]:
    figures = {}
    with tempfile.TemporaryDirectory(prefix="highwater-examples-") as directory:
        for name in names:
            copy = projects.copy(ROOT / "examples" / name, pathlib.Path(directory, name))
            figures[f"{name}_tests"] = EXAMPLES[name](copy)
    return figures


if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="ci/lane sandbox", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="EXAMPLE", help="the examples to run; by default all")
    given = parser.parse_args()
    if unknown := [name for name in given.names if name not in EXAMPLES]:
        parser.error(f"unknown example {' '.join(unknown)}; there are: {' '.join(EXAMPLES)}")
    lane("sandbox", lambda: run_examples(given.names or list(EXAMPLES)))
