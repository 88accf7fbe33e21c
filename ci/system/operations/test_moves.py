"""Replicas move between real nodes under load: with `highwater cluster`, and with Kafka's reassignment tool."""
import collections
import contextlib
import itertools
import json
import subprocess
import threading

import pytest

from support.cluster import Cluster
from support.kafka import VERSIONS, tool
from support.node import eventually
from system.clients.librdkafka import cluster as metadata
from system.clients.librdkafka import consume, create, produce, producer

PARTITIONS = 12


@pytest.fixture
def six(binary, tmp_path):
    """Six nodes in three racks."""
    made = Cluster(binary, tmp_path / "nodes", count=6, default_replication_factor=3, min_insync_replicas=2)
    for number, node in made.nodes.items():
        node.settings["broker.rack"] = f"rack-{number % 3}"
    try:
        yield made.start()
        made.close()
    finally:
        made.kill()


@pytest.fixture
def highwater(binary, six):
    def run(*words, code=0):
        done = subprocess.run([binary, *map(str, words), "-b", six.address], capture_output=True, text=True, timeout=120)
        assert done.returncode == code, f"{words}\n{done.stdout}{done.stderr}"
        return done.stderr if code else done.stdout

    return run


def replicas(cluster, topic):
    partitions = metadata(cluster, topic).topics[topic].partitions
    return [partitions[number].replicas for number in sorted(partitions)]


def counts(placement):
    return collections.Counter(itertools.chain.from_iterable(placement))


@contextlib.contextmanager
def checked_load(cluster, topic):
    """Produces numbers to every partition meanwhile. Afterwards each partition must have all of them, once and in order."""
    stop, errors, rounds = threading.Event(), [], []

    def run():
        client = producer(cluster, enable_idempotence=True)
        while not stop.wait(0.02):
            for partition in range(PARTITIONS):
                client.produce(topic, str(len(rounds)), partition=partition, on_delivery=lambda error, _: error and errors.append(error))
            rounds.append(client.poll(0))
        if client.flush(90):
            errors.append("not all records were acknowledged")

    thread = threading.Thread(target=run)
    thread.start()
    try:
        eventually("the load has begun", lambda: len(rounds) > 10)
        yield
    finally:
        stop.set()
        thread.join()
    assert not errors
    for partition in range(PARTITIONS):
        assert [int(record.value()) for record in consume(cluster, topic, len(rounds), partition)] == list(range(len(rounds)))


def test_decommission_and_rebalance_under_load(six, highwater):
    create(six, "orders", PARTITIONS, 3)
    with checked_load(six, "orders"):
        assert counts(replicas(six, "orders")) == dict.fromkeys(six.nodes, 6)
        assert json.loads(highwater("cluster", "decommission", 4, "--dry-run", "--output", "json"))["copies"] == 6
        for number in (4, 5, 6):
            highwater("cluster", "decommission", number)
            eventually("its replicas are deleted", lambda number=number: not list(six.nodes[number].data.glob("orders-*")))
        assert "no further broker" in highwater("cluster", "decommission", 1, code=1)
        for number in (4, 5, 6):
            highwater("configs", "unset", "broker", number, "cordoned.log.dirs")
        eventually("the cordons are gone", lambda: json.loads(highwater("cluster", "rebalance", "--dry-run", "-o", "json"))["copies"] == 18)
        highwater("cluster", "rebalance")
    placement = replicas(six, "orders")
    assert counts(placement) == dict.fromkeys(six.nodes, 6)
    assert all(len({number % 3 for number in partition}) == 3 for partition in placement)
    leaders = [partition.leader for partition in metadata(six, "orders").topics["orders"].partitions.values()]
    assert counts([leaders]) == dict.fromkeys(six.nodes, 2)


def test_kafkas_tool_and_a_move_to_a_broker_that_is_down(six, highwater, tmp_path):
    create(six, "orders", 1, 3)
    # More than one fetch holds, so that the throttle applies.
    values = [letter * 900_000 for letter in "abcd"]
    produce(six, "orders", values)
    [before] = replicas(six, "orders")
    target = sorted(set(six.nodes) - set(before))
    plan = tmp_path / "plan.json"
    plan.write_text(json.dumps({"version": 1, "partitions": [{"topic": "orders", "partition": 0, "replicas": target}]}))

    def reassign(*words):
        address = six.nodes[before[0]].address
        return tool(VERSIONS[-1], "reassign-partitions", "--bootstrap-server", address, "--reassignment-json-file", plan, *words)

    def stuck():
        return [move["stuck"] for move in json.loads(highwater("cluster", "moves", "--output", "json"))]

    # Kafka's tool refuses a target broker that is fenced, so the move starts first, and the throttle keeps it from finishing.
    reassign("--execute", "--throttle", 1)
    six.nodes[target[0]].stop()
    eventually("the reason is shown", lambda: stuck() == [f"broker {target[0]} is down"])
    assert "in progress" in highwater("cluster", "rebalance", code=1)
    reassign("--cancel", "--preserve-throttles")
    eventually("the original replicas are back", lambda: replicas(six, "orders") == [before])
    six.nodes[target[0]].start()
    reassign("--execute", "--throttle", 50_000_000)
    eventually("the move is complete", lambda: replicas(six, "orders") == [target])
    assert "is completed" in reassign("--verify")
    assert [record.value().decode() for record in consume(six, "orders", len(values))] == values
