"""What TLS and ACLs cost a broker. Brokers are loaded in alternating rounds, and compared by their medians."""
import contextlib
import dataclasses
import functools
import os
import pathlib
import resource
import socket
import statistics
import struct
import time
from collections.abc import Iterator, Mapping
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Message, Producer, TopicPartition
from confluent_kafka.admin import (
    AclBinding,
    AclBindingFilter,
    AclOperation,
    AclPermissionType,
    AdminClient,
    NewTopic,
    ResourcePatternType,
    ResourceType,
)

from support import wire
from support.cluster import Member
from support.kafka.broker import Broker
from support.load import GIB, NO_LEADER, Load
from support.node import HOST, eventually, steady_port
from support.pages import recycle_pages
from support.pki import Authority
from support.process import cpu, memory_mb
from support.run import Failed, say
from system.security import tls

WORK = ("tls", "acls", "idle")
MAX_SHARE_OF_KAFKA, MAX_ACL_PERCENT, MAX_IDLE_KIB = 0.5, 5, 32

RECORD_BYTES, RECORDS, PARTITIONS = 1024, 500_000, 4
# A cold JVM costs several times as much as a warm one.
TLS_ROUNDS, KAFKA_WARM_ROUNDS = 5, 4
ACLS, ACL_ROUNDS, REQUESTS = 10_000, 41, 3000
CONNECTIONS = 2000

USER, PASSWORD, PREFIX, TOPIC = "alice", "alice-secret", "orders.", "orders.europe"
TOPIC_AUTHORIZATION_FAILED = 29
SASL = tls.AUTHORIZER | {
    "super.users": "User:ANONYMOUS",
    "sasl.enabled.mechanisms": "PLAIN",
    "listener.name.secure.plain.sasl.jaas.config":
        f'org.apache.kafka.common.security.plain.PlainLoginModule required user_{USER}="{PASSWORD}";',
    # The cost of an fsync for each request would hide the authorizer's.
    "flush": "os",
}


@dataclasses.dataclass(frozen=True)
class Running:
    """A one-node cluster with a plaintext listener and a secured one."""

    pid: int
    plain_port: int
    secure_port: int


@dataclasses.dataclass(frozen=True)
class Result:
    """A figure with a target. `key` names it in the lane's summary line."""

    key: str
    value: float
    target: str
    is_met: bool


class Transfer(Load):
    """Produces and consumes large batches with librdkafka. Topics are managed over the plaintext listener."""

    def __init__(self, label: str, broker: Running, scale: float, trusted: pathlib.Path | None, directory: pathlib.Path) -> None:
        super().__init__(label, broker.plain_port, broker.pid, scale)
        port, security = (broker.secure_port, tls.client_settings(trusted)) if trusted else (broker.plain_port, {})
        self.client: dict[str, Any] = {"bootstrap.servers": f"{HOST}:{port}", "log_level": 0, **security}
        self.records, self.directory = int(RECORDS * scale), directory

    def round(self) -> None:
        topic = self.topic(PARTITIONS)
        recycle_pages(self.directory, self.records * RECORD_BYTES)
        for name, work in (("produce", self.write), ("consume", self.read)):
            before = cpu(self.pid)
            work(topic)
            self.add(name, (cpu(self.pid) - before) / (self.records * RECORD_BYTES / GIB))
        self.drop(topic)

    def write(self, topic: str) -> None:
        errors: list[KafkaError | None] = []

        def on_failure(error: KafkaError | None, _: Message) -> None:
            errors.append(error)

        # The batching is that of `ci/lane bench`.
        producer = Producer(self.client | {"enable.idempotence": True, "linger.ms": 20, "batch.size": 1_000_000,
                                           "delivery.report.only.error": True, "on_delivery": on_failure})
        producer.list_topics(topic, timeout=30)
        value, sent = bytes(RECORD_BYTES), 0
        while sent < self.records:
            try:
                producer.produce(topic, value, partition=sent // 1000 % PARTITIONS)
                sent += 1
            except BufferError:
                producer.poll(0.01)
        if producer.flush(120) or errors:
            raise Failed(f"{self.label}: some records were not acknowledged: {errors[:3]}")

    def read(self, topic: str) -> None:
        # By default librdkafka stops fetching for a second whenever its queue is full.
        consumer = Consumer(self.client | {"group.id": topic, "enable.auto.commit": False, "fetch.queue.backoff.ms": 5})
        with contextlib.closing(consumer):
            consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in range(PARTITIONS)])
            left = self.records
            while left:
                messages = consumer.consume(min(left, 1000), 30)
                if not messages or any(message.error() for message in messages):
                    raise Failed(f"{self.label}: the consumer failed with {left} records left")
                left -= len(messages)


def binding(name: str, pattern: ResourcePatternType, user: str, permission: AclPermissionType = AclPermissionType.ALLOW) -> AclBinding:
    return AclBinding(ResourceType.TOPIC, name, pattern, f"User:{user}", "*", AclOperation.WRITE, permission)


def unrelated_acl(number: int) -> AclBinding:
    """Returns an ACL that does not affect the measured requests. Half of these ACLs match their topic, and a fifth deny."""
    literal, prefixed, other = ResourcePatternType.LITERAL, ResourcePatternType.PREFIXED, f"user-{number}"
    name, pattern, user = [
        (TOPIC, literal, other),
        (TOPIC[:1 + number // 8 % len(TOPIC)], prefixed, other),
        (TOPIC, literal, other),
        (PREFIX, prefixed, other),
        (f"{PREFIX}{number}", literal, USER),
        (f"{PREFIX}{number}.", prefixed, USER),
        (f"topic-{number}", literal, other),
        (f"team-{number}.", prefixed, other),
    ][number % 8]
    return binding(name, pattern, user, AclPermissionType.ALLOW if number % 5 else AclPermissionType.DENY)


def install_acls(broker: Running, count: int) -> None:
    """Creates the topic and `count` ACLs, of which one allows the user to write to it."""
    admin = AdminClient({"bootstrap.servers": f"{HOST}:{broker.plain_port}", "log_level": 0})
    admin.create_topics([NewTopic(TOPIC, 1, 1)])[TOPIC].result(60)
    acls = [*map(unrelated_acl, range(count - 1)), binding(PREFIX, ResourcePatternType.PREFIXED, USER)]
    for first in range(0, count, 1000):
        for created in admin.create_acls(acls[first:first + 1000]).values():
            created.result(60)
    absent: Any = None
    every = AclBindingFilter(ResourceType.ANY, absent, ResourcePatternType.ANY, absent, absent, AclOperation.ANY, AclPermissionType.ANY)
    eventually(f"the broker has {count} ACLs", lambda: len(admin.describe_acls(every).result(60)) == count, pause=0.1)


def produce_error(connection: socket.socket, topic: str, request: bytes) -> int:
    connection.sendall(request)
    return int(wire.produced(wire.reply(connection), topic)[1])


class Writer:
    """A SASL user who sends produce requests of one 100-byte record, one request at a time."""

    def __init__(self, broker: Running, connection: socket.socket) -> None:
        self.pid, self.connection = broker.pid, connection
        self.costs: list[float] = []
        token = f"\0{USER}\0{PASSWORD}".encode()
        for request in (wire.request(17, 1, wire.text("PLAIN")), wire.request(36, 0, struct.pack(">i", len(token)) + token)):
            connection.sendall(request)
            if (response := wire.reply(connection)) is None or response[4:6] != b"\0\0":
                raise Failed(f"SASL authentication failed: {response!r}")
        records = wire.batch(b"x" * 100, int(time.time() * 1000))
        self.request = wire.produce(TOPIC, 0, records, 1)
        if produce_error(connection, "forbidden", wire.produce("forbidden", 0, records, 1)) != TOPIC_AUTHORIZATION_FAILED:
            raise Failed("the authorizer did not deny a produce without an ACL, so its cost cannot be measured")
        eventually("the partition has a leader", lambda: produce_error(connection, TOPIC, self.request) not in NO_LEADER)

    def round(self, requests: int) -> None:
        before = cpu(self.pid)
        for _ in range(requests):
            if error := produce_error(self.connection, TOPIC, self.request):
                raise Failed(f"an allowed produce failed with error {error}")
        self.costs.append((cpu(self.pid) - before) / requests * 1e6)


class Bench:
    def __init__(self, binary: pathlib.Path, directory: pathlib.Path, kafka: str, scale: float) -> None:
        self.binary, self.directory, self.kafka, self.scale = binary, directory, kafka, scale
        self.authority = Authority(directory / "pki")
        self.key_store = tls.key_store(self.authority.issue("broker").pem())
        self.rows: list[tuple[str, str, str]] = []
        self.results: list[Result] = []

    @contextlib.contextmanager
    def broker(self, name: str, protocol: str, security: Mapping[str, str], is_kafka: bool = False) -> Iterator[Running]:
        """Runs a broker whose second listener has the security protocol `protocol`."""
        plain, secure, controller = steady_port(), steady_port(), f"{HOST}:{steady_port()}"
        listeners = f"PLAINTEXT://{HOST}:{plain},SECURE://{HOST}:{secure}"
        settings: dict[str, Any] = {
            "listeners": f"{listeners},CONTROLLER://{controller}",
            "advertised.listeners": listeners,
            "controller.quorum.voters": f"1@{controller}",
            "listener.security.protocol.map": f"PLAINTEXT:PLAINTEXT,SECURE:{protocol},CONTROLLER:PLAINTEXT",
            **security,
        }
        broker: Any
        if is_kafka:
            broker = Broker(self.kafka, self.directory / name, port=plain, log_segment_delete_delay_ms=0, **settings)
        else:
            (self.directory / name).mkdir()
            broker = Member(self.binary, self.directory / name, 1, plain, {1: controller}, settings)
        with contextlib.closing(broker):
            broker.start()
            yield Running(broker.process.pid, plain, secure)

    def report(self, name: str, value: float, result: Result | None = None) -> None:
        verdict = f"{result.target}: {'met' if result.is_met else 'MISSED'}" if result else ""
        self.rows.append((name, f"{value:.3f}", verdict))
        self.results += [result] if result else []

    def tls(self) -> None:
        start = functools.partial(self.broker, protocol="SSL", security=self.key_store)
        with start("highwater") as highwater, start("kafka", is_kafka=True) as kafka:
            ours = Transfer("Highwater (flush=sync), TLS", highwater, self.scale, self.authority.cert, self.directory)
            plain = Transfer("Highwater (flush=sync), plaintext", highwater, self.scale, None, self.directory)
            theirs = Transfer(f"Kafka {self.kafka} (no fsync), TLS", kafka, self.scale, self.authority.cert, self.directory)
            for load in [*[theirs] * KAFKA_WARM_ROUNDS, ours]:
                load.round()
                load.forget()
            for number in range(TLS_ROUNDS):
                for load in (ours, theirs, plain):
                    load.round()
                say(f"  TLS: round {number + 1} of {TLS_ROUNDS} done")
        for work in ("produce", "consume"):
            cost = {load: load.medians()[work] for load in (plain, ours, theirs)}
            for load, seconds in cost.items():
                self.report(f"{work} CPU s/GiB: {load.label}", seconds)
            self.report(f"{work}: Highwater with TLS / without", cost[ours] / cost[plain])
            share = cost[ours] / cost[theirs]
            result = Result(f"tls_{work}_ratio", share, f"at most {MAX_SHARE_OF_KAFKA}", share <= MAX_SHARE_OF_KAFKA)
            self.report(f"{work}: Highwater / Kafka, with TLS", share, result)

    def acls(self) -> None:
        with contextlib.ExitStack() as stack:
            writers = {}
            for count in (1, ACLS):
                broker = stack.enter_context(self.broker(f"acls-{count}", "SASL_PLAINTEXT", SASL))
                install_acls(broker, count)
                writers[count] = Writer(broker, stack.enter_context(socket.create_connection((HOST, broker.secure_port), 60)))
            # Waking another core can cost twice as much as the request, and varies by more than the ACLs cost. One core avoids that.
            cores = os.sched_getaffinity(0)
            stack.callback(os.sched_setaffinity, 0, cores)
            for pid in (0, *(writer.pid for writer in writers.values())):
                os.sched_setaffinity(pid, {min(cores)})
            # The first round is a warm-up. The order alternates, so that neither broker always runs first.
            for number in range(1 + ACL_ROUNDS):
                for count in sorted(writers, reverse=number % 2 == 1):
                    writers[count].round(max(1, int(REQUESTS * self.scale)))
        cost = {count: statistics.median(writer.costs[1:]) for count, writer in writers.items()}
        for count, microseconds in cost.items():
            self.report(f"CPU us/produce request: Highwater (flush=os), ACLs: {count:,}", microseconds)
        added = 100 * (cost[ACLS] / cost[1] - 1)
        self.report(f"% added by {ACLS:,} ACLs", added, Result("acl_percent", added, f"under {MAX_ACL_PERCENT}", added < MAX_ACL_PERCENT))

    def idle(self) -> None:
        # The broker inherits the limit.
        _, limit = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
        client, count = tls.context(self.authority.cert), max(1, int(CONNECTIONS * self.scale))
        # A new broker has no freed memory in which the connections could hide.
        with self.broker("idle", "SSL", self.key_store) as broker, contextlib.ExitStack() as stack:
            def connect() -> socket.socket:
                connection = stack.enter_context(tls.connect(broker.secure_port, client))
                wire.api_versions(connection)
                return connection

            # The first connection pages in the TLS code.
            connect()
            before = memory_mb(broker.pid)
            connections = [connect() for _ in range(count)]
            kib = (memory_mb(broker.pid) - before) * 1024 / count
            # The figure counts only if the broker has kept all connections open.
            for connection in connections:
                wire.api_versions(connection)
        result = Result("idle_tls_kib", kib, f"under {MAX_IDLE_KIB}", kib < MAX_IDLE_KIB)
        self.report(f"resident KiB per idle TLS connection, of {count:,}", kib, result)


def run(binary: pathlib.Path, directory: pathlib.Path, kafka: str, scale: float, works: list[str]) -> dict[str, object]:
    bench = Bench(binary, directory, kafka, scale)
    try:
        for work in works:
            say(f"measuring {work}")
            getattr(bench, work)()
    finally:
        for name, value, verdict in bench.rows:
            print(f"{name:62}{value:>10}  {verdict}".rstrip())
    figures: dict[str, object] = {result.key: f"{result.value:.3f}" for result in bench.results}
    if missed := [f"{result.key} must be {result.target}" for result in bench.results if not result.is_met]:
        failed = Failed("; ".join(missed))
        failed.figures = figures  # type: ignore[attr-defined]
        raise failed
    return figures
