"""Exactly once with other clients: each moves all records of a partition to another topic, in transactions, while nodes are killed."""
import subprocess
import threading

import pytest
from confluent_kafka import KafkaException
from franz_go import franz_go
from support.cluster import Cluster
from support.kafka import TOOLS, VERSIONS, java
from support.node import eventually
from librdkafka import consume, create, produce, watermarks

COUNT = 6000
STRIKES = 4
# A mover on a fast disk may be done before the last strike. Then it is given more to move, so many times at most.
LOADS = 30
# Of a release whose clients tell their coordinator what they write to, and go on in the same epoch (before KIP-890).
OLD = "3.9.1"


def java_mover(version):
    def command(address, source, target, _count):
        return java(version, f"org.apache.kafka.{TOOLS['transactional-message-copier']}", "--broker-list", address, "--input-topic", source,
                    "--input-partition", 0, "--output-topic", target, "--consumer-group", target, "--transactional-id", target,
                    "--transaction-size", 20, "--transaction-timeout", 10_000, "--enable-random-aborts", "--use-group-metadata")

    return command


def go_mover(address, source, target, count):
    return [franz_go(), "-brokers", address, "-topic", source, "-to", target, "-group", target, f"-count={count}"]


MOVERS = {f"java-{OLD}": java_mover(OLD), f"java-{VERSIONS[-1]}": java_mover(VERSIONS[-1]), "franz-go": go_mover}


@pytest.fixture(params=[1, 3], ids=lambda count: f"{count}-nodes")
def cluster(request, binary, tmp_path):
    made = Cluster(binary, tmp_path / "nodes", count=request.param, transaction_state_log_num_partitions=5).start()
    try:
        yield made
        made.close()
    finally:
        made.kill()


def written(cluster, target):
    """How much was moved, at least: who leads anew may not know yet what is committed."""
    try:
        return watermarks(cluster, target)[1]
    except KafkaException:
        return 0


def strike(cluster, target, before, numbers, ended):
    """Kills one node after the other, each once more was moved: among them are all leaders and coordinators. Returns how many it killed."""
    for struck, number in enumerate(numbers):
        due = before + COUNT * (struck + 1) // (STRIKES + 1)
        eventually("more is moved", lambda: ended.is_set() or written(cluster, target) >= due, 100)
        if ended.is_set():
            return struck
        node = cluster.nodes[number % len(cluster.nodes) + 1]
        node.kill()
        node.start()
    return len(numbers)


def move(cluster, command, target, strikes, log):
    """Has all moved that there is, under these strikes. Returns how many of them came before the end."""
    before, ended, lives = written(cluster, target), threading.Event(), 0

    def look_after():
        """Who cannot go on is started anew."""
        nonlocal lives
        with open(log, "wb") as file:
            while not ended.is_set():
                lives += 1
                if subprocess.run(list(map(str, command)), stdout=file, stderr=file, timeout=100).returncode == 0:
                    ended.set()

    thread = threading.Thread(target=look_after)
    thread.start()
    try:
        struck = strike(cluster, target, before, strikes, ended)
        eventually("all was moved", ended.is_set, 100)
    finally:
        ended.set()
        thread.join()
    assert lives <= struck + 1, log.read_text()[-3000:]
    return struck


@pytest.mark.parametrize("mover", MOVERS)
def test_each_record_is_moved_once(cluster, topic, tmp_path, mover):
    source, target = f"{topic}-source", f"{topic}-target"
    for name in (source, target):
        create(cluster, name, replicas=len(cluster.nodes))
    values, struck = [], 0
    while struck < STRIKES:
        assert len(values) < LOADS * COUNT, f"struck only {struck} times in {LOADS} loads"
        values += [b"%d" % (len(values) + n) for n in range(COUNT)]
        produce(cluster, source, values[-COUNT:], enable_idempotence=True)
        command = MOVERS[mover](cluster.address, source, target, len(values))
        struck += move(cluster, command, target, range(struck, STRIKES), tmp_path / "mover.log")
    assert [message.value() for message in consume(cluster, target, len(values), isolation_level="read_committed")] == values
