"""A backup, its restore, a move and the way back, all from three Kafka brokers with a fetch quota, beside transactions of a minute,
a Streams application that purges its repartition topic, and topics that are deleted meanwhile. librdkafka compares the results."""
import concurrent.futures
import contextlib
import itertools
import os
import threading
from collections.abc import Iterator

from confluent_kafka import Consumer, Producer, TopicPartition

from support.cli import Cli
from support.node import eventually
from support.run import say
from system.mirror.rig import Record, Rig, kill, read, require
from system.mirror.streams import Application, succeeds

TRANSACTION_SECONDS = 60
QUOTA_BYTES = 200_000
PARTITIONS = 3
TOPICS = ("input", "output", "sink", "bulk")


@contextlib.contextmanager
def long_transactions(address: str) -> Iterator[None]:
    """Always keeps a transaction open on `sink`, as a Flink job does."""
    stop = threading.Event()

    def work() -> None:
        producer = Producer({"bootstrap.servers": address, "transactional.id": "job", "transaction.timeout.ms": 900_000, "log_level": 0})
        producer.init_transactions(120)
        while not stop.is_set():
            producer.begin_transaction()
            for second in itertools.takewhile(lambda _: not stop.is_set(), range(TRANSACTION_SECONDS)):
                producer.produce("sink", os.urandom(20), str(second), second % PARTITIONS)
                stop.wait(1)
            producer.commit_transaction(120)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        working = pool.submit(work)
        try:
            yield
        finally:
            stop.set()
        working.result()


def fill(address: str, topic: str, megabytes: int) -> None:
    producer = Producer({"bootstrap.servers": address, "enable.idempotence": True, "batch.size": 100_000, "log_level": 0})
    for number in range(megabytes * 100):
        producer.produce(topic, os.urandom(10_000), str(number), number % PARTITIONS)
    require(producer.flush(120) == 0, f"{topic} was not filled")


def consumer(address: str) -> contextlib.closing[Consumer]:
    return contextlib.closing(Consumer({"bootstrap.servers": address, "group.id": "totals", "enable.auto.commit": False, "log_level": 0}))


def committed(address: str) -> dict[tuple[str, int], int]:
    with consumer(address) as group:
        topics = [name for name in group.list_topics(timeout=60).topics if name == "input" or name.endswith("-repartition")]
        rows = group.committed([TopicPartition(topic, index) for topic in topics for index in range(PARTITIONS)], 60) if topics else []
        return {(row.topic, row.partition): row.offset for row in rows if row.offset >= 0}


def require_three_replicas(address: str) -> None:
    with consumer(address) as client:
        topics = client.list_topics(timeout=60).topics
    counts = {topic: len(topics[topic].partitions[0].replicas) for topic in TOPICS}
    require(set(counts.values()) == {3}, f"the topics have these replicas: {counts}")


def require_equal(old: Cli, new: Cli, when: str) -> None:
    for topic in TOPICS:
        require(read(old.bootstrap, topic) == read(new.bootstrap, topic), f"{topic} differs {when}")
    offsets = committed(old.bootstrap), committed(new.bootstrap)
    require(offsets[0] and offsets[0] == offsets[1], f"the group has the offsets {offsets} {when}")


def check_restore(rig: Rig, kafka: str, before: dict[str, list[Record]]) -> int:
    """`before` has the records that were committed when the backup began."""
    cluster = rig.highwater("restored", 3)
    rig.cli(cluster.address).run("restore backup")
    require_three_replicas(cluster.address)
    restored = {topic: read(cluster.address, topic) for topic in TOPICS}
    for topic, records in restored.items():
        ends = {one.partition: one.offset + 1 for one in records}
        require(records == [one for one in read(kafka, topic) if one.offset < ends.get(one.partition, 0)], f"the restored {topic} differs")
        require(records and all(one.offset < ends.get(one.partition, 0) for one in before[topic]), f"the restored {topic} is too short")
    # Each input that the group has consumed must have its result, or still wait in the repartition topic.
    offsets = committed(cluster.address)
    (repartition,) = {topic for topic, _ in offsets} - {"input"}
    waiting = read(cluster.address, repartition, {index: offset for (topic, index), offset in offsets.items() if topic == repartition})
    consumed = [one.value for one in restored["input"] if one.offset < offsets.get(("input", one.partition), 0)]
    results = [one.key for one in restored["output"] + waiting]
    require(consumed and all(results.count(key) >= consumed.count(key) for key in set(consumed)), "the group is ahead of its output")
    cluster.close()
    return sum(map(len, restored.values()))


def run(rig: Rig) -> dict[str, object]:
    application, brokers = Application(rig), rig.kafka(3)
    cluster = rig.highwater("highwater", 3, default_replication_factor=1)
    old, new = rig.cli(",".join(broker.address for broker in brokers)), rig.cli(cluster.address)
    link = f"--source {old.bootstrap}"
    for topic in *TOPICS, "scratch":
        create = f"topics create {topic} --partitions {PARTITIONS} --timeout 60"
        eventually("Kafka has three brokers", lambda create=create: succeeds(old, create))
    for topic in "bulk", "scratch":
        fill(old.bootstrap, topic, 15)
    # The backup and the copier share it.
    old.run(f"quotas set --client-id highwater consumer_byte_rate={QUOTA_BYTES} --timeout 60")
    before: dict[str, list[Record]] = {}

    def back_up_and_mirror() -> None:
        before.update({topic: read(old.bootstrap, topic) for topic in TOPICS})
        command = [rig.binary, "backup", "create", "backup", "-b", old.bootstrap]
        copier, backup = rig.copier(new, f"run {link}"), rig.spawn("backup", command)
        log = rig.directory / "backup.log"
        eventually("the backup has a checkpoint", lambda: list(rig.directory.glob("backup/checkpoints/*-" + "?" * 16)), 180)
        kill(backup)
        backup = rig.spawn("backup", command)
        eventually("the backup resumes", lambda: "copied" in log.read_text().partition("resuming")[2], 180)
        old.run("topics delete scratch --timeout 60")
        require(backup.wait(600) == 0, f"the backup has failed: {log.read_text()}")
        say(log.read_text())
        require("scratch was deleted" in log.read_text() and "may lack" not in log.read_text(), "the backup has other warnings")
        eventually("the copier copies the group", lambda: committed(new.bootstrap), 400, pause=2)
        require(copier.poll() is None, "the copier has exited")

    with long_transactions(old.bootstrap):
        application.stop(application.run(old.bootstrap, "state-1", back_up_and_mirror), old)
    restored = check_restore(rig, old.bootstrap, before)
    # A mirror outlives its source, so the operator decides.
    new.run("topics delete scratch --timeout 60")
    eventually("the promotion", lambda: succeeds(new, f"mirror promote {link} --quiet-period 2s"), 180)
    require_three_replicas(new.bootstrap)
    require_equal(old, new, "after the move")

    def await_transaction() -> None:
        count, copier = len(read(old.bootstrap, "sink")), rig.copier(new, f"back {link}")
        eventually("a long transaction is copied back", lambda: len(read(old.bootstrap, "sink")) > count, 300, pause=2)
        require(copier.poll() is None, "the copier of the way back has exited")
        kill(copier)

    with long_transactions(new.bootstrap):
        application.stop(application.run(new.bootstrap, "state-2", await_transaction), new)
    eventually("the way back", lambda: succeeds(new, f"mirror back {link} --finish --quiet-period 2s"), 180)
    require_equal(old, new, "after the way back")
    application.run(old.bootstrap, "state-1", lambda: None)
    return {"production_results": application.check_results(old.bootstrap), "production_restored": restored}
