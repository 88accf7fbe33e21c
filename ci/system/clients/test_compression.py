"""`compression.type` of topics: whatever a client sends is stored as the topic wants it, and every client reads it."""
import os
import re

import pytest

from support.kafka import VERSIONS, tool
from librdkafka import consume, create, produce, producer


def codecs(node, topics):
    """The codecs of the batches of each topic, by Kafka's own reader of segments."""
    files = [node.data / f"{topic}-0" / f"{0:020}.log" for topic in topics]
    said = tool(VERSIONS[0], "dump-log", "--files", ",".join(map(str, files)))
    assert set(re.findall(r"isvalid: (\w+)", said)) == {"true"}
    _, *parts = re.split(r"^Dumping .*$", said, flags=re.M)
    return [set(re.findall(r"compresscodec: (\w+)", part)) for part in parts]


def test_batches_are_packed_as_their_topic_says(nodes, topic):
    node, values = nodes(), [f"{n} {'x' * 500}".encode() for n in range(300)]
    names = {f"{topic}-{wanted}": wanted for wanted in ("uncompressed", "gzip", "snappy", "lz4", "zstd")}
    for name, wanted in names.items():
        create(node, name, compression_type=wanted)
        for round_, sent in enumerate(("none", "lz4", "gzip")):
            # Several batches are on their way at a time, and the broker takes none of them out of turn.
            offsets = produce(node, name, values, compression_type=sent, batch_size=20_000)
            assert offsets == list(range(round_ * 300, round_ * 300 + 300))
        assert [message.value() for message in consume(node, name, 900)] == values * 3
    node.stop()
    assert codecs(node, names) == [{{"uncompressed": "none"}.get(wanted, wanted)} for wanted in names.values()]


@pytest.mark.parametrize("codec, low, high", [("gzip", 1, 9), ("lz4", 9, 17), ("zstd", -5, 12)])
def test_the_compression_level_is_honoured(node, topic, codec, low, high):
    value = "".join(f"order {n * n % 977} of {n % 131}\n" for n in range(20_000)).encode()
    sizes = []
    for level in low, high:
        name = f"{topic}{level}"
        create(node, name, compression_type=codec, **{f"compression_{codec}_level": level})
        produce(node, name, [value])
        assert consume(node, name, 1)[0].value() == value
        sizes.append((node.data / f"{name}-0" / f"{0:020}.log").stat().st_size)
    assert sizes[1] < sizes[0]


def test_sequence_numbers_outlive_it(node, topic):
    """Some batches of a producer are packed anew, others are not, and five are on their way at a time."""
    create(node, topic, compression_type="gzip")
    client, offsets = producer(node, enable_idempotence=True, compression_type="gzip", batch_num_messages=1), []
    for n in range(200):
        # What does not shrink is sent as it is.
        client.produce(topic, b"x" * 500 if n % 3 else os.urandom(50), on_delivery=lambda error, message: offsets.append(error or message.offset()))
    assert client.flush(60) == 0
    assert offsets == list(range(200))


def test_a_record_without_a_key_is_found_in_a_compressed_batch(node, topic):
    create(node, topic, cleanup_policy="compact")
    client, errors = producer(node, linger_ms=30_000, batch_num_messages=4, compression_type="gzip"), {}
    for n, key in enumerate([b"k", None, b"k", None]):
        client.produce(topic, b"x" * 500, key, 0, on_delivery=lambda error, _, n=n: errors.setdefault(n, error and error.name()))
    # `flush` would end the linger time, and could send the first record before the others have reached the partition's queue.
    while len(errors) < 4:
        client.poll(1)
    assert errors == {0: "_INVALID_DIFFERENT_RECORD", 1: "INVALID_RECORD", 2: "_INVALID_DIFFERENT_RECORD", 3: "INVALID_RECORD"}
    assert produce(node, topic, [b"x" * 500], keys=[b"k"], compression_type="gzip") == [0]
