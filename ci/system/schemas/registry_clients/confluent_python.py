"""Confluent's Python client: confluent_python REGISTRY TOPIC SCHEMA [RECORD]. test_peers.py describes it."""
import base64
import sys

from confluent_kafka.schema_registry import Schema, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext


def main(url: str, topic: str, schema: str, record: str = "") -> None:
    client, context = SchemaRegistryClient({"url": url}), SerializationContext(topic, MessageField.VALUE)
    if record:
        print(AvroDeserializer(client)(base64.b64decode(record), context)["id"])
        assert client.delete_subject(f"{topic}-value", permanent=True) == [1]
        return
    # Another client registers, because each has a cache.
    SchemaRegistryClient({"url": url}).register_schema(f"{topic}-value", Schema(schema, "AVRO"))
    print(base64.b64encode(AvroSerializer(client, schema, conf={"auto.register.schemas": False})({"id": 7}, context)).decode())


if __name__ == "__main__":
    main(*sys.argv[1:])
