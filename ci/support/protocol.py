"""Sends any Kafka request in any version, encoded from the schemas in `core/schemas/kafka/clients`.

A message is a dict with snake_case field names. A request may have the fields of all versions: those that the version lacks are
left out, and missing fields take their defaults.
"""

import dataclasses
import functools
import io
import re
import socket
import struct
from typing import Any

from support import wire
from support.node import HOST
from support.run import ROOT

Message = dict[str, Any]

FIXED = {"bool": "?", "int8": "b", "int16": "h", "uint16": "H", "int32": "i", "uint32": "I", "int64": "q", "float64": "d", "uuid": "16s"}
EMPTY = {"string": "", "bytes": b"", "records": None, "uuid": bytes(16)}


@dataclasses.dataclass
class Field:
    name: str
    type: str
    versions: range
    options: dict[str, str]
    fields: list["Field"]

    def default(self) -> Any:
        if (given := self.options.get("default")) is not None:
            words = {"null": None, "true": True, "false": False}
            return words[given] if given in words else given if self.type == "string" else int(given, 0)
        return [] if self.type.startswith("[]") else {} if self.fields else EMPTY.get(self.type, 0)


@dataclasses.dataclass
class Api:
    key: int
    # Without a version that is marked unstable.
    versions: range
    flexible: range
    request: list[Field]
    response: list[Field]


def _versions(text: str) -> range:
    first, _, last = text.rstrip("+").partition("-")
    return range(int(first), 1 << 15 if text.endswith("+") else int(last or first) + 1)


def _options(words: list[str]) -> dict[str, str]:
    return {key: value for key, _, value in (word.partition(" ") for word in words)}


@functools.cache
def api(name: str) -> Api:
    """Parses the schema of an API. `core/schemas/README.md` describes the notation."""
    messages: list[list[Field]] = []
    structs: dict[str, list[Field]] = {}
    stack: list[list[Field]] = []
    header: dict[str, str] = {}
    for line in (ROOT / "core/schemas/kafka/clients" / f"{name}.wire").read_text().splitlines():
        if not (text := line.partition("#")[0].strip()):
            continue
        first, *rest = text.split(", ")
        if first.startswith("struct "):
            stack = [structs.setdefault(first.split()[1], [])]
        elif not line.startswith(" "):
            header, structs, stack = header or _options(rest), {}, [[]]
            messages.append(stack[0])
        else:
            field, kind, versions = first.split()
            inner = structs.setdefault(kind.removeprefix("[]"), [])
            depth = (len(line) - len(line.lstrip())) // 2
            snake_case = re.sub(r"(?<!^)(?=[A-Z])", "_", field.rstrip(":")).lower()
            stack[depth - 1].append(Field(snake_case, kind, _versions(versions), _options(rest), inner))
            stack[depth:] = [inner]
    served = _versions(header["versions"])
    flexible = _versions(header["flexible"]) if "flexible" in header else range(0)
    return Api(int(header["key"]), served[:-1] if "unstable" in header else served, flexible, *messages)


def _varint(n: int) -> bytes:
    return bytes([n]) if n < 0x80 else bytes([n & 0x7F | 0x80]) + _varint(n >> 7)


def _read_varint(data: io.BytesIO) -> int:
    (byte,) = data.read(1)
    return byte if byte < 0x80 else byte & 0x7F | _read_varint(data) << 7


def _unpack(code: str, data: io.BytesIO) -> Any:
    return struct.unpack(f">{code}", data.read(struct.calcsize(f">{code}")))[0]


@dataclasses.dataclass
class Codec:
    version: int
    is_flexible: bool

    def encode_struct(self, fields: list[Field], message: Message) -> bytes:
        assert not (unknown := set(message) - {field.name for field in fields}), f"no such fields: {unknown}"
        plain, tagged = b"", []
        for field in fields:
            if self.version not in field.versions:
                continue
            if "tag" not in field.options:
                plain += self.encode(field, field.type, message.get(field.name, field.default()))
            elif field.name in message:
                value = self.encode(field, field.type, message[field.name])
                tagged.append(_varint(int(field.options["tag"])) + _varint(len(value)) + value)
        return plain + _varint(len(tagged)) + b"".join(tagged) if self.is_flexible else plain

    def encode(self, field: Field, kind: str, value: Any) -> bytes:
        if kind in FIXED:
            return struct.pack(f">{FIXED[kind]}", value)
        if kind[0].isupper():
            is_nullable = kind == field.type and "null" in field.options
            return b"\xff" if value is None else b"\x01" * is_nullable + self.encode_struct(field.fields, value)
        value = value.encode() if isinstance(value, str) else value
        length = -1 if value is None else len(value)
        prefix = _varint(length + 1) if self.is_flexible else struct.pack(">h" if kind == "string" else ">i", length)
        if kind.startswith("[]"):
            return prefix + b"".join(self.encode(field, kind[2:], item) for item in value or [])
        return prefix + (value or b"")

    def decode_struct(self, fields: list[Field], data: io.BytesIO) -> Message:
        present = [field for field in fields if self.version in field.versions]
        message = {field.name: self.decode(field, field.type, data) for field in present if "tag" not in field.options}
        tags = {int(field.options["tag"]): field for field in present if "tag" in field.options}
        for _ in range(_read_varint(data) if self.is_flexible else 0):
            field, value = tags.get(_read_varint(data)), data.read(_read_varint(data))
            if field:
                message[field.name] = self.decode(field, field.type, io.BytesIO(value))
        return message

    def decode(self, field: Field, kind: str, data: io.BytesIO) -> Any:
        if kind in FIXED:
            return _unpack(FIXED[kind], data)
        if kind[0].isupper():
            is_null = kind == field.type and "null" in field.options and _unpack("b", data) < 0
            return None if is_null else self.decode_struct(field.fields, data)
        length = _read_varint(data) - 1 if self.is_flexible else _unpack("h" if kind == "string" else "i", data)
        if length < 0:
            return None
        if kind.startswith("[]"):
            return [self.decode(field, kind[2:], data) for _ in range(length)]
        return data.read(length).decode() if kind == "string" else data.read(length)


class Connection:
    """A connection to a loopback port, without TLS. A call raises `ConnectionError` if the broker closes the connection."""

    def __init__(self, port: int, client_id: str = "test") -> None:
        self.client_id = client_id
        self.socket = socket.create_connection((HOST, port), 30)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def __enter__(self) -> "Connection":
        return self

    def __exit__(self, *_: object) -> None:
        self.socket.close()

    def exchange(self, frame: bytes) -> bytes:
        """Sends a frame that has its length, and returns the next frame without its length."""
        self.socket.sendall(frame)
        response: bytes | None = wire.reply(self.socket)
        if response is None:
            raise ConnectionError("the broker closed the connection")
        return response

    def call(self, name: str, version: int | None = None, /, **body: Any) -> Message:
        """Sends a request, by default in the newest version, and returns the response."""
        schema = api(name)
        version = schema.versions[-1] if version is None else version
        codec = Codec(version, version in schema.flexible)
        encoded = codec.encode_struct(schema.request, body)
        frame = wire.request(schema.key, version, encoded, flexible=codec.is_flexible, client=self.client_id.encode())
        # The header is the correlation id and, in flexible versions, an empty list of tagged fields.
        data = io.BytesIO(self.exchange(frame)[5 if codec.is_flexible and name != "ApiVersions" else 4 :])
        response = codec.decode_struct(schema.response, data)
        assert not data.read(), f"the response to {name} v{version} has trailing bytes"
        return response

    def login(self, user: str, password: str) -> Message:
        """Authenticates with SASL/PLAIN, and returns the SaslAuthenticate response."""
        for name, body in ("SaslHandshake", {"mechanism": "PLAIN"}), ("SaslAuthenticate", {"auth_bytes": f"\0{user}\0{password}"}):
            response = self.call(name, **body)
            assert response["error_code"] == 0, response
        return response


def error_codes(value: Any) -> set[int]:
    """Returns the error codes at any depth of a response, without 0."""
    if isinstance(value, dict):
        own = {code for key, code in value.items() if key.endswith("error_code") and code}
        return own | error_codes(list(value.values()))
    return {code for item in value for code in error_codes(item)} if isinstance(value, list) else set()
