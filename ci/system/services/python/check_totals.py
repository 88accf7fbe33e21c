"""For `--check`: exits with 1 unless the topic `totals` has the right total after each order, and no other."""
import collections
import json
import pathlib
import sys
from typing import Any


def values(topic: str) -> list[Any]:
    return [json.loads(json.loads(line)["value"]) for line in pathlib.Path(sys.argv[1], f"{topic}.jsonl").read_text().splitlines()]


def main() -> None:
    published = collections.defaultdict(set)
    for one in values("totals"):
        published[one["id"]].add(one["total"])
    totals: collections.Counter[str] = collections.Counter()
    for order in values("orders"):
        totals[order["customer"]] += order["amount"]
        if published[order["id"]] != {totals[order["customer"]]}:
            sys.exit(f"the total after {order['id']} is {sorted(published[order['id']])}, expected {totals[order['customer']]}")


if __name__ == "__main__":
    main()
