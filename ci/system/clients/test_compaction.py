"""Topics that keep the latest record of each key: what clients read, and what is on disk."""
import os
import re

import pytest
from support.kafka import VERSIONS, tool
from support.node import eventually
from librdkafka import consumer, create, produce, watermarks

KEYS, ROUNDS = 50, 40


@pytest.fixture
def node(nodes):
    """A node that looks each tenth of a second whether something is to be compacted."""
    return nodes(log_cleaner_backoff_ms=100)


def segments(node, topic):
    return sorted((node.data / f"{topic}-0").glob("*.log"))


def size(node, topic):
    """Bytes in all segments; one may go while they are counted."""
    try:
        return sum(segment.stat().st_size for segment in segments(node, topic))
    except FileNotFoundError:
        return size(node, topic)


def fill(node, topic, codec="none"):
    """Writes each key again and again, some megabytes; the last one is deleted in the end. Returns the latest value of each."""
    create(node, topic, cleanup_policy="compact", segment_bytes=1 << 20, min_cleanable_dirty_ratio=0.1)
    keys = [f"key {n}".encode() for n in range(KEYS)] * ROUNDS
    values = [f"{n} {os.urandom(1000).hex()}".encode() for n in range(len(keys))]
    values[-1] = None
    produce(node, topic, values, keys=keys, enable_idempotence=True, compression_type=codec)
    return dict(zip(keys, values))


def read(node, topic):
    """All records there are, with their offsets."""
    client, seen, end = consumer(node, topic), [], watermarks(node, topic)[1]
    try:
        while not seen or seen[-1].offset() < end - 1:
            more = client.consume(1000, 0.2)
            assert all(message.error() is None for message in more)
            seen += more
    finally:
        client.close()
    return seen


@pytest.mark.parametrize("codec", ["none", "gzip", "snappy", "lz4", "zstd"])
def test_the_latest_of_each_key_stays(node, topic, codec):
    latest = fill(node, topic, codec)
    eventually("old records go", lambda: len(read(node, topic)) < KEYS * ROUNDS * 2 // 3)
    for how in ("kill", "stop"):
        seen = read(node, topic)
        offsets = [message.offset() for message in seen]
        assert offsets == sorted(set(offsets))
        assert {message.key(): message.value() for message in seen} == latest
        getattr(node, how)()
        node.start()


def test_kafka_reads_what_was_compacted(node, topic):
    """Its console consumer, and its reader of segments, which finds every checksum right."""
    latest = fill(node, topic)
    eventually("old segments go", lambda: size(node, topic) < 2 << 20)
    end = watermarks(node, topic)[1]
    said = tool(VERSIONS[0], "console-consumer", "--bootstrap-server", node.address, "--topic", topic, "--from-beginning",
                "--timeout-ms", "5000", "--property", "print.key=true", check=False).stdout
    seen = dict(re.findall(r"^(key \d+)\t(.*)$", said, re.M))
    assert seen == {key.decode(): (value or b"null").decode() for key, value in latest.items()}
    node.stop()
    said = tool(VERSIONS[0], "dump-log", "--files", ",".join(map(str, segments(node, topic))), "--print-data-log")
    assert set(re.findall(r"isvalid: (\w+)", said)) == {"true"}
    ranges = [(int(first), int(last)) for first, last in re.findall(r"baseOffset: (\d+) lastOffset: (\d+)", said)]
    assert [first for first, _ in ranges] == [0, *(last + 1 for _, last in ranges[:-1])], "there is no gap"
    assert ranges[-1][1] == end - 1
