"""round_trip.py ADDRESS TOPIC: prints librdkafka's version, the committed values that a group reads, and the group's offset."""
import sys

from confluent_kafka import Consumer, Producer, TopicPartition, libversion
from confluent_kafka.admin import AdminClient, NewTopic


def main(address: str, topic: str) -> None:
    print(libversion()[0])
    common = {"bootstrap.servers": address}
    admin = AdminClient(common)
    admin.create_topics([NewTopic(topic, 1, 1)])[topic].result(30)
    producer = Producer({**common, "transactional.id": topic, "compression.type": "lz4"})
    producer.init_transactions(30)
    for value in "first", "aborted", "last":
        producer.begin_transaction()
        producer.produce(topic, value)
        producer.flush(30)
        (producer.abort_transaction if value == "aborted" else producer.commit_transaction)(30)
    consumer = Consumer({**common, "group.id": topic, "auto.offset.reset": "earliest", "enable.auto.commit": False})
    consumer.subscribe([topic])
    messages = consumer.consume(2, 30)
    print(*(message.value().decode() for message in messages))
    consumer.commit(messages[-1], asynchronous=False)
    print(consumer.committed([TopicPartition(topic, 0)], 30)[0].offset)
    consumer.close()


if __name__ == "__main__":
    main(*sys.argv[1:])
