"""`highwater cluster health` finds the logs that went back in time without the metadata."""
import json
import shutil
import subprocess
import time

import pytest
from confluent_kafka import Consumer, TopicPartition

from support.cluster import Cluster
from support.node import Node, eventually, steady_port
from system.clients.librdkafka import commit, consume, create, produce, producer

pytestmark = pytest.mark.long


def run(node, *words):
    command = [node.binary, *words, "-b", node.address, "-o", "json"]
    return subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)


def health(node):
    reports = []

    def is_complete():
        reports.append(json.loads(run(node, "cluster", "health").stdout))
        return not reports[-1]["incomplete_checks"]

    eventually("all checks are complete", is_complete)
    return reports[-1]


def stale_epochs(node):
    """Returns the groups of which the check warns, because nothing but their committed epoch suggests a loss."""
    findings = [finding for diagnosis in health(node)["diagnoses"] for finding in diagnosis["findings"]]
    return [finding["subject"] for finding in findings if finding["kind"] == "stale_group_epoch"]


def replace(directory, backup):
    shutil.rmtree(directory)
    backup.rename(directory)
    # A snapshot of the whole volume would not have the later commit points either.
    shutil.rmtree(directory.parent / "highwater.held")


def test_a_rolled_back_transaction_log_fails_the_check_until_its_producers_are_fenced(binary, tmp_path):
    node = Node(binary, tmp_path / "node", steady_port(), settings={"transaction.state.log.num.partitions": 1})
    log = node.data / "__transaction_state-0"

    def write(value):
        client = producer(node, transactional_id="app")
        client.init_transactions(30)
        client.begin_transaction()
        client.produce("t", value, partition=0)
        assert client.flush(30) == 0
        return client

    try:
        create(node.start(), "t")
        write("old").commit_transaction(30)
        # The restored coordinator has an open transaction in the partition too, but one of an earlier epoch.
        write("aborted")
        node.stop()
        shutil.copytree(log, tmp_path / "backup")
        node.start()
        write("open")
        assert health(node)["healthy"]
        node.stop()
        replace(log, tmp_path / "backup")
        found = health(node.start())
        assert not found["healthy"] and found["rolled_back_producers"] == ["app"]
        [hanging] = found["hanging_transactions"]
        assert "hanging transaction" in run(node, "transactions", "fence", "app").stderr
        run(node, "transactions", "abort", "-t", "t", "-p", "0", "--start-offset", hanging.removeprefix("t-0:")).check_returncode()
        assert not health(node)["healthy"]
        run(node, "transactions", "fence", "app").check_returncode()
        assert health(node)["healthy"]
        write("new").commit_transaction(30)
        assert [record.value() for record in consume(node, "t", 2)] == [b"old", b"new"]
    finally:
        node.close()


def test_a_share_group_and_a_stray_directory_show_that_the_leader_lacks_records(binary, tmp_path):
    node = Node(binary, tmp_path / "node", steady_port())
    log = node.data / "t-0"

    def commit_point():
        mark = log / "highwater.committed"
        return mark.exists() and int.from_bytes(mark.read_bytes()[4:])

    try:
        create(node.start(), "t")
        for end, name in enumerate(["shared", "lost"], 1):
            produce(node, "t", [name])
            eventually("it is known to be committed", lambda end=end: commit_point() == end)
            run(node, "groups", "reset", "workers", "--share", "-t", "t", "--to", "end").check_returncode()
            node.stop()
            shutil.copytree(log, node.data / f"t-0.{name}-stray")
            if name == "lost":
                replace(log, shutil.copytree(node.data / "t-0.shared-stray", tmp_path / "backup"))
            node.start()
        assert health(node)["groups_beyond_log_end"] == ["workers:t-0"]
        # A directory that has lost its records still knows that they were committed.
        shutil.copytree(node.data / "t-0.lost-stray", tmp_path / "damaged", ignore=shutil.ignore_patterns("*.log"))
        node.stop()
        (tmp_path / "damaged").rename(node.data / "t-0-damaged")
        node.start()
        eventually("health names it", lambda: "t-0-damaged@1" in health(node)["unrecovered_replicas"])
        produce(node, "t", ["other", "more"])
        eventually("health fails", lambda: health(node)["unrecovered_replicas"] == ["t-0.lost-stray@1"])
        shutil.rmtree(node.data / "t-0.lost-stray")
        eventually("health passes", lambda: health(node)["healthy"])
    finally:
        node.close()


def test_a_share_group_is_beyond_the_log_end_although_a_delayed_record_holds_its_start_offset(nodes, tmp_path):
    node = nodes(num_partitions=1)
    create(node, "t")
    run(node, "groups", "reset", "workers", "--share", "-t", "t", "--to", "start").check_returncode()
    run(node, "configs", "set", "group", "workers", "share.delivery.time.header=at").check_returncode()
    client = producer(node)
    client.produce("t", "delayed", headers={"at": str(int(time.time() + 3600) * 1000)})
    assert client.flush(30) == 0
    node.stop()
    shutil.copytree(node.data / "t-0", tmp_path / "backup")
    produce(node.start(), "t", ["lost"])
    assert "lost" in run(node, "consume", "t", "--share", "workers", "-f", "-n", "1").stdout
    node.stop()
    replace(node.data / "t-0", tmp_path / "backup")
    node.start()
    eventually("health fails", lambda: health(node)["groups_beyond_log_end"] == ["workers:t-0"])


def test_a_committed_leader_epoch_shows_a_rollback_after_the_log_has_grown_back(nodes, tmp_path):
    node = nodes(num_partitions=1)
    create(node, "t")
    produce(node, "t", ["shared"])
    node.stop()
    shutil.copytree(node.data / "t-0", tmp_path / "backup")
    produce(node.start(), "t", ["lost"])
    last = consume(node, "t", 2)[-1]
    client = Consumer({"bootstrap.servers": node.address, "group.id": "g"})
    client.commit(offsets=[TopicPartition("t", 0, 2, leader_epoch=last.leader_epoch())], asynchronous=False)
    client.close()
    assert health(node)["healthy"]
    node.stop()
    replace(node.data / "t-0", tmp_path / "backup")
    produce(node.start(), "t", ["new", "more"])
    assert stale_epochs(node) == ["g:t-0"] and health(node)["healthy"]
    run(node, "groups", "reset", "g", "-t", "t", "--to", "1").check_returncode()
    assert not stale_epochs(node)
    client = Consumer({"bootstrap.servers": node.address, "group.id": "g"})
    commit(client, [TopicPartition("t", 0, 1, leader_epoch=100)])
    client.close()
    assert "g:t-0" in health(node)["groups_beyond_log_end"], "the partition has not reached that epoch"


def test_a_group_that_has_read_another_history_is_listed_with_the_loss(nodes, tmp_path):
    node = nodes(num_partitions=1)
    create(node, "t")
    node.stop()
    shutil.copytree(node.data / "t-0", tmp_path / "backup")
    produce(node.start(), "t", ["returns", "too"])
    node.stop()
    shutil.copytree(node.data / "t-0", tmp_path / "latest")
    replace(node.data / "t-0", tmp_path / "backup")
    produce(node.start(), "t", ["between"])
    client = Consumer({"bootstrap.servers": node.address, "group.id": "g"})
    commit(client, [TopicPartition("t", 0, 1, leader_epoch=consume(node, "t", 1)[0].leader_epoch())])
    client.close()
    node.stop()
    shutil.rmtree(node.data / "t-0")
    (tmp_path / "latest").rename(node.data / "t-0")
    node.start()
    eventually("health lists the group", lambda: health(node)["groups_beyond_log_end"] == ["g:t-0"])
    run(node, "groups", "reset", "g", "--all-topics", "--to", "start").check_returncode()
    assert not health(node)["groups_beyond_log_end"]


def test_a_committed_leader_epoch_is_compared_with_the_uploaded_record(nodes, tmp_path):
    node = nodes(remote_log_storage_url=f"file://{tmp_path}/store", remote_log_manager_task_interval_ms=100)
    create(node, "t", remote_storage_enable="true", local_retention_ms=1)
    produce(node, "t", ["0"])
    epoch = consume(node, "t", 1)[0].leader_epoch()
    node.stop()
    produce(node.start(), "t", ["second"])
    eventually("it is uploaded", lambda: any(b"second" in it.read_bytes() for it in tmp_path.glob("store/*/t.*/0/*.segment")))
    eventually("both are only in the store", lambda: all(int(it.stem) >= 2 for it in node.data.glob("t-0/*.log")))
    for group, offset in ("right", 1), ("wrong", 2):
        client = Consumer({"bootstrap.servers": node.address, "group.id": group})
        commit(client, [TopicPartition("t", 0, offset, leader_epoch=epoch)])
        client.close()
    assert stale_epochs(node) == ["wrong:t-0"]


@pytest.mark.parametrize("count", [1, 3])
def test_a_log_start_of_another_directory_is_reported(binary, tmp_path, count):
    cluster = Cluster(binary, tmp_path, remote_log_storage_url=f"file://{tmp_path}/store").start()
    node = cluster.nodes[3]
    try:
        run(node, "topics", "create", "t", "--replica-assignment", "3", "-c", "remote.storage.enable=true").check_returncode()
        produce(cluster, "t", ["former"] * count)
        node.stop()
        node.data.rename(tmp_path / "former")
        produce(node.start(), "t", ["between"] * 2)
        run(node, "topics", "delete-records", "t", "--partition", "0", "--offset", "2").check_returncode()
        node.stop()
        shutil.rmtree(node.data)
        (tmp_path / "former").rename(node.data)
        produce(node.start(), "t", ["after"])
        eventually("health fails", lambda: "t-0-rolled-back@3" in health(node)["unrecovered_replicas"])
        kept = "t-0*-overruled/*.log" if count == 1 else "highwater.trimmed/*/t-0/*.log"
        eventually("the records are kept", lambda: any(b"former" in it.read_bytes() for it in node.data.glob(kept)))
    finally:
        cluster.close()


def test_a_returned_follower_keeps_a_log_that_its_leader_has_passed(binary, tmp_path):
    cluster = Cluster(binary, tmp_path, min_insync_replicas=1).start()
    leader, node = cluster.nodes[1], cluster.nodes[3]
    try:
        run(leader, "topics", "create", "t", "--replica-assignment", "1:3", "-c", "segment.bytes=1048576").check_returncode()
        produce(cluster, "t", ["former"])
        node.stop()
        node.data.rename(tmp_path / "former")
        produce(node.start(), "t", ["between" * 100_000] * 3)
        node.stop()
        run(leader, "topics", "delete-records", "t", "--partition", "0", "--offset", "3").check_returncode()
        shutil.rmtree(node.data)
        (tmp_path / "former").rename(node.data)
        node.start()
        eventually("it is kept", lambda: any(b"former" in it.read_bytes() for it in node.data.glob("t-0*-overruled/*.log")))
        eventually("health passes", lambda: health(leader)["healthy"])
    finally:
        cluster.close()
