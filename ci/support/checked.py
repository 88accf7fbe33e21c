"""A load of which every acknowledgement is held against what can be read afterwards."""
import itertools
import threading
import time

from support.run import Failed

PARTITIONS = 3
RATE = 400


def create(node, topic, partitions=PARTITIONS, replicas=1, **config):
    from confluent_kafka.admin import AdminClient, NewTopic
    client = AdminClient({"bootstrap.servers": node.address, "log_level": 0})
    config = {key.replace("_", "."): str(value) for key, value in config.items()}
    client.create_topics([NewTopic(topic, partitions, replicas, config=config)])[topic].result(60)


class Retained:
    """An idempotent producer at a steady rate, on a new topic whose old segments are deleted. What is left must have no gap."""

    # A record is its number, padded with spaces to this size.
    record_bytes = 4000

    def __init__(self, node, topic):
        from confluent_kafka import Producer
        create(node, topic, segment_bytes=1 << 20, retention_bytes=2 << 20)
        self.node, self.topic, self.errors, self.stopped = node, topic, [], threading.Event()
        self.acked = [[] for _ in range(PARTITIONS)]
        # The number of records that retention has deleted.
        self.gone = 0
        self.producer = Producer({
            "bootstrap.servers": node.address, "log_level": 0, "acks": "all", "enable.idempotence": True, "linger.ms": 0,
            "message.timeout.ms": 120_000, "retry.backoff.ms": 20, "retry.backoff.max.ms": 100, "socket.timeout.ms": 10_000,
            "topic.metadata.refresh.fast.interval.ms": 50, "reconnect.backoff.ms": 10, "reconnect.backoff.max.ms": 100,
            "socket.connection.setup.timeout.ms": 1000})
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self):
        due = time.monotonic()
        for n in itertools.count():
            if self.stopped.is_set():
                return
            self.producer.produce(self.topic, str(n).ljust(self.record_bytes), None, n % PARTITIONS, on_delivery=self.done)
            due += 1 / RATE
            self.producer.poll(max(0, due - time.monotonic()))

    def done(self, error, message):
        if error:
            self.errors.append(str(error))
            return
        self.acked[message.partition()].append(int(message.value()))

    def count(self):
        return sum(map(len, self.acked))

    def stop(self):
        self.stopped.set()
        self.thread.join()
        left = self.producer.flush(120)
        if left or self.errors:
            raise Failed(f"{left} records without an answer, {len(self.errors)} errors: {self.errors[:3]}")

    def judge(self):
        """Figures, if what was acknowledged is there, once and in order."""
        figures = {"acked": self.count(), "lost": 0, "repeated": 0, "disorder": 0}
        for partition, acked in enumerate(self.acked):
            seen = self.read_back(partition)
            figures["lost"] += len({number for number in acked if number >= seen[0]} - set(seen))
            figures["repeated"] += len(seen) - len(set(seen))
            figures["disorder"] += sum(a >= b for a, b in zip(seen, seen[1:]))
        if figures["lost"] or figures["repeated"] or figures["disorder"]:
            failed = Failed(f"acknowledged records of {self.topic} are not there, once and in order")
            failed.figures = figures
            raise failed
        return figures

    def read_back(self, partition):
        """The numbers of all records that there are in a partition."""
        from confluent_kafka import Consumer, TopicPartition
        client = Consumer({"bootstrap.servers": self.node.address, "group.id": "judge", "enable.auto.commit": False, "log_level": 0})
        start, end = client.get_watermark_offsets(TopicPartition(self.topic, partition), timeout=30)
        client.assign([TopicPartition(self.topic, partition, start)])
        seen, offsets, deadline = [], [start - 1], time.monotonic() + 60
        while offsets[-1] < end - 1 and time.monotonic() < deadline:
            for message in client.consume(1000, 0.5):
                if not message.error():
                    seen.append(int(message.value()))
                    offsets.append(message.offset())
        client.close()
        if offsets[-1] != end - 1:
            raise Failed(f"partition {partition} of {self.topic}: read up to {offsets[-1]}, and its end is {end}")
        if offsets[1:] != list(range(start, end)):
            raise Failed(f"{self.topic}: there is a gap after its start at {start}")
        self.gone += start
        return seen

    def has_gone(self):
        """Whether old segments of each partition have been deleted."""
        from confluent_kafka import Consumer, TopicPartition
        client = Consumer({"bootstrap.servers": self.node.address, "group.id": "judge", "log_level": 0})
        try:
            return all(client.get_watermark_offsets(TopicPartition(self.topic, n), timeout=30)[0] for n in range(PARTITIONS))
        finally:
            client.close()
