"""Runs the I/O contract tests on the fallback for other Unix systems: portable [--macos]."""

import argparse

from support import cargo
from support.run import lane, sh

MACOS = "aarch64-apple-darwin"


def portable(macos: bool) -> dict[str, int]:
    # With all default members selected, the dependencies keep the features of `cargo test` and are not built again.
    passed = cargo.test("--features", "highwater-io-real/portable", "--test", "contract")
    if macos:
        sh(["rustup", "target", "add", MACOS], quiet=True)
        # A check links nothing, so the C libraries of zstd and lz4 need no cross compiler.
        without_c = {f"{tool}_{MACOS.replace('-', '_')}": "true" for tool in ("CC", "AR")}
        sh(
            ["cargo", "clippy", "--locked", "-q", "--target", MACOS, "-p", "highwater", "--", "-D", "warnings"],
            cargo.ENVIRONMENT | without_c,
        )
    return {"tests": passed}


if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="ci/lane portable", description=__doc__)
    parser.add_argument("--macos", action="store_true", help="also type-check the binary for macOS")
    given = parser.parse_args()
    lane("portable", lambda: portable(given.macos))
