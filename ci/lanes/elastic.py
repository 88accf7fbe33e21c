"""A cluster of real nodes grows, rebalances, shrinks and replaces its controllers under a checked load: elastic [--broker FILE].

3 controllers and 3 to 12 brokers in three racks serve 128 partitions at replication factor 3, with default settings. One idempotent
acks=all producer writes a numbered record to every partition ten times a second. A partition counts as unwritable from when a record is
sent until it is acknowledged.
"""
import argparse
import collections
import pathlib
import tempfile
import time
from collections.abc import Iterable

from support import cargo
from support.cache import inside
from support.node import eventually
from support.process import memory_mb
from support.roles import Roles
from support.run import Failed, lane, say

inside(pathlib.Path(__file__).resolve())
from support import numbered  # noqa: E402 - it needs the clients' Python

MAX_MEMORY_MB, MAX_UNWRITABLE_S, MAX_LEADER_BALANCE_S = 200, 2.0, 60
# With --untimed, a wait only has to end.
UNTIMED_WAIT_S = 300


def is_even(cluster: Roles) -> bool:
    """Replica counts, and leader counts, differ by at most one between the brokers of each rack."""
    partitions = numbered.partitions(cluster.address)

    def is_spread(numbers: Iterable[int]) -> bool:
        counts = collections.Counter(numbers)
        racks = [[counts[number] for number in cluster.brokers if number % 3 == rack] for rack in range(3)]
        return all(max(rack) - min(rack) <= 1 for rack in racks)

    is_preferred = all(one.leader == one.replicas[0] for one in partitions)
    return is_preferred and is_spread(n for one in partitions for n in one.replicas) and is_spread(
        one.leader for one in partitions)


def is_healthy(cluster: Roles) -> bool:
    partitions = numbered.partitions(cluster.address)
    return all(len(one.isrs) == 3 for one in partitions)


def exercise(cluster: Roles, is_timed: bool) -> dict[str, object]:
    cluster.add_controllers(101, 102, 103)
    cluster.add_brokers(1, 2, 3)
    cluster.run("topics", "create", numbered.TOPIC, "--partitions", numbered.PARTITIONS, "--replication-factor", 3)
    load = numbered.Load(cluster.address)
    load.start()
    eventually("the load runs", lambda: load.rounds > 20)
    load.take_slowest()
    waits: list[float] = []
    even_seconds, balance_seconds = (5, MAX_LEADER_BALANCE_S) if is_timed else (UNTIMED_WAIT_S, UNTIMED_WAIT_S)

    def finished(step: str) -> None:
        waits.append(load.take_slowest())
        say(f"{step}: the longest wait for an acknowledgement was {waits[-1]:.2f} s")

    cluster.add_brokers(*range(4, 13))
    cluster.run("cluster", "rebalance")
    eventually("replicas and leaders are even", lambda: is_even(cluster), even_seconds)
    finished("grown to 12 brokers")
    for node in cluster.brokers.values():
        node.stop()
        cluster.start(node)
        eventually("all replicas are in the ISR", lambda: is_healthy(cluster), pause=0.2)
    restarted = time.monotonic()
    eventually("leadership is even again", lambda: is_even(cluster), balance_seconds, 0.5)
    leader_balance = time.monotonic() - restarted
    finished("restarted every broker")
    # All nodes share the pages of the program's file.
    memory = sum(memory_mb(node.process.pid, "RssAnon") for node in cluster.created if node.process)
    for number in range(7, 13):
        cluster.run("cluster", "decommission", number)
        cluster.brokers.pop(number).stop()
        eventually("the broker is fenced", lambda: cluster.run("cluster", "describe")["dead_brokers"])
        cluster.run("cluster", "unregister", number)
    cluster.run("cluster", "rebalance")
    eventually("replicas and leaders are even", lambda: is_even(cluster), even_seconds)
    finished("shrunk to 6 brokers")
    for old in (101, 102, 103):
        cluster.add_controllers(old + 3)
        cluster.run("cluster", "add-voter", old + 3)
        cluster.run("cluster", "remove-voter", old)
        cluster.controllers.pop(old).stop()
    cluster.run("topics", "create", "after")
    if cluster.voters() != [104, 105, 106] or not cluster.run("cluster", "health")["healthy"]:
        raise Failed("the new controllers have not taken over")
    finished("replaced all controllers")
    load.check(cluster.address)
    if memory > MAX_MEMORY_MB or (is_timed and max(waits) > MAX_UNWRITABLE_S):
        raise Failed(f"15 nodes used {memory:.0f} MB, and a partition was unwritable for {max(waits):.2f} s")
    return {"records": load.rounds * numbered.PARTITIONS, "memory_mb": round(memory), "unwritable_s": f"{max(waits):.2f}",
            "leader_balance_s": round(leader_balance)}


def main() -> dict[str, object]:
    parser = argparse.ArgumentParser(prog="ci/lane elastic", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--broker", type=pathlib.Path, help="a highwater program to use instead of building one")
    parser.add_argument("--untimed", action="store_true", help="report times, but do not fail on them")
    given = parser.parse_args()
    binary = given.broker or cargo.release("highwater")
    with tempfile.TemporaryDirectory() as directory, Roles(binary, pathlib.Path(directory), min_insync_replicas=2) as cluster:
        return exercise(cluster, not given.untimed)


if __name__ == "__main__":
    lane("elastic", main)
