"""One node with very many partitions or connections, with targets: density [--binary FILE] [--scale FACTOR] [--untimed].

Each load runs at a tenth of its size too, to show how the costs grow. The lane fails if a target is missed. The data goes to TMPDIR.

  partitions   100,000 partitions, of which every hundredth has a record: under 190 MB, or 220 MB after a restart, under 1% of a core when
               idle, and a produce to the log that opens last is acknowledged within 2 s of the start that follows kill -9
  connections  10,000 idle connections that have each sent a request: the whole node stays under 40 MB

Memory is without the pages of the program's file, which the kernel maps ahead of use and can drop. Only `peak_mb` includes them.
"""
import argparse
import contextlib
import os
import pathlib
import resource
import subprocess
import tempfile
import time
from collections.abc import Iterator

from support import cargo, wire
from support.node import Node, eventually
from support.run import Failed, lane, say

PARTITIONS, PER_TOPIC, CONNECTIONS = 100_000, 1_000, 10_000
IDLE_SECONDS = 10
TARGETS = {"created_mb": 190, "restarted_mb": 220, "acknowledged_s": 2, "idle_cpu_percent": 1, "connections_mb": 40}


@contextlib.contextmanager
def running(binary: pathlib.Path) -> Iterator[Node]:
    with tempfile.TemporaryDirectory(prefix="highwater-density-") as directory:
        node = Node(binary, pathlib.Path(directory, "data"))
        try:
            yield node.start()
        finally:
            node.close()


def proc(node: Node, name: str) -> str:
    assert node.process
    return pathlib.Path(f"/proc/{node.process.pid}/{name}").read_text()


def memory_mb(node: Node, field: str = "RssAnon") -> float:
    return int(proc(node, "status").split(f"{field}:")[1].split()[0]) / 1024


def cpu_seconds(node: Node) -> float:
    user, system = proc(node, "stat").rsplit(")", 1)[1].split()[11:13]
    return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")


def produce(node: Node, topic: str, partition: int) -> int:
    """Writes one record, and returns its offset."""
    with wire.connect(node) as connection:
        connection.sendall(wire.produce(topic, partition, wire.batch(b"record", int(time.time() * 1000)), 1))
        _, error, offset = wire.produced(wire.reply(connection), topic)
    if error:
        raise Failed(f"a produce to {topic}-{partition} failed with error {error}")
    return int(offset)


def await_event(node: Node, event: bytes, start: int) -> None:
    """Reads only new output, because rereading a line per partition would compete with the node for the CPU."""
    with node.log.open("rb") as log:
        log.seek(start)

        def is_logged() -> bool:
            log.seek(-len(event), os.SEEK_CUR)
            return event in log.read()

        eventually(f"the node logs {event.decode()}", is_logged, seconds=300)


def partitions(binary: pathlib.Path, count: int) -> dict[str, float]:
    # Logs open in the order of their topics' names.
    topics = [f"t{number:04}" for number in range(max(1, count // PER_TOPIC))]
    figures = {}
    with running(binary) as node:
        for number, topic in enumerate(topics, 1):
            create = [str(binary), "topics", "create", topic, "--partitions", str(PER_TOPIC), "-b", node.address]
            subprocess.run(create, check=True, stdout=subprocess.DEVNULL)
            for partition in range(99, PER_TOPIC, 100):
                produce(node, topic, partition)
            if number % 10 == 0:
                say(f"  created {number * PER_TOPIC:,} partitions")
        figures["created_mb"] = memory_mb(node)
        node.kill()
        logged_bytes = node.log.stat().st_size
        began = time.monotonic()
        node.start()
        figures["ready_s"] = time.monotonic() - began
        if produce(node, topics[-1], PER_TOPIC - 1) != 1:
            raise Failed("the record from before the kill is missing")
        figures["acknowledged_s"] = time.monotonic() - began
        await_event(node, b"logs_opened", logged_bytes)
        figures["opened_s"] = time.monotonic() - began
        before = cpu_seconds(node)
        time.sleep(IDLE_SECONDS)
        figures["idle_cpu_percent"] = 100 * (cpu_seconds(node) - before) / IDLE_SECONDS
        return {**figures, "restarted_mb": memory_mb(node), "peak_mb": memory_mb(node, "VmHWM")}


def connections(binary: pathlib.Path, count: int) -> dict[str, float]:
    with running(binary) as node, contextlib.ExitStack() as stack:
        before = memory_mb(node)
        for _ in range(count):
            wire.api_versions(stack.enter_context(wire.connect(node)))
        return {"connections_mb": memory_mb(node), "connections_added_mb": memory_mb(node) - before}


def run(binary: pathlib.Path, scale: float, is_timed: bool) -> dict[str, object]:
    _, limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    # A node keeps up to half of its descriptors for files.
    most = min(round(CONNECTIONS * scale), limit // 2 - 100)
    say(f"{round(PARTITIONS * scale):,} partitions, and {most:,} connections with a limit of {limit:,} descriptors")
    tenth, full = ({**connections(binary, most // part), **partitions(binary, round(PARTITIONS * scale) // part)} for part in (10, 1))
    print(f"{'':22}{'a tenth':>10}{'all':>10}{'target':>10}")
    for name in full:
        print(f"{name:22}{tenth[name]:10.2f}{full[name]:10.2f}{TARGETS.get(name, ''):>10}")
    if missed := [name for name, target in TARGETS.items() if full[name] >= target and (is_timed or name.endswith("_mb"))]:
        raise Failed(f"missed targets: {', '.join(missed)}")
    return {name: round(figure, 2) for name, figure in full.items()}


def main() -> None:
    parser = argparse.ArgumentParser(prog="ci/lane density", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--binary", type=pathlib.Path, metavar="FILE", help="a highwater program to use instead of building the release")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the size of the loads")
    parser.add_argument("--untimed", action="store_true", help="report times, but do not fail on them")
    given = parser.parse_args()
    lane("density", lambda: run(given.binary or cargo.release("highwater"), given.scale, not given.untimed))


if __name__ == "__main__":
    main()
