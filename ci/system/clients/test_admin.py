"""What people administer a cluster with: Kafka's own tools, of two releases, and librdkafka's admin client."""
import json
import re

import pytest
from confluent_kafka.admin import ConfigResource, NewPartitions
from support.kafka import VERSIONS, tool
from support.node import eventually
from librdkafka import ask, cluster as metadata, consume, create, produce, watermarks
from test_kafka_tools import at, lines


@pytest.fixture(params=[pytest.param(VERSIONS[0], marks=pytest.mark.long), *VERSIONS[1:]], ids=lambda version: f"kafka-{version}")
def kafka(request):
    return request.param


def entity(kind, name, *arguments):
    return ["--entity-type", kind, "--entity-name", name, *arguments]


def test_topic_configs(kafka, node, topic):
    create(node, topic, max_message_bytes=20_000)
    tool(kafka, "configs", *at(node), *entity("topics", topic), "--alter", "--add-config", "retention.ms=5000,min.insync.replicas=1")
    said = tool(kafka, "configs", *at(node), *entity("topics", topic), "--describe")
    assert re.findall(r"^  ([a-z.]+)=(\S+)", said, re.M) == [
        ("max.message.bytes", "20000"), ("min.insync.replicas", "1"), ("retention.ms", "5000")], said
    tool(kafka, "configs", *at(node), *entity("topics", topic), "--alter", "--delete-config", "retention.ms")
    said = tool(kafka, "configs", *at(node), *entity("topics", topic), "--describe", "--all")
    assert re.search(r"retention.ms=604800000 .*DEFAULT_CONFIG:log.retention.hours=168", said), said
    refused = tool(kafka, "configs", *at(node), *entity("topics", topic), "--alter", "--add-config", "retention.ms=soon", check=False)
    assert "retention.ms" in refused.stderr + refused.stdout and "soon" in refused.stderr + refused.stdout
    with pytest.raises(AssertionError, match="size too large"):
        produce(node, topic, [b"x" * 30_000])


def test_broker_configs_hold_for_all_topics(kafka, nodes, topic):
    node = nodes()
    create(node, topic)
    tool(kafka, "configs", *at(node), "--entity-type", "brokers", "--entity-default", "--alter", "--add-config", "message.max.bytes=20000")
    with pytest.raises(AssertionError, match="size too large"):
        produce(node, topic, [b"x" * 30_000])
    node.kill()
    node.start()
    said = tool(kafka, "configs", *at(node), "--entity-type", "brokers", "--entity-default", "--describe")
    assert "message.max.bytes=20000" in said
    tool(kafka, "configs", *at(node), "--entity-type", "brokers", "--entity-default", "--alter", "--delete-config", "message.max.bytes")
    produce(node, topic, [b"x" * 30_000])


def test_partitions_are_added(kafka, node, topic):
    create(node, topic, partitions=2)
    tool(kafka, "topics", *at(node), "--alter", "--topic", topic, "--partitions", 5)
    said = tool(kafka, "topics", *at(node), "--describe", "--topic", topic)
    assert "PartitionCount: 5" in said, said
    produce(node, topic, [b"x"], partition=4)
    fewer = tool(kafka, "topics", *at(node), "--alter", "--topic", topic, "--partitions", 3, check=False)
    assert fewer.returncode != 0 and "5" in fewer.stdout + fewer.stderr


def test_records_are_deleted(kafka, nodes, topic, tmp_path):
    """What lies below goes for good, and what does not stays, over a crash too."""
    node = nodes()
    create(node, topic, segment_bytes=1 << 20)
    values = [f"{n:05} ".encode() + b"x" * 30_000 for n in range(100)]
    for first in range(0, 100, 10):
        produce(node, topic, values[first:first + 10])
    file = tmp_path / "offsets.json"
    file.write_text(json.dumps({"version": 1, "partitions": [{"topic": topic, "partition": 0, "offset": 77}]}))
    said = tool(kafka, "delete-records", *at(node), "--offset-json-file", file)
    assert re.search(rf"{topic}-0\s+low_watermark: 77", said), said
    for _ in range(2):
        assert watermarks(node, topic) == (77, 100)
        assert [m.value() for m in consume(node, topic, 23, offset=77)] == values[77:]
        node.kill()
        node.start()
    size = sum(file.stat().st_size for file in (node.data / f"{topic}-0").glob("*.log"))
    assert size < 2 << 20, "the segments that are below are gone"


def test_what_is_too_old_goes(nodes, topic):
    """A topic keeps by its own settings; the node looks each second."""
    node = nodes(log_retention_check_interval_ms=1000)
    create(node, topic, retention_ms=1000)
    produce(node, topic, [b"x"] * 10)
    eventually("they are gone", lambda: watermarks(node, topic) == (10, 10))
    produce(node, topic, [b"y"])
    assert [(m.offset(), m.value()) for m in consume(node, topic, 1, offset=10)] == [(10, b"y")]


def test_the_cluster_describes_itself(kafka, node, topic):
    create(node, topic)
    produce(node, topic, [b"x" * 1000])
    said = tool(kafka, "log-dirs", *at(node), "--describe", "--topic-list", topic)
    dirs = json.loads(next(line for line in lines(said) if line.startswith("{")))["brokers"][0]["logDirs"]
    assert [(p["partition"], p["offsetLag"], p["isFuture"]) for p in dirs[0]["partitions"]] == [(f"{topic}-0", 0, False)]
    assert dirs[0]["partitions"][0]["size"] > 1000
    said = tool(kafka, "metadata-quorum", *at(node), "describe", "--status")
    assert re.search(r"LeaderId:\s+1\b", said) and re.search(r"CurrentVoters:.*1", said), said
    said = tool(kafka, "metadata-quorum", *at(node), "describe", "--replication")
    assert re.search(r"^1\s.*Leader", said, re.M), said
    said = tool(kafka, "features", *at(node), "describe")
    assert re.search(r"metadata.version\s+SupportedMinVersion", said), said
    said = tool(kafka, "cluster", "cluster-id", *at(node))
    assert re.search(r"Cluster ID: \S+", said), said


def test_librdkafka_administers(node, topic):
    create(node, topic)
    ask(node, lambda admin: admin.create_partitions([NewPartitions(topic, 3)])[topic])
    assert len(metadata(node, topic).topics[topic].partitions) == 3

    def configs(kind, name):
        resource = ConfigResource(kind, name)
        return ask(node, lambda admin: admin.describe_configs([resource])[resource])

    of_topic, of_broker = configs("TOPIC", topic), configs("BROKER", "1")
    assert of_topic["cleanup.policy"].value == "delete" and of_topic["cleanup.policy"].is_default
    assert of_broker["broker.id"].is_read_only
    cluster = ask(node, lambda admin: admin.describe_cluster())
    assert cluster.controller.id == 1 and [one.id for one in cluster.nodes] == [1]
