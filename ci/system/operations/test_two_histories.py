"""Logs and objects of two histories that have used the same offsets."""
import shutil
import subprocess

import pytest

from support.cluster import Cluster
from support.node import Node, eventually, steady_port
from system.clients.librdkafka import cluster as metadata
from system.clients.librdkafka import create, delete, produce
from system.operations.recovery import await_isr, health, link, recover, values

pytestmark = pytest.mark.long


@pytest.fixture
def cluster(binary, tmp_path):
    made = Cluster(binary, tmp_path, min_insync_replicas=2).start()
    yield made
    made.kill()


def test_a_backup_that_has_run_is_not_recovered_with_the_originals_objects(binary, tmp_path):
    settings = {"remote.log.storage.url": f"file://{tmp_path}/store", "remote.log.manager.task.interval.ms": 100}
    node, backup = Node(binary, tmp_path / "node", steady_port(), settings=settings), tmp_path / "backup"

    def upload(offset, value):
        produce(node, "t", [value])
        eventually("it is only in the store", lambda: not (node.data / "t-0" / f"{offset:020}.log").exists())

    def restore():
        node.stop()
        shutil.rmtree(node.data)
        shutil.copytree(backup, node.data)

    try:
        create(node.start(), "t", remote_storage_enable="true", local_retention_ms=1)
        upload(0, "shared")
        node.stop()
        shutil.copytree(node.data, backup)
        node.start()
        upload(1, "original")
        restore()
        node.start()
        upload(1, "copy")
        node.stop()
        for source in node.data, backup:
            assert "unlisted objects of t-0" in recover(node, "--from", source, code=1)
        assert recover(node, "--skip-unknown-objects")["later_objects"] == 0
        assert values(node.start(), 2) == ["shared", "copy"] and not health(node)
    finally:
        node.close()


def test_a_replica_of_another_history_is_quarantined_although_the_epochs_agree(cluster, tmp_path):
    *restored, intact = cluster.nodes.values()

    def stop():
        for node in cluster.nodes.values():
            node.stop()

    create(cluster, "t", 1, 3)
    produce(cluster, "t", ["shared"])
    stop()
    for node in cluster.nodes.values():
        shutil.copytree(node.data, tmp_path / f"backup-{node.number}")
    produce(cluster.start(), "t", ["original"])
    stop()
    shutil.copytree(intact.data, tmp_path / "original")
    for node in cluster.nodes.values():
        shutil.rmtree(node.data)
        (tmp_path / f"backup-{node.number}").rename(node.data)
    cluster.start()
    for value in "copy", "more":
        produce(cluster, "t", [value])
    stop()
    shutil.rmtree(intact.data)
    (tmp_path / "original").rename(intact.data)
    join_id = recover(intact)["join_id"]
    for node in restored:
        recover(node, "--join", join_id)
    cluster.start()
    eventually("health fails", lambda: "unrecovered replicas" in health(intact) and any(intact.data.glob("t-0.*-overruled")))
    segments = [segment.read_bytes() for segment in intact.data.glob("t-0.*-overruled/*.log")]
    assert any(b"original" in segment for segment in segments)


@pytest.mark.parametrize("is_mounted", [True, False])
def test_a_leader_whose_records_differ_from_the_objects_is_quarantined(binary, tmp_path, is_mounted):
    settings = {"remote.log.storage.url": f"file://{tmp_path}/store", "remote.log.manager.task.interval.ms": 100}
    node, backup = Node(binary, tmp_path / "node", steady_port(), settings=settings), tmp_path / "backup"
    try:
        create(node.start(), "t", remote_storage_enable="true", local_retention_ms=1)
        node.stop()
        shutil.copytree(node.data, backup)
        produce(node.start(), "t", ["original"])
        eventually("it is only in the store", lambda: not (node.data / "t-0" / f"{0:020}.log").exists())
        node.stop()
        shutil.rmtree(node.data)
        shutil.copytree(backup, node.data)
        node.settings["remote.log.storage.url"] = f"file://{tmp_path}/other"
        produce(node.start(), "t", ["copy", "more"])
        node.stop()
        node.settings["remote.log.storage.url"] = f"file://{tmp_path}/store"
        assert recover(node, "--from", backup)["later_objects"] == 1
        if not is_mounted:
            (tmp_path / "store").rename(tmp_path / "volume")
        node.start()
        if not is_mounted:
            eventually("it misses the store", lambda: "object store" in health(node))
            # The marker comes last, because a volume appears with all its objects.
            for ignored in shutil.ignore_patterns("store.*"), None:
                shutil.copytree(tmp_path / "volume", tmp_path / "store", ignore=ignored, dirs_exist_ok=True, copy_function=link)
        eventually("health fails", lambda: "unrecovered replicas" in health(node))
        assert values(node, 1) == ["original"]
    finally:
        node.close()


@pytest.mark.parametrize("is_trimmed", [False, True])
def test_a_replica_of_another_attempt_is_quarantined_although_the_epochs_agree(cluster, tmp_path, is_trimmed):
    first, second, last = cluster.nodes.values()
    create(cluster, "t", 1, 3)
    produce(cluster, "t", ["shared"])
    cluster.kill()
    join_id = recover(first)["join_id"]
    for node in second, last:
        recover(node, "--join", join_id)
    for node in cluster.nodes.values():
        shutil.copytree(node.data, tmp_path / f"recovered-{node.number}")
    cluster.start()
    await_isr(cluster)
    produce(cluster, "t", ["abandoned"])
    for node in cluster.nodes.values():
        node.stop()
        node.data.rename(tmp_path / f"attempt-{node.number}")
        (tmp_path / f"recovered-{node.number}").rename(node.data)
    produce(cluster.start(), "t", ["current"])
    await_isr(cluster)
    if is_trimmed:
        produce(cluster, "t", ["more"])
        subprocess.check_call([last.binary, "topics", "delete-records", "t", "--before", "3", "--timeout", "60", "-b", last.address])
    last.stop()
    shutil.rmtree(last.data)
    shutil.copytree(tmp_path / f"attempt-{last.number}", last.data,
                    ignore=shutil.ignore_patterns("__cluster_metadata-0", "highwater-bookmark.*"))
    recover(last, "--join", join_id)
    last.start()
    eventually("it is quarantined", lambda: any(b"abandoned" in it.read_bytes() for it in last.data.glob("t-0.*-overruled/*.log")))


def test_a_recovery_does_not_excuse_a_damaged_directory_with_later_records(binary, tmp_path):
    node = Node(binary, tmp_path / "node", steady_port(), settings={"num.partitions": 1})
    try:
        create(node.start(), "t")
        produce(node, "t", ["first"])
        node.stop()
        shutil.copytree(node.data, tmp_path / "backup")
        produce(node.start(), "t", ["second"])
        node.stop()
        (node.data / "t-0").rename(tmp_path / "backup" / "t-0-damaged")
        shutil.rmtree(node.data)
        (tmp_path / "backup").rename(node.data)
        recover(node)
        assert values(node.start(), 1) == ["first"]
        eventually("health fails", lambda: "unrecovered replicas" in health(node))
        shutil.rmtree(node.data / "t-0-damaged")
        eventually("health passes", lambda: not health(node))
    finally:
        node.close()


@pytest.mark.parametrize(("is_tiered", "later"), [(False, []), (True, []), (True, ["later"])])
def test_a_partition_directory_of_another_history_is_quarantined_without_a_recovery(binary, tmp_path, is_tiered, later):
    cluster = Cluster(binary, tmp_path, remote_log_storage_url=f"file://{tmp_path}/store", remote_log_manager_task_interval_ms=100).start()
    try:
        create(cluster, "t", 1, 3, remote_storage_enable=str(is_tiered).lower())
        produce(cluster, "t", ["current"])
        leader = cluster.nodes[metadata(cluster, "t").topics["t"].partitions[0].leader]
        # Its only batch has the same offset, size and leader epoch.
        create(cluster, "other", 1, 3)
        produce(cluster, "other", ["earlier"])
        follower = next(node for node in cluster.nodes.values() if node is not leader)
        segment = f"{0:020}.log"
        eventually("it is known to be committed", (follower.data / "t-0" / "highwater.committed").exists)
        follower.stop()
        shutil.copy(follower.data / "other-0" / segment, follower.data / "t-0")
        if is_tiered:
            produce(leader, "t", later)
            subprocess.check_call([binary, "configs", "set", "topic", "t", "local.retention.ms=1", "--timeout", "60", "-b", leader.address])
            eventually("it is only in the store", lambda: not (leader.data / "t-0" / segment).exists())
        follower.start()
        eventually("health fails", lambda: "unrecovered replicas" in health(leader))
        assert any(b"earlier" in it.read_bytes() for it in follower.data.glob("t-0.*-overruled/*.log"))
    finally:
        cluster.kill()


@pytest.mark.parametrize("is_recovered", [False, True])
def test_health_fails_once_for_a_log_that_was_written_after_the_restored_backup(binary, tmp_path, is_recovered):
    node = Node(binary, tmp_path / "node", steady_port(), settings={"num.partitions": 1})
    try:
        create(node.start(), "t")
        node.stop()
        shutil.copytree(node.data, tmp_path / "backup", ignore=shutil.ignore_patterns("t-0"))
        produce(node.start(), "t", ["later"])
        node.stop()
        shutil.copytree(node.data / "t-0", tmp_path / "t-0.bak")
        (node.data / "t-0").rename(tmp_path / "backup" / "t-0")
        shutil.rmtree(node.data)
        (tmp_path / "backup").rename(node.data)
        if is_recovered:
            recover(node)
        node.start()
        eventually("health fails", lambda: "unrecovered replicas" in health(node))
        (node.data / "t-0-rolled-back").unlink()
        node.stop()
        (tmp_path / "t-0.bak").rename(node.data / "t-0.bak")
        assert values(node.start(), 1) == ["later"] and not (node.data / "t-0-rolled-back").exists()
        eventually("health fails for the copy", lambda: "unrecovered replicas" in health(node))
    finally:
        node.close()


def test_health_fails_for_a_longer_log_from_before_a_recovery(binary, tmp_path):
    node = Node(binary, tmp_path / "node", steady_port(), settings={"num.partitions": 1})
    try:
        create(node.start(), "t")
        create(node, "other")
        produce(node, "other", ["one", "two"])
        node.stop()
        recover(node)
        produce(node.start(), "t", ["new"])
        node.stop()
        for name in f"{0:020}.log", "highwater.checkpoint", "highwater.committed":
            shutil.copy(node.data / "other-0" / name, node.data / "t-0")
        node.start()
        eventually("health fails", lambda: "unrecovered replicas" in health(node))
        assert "log_directory_outdated" in node.said()
    finally:
        node.close()


@pytest.mark.parametrize("delay_ms", [0, 3_600_000])
def test_the_reader_marker_stays_while_another_history_or_a_backup_may_need_it(binary, tmp_path, delay_ms):
    settings = {"remote.log.storage.url": f"file://{tmp_path}/store", "remote.log.manager.task.interval.ms": 100,
                "remote.log.sweep.interval.ms": 100, "remote.log.delete.delay.ms": delay_ms}
    node = Node(binary, tmp_path / "node", steady_port(), settings=settings)

    def upload(topic):
        create(node, topic, remote_storage_enable="true", local_retention_ms=1)
        produce(node, topic, ["0"])
        eventually("it is only in the store", lambda: not (node.data / f"{topic}-0" / f"{0:020}.log").exists())

    try:
        node.start()
        upload("t")
        node.stop()
        other = tmp_path / "store" / recover(node)["join_id"].removeprefix("join-") / "markers" / "history.1.1.1"
        other.touch()
        node.start().says("remote_store_shared")
        # The full name, because the store first writes a temporary file with a suffix.
        pattern = f"store/*/markers/reader.{other.parts[-3]}"
        reader = eventually("it reads the former objects", lambda: next(tmp_path.glob(pattern), None))
        delete(node, "t")
        for topic in "first", "second":
            upload(topic)
        assert reader.exists()
        other.unlink()
        if delay_ms:
            for topic in "third", "fourth":
                upload(topic)
            assert reader.exists()
        else:
            eventually("the marker is deleted", lambda: not reader.exists())
    finally:
        node.close()
