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
import base64
import concurrent.futures
import contextlib
import json
import os
import pathlib
import tempfile
from typing import Any

from support import cargo
from support.cache import inside
from support.cluster import Cluster
from support.kafka.broker import Broker
from support.node import HOST, steady_port
from support.run import lane, say

inside(pathlib.Path(__file__).resolve())
from benchmarks.broker import machine, report  # noqa: E402 - they need the clients' Python
from benchmarks.broker.standard import KAFKA, StandardLoads  # noqa: E402

LOADS = ("max", "paced", "e2e")


def start_kafka(stack: contextlib.ExitStack, directory: pathlib.Path, count: int) -> list[Any]:
    cluster = base64.urlsafe_b64encode(os.urandom(16)).decode().rstrip("=")
    voters = {node: f"{HOST}:{steady_port()}" for node in range(1, count + 1)}
    nodes = []
    for node, voter in voters.items():
        port = steady_port()
        nodes.append(Broker(KAFKA, directory / f"kafka-{node}", "1g", node, port, cluster, log_segment_delete_delay_ms=0,
                            listeners=f"PLAINTEXT://{HOST}:{port},CONTROLLER://{voter}", min_insync_replicas=min(2, count),
                            controller_quorum_voters=",".join(f"{one}@{address}" for one, address in voters.items())))
        stack.callback(nodes[-1].close)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        started = list(pool.map(Broker.start, nodes))
    for one in started:
        # A controlled shutdown of the last node would wait for the lost quorum.
        stack.callback(one.process.kill)
    return started


def start(stack: contextlib.ExitStack, directory: pathlib.Path, given: argparse.Namespace) -> list[StandardLoads]:
    binary, brokers = given.binary or cargo.release("highwater"), []
    kafka = start_kafka(stack, directory, given.replication)
    for policy in ("sync", "os"):
        cluster: Any = Cluster(binary, directory / policy, given.replication, flush=policy, min_insync_replicas=min(2, given.replication))
        stack.callback(cluster.kill)
        for name, nodes in (("highwater", list(cluster.start().nodes.values())), ("kafka", kafka)):
            brokers.append(StandardLoads(f"{name}/{policy}", nodes[0].port, [one.process.pid for one in nodes], given.scale, directory))
    if given.baseline:
        cluster = Cluster(given.baseline, directory / "baseline", given.replication, min_insync_replicas=min(2, given.replication))
        stack.callback(cluster.kill)
        nodes = list(cluster.start().nodes.values())
        brokers.append(StandardLoads("baseline/sync", nodes[0].port, [one.process.pid for one in nodes], given.scale, directory))
    return brokers


def run(given: argparse.Namespace) -> dict[str, object]:
    with contextlib.ExitStack() as stack:
        directory = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="highwater-standard-")))
        brokers, hardware = start(stack, directory, given), machine.hardware(directory)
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
    parser.add_argument("--binary", type=pathlib.Path, metavar="FILE", help="a highwater program to use instead of building the release")
    parser.add_argument("--baseline", type=pathlib.Path, metavar="FILE", help="an earlier highwater program to compare with, with fsync")
    parser.add_argument("--replication", type=int, default=1, choices=[1, 3], help="the number of nodes, and of replicas (default: 1)")
    parser.add_argument("--work", nargs="+", default=LOADS, choices=LOADS, help="the loads (default: all)")
    parser.add_argument("--rounds", type=int, default=3, help="measured rounds (default: 3)")
    parser.add_argument("--warm", type=int, default=1, help="Kafka's warm-up rounds, of which the last also runs with fsync (default: 1)")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the number of records")
    parser.add_argument("--output", default="text", choices=["text", "json"])
    given = parser.parse_args()
    if given.rounds < 1 or given.warm < 0 or given.scale < 0.01:
        parser.error("--rounds must be positive, --scale at least 0.01, and --warm not negative")
    lane("standard", lambda: run(given))


if __name__ == "__main__":
    main()
