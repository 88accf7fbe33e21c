"""Three nodes under transactional load are backed up to S3, destroyed, and restored to two cuts."""
import concurrent.futures
import itertools
import shutil
import threading
from typing import Any

from confluent_kafka import Consumer, Producer, TopicPartition

from support.minio import Minio
from support.node import eventually
from system.mirror.rig import Record, Rig, read, require

TOPICS = ("input", "output", "table")
WORKERS = 2
LOCATION = "s3://history/backup --store-config store.properties"


def work(address: str, worker: int, commits: list[int], stop: threading.Event) -> None:
    """Commits one output for each record of its input partition, with that record's offset. Every third transaction aborts."""
    settings = {"bootstrap.servers": address, "log_level": 0}
    feeder, producer = Producer(settings | {"enable.idempotence": True}), Producer(settings | {"transactional.id": f"worker-{worker}"})
    group = Consumer(settings | {"group.id": "workers"})
    producer.init_transactions(60)
    for attempt in itertools.takewhile(lambda _: not stop.is_set(), itertools.count()):
        feeder.produce("input", b"x" * 500, partition=worker)
        feeder.flush(60)
        producer.begin_transaction()
        producer.produce("output", str(attempt), f"{worker}:{commits[worker]}", headers={"worker": str(worker)})
        producer.produce("table", str(attempt) if attempt % 5 else None, f"{worker}:{attempt % 11}")
        producer.flush(60)
        producer.send_offsets_to_transaction([TopicPartition("input", worker, commits[worker] + 1)], group.consumer_group_metadata(), 60)
        if attempt % 3:
            producer.commit_transaction(60)
            commits[worker] += 1
        else:
            producer.abort_transaction(60)
    group.close()


def check(address: str, cut: dict[str, Any], original: dict[str, list[Record]]) -> int:
    restored = {topic: read(address, topic) for topic in TOPICS}
    consumer = Consumer({"bootstrap.servers": address, "group.id": "workers", "log_level": 0})
    excludes = any(row["excluded"] for row in cut["partitions"])
    for row in cut["partitions"]:
        topic, partition = row["topic"], row["partition"]
        start, end = consumer.get_watermark_offsets(TopicPartition(topic, partition), 60)
        # Each transaction that is open at the cut gets an abort marker. One that was committed just after the cut has its marker replaced.
        is_open = topic != "input" and row["stable"] < row["end"]
        markers = range(0 if excludes else 1, WORKERS + 1) if is_open else range(1)
        require(start == row["start"] and end - row["end"] in markers, f"{row} was restored as {start} to {end}")
        wanted = [one for one in original[topic] if one.partition == partition and start <= one.offset < row["end"]]
        found = [one for one in restored[topic] if one.partition == partition]
        missing = [one for one in wanted if one not in found]
        require(all(one in wanted for one in found), f"{row} has records that were never committed")
        # Such a cut also leaves out the latest input, which is in no transaction.
        limit = row["end"] - row["stable"] if topic == "input" and excludes else end - row["end"] + row["excluded"]
        require(len(missing) <= limit and all(one.offset >= row["stable"] for one in missing), f"{row} lacks {missing}")
    keys = {record.key.decode() for record in restored["output"]}
    require(len(cut["offsets"]) == WORKERS, f"the cut has the offsets {cut['offsets']}")
    for row in cut["offsets"]:
        offset = consumer.committed([TopicPartition("input", row["partition"])], 60)[0].offset
        require(offset == row["offset"], f"{row} was restored as {offset}")
        require({f"{row['partition']}:{number}" for number in range(offset)} <= keys, f"{row} is ahead of its output")
    consumer.close()
    return sum(map(len, restored.values()))


def run(rig: Rig) -> dict[str, object]:
    store = rig.enter_context(Minio(rig.directory / "minio"))
    (rig.directory / "store.properties").write_text("".join(f"{key}={value}\n" for key, value in store.settings().items()))
    cluster = rig.highwater("original", 3)
    cli, commits, stop = rig.cli(cluster.address), [0] * WORKERS, threading.Event()
    for topic in TOPICS:
        cli.run(f"topics create {topic} --partitions {WORKERS} -c cleanup.policy={'compact' if topic == 'table' else 'delete'}")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        workers = [pool.submit(work, cluster.address, worker, commits, stop) for worker in range(WORKERS)]
        try:
            for number in range(3):
                wanted = min(commits) + 20
                eventually("more transactions commit", lambda wanted=wanted: min(commits) >= wanted, 120)
                if number == 0:
                    cli.run("topics delete-records input --before 5")
                elif number == 2:
                    cluster.nodes[1].kill()
                cli.run(f"backup create {LOCATION} --timeout 60")
        finally:
            stop.set()
        for worker in workers:
            worker.result()
    original = {topic: read(cluster.address, topic) for topic in TOPICS}
    cluster.kill()
    shutil.rmtree(rig.directory / "original")
    cli.run(f"backup verify {LOCATION}")
    figures: dict[str, object] = {}
    for number in 1, 3:
        if number == 3:
            require(cli.json(f"backup expire {LOCATION} --older-than 1ms")[0]["cuts"] == [1, 2], "the older cuts did not expire")
        cluster = rig.highwater(f"restored-{number}", 3)
        cli = rig.cli(cluster.address)
        cli.run(f"restore {LOCATION} --cut {number} --timeout 60")
        figures[f"cut_{number}_records"] = check(cluster.address, cli.json(f"backup describe {LOCATION} --cut {number}")[0], original)
        require("compact" in cli.run("configs show topic table"), "the configs were not restored")
        cluster.close()
    return figures
