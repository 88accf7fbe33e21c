"""A producer of keyed records at a fixed rate: paced.py ADDRESS TOPIC RECORDS RATE BYTES.

Prints the milliseconds from each `produce` call to its acknowledgement, as a JSON list. It is a program of its own so that several
producers do not share one Python interpreter lock.
"""
import json
import sys
import time

from confluent_kafka import KafkaError, Message, Producer


def latencies(address: str, topic: str, records: int, rate: int, size: int) -> list[float]:
    producer = Producer({"bootstrap.servers": address, "enable.idempotence": True, "log_level": 0})
    waits: list[float] = []
    value = bytes(size)

    def on_delivery(error: KafkaError | None, record: Message) -> None:
        if error:
            sys.exit(f"a record was not acknowledged: {error}")
        waits.append(record.latency() * 1e3)

    # Connecting and obtaining a producer id are not measured.
    producer.produce(topic, value)
    producer.flush(30)
    began = time.monotonic()
    for number in range(records):
        while (early := began + number / rate - time.monotonic()) > 0:
            producer.poll(0)
            time.sleep(min(early, 0.001))
        producer.produce(topic, value, key=str(number), on_delivery=on_delivery)
    if left := producer.flush(120):
        sys.exit(f"{left} records were not acknowledged within 120 s")
    return waits


if __name__ == "__main__":
    print(json.dumps(latencies(sys.argv[1], sys.argv[2], *map(int, sys.argv[3:]))))
