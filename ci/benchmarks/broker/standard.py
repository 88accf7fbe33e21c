"""The loads of `ci/lane standard`, whose clients are Kafka's own tools."""
import os
import re
import subprocess

from benchmarks.broker.loads import RECORD_BYTES, Loads
from benchmarks.broker.scaling import main_thread_ms
from support.kafka import TOOLS, java
from support.load import GIB
from support.node import Node
from support.pages import recycle_pages
from support.run import Failed

KAFKA = "4.4.0"
PRODUCER = ["--command-property", "acks=all", "linger.ms=1", "batch.size=131072", "enable.metrics.push=false"]
STEADY_STATE = r"steady state records sent.*\(([\d.]+) MB/sec\).* (\d+) ms 50th.* (\d+) ms 99th"
PACED_RATE, PACED_SECONDS = 10_000, 14


class StandardLoads(Loads):
    def topic_configs(self) -> dict[str, str]:
        return {"flush.messages": "1"} if self.label == "kafka/sync" else {}

    def run_tool(self, tool: str, partitions: int, records: int, pattern: str, *options: object) -> list[float]:
        """Returns the numbers of the pattern, and the brokers' CPU seconds per record."""
        with self.new_topic(partitions):
            command = java(KAFKA, f"org.apache.kafka.{TOOLS[tool]}", "--bootstrap-server", self.address, "--topic", self.current_topic,
                           "--num-records", records, *options, heap="512m", collector="Parallel")
            recycle_pages(self.directory, records * RECORD_BYTES * len(self.pids))
            before = self.cpu_seconds()
            done = subprocess.run(command, capture_output=True, text=True, timeout=600 * max(1, self.scale), check=False)
            used = self.cpu_seconds() - before
            # The producer's tool exits with 0 after failed sends too.
            if done.returncode or not (found := re.search(pattern, done.stdout)) or self.stored_records() < records + partitions:
                raise Failed(f"{tool} failed on {self.label}\n{done.stdout[-500:]}{done.stderr[-500:]}")
        return [*map(float, found.groups()), used / records]

    def run_producer(self, load: str, partitions: int, records: int, *options: object) -> float:
        """Returns the brokers' CPU seconds per record."""
        records = int(records * self.scale)
        # The tool's own generator of random payloads takes more CPU time than a broker.
        payloads = self.directory / "payloads"
        payloads.write_text("".join(f"{os.urandom(RECORD_BYTES // 2).hex()}\n" for _ in range(1000)))
        *figures, used = self.run_tool("producer-perf-test", partitions, records, STEADY_STATE, "--warmup-records", records // 2,
                                       "--payload-file", payloads, *options, *PRODUCER)
        for unit, value in zip(("MiB/s", "p50 ms", "p99 ms"), figures, strict=True):
            self.add(f"{load} {unit}", value)
        return used

    def max(self) -> None:
        records = 600_000 if len(self.pids) == 1 else 300_000
        self.add("max CPU s/GiB", self.run_producer("max", 16, records, "--throughput", -1) * GIB / RECORD_BYTES)

    def paced(self) -> None:
        options = ["--throughput", PACED_RATE, "--key-distribution", "random", "--record-key-range", 100_000]
        self.add("paced CPU us/record", self.run_producer("paced", 100, PACED_RATE * PACED_SECONDS, *options) * 1e6)

    def e2e(self) -> None:
        pattern = r"(?s)Avg latency: ([\d.]+) ms.*, 99th = (\d+)"
        mean, p99, used = self.run_tool("e2e-latency", 1, int(3000 * self.scale), pattern, "--producer-acks", "all",
                                        "--record-size", RECORD_BYTES)
        for unit, value in (("mean ms", mean), ("p99 ms", p99), ("CPU us/record", used * 1e6)):
            self.add(f"e2e {unit}", value)


class MainThreadLoads(StandardLoads):
    """Counts only the CPU time of a node's main thread."""

    def __init__(self, node: Node) -> None:
        assert node.process
        super().__init__("highwater", node.port, [node.process.pid], 1, node.data.parent)
        self.node = node

    def cpu_seconds(self) -> float:
        return main_thread_ms(self.node) / 1000

    def flat_out(self) -> float:
        # Enough records that the JVM's warm-up, in which batches are smaller, hardly counts.
        return self.run_producer("max", 16, 2_000_000, "--throughput", -1)
