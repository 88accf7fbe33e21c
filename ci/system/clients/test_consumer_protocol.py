"""librdkafka with group.protocol=consumer (KIP-848)."""

import json
import subprocess
import urllib.request

import pytest
from confluent_kafka import Consumer, KafkaError, KafkaException, TopicPartition
from librdkafka import COMMON, ask, create, produce, producer

from support.node import HOST, eventually, steady_port


@pytest.fixture(scope="module")
def settings():
    return {"group.initial.rebalance.delay.ms": 0, "group.consumer.heartbeat.interval.ms": 100, "offsets.topic.num.partitions": 1}


class Group:
    """Consumers of one group. Their rebalance callbacks record each time that a partition has two owners."""

    def __init__(self, node, name):
        self.node, self.name, self.members, self.owners, self.conflicts, self.seen = node, name, [], {}, [], []

    def join(self, subscription, protocol="consumer", **more):
        config = {"bootstrap.servers": self.node.address, "group.id": self.name, "group.protocol": protocol, **COMMON}
        config |= {"enable.auto.commit": False, "auto.offset.reset": "earliest", "fetch.wait.max.ms": 20}
        member = Consumer(config | {key.replace("_", "."): value for key, value in more.items()})

        def on_assign(_, partitions):
            for key in ((one.topic, one.partition) for one in partitions):
                self.conflicts += [key] * (key in self.owners)
                self.owners[key] = member

        def on_revoke(_, partitions):
            for one in partitions:
                del self.owners[one.topic, one.partition]

        member.subscribe([subscription], on_assign=on_assign, on_revoke=on_revoke)
        self.members.append(member)
        return member

    def leave(self, member):
        self.members.remove(member)
        member.close()

    def poll(self):
        for member in self.members:
            for message in member.consume(100, 0.02):
                if message.error():
                    raise KafkaException(message.error())
                self.seen.append(message.value())

    def await_shares(self, *counts):
        """Polls until the members, in the order in which they joined, own these numbers of partitions."""

        def shares():
            return tuple(list(self.owners.values()).count(member) for member in self.members)

        eventually(f"the members own {counts} partitions", lambda: self.poll() or shares() == counts)

    def await_records(self, *values):
        eventually(f"the records {values}", lambda: self.poll() or len(self.seen) >= len(values))
        assert self.seen == list(values)

    def type(self):
        return ask(self.node, lambda admin: admin.describe_consumer_groups([self.name])[self.name]).type.name


@pytest.fixture
def groups(topic):
    made = []
    yield lambda node: made.append(Group(node, topic)) or made[-1]
    for group in made:
        for member in group.members:
            member.close()
        assert not group.conflicts


@pytest.mark.parametrize("assignor", ["uniform", "range"])
def test_members_hand_over_partitions_and_offsets(node, topic, groups, assignor):
    create(node, topic, partitions=4)
    produce(node, topic, [b"first"], partition=3)
    group = groups(node)
    first = group.join(topic, group_remote_assignor=assignor)
    group.await_records(b"first")
    first.commit(asynchronous=False)
    group.join(topic, group_remote_assignor=assignor)
    group.await_shares(2, 2)
    group.leave(first)
    group.await_shares(4)
    produce(node, topic, [b"second"], partition=3)
    group.await_records(b"first", b"second")


def test_a_pattern_picks_up_a_new_topic(node, topic, groups):
    create(node, f"{topic}-a")
    group = groups(node)
    group.join(f"^{topic}-.*")
    group.await_shares(1)
    create(node, f"{topic}-b", partitions=2)
    group.await_shares(3)


def test_a_group_migrates_online_in_both_directions(node, topic, groups):
    create(node, topic, partitions=4)
    group = groups(node)
    group.join(topic, "classic", heartbeat_interval_ms=100)
    group.await_shares(4)
    new = group.join(topic)
    group.await_shares(2, 2)
    assert group.type() == "CONSUMER"
    group.leave(new)
    eventually("the group is classic again", lambda: group.poll() or group.type() == "CLASSIC")
    group.await_shares(4)


def test_a_transaction_of_a_member_that_has_lost_its_partition_is_fenced(node, topic, groups):
    create(node, topic, partitions=2)
    group = groups(node)
    first = group.join(topic)
    group.await_shares(2)
    before = first.consumer_group_metadata()
    group.join(topic)
    group.await_shares(1, 1)
    (kept,) = first.assignment()
    writer = producer(node, transactional_id=topic)
    writer.init_transactions(20)
    writer.begin_transaction()
    writer.send_offsets_to_transaction([TopicPartition(topic, kept.partition, 5)], before, 20)
    writer.commit_transaction(20)
    writer.begin_transaction()
    with pytest.raises(KafkaException) as fenced:
        writer.send_offsets_to_transaction([TopicPartition(topic, 1 - kept.partition, 5)], before, 20)
    assert fenced.value.args[0].code() == KafkaError.ILLEGAL_GENERATION


def test_a_group_survives_a_crash_and_shows_in_the_command_line_and_the_metrics(nodes, binary, topic, groups):
    metrics = f"{HOST}:{steady_port()}"
    node = nodes(metrics_listen=metrics)
    create(node, topic, partitions=2)
    produce(node, topic, [b"a", b"b"])
    group = groups(node)
    member = group.join(topic)
    group.await_shares(2)
    member.commit(offsets=[TopicPartition(topic, 0, 1)], asynchronous=False)

    def command(*words):
        arguments = [binary, "groups", *words, "--bootstrap-server", node.address, "--output", "json"]
        return json.loads(subprocess.run(arguments, check=True, capture_output=True, timeout=30).stdout)

    def scrape():
        with urllib.request.urlopen(f"http://{metrics}/metrics", timeout=20) as page:
            return page.read().decode()

    before = command("describe", topic)
    assert (before["state"], before["assignor"], before["total_lag"]) == ("stable", "uniform", 1)
    assert before["members"][0]["partitions"] == [f"{topic}-0", f"{topic}-1"]
    assert "\nhighwater_group_rebalances_total 1\n" in scrape()
    assert f'group="{topic}"' in scrape()
    node.kill()
    node.start()
    assert command("describe", topic) == before
    assert command("list") == [{"group": topic, "state": "stable", "type": "consumer"}]
    group.join(topic)
    group.await_shares(1, 1)
