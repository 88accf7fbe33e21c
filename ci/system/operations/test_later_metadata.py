"""A recovery that leaves out later metadata, and its correction."""
import shutil
import subprocess

import pytest

from support.cluster import Cluster
from support.node import Node, eventually, steady_port
from system.clients.librdkafka import cluster as metadata
from system.clients.librdkafka import consume, create, delete, produce, producer, watermarks
from system.operations.recovery import accept_later_metadata, await_isr, health, recover, recover_all, values

pytestmark = pytest.mark.long


@pytest.fixture
def cluster(binary, tmp_path):
    made = Cluster(binary, tmp_path, min_insync_replicas=2).start()
    yield made
    made.kill()


def test_followers_compare_their_logs_before_a_recovered_leader_applies_retention(cluster):
    first, *others = cluster.nodes.values()
    create(cluster, "t", 1, 3, retention_ms=1)
    produce(cluster, "t", ["expired"])
    cluster.kill()
    join_id = recover(first)["join_id"]
    for node in others:
        recover(node, "--join", join_id)
    for node in cluster.nodes.values():
        node.settings["log.retention.check.interval.ms"] = 1
    cluster.start()
    eventually("the ISR is complete", lambda: len(metadata(cluster, "t").topics["t"].partitions[0].isrs) == 3)
    assert not any(any(node.data.glob("*-overruled")) for node in cluster.nodes.values())
    for node in cluster.nodes.values():
        accept_later_metadata(node)
    eventually("retention resumes", lambda: watermarks(cluster, "t") == (1, 1))


def test_a_corrected_recovery_has_the_records_that_the_first_attempt_uploaded(binary, tmp_path):
    settings = {"remote.log.storage.url": f"file://{tmp_path}/store", "remote.log.manager.task.interval.ms": 100}
    node = Node(binary, tmp_path / "node", steady_port(), settings=settings)
    try:
        create(node.start(), "t", remote_storage_enable="true", local_retention_ms=1)
        node.stop()
        shutil.copytree(node.data, tmp_path / "backup")
        node.start().stop()
        recover(node, "--from", tmp_path / "backup", "--new-cluster")
        # This takes the leader epoch beyond the clock, from which the last recovery starts.
        recover(node, "--new-cluster")
        node.start()
        for offset in range(3):
            produce(node, "t", [str(offset)])
            eventually("it is uploaded", lambda offset=offset: any(tmp_path.glob(f"store/*/t.*/0/{offset:020}-*.segment")))
        node.stop()
        report = node.data / "__cluster_metadata-0" / "metadata-rolled-back"
        former, first_id = node.data / report.read_text().split('"')[1], next(tmp_path.glob("store/*/t.*")).parent.name
        assert "present cluster has objects" in recover(node, "--from", former, code=1)
        recover(node, "--from", former, "--skip-unknown-objects")
        assert values(node.start(), 3) == ["0", "1", "2"]
        assert f'objects="{first_id}/"' in report.read_text()
    finally:
        node.close()


def test_a_recovery_reports_the_retention_of_later_objects(binary, tmp_path):
    settings = {"remote.log.storage.url": f"file://{tmp_path}/store", "remote.log.manager.task.interval.ms": 100}
    node = Node(binary, tmp_path / "node", steady_port(), settings=settings)
    try:
        create(node.start(), "t", remote_storage_enable="true", local_retention_ms=1, retention_ms=1)
        node.stop()
        shutil.copytree(node.data, tmp_path / "backup")
        subprocess.check_call([binary, "configs", "set", "topic", "t", "retention.ms=-1", "-b", node.start().address])
        produce(node, "t", ["0"])
        eventually("it is only in the store", lambda: not (node.data / "t-0" / f"{0:020}.log").exists())
        node.stop()
        shutil.rmtree(node.data)
        (tmp_path / "backup").rename(node.data)
        for _ in range(2):
            recover(node)
        assert "topic t retention.ms=-1" in (node.data / "__cluster_metadata-0" / "metadata-rolled-back").read_text()
        assert values(node.start(), 1) == ["0"] and "suspended retention" in health(node)
    finally:
        node.close()


@pytest.mark.parametrize("is_corrected", [False, True])
def test_records_that_only_the_left_out_history_has_deleted_survive_a_recovery(cluster, is_corrected):
    intact, *others = cluster.nodes.values()
    create(cluster, "t", 3, 3)
    if is_corrected:
        await_isr(cluster)
        recover_all(cluster, intact)
        await_isr(cluster)
    for partition in range(3):
        produce(cluster, "t", ["first", "second"], partition)
    intact.stop()
    subprocess.check_call([intact.binary, "topics", "delete-records", "t", "--before", "1", "--timeout", "60", "-b", others[0].address])
    recover_all(cluster, intact, *(["--from", next(intact.data.glob("*/former.*"))] if is_corrected else []))
    await_isr(cluster)
    for number, partition in metadata(cluster, "t").topics["t"].partitions.items():
        overruled = [node for node in cluster.nodes.values() if any(node.data.glob(f"t-{number}.*-overruled"))]
        assert overruled == (others if partition.leader == intact.number else [intact])


def test_a_recovery_does_not_silently_continue_a_mistaken_new_cluster(binary, tmp_path):
    settings = {"remote.log.storage.url": f"file://{tmp_path}/store", "remote.log.manager.task.interval.ms": 100}
    node = Node(binary, tmp_path / "node", steady_port(), settings=settings)
    try:
        create(node.start(), "t", remote_storage_enable="true", local_retention_ms=1)
        produce(node, "t", ["0"])
        eventually("it is uploaded", lambda: any(tmp_path.glob("store/*/t.*/0/*.segment")))
        node.stop()
        recover(node, "--new-cluster")
        assert "result of --new-cluster" in recover(node, code=1)
        recover(node, "--from", next(node.data.glob("*/former.*")))
        assert values(node.start(), 1) == ["0"]
    finally:
        node.close()


def test_a_recovery_goes_beyond_the_leader_epochs_of_an_attempt_that_it_does_not_know(binary, tmp_path):
    node = Node(binary, tmp_path / "node", steady_port(), settings={"num.partitions": 1})
    try:
        create(node.start(), "t")
        node.stop()
        shutil.copytree(node.data, tmp_path / "backup")
        for _ in range(2):
            recover(node)
        produce(node.start(), "t", ["first"])
        node.stop()
        shutil.rmtree(node.data / "__cluster_metadata-0")
        recover(node, "--from", tmp_path / "backup")
        produce(node.start(), "t", ["second"])
        assert values(node, 2) == ["first", "second"]
    finally:
        node.close()


@pytest.mark.parametrize("is_longer", [False, True])
def test_a_recovery_keeps_the_log_that_outdated_configs_have_not_compacted(binary, tmp_path, is_longer):
    cluster = Cluster(binary, tmp_path, log_cleaner_backoff_ms=100, log_retention_check_interval_ms=100).start()
    *others, intact = cluster.nodes.values()

    def configure(*configs):
        subprocess.check_call([binary, "configs", "set", "topic", "t", *configs, "-b", others[0].address])

    def has_first(node, directory="t-0"):
        return any(b"first" in it.read_bytes() for it in node.data.glob(f"{directory}/*.log"))

    try:
        create(cluster, "t", 1, 3, segment_ms=1)
        for value in ["first", "second", "third"]:
            produce(cluster, "t", [value], keys=["k"])
        intact.stop()
        configure("cleanup.policy=compact", "min.cleanable.dirty.ratio=0")
        eventually("it is compacted", lambda: not any((it.data / "t-0" / f"{0:020}.log").exists() for it in others))
        if is_longer:
            produce(others[0], "t", ["fourth"], keys=["k"])
        recover_all(cluster, intact)
        await_isr(cluster)
        assert has_first(intact, "t-0.*-overruled") if is_longer else all(map(has_first, cluster.nodes.values()))
    finally:
        cluster.kill()


@pytest.mark.parametrize(("before", "commits"), [("missing", True), ("missing", False), ("mirror", True), ("other", True)])
def test_a_marker_on_outdated_metadata_reaches_a_later_topic(binary, tmp_path, before, commits):
    node = Node(binary, tmp_path / "node", steady_port(), settings={"auto.create.topics.enable": "false"})
    try:
        writer = producer(node.start(), transactional_id="app")
        writer.init_transactions(30)
        if before == "mirror":
            create(node, "t", mirror_source="elsewhere")
        elif before == "other":
            create(node, "t")
        shutil.copytree(node.data / "__cluster_metadata-0", tmp_path / "old")
        if before == "mirror":
            names = [f"mirror.{name}" for name in ("source", "epoch", "stopped", "gap")]
            subprocess.check_call([binary, "configs", "unset", "topic", "t", *names, "-b", node.address])
        else:
            if before == "other":
                delete(node, "t")
            create(node, "t")
        writer.begin_transaction()
        writer.produce("t", "0")
        assert writer.flush(30) == 0
        node.stop()
        recover(node, "--from", tmp_path / "old")
        node.start()
        (writer.commit_transaction if commits else writer.abort_transaction)(30)
        node.stop()
        recover(node, "--from", next(node.data.glob("*/former.*")))
        produce(node.start(), "t", ["1"])
        assert consume(node, "t", 1, seconds=20, isolation_level="read_committed")[0].value() == (b"0" if commits else b"1")
    finally:
        node.close()


def test_offsets_return_with_their_topic(binary, tmp_path):
    node = Node(binary, tmp_path / "node", steady_port(), settings={"auto.create.topics.enable": "false"})

    def next_value(topic):
        command = [binary, "consume", topic, "--group", "g", "--count", "1", "-b", node.address]
        return subprocess.check_output(command, text=True, timeout=60).strip()

    def begin(topic):
        create(node, topic)
        produce(node, topic, ["0", "1"])
        assert next_value(topic) == "0"

    try:
        node.start()
        begin("early")
        shutil.copytree(node.data / "__cluster_metadata-0", tmp_path / "old")
        begin("late")
        node.stop()
        recover(node, "--from", tmp_path / "old")
        node.start()
        assert next_value("early") == "1"
        assert "late" not in subprocess.check_output([binary, "groups", "describe", "g", "-b", node.address], text=True)
        node.stop()
        recover(node, "--from", next(node.data.glob("*/former.*")))
        node.start()
        assert next_value("late") == "1"
    finally:
        node.close()
