"""The default loads. Their client is librdkafka with acks=all, except for the compressed ones."""
import concurrent.futures
import contextlib
import os
import pathlib
import time
import uuid
from collections.abc import Iterator

from confluent_kafka import KafkaException, Producer, TopicPartition
from confluent_kafka.admin import NewTopic, OffsetSpec

from benchmarks.broker import clients, payloads
from benchmarks.broker.counts import counted
from support.load import GIB, Load, perf
from support.node import eventually
from support.pages import recycle_pages
from support.process import cpu, memory_mb
from support.run import Failed

# Each load with the number of partitions of its topic. Consecutive loads with the same number share a topic.
PARTITIONS = {"spread": 256, "latency": 256, "sustained": 256, "mixed": 256, "request": 1, "batches": 4, "fetch": 4, "lz4": 6, "zstd": 6,
              "replicated": 48, "counts": 2}
RECORD_BYTES = 1024
PACED_RATE, PACED_SECONDS = 5000, 6
# Long enough for the journal's files to retire many times.
SUSTAINED_SECONDS = 90
BULK_BYTES_PER_SECOND, BULK_RECORD_BYTES = 50_000_000, 16_000
# Producers stop after this long, because a Kafka that fsyncs would need minutes for some loads.
MAX_PRODUCE_SECONDS = 6

# Without sticky partitioning, records go to random partitions, as keyed records do.
SPREAD = ["sticky.partitioning.linger.ms=0", "enable.idempotence=true", "queue.buffering.max.kbytes=32768"]
ONE_PER_REQUEST = ["linger.ms=0", "batch.num.messages=1", "max.in.flight=1"]
LARGE_BATCHES = ["linger.ms=20", "batch.size=1000000", "queue.buffering.max.messages=500000"]


def percentile(ordered: list[float], percent: int) -> float:
    return ordered[len(ordered) * percent // 100]


class Loads(Load):
    """A broker or cluster under load. Every topic has a replica on each process in `pids`."""

    def __init__(self, label: str, port: int, pids: list[int], scale: float, directory: pathlib.Path) -> None:
        super().__init__(label, port, pids[0], scale)
        self.pids, self.directory = pids, directory
        self.current_topic, self.partitions = "", 0
        self.peak_mb = 0.0

    def cpu_seconds(self) -> float:
        return sum(map(cpu, self.pids))

    def topic_configs(self) -> dict[str, str]:
        return {}

    @contextlib.contextmanager
    def new_topic(self, partitions: int) -> Iterator[None]:
        """Provides the topic for the loads inside, and deletes it afterwards so that its writeback does not slow the next broker."""
        topic, admin = f"bench-{uuid.uuid4().hex[:8]}", self.admin()
        self.current_topic, self.partitions = topic, partitions
        admin.create_topics([NewTopic(topic, partitions, len(self.pids), config=self.topic_configs())])[topic].result(60)
        eventually(f"{self.label} has a leader for every partition", self.has_leaders, 120, pause=0.1)
        # The first write to a partition may create its files, which is not the steady state.
        producer = Producer({"bootstrap.servers": self.address, "log_level": 0})
        for partition in range(partitions):
            producer.produce(topic, b"", partition=partition)
        if producer.flush(120):
            raise Failed(f"{self.label} did not acknowledge the first records of a topic")
        del producer
        yield
        self.peak_mb = max(self.peak_mb, *(memory_mb(pid, "VmHWM") for pid in self.pids))
        self.drop(topic)

    def has_leaders(self) -> bool:
        try:
            self.stored_records()
        except KafkaException:
            return False
        return True

    def stored_records(self) -> int:
        admin = self.admin()
        wanted = {TopicPartition(self.current_topic, partition): OffsetSpec.latest() for partition in range(self.partitions)}
        return sum(future.result(90).offset for future in admin.list_offsets(wanted, request_timeout=60).values())

    def run_producers(self, producers: int, records: int, size: int, settings: list[str]) -> tuple[int, float, float]:
        """Produces as fast as possible. Returns the records that the broker stored, the elapsed seconds and its CPU seconds."""
        records = max(1, int(records * self.scale))
        command = clients.performance(self.address, self.current_topic, records, settings, "-P", "-s", size, "-a", -1)
        stored = self.stored_records()
        recycle_pages(self.directory, producers * records * size)
        before, began = self.cpu_seconds(), time.monotonic()
        clients.run(command, producers, stop_after=MAX_PRODUCE_SECONDS * max(1, self.scale))
        seconds, used = time.monotonic() - began, self.cpu_seconds() - before
        # The broker's count includes the requests that were in flight when a producer was stopped.
        if not (stored := self.stored_records() - stored):
            raise Failed(f"{self.label} stored no records in {seconds:.0f} s")
        return stored, seconds, used

    def add_transfer(self, load: str, records: int, seconds: float, used: float) -> None:
        self.add(f"{load} CPU s/GiB", used / (records * RECORD_BYTES / GIB))
        self.add(f"{load} MB/s", records * RECORD_BYTES / 1e6 / seconds)

    def drop(self, topic: str) -> None:
        super().drop(topic)
        # The writeback and the discards of a deleted topic would slow the next broker's fsyncs.
        os.sync()

    def run_paced(self, load: str, seconds: float = PACED_SECONDS) -> None:
        before, began = self.cpu_seconds(), time.monotonic()
        waits = clients.paced(self.address, self.current_topic, 2, PACED_RATE, seconds * self.scale, RECORD_BYTES)
        self.add(f"{load} p50 ms", percentile(waits, 50))
        self.add(f"{load} p99 ms", percentile(waits, 99))
        self.add(f"{load} CPU %", 100 * (self.cpu_seconds() - before) / (time.monotonic() - began))

    def spread(self) -> None:
        self.add_transfer("spread", *self.run_producers(4, 100_000, RECORD_BYTES, SPREAD))

    def latency(self) -> None:
        self.run_paced("latency")

    def sustained(self) -> None:
        self.run_paced("sustained", SUSTAINED_SECONDS)

    def mixed(self) -> None:
        topic, rate, seconds = self.topic(1), BULK_BYTES_PER_SECOND // BULK_RECORD_BYTES, SUSTAINED_SECONDS * self.scale
        records = max(1, int(rate * seconds))
        bulk = clients.performance(self.address, topic, records, LARGE_BATCHES, "-P", "-s", BULK_RECORD_BYTES, "-a", -1, "-r", rate)
        recycle_pages(self.directory, records * BULK_RECORD_BYTES)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            began, paced = time.monotonic(), pool.submit(self.run_paced, "mixed", SUSTAINED_SECONDS)
            clients.run(bulk)
            self.add("mixed bulk MB/s", records * BULK_RECORD_BYTES / 1e6 / (time.monotonic() - began))
            paced.result()
        self.drop(topic)

    def run_compressed(self, codec: str) -> None:
        """Produces JSON with the Java client's default batches. Both brokers decompress them to validate their records."""
        file, records = self.directory / "records.json", max(1, int(1_000_000 * self.scale))
        size = payloads.write_json(file)
        recycle_pages(self.directory, int(records * size) // 2)
        before = self.cpu_seconds()
        perf("ProducerPerformance", "--topic", self.current_topic, "--num-records", records, "--payload-file", file, "--throughput", -1,
             "--producer-props", f"bootstrap.servers={self.address}", "acks=all", f"compression.type={codec}",
             pattern=r"(\d+) records sent")
        self.add(f"{codec} CPU s/GiB", (self.cpu_seconds() - before) / (records * size / GIB))

    def lz4(self) -> None:
        self.run_compressed("lz4")

    def zstd(self) -> None:
        self.run_compressed("zstd")

    def counts(self) -> None:
        """Counts what one request at a time costs all nodes together."""
        with counted(self.pids) as counts:
            requests, _, _ = self.run_producers(1, 10_000, 100, ONE_PER_REQUEST)
        for name, count in counts.items():
            self.add(f"{name} per request", count / requests)

    def request(self) -> None:
        requests, seconds, used = self.run_producers(1, 20_000, 100, ONE_PER_REQUEST)
        self.add("request CPU us", used / requests * 1e6)
        self.add("request requests/s", requests / seconds)
        self.add("request us", seconds / requests * 1e6)

    def batches(self) -> None:
        self.add_transfer("batches", *self.run_producers(1, 1_500_000, RECORD_BYTES, LARGE_BATCHES))

    def fetch(self) -> None:
        """Consumes what `batches` wrote, in a new consumer group."""
        records = self.stored_records()
        command = clients.performance(self.address, self.current_topic, records, ["auto.offset.reset=earliest"], "-G", uuid.uuid4().hex)
        before, began = self.cpu_seconds(), time.monotonic()
        clients.run(command)
        self.add_transfer("fetch", records, time.monotonic() - began, self.cpu_seconds() - before)

    def replicated(self) -> None:
        self.run_paced("replicated")
