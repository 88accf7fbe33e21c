"""Confluent's serializers: `write BOOTSTRAP REGISTRY` fills a topic for each format, and `read BOOTSTRAP REGISTRY` checks their copies."""
import datetime
import decimal
import json
import sys
from typing import Any

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.common.protobuf import decimal_to_protobuf
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, text_format

PRICE = decimal.Decimal("-12345678901234567890.05")
COMMON = {"id": 2**63 - 1, "customer": {"name": "Zoë <b>"}, "ratio": 0.1 + 0.2}


def record(name: str, /, **fields: object) -> str:
    return json.dumps({"type": "record", "name": name, "fields": [{"name": key, "type": kind} for key, kind in fields.items()]})


def avro_schema(registry: Any) -> Any:
    registry.register_schema("customer", Schema(record("people.Customer", name="string"), "AVRO"))
    text = record("shop.Order", id="long", customer=["null", "people.Customer"], ratio="double",
                  price={"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 2},
                  day={"type": "int", "logicalType": "date"}, state={"type": "enum", "name": "State", "symbols": ["OPEN", "PAID"]},
                  tags={"type": "map", "values": {"type": "array", "items": ["string", "long"]}})
    return Schema(text, "AVRO", [SchemaReference("people.Customer", "customer", 1)])


def protobuf_order() -> Any:
    price, pool = decimal_to_protobuf(PRICE, 2), descriptor_pool.Default()
    customer = 'name: "people/customer.proto" message_type { name: "Customer" field { name: "name" number: 1 type: TYPE_STRING } }'
    order = """name: "order.proto" package: "shop" dependency: ["people/customer.proto", "DECIMAL"]
        message_type { name: "First" }
        message_type { name: "Events" nested_type { name: "Order"
            field { name: "id" number: 1 type: TYPE_INT64 }
            field { name: "customer" number: 2 type: TYPE_MESSAGE type_name: ".Customer" }
            field { name: "ratio" number: 3 type: TYPE_DOUBLE }
            field { name: "price" number: 4 type: TYPE_MESSAGE type_name: ".confluent.type.Decimal" }
            field { name: "item_count" number: 5 type: TYPE_INT32 } } }""".replace("DECIMAL", price.DESCRIPTOR.file.name)
    for text in customer, order:
        text = 'syntax: "proto3" ' + text.replace("field {", "field { label: LABEL_OPTIONAL")
        pool.Add(text_format.Parse(text, descriptor_pb2.FileDescriptorProto()))
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Events.Order"))(price=price, **COMMON)


def use_protobuf_text(url: str) -> None:
    """Java's serializers register `.proto` text, and this client reads only descriptors."""
    writer, registry = SchemaRegistryClient({"url": url}), SchemaRegistryClient({"url": url})
    writer.register_schema("part", Schema('syntax = "proto3"; message Part {}', "PROTOBUF"))
    text = 'syntax = "proto3"; import "part.proto"; message Customer { string name = 1; Part part = 2; }'
    writer.register_schema("text-value", Schema(text, "PROTOBUF", [SchemaReference("part.proto", "part", 1)]))
    customer, context = protobuf_order().customer, SerializationContext("text", MessageField.VALUE)
    serializer = ProtobufSerializer(type(customer), registry, {"auto.register.schemas": False, "use.latest.version": True})
    assert ProtobufDeserializer(type(customer), {}, registry)(serializer(customer, context), context) == customer


def main(action: str, bootstrap: str, url: str) -> None:
    registry = SchemaRegistryClient({"url": url})
    schema, message = avro_schema(registry), protobuf_order()
    order = COMMON | {"price": PRICE, "day": datetime.date(1970, 1, 3), "state": "PAID", "tags": {"a": ["1", 1]}}
    formats: list[tuple[str, Any, Any, Any]] = [
        ("avro", order, lambda conf: AvroSerializer(registry, schema, conf=conf), AvroDeserializer(registry)),
        ("protobuf", message, lambda conf: ProtobufSerializer(type(message), registry, conf),
         ProtobufDeserializer(type(message), {}, registry)),
        ("json", COMMON, lambda conf: JSONSerializer('{"title":"Order"}', registry, conf=conf), JSONDeserializer(None, None, registry)),
    ]
    settings = {"bootstrap.servers": bootstrap, "enable.metrics.push": False}
    producer, consumer = Producer(settings), Consumer(settings | {"group.id": "unused", "enable.auto.commit": False})
    for topic, value, serializer, deserializer in formats:
        if action == "write":
            for conf in {}, {"schema.id.serializer": header_schema_id_serializer}:
                context = SerializationContext(topic, MessageField.VALUE, [])
                producer.produce(topic, serializer(conf)(value, context), headers=context.headers)
        else:
            consumer.assign([TopicPartition(f"{topic}-copy", 0, 0)])
            copy = deserializer(consumer.poll(60).value(), SerializationContext(topic, MessageField.VALUE))
            assert copy == value, (copy, value)
    assert producer.flush(60) == 0
    consumer.close()
    use_protobuf_text(url)


if __name__ == "__main__":
    main(*sys.argv[1:])
