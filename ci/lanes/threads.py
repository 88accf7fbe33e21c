"""The main thread's CPU time, which bounds a node on a large machine: threads [--binary FILE].

One node with two network threads and two I/O threads takes each load of `highwater perf produce` three times. The load keeps many
requests in flight, because a bound is reached only under saturation. The lane has no target. The data goes to TMPDIR.
"""
import argparse
import json
import pathlib
import statistics
import subprocess
import tempfile

from support import cargo
from support.node import Node, steady_port
from support.process import cpu
from support.run import lane, say

ROUNDS = 3
SETTINGS = {"num.network.threads": 2, "num.io.threads": 2}
# Each load with the bytes of a record and the records of a request.
LOADS = {"1MB": (1000, 1000), "64KiB": (1024, 64), "one_record": (100, 1)}
OPTIONS = "--partitions 4 --connections 4 --in-flight 32 --warmup 0s --duration 4s --output json"


def measure(binary: pathlib.Path, record_bytes: int, batch_records: int) -> dict[str, float]:
    with tempfile.TemporaryDirectory(prefix="highwater-threads-") as directory:
        node = Node(binary, pathlib.Path(directory, "data"), steady_port(), settings=SETTINGS)
        try:
            pid = node.start().process.pid
            options = f"{OPTIONS} --record-size {record_bytes} --batch-records {batch_records} -b {node.address}"
            done = subprocess.run([str(binary), "perf", "produce", "test", *options.split()], stdout=subprocess.PIPE, check=True)
            seconds = int(pathlib.Path(f"/proc/{pid}/task/{pid}/schedstat").read_text().split()[0]) / 1e9
            records = json.loads(done.stdout)["records_with_warmup"]
            return {"s/GiB": seconds / (records * record_bytes / 2**30), "us/request": 1e6 * seconds / (records / batch_records),
                    "% of the node's CPU": 100 * seconds / cpu(pid)}
        finally:
            node.close()


def run(binary: pathlib.Path) -> dict[str, object]:
    figures: dict[str, object] = {}
    for name, load in LOADS.items():
        say(f"loading with batches of {name}")
        rounds = [measure(binary, *load) for _ in range(ROUNDS)]
        for unit in rounds[0]:
            values = [one[unit] for one in rounds]
            print(f"{name:12}{statistics.median(values):8.3f} ({min(values):.3f} to {max(values):.3f}) {unit}")
        figures[f"{name}_us"] = round(statistics.median(one["us/request"] for one in rounds), 1)
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(prog="ci/lane threads", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--binary", type=pathlib.Path, metavar="FILE", help="a highwater program to use instead of building the release")
    given = parser.parse_args()
    lane("threads", lambda: run(given.binary or cargo.release("highwater")))


if __name__ == "__main__":
    main()
