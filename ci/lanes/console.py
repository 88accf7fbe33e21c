"""The web console in headless Chromium: console [PYTEST ARGUMENTS], or console bench [--binary FILE] [--untimed].

The tests run against three nodes, a sandbox and Apache Kafka, and write a screenshot of every page to target/console.

bench  loads every page with 5,000 topics and 5,000 groups. Each must show in under a second, and the console must stay under 100 MB.
"""
import argparse
import pathlib
import sys

from lanes.clients import clients
from support import cargo
from support.cache import inside
from support.run import ROOT, lane

TESTS = ROOT / "ci" / "system" / "console"


def main() -> None:
    parser = argparse.ArgumentParser(prog="ci/lane console", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    if sys.argv[1:2] != ["bench"]:
        _, arguments = parser.parse_known_args()
        # The lane `clients` runs the smoke test. It starts its own Playwright, and a process can have only one.
        lane("console", lambda: clients([str(TESTS), f"--ignore={TESTS / 'test_smoke.py'}", *arguments], "console"))
    parser.add_argument("--binary", type=pathlib.Path, help="measure this binary instead of building a release")
    parser.add_argument("--untimed", action="store_true", help="check only the memory")
    given = parser.parse_args(sys.argv[2:])
    # It needs Playwright, which only the lanes' Python has.
    from benchmarks.console import bench

    lane("console", lambda: bench((given.binary or cargo.release("highwater")).resolve(), not given.untimed))


if __name__ == "__main__":
    inside(pathlib.Path(__file__).resolve())
    main()
