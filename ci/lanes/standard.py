"""Kafka's own performance tools on both brokers, with and without fsync: standard [--binary FILE] [--replication N].

The brokers take turns, after Kafka has run every load under both flush policies. Its fsyncs come from the topic config flush.messages=1.
The records have 1 KiB, and come from a file. The producer has the settings of the OpenMessaging Benchmark: acks=all, linger.ms=1 and
batch.size=131072.
The first half of a producer's records warms its JVM, and counts only for the CPU time. The lane has no target. The data goes to TMPDIR.

  max    kafka-producer-perf-test, as fast as it can, to 16 partitions
  paced  kafka-producer-perf-test, 10,000 keyed records/s to 100 partitions
  e2e    kafka-e2e-latency: one record at a time from producer to consumer
"""
import argparse
import contextlib
import json
import pathlib
import tempfile

from support.cache import inside
from support.run import lane, say

inside(pathlib.Path(__file__).resolve())
from benchmarks.broker import machine, report, side_by_side  # noqa: E402 - they need the clients' Python
from benchmarks.broker.standard import StandardLoads  # noqa: E402

LOADS = ("max", "paced", "e2e")


def run(given: argparse.Namespace) -> dict[str, object]:
    with contextlib.ExitStack() as stack:
        directory = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="highwater-standard-")))
        brokers = [StandardLoads(*cluster, given.scale, directory) for cluster in side_by_side.start(stack, directory, given)]
        hardware = machine.hardware(directory)
        for done in range(-given.warm, given.rounds):
            for broker in brokers[::-1] if done % 2 else brokers:
                if done == 0:
                    broker.forget()
                # Both policies share Kafka's JVMs, and a round with fsync takes several times as long.
                if done >= 0 or broker.label == "kafka/os" or (done == -1 and broker.label == "kafka/sync"):
                    for load in given.work:
                        getattr(broker, load)()
                    latest = ", ".join(f"{name}={report.number(values[-1])}" for name, values in broker.figures.items())
                    say(f"{'warm-up' if done < 0 else f'round {done + 1}/{given.rounds}'}  {broker.label:15} {latest}")
    if given.output == "json":
        print(json.dumps({"hardware": hardware, "figures": {broker.label: broker.figures for broker in brokers}}))
    else:
        rows = [[name, *(report.spread(broker.figures[name]) for broker in brokers)] for name in brokers[0].figures]
        print(*report.aligned([["median (min-max)", *(broker.label for broker in brokers)], *rows]), f"hardware: {hardware}", sep="\n")
    return {"replication": given.replication, "rounds": given.rounds}


def main() -> None:
    parser = argparse.ArgumentParser(prog="ci/lane standard", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    side_by_side.add_options(parser)
    parser.add_argument("--work", nargs="+", default=LOADS, choices=LOADS, help="the loads (default: all)")
    parser.add_argument("--warm", type=int, default=1, help="Kafka's warm-up rounds, of which the last also runs with fsync (default: 1)")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the number of records")
    given = parser.parse_args()
    if given.rounds < 1 or given.warm < 0 or given.scale < 0.01:
        parser.error("--rounds must be positive, --scale at least 0.01, and --warm not negative")
    lane("standard", lambda: run(given))


if __name__ == "__main__":
    main()
