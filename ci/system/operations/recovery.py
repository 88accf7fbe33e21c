"""Steps that the tests of restores and recoveries share."""
import json
import os
import subprocess
from pathlib import Path
from typing import Any

from support.cluster import Cluster
from support.node import Node, eventually
from system.clients.librdkafka import cluster as metadata
from system.clients.librdkafka import consume


def recover(node: Node, *words: object, code: int = 0) -> Any:
    command = [node.binary, "recover", node.command()[3], *map(str, words), "--output", "json"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == code, done.stdout + done.stderr
    return done.stderr if code else json.loads(done.stdout)


def recover_all(cluster: Cluster, first: Node, *words: object) -> None:
    cluster.kill()
    join_id = recover(first, *words)["join_id"]
    for node in cluster.nodes.values():
        if node is not first:
            recover(node, "--join", join_id)
    cluster.start()


def await_isr(cluster: Cluster) -> None:
    def is_complete(node: Node) -> bool:
        return {len(it.isrs) for it in metadata(node, "t").topics["t"].partitions.values()} == {3}

    eventually("the ISRs are complete", lambda: all(map(is_complete, cluster.nodes.values())))


def accept_later_metadata(node: Node) -> None:
    (node.data / "__cluster_metadata-0" / "metadata-rolled-back").unlink(missing_ok=True)


def values(nodes: Node | Cluster, count: int) -> list[str]:
    return [record.value().decode() for record in consume(nodes, "t", count)]


def files(node: Node) -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in node.data.rglob("*") if path.is_file()}


def link(source: str, target: str) -> None:
    if not os.path.exists(target):
        os.link(source, target)


def health(node: Node) -> str:
    command = [node.binary, "cluster", "health", "-b", node.address, "-o", "json"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
    return done.stderr if done.returncode else ""
