"""Random Protobuf files, and random messages of any type."""
import random
from collections.abc import Sequence
from typing import Any

from google.protobuf import descriptor_pb2, duration_pb2, struct_pb2, timestamp_pb2, wrappers_pb2
from google.type import datetime_pb2, dayofweek_pb2, postal_address_pb2

from system.schemas.random_avro import TEXTS

Field: Any = descriptor_pb2.FieldDescriptorProto
INTEGERS = {
    **dict.fromkeys((Field.TYPE_INT32, Field.TYPE_SINT32, Field.TYPE_SFIXED32), (0, 7, -1, 2**31 - 1, -2**31)),
    **dict.fromkeys((Field.TYPE_INT64, Field.TYPE_SINT64, Field.TYPE_SFIXED64), (0, 7, -1, 2**63 - 1, -2**63)),
    **dict.fromkeys((Field.TYPE_UINT32, Field.TYPE_FIXED32), (0, 7, 2**32 - 1)),
    **dict.fromkeys((Field.TYPE_UINT64, Field.TYPE_FIXED64), (0, 7, 2**64 - 1)),
}
KEYS: dict[int, Sequence[Any]] = {**INTEGERS, Field.TYPE_BOOL: [False, True], Field.TYPE_STRING: TEXTS}
SCALARS: dict[int, Sequence[Any]] = {
    **KEYS, Field.TYPE_FLOAT: [0, 0.1, float("inf")], Field.TYPE_DOUBLE: [0, 0.1 + 0.2, -1e300], Field.TYPE_BYTES: [b"", b"\xff\0"],
}
IMPORTED = [one.DESCRIPTOR for one in (duration_pb2.Duration, struct_pb2.Struct, timestamp_pb2.Timestamp, wrappers_pb2.UInt64Value,
                                       datetime_pb2.DateTime, postal_address_pb2.PostalAddress)]
DAY = dayofweek_pb2.DayOfWeek.DESCRIPTOR


def random_file(rng: random.Random, package: str) -> tuple[Any, list[str]]:
    """Returns a file's descriptor, and the full names of its messages."""
    file = descriptor_pb2.FileDescriptorProto(name=f"{package}.proto", package=package, syntax=rng.choice(["proto2", "proto3"]),
                                              dependency=[one.file.name for one in [*IMPORTED, DAY]])
    names: list[str] = []

    def set_type(field: Any) -> None:
        field.type = rng.choice([rng.choice(list(SCALARS))] * 3 + [Field.TYPE_MESSAGE] * 2 + [Field.TYPE_ENUM])
        if field.type in (Field.TYPE_MESSAGE, Field.TYPE_ENUM):
            messages = rng.choice([names, [one.full_name for one in IMPORTED]])
            field.type_name = "." + (DAY.full_name if field.type == Field.TYPE_ENUM else rng.choice(messages))

    def fill(message: Any, scope: str, depth: int) -> None:
        names.append(name := f"{scope}.{message.name}")
        shapes = sorted(rng.choices(["plain", "plain", "repeated", "map", "oneof"], k=rng.randint(0, 8)))
        for number, shape in zip(rng.sample(range(1, 3000), len(shapes)), shapes, strict=True):
            label = Field.LABEL_REPEATED if shape in ("repeated", "map") else Field.LABEL_OPTIONAL
            field = message.field.add(name=f"f{number}", number=number, label=label)
            if shape == "map":
                entry = message.nested_type.add(name=f"F{number}Entry", options={"map_entry": True})
                entry.field.add(name="key", number=1, label=Field.LABEL_OPTIONAL, type=rng.choice(list(KEYS)))
                set_type(entry.field.add(name="value", number=2, label=Field.LABEL_OPTIONAL))
                field.type, field.type_name = Field.TYPE_MESSAGE, f".{name}.{entry.name}"
            else:
                set_type(field)
            if shape == "oneof":
                field.oneof_index = 0
        if "oneof" in shapes:
            message.oneof_decl.add(name="choice")
        for index in range(rng.randint(0, 2 - depth)):
            fill(message.nested_type.add(name=f"Inner{index}"), name, depth + 1)

    for index in range(rng.randint(1, 3)):
        fill(file.message_type.add(name=f"Outer{index}"), package, 0)
    return file, names


def fill_randomly(rng: random.Random, message: Any, depth: int = 0) -> Any:
    def scalar(field: Any) -> Any:
        return rng.choice(field.enum_type.values).number if field.enum_type else rng.choice(SCALARS[field.type])

    message.SetInParent()
    match message.DESCRIPTOR.full_name:
        case "google.protobuf.Timestamp" | "google.protobuf.Duration":
            message.FromMicroseconds(rng.randrange(-10**15, 10**15))
        case "google.protobuf.Value":
            message.string_value = rng.choice(TEXTS)
        case "google.protobuf.FieldMask":
            message.paths.append("order_id")
        case "google.protobuf.Any":
            message.Pack(wrappers_pb2.StringValue(value=rng.choice(TEXTS)))
        case _:
            for field in message.DESCRIPTOR.fields:
                if not field.is_required and (rng.random() < 0.2 or (field.message_type and depth > 2)):
                    continue
                value = getattr(message, field.name)
                for _ in range(rng.randint(1, 3) if field.is_repeated else 1):
                    if field.message_type and field.message_type.GetOptions().map_entry:
                        key, item = field.message_type.fields
                        if item.message_type:
                            fill_randomly(rng, value[scalar(key)], depth + 1)
                        else:
                            value[scalar(key)] = scalar(item)
                    elif field.message_type:
                        fill_randomly(rng, value.add() if field.is_repeated else value, depth + 1)
                    elif field.is_repeated:
                        value.append(scalar(field))
                    else:
                        setattr(message, field.name, scalar(field))
    return message
