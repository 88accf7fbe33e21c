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
from system.clients.librdkafka import commit, consume, consumer, create, delete, produce, producer, watermarks


def recover(node, *words, code=0):
    command = [node.binary, "recover", node.command()[3], *map(str, words), "--output", "json"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == code, done.stdout + done.stderr
    return done.stderr if code else json.loads(done.stdout)


def recover_all(cluster, first, *words):
    cluster.kill()
    join_id = recover(first, *words)["join_id"]
    for node in cluster.nodes.values():
        if node is not first:
            recover(node, "--join", join_id)
    cluster.start()


def await_isr(cluster):
    def is_complete(node):
        return {len(it.isrs) for it in metadata(node, "t").topics["t"].partitions.values()} == {3}

    eventually("the ISRs are complete", lambda: all(map(is_complete, cluster.nodes.values())))


def accept_later_metadata(node):
    (node.data / "__cluster_metadata-0" / "metadata-rolled-back").unlink(missing_ok=True)


def values(nodes, count):
    return [record.value().decode() for record in consume(nodes, "t", count)]


def files(node):
    return {path: path.read_bytes() for path in node.data.rglob("*") if path.is_file()}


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


def link(source, target):
    if not os.path.exists(target):
        os.link(source, target)


def health(node):
    command = [node.binary, "cluster", "health", "-b", node.address, "-o", "json"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
    return done.stderr if done.returncode else ""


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


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can create files for another user")
def test_a_recovery_by_root_keeps_the_directorys_owner(nodes):
    node = nodes(num_partitions=1)
    node.stop()
    for path in [node.data, *node.data.rglob("*")]:
        os.chown(path, 1234, 1234)
    recover(node)
    assert {(path.stat().st_uid, path.stat().st_gid) for path in node.data.rglob("*")} == {(1234, 1234)}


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


def test_the_reader_marker_stays_while_another_history_may_need_it(binary, tmp_path):
    settings = {"remote.log.storage.url": f"file://{tmp_path}/store", "remote.log.manager.task.interval.ms": 100,
                "remote.log.sweep.interval.ms": 100}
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
        reader = eventually("it reads the former objects", lambda: next(tmp_path.glob("store/*/markers/reader.*"), None))
        delete(node, "t")
        for topic in "first", "second":
            upload(topic)
        assert reader.exists()
        other.unlink()
        eventually("the marker is deleted", lambda: not reader.exists())
    finally:
        node.close()


def test_a_reader_restarts_the_delete_delay(binary, tmp_path):
    settings = {"remote.log.storage.url": f"file://{tmp_path}/store", "remote.log.manager.task.interval.ms": 100,
                "remote.log.sweep.interval.ms": 100}
    node = Node(binary, tmp_path / "node", steady_port(), settings=settings)
    try:
        create(node.start(), "t", remote_storage_enable="true", local_retention_ms=1)
        produce(node, "t", ["0"])
        eventually("it is only in the store", lambda: not (node.data / "t-0" / f"{0:020}.log").exists())
        delete(node, "t")
        unused = eventually("the delay starts", lambda: next(tmp_path.glob("store/*/unused.*[0-9]"), None))
        (unused.parent / "markers" / f"reader.{'B' * 21}A").touch()
        eventually("the delay is cancelled", lambda: not any(tmp_path.glob("store/*/unused.*")))
        assert any(tmp_path.glob("store/*/t.*/0/*.segment"))
    finally:
        node.close()


@pytest.mark.parametrize("was_mirror", [False, True])
def test_a_commit_on_outdated_metadata_reaches_a_later_topic(binary, tmp_path, was_mirror):
    node = Node(binary, tmp_path / "node", steady_port(), settings={"auto.create.topics.enable": "false"})
    try:
        writer = producer(node.start(), transactional_id="app")
        writer.init_transactions(30)
        if was_mirror:
            create(node, "t", mirror_source="elsewhere")
        shutil.copytree(node.data / "__cluster_metadata-0", tmp_path / "old")
        if was_mirror:
            names = [f"mirror.{name}" for name in ("source", "epoch", "stopped", "gap")]
            subprocess.check_call([binary, "configs", "unset", "topic", "t", *names, "-b", node.address])
        else:
            create(node, "t")
        writer.begin_transaction()
        writer.produce("t", "0")
        assert writer.flush(30) == 0
        node.stop()
        recover(node, "--from", tmp_path / "old")
        node.start()
        writer.commit_transaction(30)
        node.stop()
        recover(node, "--from", next(node.data.glob("*/former.*")))
        assert consume(node.start(), "t", 1, seconds=20, isolation_level="read_committed")[0].value() == b"0"
    finally:
        node.close()
