"""Reading history from the store: throughput, CPU, memory, requests, and the latency of a producer meanwhile.

The history is one partition that is entirely in the store. `highwater perf consume` reads it with one fetch in flight. The baseline
downloads the same objects in turn over one connection, with one GET each, and neither verifies nor keeps the bytes.

In each round the readers take turns, and each repeats its pass for as long as a paced producer writes to another topic, which is not
tiered. The store and the readers stand for other machines, so they get one half of the cores, and the broker and the paced producer
the other. With --shared-cores all compete for all cores.
A turn without a reader gives the producer's usual latency. Figures are the medians of the rounds.
"""
import collections
import concurrent.futures
import contextlib
import dataclasses
import functools
import json
import os
import pathlib
import re
import shutil
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from support import minio
from support.kafka import classpath
from support.kafka.broker import Broker
from support.load import GIB
from support.node import eventually
from support.process import cpu, memory_mb
from support.run import Failed, say
from system.tiering import nodes
from system.tiering.nodes import MIB, metric, require

WORK = ("minio", "kafka")
MIN_SHARE_OF_DOWNLOAD, MAX_RESIDENT_MB, MAX_P99_RATIO = 0.7, 128, 1.5

KAFKA = "4.4.0"
# 2 GB in records of 1,000 bytes, in batches of 100 KB.
RECORDS, FILL_SECONDS, SEGMENT_BYTES = 2_000_000, 20, 128 * MIB
ROUNDS, TURN_SECONDS = 5, 6
# A cold JVM costs several times as much as a warm one.
KAFKA_WARM_ROUNDS = 3
PACED = ("perf", "produce", "live", "--rate", 500, "--batch-records", 1, "--warmup", "1s")
CONNECTIONS = 4


@dataclasses.dataclass(frozen=True)
class Turn:
    """A reader, and the broker that the paced producer writes to meanwhile."""

    address: str
    # Makes one pass over the history, and returns its bytes per second.
    read: Callable[[], float] | None = None
    # The processes whose CPU time is reported, by name.
    servers: Mapping[str, int] = dataclasses.field(default_factory=dict)


@contextlib.contextmanager
def pinned(cores: list[int]) -> Iterator[None]:
    """Restricts this thread to some cores. The processes and threads that it starts meanwhile stay on them."""
    before = os.sched_getaffinity(0)
    os.sched_setaffinity(0, cores)
    try:
        yield
    finally:
        os.sched_setaffinity(0, before)


class Bench:
    def __init__(self, binary: pathlib.Path, directory: pathlib.Path, scale: float, shares_cores: bool) -> None:
        self.binary, self.directory, self.scale = binary, directory, scale
        cores = sorted(os.sched_getaffinity(0))
        half = 0 if shares_cores else len(cores) // 2
        self.broker_cores, self.other_cores = cores[:half] or cores, cores[half:]
        self.records = self.bytes = 0
        self.samples: dict[str, list[float]] = collections.defaultdict(list)
        self.figures: dict[str, object] = {}
        self.missed: list[str] = []

    def median(self, name: str) -> float:
        return statistics.median(self.samples[name])

    def report(self, key: str, value: float, target: str = "", is_met: bool = True) -> None:
        self.figures[key] = f"{value:.3f}"
        if not is_met:
            self.missed.append(f"{key} must be {target}")

    def fill(self, address: str, data: pathlib.Path) -> None:
        """Writes the history, and waits until the broker has none of it on its disk."""
        nodes.cli(self.binary, address, "topics", "create", "live", "--partitions", 1)
        nodes.cli(self.binary, address, "topics", "create", "history", "--partitions", 1, "-c", "remote.storage.enable=true",
                  "-c", f"segment.bytes={max(MIB, int(SEGMENT_BYTES * self.scale))}", "-c", "local.retention.bytes=1")
        written = nodes.cli(self.binary, address, "perf", "produce", "history", "--batch-records", 100, "--warmup", "0s",
                            "--rate", RECORDS // FILL_SECONDS, "--duration", f"{int(1000 * FILL_SECONDS * self.scale)}ms")
        self.records, self.bytes = written["records"], written["bytes"]
        nodes.upload_active_segments(self.binary, address, "history")
        eventually("the history is only in the store", lambda: not nodes.has_records(data, "history", 0, self.records), 180, 0.2)
        # Writeback of the history would delay the producer's fsyncs in the first rounds.
        os.sync()

    def consume(self, address: str) -> float:
        read = nodes.cli(self.binary, address, "perf", "consume", "history")
        require(read["records"] == self.records, f"the consumer read {read['records']} of {self.records} records")
        return float(read["bytes_per_second"])

    def take_turn(self, name: str, turn: Turn) -> None:
        command = nodes.command(self.binary, turn.address, *PACED, "--duration", f"{max(1, int(TURN_SECONDS * self.scale))}s")
        rates: list[float] = []
        before = {server: cpu(pid) for server, pid in turn.servers.items()}
        with pinned(self.broker_cores):
            producer = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        with producer:
            while turn.read and producer.poll() is None:
                rates.append(turn.read())
            output, errors = producer.communicate()
        require(producer.returncode == 0, f"{name}: the paced producer failed: {output!r} {errors[-1000:]!r}")
        for percentile in ("p50", "p99"):
            self.samples[f"{name}: produce {percentile} ms"].append(json.loads(output)["latency_ms"][percentile])
        if rates:
            # The producer ends during the last pass, which therefore counts only if it is the only one.
            self.samples[f"{name}: MB/s"].append(statistics.harmonic_mean(rates[:-1] or rates) / 1e6)
            for server, pid in turn.servers.items():
                self.samples[f"{name}: {server} CPU s/GiB"].append((cpu(pid) - before[server]) / (len(rates) * self.bytes / GIB))

    def rounds(self, turns: Mapping[str, Turn], warm_rounds: int) -> None:
        for number in range(-warm_rounds, ROUNDS):
            if number == 0:
                for name in [name for name in self.samples if name.partition(":")[0] in turns]:
                    del self.samples[name]
            # The order alternates, so that no turn always follows the same one.
            for name in list(turns)[::-1 if number % 2 else 1]:
                self.take_turn(name, turns[name])
            say(f"  round {number + 1} of {ROUNDS} done" if number >= 0 else "  warm-up round done")

    def count_requests(self, work: str, store: minio.Minio, before: str) -> None:
        """Reports the requests that the server has counted since it returned the metrics `before`."""
        after, gib, name = store.metrics(), self.bytes / GIB, "minio_api_requests_total"
        counts = {api: nodes.total(after, name, name=api) - nodes.total(before, name, name=api)
                  for api in sorted(set(re.findall(r'name="(\w+)"', after)))}
        require(any(counts.values()), f"MinIO has counted no request while the history was {work}")
        self.samples |= {f"requests per GiB {work}: {api}": [count / gib] for api, count in counts.items() if count}
        self.report(f"requests_per_gib_{work}", sum(counts.values()) / gib)

    def minio(self) -> None:
        directory = self.directory / "minio"
        directory.mkdir()
        with contextlib.ExitStack() as stack:
            store = stack.enter_context(minio.Minio(directory / "store"))
            with pinned(self.broker_cores):
                cluster = stack.enter_context(nodes.cluster(self.binary, directory, 1, store.settings()))
            node: Any = cluster.nodes[1]
            node.says("remote_store_ready")
            pid, before = node.process.pid, store.metrics()
            self.fill(node.address, node.data)
            self.count_requests("written", store, before)
            self.report("write_peak_mb", memory_mb(pid, "VmHWM"))
            # This resets the peak to the current resident memory.
            pathlib.Path(f"/proc/{pid}/clear_refs").write_text("5")
            objects, before = store.objects(), store.metrics()
            self.consume(node.address)
            self.count_requests("read", store, before)
            require(metric(node, "highwater_remote_fetched_bytes_total") >= self.bytes, "some of the history did not come from the store")

            def download(connections: int) -> float:
                began = time.monotonic()
                with concurrent.futures.ThreadPoolExecutor(connections) as pool:
                    size = sum(pool.map(store.download, [objects[first::connections] for first in range(connections)]))
                require(size == sum(entry.size for entry in objects) >= self.bytes, f"the download has {size} of {self.bytes} bytes")
                return size / (time.monotonic() - began)

            servers = {"MinIO": store.process.pid}
            self.rounds({
                "no reader": Turn(node.address),
                "plain download": Turn(node.address, lambda: download(1), servers),
                "Highwater from MinIO": Turn(node.address, lambda: self.consume(node.address), servers | {"broker": pid}),
                f"download over {CONNECTIONS} connections": Turn(node.address, lambda: download(CONNECTIONS), servers),
            }, 1)
            peak = memory_mb(pid, "VmHWM")
        shutil.rmtree(directory)
        share = self.median("Highwater from MinIO: MB/s") / self.median("plain download: MB/s")
        slowdown = self.median("Highwater from MinIO: produce p99 ms") / self.median("no reader: produce p99 ms")
        self.report("share_of_download", share, f"at least {MIN_SHARE_OF_DOWNLOAD}", share >= MIN_SHARE_OF_DOWNLOAD)
        self.report("read_peak_mb", peak, f"under {MAX_RESIDENT_MB}", peak < MAX_RESIDENT_MB)
        self.report("produce_p99_ratio", slowdown, f"at most {MAX_P99_RATIO}", slowdown <= MAX_P99_RATIO)

    def kafka(self) -> None:
        """Compares the two brokers, each with its default flush policy and a directory as its store."""
        directory = self.directory / "kafka"
        (directory / "kafka-store").mkdir(parents=True)
        kafka = Broker(KAFKA, directory / "kafka", **nodes.PROMPT, **{
            "remote.log.storage.system.enable": "true",
            "remote.log.storage.manager.class.name": "org.apache.kafka.server.log.remote.storage.LocalTieredStorage",
            "remote.log.storage.manager.class.path": classpath(KAFKA, pathlib.Path(__file__).with_name("tiering-pom.xml")),
            "remote.log.metadata.manager.listener.name": "PLAINTEXT",
            "rsm.config.dir": str(directory / "kafka-store"),
            "rlmm.config.remote.log.metadata.topic.replication.factor": "1",
            "rlmm.config.remote.log.metadata.topic.min.isr": "1",
            "rlmm.config.remote.log.metadata.topic.num.partitions": "1",
            "log.initial.task.delay.ms": "0",
            "log.segment.delete.delay.ms": "0",
        })
        settings = {"remote.log.storage.url": f"file://{directory / 'highwater-store'}"}
        with contextlib.closing(kafka), contextlib.ExitStack() as stack:
            with pinned(self.broker_cores):
                cluster = stack.enter_context(nodes.cluster(self.binary, directory, 1, settings))
                brokers: dict[str, Any] = {"Highwater (flush=sync)": cluster.nodes[1], f"Kafka {KAFKA} (no fsync)": kafka.start()}
            turns = {}
            for name, broker in brokers.items():
                self.fill(broker.address, broker.data)
                turns[f"{name}, no reader"] = Turn(broker.address)
                turns[f"{name} from a directory"] = Turn(broker.address, functools.partial(self.consume, broker.address),
                                                         {"broker": broker.process.pid})
            self.rounds(turns, KAFKA_WARM_ROUNDS)
            for name, broker in brokers.items():
                self.samples[f"{name}: peak resident MB"].append(memory_mb(broker.process.pid, "VmHWM"))
        shutil.rmtree(directory)
        for key, figure in {"throughput": "MB/s", "cpu": "broker CPU s/GiB"}.items():
            ours, theirs = (self.median(f"{name} from a directory: {figure}") for name in brokers)
            self.report(f"{key}_ratio_to_kafka", ours / theirs)


def run(binary: pathlib.Path, directory: pathlib.Path, scale: float, works: list[str], shares_cores: bool) -> dict[str, object]:
    bench = Bench(binary, directory, scale, shares_cores)
    try:
        for work in works:
            say(f"measuring {work}")
            with pinned(bench.other_cores):
                getattr(bench, work)()
    finally:
        for name, values in bench.samples.items():
            spread = f"{min(values):.2f} to {max(values):.2f}" if len(values) > 1 else ""
            print(f"{name:66}{bench.median(name):10.2f}  {spread}".rstrip())
    if bench.missed:
        failed = Failed("; ".join(bench.missed))
        failed.figures = bench.figures  # type: ignore[attr-defined]
        raise failed
    return bench.figures
