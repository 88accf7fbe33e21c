"""Share groups with librdkafka, on the read paths that the core's tests do not have: compressed, transactional and tiered batches."""

import os
import subprocess
import time

import pytest
from confluent_kafka import ShareConsumer

from support.node import eventually
from system.clients import librdkafka as kafka

TRANSACTIONS, RECORDS = 8, 400


@pytest.fixture(scope="module")
def settings(tmp_path_factory):
    return {
        "remote.log.storage.url": f"file://{tmp_path_factory.mktemp('store')}",
        "remote.log.manager.task.interval.ms": 100,
        "log.retention.check.interval.ms": 100,
    }


@pytest.fixture(scope="module")
def committed(node):
    """Writes transactions to `history`, aborts every third, and waits until the oldest are only in the object store."""
    kafka.create(node, "history", remote_storage_enable="true", local_retention_bytes="1", segment_bytes=str(1 << 20))
    producer, keys = kafka.producer(node, transactional_id="history", compression_type="lz4"), []
    producer.init_transactions(30)
    for transaction in range(TRANSACTIONS):
        producer.begin_transaction()
        written = [f"{('even', 'odd')[number % 2]}.{transaction}.{number}" for number in range(RECORDS)]
        for key in written:
            producer.produce("history", key=key, value=os.urandom(1000))
        producer.flush(30)
        if transaction % 3 == 1:
            producer.abort_transaction(30)
        else:
            producer.commit_transaction(30)
            keys += written
    eventually("the first segment is deleted locally", lambda: not (node.data / "history-0" / f"{0:020}.log").exists())
    return keys


@pytest.mark.parametrize(("group", "patterns"), [("all", ""), ("odd", "odd.#")])
def test_a_group_gets_its_committed_records_from_both_tiers(binary, node, committed, group, patterns):
    configs = ["share.auto.offset.reset=earliest", "share.isolation.level=read_committed", f"share.routing.patterns={patterns}"]
    subprocess.run([binary, "configs", "set", "group", group, *configs], env={"HIGHWATER_BOOTSTRAP": node.address}, check=True)
    expected, received = [key for key in committed if not patterns or key.startswith("odd")], []
    consumer, deadline = ShareConsumer({"bootstrap.servers": node.address, "group.id": group}), time.monotonic() + 60
    consumer.subscribe(["history"])
    while len(received) < len(expected) and time.monotonic() < deadline:
        received += [record.key().decode() for record in consumer.poll(0.2)]
    consumer.close()
    assert received == expected
