"""`highwater recover` and `cluster.id` on real nodes."""
import json
import os
import shutil
import subprocess

import pytest
from confluent_kafka import TopicPartition

from support.cluster import Cluster
from support.node import Node, eventually, steady_port
from support.roles import Roles
from system.clients.librdkafka import cluster as metadata
from system.clients.librdkafka import commit, consumer, create, produce
from system.operations.recovery import accept_later_metadata, files, health, recover, values


@pytest.fixture
def cluster(binary, tmp_path):
    made = Cluster(binary, tmp_path, min_insync_replicas=2).start()
    yield made
    made.kill()


def test_a_lost_quorum_is_recovered_from_old_metadata_without_losing_a_record(cluster):
    behind, *others = cluster.nodes.values()
    create(cluster, "t", 1, 3)
    produce(cluster, "t", ["one"])
    cluster_id = metadata(cluster).cluster_id
    assert "in use" in recover(behind, code=1)
    behind.stop()
    produce(cluster, "t", ["two"])
    cluster.kill()
    for node in others:
        shutil.rmtree(node.data / "__cluster_metadata-0")
    before = files(behind)
    assert recover(behind, "--dry-run")["voters"] == [1, 2, 3] and files(behind) == before
    assert "has no metadata" in recover(others[0], code=1)
    join_id = recover(behind)["join_id"]
    assert "need not join" in recover(behind, "--join", join_id, code=1)
    assert "join-" in recover(others[0], f"--join={cluster_id}", code=2)
    for node in others:
        recover(node, "--join", join_id)
    cluster.start()
    produce(cluster, "t", ["three"], enable_idempotence=True)
    assert values(cluster, 3) == ["one", "two", "three"] and metadata(cluster).cluster_id == cluster_id
    describe = [behind.binary, "cluster", "describe", "-b", cluster.address, "-o", "json"]
    eventually("all vote again", lambda: len(json.loads(subprocess.check_output(describe))["quorum"]) == 3)


def test_a_backup_runs_as_a_new_cluster_beside_its_original(binary, tmp_path):
    settings = {"remote.log.storage.url": f"file://{tmp_path}/store", "remote.log.manager.task.interval.ms": 100,
                "log.retention.check.interval.ms": 100, "remote.log.delete.delay.ms": 0, "cluster.id": "original"}
    original, copy = (Node(binary, tmp_path / name, steady_port(), settings=dict(settings)) for name in ("original", "copy"))
    try:
        create(original.start(), "t", remote_storage_enable="true", local_retention_ms=1)
        produce(original, "t", ["old"])
        eventually("it is only in the store", lambda: not (original.data / "t-0" / f"{0:020}.log").exists())
        original.stop()
        shutil.copytree(original.data, copy.data)
        assert "cluster.id" in recover(copy, "--new-cluster", code=1)
        copy.settings["cluster.id"] = "drill"
        assert recover(copy, "--new-cluster")["cluster"] == "drill"
        for node in original, copy:
            produce(node.start(), "t", [node.data.name])
        assert (values(original, 2), values(copy, 2)) == (["old", "original"], ["old", "copy"])
        assert [metadata(node).cluster_id for node in (original, copy)] == ["original", "drill"]
        original.says("remote_store_shared")
    finally:
        original.close()
        copy.close()


def test_a_wiped_controller_with_a_cluster_id_founds_no_second_cluster(binary, tmp_path):
    with Roles(binary, tmp_path, cluster_id="ours") as roles:
        roles.add_controllers(101)
        roles.add_brokers(1)
        seed = roles.controllers[101]
        seed.kill()
        for change, why in ({"cluster.id": "another"}, "cluster.id is another"), ({"cluster.id": "ours"}, "existing cluster"):
            seed.settings |= change | {"controller.quorum.voters": f"101@{seed.address}", "controller.quorum.bootstrap.servers": ""}
            done = subprocess.run(seed.command(), capture_output=True, text=True, timeout=60, check=False)
            assert done.returncode == 1 and why in done.stderr, done.stderr
            shutil.rmtree(seed.data)


def test_old_metadata_can_be_recovered_twice_and_finds_the_later_objects(binary, tmp_path):
    settings = {"remote.log.storage.url": f"file://{tmp_path}/store", "remote.log.manager.task.interval.ms": 100}
    node = Node(binary, tmp_path / "node", steady_port(), settings=settings)
    try:
        create(node.start(), "t", remote_storage_enable="true", local_retention_ms=1)
        for offset in range(3):
            produce(node, "t", [str(offset)])
            eventually("it is only in the store", lambda offset=offset: not (node.data / "t-0" / f"{offset:020}.log").exists())
            if offset == 0:
                node.stop()
                shutil.copytree(node.data, tmp_path / "backup")
                node.start()
        for _ in range(2):
            node.stop()
            assert recover(node, "--from", tmp_path / "backup")["later_objects"] == 2
            assert values(node.start(), 3) == ["0", "1", "2"]

        produce(node, "t", ["3"])
        accept_later_metadata(node)
        eventually("it is only in the store", lambda: not (node.data / "t-0" / f"{3:020}.log").exists())
        node.stop()
        refusal = recover(node, "--from", tmp_path / "backup", code=1)
        assert "objects of t would be left out" in refusal
        (tmp_path / "store" / refusal.split(" or delete ")[1].split()[0]).unlink()
        recover(node, "--from", tmp_path / "backup")
    finally:
        node.close()


def test_a_backup_from_before_the_first_tiered_topic_does_not_hide_later_objects(binary, tmp_path):
    settings = {"remote.log.storage.url": f"file://{tmp_path}/store", "remote.log.manager.task.interval.ms": 100}
    node, backup = Node(binary, tmp_path / "node", steady_port(), settings=settings), tmp_path / "backup"

    def upload():
        create(node.start(), "t", remote_storage_enable="true", local_retention_ms=1)
        accept_later_metadata(node)
        produce(node, "t", ["0"])
        eventually("it is only in the store", lambda: not (node.data / "t-0" / f"{0:020}.log").exists())
        node.stop()
        shutil.rmtree(node.data)
        shutil.copytree(backup, node.data)

    try:
        node.start().stop()
        shutil.copytree(node.data, backup)
        upload()
        node.start()
        eventually("health fails", lambda: "a later history" in health(node))
        node.stop()
        assert "does not know the objects of t in" in recover(node, "--from", backup, code=1)
        recover(node, "--from", backup, "--skip-unknown-objects")
        upload()
        assert "objects of t would be left out" in recover(node, "--skip-unknown-objects", code=1)
    finally:
        node.close()


def test_health_fails_for_a_backup_from_before_a_recovery(binary, tmp_path):
    settings = {"remote.log.storage.url": f"file://{tmp_path}/store", "remote.log.manager.task.interval.ms": 100}
    node = Node(binary, tmp_path / "node", steady_port(), settings=settings)
    try:
        node.start().stop()
        shutil.copytree(node.data, tmp_path / "backup")
        recover(node)
        shutil.rmtree(node.data)
        (tmp_path / "backup").rename(node.data)
        node.start()
        eventually("health fails", lambda: "a later history" in health(node))
        next(tmp_path.glob("store/*/markers/successor.*")).unlink()
        eventually("health passes", lambda: not health(node))
    finally:
        node.close()


def test_health_fails_while_a_group_is_beyond_the_log_end(nodes):
    node = nodes(num_partitions=1)
    create(node, "t")
    produce(node, "t", ["0"])
    client = consumer(node)
    for offset in 2, 1:
        commit(client, [TopicPartition("t", 0, offset)])
        assert ("groups beyond the log end" in health(node)) == (offset == 2)
    client.close()


def test_health_fails_for_a_later_topic_beside_a_backup_until_its_directory_is_removed(binary, tmp_path):
    node = Node(binary, tmp_path / "node", steady_port(), settings={"num.partitions": 1})
    try:
        position = node.start().data / "highwater-position"
        eventually("it has a bookmark", position.exists)
        node.stop()
        shutil.copytree(node.data, tmp_path / "backup")
        create(node.start(), "t")
        produce(node, "t", ["0"])
        node.stop()
        shutil.copytree(tmp_path / "backup", node.data, dirs_exist_ok=True)
        node.start()
        eventually("health fails", lambda: "went back in time" in health(node))
        node.stop()
        recover(node)
        node.start()
        eventually("health fails", lambda: "unrecovered replicas" in health(node))
        shutil.rmtree(next(node.data.glob("t-0.*-stray")))
        next(node.data.glob("broker.*-rolled-back")).unlink()
        accept_later_metadata(node)
        eventually("health passes", lambda: not health(node))
    finally:
        node.close()


def test_a_recovered_partition_stays_offline_if_its_replica_is_on_an_old_copy(binary, tmp_path):
    node = Node(binary, tmp_path / "node", steady_port(), settings={"num.partitions": 1})
    try:
        create(node.start(), "earlier")
        node.stop()
        shutil.copytree(node.data, tmp_path / "backup")
        create(node.start(), "t")
        produce(node, "t", ["0"])
        node.stop()
        node.data.rename(tmp_path / "latest")
        (tmp_path / "backup").rename(node.data)
        recover(node, "--from", tmp_path / "latest")
        node.start()
        eventually("it compares the directory", lambda: "directory_outdated" in node.said())
        assert "offline partitions" in health(node)
    finally:
        node.close()


def test_a_recovered_partition_stays_offline_if_a_listed_object_is_ahead_of_its_isr(binary, tmp_path):
    settings = {"remote.log.storage.url": f"file://{tmp_path}/store", "remote.log.manager.task.interval.ms": 100}
    node = Node(binary, tmp_path / "node", steady_port(), settings=settings)
    try:
        create(node.start(), "t", remote_storage_enable="true", local_retention_ms=1)
        create(node, "intact")
        produce(node, "t", ["0"])
        eventually("it is only in the store", lambda: not (node.data / "t-0" / f"{0:020}.log").exists())
        node.stop()
        # A snapshot from this run, before the topic was created, beside the latest metadata.
        for directory in ("t-0", "highwater.held"):
            shutil.rmtree(node.data / directory)
        recover(node)
        produce(node.start(), "intact", ["0"])
        elect = [binary, "topics", "elect", "t", "--unclean", "-b", node.address]
        preview = [*elect, "--dry-run"]
        eventually("it has reported", lambda: b"has no records" in subprocess.run(preview, capture_output=True, check=False).stdout)
        assert "offline partitions" in health(node)
        subprocess.check_call(elect)
        assert values(node, 1) == ["0"]
    finally:
        node.close()


def test_a_recovered_partition_stays_offline_if_its_complete_replicas_have_lost_their_disks(cluster):
    first, *others = cluster.nodes.values()
    create(cluster, "t", 3, 1, min_insync_replicas=1)
    # Only a majority of the voters has the topic so far, and the first may not be among them.
    for partition in range(3):
        produce(cluster, "t", ["0"], partition)
    cluster.kill()
    join_id = recover(first)["join_id"]
    shutil.rmtree(others[0].data)
    for node in others:
        recover(node, "--join", join_id)
    cluster.start()

    def leaders():
        return sorted(partition.leader for partition in metadata(cluster, "t").topics["t"].partitions.values())

    eventually("the intact partitions have leaders", lambda: leaders() == [-1, 1, 3])
    elect = [first.binary, "topics", "elect", "t", "--unclean", "-b", cluster.address]
    assert b"broker 2 has no records" in subprocess.check_output([*elect, "--dry-run"]) and leaders() == [-1, 1, 3]
    subprocess.check_call(elect)
    eventually("the operator has accepted the loss", lambda: leaders() == [1, 2, 3])


@pytest.mark.parametrize("case", ["replaced", "overwritten", "misnamed"])
def test_health_fails_after_a_partial_restore(binary, tmp_path, case):
    node, backup = Node(binary, tmp_path / "node", steady_port(), settings={"num.partitions": 1}), tmp_path / "backup"
    try:
        create(node.start(), "t", 2, segment_bytes=1 << 20)
        produce(node, "t", ["0"])
        node.stop()
        shutil.copytree(node.data, backup)
        produce(node.start(), "t", ["x" * 600_000] * 2)
        node.stop()
        if case == "overwritten":
            # Stands for the result of a later compaction.
            shutil.copy(node.data / "t-0" / f"{0:020}.log", node.data / "t-0" / f"{0:020}.1.log")
            shutil.copytree(backup, node.data, dirs_exist_ok=True)
        else:
            target = node.data / ("t-0" if case == "replaced" else "t-1")
            shutil.rmtree(target)
            shutil.copytree(backup / "t-0", target)
        node.start()
        eventually("health fails", lambda: ("failed replicas" if case == "misnamed" else "unrecovered replicas") in health(node))
        assert len(list(node.data.glob("t-0/gap.*"))) == (2 if case == "overwritten" else 0)
        if case != "misnamed":
            node.stop()
            (node.data / "t-0-rolled-back").unlink()
            assert values(node.start(), 1) == ["0"] and not (node.data / "t-0-rolled-back").exists()
    finally:
        node.close()


@pytest.mark.root
def test_a_recovery_by_root_keeps_the_directorys_owner(nodes):
    assert os.geteuid() == 0, "run this as root, because only root can create files for another user"
    node = nodes(num_partitions=1)
    node.stop()
    for path in [node.data, *node.data.rglob("*")]:
        os.chown(path, 1234, 1234)
    recover(node)
    assert {(path.stat().st_uid, path.stat().st_gid) for path in node.data.rglob("*")} == {(1234, 1234)}


def test_a_recovered_partition_waits_for_all_replicas_although_unclean_elections_are_enabled(cluster):
    first, second, last = cluster.nodes.values()
    create(cluster, "t", 1, 3, unclean_leader_election_enable="true")
    produce(cluster, "t", ["one"])
    cluster.kill()
    join_id = recover(first)["join_id"]
    for node in second, last:
        recover(node, "--join", join_id)
    elect = [first.binary, "topics", "elect", "t", "--unclean", "--dry-run", "-b", first.start().address]
    eventually("its log is reported", lambda: b"broker 1 " in subprocess.run(elect, capture_output=True, check=False).stdout)
    assert metadata(first, "t").topics["t"].partitions[0].leader == -1
    second.start()
    last.start()
    assert values(cluster, 1) == ["one"]


@pytest.mark.parametrize("partition", [0, 1])
def test_a_restored_topic_keeps_a_backfill_with_old_timestamps(binary, tmp_path, partition):
    settings = {"remote.log.storage.url": f"file://{tmp_path}/store", "remote.log.manager.task.interval.ms": 100}
    node = Node(binary, tmp_path / "node", steady_port(), settings=settings)

    def run(*words):
        return subprocess.check_output([binary, *words, "-b", node.address], text=True)

    try:
        create(node.start(), "t", 2, remote_storage_enable="true", local_retention_ms=1, retention_ms=7_654_321)
        produce(node, "t", ["recent"])
        eventually("it is uploaded", lambda: any(tmp_path.glob("store/*/t.*/*/*.segment")))
        run("configs", "set", "topic", "t", "retention.ms=-1")
        produce(node, "t", ["old"], partition, timestamps=[1_000])
        eventually("it is uploaded", lambda: len(list(tmp_path.glob("store/*/t.*/*/*.segment"))) == 2)
        node.stop()
        shutil.rmtree(node.data)
        run("topics", "restore", "t", "--server-config", node.start().command()[3])
        assert ["retention.ms", "topic", "-1"] in map(str.split, run("topics", "describe", "t").splitlines())
    finally:
        node.close()
