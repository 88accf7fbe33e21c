"""Writes an invoice for each order: python billing.py BOOTSTRAP INSTANCE [--transactional]

By default it has a typical bug. If it crashes after sending the invoices and before committing the offsets, it bills those orders again.
With --transactional, the invoices and the offsets are committed together.
"""
import json
import sys

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer

bootstrap, instance = sys.argv[1:3]
transactional = "--transactional" in sys.argv[3:]


def raise_if(error: KafkaError | None, _: Message | None = None) -> None:
    if error is not None:
        raise KafkaException(error)


def send_invoices(orders: list[Message]) -> None:
    for order in orders:
        invoice = {"order": json.loads(order.value())["id"], "cents": 1999}
        producer.produce("invoices", json.dumps(invoice), order.key(), on_delivery=raise_if)
    producer.flush()


if transactional:
    # After brokers restart, librdkafka can hang in send_offsets_to_transaction until one of its connections closes.
    producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": f"billing-{instance}", "connections.max.idle.ms": 5000})
    producer.init_transactions()
else:
    producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True})

orders: list[Message] = []
consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False})
# After a rebalance, the partitions' next owners read the uncommitted orders again.
consumer.subscribe(["orders"], on_revoke=lambda *_: orders.clear())

while True:
    while len(orders) < 100 and (message := consumer.poll(0 if orders else 1)) is not None:
        raise_if(message.error())
        orders.append(message)
    if not orders:
        continue
    if transactional:
        producer.begin_transaction()
        send_invoices(orders)
        producer.send_offsets_to_transaction(consumer.position(consumer.assignment()), consumer.consumer_group_metadata())
        producer.commit_transaction()
    else:
        send_invoices(orders)
        consumer.commit(asynchronous=False)
    orders.clear()
