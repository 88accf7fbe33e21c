"""Groups and queues beside Apache Kafka, with targets: queues [--binary FILE] [--flush POLICY] [--work LOADS] [--scale FACTOR].

Each broker is one node, and runs alone. The client is librdkafka. Kafka has its default flush policy, `os`, which never waits for an
fsync. Highwater runs with its own default, `sync`, and with `os`. A figure is the median of its rounds, after Kafka's warm-up rounds.
The lane fails if a target is missed. The data goes to TMPDIR.

  delayed  the memory for a million delayed records, each with its own time: under 100 MB. Kafka cannot delay records.
  single   broker CPU per accepted record in eight groups, with one record per batch and per poll: at most half of Kafka's
  bulk     the same with batches of 100 and polls of 500
  held     with one record held, another consumer receives the 100,000 behind it
  join     a new member of a consumer group of 100 on 1,000 partitions has its assignment: in a fifth of Kafka's time

These run only on Highwater, once, with its first policy, and send raw requests:

  ordered  ten million jobs on 64 partitions, ordered by key: at most 256 MB of memory, and at most twice their bytes are sent
  idle     the heartbeats of 200 members on 500 topics: under 2 % of a core. It also reports the cost with their empty fetches.
  turns    bulk work at the documented limits, such as loading two million unfinished records: no turn takes over 50 ms of CPU
"""
import argparse
import contextlib
import os
import pathlib
import signal
import statistics
import tempfile
import time
from collections.abc import Iterator

from support import cargo
from support.cache import inside
from support.cluster import Cluster
from support.kafka.broker import Broker
from support.node import Node
from support.run import Failed, lane, say

inside(pathlib.Path(__file__).resolve())
from benchmarks.queues import bounded, join, share  # noqa: E402 - they need the clients' Python
from system.queues.target import Target  # noqa: E402

KAFKA, KAFKA_VERSION = "kafka/os", "4.4.0"
UNITS = {"delayed": "MB", "single": "CPU us/record", "bulk": "CPU us/record", "held": "records", "join": "s"}
MAX_RATIOS = {"bulk": 0.5, "single": 0.5, "join": 0.2}
MAX_DELAYED_MB = 100
SIZES = {"delayed": 1_000_000, "single": 4_000, "bulk": 400_000, "held": 100_000, "join": 100}
BOUNDED = {"ordered": (bounded.ordered_backlog, 10_000_000), "idle": (bounded.idle_group, 500), "turns": (bounded.longest_turns, 2_000_000)}
# By the start of a figure's name.
BOUNDS = {"ordered_mb": 256, "ordered_sent": 2, "idle_percent": 2, "turn_": 50}
# Rounds of the CPU loads that are discarded, because a cold JVM costs several times as much as a warm one.
WARM_KAFKA, WARM_HIGHWATER = 4, 1


@contextlib.contextmanager
def running(name: str, binary: pathlib.Path) -> Iterator[Target]:
    with tempfile.TemporaryDirectory(prefix="highwater-queues-") as directory:
        broker: Broker | Node
        if name == KAFKA:
            broker = Broker(KAFKA_VERSION, pathlib.Path(directory, "kafka"), "1g")
        else:
            broker = Cluster(binary, directory, count=1, flush=name.split("/")[1]).nodes[1]
        try:
            broker.start()
            assert broker.process
            yield Target(broker.port, broker.process.pid)
        finally:
            broker.close()


def measure(target: Target, load: str, size: int, rounds: int, warm: int) -> list[float]:
    if load == "delayed":
        return [share.delayed_memory(target, size)]
    if load == "held":
        return [share.behind_held(target, size)]
    if load == "join":
        # Forming the group has warmed the coordinator with a join for each member.
        return join.join_seconds(target, size, 10 * size, rounds)
    per_batch, per_poll = (100, 500) if load == "bulk" else (1, 1)
    costs = share.accept_cost(target, load, size, per_batch, per_poll, warm + rounds)
    say(f"  warm-up rounds of {load}: {' '.join(f'{cost:.6g}' for cost in costs[:warm])}")
    return costs[warm:]


def verdict(load: str, size: int, figure: float, kafka: float | None) -> tuple[str, bool]:
    """Returns the figure that the target is about, and whether the target is met."""
    if load == "delayed":
        return f"{figure:.1f}", figure < MAX_DELAYED_MB
    if load == "held":
        return f"{figure:.0f}", figure == size
    assert kafka is not None
    return f"{figure / kafka:.3f}", figure <= MAX_RATIOS[load] * kafka


def run(given: argparse.Namespace) -> dict[str, object]:
    binary = given.binary or cargo.release("highwater")
    policies = ["sync", "os"] if given.flush == "both" else [given.flush]
    sizes = {load: max(2, round(SIZES[load] * given.scale)) for load in UNITS if load in given.work}
    medians: dict[tuple[str, str], float] = {}
    for name in [*(f"highwater/{policy}" for policy in policies), KAFKA]:
        loads = [load for load in sizes if (name, load) != (KAFKA, "delayed")]
        # The memory is measured on a node of its own, and the 1,000 partitions of `join` come last.
        for part in filter(None, [[load for load in loads if load == "delayed"], [load for load in loads if load != "delayed"]]):
            with running(name, binary) as target:
                for load in part:
                    began = time.monotonic()
                    figures = measure(target, load, sizes[load], given.rounds, WARM_KAFKA if name == KAFKA else WARM_HIGHWATER)
                    shown = " ".join(f"{figure:.6g}" for figure in figures)
                    say(f"{name} {load}: {shown} {UNITS[load]}, in {time.monotonic() - began:.0f} s")
                    medians[name, load] = statistics.median(figures)
    costs: dict[str, float] = {}
    for load in filter(BOUNDED.__contains__, given.work):
        work, size = BOUNDED[load]
        with running(f"highwater/{policies[0]}", binary) as target:
            costs |= work(target, max(2, round(size * given.scale)))
    return report(policies, sizes, medians, costs)


def report(policies: list[str], sizes: dict[str, int], medians: dict[tuple[str, str], float], costs: dict[str, float]) -> dict[str, object]:
    """Prints the table, and returns the figures for the lane's last line. Raises `Failed` if a target is missed."""
    names = [*(f"highwater/{policy}" for policy in policies), KAFKA]
    print(f"{'load':8}{'size':>10}  {'unit':14}" + "".join(f"{name:>16}" for name in names))
    figures: dict[str, object] = {}
    missed = []
    for load, size in sizes.items():
        cells = (f"{medians[name, load]:.6g}" if (name, load) in medians else "-" for name in names)
        print(f"{load:8}{size:>10}  {UNITS[load]:14}" + "".join(f"{cell:>16}" for cell in cells))
        for policy in policies:
            key = f"{policy}_{load}_{'ratio' if load in MAX_RATIOS else UNITS[load].lower()}"
            figures[key], is_met = verdict(load, size, medians[f"highwater/{policy}", load], medians.get((KAFKA, load)))
            missed += [] if is_met else [key]
    for key, cost in costs.items():
        figures[key] = f"{cost:.2f}"
        print(f"{key:34}{figures[key]:>16}")
        missed += [key for start, bound in BOUNDS.items() if key.startswith(start) and cost > bound]
    if missed:
        failed = Failed(f"missed targets: {', '.join(missed)}")
        failed.figures = figures  # type: ignore[attr-defined]
        raise failed
    return figures


def interrupt(*_: object) -> None:
    """Unwinds the lane on SIGTERM, once. The brokers have their own process groups, so they would otherwise outlive it."""
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    raise KeyboardInterrupt


def main() -> None:
    parser = argparse.ArgumentParser(prog="ci/lane queues", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--binary", type=pathlib.Path, metavar="FILE", help="a highwater program to use instead of building the release")
    parser.add_argument("--flush", default="both", choices=["both", "sync", "os"], help="Highwater's flush policy")
    parser.add_argument("--work", type=lambda text: text.split(","), default=[*UNITS, *BOUNDED], metavar="LOADS",
                        help="comma-separated loads")
    parser.add_argument("--rounds", type=int, default=3, help="measured rounds (default: 3)")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the size of the loads")
    given = parser.parse_args()
    if unknown := set(given.work) - {*UNITS, *BOUNDED}:
        parser.error(f"no load {', '.join(sorted(unknown))}; there are: {', '.join([*UNITS, *BOUNDED])}")
    if given.rounds < 1 or not 0 < given.scale < float("inf"):
        parser.error("--rounds and --scale must be positive")
    if given.binary:
        given.binary = given.binary.resolve()
        if not given.binary.is_file() or not os.access(given.binary, os.X_OK):
            parser.error(f"{given.binary} is not an executable file")
    signal.signal(signal.SIGTERM, interrupt)
    lane("queues", lambda: run(given))


if __name__ == "__main__":
    main()
