"""Formatting, the architecture lint, ruff, mypy, actionlint and clippy."""
import pathlib
import sys

from support import cargo
from support.cache import go_tool, python
from support.run import ROOT, Failed, lane, listed_files, sh

CI = ROOT / "ci"
SETTINGS = CI / "tools" / "lint"
# Pinned, so that a new release of a linter cannot fail an unchanged commit.
PYTHON_LINTERS = ["mypy==2.5.0", "ruff==0.17.8"]
ACTIONLINT = "github.com/rhysd/actionlint/cmd/actionlint@v1.7.12"


def is_python(file: pathlib.Path) -> bool:
    if file.suffix:
        return file.suffix in (".py", ".pyi")
    first_line = file.read_bytes().partition(b"\n")[0]
    return first_line.startswith(b"#!") and b"python" in first_line


def is_test(name: str) -> bool:
    path = pathlib.PurePath(name)
    return path.name.startswith("test_") or path.name == "conftest.py" or "tests" in path.parent.parts


def lint_python() -> int:
    """Checks all Python files that are not exempt, and returns their number."""
    lines = (SETTINGS / "python-exempt.txt").read_text().splitlines()
    exempt = {line for line in lines if line and not line.startswith("#")}
    files = {name for name in listed_files(ROOT) if is_python(ROOT / name)}
    if gone := exempt - files:
        raise Failed(f"remove from ci/tools/lint/python-exempt.txt, because they no longer exist: {' '.join(sorted(gone))}")
    checked = sorted(files - exempt)
    interpreter = python(PYTHON_LINTERS)
    sh([interpreter, "-m", "ruff", "check", "--config", SETTINGS / "ruff.toml", "--no-cache", *checked])
    sources = [name for name in checked if not is_test(name)]
    sh([interpreter, "-m", "mypy", "--config-file", SETTINGS / "mypy.ini", "--cache-dir", cargo.TARGET / "mypy", *sources])
    return len(checked)


def lint() -> dict[str, int]:
    sh(["cargo", "fmt", "--all", "--check"])
    sh([CI / "tools" / "house"])
    sh([CI / "tools" / "house", "--test"])
    python_files = lint_python()
    sh([sys.executable, "-m", "unittest", "discover", "-q", "-s", CI / "support", "-t", CI])
    sh([go_tool(ACTIONLINT), *sorted((ROOT / ".github" / "workflows").glob("*.yml"))])
    # `--all-targets` leaves out the tests of the second tier.
    for targets in "--all-targets", "--test=optimised":
        sh(["cargo", "clippy", "--locked", "-q", "--workspace", targets, "--", "-D", "warnings"], cargo.ENVIRONMENT)
    return {"python_files": python_files}


if __name__ == "__main__":
    lane("lint", lint)
