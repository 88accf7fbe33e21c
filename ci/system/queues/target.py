"""A running broker, Highwater or Kafka, as the loads use it."""
import dataclasses
from collections.abc import Iterable
from typing import Any

import confluent_kafka as kafka

from support.node import HOST, eventually
from support.protocol import Connection, error_codes
from support.run import Failed

GROUP_RESOURCE = 32
VALUE = bytes(100)
Headers = list[tuple[str, str]]


@dataclasses.dataclass
class Target:
    port: int
    pid: int

    @property
    def address(self) -> str:
        return f"{HOST}:{self.port}"

    def call(self, api: str, **body: Any) -> dict[str, Any]:
        with Connection(self.port) as connection:
            connection.socket.settimeout(120)
            response = connection.call(api, **body)
        if error_codes(response):
            raise Failed(f"{api} failed: {response}")
        return response

    def create_topic(self, name: str, partitions: int = 1) -> None:
        self.call("CreateTopics", topics=[{"name": name, "num_partitions": partitions, "replication_factor": 1}], timeout_ms=100_000)
        ends = [{"name": name, "partitions": [{"partition_index": index, "timestamp": -1} for index in range(partitions)]}]
        with Connection(self.port) as connection:
            eventually(f"{name} has leaders", lambda: not error_codes(connection.call("ListOffsets", replica_id=-1, topics=ends)), 120, 0.2)

    def configure_group(self, name: str, configs: dict[str, str] | None = None) -> None:
        """Call this before the topic is created. A broker applies metadata in order, so it has the configs once it leads the topic."""
        every = {"share.auto.offset.reset": "earliest"} | (configs or {})
        resource = {"resource_type": GROUP_RESOURCE, "resource_name": name}
        self.call("IncrementalAlterConfigs", resources=[resource | {"configs": [{"name": k, "value": v} for k, v in every.items()]}])

    def create_queue(self, name: str, configs: dict[str, str]) -> None:
        """Creates a topic of one partition, and configures the share group of the same name."""
        self.configure_group(name, configs)
        self.create_topic(name)

    def produce(self, topic: str, headers: Iterable[Headers | None], per_batch: int = 100) -> None:
        """Writes a record of 100 bytes for each element of `headers`."""
        errors: list[Any] = []
        producer = kafka.Producer({"bootstrap.servers": self.address, "enable.idempotence": True, "batch.num.messages": per_batch,
                                   "linger.ms": 100, "queue.buffering.max.messages": 0, "delivery.report.only.error": True,
                                   "on_delivery": lambda error, _: errors.append(error)})
        for one in headers:
            producer.produce(topic, VALUE, headers=one)
        if producer.flush(300) or errors:
            raise Failed(f"cannot write to {topic}: {errors[:1] or 'timeout'}")

    def share_consumer(self, name: str, settings: dict[str, object] | None = None, topic: str | None = None) -> Any:
        consumer = kafka.ShareConsumer({"bootstrap.servers": self.address, "group.id": name, "log_level": 3} | (settings or {}))
        consumer.subscribe([topic or name])
        return consumer
