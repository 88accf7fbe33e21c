"""Testcontainers' own Kafka modules run the image, with the snippets of docs/containers.md.

Each program in `modules/` starts a container, and runs its arguments as a command with `HIGHWATER_BOOTSTRAP` set.
"""
import functools
import pathlib
import re

from support.cache import CACHE, npm, python
from support.kafka import SHORT, classpath
from support.run import ROOT, sh
from system.deployment.containers import Machine, run
from system.deployment.podman import engine

PROGRAMS = pathlib.Path(__file__).parent / "modules"
# Both would pull another image.
VARIABLES = ["TESTCONTAINERS_RYUK_DISABLED=true", "TESTCONTAINERS_CHECKS_DISABLE=true"]
# The modules would take a test machine that is itself a container for a sibling of the broker.
HOST = ["TESTCONTAINERS_HOST_OVERRIDE=127.0.0.1", "TESTCONTAINERS_CONNECTION_MODE=docker_host"]
ROUND_TRIP = 'echo hello | "$0" produce orders --transactional-id test && "$0" consume orders --group test'


@functools.cache
def tools() -> list[list[object]]:
    """Returns the command of each program."""
    go = CACHE / "testcontainers-go"
    sh(["go", "build", "-buildvcs=false", "-o", go, "."], quiet=True, cwd=PROGRAMS)
    java = ["java", *SHORT, "-cp", classpath("testcontainers", PROGRAMS / "pom.xml"), PROGRAMS / "Start.java"]
    return [
        [*java, "apache"],
        [*java, "confluent"],
        [python(["testcontainers==4.15.0", "packaging==25.0"]), PROGRAMS / "start.py"],
        [go],
        [f"NODE_PATH={npm('@testcontainers/kafka@11.14.0')}", "node", PROGRAMS / "start.js"],
    ]


def check(machine: Machine, directory: pathlib.Path) -> dict[str, int]:
    page = (ROOT / "docs" / "containers.md").read_text()
    for language, file in ("java", "Start.java"), ("python", "start.py"), ("go", "start.go"), ("js", "start.js"):
        (snippet,) = re.findall(f"```{language}\n(.*?)```", page, re.S)
        assert all(line.strip() in (PROGRAMS / file).read_text() for line in snippet.splitlines()), f"{file} differs from the docs"
    with engine(machine, directory) as podman:
        for command in tools():
            printed = run(*podman.prefix, *VARIABLES, *HOST, *command, "sh", "-c", ROUND_TRIP, machine.binary)
            assert "hello" in printed.splitlines(), (command, printed)
    return {"testcontainers_modules": len(tools())}
