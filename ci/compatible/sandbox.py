"""Starts `highwater sandbox`, and reads the JSON of its HTTP routes and of the commands that need several nodes."""
import dataclasses
import json
import subprocess
from collections.abc import Iterator

from compatible import output, web
from compatible.snapshot import json_facts
from fixtures.cli import Cli
from kit.run import Failed

# A step is an HTTP route or a command.
SCRIPT = [
    "topics create t --replica-assignment 1:2,1:2,1:2",
    "POST /wait-until-stable",
    "GET /status",
    "GET /leader?topic=t&partition=0",
    "cluster describe",
    "cluster rebalance --dry-run",
    "cluster decommission 1 --dry-run",
    "cluster moves",
    "cluster moves --cancel",
    "POST /move-leader?topic=t&partition=0",
    "POST /wait-until-stable",
    "topics elect t",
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
]


def route_facts(port: int, route: str) -> Iterator[str]:
    status, body = web.request(port, route)
    if status != 200:
        raise Failed(f"the sandbox's route `{route}` returned {status}: {body}")
    yield f"route {route}: {status}"
    yield from json_facts(route, json.loads(body))


def facts(cli: Cli) -> Iterator[str]:
    log = cli.directory / "sandbox.stderr"
    # The controller must leave `topics elect` a leader to move.
    command = [str(cli.binary), "sandbox", "--set", "auto.leader.rebalance.enable=false", "--output", "json"]
    with log.open("w") as stderr, subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=stderr) as process:
        try:
            if not (line := next(iter(process.stdout or ()), b"")):
                raise Failed(f"the sandbox did not start: {log.read_text()}")
            started = json.loads(line)
            yield from json_facts("sandbox", started)
            cli, port = dataclasses.replace(cli, bootstrap=started["bootstrap"]), int(started["api"].rpartition(":")[2])
            for step in SCRIPT:
                yield from route_facts(port, step) if step.startswith(("GET ", "POST ")) else output.facts(cli, [step])
        finally:
            process.terminate()
