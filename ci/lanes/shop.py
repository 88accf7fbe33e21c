"""The simulator finds each bug of sim/tests/shop within its default seeds, and passes the correct services: shop [--seeds N]."""
import argparse
import re

from support import cargo
from support.run import Failed, lane, sh


def run(selection: list[str], environment: dict[str, str]) -> int:
    command = ["cargo", "test", "--locked", "-q", "--test", "shop", "--", "--ignored", *selection]
    done = sh(command, cargo.ENVIRONMENT | environment, quiet=True)
    passed = sum(int(count) for count in re.findall(r"^test result: ok\. (\d+) passed", done.stdout, re.MULTILINE))
    if not passed:
        raise Failed("no test ran")
    return passed


def shop(seeds: int) -> dict[str, int]:
    found = run(["--skip", "correct"], {})
    return {"bugs_found": found, "correct_services": run(["correct"], {"HIGHWATER_SEEDS": str(seeds)}), "seeds": seeds}


if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="ci/lane shop", description=__doc__)
    parser.add_argument("--seeds", type=int, default=500, metavar="N", help="seeds for each correct service; by default 500")
    given = parser.parse_args()
    lane("shop", lambda: shop(given.seeds))
