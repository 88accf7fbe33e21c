"""Producers of numbered records, and consumers that return the numbers."""
import concurrent.futures
import contextlib
import itertools
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from typing import NamedTuple

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Message, Producer, TopicPartition

from support import kafka
from support.run import Failed
from system.tiering.nodes import require

JAVA = "4.4.0"
RECORD_BYTES = 4000
# Each partition gets this many records every 0.1 s, which is 1.2 MB/s.
BURST = 30


def value(number: int) -> bytes:
    return b"%010d" % number * (RECORD_BYTES // 10)


def number_of(record: bytes) -> int:
    require(record[:10].isdigit() and record == value(int(record[:10])), f"a record is corrupt: {record[:40]!r}")
    return int(record[:10])


class Writer:
    """Writes to the topic of its name until it is stopped. `expected` has the numbers that each partition must then return."""

    topic: str
    partitions = 2

    def __init__(self, address: str) -> None:
        self.address, self.stopped = address, threading.Event()
        self.expected: list[list[int]] = [[] for _ in range(self.partitions)]

    def bursts(self) -> Iterator[range]:
        for first in itertools.count(0, BURST):
            if self.stopped.wait(0.1):
                return
            yield range(first, first + BURST)

    def run(self) -> None:
        raise NotImplementedError


class Idempotent(Writer):
    topic = "idempotent"

    def run(self) -> None:
        errors = []

        def on_delivery(error: KafkaError | None, message: Message) -> None:
            if error:
                errors.append(error)

        producer = Producer({"bootstrap.servers": self.address, "enable.idempotence": True, "log_level": 0, "on_delivery": on_delivery})
        for burst in self.bursts():
            for partition, number in itertools.product(range(self.partitions), burst):
                producer.produce(self.topic, value(number), partition=partition)
                self.expected[partition].append(number)
            producer.poll(0)
        require(not producer.flush(120) and not errors, f"some records of the idempotent producer were not acknowledged: {errors[:3]}")


class Transactional(Writer):
    """Aborts every third transaction. Each spans several batches, so that some span two segments."""

    topic = "transactional"

    def run(self) -> None:
        producer = Producer({"bootstrap.servers": self.address, "transactional.id": self.topic, "log_level": 0})
        producer.init_transactions(60)
        bursts = self.bursts()
        for count in itertools.count(1):
            if self.stopped.is_set():
                return
            numbers: list[int] = []
            producer.begin_transaction()
            for burst in itertools.islice(bursts, 5):
                for partition, number in itertools.product(range(self.partitions), burst):
                    producer.produce(self.topic, value(number), partition=partition)
                numbers += burst
            # An abort would drop the records that are not sent yet.
            producer.flush(120)
            if count % 3 and self.end(producer.commit_transaction):
                for expected in self.expected:
                    expected += numbers
            else:
                require(self.end(producer.abort_transaction), "a transaction cannot be aborted")

    @staticmethod
    def end(call: Callable[[float], None]) -> bool:
        """Commits or aborts. Returns false if the transaction must be aborted."""
        try:
            call(120)
        except KafkaException as error:
            if not error.args[0].txn_requires_abort():
                raise
            return False
        return True


class Java(Writer):
    """Kafka's console producer, which is idempotent. It logs each record that fails."""

    topic, partitions = "java", 1

    def run(self) -> None:
        command = kafka.java(JAVA, f"org.apache.kafka.{kafka.TOOLS['console-producer']}", "--bootstrap-server", self.address,
                             "--topic", self.topic, "--message-send-max-retries", 1_000_000, "--request-timeout-ms", 30_000,
                             "--batch-size", 200_000, "--command-property", "linger.ms=20")
        with tempfile.TemporaryFile() as log:
            with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=log, stderr=log) as producer:
                assert producer.stdin
                for burst in self.bursts():
                    producer.stdin.write(b"".join(value(number) + b"\n" for number in burst))
                    self.expected[0] += burst
            log.seek(0)
            output = log.read()
        require(producer.returncode == 0 and b"Error when sending" not in output, f"the Java producer failed: {output[-2000:]!r}")


@contextlib.contextmanager
def writing(writers: list[Writer]) -> Iterator[None]:
    """Runs the writers in the background. On exit, all their records are acknowledged."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        runs = [pool.submit(writer.run) for writer in writers]
        try:
            yield
        finally:
            for writer in writers:
                writer.stopped.set()
            for run in runs:
                run.result()


class Record(NamedTuple):
    number: int
    offset: int
    timestamp: int


def consumer(address: str) -> contextlib.closing[Consumer]:
    return contextlib.closing(Consumer({
        "bootstrap.servers": address, "group.id": "check", "enable.auto.commit": False, "enable.partition.eof": True, "check.crcs": True,
        "isolation.level": "read_committed", "auto.offset.reset": "error", "fetch.queue.backoff.ms": 5, "log_level": 0}))


def read(address: str, writer: Writer, enough: int | None = None) -> list[list[Record]]:
    """Returns the committed records of each partition, read with librdkafka up to the end or until it has `enough` of each."""
    records: list[list[Record]] = [[] for _ in range(writer.partitions)]
    unfinished, deadline = set(range(writer.partitions)), time.monotonic() + 180
    with consumer(address) as client:
        client.assign([TopicPartition(writer.topic, partition, OFFSET_BEGINNING) for partition in unfinished])
        while unfinished and (enough is None or min(map(len, records)) < enough):
            require(time.monotonic() < deadline, f"librdkafka is stuck in {writer.topic} after {list(map(len, records))} records")
            for message in client.consume(1000, 0.2):
                if (error := message.error()) is None:
                    records[message.partition()].append(Record(number_of(message.value()), message.offset(), message.timestamp()[1]))
                elif error.code() == KafkaError._PARTITION_EOF:
                    unfinished.discard(message.partition())
                else:
                    raise Failed(f"librdkafka cannot read {writer.topic}: {error}")
    return records


def read_with_java(address: str, writer: Writer, partition: int) -> list[int]:
    """Returns the numbers of a partition's committed records, up to as many as are expected."""
    lines = kafka.tool(JAVA, "console-consumer", "--bootstrap-server", address, "--topic", writer.topic, "--partition", partition,
                       "--offset", "earliest", "--isolation-level", "read_committed", "--timeout-ms", 60_000,
                       "--max-messages", len(writer.expected[partition]), seconds=300)
    return [number_of(line.encode()) for line in lines.splitlines()]


def compare(what: str, found: list[int], expected: list[int]) -> None:
    if found != expected:
        at = next(at for at, pair in enumerate(itertools.zip_longest(found, expected)) if pair[0] != pair[1])
        raise Failed(f"{what}: read {len(found)} of {len(expected)} records; position {at} has {found[at:at + 5]}, "
                     f"not {expected[at:at + 5]}")
