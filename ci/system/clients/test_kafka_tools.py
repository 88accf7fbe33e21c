"""Kafka's own command line tools, of two releases: the Java client, and the reader of Kafka's segments."""
import re

import pytest
from confluent_kafka import TopicPartition
from support.kafka import VERSIONS, tool
from librdkafka import consume, create, produce, topics, watermarks
from test_groups import committed, member
from test_groups import read as read_as_member


@pytest.fixture(params=[pytest.param(VERSIONS[0], marks=pytest.mark.long), *VERSIONS[1:]], ids=lambda version: f"kafka-{version}")
def kafka(request):
    return request.param


def at(node):
    return ["--bootstrap-server", node.address]


def lines(text):
    return text.splitlines()


def read(kafka, node, topic, count, partition=0, offset="earliest"):
    """What the console consumer reads without a group."""
    said = tool(kafka, "console-consumer", *at(node), "--topic", topic, "--partition", partition, "--offset", offset,
                "--max-messages", count, "--timeout-ms", "30000")
    return lines(said)


def test_console_producer_and_consumer(kafka, node, topic):
    create(node, topic)
    sent = [f"line {n}" for n in range(300)]
    tool(kafka, "console-producer", *at(node), "--topic", topic, "--compression-codec", "zstd", stdin="\n".join(sent) + "\n")
    assert read(kafka, node, topic, 300) == sent
    assert read(kafka, node, topic, 10, offset="290") == sent[290:]
    assert [m.value().decode() for m in consume(node, topic, 300)] == sent


def test_what_librdkafka_wrote_java_reads(kafka, node, topic):
    create(node, topic)
    sent = []
    for codec in ("none", "gzip", "snappy", "lz4", "zstd"):
        new = [f"{codec} {n}" for n in range(50)]
        produce(node, topic, [line.encode() for line in new], compression_type=codec, linger_ms=100)
        sent += new
    assert read(kafka, node, topic, 250) == sent


@pytest.mark.parametrize("codec", ["none", "gzip", "snappy", "lz4"])
def test_what_java_wrote_librdkafka_reads(node, topic, codec):
    create(node, topic)
    sent = [f"{codec} {n}" for n in range(100)]
    tool(VERSIONS[-1], "console-producer", *at(node), "--topic", topic, "--compression-codec", codec, stdin="\n".join(sent) + "\n")
    assert [m.value().decode() for m in consume(node, topic, 100)] == sent


def test_topics(kafka, node, topic):
    tool(kafka, "topics", *at(node), "--create", "--topic", topic, "--partitions", 3, "--config", "max.message.bytes=20000")
    assert topic in lines(tool(kafka, "topics", *at(node), "--list"))
    again = tool(kafka, "topics", *at(node), "--create", "--topic", topic, check=False)
    assert again.returncode != 0 and "already exists" in again.stdout + again.stderr
    tool(kafka, "topics", *at(node), "--delete", "--topic", topic)
    assert topic not in topics(node)


def test_topics_describe(kafka, node, topic):
    create(node, topic, partitions=3, max_message_bytes=20_000)
    said = tool(kafka, "topics", *at(node), "--describe", "--topic", topic)
    assert re.search(r"PartitionCount: 3\s+ReplicationFactor: 1", said), said
    assert "max.message.bytes=20000" in said
    assert len(re.findall(r"Partition: \d+\s+Leader: 1\s+Replicas: 1\s+Isr: 1", said)) == 3, said


def test_get_offsets(kafka, node, topic):
    create(node, topic, partitions=2)
    produce(node, topic, [b"x"] * 7, partition=1)
    said = tool(kafka, "get-offsets", *at(node), "--topic", topic)
    assert sorted(lines(said)) == [f"{topic}:0:0", f"{topic}:1:7"]
    said = tool(kafka, "get-offsets", *at(node), "--topic", topic, "--time", "earliest")
    assert sorted(lines(said)) == [f"{topic}:0:0", f"{topic}:1:0"]


def test_broker_api_versions(kafka, node):
    said = tool(kafka, "broker-api-versions", *at(node))
    assert node.address in said
    # A version that both sides know: the tool says which it would use.
    for api in ("Produce(0)", "Fetch(1)", "ListOffsets(2)", "Metadata(3)", "CreateTopics(19)", "InitProducerId(22)"):
        assert re.search(re.escape(api) + r": .*\[usable: \d+\]", said), f"{api}: {said}"


def test_dump_log_reads_our_segments(kafka, nodes, topic):
    """The files are Kafka's: its own tool finds every record, and every checksum right."""
    node = nodes()
    create(node, topic, segment_bytes=1 << 20)
    values = [f"{n:05} " + "x" * 3000 for n in range(1000)]
    for first in range(0, 1000, 100):
        produce(node, topic, [v.encode() for v in values[first:first + 100]], enable_idempotence=True, linger_ms=100)
    node.stop()
    segments = sorted((node.data / f"{topic}-0").glob("*.log"))
    assert len(segments) > 2, "there must be sealed segments too"
    said = tool(kafka, "dump-log", "--files", ",".join(map(str, segments)), "--print-data-log", "--deep-iteration")
    assert re.findall(r"payload: (.*)", said) == values
    assert re.findall(r"isvalid: (\w+)", said) and set(re.findall(r"isvalid: (\w+)", said)) == {"true"}
    assert re.findall(r"\| offset: (\d+)", said) == [str(n) for n in range(1000)]


def test_console_tools_over_a_restart(kafka, nodes, topic):
    node = nodes()
    create(node, topic)
    tool(kafka, "console-producer", *at(node), "--topic", topic, stdin="before\n")
    node.kill()
    node.start()
    tool(kafka, "console-producer", *at(node), "--topic", topic, stdin="after\n")
    assert read(kafka, node, topic, 2) == ["before", "after"]
    assert watermarks(node, topic) == (0, 2)


def test_a_group_over_a_restart(kafka, nodes, topic):
    """The console consumer commits what it read when it ends; the next one of the group goes on from there."""
    node, group = nodes(), f"group-{topic}"
    create(node, topic)
    produce(node, topic, [f"line {n}".encode() for n in range(30)])

    def next_lines(count):
        return lines(tool(kafka, "console-consumer", *at(node), "--topic", topic, "--group", group, "--from-beginning",
                          "--max-messages", count, "--timeout-ms", "30000"))

    assert next_lines(10) == [f"line {n}" for n in range(10)]
    node.kill()
    node.start()
    assert next_lines(15) == [f"line {n}" for n in range(10, 25)]
    said = tool(kafka, "consumer-groups", *at(node), "--describe", "--group", group)
    assert re.search(rf"{group}\s+{topic}\s+0\s+25\s+30\s+5\b", said), said
    assert group in lines(tool(kafka, "consumer-groups", *at(node), "--list"))
    tool(kafka, "consumer-groups", *at(node), "--delete", "--group", group)
    assert group not in lines(tool(kafka, "consumer-groups", *at(node), "--list"))


def test_librdkafka_and_java_share_a_group(kafka, node, topic):
    """What one library committed, the other goes on from."""
    create(node, topic)
    produce(node, topic, [f"line {n}".encode() for n in range(20)])
    client = member(node, topic)
    client.subscribe([topic])
    assert read_as_member(client, 20) == [(0, n) for n in range(20)]
    client.commit(offsets=[TopicPartition(topic, 0, 12)], asynchronous=False)
    client.close()
    said = tool(kafka, "console-consumer", *at(node), "--topic", topic, "--group", topic, "--max-messages", 8, "--timeout-ms", "30000")
    assert lines(said) == [f"line {n}" for n in range(12, 20)]
    heir = member(node, topic)
    assert committed(heir, topic, 1) == [20]
    heir.close()
