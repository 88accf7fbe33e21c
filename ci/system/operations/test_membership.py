"""Roles and voter changes on real nodes, with `highwater cluster` and with Kafka's tools and sample files."""
import json
import shutil
import signal
import subprocess

import pytest
from confluent_kafka import Consumer, TopicPartition

from support.kafka import VERSIONS, tool
from support.node import HOST, Node, eventually, steady_port
from support.roles import Roles
from system.clients.librdkafka import cluster as metadata
from system.clients.librdkafka import consume, create, produce

RACK_AWARE = "org.apache.kafka.common.replica.RackAwareReplicaSelector"


@pytest.fixture
def roles(binary, tmp_path):
    with Roles(binary, tmp_path, offsets_topic_num_partitions=1, replica_selector_class=RACK_AWARE) as made:
        yield made


def test_the_settings_of_kafkas_controller_and_broker_files(binary, roles, tmp_path):
    """Kafka 4's `controller.properties` and `broker.properties`, with other ports and directories."""
    controller, broker = Node(binary, tmp_path / "controller", steady_port()), Node(binary, tmp_path / "broker", steady_port())
    shared = {"controller.quorum.bootstrap.servers": f"localhost:{controller.port}", "controller.listener.names": "CONTROLLER",
              "offsets.topic.replication.factor": 1, "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1}
    controller.settings = shared | {"process.roles": "controller", "node.id": 1, "listeners": f"CONTROLLER://{controller.address}",
                                    "advertised.listeners": f"CONTROLLER://{controller.address}"}
    broker.settings = shared | {"process.roles": "broker", "node.id": 2, "inter.broker.listener.name": "PLAINTEXT",
                                "advertised.listeners": f"PLAINTEXT://localhost:{broker.port}"}
    roles.created += [controller, broker]
    controller.start()
    broker.start()
    create(broker, "t")
    produce(broker, "t", ["one"])
    broker.stop()
    del broker.settings["controller.quorum.bootstrap.servers"]
    broker.settings["controller.quorum.voters"] = f"1@{controller.address}"
    broker.start()
    assert [record.value() for record in consume(broker, "t", 1)] == [b"one"]
    # A controller with an empty directory founds another cluster, and the two reject each other.
    controller.stop()
    shutil.rmtree(controller.data)
    controller.start()
    controller.says("cluster_id_mismatch")


def test_kafkas_tool_adds_and_removes_a_controller(roles):
    roles.add_controllers(101)
    roles.add_brokers(1)
    roles.add_controllers(102)
    new = roles.controllers[102]
    eventually("the directory id is published", (new.data / "meta.properties").exists)

    def quorum(*words):
        return tool(VERSIONS[-1], "metadata-quorum", *words)

    quorum("--bootstrap-server", roles.address, "--command-config", new.data.with_suffix(".properties"), "add-controller")
    status = quorum("--bootstrap-controller", roles.controllers[101].address, "describe", "--status")
    voters, observers = (json.loads(line.split(":", 1)[1]) for line in status.splitlines() if line.startswith("Current"))
    assert [voter["endpoints"] for voter in voters] == [[f"CONTROLLER://{node.address}"] for node in roles.controllers.values()]
    assert [observer["id"] for observer in observers] == [1]
    quorum("--bootstrap-server", roles.address, "remove-controller", "-i", 101, f"--controller-directory-id={voters[0]['directoryId']}")
    eventually("the new voter leads", lambda: roles.run("cluster", "describe")["controller"] == 102)
    roles.controllers.pop(101).kill()
    create(roles, "t")
    assert "only voter" in roles.run("cluster", "remove-voter", 102, code=1)
    assert "controller role" in roles.run("cluster", "add-voter", 1, code=1)
    assert "has not joined" in roles.run("cluster", "add-voter", 9, code=1)


def grow_single_node(binary, roles, tmp_path):
    """Also leaves a backup of the single node."""
    first = Node(binary, tmp_path / "node-1", steady_port())
    roles.created.append(first)
    first.start()
    create(first, "t")
    produce(first, "t", ["one"])
    first.stop()
    shutil.copytree(first.data, tmp_path / "backup")
    peers = {number: f"{HOST}:{steady_port()}" for number in (1, 2, 3)}
    for number, peer in peers.items():
        node = roles.brokers[number] = roles.node(number, "broker,controller", "PLAINTEXT")
        node.settings["listeners"] += f",CONTROLLER://{peer}"
        node.settings["controller.quorum.bootstrap.servers"] = ",".join(peers.values())
        node.start()
    assert roles.voters() == [1]
    roles.run("cluster", "add-voter", 2)
    assert roles.run("cluster", "add-voter", 3) == {"voters": [1, 2, 3]}


def test_a_single_node_grows_to_three_voters_in_place(binary, roles, tmp_path):
    grow_single_node(binary, roles, tmp_path)
    roles.run("cluster", "decommission", 1)
    roles.brokers[1].kill()
    # librdkafka would keep waiting for the controller that its first metadata names.
    eventually("a new controller", lambda: all(metadata(roles.brokers[number]).controller_id > 1 for number in (2, 3)))
    create(roles, "after")
    assert [record.value() for record in consume(roles, "t", 1)] == [b"one"]


def test_a_backup_from_before_a_node_grew_runs_as_no_second_cluster(binary, roles, tmp_path):
    grow_single_node(binary, roles, tmp_path)
    first = roles.brokers[1]
    first.stop()
    shutil.rmtree(first.data)
    shutil.copytree(tmp_path / "backup", first.data)
    # The others are held until the backup has elected itself. Otherwise it could simply follow them.
    others = [roles.brokers[number].process for number in (2, 3)]
    for process in others:
        process.send_signal(signal.SIGSTOP)
    first.start()
    for process in others:
        process.send_signal(signal.SIGCONT)
    assert first.process.wait(60) == 1 and "went back in time" in first.said()
    first.process.stdout.close()
    roles.created.remove(first)


def test_a_second_node_with_the_same_id_is_not_admitted(roles, tmp_path):
    roles.add_controllers(101)
    roles.add_brokers(1)
    twin = Node(roles.binary, tmp_path / "twin", steady_port())
    twin.settings = roles.brokers[1].settings | {"listeners": f"PLAINTEXT://{twin.address}"}
    with open(twin.log, "wb") as log, subprocess.Popen(twin.command(), stdout=log, stderr=log) as process:
        try:
            twin.says("join_refused", "node.id")
        finally:
            process.kill()
    create(roles, "t")
    produce(roles, "t", ["one"])


def test_a_consumer_fetches_from_the_follower_in_its_rack(roles):
    roles.add_controllers(101)
    roles.add_brokers(1, 2, 3)
    create(roles, "t", 1, 3)
    produce(roles, "t", ["one"])
    follower = metadata(roles, "t").topics["t"].partitions[0].replicas[1]
    sources = []

    def on_statistics(text):
        sources.append(json.loads(text)["topics"].get("t", {}).get("partitions", {}).get("0", {}).get("broker"))

    client = Consumer({"bootstrap.servers": roles.address, "group.id": "unused", "enable.auto.commit": False,
                       "client.rack": f"rack-{follower % 3}", "statistics.interval.ms": 50, "stats_cb": on_statistics})
    client.assign([TopicPartition("t", 0, 0)])

    def next_value():
        return eventually("a record arrives", lambda: (record := client.poll(0.1)) is not None and not record.error() and record.value())

    assert next_value() == b"one"
    eventually("the follower serves it", lambda: client.poll(0.05) is None and sources[-1:] == [follower])
    produce(roles, "t", ["two"])
    assert next_value() == b"two"
    roles.brokers[follower].stop()
    produce(roles, "t", ["three"])
    assert next_value() == b"three"
    client.close()


def test_a_former_single_node_refuses_the_settings_of_another_cluster(binary, roles, tmp_path):
    alone = Node(binary, tmp_path / "node-1", steady_port())
    roles.created.append(alone)
    alone.start().stop()
    broker = roles.node(1, "broker", "PLAINTEXT", **{"controller.quorum.bootstrap.servers": f"{HOST}:{steady_port()}"})
    done = subprocess.run(broker.command(), capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode != 0 and "only voter" in done.stderr, done.stderr


@pytest.mark.long
def test_a_second_controller_cannot_stop_just_after_the_first(roles):
    roles.add_controllers(1, 2, 3)
    roles.add_brokers(4)
    eventually("all three vote", lambda: len(roles.voters()) == 3)
    leader = roles.run("cluster", "describe")["controller"]
    first, second = (number for number in roles.controllers if number != leader)
    assert roles.run("cluster", "health", "--can-stop", second)["can_stop"]
    roles.controllers[first].kill()
    assert "the quorum would lose its majority" in roles.run("cluster", "health", "--can-stop", second, code=1)
