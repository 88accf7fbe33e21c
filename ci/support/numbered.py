"""A checked load on one topic. It needs confluent-kafka."""
import collections
import threading
import typing
from collections.abc import Mapping

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Message, Producer, TopicPartition
from confluent_kafka.admin import AdminClient

from support.run import Failed

TOPIC, PARTITIONS = "orders", 128


def partitions(address: str) -> list[typing.Any]:
    """Returns the metadata of the topic's partitions."""
    client = AdminClient({"bootstrap.servers": address, "log_level": 0})
    return list(client.list_topics(TOPIC, timeout=20).topics[TOPIC].partitions.values())


class Load(threading.Thread):
    """Writes a numbered record to every partition ten times a second, with an idempotent producer.

    `security` has further settings for librdkafka, such as those for TLS.
    """

    def __init__(self, address: str, topic: str = TOPIC, count: int = PARTITIONS, security: Mapping[str, str] | None = None) -> None:
        super().__init__(daemon=True)
        self.topic, self.partitions = topic, range(count)
        self.producer = Producer({"bootstrap.servers": address, "enable.idempotence": True, "log_level": 0, **(security or {})})
        self.stopped, self.rounds, self.slowest = threading.Event(), 0, 0.0
        self.errors: list[str] = []

    def on_delivery(self, error: KafkaError | None, message: Message) -> None:
        if error:
            self.errors.append(str(error))
        self.slowest = max(self.slowest, message.latency() or 0)

    def run(self) -> None:
        while not self.stopped.wait(0.1):
            for partition in self.partitions:
                self.producer.produce(self.topic, f"{self.rounds:0100}", partition=partition, on_delivery=self.on_delivery)
            self.rounds += 1
            self.producer.poll(0)
        if self.producer.flush(60):
            self.errors.append("some records were never acknowledged")

    def take_slowest(self) -> float:
        """Returns the longest wait of a record since the last call, once the records sent so far are acknowledged."""
        self.producer.flush(60)
        slowest, self.slowest = self.slowest, 0.0
        return slowest

    def check(self, address: str, security: Mapping[str, str] | None = None) -> None:
        """Ends the load. Every partition must have every record, once and in order."""
        self.stopped.set()
        self.join()
        if self.errors:
            raise Failed(f"the producer failed: {self.errors[:3]}")
        consumer = Consumer({"bootstrap.servers": address, "group.id": "check", "enable.partition.eof": True, "enable.auto.commit": False,
                             **(security or {})})
        consumer.assign([TopicPartition(self.topic, partition, OFFSET_BEGINNING) for partition in self.partitions])
        read: dict[int | None, list[int]] = collections.defaultdict(list)
        ended: set[int | None] = set()
        while len(ended) < len(self.partitions):
            message = consumer.poll(30)
            if message is None:
                raise Failed("the consumer got stuck")
            if (error := message.error()) is None:
                read[message.partition()].append(int(message.value() or b""))
            elif error.code() == KafkaError._PARTITION_EOF:
                ended.add(message.partition())
        consumer.close()
        if wrong := [partition for partition in self.partitions if read[partition] != list(range(self.rounds))]:
            found = read[wrong[0]]
            at = next((at for at, number in enumerate(found) if at != number), len(found))
            raise Failed(f"partitions {wrong} have lost, duplicated or reordered records. The first has {len(found)} of {self.rounds}, "
                         f"and {found[at:at + 5]} from position {at} on")
