"""Confluent's serializers and the commands read each other's random records: round_trip BINARY BOOTSTRAP REGISTRY SEED...

The same seed gives the same schemas and records.
"""
import base64
import json
import pathlib
import random
import sys
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import fastavro
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pool, json_format, message_factory

from support.cli import Cli
from system.schemas import random_avro, random_protobuf

RECORDS = 8


@dataclass
class Case:
    serializer: Any
    deserializer: Any
    # Each value, and whether a JSON value is the right one for it.
    records: list[tuple[Any, Callable[[Any], bool]]]
    message: str | None = None


def equals(expected: Any) -> Callable[[Any], bool]:
    return lambda shown: bool(shown == expected)


def avro_case(rng: random.Random, registry: Any, schema: Any) -> Case:
    types: dict[str, Any] = {}
    parsed = fastavro.parse_schema(schema, types)
    pairs = [random_avro.random_value(rng, parsed, types) for _ in range(RECORDS)]
    # A serializer writes None as a tombstone.
    records = [(value, equals(text)) for value, text in pairs if value is not None]
    return Case(AvroSerializer(registry, json.dumps(schema)), AvroDeserializer(registry), records)


def protobuf_case(rng: random.Random, registry: Any, descriptor: Any) -> Case:
    kind = message_factory.GetMessageClass(descriptor)

    def record(message: Any) -> tuple[Any, Callable[[Any], bool]]:
        return message, lambda shown: bool(json_format.ParseDict(shown, kind()) == message)

    records = [record(random_protobuf.fill_randomly(rng, kind())) for _ in range(RECORDS)]
    return Case(ProtobufSerializer(kind, registry), ProtobufDeserializer(kind, {}, registry), records, descriptor.full_name)


def check(cli: Cli, url: str, topic: str, case: Case) -> None:
    context = SerializationContext(topic, MessageField.VALUE)
    written = [case.serializer(value, context) for value, _ in case.records]
    lines = [json.dumps({"value_base64": base64.b64encode(data).decode()}) for data in written]
    cli.run(f"produce {topic} --input json", "\n".join(lines).encode())
    shown = cli.json(f"consume {topic} --schema-registry {url}")
    for record, (value, is_right) in zip(shown, case.records, strict=True):
        assert "value_decoded" in record and is_right(record["value_decoded"]), (topic, record, value)
        assert case.message in (None, record.get("value_type")), (topic, record)
    subject = f"{topic}-value" + (f"#{case.message}" if case.message else "")
    lines = [json.dumps(record["value_decoded"]) for record in shown]
    cli.run(f"produce {topic} --schema-registry {url} --value-subject {subject}", "\n".join(lines).encode())
    for record, original in zip(cli.json(f"consume {topic} --from {len(shown)}"), written, strict=True):
        copy = base64.b64decode(record["value_base64"]) if "value_base64" in record else record["value"].encode()
        # The order of a map's entries may differ.
        assert copy == original or case.deserializer(copy, context) == case.deserializer(original, context), (topic, copy, original)


def main(binary: str, bootstrap: str, url: str, *seeds: str) -> None:
    cli, pool = Cli(pathlib.Path(binary), pathlib.Path.cwd(), bootstrap), descriptor_pool.Default()
    for seed in seeds:
        rng, registry = random.Random(int(seed)), SchemaRegistryClient({"url": url})
        avro = avro_case(rng, registry, random_avro.random_schema(rng, []))
        file, names = random_protobuf.random_file(rng, f"seed{seed}")
        pool.Add(file)
        protobuf = protobuf_case(rng, registry, pool.FindMessageTypeByName(rng.choice(names)))
        value = {text: [rng.random(), rng.getrandbits(70)] for text in random_avro.TEXTS}
        plain = Case(JSONSerializer('{"title":"Any"}', registry), JSONDeserializer(None, None, registry), [(value, equals(value))])
        for name, case in ("avro", avro), ("protobuf", protobuf), ("json", plain):
            check(cli, url, f"{name}-{seed}", case)


if __name__ == "__main__":
    main(*sys.argv[1:])
