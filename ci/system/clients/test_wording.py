"""Text that clients rely on, although the protocol does not specify it: routine errors, config values and member ids.

`wording.txt` holds what Apache Kafka responds. To record it again: UPDATE=1 ci/lane clients -m long -k test_wording
"""

import contextlib
import os
import pathlib
import re

import pytest

from support.kafka.broker import Broker
from support.node import Node, eventually, steady_port
from support.protocol import Connection
from support.secured_node import KAFKA_VERSION

RECORDED = pathlib.Path(__file__).with_name("wording.txt")
TOPIC, BROKER, GROUP = 2, 4, 32
SET, APPEND = 0, 2


def outcome(row):
    # Clients show a missing message and an empty one alike.
    return f"{row['error_code']} {row['error_message'] or ''}".strip()


def create(call, name, partitions=1, factor=1, replicas=(), configs=None, times=1):
    topic = {"name": name, "num_partitions": -1 if replicas else partitions, "replication_factor": -1 if replicas else factor,
             "assignments": [{"partition_index": index, "broker_ids": ids} for index, ids in enumerate(replicas)],
             "configs": [{"name": key, "value": value} for key, value in (configs or {}).items()]}
    return outcome(call("CreateTopics", topics=[topic] * times, timeout_ms=30_000)["topics"][0])


def alter(call, kind, resource, name, value, operation=SET):
    row = {"resource_type": kind, "resource_name": resource, "configs": [{"name": name, "config_operation": operation, "value": value}]}
    return outcome(call("IncrementalAlterConfigs", resources=[row])["responses"][0])


def describe(call, kind, resource, name=None):
    row = {"resource_type": kind, "resource_name": resource, "configuration_keys": name and [name]}
    return call("DescribeConfigs", resources=[row])["results"][0]


def topics(call):
    def grow(name, count):
        return outcome(call("CreatePartitions", topics=[{"name": name, "count": count, "assignments": None}],
                                 timeout_ms=30_000)["results"][0])

    def delete(**topic):
        return outcome(call("DeleteTopics", topics=[{"name": None} | topic], timeout_ms=30_000)["responses"][0])

    yield "create", create(call, "a.b", 2)
    yield "create again", create(call, "a.b")
    yield "collide", create(call, "a_b")
    yield "twice in a request", create(call, "t", times=2)
    for name in "", ".", "..", "a b", "x" * 250:
        yield f"name {name[:5]!r}", create(call, name).replace("x" * 250, "NAME")
    yield "no partitions", create(call, "t", 0)
    yield "no replicas", create(call, "t", factor=0)
    yield "too many replicas", create(call, "t", factor=3)
    yield "unknown broker", create(call, "t", replicas=[[7]])
    yield "a broker twice", create(call, "t", replicas=[[1, 1]])
    yield "same count", grow("a.b", 2)
    yield "lower count", grow("a.b", 1)
    yield "grow unknown", grow("t", 2)
    yield "delete unknown", delete(name="t")
    yield "delete unknown id", delete(topic_id=b"\1" * 16)


def config_errors(call):
    for name, value in [
        ("retension.ms", "1"), ("retention.ms", "soon"), ("retention.ms", "-2"), ("retention.ms", None),
        ("max.message.bytes", "3000000000"),
        ("min.insync.replicas", "0"), ("preallocate", "yes"), ("min.cleanable.dirty.ratio", "2"), ("min.cleanable.dirty.ratio", "half"),
        ("compression.type", "zip"), ("cleanup.policy", "keep"), ("cleanup.policy", "delete,"), ("compression.zstd.level", "23"),
    ]:
        yield f"{name}={value}", create(call, "t", configs={name: value})
    yield "alter an unknown config", alter(call, TOPIC, "a.b", "retension.ms", "1")
    yield "alter an unknown topic", alter(call, TOPIC, "t", "retention.ms", "1")
    yield "append to a number", alter(call, TOPIC, "a.b", "retention.ms", "1", APPEND)
    yield "alter an unknown group config", alter(call, GROUP, "g", "colour", "1")
    yield "describe an unknown topic", outcome(describe(call, TOPIC, "t"))


def config_values(call):
    for number, (name, value) in enumerate([
        ("cleanup.policy", " compact , delete"), ("cleanup.policy", "delete,delete"), ("cleanup.policy", ""), ("retention.ms", " +0600 "),
        ("preallocate", "TRUE"), ("min.cleanable.dirty.ratio", ".50"), ("min.cleanable.dirty.ratio", "1"), ("compression.type", " lz4 "),
        ("leader.replication.throttled.replicas", "0:1, 1:1"),
    ]):
        topic = f"value-{number}"
        if (created := create(call, topic, configs={name: value})) != "0":
            yield f"{name}={value!r}", created
            continue
        eventually("the topic", lambda topic=topic: describe(call, TOPIC, topic)["configs"])
        yield f"{name}={value!r}", repr(describe(call, TOPIC, topic, name)["configs"][0]["value"])
    for kind, resource, name, value in (TOPIC, "a.b", "segment.ms", " 070000"), (GROUP, "g", "consumer.session.timeout.ms", " 050000"):
        assert alter(call, kind, resource, name, value) == "0"
        assert create(call, f"after-{kind}") == "0"
        eventually("the change", lambda kind=kind: describe(call, TOPIC, f"after-{kind}")["configs"])
        yield f"{name}={value!r}", repr(describe(call, kind, resource, name)["configs"][0]["value"])


def groups(call):
    def join(group, instance):
        response = call("JoinGroup", group_id=group, session_timeout_ms=30_000, rebalance_timeout_ms=30_000, group_instance_id=instance,
                        protocol_type="consumer", protocols=[{"name": "range", "metadata": b""}])
        return re.sub("-.{22,36}$", "-ID", response["member_id"])

    eventually("the coordinator", lambda: call("FindCoordinator", 3, key="g")["error_code"] == 0)
    yield "member", eventually("a member id", lambda: join("dynamic", None))
    yield "static member", eventually("a member id", lambda: join("static", "pod"))
    eventually("the coordinator", lambda: call("DescribeGroups", groups=["none"])["groups"][0]["error_code"] == 69)
    yield "describe unknown", outcome(call("DescribeGroups", groups=["none"])["groups"][0])
    yield "describe unknown consumer group", outcome(call("ConsumerGroupDescribe", group_ids=["none"])["groups"][0])


def observe(broker):
    with contextlib.closing(broker.start()), Connection(broker.port) as connection:
        return [f"{case}: {text}" for part in (topics, config_errors, config_values, groups) for case, text in part(connection.call)]


def test_the_wording_is_kafkas(binary, settings, tmp_path):
    assert observe(Node(binary, tmp_path / "data", steady_port(), settings=settings)) == RECORDED.read_text().splitlines()


@pytest.mark.long
def test_the_recorded_wording_is_kafkas(settings, tmp_path):
    lines = observe(Broker(KAFKA_VERSION, tmp_path / "kafka", **settings))
    if os.environ.get("UPDATE"):
        RECORDED.write_text("".join(f"{line}\n" for line in lines))
    assert lines == RECORDED.read_text().splitlines()
