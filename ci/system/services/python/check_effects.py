"""For `--check`: exits with 1 unless the table `effects` has exactly one row for each input record, and no others."""
import argparse
import collections
import json
import pathlib
import sqlite3
import sys


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=pathlib.Path)
    parser.add_argument("input", type=pathlib.Path)
    given = parser.parse_args()
    try:
        orders = collections.Counter(json.loads(json.loads(line)["value"])["id"] for line in given.input.read_text().splitlines())
        database = sqlite3.connect(given.directory / "shop.db", timeout=60)
        effects = collections.Counter(order for order, in database.execute("SELECT order_id FROM effects"))
    except (OSError, ValueError, KeyError, sqlite3.Error) as error:
        # An uncaught exception would exit with 1, which reports a violation.
        print(f"cannot check: {error!r}", file=sys.stderr)
        return 2
    wrong = sorted(order for order in orders.keys() | effects.keys() if orders[order] != effects[order])
    for order in wrong[:10]:
        print(f"{order} took effect {effects[order]} times, expected {orders[order]}")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
