"""The loads of `ci/lane light`. Their client is `highwater perf produce`, which replays one batch and takes little CPU time."""
import collections
import dataclasses
import json
import pathlib
import random
import re
import subprocess

from benchmarks.broker.loads import Loads
from support.load import GIB
from support.pages import recycle_pages
from support.process import cpu
from support.run import Failed

# With its framing, a record takes 1 KiB.
RECORD_BYTES = 1015
# The page cache that a second of load may fill on each node.
BYTES_PER_SECOND = 600 << 20


@dataclasses.dataclass(frozen=True)
class Shape:
    """Each connection to a leader has five requests in flight, as Java's producer does."""

    batch_kib: int
    batches_per_request: int
    partitions: int
    connections: int = 1

    def __str__(self) -> str:
        return f"{self.batches_per_request} x {self.batch_kib} KiB, {self.partitions} partitions, {self.connections} connections"

    @classmethod
    def draw(cls, numbers: random.Random) -> "Shape":
        """Draws each number on a logarithmic scale. A request has at most 1 MiB, which is the limit of Java's producer."""
        def between(low: int, high: int) -> int:
            return int(low * ((high + 1) / low) ** numbers.random())

        kib, partitions = between(1, 1000), between(1, 256)
        return cls(kib, between(1, min(partitions, 1024 // kib)), partitions, between(1, 32))


SHAPES = {"large": Shape(127, 8, 16), "medium": Shape(16, 16, 16), "small": Shape(1, 16, 96, 8)}


class LightLoads(Loads):
    def counters(self) -> collections.Counter[str]:
        """Returns nanoseconds of CPU time, and bytes. A JVM's compiler threads do not count, because a warm broker has no work for them."""
        total: collections.Counter[str] = collections.Counter()
        for pid in self.pids:
            process = pathlib.Path("/proc", str(pid))
            total["cpu"] += int(cpu(pid) * 1e9)
            total["main"] += int((process / "schedstat").read_text().split()[0])
            total["written"] += sum(map(int, re.findall(r"^write_bytes: (\d+)", (process / "io").read_text(), re.M)))
            for thread in (process / "task").iterdir() if self.label.startswith("kafka") else ():
                if "CompilerThre" in (thread / "comm").read_text():
                    total["cpu"] -= int((thread / "schedstat").read_text().split()[0])
        return total

    def run(self, client: pathlib.Path, shape: Shape, seconds: float) -> None:
        with self.new_topic(shape.partitions):
            options = {"bootstrap": self.address, "record-size": RECORD_BYTES, "batch-records": shape.batch_kib, "timeout": 60,
                       "partitions-per-request": shape.batches_per_request, "connections": shape.connections, "warmup": 0,
                       "duration": f"{seconds * 1000:.0f}ms", "output": "json"}
            command = [str(client), "perf", "produce", self.current_topic, *(f"--{key}={value}" for key, value in options.items())]
            recycle_pages(self.directory, int(seconds * BYTES_PER_SECOND))
            before = self.counters()
            done = subprocess.run(command, capture_output=True, text=True, timeout=120 + seconds, check=False)
            used = self.counters() - before
            if done.returncode:
                raise Failed(f"the client failed on {self.label}\n{done.stderr[-500:]}")
        result = json.loads(done.stdout)
        sent = result["bytes"] * result["records_with_warmup"] / result["records"]
        self.add("MiB/s", result["bytes_per_second"] / (1 << 20))
        self.add("CPU s/GiB", used["cpu"] / 1e9 * GIB / sent)
        self.add("bytes written per byte", used["written"] / sent / len(self.pids))
        if not self.label.startswith("kafka"):
            self.add("main thread s/GiB", used["main"] / 1e9 * GIB / sent / len(self.pids))
            self.add("peak MB since the start", self.peak_mb)
