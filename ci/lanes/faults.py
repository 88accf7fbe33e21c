"""Three real nodes under every fault that a machine has: faults [--rounds N] [--only FAULT ...] [--lasting LEAST MOST].

Each round strikes one node with one fault while an idempotent producer and a consumer group are at work, and heals it after a while. From then
on, and without any restart, every partition must have a leader and a whole in-sync set, and take records, within ten seconds. At the
end what was acknowledged must be there, once and in order, and the group must have read it all.
"""
import argparse
import contextlib
import os
import pathlib
import random
import shutil
import signal
import statistics
import tempfile
import time

from kit import cargo
from kit.cache import apt, inside
from kit.checked import RATE, Group, Load
from kit.machines import BROKERS, CLIENTS, Machines, alone
from kit.node import eventually
from kit.run import Failed, lane, say

# Seconds from the end of a fault until all must be whole.
WITHIN = 10


@contextlib.contextmanager
def kill(node, draw):
    node.kill()
    yield "killed"
    node.start()


@contextlib.contextmanager
def pause(node, draw):
    node.process.send_signal(signal.SIGSTOP)
    yield "paused"
    node.process.send_signal(signal.SIGCONT)


@contextlib.contextmanager
def cut(node, draw):
    """The network loses what goes in, or out, or both, for one listener or for both."""
    listeners, direction = draw.choice([[CLIENTS], [BROKERS], [CLIENTS, BROKERS]]), draw.choice(["in", "out", "both"])
    for listener in listeners:
        node.cut(listener, direction)
    names = " and ".join({CLIENTS: "clients", BROKERS: "brokers"}[listener] for listener in listeners)
    yield f"cut off from {names}, {direction}"
    node.mend()


@contextlib.contextmanager
def full(node, draw):
    node.fill()
    yield "disk full"
    node.ballast.unlink()


@contextlib.contextmanager
def hang(node, draw):
    node.hangs.touch()
    yield "disk hangs"
    node.hangs.unlink()


@contextlib.contextmanager
def damage(node, draw):
    """A byte of a log changes, or its end is gone, while the node is down."""
    node.kill()
    files = [file for file in node.data.glob("*/*.log") if file.stat().st_size > 100]
    file = draw.choice(files)
    size = file.stat().st_size
    at = draw.randrange(size)
    if draw.random() < 0.3:
        os.truncate(file, at)
        what = "end cut off"
    else:
        with open(file, "r+b") as data:
            data.seek(at)
            byte = data.read(1)[0]
            data.seek(at)
            data.write(bytes([byte ^ 1 << draw.randrange(8)]))
        what = "byte changed"
    yield f"{what} at {at} of {size} in {file.parent.name}"
    node.start()


@contextlib.contextmanager
def replace(node, draw):
    node.kill()
    node.replace_disk()
    yield "disk replaced"
    node.start()


FAULTS = {fault.__name__: fault for fault in (kill, pause, cut, full, hang, damage, replace)}
# Half of the times the node is back from these at once, while it still counts as in sync with what it has lost.
HASTY = ("damage", "replace")


class Trial:
    """A cluster under load, struck again and again."""

    def __init__(self, cluster, seed):
        from confluent_kafka.admin import AdminClient
        self.cluster = cluster.start()
        self.draw, self.load = random.Random(seed), Load(self.cluster, "faults", 3)
        self.group, self.clients = Group(self.load), {
            n: AdminClient({"bootstrap.servers": node.address, "log_level": 0, "socket.connection.setup.timeout.ms": 1000})
            for n, node in self.cluster.nodes.items()}

    def partitions(self, node):
        """What a node's metadata says of every partition."""
        from confluent_kafka import KafkaException
        try:
            topics = self.clients[node].list_topics(timeout=2).topics
        except KafkaException:
            return None
        return {(name, p.id): p for name, topic in topics.items() for p in topic.partitions.values()}

    def sick(self):
        """What is not whole."""
        for node in self.cluster.nodes:
            partitions = self.partitions(node)
            if partitions is None:
                return f"node {node} gives no metadata"
            for (topic, partition), p in partitions.items():
                if p.leader not in self.cluster.nodes or len(p.isrs) < len(self.cluster.nodes):
                    return f"node {node} says that {topic}-{partition} is led by {p.leader}, and in sync are {sorted(p.isrs)}"
        return None

    def flows(self, since):
        """Whether every partition has acknowledged records that were sent a moment ago."""
        return all(latest > since for latest in self.load.latest)

    def strike(self, fault, least, most):
        """One round; returns the seconds until all was whole, and the longest time in which a partition took no record."""
        before = self.load.count()
        eventually("records are acknowledged", lambda: self.load.count() > before + RATE // 2, 60)
        self.load.longest_gap()
        # Short ones are as many as long ones.
        seconds = least * (most / least) ** self.draw.random()
        if fault in HASTY and self.draw.random() < 0.5:
            seconds = 0
        node = self.cluster.nodes[self.draw.choice(list(self.cluster.nodes))]
        struck = time.strftime("%H:%M:%S")
        with FAULTS[fault](node, self.draw) as what:
            time.sleep(seconds)
            healed = time.monotonic()
        began = time.monotonic()
        while sick := self.sick() or (None if self.flows(began) else "a partition takes no records"):
            if time.monotonic() > healed + 6 * WITHIN:
                raise Failed(f"node {node.number} {what} for {seconds:.1f} s: a minute later {sick}; {self.cluster.said()}")
            time.sleep(0.1)
        whole, gap = time.monotonic() - healed, self.load.longest_gap()
        say(f"  {struck} node {node.number} {what} for {seconds:.1f} s: whole after {whole:.1f} s, longest gap {gap:.1f} s")
        return whole, gap

    def end(self):
        self.load.stop()
        figures = self.load.judge()
        eventually("the group has read everything", lambda: not self.group.left(), 60, 0.5)
        self.group.stop()
        self.cluster.close()
        return figures


def faults(arguments):
    with tempfile.TemporaryDirectory(prefix="highwater-faults-") as folder:
        cluster, wholes, gaps = Machines(arguments.alone, folder, min_insync_replicas=2), [], []
        try:
            trial = Trial(cluster, arguments.seed)
            for _ in range(arguments.rounds):
                for fault in arguments.only or FAULTS:
                    whole, gap = trial.strike(fault, *arguments.lasting)
                    wholes.append(whole)
                    gaps.append(gap)
            figures = trial.end()
        except AssertionError as error:
            raise Failed(f"{error}; {cluster.said()}") from None
        finally:
            cluster.discard()
            for node in cluster.nodes.values() if arguments.logs else ():
                shutil.copy(node.log, arguments.logs)
    figures = {"rounds": len(wholes), "whole_median_s": f"{statistics.median(wholes):.1f}", "whole_max_s": f"{max(wholes):.1f}",
               "longest_gap_s": f"{max(gaps):.1f}", **figures}
    if max(wholes) > WITHIN:
        failed = Failed(f"not everything was whole within {WITHIN} s")
        failed.figures = figures
        raise failed
    return figures


if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="ci/lane faults", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=20, help="how often each fault strikes")
    parser.add_argument("--only", nargs="+", choices=FAULTS, metavar="FAULT", help=f"some of: {' '.join(FAULTS)}")
    parser.add_argument("--lasting", type=float, nargs=2, default=(0.7, 40), metavar=("LEAST", "MOST"), help="how long a fault lasts, in seconds")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32), help="decides who is struck, when and how, as far as real machines obey")
    parser.add_argument("--logs", metavar="FOLDER", help="where to leave the logs of the nodes")
    parser.add_argument("--binary", help="a node to try, in place of one built now")
    parser.add_argument("--alone", help=argparse.SUPPRESS)
    given = parser.parse_args()
    if not given.alone:
        script = pathlib.Path(__file__).resolve()
        inside(script)
        apt("iptables", "iptables")
        alone(script, given.binary or cargo.release("highwater"))
    lane("faults", lambda: faults(given))
