"""Exactly once: a loop that consumes, transforms and produces moves each record once, whatever happens to the node and to the loop."""
import functools
import os
import random
import re
import threading
import time

import pytest
from confluent_kafka import Consumer, KafkaException, TopicPartition
from support.kafka import VERSIONS, tool
from support.node import eventually
from librdkafka import COMMON, consume, create, produce, producer, watermarks

COUNT = 1000

# How often the node is struck while they are moved. librdkafka needs a second or more to find its coordinator again.
STRIKES = 6


class Mover:
    """Moves all records of one topic to another, in transactions of a few."""

    def __init__(self, node, source, target, strike):
        self.node, self.source, self.target, self.strike = node, source, target, strike
        self.struck, self.read = [], 0

    def run(self):
        """Goes on until all were moved. After a strike it begins anew from whatever it cannot go on from."""
        while True:
            try:
                self.life()
                return [thread.join() for thread in self.struck]
            except KafkaException:
                if not self.struck:
                    raise

    def maybe_strike(self):
        """Has something happen to the node in the midst of this transaction, if enough was read since the last time."""
        due = COUNT * (len(self.struck) + 1) // (STRIKES + 1)
        if self.strike and len(self.struck) < STRIKES and self.read >= due:
            for thread in self.struck:
                thread.join()
            thread = threading.Timer(random.uniform(0, 0.01), self.strike)
            thread.start()
            self.struck.append(thread)

    def life(self):
        # After it has bootstrapped anew, librdkafka 2.16 waits for a group's coordinator that it has thrown away itself.
        writer = producer(self.node, transactional_id=self.target, transaction_timeout_ms=10_000, message_timeout_ms=8000,
                          socket_timeout_ms=5000, linger_ms=0, metadata_recovery_strategy="none")
        writer.init_transactions(60)
        reader = Consumer({"bootstrap.servers": self.node.address, "group.id": self.target, "enable.auto.commit": False,
                           "auto.offset.reset": "earliest", "isolation.level": "read_committed", "session.timeout.ms": 6000, **COMMON})
        reader.subscribe([self.source])
        try:
            while True:
                records = reader.consume(random.randrange(1, 20), 1)
                records = [record for record in records if not record.error()]
                if records:
                    self.move(writer, reader, records)
                elif sum(place.offset for place in reader.committed(reader.assignment(), 60)) == COUNT:
                    return
        finally:
            reader.close()

    def move(self, writer, reader, records):
        writer.begin_transaction()
        self.read += len(records)
        self.maybe_strike()
        try:
            for record in records:
                writer.produce(self.target, record.value(), partition=record.partition())
            writer.send_offsets_to_transaction(reader.position(reader.assignment()), reader.consumer_group_metadata(), 60)
            if random.random() < 0.05:
                raise Abort
            commit(writer)
        except Abort:
            give_up(writer, reader)
        except KafkaException as error:
            if not error.args[0].txn_requires_abort():
                raise
            give_up(writer, reader)


def commit(writer):
    while True:
        try:
            return writer.commit_transaction(60)
        except KafkaException as error:
            if not error.args[0].retriable():
                raise


def give_up(writer, reader):
    """What was read in a transaction that is no more is read again."""
    writer.abort_transaction(60)
    for place in reader.committed(reader.assignment(), 60):
        reader.seek(TopicPartition(place.topic, place.partition, max(place.offset, 0)))


class Abort(Exception):
    """A transaction that is given up without need."""


@pytest.mark.parametrize("how", ["nothing", "stop", "kill"])
def test_each_record_is_moved_once(nodes, topic, how):
    node = nodes()
    source, target = f"{topic}-source", f"{topic}-target"
    for name in (source, target):
        create(node, name, partitions=2)
    values = [[f"{partition}:{n}".encode() for n in range(COUNT // 2)] for partition in range(2)]
    for partition in range(2):
        produce(node, source, values[partition], partition=partition)

    def strike():
        getattr(node, how)()
        node.start()

    mover = Mover(node, source, target, strike if how != "nothing" else None)
    mover.run()
    assert len(mover.struck) == (0 if how == "nothing" else STRIKES)
    for partition in range(2):
        seen = consume(node, target, COUNT // 2, partition, isolation_level="read_committed")
        assert [message.value() for message in seen] == values[partition]


def test_an_open_transaction_hides_what_follows(node, topic):
    create(node, topic)
    writer = producer(node, transactional_id=topic, linger_ms=0)
    writer.init_transactions(60)
    writer.begin_transaction()
    writer.produce(topic, b"hidden", partition=0)
    assert writer.flush(60) == 0
    produce(node, topic, [b"behind"])
    assert [m.value() for m in consume(node, topic, 2, isolation_level="read_uncommitted")] == [b"hidden", b"behind"]
    with pytest.raises(AssertionError):
        consume(node, topic, 1, seconds=1, isolation_level="read_committed")
    writer.abort_transaction(60)
    assert [m.value() for m in consume(node, topic, 1, isolation_level="read_committed")] == [b"behind"]
    assert watermarks(node, topic) == (0, 3)


def test_what_was_aborted_stands_in_kafkas_index(node, topic):
    """Beside each segment that is sealed there is one: Kafka's own tool reads it, and so does the node for its consumers."""
    create(node, topic, segment_ms=1000)
    writer = producer(node, transactional_id=topic, linger_ms=0)
    writer.init_transactions(60)
    for _ in range(3):
        writer.begin_transaction()
        writer.produce(topic, b"gone", partition=0)
        assert writer.flush(60) == 0
        writer.abort_transaction(60)
    later = int(time.time() * 1000) + 60_000
    for value in (b"first", b"second"):
        writer.begin_transaction()
        writer.produce(topic, value, partition=0, timestamp=later)
        writer.commit_transaction(60)
    (index,) = eventually("an index is written", lambda: list((node.data / f"{topic}-0").glob("*.txnindex")))
    said = tool(VERSIONS[0], "dump-log", "--files", index)
    assert re.findall(r"firstOffset: (\d+) lastOffset: (\d+) lastStableOffset: (\d+)", said) == [("0", "1", "2"), ("2", "3", "4"), ("4", "5", "6")]
    assert [m.value() for m in consume(node, topic, 2, isolation_level="read_committed")] == [b"first", b"second"]


def test_kafkas_tool_finds_a_hanging_transaction_and_ends_it(nodes, topic):
    """Clients cannot leave one, for a leader asks before it takes a first record. A log that has lost its last marker has one."""
    node = nodes()
    create(node, topic)
    writer = producer(node, transactional_id=topic, linger_ms=0)
    writer.init_transactions(60)
    writer.begin_transaction()
    writer.produce(topic, b"left open", partition=0)
    assert writer.flush(60) == 0
    folder = node.data / f"{topic}-0"
    (segment,) = folder.glob("*.log")
    without_marker = segment.stat().st_size
    writer.commit_transaction(60)
    node.stop()
    os.truncate(segment, without_marker)
    for vouches in ("highwater.checkpoint", "highwater.committed"):
        (folder / vouches).unlink()
    node.start()
    produce(node, topic, [b"behind"])
    transactions = functools.partial(tool, VERSIONS[0], "transactions", "--bootstrap-server", node.address)
    found = transactions("find-hanging", "--broker-id", "1", "--max-transaction-timeout", "0")
    assert re.search(rf"^{topic}\s+0\s.*\s0\s", found, re.M), found
    transactions("abort", "--topic", topic, "--partition", "0", "--start-offset", "0")
    assert [m.value() for m in consume(node, topic, 1, isolation_level="read_committed")] == [b"behind"]


def test_the_next_of_an_id_fences_the_one_before(node, topic):
    create(node, topic)
    writers = [producer(node, transactional_id=topic, linger_ms=0) for _ in range(2)]
    writers[0].init_transactions(60)
    writers[0].begin_transaction()
    writers[0].produce(topic, b"fenced", partition=0)
    assert writers[0].flush(60) == 0
    writers[1].init_transactions(60)
    with pytest.raises(KafkaException) as refused:
        writers[0].commit_transaction(60)
    assert refused.value.args[0].fatal()
    writers[1].begin_transaction()
    writers[1].produce(topic, b"next", partition=0)
    writers[1].commit_transaction(60)
    assert [m.value() for m in consume(node, topic, 1, isolation_level="read_committed")] == [b"next"]


def test_a_transaction_that_takes_too_long_is_aborted(node, topic):
    create(node, topic)
    writer = producer(node, transactional_id=topic, transaction_timeout_ms=1000, socket_timeout_ms=1000, linger_ms=0, message_timeout_ms=1000)
    writer.init_transactions(60)
    writer.begin_transaction()
    writer.produce(topic, b"late", partition=0)
    assert writer.flush(60) == 0
    produce(node, topic, [b"behind"])
    began = time.monotonic()
    assert eventually("it is aborted", lambda: consume(node, topic, 1, isolation_level="read_committed"))[0].value() == b"behind"
    assert time.monotonic() - began < 20
