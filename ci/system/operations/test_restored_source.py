"""Backups and mirrors of a cluster that was itself restored."""
import shutil
import subprocess

import pytest

from support.node import Node, eventually, steady_port
from system.clients.librdkafka import consume, create, produce, producer, watermarks

pytestmark = pytest.mark.long


def run(node, *words, code=0):
    done = subprocess.run([node.binary, *words, "-b", node.address], capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == code, done.stdout + done.stderr
    return done.stderr


def refusal(source, mirror):
    return run(mirror, "mirror", "promote", "--topics", "t", "--source", source.address, "--quiet-period", "100ms", code=1)


def copy(source, mirror, start=0):
    with subprocess.Popen([source.binary, "mirror", "run", "--source", source.address, "-b", mirror.address]) as copier:
        try:
            eventually("it is copied", lambda: any(it.stat().st_size for it in mirror.data.glob("t-0/*.log")))
            eventually("it has the log start", lambda: watermarks(mirror, "t")[0] == start)
        finally:
            copier.kill()


@pytest.fixture
def mirror(binary, tmp_path):
    made = Node(binary, tmp_path / "mirror", steady_port()).start()
    yield made
    made.close()


@pytest.fixture
def node(binary, tmp_path):
    """A stopped node on an empty backup. Two transactions have records in its last object, and two only in the one before."""
    settings = {"remote.log.storage.url": f"file://{tmp_path}/store", "remote.log.manager.task.interval.ms": 100}
    made = Node(binary, tmp_path / "node", steady_port(), settings=settings)
    try:
        create(made.start(), "t", remote_storage_enable="true", segment_bytes=1 << 20)
        made.stop()
        shutil.copytree(made.data, tmp_path / "empty")
        made.start()
        writers = {name: producer(made, transactional_id=name) for name in ["commit-1", "abort-1", "commit-2", "abort-2"]}
        for name, writer in writers.items():
            writer.init_transactions(30)
            writer.begin_transaction()
            writer.produce("t", name.ljust(400_000))
            assert writer.flush(30) == 0
        produce(made, "t", ["lost".ljust(400_000)])
        for name, writer in writers.items():
            (writer.commit_transaction if name.startswith("commit") else writer.abort_transaction)(30)
        eventually("two segments are uploaded", lambda: len(list(tmp_path.glob("store/*/t.*/0/*.segment"))) == 2)
        made.stop()
        shutil.rmtree(made.data)
        (tmp_path / "empty").rename(made.data)
        yield made
    finally:
        made.close()


@pytest.mark.parametrize("is_recovered", [False, True])
def test_a_backup_has_the_outcomes_of_the_objects(node, tmp_path, is_recovered):
    if is_recovered:
        subprocess.check_call([node.binary, "recover", node.command()[3]])
        node.start()
    else:
        shutil.rmtree(node.data)
        run(node.start(), "topics", "restore", "t", "--server-config", node.command()[3])
    produce(node, "t", ["new"])
    assert "no marker" not in run(node, "backup", "create", tmp_path / "backup")
    run(node, "restore", tmp_path / "backup", "--prefix", "copy-")
    for topic in ["t", "copy-t"]:
        records = consume(node, topic, 3, isolation_level="read_committed")
        assert [(it.offset(), it.value().strip()) for it in records] == [(0, b"commit-1"), (2, b"commit-2"), (8, b"new")]


def test_a_backup_and_a_promotion_notice_outcomes_that_could_not_be_read(node, mirror, tmp_path):
    subprocess.check_call([node.binary, "recover", node.command()[3]])
    (tmp_path / "store").rename(tmp_path / "volume")
    produce(node.start(), "t", ["new"])
    node.stop()
    shutil.copytree(tmp_path / "volume", tmp_path / "store", dirs_exist_ok=True)
    assert "offset 0 of t-0 has no marker" in run(node.start(), "backup", "create", tmp_path / "backup")
    copy(node, mirror)
    assert "has no marker" in refusal(node, mirror)


def test_a_backup_and_a_promotion_notice_deleted_records_that_are_back(binary, mirror, tmp_path):
    source = Node(binary, tmp_path / "source", steady_port())
    try:
        create(source.start(), "t")
        for value in "first", "second":
            produce(source, "t", [value])
        source.stop()
        shutil.copytree(source.data, tmp_path / "disk")
        run(source.start(), "topics", "delete-records", "t", "--before", "1")
        run(source, "backup", "create", tmp_path / "backup")
        copy(source, mirror, start=1)
        source.stop()
        shutil.rmtree(source.data)
        (tmp_path / "disk").rename(source.data)
        run(source.start(), "backup", "create", tmp_path / "backup")
        assert "after the source's start 0" in refusal(source, mirror)
        run(source, "restore", tmp_path / "backup", "--prefix", "copy-")
        assert [it.value() for it in consume(source, "copy-t", 2)] == [b"first", b"second"]
    finally:
        source.close()


def test_a_mirror_takes_no_records_during_a_report_of_later_metadata(node, mirror):
    produce(node.start(), "t", ["0"])
    mirror.stop()
    report = mirror.data / "__cluster_metadata-0" / "metadata-rolled-back"
    report.touch()
    mirror.start()
    health = [mirror.binary, "cluster", "health", "-b", mirror.address]
    eventually("it is reported", lambda: b"suspended retention" in subprocess.run(health, capture_output=True, check=False).stderr)
    output = mirror.data.with_name("copier.txt")
    command = [node.binary, "mirror", "run", "--source", node.address, "-b", mirror.address, "--timeout", "1"]
    with output.open("w") as file, subprocess.Popen(command, stderr=file) as copier:
        try:
            eventually("the copier is refused", lambda: "STORAGE_ERROR" in output.read_text())
        finally:
            copier.kill()
    assert watermarks(mirror, "t") == (0, 0)
    run(node, "backup", "create", output.with_name("backup"))
    run(mirror, "restore", output.with_name("backup"), "--prefix", "restored-")
    report.unlink()
    copy(node, mirror)
