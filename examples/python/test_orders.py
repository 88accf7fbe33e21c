"""What confluent-kafka's clients do when the cluster misbehaves."""
import contextlib
import time

import pytest
from confluent_kafka import Consumer, KafkaError, Producer

TIMEOUT = 60


@pytest.fixture
def sandbox(highwater_sandbox):
    """A new cluster of three nodes for each test, with one partition of the topic `orders`."""
    highwater_sandbox.create_topic("orders")
    return highwater_sandbox


def send(producer, order):
    results = []
    producer.produce("orders", order, on_delivery=lambda error, _: results.append(error))
    producer.flush(TIMEOUT)
    assert results == [None]


@contextlib.contextmanager
def subscribe(sandbox):
    consumer = Consumer({
        "bootstrap.servers": sandbox.bootstrap,
        "group.id": "billing",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
        "enable.partition.eof": True,
    })
    with contextlib.closing(consumer):
        consumer.subscribe(["orders"])
        yield consumer


def read_to_end(consumer, at_least=1):
    """Returns the orders up to the end of the partition. A new leader may briefly report an earlier end, hence `at_least`."""
    orders = []
    while (message := consumer.poll(TIMEOUT)) is not None:
        if not message.error():
            orders.append(message.value().decode())
        elif message.error().code() == KafkaError._PARTITION_EOF and len(orders) >= at_least:
            return orders
    raise TimeoutError("the consumer did not reach the end of the partition")


@pytest.mark.parametrize(("idempotence", "expected"), [(False, ["order-1", "order-1"]), (True, ["order-1"])])
def test_a_lost_response_duplicates_the_order_unless_the_producer_is_idempotent(sandbox, idempotence, expected):
    producer = Producer({"bootstrap.servers": sandbox.bootstrap, "enable.idempotence": idempotence})
    sandbox.drop_response("produce")
    send(producer, "order-1")
    assert sandbox.status()["dropped_responses"] == 1
    with subscribe(sandbox) as consumer:
        assert read_to_end(consumer) == expected


def test_a_group_resumes_at_its_committed_offset_after_its_coordinator_dies(sandbox):
    producer = Producer({"bootstrap.servers": sandbox.bootstrap, "enable.idempotence": True})
    send(producer, "order-1")
    with subscribe(sandbox) as consumer:
        assert read_to_end(consumer) == ["order-1"]
        consumer.commit(asynchronous=False)

    sandbox.kill(sandbox.coordinator(group="billing"))
    sandbox.wait_until_stable()

    send(producer, "order-2")
    with subscribe(sandbox) as consumer:
        assert read_to_end(consumer) == ["order-2"]


def test_no_order_is_lost_or_duplicated_under_seeded_faults(sandbox):
    producer = Producer({"bootstrap.servers": sandbox.bootstrap, "enable.idempotence": True})
    sandbox.start_schedule(["kill", "move-leader", "drop-produce"], seed=1, interval_ms=300)
    orders = []
    end = time.monotonic() + 3
    while time.monotonic() < end:
        orders.append(f"order-{len(orders)}")
        send(producer, orders[-1])
    sandbox.stop_schedule()
    with subscribe(sandbox) as consumer:
        assert read_to_end(consumer, len(orders)) == orders
