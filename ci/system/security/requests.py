"""Sends each API its largest requests, and checks the memory and the main-thread time that one request takes.

The table comes from the schemas: each array of each request is filled as far as the node accepts, in each of `SHAPES`.
"""
import contextlib
import dataclasses
import itertools
import pathlib
import resource
import string
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from support import secured_node, wire
from support.apis import KEYS
from support.process import memory_mb
from support.protocol import Codec, Connection, Field, Message, _varint, api
from support.run import Failed, say
from support.secured_node import OPERATIONS, Secured, acl, succeed

# The bounds in docs/security.md, for a request of up to `MAX_BYTES`.
MAX_BYTES, MAX_MEMORY_MB, MAX_MAIN_THREAD_S = 16 << 20, 400, 2.0
# The node dies if its data segment grows beyond this.
MEMORY_CAP = 2 << 30
MAX_ELEMENTS = 1 << 19
NAME = "orders"
# Stands for an element's key until the elements are numbered. It is valid as a string, an int32 and a quarter of a UUID.
MARK = b"zzzz"
SHAPES = {"repeated": None, "distinct": 0, "long": 30_000}
VALUES = {
    "acks": 1, "timeout_ms": 1000, "session_timeout_ms": 10_000, "rebalance_timeout_ms": 10_000, "transaction_timeout_ms": 10_000,
    "max_bytes": 1 << 20, "partition_max_bytes": 1 << 20, "replica_id": -1, "resource_type": 2, "num_partitions": 1,
    "replication_factor": 1, "allow_auto_topic_creation": False, "current_leader_epoch": -1, "group_instance_id": None,
}  # fmt: skip


@dataclasses.dataclass
class Filled:
    """An array of `count` copies of an element. If `is_numbered`, each has its own key."""

    element: Any
    count: int
    is_numbered: bool


class FillingCodec(Codec):
    def encode(self, field: Field, kind: str, value: Any) -> bytes:
        if not isinstance(value, Filled):
            return super().encode(field, kind, value)
        element = super().encode(field, kind[2:], value.element)
        count = min(value.count, MAX_BYTES // len(element))
        length = _varint(count + 1) if self.is_flexible else count.to_bytes(4)
        if not value.is_numbered:
            return length + element * count
        keys = itertools.islice(itertools.product((string.ascii_letters + string.digits).encode(), repeat=len(MARK)), count)
        before, _, after = element.partition(MARK)
        return length + before + (after + before).join(map(bytes, keys)) + after


def arrays(fields: list[Field], versions: Sequence[int]) -> Iterator[tuple[tuple[str, ...], int]]:
    """Yields the path of each array, with the newest version that has it."""
    for field in fields:
        if present := [version for version in versions if version in field.versions]:
            if field.type.startswith("[]"):
                yield (field.name,), present[-1]
            yield from (((field.name, *path), version) for path, version in arrays(field.fields, present))


@dataclasses.dataclass
class Row:
    api: str
    path: tuple[str, ...]
    version: int
    shape: str
    topic_id: bytes

    def frame(self, count: int) -> bytes:
        schema = api(self.api)
        codec = FillingCodec(self.version, self.version in schema.flexible)
        body = codec.encode_struct(schema.request, self.message(schema.request, self.path, count))
        frame: bytes = wire.request(schema.key, self.version, body, flexible=codec.is_flexible)
        return frame

    def message(self, fields: list[Field], path: tuple[str, ...], count: int) -> Message:
        """Returns a struct that names an existing topic, with one element in each array beside `path`."""
        message = {}
        for field in fields:
            is_on_path = path[:1] == (field.name,)
            if self.version not in field.versions or ("tag" in field.options and not is_on_path):
                continue
            value = self.message(field.fields, path[1:] * is_on_path, count) if field.fields else self.scalar(field)
            if is_on_path and len(path) == 1:
                value = self.filled(field, value, count)
            elif field.type.startswith("[]"):
                value = None if "null" in field.options and not is_on_path else [value]
            message[field.name] = value
        return message

    def scalar(self, field: Field) -> Any:
        kind = field.type.removeprefix("[]")
        usual = {"string": NAME, "uuid": self.topic_id, "bytes": b"", "records": wire.batch(b"x")}
        return VALUES.get(field.name, usual.get(kind, field.default() if kind == field.type else 0))

    def filled(self, array: Field, element: Any, count: int) -> Filled:
        padding = SHAPES[self.shape]
        marks = {"string": MARK + b"a" * (padding or 0), "int32": int.from_bytes(MARK), "uuid": MARK * 4}
        if padding is not None and not array.fields and array.type[2:] in marks:
            return Filled(marks[array.type[2:]], count, True)
        key = next((field for field in array.fields if field.name in element and field.type in marks), None)
        if padding is None or key is None:
            return Filled(element, count, False)
        return Filled(element | {key.name: marks[key.type]}, count, True)


def main_thread_seconds(pid: int) -> float:
    return int(pathlib.Path(f"/proc/{pid}/task/{pid}/schedstat").read_text().split()[0]) / 1e9


def is_answered(connection: Connection, frame: bytes) -> bool:
    with connection, contextlib.suppress(ConnectionError):
        return bool(connection.exchange(frame))
    return False


def largest(node: Secured, row: Row) -> bytes:
    """Returns the row's request, within a quarter of the size at which the node closes the connection."""
    count = MAX_ELEMENTS - 16
    while not is_answered(node.connect("denied"), frame := row.frame(count)):
        if not (count := count * 3 // 4):
            raise Failed(f"the node answers no size of {row}")
    return frame


def measure(node: Secured, connection: Connection, frame: bytes, may_close: bool) -> tuple[float, float]:
    """Returns the growth of the node's peak memory in MB, and its main thread's CPU time."""
    pathlib.Path(f"/proc/{node.pid}/clear_refs").write_text("5")
    memory, seconds = memory_mb(node.pid), main_thread_seconds(node.pid)
    if not is_answered(connection, frame) and not may_close:
        raise Failed("the node has closed the connection")
    return memory_mb(node.pid, "VmHWM") - memory, main_thread_seconds(node.pid) - seconds


def prepare(node: Secured) -> bytes:
    """Gives `allowed` every right but ClusterAction, which would make it a node. Returns the topic's id."""
    resource.prlimit(node.pid, resource.RLIMIT_DATA, (MEMORY_CAP, MEMORY_CAP))
    rights = ["All Topic:*", "All Group:*", "All TransactionalId:*"]
    rights += [f"{operation} Cluster" for operation in OPERATIONS if operation.startswith(("Alter", "Describe", "Create"))]
    with node.connect("admin") as admin:
        topic_id = secured_node.create_topics(admin, NAME)[NAME]
        succeed(admin, "CreateAcls", creations=[acl(user, right) for user in ("allowed", "CN=allowed") for right in rights])
        for key_type in 0, 1:
            succeed(admin, "FindCoordinator", key_type=key_type, coordinator_keys=[NAME])
        succeed(admin, "OffsetCommit", 8, group_id=NAME, topics=[{"name": NAME, "partitions": [{}]}])
    return topic_id


def costs(binary: pathlib.Path, directory: pathlib.Path, name: str) -> Iterator[tuple[float, float, str]]:
    """Yields the memory, the time and a description of each request of one API."""
    if not (paths := list(arrays(api(name).request, api(name).versions))):
        return
    with secured_node.start(binary, directory, ["allowed", "denied"]) as node:
        topic_id = prepare(node)
        listeners: list[Callable[[str], Connection]] = [node.connect, node.connect_to_controller]
        for (path, version), shape in itertools.product(paths, SHAPES):
            frame = largest(node, Row(name, path, version, shape, topic_id))
            for user, connect in itertools.product(("denied", "allowed"), listeners):
                description = f"{name} v{version}, {shape} {'.'.join(path)}, {len(frame)} bytes, {user}, {connect.__name__}"
                # Only nodes may send these to the controller listener.
                may_close = name in ("Produce", "Fetch") and connect == node.connect_to_controller
                try:
                    yield *measure(node, connect(user), frame, may_close), description
                except (Failed, OSError) as error:
                    raise Failed(f"{description}: {error}") from error


def run(binary: pathlib.Path, directory: pathlib.Path, names: Sequence[str]) -> dict[str, object]:
    measured: list[tuple[float, float, str]] = []
    for name in names or KEYS:
        (directory / name).mkdir()
        if rows := list(costs(binary, directory / name, name)):
            say(f"{name}: {len(rows)} requests, at most {max(rows)[0]:.0f} MB and {max(row[1] for row in rows):.2f} s")
        measured += rows
    if over := [f"{what}: {mb:.0f} MB, {s:.2f} s" for mb, s, what in measured if mb > MAX_MEMORY_MB or s > MAX_MAIN_THREAD_S]:
        raise Failed("\n".join([f"over {MAX_MEMORY_MB} MB or {MAX_MAIN_THREAD_S} s:", *over]))
    return {"requests": len(measured), "most_memory": max(measured), "most_time": max(measured, key=lambda row: row[1])}
