"""Twenty librdkafka consumers of one user read a backlog for a minute, under one `consumer_byte_rate`."""
import concurrent.futures
import pathlib
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition

from support import secured_node
from support.run import Failed, say
from support.secured_node import Secured, acl, succeed

CONSUMERS, RATE, SECONDS, TOLERANCE = 20, 1_000_000, 60, 0.2
TOPIC, RECORD_BYTES = "backlog", 1000


def login(node: Secured) -> dict[str, object]:
    credentials = {"sasl.mechanism": "PLAIN", "sasl.username": "alice", "sasl.password": secured_node.PASSWORD}
    return {"bootstrap.servers": node.address("SASL"), "security.protocol": "SASL_PLAINTEXT", **credentials}


def consume(node: Secured, end: float) -> tuple[int, list[KafkaError]]:
    """Returns the bytes that one consumer has read, and its errors, which include request timeouts."""
    errors: list[KafkaError] = []
    consumer = Consumer(login(node) | {"group.id": "unused", "enable.auto.commit": False, "error_cb": errors.append})
    consumer.assign([TopicPartition(TOPIC, 0, OFFSET_BEGINNING)])
    received = 0
    while time.monotonic() < end:
        for message in consumer.consume(1000, 0.1):
            errors += filter(None, [message.error()])
            received += len(message)
    consumer.close()
    return received, errors


def run(binary: pathlib.Path, directory: pathlib.Path) -> dict[str, object]:
    with secured_node.start(binary, directory, ["alice"]) as node:
        with node.connect("admin") as admin:
            secured_node.create_topics(admin, TOPIC)
            succeed(admin, "CreateAcls", creations=[acl("alice", "All Topic:*"), acl("alice", "All Group:*")])
            entity = [{"entity_type": "user", "entity_name": "alice"}]
            succeed(admin, "AlterClientQuotas", entries=[{"entity": entity, "ops": [{"key": "consumer_byte_rate", "value": RATE}]}])
        producer = Producer(login(node) | {"batch.size": 16_384})
        for _ in range(2 * RATE * SECONDS // RECORD_BYTES // 3):
            producer.produce(TOPIC, bytes(RECORD_BYTES))
        producer.flush()
        say(f"{CONSUMERS} consumers read for {SECONDS} s")
        end = time.monotonic() + SECONDS
        with concurrent.futures.ThreadPoolExecutor(CONSUMERS) as pool:
            results = list(pool.map(lambda _: consume(node, end), range(CONSUMERS)))
    shares = sorted(received for received, _ in results)
    ratio, errors = sum(shares) / (RATE * SECONDS), [str(error) for _, errors in results for error in errors]
    if abs(ratio - 1) > TOLERANCE or errors or not shares[0]:
        raise Failed(f"the consumers have read {ratio:.2f} times their quota, in shares of {shares}, with the errors {errors}")
    return {"quota_ratio": round(ratio, 3), "least_bytes": shares[0], "most_bytes": shares[-1]}
