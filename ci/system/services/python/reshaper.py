"""Copies each order to `invoices`, at least once. Each variant makes its output harder to find."""
import contextlib
import json
import os
import struct
import urllib.request

from common import Sender, arguments, commit, open_consumer, poll, stop_on_sigterm
from confluent_kafka import KafkaException, Message
from confluent_kafka.admin import AdminClient, NewPartitions, NewTopic


def frame() -> bytes:
    """Registers a schema, and returns the start of a value that has it."""
    body = json.dumps({"schema": "{}", "schemaType": "JSON"}).encode()
    url = f"{os.environ['SCHEMA_REGISTRY_URL']}/subjects/invoices-value/versions"
    request = urllib.request.Request(url, body, {"Content-Type": "application/json"})
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
        return struct.pack(">bi", 0, json.load(response)["id"])


def main() -> None:
    given = arguments("grown", "recreated", "batches", "undecodable", "commit-first")
    admin = AdminClient({"bootstrap.servers": given.bootstrap})
    if given.variant == "grown":
        # After a restart the partitions exist.
        with contextlib.suppress(KafkaException):
            admin.create_partitions([NewPartitions("invoices", 10)])["invoices"].result()
    sender, prefix = Sender(given.bootstrap), frame() if given.variant == "undecodable" else b""
    orders: list[Message] = []
    with open_consumer(given.bootstrap, "billing") as consumer:
        consumer.subscribe(["orders"], on_revoke=lambda *_: orders.clear())
        for order in poll(consumer, stop_on_sigterm()):
            orders.append(order)
            if given.variant == "batches" and len(orders) < 97:
                continue
            if given.variant == "recreated" and order.key() == b"record-40":
                admin.delete_topics(["invoices"])["invoices"].result()
                admin.create_topics([NewTopic("invoices", 2)])["invoices"].result()
                sender = Sender(given.bootstrap)
            if given.variant == "commit-first":
                commit(consumer, orders)
            for one in orders:
                sender.send("invoices", one.key(), prefix + (b"{" if prefix and one.key() == b"record-9" else one.value()))
            sender.flush()
            commit(consumer, orders)
            orders.clear()


if __name__ == "__main__":
    main()
