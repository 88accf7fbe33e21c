"""Starts `highwater sandbox`, and reads the JSON of its HTTP routes and of the commands that need several nodes."""
import contextlib
import dataclasses
import json
import subprocess
from collections.abc import Iterator
from typing import Any

from support.cli import Cli
from support.node import HOST
from support.run import Failed
from system.compatibility import output, web
from system.compatibility.snapshot import json_facts

# A step is an HTTP route or a command.
SCRIPT = [
    "topics create t --replica-assignment 1:2,1:2,1:2",
    "POST /wait-until-stable",
    "GET /status",
    "GET /leader?topic=t&partition=0",
    "cluster describe",
    "cluster rebalance --dry-run",
    "cluster decommission 1 --dry-run",
    "cluster health --can-stop 3",
    "topics set-replicas t 3 --dry-run",
    "cluster moves",
    "cluster moves --cancel",
    "POST /move-leader?topic=t&partition=0",
    "POST /wait-until-stable",
    "topics elect t",
    "topics elect t --unclean --dry-run",
    "POST /create-topic?topic=u&partitions=1",
    "GET /coordinator?group=g",
    "GET /coordinator?transactional-id=x",
    "POST /wait-until-stable",
    "POST /move-coordinator?group=g",
    "POST /drop-response?api=produce",
    "POST /delay?node=3&ms=1",
    "POST /isolate?node=3",
    "POST /partition?nodes=3",
    "POST /heal",
    "POST /kill?node=3",
    "POST /restart?node=3",
    "POST /start-schedule?faults=delay&seed=7&interval-ms=500",
    "POST /stop-schedule",
]
# The routes of the schema registry. Each POST has SCHEMA as its body.
REGISTRY = [
    "POST /subjects/t-value/versions",
    "POST /subjects/t-value",
    "GET /subjects",
    "GET /subjects/t-value/versions",
    "GET /subjects/t-value/versions/latest",
    "GET /schemas/ids/1",
    "GET /schemas/guids/00000000-0000-4000-8000-000000000001",
]
SCHEMA = json.dumps({"schema": '"long"'})
# What `highwater sandbox -- COMMAND` tells the command.
VARIABLES = ["KAFKA_BOOTSTRAP_SERVERS", "SPRING_KAFKA_BOOTSTRAP_SERVERS", "SCHEMA_REGISTRY_URL", "HIGHWATER_API"]
# `highwater test` starts a sandbox of its own. Its verdict is unknown, because the program interrupts it as Ctrl-C would.
TEST = "test --reads a --writes b --out report --output json -- sh -c 'echo started; kill $PPID; sleep 60'"


def route_facts(port: int, route: str, request: str | None = None) -> Iterator[str]:
    status, body = web.request(port, route, request)
    if status != 200:
        raise Failed(f"the sandbox's route `{route}` returned {status}: {body}")
    yield f"route {route}: {status}"
    yield from json_facts(route, json.loads(body))


def registry_facts(cli: Cli, url: str) -> Iterator[str]:
    for route in REGISTRY:
        yield from route_facts(int(url.rpartition(":")[2]), route, SCHEMA if route.startswith("POST ") else None)
    cli.run("topics create encoded")
    cli.run(f"produce encoded -k = --schema-registry {url} --key-subject t-value --value-subject t-value", b"1=2\n")
    # This key and this value have a schema id, and nothing after it.
    cli.run("produce encoded -k =", b"\0\0\0\0\1=\0\0\0\0\1\n")
    for record in cli.json(f"consume encoded --schema-registry {url}"):
        yield from json_facts("consume encoded --schema-registry", record)


def variable_facts(cli: Cli) -> Iterator[str]:
    names = {line.partition("=")[0] for line in cli.run("sandbox --nodes 1 -- env").splitlines()}
    yield from (f"variable sandbox: {name}" for name in VARIABLES if name in names)


@contextlib.contextmanager
def serving(cli: Cli, name: str, *arguments: str) -> Iterator[Any]:
    """Runs a command that serves until it is stopped, and returns the JSON that it prints at its start."""
    log = cli.directory / f"{name}.stderr"
    command = [str(cli.binary), name, *arguments, "--output", "json"]
    with log.open("w") as stderr, subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=stderr) as process:
        try:
            if not (line := next(iter(process.stdout or ()), b"")):
                raise Failed(f"the {name} did not start: {log.read_text()}")
            yield json.loads(line)
        finally:
            process.terminate()


def facts(cli: Cli) -> Iterator[str]:
    # The controller must leave `topics elect` a leader to move.
    with serving(cli, "sandbox", "--set", "auto.leader.rebalance.enable=false") as started:
        yield from json_facts("sandbox", started)
        cli, port = dataclasses.replace(cli, bootstrap=started["bootstrap"]), int(started["api"].rpartition(":")[2])
        with serving(cli, "console", "--bootstrap", cli.bootstrap, "--listen", f"{HOST}:0") as console:
            yield from json_facts("console", console)
        for step in SCRIPT:
            yield from route_facts(port, step) if step.startswith(("GET ", "POST ")) else output.facts(cli, [step])
    with serving(cli, "sandbox", "--nodes", "1") as started:
        yield from registry_facts(dataclasses.replace(cli, bootstrap=started["bootstrap"]), started["registry"])
    yield from variable_facts(cli)
    yield from json_facts("test", json.loads(cli.run(TEST, exit_code=2)))
