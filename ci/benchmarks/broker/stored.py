"""Costs that must not follow the stored bytes, for the lane `growth`. Each load starts its own nodes."""
import concurrent.futures
import contextlib
import functools
import pathlib
import random
import re
import struct
import tempfile
import threading
import time
from collections.abc import Iterator

from benchmarks.broker.scaling import SETTINGS, TOPIC, Client, Row, main_thread_ms
from support.cli import Cli
from support.cluster import Cluster
from support.node import Node, eventually, steady_port
from support.run import Failed
from support.wire import api_versions, batch, connect, crc32c, fetch, produce, produced, reply, request

GIB, DAY_MS = 1 << 30, 86_400_000
# A broker of the cluster that `highwater plan` sizes for 500 MB/s leads this many logs, of this many segments.
LOGS, SEGMENTS = 11, 2375


@contextlib.contextmanager
def started(binary: pathlib.Path, partitions: int, **settings: object) -> Iterator[Node]:
    with tempfile.TemporaryDirectory(prefix="highwater-stored-") as directory:
        named = {key.replace("_", "."): value for key, value in settings.items()}
        node = Node(binary, f"{directory}/data", steady_port(), settings=SETTINGS | named).start()
        try:
            with connect(node, 300) as connection:
                Client(node, connection, partitions).fill()
            yield node
        finally:
            node.kill()
            node.close()


def counter(node: Node, file: str, name: str) -> int:
    """Returns a number from a file of the node's directory in /proc."""
    assert node.process
    found = re.search(rf"^{name}:\s+(\d+)", pathlib.Path(f"/proc/{node.process.pid}/{file}").read_text(), re.M)
    assert found
    return int(found[1])


def append(node: Node, partitions: range, records: bytes, count: int) -> None:
    """Appends a batch `count` times to each partition, with up to 64 requests in flight."""
    messages = [produce(TOPIC, partition, records, 1) for partition in partitions] * count
    with connect(node, 300) as connection:
        for first in range(0, len(messages), 64):
            connection.sendall(b"".join(window := messages[first:first + 64]))
            if any(produced(reply(connection), TOPIC)[1] for _ in window):
                raise Failed("the node rejected a batch")


def written_after_kill_percent(binary: pathlib.Path, partitions: int = 50, megabytes: int = 6) -> float:
    with started(binary, partitions) as node:
        append(node, range(partitions), batch(bytes(1_000_000)), megabytes)
        time.sleep(60)
        node.kill()
        return 100 * counter(node.start(), "io", "write_bytes") / (partitions * megabytes * 1e6)


def unsigned_varint(number: int) -> bytes:
    return bytes([number]) if number < 0x80 else bytes([number & 0x7F | 0x80]) + unsigned_varint(number >> 7)


def write_long_logs(directories: list[pathlib.Path]) -> None:
    """Gives logs sparse segments of 1 GiB, and the checkpoint that release 0.4.0 writes for them. The first segment is 8 days old."""
    records, entries, now, last = 1 << 20, 256, int(time.time() * 1000), batch(b"x")
    end, rows = SEGMENTS * records, []
    for base in range(0, end, records):
        index = b"".join(struct.pack(">qqqb", base + k * records // entries, k * GIB // entries, -1, 0) for k in range(entries))
        newest = now if base else now - 8 * DAY_MS
        rows.append(struct.pack(">qqqq", base, base + records, GIB, newest) + unsigned_varint(entries + 1) + index + b"\0")
    rows.append(struct.pack(">qqqq", end, end + 1, len(last), now) + b"\2" + struct.pack(">qqqb", end, 0, -1, 0) + b"\0")
    epochs, producers = b"\2" + struct.pack(">iqb", 0, 0, 0), b"\1"
    body = struct.pack(">hqq", 0, 0, end + 1) + epochs + producers + unsigned_varint(len(rows) + 1) + b"".join(rows) + b"\0"
    checkpoint = struct.pack(">I", crc32c(body)) + body
    for directory in directories:
        for base in range(0, end, records):
            with (directory / f"{base:020}.log").open("wb") as file:
                file.truncate(GIB)
        (directory / f"{end:020}.log").write_bytes(struct.pack(">q", end) + last[8:])
        (directory / "highwater.checkpoint").write_bytes(checkpoint)


def longest_step_ms(node: Node, is_over: threading.Event) -> float:
    """Returns the main thread's longest CPU time between the responses to two small requests."""
    with connect(node, 300) as connection:
        longest, before = 0.0, main_thread_ms(node)
        while not is_over.wait(0.02):
            api_versions(connection)
            now = main_thread_ms(node)
            longest, before = max(longest, now - before), now
        return longest


@functools.cache
def long_logs(binary: pathlib.Path) -> dict[str, float]:
    """Migrates long logs, restarts the node, and then has it take checkpoints: for a new leader epoch, for retention and for 240 MB."""
    settings = {"log_scrub_interval_ms": 0, "log_retention_check_interval_ms": 1000, "log_cleaner_backoff_ms": 1000}
    with started(binary, LOGS, **settings) as node, concurrent.futures.ThreadPoolExecutor() as pool:
        node.stop()
        empty = counter(node.start(), "status", "VmRSS")
        node.stop()
        directories = [node.data / f"{TOPIC}-{partition}" for partition in range(LOGS)]
        write_long_logs(directories)
        checkpoints = [directory / "highwater.checkpoint" for directory in directories]
        size = checkpoints[0].stat().st_size
        node.start(300)
        eventually("the checkpoints are migrated", lambda: all(file.stat().st_size < size / 2 for file in checkpoints), 900, 1)
        if (read := counter(node, "io", "rchar")) > 2 * LOGS * size:
            raise Failed(f"the migration has read {read} bytes, so it reads segments")
        node.stop()
        resident, is_over = counter(node.start(), "status", "VmRSS"), threading.Event()
        step = pool.submit(longest_step_ms, node, is_over)
        try:
            append(node, range(LOGS), batch(bytes(5000), int(time.time() * 1000)), 3)
            Cli(binary, node.data.parent, node.address).run(f"configs set topic {TOPIC} retention.ms={7 * DAY_MS}")
            eventually("the first segments expire", lambda: not any((it / f"{0:020}.log").exists() for it in directories), 120)
            append(node, range(1), batch(bytes(1_000_000), int(time.time() * 1000)), 240)
        finally:
            is_over.set()
        return {"checkpoint_mb": max(file.stat().st_size for file in checkpoints) / 1e6, "step_ms": step.result(),
                "memory_mb": counter(node, "status", "VmHWM") * 1024 / 1e6, "index_kb": (resident - empty) * 1.024 / (LOGS * SEGMENTS)}


def old_batch_kb(binary: pathlib.Path, fetches: int = 30) -> float:
    """Returns the mean bytes of a fetch of one batch of 16 kB: in a sealed or in a nearly full active segment, whichever takes more."""
    records, means = batch(bytes(16_000)), []
    per_segment = GIB // len(records)
    with started(binary, 1, flush="os", log_scrub_interval_ms=0) as node:
        append(node, range(1), records, per_segment * 19 // 10)
        node.stop()
        with connect(node.start(), 300) as connection:
            for first in (2, per_segment + 2):
                before = counter(node, "io", "rchar")
                for offset in random.Random(1).sample(range(first, first + per_segment * 8 // 10), fetches):
                    connection.sendall(fetch(TOPIC, [0], offset, 1))
                    if not reply(connection).endswith(struct.pack(">q", offset) + records[8:]):
                        raise Failed(f"a fetch did not return the batch at offset {offset}")
                means.append((counter(node, "io", "rchar") - before) / fetches / 1e3)
    return max(means)


def copied_again_percent(binary: pathlib.Path) -> float:
    """Restarts a new replica while a throttle holds its copy back, and returns the share of its bytes that it has lost."""
    with tempfile.TemporaryDirectory(prefix="highwater-stored-") as directory, contextlib.ExitStack() as stack:
        cluster = Cluster(binary, pathlib.Path(directory), **SETTINGS)
        stack.callback(cluster.kill)
        cli = Cli(binary, pathlib.Path(directory), cluster.start().address)
        leader, new = cluster.nodes[1], cluster.nodes[2]
        cli.run(f"topics create {TOPIC} --replica-assignment 1")
        cli.run(f"produce {TOPIC}", b"first\n")
        append(leader, range(1), batch(bytes(500_000)), 120)

        def copied() -> int:
            return sum(file.stat().st_size for file in new.data.glob(f"{TOPIC}-0/*.log"))

        def throttle(rate: int) -> None:
            cli.run(f"configs set broker all follower.replication.throttled.rate={rate}")

        throttle(4_000_000)
        with connect(leader) as connection:
            replicas = b"\3" + struct.pack(">ii", leader.number, new.number)
            topic = unsigned_varint(len(TOPIC) + 1) + TOPIC.encode() + b"\2" + struct.pack(">i", 0) + replicas + b"\0\0"
            connection.sendall(request(45, 0, struct.pack(">i", 30_000) + b"\2" + topic + b"\0", flexible=True))
            reply(connection)
        eventually("a third is copied", lambda: copied() >= 20e6, 120)
        throttle(1000)
        new.stop()
        before, opened = copied(), new.said().count("logs_opened")
        new.start().says("logs_opened", lines=opened + 1)
        # A discarded copy is renamed when its log opens, and the throttle keeps a new one short.
        time.sleep(3)
        return 100 * max(0, before - copied()) / before


def of_long_logs(key: str, title: str, limit: float) -> Row:
    return Row(key, f"{LOGS} logs of {SEGMENTS:,} GiB: {title}", limit, lambda binary: long_logs(binary)[key])


COUNTS = (
    Row("written_after_kill", "logs idle for a minute: bytes written after kill -9, %", 10, written_after_kill_percent),
    of_long_logs("checkpoint_mb", "one checkpoint, MB", 0.3),
    of_long_logs("memory_mb", "peak memory, MB", 100),
    of_long_logs("index_kb", "memory per GiB, kB", 1),
    Row("old_batch", "bytes read to find an old batch after a restart, kB", 300, old_batch_kb),
    Row("copied_again", "bytes copied again after a restart during a move, %", 5, copied_again_percent),
)
TIMES = (of_long_logs("step_ms", "longest step, CPU ms", 100),)
