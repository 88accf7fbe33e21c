"""Runs `cargo test`: unit, golden and property tests, simulated disks and clusters, bounded models and the canary mutant."""
import re

from support import cargo
from support.run import Failed, lane, sh


def tests() -> dict[str, int]:
    done = sh(["cargo", "test", "--locked", "-q", "--no-fail-fast"], cargo.ENVIRONMENT, quiet=True)
    passed = sum(int(count) for count in re.findall(r"^test result: ok\. (\d+) passed", done.stdout, re.MULTILINE))
    if not passed:
        raise Failed("no test ran")
    return {"tests": passed}


if __name__ == "__main__":
    lane("tests", tests)
