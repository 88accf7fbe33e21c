"""Builds with cargo. There are two builds: the one of `cargo test`, with every assertion and every mutant, and the release."""
import functools
import json
import os
import pathlib

from support.run import ROOT, sh

TARGET = ROOT / "target"
# The lanes look for binaries in TARGET, whatever the user's configuration says.
ENVIRONMENT = {"CARGO_TARGET_DIR": str(TARGET)}
# The source directories that have mutants and planted faults, each with the directory of the package whose tests check it.
TESTED_BY = {"core": "core", "core/raft": "core/raft", "batches": "batches", "node": "sim/node"}
# An environment variable that lists the binaries which the caller has just built.
BUILT = "HIGHWATER_BUILT"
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
    if binary not in os.environ.get(BUILT, "").split():
        # Asking for the examples makes cargo enable the features of dev-dependencies, as it does for tests.
        sh(["cargo", "build", "--locked", "-q", "--bin", binary, "--examples"], ENVIRONMENT)
    return TARGET / "debug" / binary


def release(binary: str) -> pathlib.Path:
    """Builds a binary as its users do, and returns its path."""
    sh([*RELEASE, binary], ENVIRONMENT)
    return TARGET / "release" / binary


def without_assertions(binary: str) -> pathlib.Path:
    """Builds an unoptimised binary with the release's `cfg` on the dependencies of `cargo test`, and returns its path."""
    options = ["--config", "profile.dev.debug-assertions=false"]
    for package in "wire", "core", "raft", "batches":
        options += ["--config", f"profile.dev.package.highwater-{package}.opt-level=0"]
    # Another target directory, so that the binary does not replace the debug build's.
    directory = TARGET / "unoptimised"
    environment = {"CARGO_TARGET_DIR": str(directory), "CARGO_BUILD_BUILD_DIR": str(TARGET)}
    sh(["cargo", "build", "--locked", "-q", "--bin", binary, "--examples", *options], environment)
    return directory / "debug" / binary
