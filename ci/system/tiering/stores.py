"""Three nodes keep their history in an object store while brokers and the store fail. Real clients must read every record back."""
import concurrent.futures
import functools
import pathlib
import shutil
import signal
import subprocess
import time
from collections.abc import Callable
from typing import Any

from confluent_kafka import TopicPartition

from support import kafka
from support.azurite import Azurite
from support.cluster import Cluster, Member
from support.node import eventually
from support.object_store import Object, ObjectStore
from support.run import say
from system.tiering import clients, nodes
from system.tiering.clients import Record, Writer
from system.tiering.nodes import MIB, local_segments, metric, require

# More than one part of a multipart upload, which has 8 MiB.
SEGMENT_BYTES = 9 * MIB
# Leaders must move only when the scenario moves them.
SETTINGS = {"auto.leader.rebalance.enable": "false", "remote.log.sweep.interval.ms": "2000", "min.insync.replicas": "2",
            "remote.log.delete.delay.ms": "0",
            "transaction.state.log.num.partitions": "3"}

Partition = tuple[str, int]


def wait(what: str, condition: Callable[[], object]) -> None:
    eventually(what, condition, 120, 0.25)


def reports_outage(node: Member) -> bool:
    words = ("remote_store_failed", 'operation="upload"', 'cause="unavailable"', "Connection refused")
    is_logged = any(all(word in line for word in words) for line in node.said().splitlines())
    return is_logged and metric(node, "highwater_remote_errors_total", operation="upload", cause="unavailable") > 0


class Scenario:
    def __init__(self, binary: pathlib.Path, store: ObjectStore, cluster: Cluster, writers: list[Writer]) -> None:
        self.binary, self.store, self.cluster, self.writers = binary, store, cluster, writers
        self.nodes: list[Member] = list(cluster.nodes.values())
        self.partitions = [(writer.topic, partition) for writer in writers for partition in range(writer.partitions)]
        self.figures: dict[str, object] = {}

    def cli(self, *words: object) -> Any:
        return nodes.cli(self.binary, ",".join(node.address for node in self.nodes if node.is_up()), *words)

    def describe(self) -> dict[Partition, Any]:
        return {(writer.topic, row["partition"]): row for writer in self.writers
                for row in self.cli("topics", "describe", writer.topic)["partitions"]}

    def leader(self, partition: Partition) -> Member:
        leader: Member = self.cluster.nodes[self.describe()[partition]["leader"]]
        return leader

    def active_segments(self) -> dict[Partition, int]:
        """Returns the base offset of each leader's active segment. Nothing from there on is uploaded."""
        return {partition: local_segments(self.cluster.nodes[row["leader"]].data, *partition)[-1]
                for partition, row in self.describe().items()}

    def wait_until_remote(self, offsets: dict[Partition, int]) -> None:
        """Waits until no running node has the record at these offsets on its disk."""
        wait(f"all replicas have deleted the offsets {offsets}", lambda: all(
            min(local_segments(node.data, *partition), default=0) > offset
            for node in self.nodes if node.is_up() for partition, offset in offsets.items()))

    def wait_until_in_sync(self) -> None:
        wait("all ISRs are complete", lambda: all(len(row["in_sync"]) == len(self.nodes) for row in self.describe().values()))

    def create_topics(self) -> None:
        for node in self.nodes:
            node.says("remote_store_ready")
        for writer in self.writers:
            self.cli("topics", "create", writer.topic, "--partitions", writer.partitions, "-c", "remote.storage.enable=true",
                     "-c", f"segment.bytes={SEGMENT_BYTES}", "-c", "local.retention.bytes=1")

    def kill_leader(self, topic: str) -> None:
        """Kills a leader during an upload. The store is paused until then, so it receives that request late."""
        victim = self.leader((topic, 0))
        say(f"killing node {victim.number} while it uploads {topic}-0")
        self.store.send_signal(signal.SIGSTOP)
        active = local_segments(victim.data, topic, 0)[-1]
        wait("the leader seals a segment that it cannot upload", lambda: local_segments(victim.data, topic, 0)[-1] > active
             and metric(victim, "highwater_partition_upload_lag_bytes", topic=topic, partition="0"))
        victim.kill()
        self.store.send_signal(signal.SIGCONT)
        self.wait_until_remote({(topic, 0): active})
        victim.start()
        self.wait_until_in_sync()

    def kill_store(self) -> None:
        say("killing the store")
        self.store.interrupt()
        active, writer = self.active_segments(), self.writers[0]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            # Nothing has read the history yet, so no node has it in its cache.
            reading = pool.submit(clients.read, self.cluster.address, writer, len(writer.expected[0]))
            try:
                self.check_outage(active)
                require(not reading.done(), "a consumer of the history ended while the store was down")
            finally:
                self.store.start()
            for records, expected in zip(reading.result(), writer.expected, strict=True):
                clients.compare("the consumer that waited for the store", [record.number for record in records], expected[:len(records)])
        self.wait_until_remote(active)
        wait("the uploads have caught up", lambda: all(
            len(local_segments(node.data, *partition)) <= 2 for node in self.nodes for partition in self.partitions))

    def check_outage(self, active: dict[Partition, int]) -> None:
        wait("every replica gets two more segments", lambda: all(
            sum(base > offset for base in local_segments(node.data, *partition)) >= 2
            for node in self.nodes for partition, offset in active.items()))
        for partition, row in self.describe().items():
            leader = self.cluster.nodes[row["leader"]]
            require(all(local_segments(node.data, *partition)[0] <= active[partition] for node in self.nodes),
                    f"a replica of {partition} deleted a segment that is not uploaded")
            require(row["upload_lag"] > SEGMENT_BYTES, f"topics describe shows too little upload lag: {row}")
            wait(f"the metrics and the log of node {leader.number} show why uploads fail", functools.partial(reports_outage, leader))
            require("object_store::" not in leader.said(), f"node {leader.number} logs every retry of its S3 client")

    def replace_disk(self) -> None:
        """A node with an empty disk must rejoin the ISRs without the history, and then lead."""
        preferred = (clients.Transactional.topic, 0)
        victim = self.cluster.nodes[self.describe()[preferred]["replicas"][0]]
        say(f"replacing the disk of node {victim.number}")
        victim.kill()
        shutil.rmtree(victim.data)
        wait("the node has left all ISRs", lambda: all(victim.number not in row["in_sync"] for row in self.describe().values()))
        logged, sent, began = len(victim.said()), self.store.sent_bytes(), time.monotonic()
        victim.start()
        self.wait_until_in_sync()
        seconds, downloaded = time.monotonic() - began, self.store.sent_bytes() - sent
        copied = sum(file.stat().st_size for topic, number in self.partitions for file in victim.data.glob(f"{topic}-{number}/*.log"))
        history = sum(row["remote_bytes"] for row in self.describe().values())
        for topic, number in self.partitions:
            require(any("log_restarted_at_remote_end" in line and f"{topic}-{number}" in line
                        for line in victim.said()[logged:].splitlines()), f"the new replica of {topic}-{number} did not skip the history")
        require(0 < downloaded < MIB, f"the store sent {downloaded} bytes for the new replicas, which need only indexes")
        require(copied < history / 3, f"the new replicas have {copied} bytes, and the history has {history}")
        self.figures |= {"rebuild_seconds": f"{seconds:.1f}", "rebuild_copied_mib": copied // MIB, "rebuild_history_mib": history // MIB}
        # As leaders, the rebuilt replicas must continue the producers' sequences, the open transactions and the uploads.
        self.cli("topics", "elect", "--all")
        wait("the rebuilt node leads", lambda: self.describe()[preferred]["leader"] == victim.number)
        self.wait_until_remote(self.active_segments())

    def upload_everything(self) -> None:
        for writer in self.writers:
            nodes.upload_active_segments(self.binary, self.cluster.address, writer.topic)
        # A transaction's markers may still be on their way, so the ends are read again each time.
        wait("no replica has a record on its disk", lambda: not any(
            nodes.has_records(node.data, *partition, row["end"]) for partition, row in self.describe().items() for node in self.nodes))
        remote = sum(row["remote_bytes"] for row in self.describe().values())
        require(remote == sum(metric(node, "highwater_partition_remote_bytes") for node in self.nodes),
                "topics describe and the metrics disagree about the remote bytes")
        # The indexes are far smaller than an orphan.
        wait("the bucket has the listed bytes and no orphan", lambda: 0 < sum(entry.size for entry in self.store.objects()) - remote < MIB)
        objects = self.store.objects()
        multipart = sum(entry.is_multipart for entry in objects)
        require(0 < multipart < len(objects), f"{multipart} of {len(objects)} uploads were multipart, but both kinds must occur")
        self.figures |= {"objects": len(objects), "multipart": multipart, "remote_mib": remote // MIB}

    def fetched_bytes(self) -> float:
        return sum(metric(node, "highwater_remote_fetched_bytes_total") for node in self.nodes)

    def check_records(self, writer: Writer) -> None:
        say(f"reading {writer.topic} from the store")
        address, before = self.cluster.address, self.fetched_bytes()
        for partition, records in enumerate(clients.read(address, writer)):
            name, expected = f"{writer.topic}-{partition}", writer.expected[partition]
            clients.compare(f"{name} with librdkafka", [record.number for record in records], expected)
            clients.compare(f"{name} with Java", clients.read_with_java(address, writer, partition), expected)
            # A search by time also finds aborted records, which the consumer has not seen.
            if not isinstance(writer, clients.Transactional):
                self.check_offsets(writer.topic, partition, records)
        fetched, size = self.fetched_bytes() - before, sum(map(len, writer.expected)) * clients.RECORD_BYTES
        require(fetched >= 2 * size > 0, f"two consumers read {size} bytes each, but only {fetched} came from the store")

    def check_offsets(self, topic: str, partition: int, records: list[Record]) -> None:
        """Checks ListOffsets by time with both clients, and with the sentinels of KIP-405."""
        def first_at(timestamp: int) -> int:
            return next(record.offset for record in records if record.timestamp >= timestamp)

        with clients.consumer(self.cluster.address) as client:
            for record in records[::len(records) // 20]:
                found = client.offsets_for_times([TopicPartition(topic, partition, record.timestamp)], 60)[0].offset
                require(found == first_at(record.timestamp), f"{topic}-{partition}: librdkafka got offset {found} for the time of {record}")
        middle, last = records[len(records) // 2].timestamp, records[-1].offset
        for when, offset in {middle: first_at(middle), "earliest": 0, "earliest-local": last + 1, "latest-tiered": last}.items():
            line = kafka.tool(clients.JAVA, "get-offsets", "--bootstrap-server", self.cluster.address,
                              "--topic-partitions", f"{topic}:{partition}", "--time", when).strip()
            require(line == f"{topic}:{partition}:{offset}", f"Java got {line!r} for the time {when}, not offset {offset}")

    def delete(self, topic: str, kept: set[Object]) -> None:
        self.cli("topics", "delete", topic)
        wait(f"the objects of {topic} are deleted", lambda: set(self.store.objects()) <= kept)
        require(set(self.store.objects()) == kept, f"deleting {topic} deleted objects that are not its own")

    def restore(self, writer: Writer) -> None:
        """Restores a topic, reads it and extends it. Deleting it must remove only the objects that this cluster has added."""
        say(f"restoring {writer.topic} into a new cluster")
        source = set(self.store.objects())
        self.cli("topics", "restore", writer.topic, "--server-config", self.nodes[0].data.with_suffix(".properties"))
        wait("the source has the reader's marker", lambda: any("/markers/reader." in entry.key for entry in self.store.list_all()))
        self.check_records(writer)
        self.cli("perf", "produce", writer.topic, "--rate", 1000, "--warmup", "0s", "--duration", "1s")
        wait("the new cluster uploads the new records", lambda: set(self.store.objects()) > source)
        self.delete(writer.topic, source)


def check_wrong_credentials(binary: pathlib.Path, directory: pathlib.Path, store: ObjectStore) -> None:
    secret = "NotTheSecret"
    with nodes.cluster(binary, directory, 1, store.settings() | {"remote.log.storage.secret.access.key": secret}) as cluster:
        node = cluster.nodes[1]
        node.says("remote_store_failed", '"denied"', store.wrong_key_code)
        require(metric(node, "highwater_remote_errors_total", cause="denied"), "the metrics do not show the wrong credentials")
        require("remote_store_ready" not in node.said(), "a node with wrong credentials reports that the store is ready")
        require(secret not in node.said(), "the node has logged its secret key")


def check_archive(binary: pathlib.Path, directory: pathlib.Path, store: Azurite) -> None:
    """Health must name an archived object's cause, and the consumer must get its records once it is rehydrated."""
    with nodes.cluster(binary, directory, 1, store.settings()) as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        writer = clients.Idempotent(cluster.address)
        scenario = Scenario(binary, store, cluster, [writer])
        scenario.create_topics()
        with clients.writing([writer]):
            scenario.wait_until_remote(dict.fromkeys(scenario.partitions, 0))

        def health() -> subprocess.CompletedProcess[bytes]:
            return subprocess.run(nodes.command(binary, cluster.address, "cluster", "health"), capture_output=True, timeout=120)

        key = store.objects()[0].key
        store.set_tier(key, "Archive")
        reading = pool.submit(clients.read, cluster.address, writer)
        wait("health fails with the cause", lambda: (done := health()).returncode and b"archived" in done.stdout)
        store.set_tier(key, "Hot")
        for records, expected in zip(reading.result(), writer.expected, strict=True):
            clients.compare("the consumer of an archived object", [record.number for record in records], expected)
        wait("health passes", lambda: not health().returncode)


def run(binary: pathlib.Path, directory: pathlib.Path, server: type[ObjectStore]) -> dict[str, object]:
    with server(directory / "store") as store:
        check_wrong_credentials(binary, directory / "denied", store)
        with nodes.cluster(binary, directory / "old", 3, store.settings() | SETTINGS) as cluster:
            writers: list[Writer] = [kind(cluster.address) for kind in (clients.Idempotent, clients.Transactional, clients.Java)]
            old = Scenario(binary, store, cluster, writers)
            old.create_topics()
            with clients.writing(writers):
                old.wait_until_remote(dict.fromkeys(old.partitions, 0))
                for writer in writers:
                    old.kill_leader(writer.topic)
                old.kill_store()
                old.replace_disk()
            old.upload_everything()
            for writer in writers:
                old.check_records(writer)
            cluster.kill()
            with nodes.cluster(binary, directory / "new", 3, store.settings() | SETTINGS) as second:
                new = Scenario(binary, store, second, writers)
                for writer in writers[1:]:
                    new.restore(writer)
            # As the docs say once a reader is gone.
            for marker in (entry for entry in store.list_all() if "/markers/reader." in entry.key):
                store.delete(marker.key)
            cluster.start()
            for writer in writers:
                old.delete(writer.topic, {entry for entry in store.objects() if f"/{writer.topic}." not in entry.key})
        require(not store.objects(), f"all topics are deleted, but the bucket has {store.objects()}")
        if isinstance(store, Azurite):
            check_archive(binary, directory / "archive", store)
    return {"records": sum(len(numbers) for writer in writers for numbers in writer.expected), **old.figures}
