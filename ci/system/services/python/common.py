"""What the Python services share: arguments, clients and the database."""
import argparse
import contextlib
import json
import pathlib
import random
import signal
import sqlite3
import threading
import time
from collections.abc import Iterator

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer, TopicPartition


def arguments(*bugs: str) -> argparse.Namespace:
    parser = argparse.ArgumentParser()
    parser.add_argument("variant", choices=["correct", *bugs])
    parser.add_argument("bootstrap")
    parser.add_argument("instance")
    parser.add_argument("directory", type=pathlib.Path)
    return parser.parse_args()


def stop_on_sigterm() -> threading.Event:
    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    return stop


def work() -> None:
    time.sleep(random.uniform(0.002, 0.008))


def open_database(directory: pathlib.Path, schema: str = "") -> sqlite3.Connection:
    """Opens the database that all instances share."""
    # A paused instance may hold the lock for a long time.
    database = sqlite3.connect(directory / "shop.db", timeout=60)
    # The tests kill processes, not the machine, so commits are durable without fsync.
    database.execute("PRAGMA synchronous = OFF")
    database.executescript(schema)
    return database


def open_consumer(bootstrap: str, group: str, settings: dict[str, object] | None = None) -> contextlib.AbstractContextManager[Consumer]:
    defaults = {"bootstrap.servers": bootstrap, "group.id": group, "auto.offset.reset": "earliest", "enable.auto.commit": False}
    return contextlib.closing(Consumer(defaults | (settings or {})))


def poll(consumer: Consumer, stop: threading.Event) -> Iterator[Message]:
    while not stop.is_set():
        if (message := consumer.poll(0.5)) is None:
            continue
        if message.error():
            raise KafkaException(message.error())
        yield message


def batches(consumer: Consumer, topics: list[str]) -> Iterator[list[Message]]:
    """Subscribes, and yields the records of each poll until SIGTERM."""
    stop = stop_on_sigterm()
    consumer.subscribe(topics)
    while not stop.is_set():
        messages = consumer.consume(50, 0.05)
        for message in messages:
            if message.error():
                raise KafkaException(message.error())
        if messages:
            yield messages


def commit(consumer: Consumer, messages: list[Message]) -> None:
    ends = {(message.topic(), message.partition()): message.offset() + 1 for message in messages}
    consumer.commit(offsets=[TopicPartition(*partition, end) for partition, end in ends.items()], asynchronous=False)


def order_id(message: Message) -> str:
    return str(json.loads(message.value())["id"])


class Sender:
    """An idempotent producer whose `flush` raises if a record was not written."""

    def __init__(self, bootstrap: str) -> None:
        self.producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True})
        self.errors: list[KafkaError] = []

    def send(self, topic: str, key: str | bytes, value: str | bytes) -> None:
        self.producer.produce(topic, value, key, on_delivery=self.on_delivery)

    def on_delivery(self, error: KafkaError | None, _: Message) -> None:
        if error is not None:
            self.errors.append(error)

    def flush(self) -> None:
        self.producer.flush()
        if self.errors:
            raise KafkaException(self.errors[0])
