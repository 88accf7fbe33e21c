"""The simulator finds each bug of sim/tests/optimised/shop in its default seeds, and passes the correct services: shop [--seeds N]."""
import argparse

from support import cargo
from support.run import lane


def shop(seeds: int) -> dict[str, int]:
    found = cargo.test("--", "--ignored", "shop::", "--skip", "::correct", optimised=True)
    correct = cargo.test("--", "--ignored", "::correct", optimised=True, env={"HIGHWATER_SEEDS": str(seeds)})
    return {"bugs_found": found, "correct_services": correct, "seeds": seeds}


if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="ci/lane shop", description=__doc__)
    parser.add_argument("--seeds", type=int, default=500, metavar="N", help="seeds for each correct service; by default 500")
    given = parser.parse_args()
    lane("shop", lambda: shop(given.seeds))
