"""Builds with cargo. There are two builds: the one of `cargo test`, with every assertion and every mutant, and the release."""
import contextlib
import functools
import json
import os
import pathlib
import subprocess
from collections.abc import Iterator

from kit.run import ROOT, sh

TARGET = ROOT / "target"
# The lanes look for binaries in TARGET, whatever the user's configuration says.
ENVIRONMENT = {"CARGO_TARGET_DIR": str(TARGET)}
UNOPTIMISED = {"CARGO_TARGET_DIR": str(TARGET / "unoptimised"), "CARGO_PROFILE_RELEASE_OPT_LEVEL": "0", "CARGO_PROFILE_RELEASE_LTO": "off"}
# The source directories that have mutants and planted faults, each with the directory of the package whose tests check it.
TESTED_BY = {"core": "core", "core/raft": "core/raft", "batches": "batches", "node": "sim/node"}
# How users build a binary.
RELEASE = ["cargo", "build", "--locked", "-q", "--release", "--bin"]


@functools.cache
def tests(package: str | None = None) -> dict[str, list[str]]:
    """Builds the tests of one package, or of all. Returns the test executables by the directory of their package."""
    chosen = ["-p", package] if package else []
    done = sh(["cargo", "test", "--locked", "-q", "--no-run", "--message-format=json", *chosen], ENVIRONMENT, quiet=True)
    found: dict[str, list[str]] = {}
    for one in (json.loads(line) for line in done.stdout.splitlines() if line.startswith("{")):
        if one.get("executable") and one["profile"]["test"]:
            directory = pathlib.Path(one["manifest_path"]).parent.relative_to(ROOT).as_posix()
            found.setdefault(directory, []).append(one["executable"])
    return found


def build(binary: str) -> pathlib.Path:
    """Builds a binary from the same artifacts as `cargo test`, and returns its path."""
    # There are no examples. Asking for them makes cargo enable the features of dev-dependencies, as it does for tests.
    sh(["cargo", "build", "--locked", "-q", "--bin", binary, "--examples"], ENVIRONMENT)
    return TARGET / "debug" / binary


def release(binary: str) -> pathlib.Path:
    """Builds a binary as its users do, and returns its path."""
    sh([*RELEASE, binary], ENVIRONMENT)
    return TARGET / "release" / binary


def unoptimised_release(binary: str) -> pathlib.Path:
    """Builds the code of the release without optimisation, which takes a third of the time, and returns its path."""
    sh([*RELEASE, binary], UNOPTIMISED)
    return pathlib.Path(UNOPTIMISED["CARGO_TARGET_DIR"], "release", binary)


@contextlib.contextmanager
def unoptimised_release_meanwhile(binary: str) -> Iterator[None]:
    """Starts that build in the background, at the lowest priority. `unoptimised_release` then waits for it, or reports its error."""
    with subprocess.Popen(["nice", "-n", "19", *RELEASE, binary], env=os.environ | UNOPTIMISED, cwd=ROOT, stdin=subprocess.DEVNULL,
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as building:
        try:
            yield
        finally:
            building.terminate()
