"""Runs the commands with `--output json`, in states that fill their lists.

The command lines are the subjects of the recorded facts. Add lines, but change none between two releases.
"""
import shutil
import struct
from collections.abc import Iterator

from support import wire
from support.cli import Cli
from support.node import eventually
from support.protocol import Connection
from support.run import ROOT
from support.secured_node import succeed
from system.compatibility.snapshot import json_facts
from tools.fixtures import groups, jobs

# Five records, the last of which is not UTF-8.
STDIN = b"a=1\nb=2\nc=3\nd=4\n\xff=\xff\n"
SETUP = [
    "topics create orders -c retention.ms=-1",
    "topics create open -c retention.ms=-1",
    "topics create dlq.orders -c errors.deadletterqueue.group.enable=true",
    "topics restore tiered --server-config data.properties",
    "produce orders -k = -H trace=7",
    "configs set group share errors.deadletterqueue.topic.name=dlq.orders",
]
SCRIPT = [
    "version",
    "plan --rate 1000 --local-retention 1h",
    "topics list --sizes",
    "topics describe --sizes",
    "topics describe tiered",
    "consume orders",
    "groups list",
    *(f"groups describe {group}" for group in groups.TYPES),
    "groups lag",
    "groups lag --total",
    "consume orders --share share -n 1",
    "groups redrive share --dry-run",
    "groups reset idle -t orders -t tiered --to start",
    "groups delete-offsets idle -t orders",
    "groups delete idle",
    "queues create mail",
    "queues list",
    "queues describe jobs",
    "queues peek jobs",
    "queues redrive jobs",
    "queues purge jobs",
    "queues delete mail",
    "log dump data/orders-0",
    "log dump data/orders-0 --records",
    "log dump data/__consumer_offsets-0 --records",
    "configs show topic orders",
    "configs append topic orders cleanup.policy=compact",
    "configs subtract topic orders cleanup.policy=compact",
    "configs unset topic orders cleanup.policy",
    "cluster health",
    "cluster log-dirs",
    "cluster log-dirs --partitions",
    "cluster upgrade",
    "transactions list",
    "transactions describe open",
    "transactions producers open",
    "transactions find-hanging",
    "transactions abort open",
    "transactions fence open",
    "acls add --principal alice --topic orders --producer",
    "acls list",
    "acls remove --principal alice --topic orders --producer",
    "users set alice",
    "users list",
    "users delete alice",
    "quotas set --user alice --client-id app producer_byte_rate=1000",
    "quotas list",
    "quotas unset --user alice --client-id app producer_byte_rate",
    "perf produce orders --rate 100 --batch-records 1 --duration 1s --warmup 0s",
    "perf consume orders",
    "topics delete-records orders --before 1",
    "topics add-partitions orders 1",
    "topics delete orders",
]
# These need a node that has stopped.
OFFLINE_SCRIPT = [
    "recover data.properties --dry-run",
    "recover data.properties",
]


def stdin_of(command: str) -> bytes:
    """A password is text, so it must be UTF-8."""
    return b"secret\n" if command.startswith("users set") else STDIN


def facts(cli: Cli, commands: list[str]) -> Iterator[str]:
    for command in commands:
        for document in cli.json(command, stdin_of(command)):
            yield from json_facts(command, document)


def open_transaction(connection: Connection, name: str) -> None:
    """Writes a record to the topic `name` with the transactional id `name`, and does not commit it."""
    succeed(connection, "FindCoordinator", key_type=1, coordinator_keys=[name])
    producer = succeed(connection, "InitProducerId", transactional_id=name, transaction_timeout_ms=900_000)
    batch = bytearray(wire.batch(b"x"))
    # The transactional attribute; the producer's id, epoch and sequence; the CRC.
    struct.pack_into(">h", batch, 21, 0x10)
    struct.pack_into(">qhi", batch, 43, producer["producer_id"], producer["producer_epoch"], 0)
    struct.pack_into(">I", batch, 17, wire.crc32c(batch[21:]))
    succeed(connection, "Produce", 12, transactional_id=name, acks=-1, timeout_ms=20_000,
            topic_data=[{"name": name, "partition_data": [{"records": bytes(batch)}]}])


def create(cli: Cli, connection: Connection) -> Iterator[str]:
    """Creates what SCRIPT needs, and yields the facts of the commands that it runs."""
    shutil.copytree(ROOT / "cli/tests/fixtures/features-2/store", cli.directory / "store", dirs_exist_ok=True)
    yield from facts(cli, SETUP)
    groups.create_all(connection, "orders")
    jobs.create(cli, connection)
    open_transaction(connection, "open")
    eventually("the rejected record has a dead letter", lambda: cli.json("consume dlq.orders"))
