"""Starts two nodes, and reads the JSON of the commands for mirrors and backups, and the copier's metrics."""
from collections.abc import Iterator

from support.cli import Cli
from support.node import HOST, Node, eventually, steady_port
from system.compatibility import node, output, web
from system.compatibility.snapshot import json_facts
from tools.fixtures.common import copying, running

SETUP = [
    # `mirror check` reports the user.
    "users set alice",
    "acls add --principal alice --topic t --operation read",
    "quotas set --user alice producer_byte_rate=1000",
    "topics create t",
    "produce t",
    "consume t --group g --count 1",
]
# As in output.py, the command lines are the subjects of the facts. These run in the source.
BACKUP = [
    "backup create backup",
    "backup create backup --full",
    "backup list backup",
    "backup describe backup",
    "backup verify backup",
    "backup expire backup --older-than 1ms",
    "restore backup --prefix restored.",
    "topics delete t",
    "restore backup --acls --quotas",
]
# These get `--source` too.
WHILE_COPYING = [
    "mirror copy-acls",
    "mirror copy-quotas",
    "mirror status",
    "mirror status --partitions",
    "mirror verify",
    "mirror promote --quiet-period 100ms",
]


def linked_facts(mirror: Cli, source: Cli, *commands: str) -> Iterator[str]:
    for command in commands:
        for document in mirror.json(f"{command} --source {source.bootstrap}"):
            yield from json_facts(command, document)


def facts(cli: Cli) -> Iterator[str]:
    nodes = [Node(cli.binary, cli.directory / name, settings=node.SETTINGS) for name in ("source", "mirror")]
    with running(nodes[0]) as source, running(nodes[1]) as mirror:
        for command in SETUP:
            source.run(command, output.stdin_of(command))
        yield from linked_facts(mirror, source, "mirror check")
        port = steady_port()
        with copying(mirror, source, "--metrics", f"{HOST}:{port}"):
            eventually("the group is copied", lambda: any(row["group"] == "g" for row in mirror.json("groups list")[0]))
            eventually("the copier knows the lag", lambda: "highwater_mirror_lag_seconds{" in web.request(port, "GET /metrics")[1])
            yield from eventually("every metric of the copier has a sample", lambda: node.metric_facts(port))
            yield from linked_facts(mirror, source, *WHILE_COPYING)
        mirror.run("produce t", output.STDIN)
        yield from linked_facts(mirror, source, "mirror back --finish --quiet-period 100ms")
        yield from output.facts(mirror, ["mirror release"])
        yield from output.facts(source, BACKUP)
