"""What a share consumer or an admin client observes, beside Apache Kafka.

`share_parity.txt` holds Kafka's observations. To record them again: UPDATE=1 ci/lane clients -m long -k test_share_parity
"""

import contextlib
import os
import pathlib

import confluent_kafka as kafka
import pytest

from support import wire
from support.kafka.broker import Broker
from support.node import Node, eventually, steady_port
from support.secured_node import KAFKA_VERSION
from system.queues.member import RELEASE, Member
from system.queues.target import GROUP_RESOURCE, Target

RECORDED = pathlib.Path(__file__).with_name("share_parity.txt")
SETTINGS = {"group.share.record.lock.duration.ms": 40_000, "group.share.max.delivery.count.limit": 10, "offsets.topic.num.partitions": 1}
OWN_CONFIGS = ("share.retry.", "share.routing.", "share.ordering", "share.delivery.delay", "share.delivery.time", "share.queue.",
               "streams.task.offset.interval.ms")


def shrinking(target):
    """Releases the first twelve deliveries of 100 records."""
    for limit, per_batch in (3, 100), (5, 100), (10, 100), (5, 10):
        name = f"shrink-{limit}-{per_batch}"
        target.create_queue(name, {"share.delivery.count.limit": str(limit)})
        target.produce(name, [None] * 100, per_batch)
        member = Member(target.port, name, name)
        runs, seen = eventually("a delivery", member.fetch), []
        for _ in range(12):
            seen.append(f"{runs[0][1]}-{runs[-1][2]}#{'/'.join(map(str, dict.fromkeys(run[3] for run in runs)))}")
            # Kafka applies a release after the fetch that carries it has chosen its records.
            member.fetch(runs, RELEASE, max_records=0)
            runs = member.fetch(max_wait_ms=10_000)
        yield f"limit {limit}, batches of {per_batch}: {' '.join(seen)}"


def isolation(target):
    """Switches to read_committed and back, while the group has a record of an open transaction that is aborted later."""
    target.create_queue("isolation", {})
    producer = kafka.Producer({"bootstrap.servers": target.address, "transactional.id": "isolation"})
    producer.init_transactions()

    def write(end):
        producer.begin_transaction()
        producer.produce("isolation", b"x")
        producer.flush()
        end()

    def switch(level):
        target.configure_group("isolation", {"share.isolation.level": level})
        target.create_topic(f"after-{level}")

    def received_until(offset):
        """Accepts records up to this offset. The odd offsets are markers, which a client does not show."""
        offsets, runs = [], []
        while offset not in offsets:
            runs = eventually("a delivery", member.fetch)
            offsets += [one for _, first, last, _ in runs for one in range(first, last + 1) if one % 2 == 0]
            member.fetch(runs, max_records=0)
        return offsets

    member = Member(target.port, "isolation", "isolation")
    write(lambda: None)
    held = eventually("a delivery", member.fetch)
    yield f"read_uncommitted, open: {held}"
    switch("read_committed")
    yield f"read_committed, released while open: {member.fetch(held, RELEASE)}"
    producer.abort_transaction()
    write(producer.commit_transaction)
    yield f"read_committed, after an abort and a commit: {received_until(2)}"
    switch("read_uncommitted")
    write(producer.abort_transaction)
    yield f"read_uncommitted, after an abort: {received_until(4)}"


def never_read(target):
    def offsets(topics):
        [group] = target.call("DescribeShareGroupOffsets", groups=[{"group_id": "unread", "topics": topics}])["groups"]
        rows = [row for topic in group["topics"] for row in topic["partitions"]]
        return sorted((row["partition_index"], row["start_offset"], row["leader_epoch"], row["lag"]) for row in rows)

    named = [{"topic_name": "unread", "partitions": [0, 1]}]
    target.configure_group("unread")
    target.create_topic("unread", 2)
    yield f"no group: {offsets(None)}, by name {offsets(named)}"
    member = Member(target.port, "unread", "unread")
    yield f"joined: {offsets(None)}, by name {offsets(named)}"
    target.call("Produce", acks=-1, timeout_ms=5000, topic_data=[
        {"topic_id": member.topic_id, "partition_data": [{"index": index, "records": wire.batch(b"x")} for index in (0, 1)]}])
    member.fetch(eventually("a delivery", member.fetch))
    yield f"only partition 0 read: {offsets(None)[1:]}, by name {offsets(named)[1:]}"


def configs(target):
    target.configure_group("configured", {"share.delivery.count.limit": "3"})
    target.create_topic("configured")
    resources = [{"resource_type": GROUP_RESOURCE, "resource_name": "configured", "configuration_keys": None}]
    [result] = target.call("DescribeConfigs", resources=resources, include_synonyms=True)["results"]
    for row in sorted(result["configs"], key=lambda row: row["name"]):
        # Highwater assigns at once, and so reports an assignment interval of 0.
        if not row["name"].startswith(OWN_CONFIGS) and not row["name"].endswith(".assignment.interval.ms"):
            synonyms = [(one["name"], one["value"], one["source"]) for one in row["synonyms"]]
            yield f"{row['name']}={row['value']} source {row['config_source']} type {row['config_type']} {synonyms}"


def observe(broker):
    with contextlib.closing(broker):
        broker.start()
        target = Target(broker.port, broker.process.pid)
        return [f"{part.__name__}: {line}" for part in (shrinking, isolation, never_read, configs) for line in part(target)]


def test_observations_equal_kafkas(binary, tmp_path):
    assert observe(Node(binary, tmp_path / "data", steady_port(), settings=SETTINGS)) == RECORDED.read_text().splitlines()


@pytest.mark.long
def test_the_recorded_observations_are_kafkas(tmp_path):
    lines = observe(Broker(KAFKA_VERSION, tmp_path / "kafka", **SETTINGS))
    if os.environ.get("UPDATE"):
        RECORDED.write_text("".join(f"{line}\n" for line in lines))
    assert lines == RECORDED.read_text().splitlines()
