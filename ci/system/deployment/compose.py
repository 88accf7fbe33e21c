"""The image replaces Kafka's on a container engine: in Compose files, with their volumes, and with their commands."""
import contextlib
import json
import os
import pathlib
import re
import statistics
import time
from collections.abc import Iterator

from support.node import eventually
from support.run import ROOT
from system.deployment.containers import Machine, run
from system.deployment.podman import Podman, engine

SWAPPED = pathlib.Path(__file__).parent / "swapped"
UP = ["up", "--detach", "--no-build", "--pull=never"]
OWN, KAFKAS = "/var/lib/highwater", "/var/lib/kafka/data"


def check_own_file(machine: Machine, podman: Podman) -> None:
    # The built image stands in for `build:`, and a test machine may have lower limits.
    service = {"image": "highwater", "ulimits": {"nofile": 4096, "nproc": 4096}}
    files = [ROOT / "deploy" / "compose.yaml", podman.directory / "built.json"]
    files[1].write_text(json.dumps({"services": {f"highwater-{number}": service for number in (1, 2, 3)}}))
    client = [machine.binary, "--bootstrap", "127.0.0.1:9192", "--timeout", 60]
    for count in 1, 2:
        podman.compose(files, *UP)
        podman("exec", "compose-highwater-1-1", "cub", "kafka-ready", "-b", "highwater-2:9092", 3, 60)
        run(*client, "produce", "orders", stdin="hello\n")
        assert run(*client, "consume", "orders") == "hello\n" * count
        podman.compose(files, "down")


def check_swapped_file(machine: Machine, podman: Podman, file: pathlib.Path) -> None:
    """Each file's service `setup` creates the topic `orders`, which the broker would not create by itself."""
    for count in 1, 2:
        podman.compose([file], *UP)
        assert podman("wait", f"{file.stem}-setup-1") == "0\n", podman.logs(f"{file.stem}-setup-1")
        run(machine.binary, "produce", "orders", stdin="hello\n")
        assert run(machine.binary, "consume", "orders") == "hello\n" * count, file
        assert "not on the volume" not in podman.logs(f"{file.stem}-kafka-1")
        podman.compose([file], "down")


@contextlib.contextmanager
def node(podman: Podman, *options: str) -> Iterator[str]:
    """Runs a container named `node`, and yields its log up to the start."""
    podman("run", "--detach", "--name=node", "--publish=127.0.0.1:9092:9092", *options, "highwater")
    yield eventually("the node starts", lambda: "container_ready" in (log := podman.logs("node")) and log, pause=0.2)
    podman("rm", "--force", "--volumes", "node")


def check_volumes(machine: Machine, podman: Podman) -> None:
    with node(podman, f"--volume=own:{OWN}", "--read-only") as log:
        assert "config_warning" not in log, log
        run(machine.binary, "produce", "orders", stdin="kept\n")
    settings = podman.directory / "server.properties"
    settings.write_text(f"num.partitions=7\nlog.dirs={KAFKAS}\n")
    mounted = f"--volume={settings}:/mnt/shared/config/server.properties:ro"
    with node(podman, f"--volume=own:{OWN}", f"--volume=empty:{KAFKAS}", mounted) as log:
        assert f"{OWN} is not on the volume at {KAFKAS}" in log, log
        assert run(machine.binary, "consume", "orders") == "kept\n"
        podman("stop", "node")
        # The command in docs/containers.md.
        podman("run", "--rm", "--volumes-from=node", "highwater", "sh", "-c", f"mv {OWN}/* {KAFKAS}")
    with node(podman, f"--volume=empty:{KAFKAS}", "--hostname=kafka", "--env=KAFKA_CFG_LISTENERS=PLAINTEXT://:9092") as log:
        assert "PLAINTEXT://kafka:9092" in log, log
        assert podman("exec", "node", "highwater", "consume", "orders") == "kept\n"
    done = podman.attempt("run", "--rm", "--volume=other:/kafka", "highwater")
    assert done.returncode == 1 and "at /kafka, so removing the container loses the records: set KAFKA_LOG_DIRS=/kafka" in done.stderr, done
    with node(podman, "--volume=other:/kafka", "--env=KAFKA_LOG_DIRS=/kafka", mounted, "--user=appuser"):
        assert "partitions 7" in run(machine.binary, "topics", "create", "orders")

    volume = podman.directory / "of-kafka"
    volume.mkdir(mode=0o755)
    os.chown(volume, 1000, 1000)

    def refusal(*options: str) -> str:
        done = podman.attempt("run", "--rm", f"--volume={volume}:{KAFKAS}", *options, "highwater")
        assert done.returncode == 1, done
        return done.stderr

    assert re.search(r'runs as user 10001.*chown -R 10001.*user: "1000"', said := refusal()), said
    for name in ".lock", "meta.properties":
        (volume / name).touch()
    for user in 10001, 0:
        assert "highwater mirror" in (said := refusal(f"--user={user}")) and "chown" not in said, said


def check_commands(podman: Podman) -> None:
    for command, code, printed in [
        # BusyBox has programs with these two names.
        (["groups", "--help"], 0, "highwater groups"),
        (["test", "--help"], 0, "highwater test"),
        (["topcs"], 2, "topics"),
        (["/usr/bin/env", "bash", "-c", "echo {1..3}; exit 3"], 3, "1 2 3"),
        (["/missing.sh"], 1, "cannot run /missing.sh"),
        (["nc", "-z", "localhost", "9092"], 1, ""),
        (["kafka-broker-api-versions", "--bootstrap-server", "localhost:9092"], 1, "localhost:9092"),
        (["kafka-acls.sh", "--list"], 1, "highwater acls"),
    ]:
        done = podman.attempt("run", "--rm", "--network=none", "highwater", *command)
        assert done.returncode == code and printed in done.stdout + done.stderr, done


def measure(machine: Machine, podman: Podman) -> dict[str, int]:
    """Returns medians of five runs. The time includes a copy of the image's files, which an engine with overlays saves."""
    times, sizes = [], []
    for _ in range(5):
        began = time.monotonic()
        podman("run", "--detach", "--name=node", "--publish=127.0.0.1:9092:9092", "highwater")
        run(machine.binary, "produce", "first", "--timeout", 60, stdin="hello\n")
        times.append(round((time.monotonic() - began) * 1000))
        sizes.append(int(podman("exec", "node", "awk", "/VmRSS/ { print $2 }", "/proc/1/status")))
        podman("rm", "--force", "--volumes", "node")
    return {"first_record_ms": statistics.median_low(times), "resident_kib": statistics.median_low(sizes)}


def check(machine: Machine, directory: pathlib.Path) -> dict[str, int]:
    with engine(machine, directory) as podman:
        check_commands(podman)
        check_volumes(machine, podman)
        for style in "apache", "bitnami", "confluent", "wurstmeister":
            check_swapped_file(machine, podman, SWAPPED / f"{style}.yaml")
        check_own_file(machine, podman)
        return measure(machine, podman)
