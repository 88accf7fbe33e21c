"""For `--check`: exits with 1 unless each order of a closed window is listed."""
import json
import os
import pathlib
import sys

from window import WINDOW_MS


def main() -> None:
    orders, windows = ([json.loads(line) for line in pathlib.Path(os.environ[name]).read_text().splitlines()]
                       for name in ("HIGHWATER_INPUT", "HIGHWATER_OUTPUT"))
    listed = {order for window in windows for order in json.loads(window["value"])}
    still_open = {order["partition"]: order["timestamp"] // WINDOW_MS for order in orders}
    for order in orders:
        if order["timestamp"] // WINDOW_MS < still_open[order["partition"]] and order["key"] not in listed:
            sys.exit(f"{order['key']} is in no window")


if __name__ == "__main__":
    main()
