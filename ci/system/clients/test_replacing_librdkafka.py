"""highwater-client replaces the librdkafka instances of a service one at a time, under load."""
import collections
import concurrent.futures
import contextlib
import itertools
import subprocess
import threading

from confluent_kafka import KafkaException, TopicPartition
from librdkafka import consumer, create, producer

from support import cargo
from support.node import eventually

PARTITIONS, KEYS, INSTANCES = 6, 200, 3


class Old:
    """Does with librdkafka what client/examples/relay.rs does."""

    def __init__(self, pool, node, topic):
        self.partitions, self.stopping = 0, threading.Event()
        self.done = pool.submit(self.run, node, topic)

    def run(self, node, topic):
        reader = consumer(node, group_id=topic, partition_assignment_strategy="cooperative-sticky", auto_offset_reset="earliest",
                          heartbeat_interval_ms=300, enable_auto_commit=True)
        writer = producer(node, enable_idempotence=True)
        reader.subscribe([topic])
        while not self.stopping.is_set():
            # `consume` could give a partition up while it holds records of it.
            if message := reader.poll(0.1):
                if message.error():
                    raise KafkaException(message.error())
                writer.produce(f"{topic}-out", message.value(), message.key())
                assert writer.flush(60) == 0
                reader.store_offsets(message)
            self.partitions = len(reader.assignment())
        reader.close()

    def stop(self):
        self.stopping.set()
        self.done.result(60)


class New:
    def __init__(self, pool, node, topic):
        self.partitions = 0
        self.process = subprocess.Popen([cargo.example("relay"), node.address, topic, topic, f"{topic}-out"],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        pool.submit(self.follow)

    def follow(self):
        for line in self.process.stdout:
            self.partitions = int(line)

    def stop(self):
        self.process.stdin.close()
        assert self.process.wait(60) == 0


def load(node, topic, stopping):
    writer = producer(node, enable_idempotence=True)
    for number in itertools.count():
        if stopping.wait(0.01):
            assert writer.flush(60) == 0
            return number
        writer.produce(topic, str(number), f"key-{number % KEYS}")


def read_all(node, topic, count):
    """Returns the partitions and the first copies of the numbers of each key."""
    reader, partitions, numbers = consumer(node), collections.defaultdict(set), collections.defaultdict(dict)
    reader.assign([TopicPartition(topic, partition, 0) for partition in range(PARTITIONS)])

    def is_complete():
        for message in reader.consume(1000, 0.2):
            partitions[message.key()].add(message.partition())
            numbers[message.key()].setdefault(int(message.value()))
        return sum(map(len, numbers.values())) == count

    eventually(f"{count} records in {topic}", is_complete, 60)
    reader.close()
    return partitions, {key: list(seen) for key, seen in numbers.items()}


def test_no_key_changes_its_partition_or_its_order(node, topic):
    for name in topic, f"{topic}-out":
        create(node, name, PARTITIONS)
    with concurrent.futures.ThreadPoolExecutor(2 * INSTANCES + 1) as pool, contextlib.ExitStack() as stack:
        stopping, members = threading.Event(), []

        def start(kind):
            members.append(kind(pool, node, topic))
            stack.callback(members[-1].stop)

        def wait_for_balance():
            eventually("each member has its share", lambda: all(one.partitions == PARTITIONS // INSTANCES for one in members), 90)

        stack.callback(stopping.set)
        written = pool.submit(load, node, topic, stopping)
        for _ in range(INSTANCES):
            start(Old)
        for _ in range(INSTANCES):
            wait_for_balance()
            members.pop(0).stop()
            start(New)
        wait_for_balance()
        stopping.set()
        assert read_all(node, f"{topic}-out", written.result()) == read_all(node, topic, written.result())
