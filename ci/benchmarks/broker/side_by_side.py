"""Starts Kafka and Highwater side by side, for the lanes `standard` and `light`."""
import argparse
import base64
import concurrent.futures
import contextlib
import os
import pathlib
from collections.abc import Iterator
from typing import Any

from benchmarks.broker import report
from benchmarks.broker.standard import KAFKA
from support import cargo
from support.cluster import Cluster
from support.kafka.broker import Broker
from support.node import HOST, steady_port


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--binary", type=pathlib.Path, metavar="FILE", help="a highwater program to use instead of building the release")
    parser.add_argument("--baseline", type=pathlib.Path, metavar="FILE", help="an earlier highwater program to compare with, with fsync")
    parser.add_argument("--replication", type=int, default=1, choices=[1, 3], help="the number of nodes, and of replicas (default: 1)")
    parser.add_argument("--rounds", type=int, default=3, help="measured rounds (default: 3)")
    parser.add_argument("--output", default="text", choices=["text", "json"])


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


def start(stack: contextlib.ExitStack, directory: pathlib.Path, given: argparse.Namespace,
          **settings: object) -> Iterator[tuple[str, int, list[int]]]:
    """Yields the label of each cluster, a port and its processes. Kafka's two flush policies share one cluster."""
    binary, kafka = given.binary or cargo.release("highwater"), start_kafka(stack, directory, given.replication)

    def highwater(program: pathlib.Path, name: str, **own: object) -> list[Any]:
        count = given.replication
        cluster: Any = Cluster(program, directory / name, count, min_insync_replicas=min(2, count), **settings, **own)
        stack.callback(cluster.kill)
        return list(cluster.start().nodes.values())

    clusters: dict[str, list[Any]] = {}
    for policy in ("sync", "os"):
        clusters |= {f"highwater/{policy}": highwater(binary, policy, flush=policy), f"kafka/{policy}": kafka}
    if given.baseline:
        clusters[report.BASELINE] = highwater(given.baseline, "baseline")
    for label, nodes in clusters.items():
        yield label, nodes[0].port, [one.process.pid for one in nodes]
