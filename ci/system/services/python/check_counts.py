"""For `--check`: exits with 1 unless each key's last count is its number of input records."""
import collections
import json
import os
import pathlib
import sys


def main() -> None:
    orders, updates = ([json.loads(line) for line in pathlib.Path(os.environ["HIGHWATER_TOPICS"], name).read_text().splitlines()]
                       for name in ("orders.jsonl", "counts.jsonl"))
    counts = {update["key"]: json.loads(update["value"])["count"] for update in updates}
    for key, expected in collections.Counter(order["key"] for order in orders).items():
        if counts.get(key) != expected:
            sys.exit(f"{key} has the count {counts.get(key)}, expected {expected}")


if __name__ == "__main__":
    main()
