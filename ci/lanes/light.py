"""Times the brokers themselves, with a light client: light [--binary FILE] [--replication N] [--random N].

Highwater runs with and without fsync, and Kafka with its default, which has none. They take turns at each load, after Kafka has warmed up
with it. The disk's floor is measured in the same rounds: it writes each replica once, and fsyncs every 1,000 KiB.
The lane has no target. The data goes to TMPDIR.

  large    requests of 8 batches of 127 KiB
  medium   requests of 16 batches of 16 KiB
  small    requests of 16 batches of 1 KiB, on 8 connections
  direct   no broker: the floor with and without O_DIRECT, alone and with followers and consumers
"""
import argparse
import collections
import contextlib
import copy
import json
import os
import pathlib
import random
import statistics
import tempfile

from support import cargo
from support.cache import inside
from support.run import lane, say

inside(pathlib.Path(__file__).resolve())
from benchmarks.broker import disk_floor, machine, report, side_by_side  # noqa: E402 - they need the clients' Python
from benchmarks.broker.light import SHAPES, LightLoads, Shape  # noqa: E402

# Column -> figure -> the value of each round.
Table = dict[str, dict[str, list[float]]]
FLOOR_BYTES, FLOOR_KIB, HEADER_BYTES = 384 << 20, 1000, 61


def add_floor(figures: dict[str, list[float]], measured: dict[str, float]) -> None:
    for figure, value in measured.items():
        figures.setdefault(figure, []).append(value)


def compare_direct(directory: pathlib.Path, kib: int, rounds: int) -> Table:
    table: Table = collections.defaultdict(dict)
    cases = [(is_direct, has_readers) for has_readers in (False, True) for is_direct in (False, True)]
    for done in range(rounds):
        for is_direct, has_readers in cases[::-1] if done % 2 else cases:
            measured = disk_floor.measure(directory, (kib << 10) + HEADER_BYTES, FLOOR_BYTES, is_direct, has_readers)
            add_floor(table[("O_DIRECT" if is_direct else "page cache") + ", readers" * has_readers], measured)
    return table


def compare_brokers(brokers: list[LightLoads], shape: Shape, given: argparse.Namespace) -> Table:
    floor: dict[str, list[float]] = {}
    for done in range(-given.warm, given.rounds):
        for broker in brokers[::-1] if done % 2 else brokers:
            if done == 0:
                broker.forget()
            if done >= 0 or broker.label == report.KAFKA:
                broker.run(given.binary, shape, given.seconds)
                say(f"{shape}: {'warm-up' if done < 0 else f'round {done + 1}/{given.rounds}'} of {broker.label}")
        if done >= 0:
            one_copy = disk_floor.measure(brokers[0].directory, FLOOR_KIB << 10, FLOOR_BYTES, False, False)
            add_floor(floor, {"MiB/s": one_copy["MiB/s"] / given.replication, "CPU s/GiB": one_copy["CPU s/GiB"] * given.replication})
    # Copies, because the warm-up with the next load adds to the figures.
    return {**{broker.label: copy.deepcopy(broker.figures) for broker in brokers}, "disk floor": floor}


def ratio(table: Table, figure: str) -> float | None:
    ours, kafka = (table.get(column, {}).get(figure) for column in (report.HIGHWATER, report.KAFKA))
    return statistics.median(ours) / statistics.median(kafka) if ours and kafka else None


def show(title: str, table: Table) -> None:
    rows = [[title, *table, "against Kafka"]]
    for figure in next(iter(table.values())):
        quotient = ratio(table, figure)
        rows.append([figure, *(report.spread(column.get(figure)) for column in table.values()), f"{quotient:.2f}" if quotient else ""])
    print(*report.aligned(rows), "", sep="\n")


def run(given: argparse.Namespace) -> dict[str, object]:
    numbers = random.Random(given.seed)
    shapes = [SHAPES[name] for name in given.work if name in SHAPES] + [Shape.draw(numbers) for _ in range(given.random)]
    with contextlib.ExitStack() as stack:
        directory = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="highwater-light-")))
        hardware = machine.hardware(directory)
        tables = {f"batches of {kib} KiB": compare_direct(directory, kib, given.rounds) for kib in (127, 1000) if "direct" in given.work}
        if shapes:
            given.binary = given.binary or cargo.release("highwater")
            # A compiler thread that has ended could not be told from the others.
            os.environ["JAVA_TOOL_OPTIONS"] = "-XX:-UseDynamicNumberOfCompilerThreads"
            pools = {"num_network_threads": given.threads, "num_io_threads": given.threads} if given.threads else {}
            clusters = side_by_side.start(stack, directory, given, **pools)
            brokers = [LightLoads(*cluster, 1, directory) for cluster in clusters if cluster[0] != "kafka/sync"]
            tables |= {str(shape): compare_brokers(brokers, shape, given) for shape in shapes}
    if given.output == "json":
        print(json.dumps({"hardware": hardware, "seed": given.seed, "tables": tables}))
    else:
        for title, table in sorted(tables.items(), key=lambda it: ratio(it[1], "MiB/s") or float("inf")):
            show(title, table)
        print(f"median (min-max), the worst ratio of throughput first; seed {given.seed}\nhardware: {hardware}")
    return {"replication": given.replication, "rounds": given.rounds, "loads": len(tables)}


def main() -> None:
    parser = argparse.ArgumentParser(prog="ci/lane light", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    side_by_side.add_options(parser)
    parser.add_argument("--work", nargs="*", default=list(SHAPES), choices=[*SHAPES, "direct"], help="the loads (default: all but direct)")
    parser.add_argument("--random", type=int, default=3, metavar="N", help="further loads, with drawn sizes and counts (default: 3)")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 16), help="draws those loads (default: a new one)")
    parser.add_argument("--warm", type=int, default=3, help="Kafka's warm-up rounds with each load (default: 3)")
    parser.add_argument("--seconds", type=float, default=2, help="the length of a round (default: 2)")
    parser.add_argument("--threads", type=int, metavar="N", help="Highwater's network threads and I/O threads (default: its own)")
    given = parser.parse_args()
    if given.rounds < 1 or given.seconds < 0.1 or min(given.warm, given.random) < 0:
        parser.error("--rounds must be positive, --seconds at least 0.1, and --warm and --random not negative")
    lane("light", lambda: run(given))


if __name__ == "__main__":
    main()
