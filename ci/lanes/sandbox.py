"""Runs the sandbox's examples as a user would, from a copy outside the checkout: sandbox [rdkafka] [python]."""
import argparse
import json
import os
import pathlib
import re
import shutil
import subprocess
import sysconfig
import tempfile
import venv

from support import cargo
from support.cache import PYTHON, apt, python
from support.run import ROOT, Failed, lane, sh


def passed(done: subprocess.CompletedProcess[str]) -> int:
    count = sum(int(number) for number in re.findall(r"(\d+) passed", done.stdout))
    if not count:
        raise Failed(f"no test ran:\n{done.stdout}")
    return count


def run_rdkafka(example: pathlib.Path) -> int:
    # rdkafka-sys builds its bundled librdkafka.
    apt("make", "make")
    apt("g++", "g++")
    manifest = example / "Cargo.toml"
    manifest.write_text(manifest.read_text().replace('"../../sandbox"', json.dumps(str(ROOT / "sandbox"), ensure_ascii=False)))
    environment = {
        # The workspace's artifacts are of no use here, because they are compiled with other flags.
        "CARGO_TARGET_DIR": str(cargo.TARGET / "example-rdkafka"),
        # librdkafka's build ignores Cargo's profile, and would spend most of the lane's time on -O2.
        "CFLAGS": "-O0 -g0",
    }
    return passed(sh(["cargo", "test", "-q"], environment, quiet=True, cwd=example))


def site_packages(home: pathlib.Path) -> pathlib.Path:
    return pathlib.Path(sysconfig.get_path("purelib", "venv", {"base": str(home)}))


def run_python(example: pathlib.Path) -> int:
    """Installs the wheel in a new virtual environment, and runs the example's tests with the binary that the wheel brings."""
    if missing := set((example / "requirements.txt").read_text().split()) - set(PYTHON):
        raise Failed(f"examples/python/requirements.txt has versions that ci/support/cache.py lacks: {' '.join(sorted(missing))}")
    built = sh([ROOT / "ci" / "tools" / "wheel", cargo.build("highwater"), example.parent, "--uncompressed"], quiet=True)
    home = example.parent / "venv"
    venv.create(home, symlinks=True)
    # pip, pytest and the client come from the cached environment, because installing them again would take longer than the tests.
    (site_packages(home) / "cached.pth").write_text(f"{site_packages(python().parent.parent)}\n")
    interpreter = home / "bin" / "python"
    environment = {"HIGHWATER_BINARY": "", "PYTHONPATH": "", "PATH": os.defpath}
    install = ["install", "-q", "--no-index", "--no-compile", "--disable-pip-version-check", built.stdout.strip()]
    sh([interpreter, "-m", "pip", *install], environment, quiet=True, cwd=example)
    found = sh([interpreter, "-c", "import highwater; print(highwater.find_binary())"], environment, quiet=True, cwd=example).stdout.strip()
    if not (home / "bin" / "highwater").samefile(found):
        raise Failed(f"the package uses {found}, not the wheel's binary")
    # The tests mostly wait. With so few tests, pytest-xdist deals them out in turn, so the two long ones run side by side.
    parallel = ["-n", "4"]
    return passed(sh([interpreter, "-m", "pytest", "-q", "--tb=short", *parallel], environment, quiet=True, cwd=example))


EXAMPLES = {"python": run_python, "rdkafka": run_rdkafka}


def run_examples(names: list[str]) -> dict[str, int]:
    figures = {}
    # Inside the checkout, .cargo/config.toml would add flags that a user's build does not have.
    with tempfile.TemporaryDirectory(prefix="highwater-examples-") as directory:
        for name in names:
            copy = pathlib.Path(directory, name)
            shutil.copytree(ROOT / "examples" / name, copy, ignore=shutil.ignore_patterns("target", "Cargo.lock", ".*"))
            figures[f"{name}_tests"] = EXAMPLES[name](copy)
    return figures


if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="ci/lane sandbox", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="EXAMPLE", help="the examples to run; by default both")
    given = parser.parse_args()
    if unknown := [name for name in given.names if name not in EXAMPLES]:
        parser.error(f"unknown example {' '.join(unknown)}; there are: {' '.join(EXAMPLES)}")
    lane("sandbox", lambda: run_examples(given.names or list(EXAMPLES)))
