"""Starts nodes with an object store, and observes them from outside."""
import contextlib
import json
import pathlib
import subprocess
import urllib.request
from collections.abc import Iterator, Mapping
from typing import Any

from prometheus_client.parser import text_string_to_metric_families

from support.cluster import Cluster, Member
from support.node import HOST, steady_port
from support.run import Failed

MIB = 1 << 20
# Uploads and local deletions follow within a second.
PROMPT = {"remote.log.manager.task.interval.ms": "500", "log.retention.check.interval.ms": "500"}


def require(condition: object, fault: str) -> None:
    if not condition:
        raise Failed(fault)


@contextlib.contextmanager
def cluster(binary: pathlib.Path, directory: pathlib.Path, count: int, settings: Mapping[str, str]) -> Iterator[Cluster]:
    """Runs a cluster whose nodes serve metrics. After a failure, the error has the end of their logs."""
    nodes = Cluster(binary, directory, count, **PROMPT, **settings)
    for node in nodes.nodes.values():
        node.settings["metrics.listen"] = f"{HOST}:{steady_port()}"
    try:
        yield nodes.start()
        nodes.close()
    except (AssertionError, Failed) as error:
        raise Failed(f"{error}\n{nodes.said()}") from error
    finally:
        nodes.kill()


def command(binary: pathlib.Path, address: str, *words: object) -> list[str]:
    return [str(binary), *map(str, words), "--bootstrap", address, "--timeout", "60", "--output", "json"]


def cli(binary: pathlib.Path, address: str, *words: object) -> Any:
    """Runs a `highwater` command, and returns its JSON output."""
    done = subprocess.run(command(binary, address, *words), capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=300)
    require(done.returncode == 0, f"highwater {' '.join(map(str, words))} failed: {done.stdout[-1000:]}{done.stderr[-1000:]}")
    return json.loads(done.stdout)


def upload_active_segments(binary: pathlib.Path, address: str, topic: str) -> None:
    """Lowers `local.retention.ms`, so that an idle topic's active segments are sealed, uploaded and deleted locally too."""
    cli(binary, address, "configs", "set", "topic", topic, "local.retention.ms=1000")


def total(page: str, name: str, /, **labels: str) -> float:
    """Returns the sum of a metric's samples that have these labels."""
    samples = (sample for family in text_string_to_metric_families(page) for sample in family.samples)
    return float(sum(sample.value for sample in samples if sample.name == name and labels.items() <= sample.labels.items()))


def metric(node: Member, name: str, **labels: str) -> float:
    with urllib.request.urlopen(f"http://{node.settings['metrics.listen']}/metrics", timeout=30) as page:
        return total(page.read().decode(), name, **labels)


def local_segments(data: pathlib.Path, topic: str, partition: int) -> list[int]:
    """Returns the base offsets of a replica's segment files, in order. Kafka names them in the same way."""
    return sorted(int(file.name[:20]) for file in (data / f"{topic}-{partition}").glob("[0-9]*.log"))


def has_records(data: pathlib.Path, topic: str, partition: int, end: int) -> bool:
    """Returns whether a replica has a segment file for offsets below `end`."""
    return any(base < end for base in local_segments(data, topic, partition))
