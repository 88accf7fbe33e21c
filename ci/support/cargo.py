"""Builds with cargo: the unoptimised build of `cargo test`, the optimised one of the second tier and the lanes, and the release.

The first two have every assertion and every mutant.
"""
import functools
import json
import os
import pathlib
import re
import shlex
import subprocess
from typing import Any

from support.cache import conda_program
from support.run import ROOT, Failed, say, sh, tee

TARGET = ROOT / "target"
# The lanes look for binaries in TARGET, whatever the user's configuration says.
ENVIRONMENT = {"CARGO_TARGET_DIR": str(TARGET)}
# The lanes' optimised binaries, as in .cargo/optimised.toml.
OPTIMISED = TARGET / "optimised"
OPTIMISED_ENVIRONMENT = {"CARGO_TARGET_DIR": str(OPTIMISED)}
# The source directories that have mutants and planted faults, each with the directory of the package whose tests check it.
TESTED_BY = {"core": "core", "core/raft": "core/raft", "batches": "batches", "node": "sim/node"}
# An environment variable that lists the binaries which the caller has just built.
BUILT = "HIGHWATER_BUILT"
# How users build a binary.
RELEASE = ["cargo", "build", "--locked", "-q", "--release", "--bin"]


@functools.cache
def metadata() -> Any:
    return json.loads(subprocess.check_output(["cargo", "metadata", "--no-deps", "--format-version=1"], cwd=ROOT))


def tools() -> list[str]:
    """Returns the packages that are not default members of the workspace."""
    return [package["name"] for package in metadata()["packages"] if package["id"] not in metadata()["workspace_default_members"]]


def has_second_tier(package: str) -> bool:
    return any(target["name"] == "optimised" for one in metadata()["packages"] if one["name"] == package for target in one["targets"])


def test(*arguments: str, optimised: bool = False, env: dict[str, str] | None = None) -> int:
    """Runs `cargo test`, or the second tier's tests, and returns how many passed. Fails if a test fails, or if none ran."""
    command = ["cargo", "test-optimised" if optimised else "test", "--locked", "--no-fail-fast", *arguments]
    code, lines = tee(command, (OPTIMISED_ENVIRONMENT if optimised else ENVIRONMENT) | (env or {}))
    if code:
        raise Failed(f"`{shlex.join(command)}` failed with exit code {code}: see above")
    passed = sum(int(match[1]) for line in lines if (match := re.match(r"test result: ok\. (\d+) passed", line)))
    if not passed:
        raise Failed(f"`{shlex.join(command)}` ran no test")
    return passed


def clippy(manifest: pathlib.Path, targets: str) -> None:
    """Lints a package that is not in the workspace."""
    sh(["cargo", "clippy", "--locked", "-q", "--manifest-path", manifest, targets, "--", "-D", "warnings"], ENVIRONMENT)


@functools.cache
def tests(package: str | None = None) -> dict[str, list[str]]:
    """Builds both tiers' tests of one package, or of the default members. Returns the executables by the directory of their package."""
    chosen = ["-p", package] if package else []
    builds = [("test", ENVIRONMENT)]
    if not package or has_second_tier(package):
        builds.append(("test-optimised", OPTIMISED_ENVIRONMENT))
    found: dict[str, list[str]] = {}
    for command, environment in builds:
        done = sh(["cargo", command, "--locked", "-q", "--no-run", "--message-format=json", *chosen], environment, quiet=True)
        for one in (json.loads(line) for line in done.stdout.splitlines() if line.startswith("{")):
            if one.get("executable") and one["profile"]["test"]:
                directory = pathlib.Path(one["manifest_path"]).parent.relative_to(ROOT).as_posix()
                found.setdefault(directory, []).append(one["executable"])
    return found


def build(binary: str) -> pathlib.Path:
    """Builds a binary from the same artifacts as the second tier, and returns its path."""
    if binary not in os.environ.get(BUILT, "").split():
        # Asking for the examples makes cargo enable the features of dev-dependencies, as it does for tests.
        targets = ["--workspace", "--bin", binary, "--examples"]
        sh(["cargo", "build", "--locked", "-q", "--config", ".cargo/optimised.toml", *targets], OPTIMISED_ENVIRONMENT)
    return OPTIMISED / "debug" / binary


def example(name: str) -> pathlib.Path:
    """Returns the path of an example program, which is built with every binary."""
    return build("highwater").parent / "examples" / name


def release(binary: str) -> pathlib.Path:
    """Builds a binary as its users do, and returns its path."""
    sh([*RELEASE, binary, *(["--package", binary] if binary in tools() else [])], ENVIRONMENT)
    return TARGET / "release" / binary


def toolchain_with_sources(target: str) -> pathlib.Path | None:
    """Returns the directory of a Rust that can compile the standard library for `target`, or None if that library is installed."""
    def rustc(*arguments: str) -> str:
        return subprocess.check_output(["rustc", *arguments], text=True).strip()

    if pathlib.Path(rustc("--print", "target-libdir", "--target", target)).exists():
        return None
    say(f"Rust's standard library for {target} is not installed, so it is compiled too, with Rust from conda-forge. "
        f"To avoid that, run `rustup target add {target}`.")
    return conda_program("cargo", "rust", rustc("--version").split()[1], "rust-src").parent


def without_assertions(binary: str) -> pathlib.Path:
    """Builds an unoptimised binary with the release's `cfg` on the dependencies of `cargo test`, and returns its path."""
    options = ["--config", "profile.dev.debug-assertions=false"]
    # Another target directory, so that the binary does not replace the debug build's.
    directory = TARGET / "unoptimised"
    environment = {"CARGO_TARGET_DIR": str(directory), "CARGO_BUILD_BUILD_DIR": str(TARGET)}
    sh(["cargo", "build", "--locked", "-q", "--bin", binary, "--examples", *options], environment)
    return directory / "debug" / binary
