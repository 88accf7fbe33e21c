"""Runs the I/O contract tests on the fallback for other Unix systems: portable [--macos]."""

import argparse
import os

from support import cargo
from support.run import lane, sh

MACOS = "aarch64-apple-darwin"


def portable(macos: bool) -> dict[str, int]:
    # With all default members selected, the dependencies keep the features of `cargo test` and are not built again.
    passed = cargo.test("--features", "highwater-io-real/portable", "--test", "contract")
    if macos:
        # A check links nothing, so the C libraries of zstd and lz4 need no cross compiler.
        environment = cargo.ENVIRONMENT | {f"{tool}_{MACOS.replace('-', '_')}": "true" for tool in ("CC", "AR")}
        command = ["cargo", "clippy", "--locked", "-q", "--target", MACOS, "-p", "highwater"]
        if tools := cargo.toolchain_with_sources(MACOS):
            environment |= {"PATH": f"{tools}:{os.environ['PATH']}", "RUSTC_BOOTSTRAP": "1"}
            command += ["-Zbuild-std"]
        sh([*command, "--", "-D", "warnings"], environment)
    return {"tests": passed}


if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="ci/lane portable", description=__doc__)
    parser.add_argument("--macos", action="store_true", help="also type-check the binary for macOS")
    given = parser.parse_args()
    lane("portable", lambda: portable(given.macos))
