"""What an operator can get wrong, or find: the node says what to do and exits with 1, and nothing is lost."""
import json
import os
import socket
import subprocess

import pytest
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from support.cluster import Cluster
from support.node import HOST, eventually, steady_port
from librdkafka import consume, consumer, create, produce, topics, watermarks


def refused(node, *words):
    """The node must not start: exit code 1, nothing on stdout, one last line on stderr that has these words."""
    done = subprocess.run(node.command(), capture_output=True, text=True, timeout=60, stdin=subprocess.DEVNULL)
    assert done.returncode == 1, f"exit code {done.returncode}: {done.stderr}"
    assert done.stdout == ""
    assert "panicked" not in done.stderr
    last = done.stderr.rstrip().splitlines()[-1]
    assert last.startswith("highwater: "), last
    for word in words:
        assert word in last, f"{word!r} is not in: {last}"
    return last


def test_a_foreign_data_folder(nodes, tmp_path):
    folder = tmp_path / "foreign"
    folder.mkdir()
    (folder / "thesis.txt").write_text("mine")
    refused(nodes("foreign", start=False), str(folder), "thesis.txt", "choose an empty directory")
    assert (folder / "thesis.txt").read_text() == "mine"


def test_a_new_volume(nodes, tmp_path):
    (tmp_path / "volume" / "lost+found").mkdir(parents=True)
    nodes("volume")


def test_a_data_folder_in_use(nodes, topic):
    node = nodes()
    create(node, topic)
    refused(nodes("data", start=False), "in use", "choose another directory")
    refused(nodes("data", start=False, port=node.port), "in use", "choose another directory")
    assert produce(node, topic, [b"x"]) == [0]


def test_a_data_folder_of_another_node(nodes, topic, tmp_path):
    node = nodes()
    create(node, topic)
    produce(node, topic, [b"x"])
    node.stop()
    config = tmp_path / "server.properties"
    config.write_text(f"node.id=7\nlog.dirs={node.data}\nlisteners=PLAINTEXT://{HOST}:{steady_port()}\n")
    other = nodes("other", start=False)
    other.command = lambda: [other.binary, "start", "--config", str(config)]
    refused(other, str(node.data), "node.id=1", "node.id=7")
    node.start()
    assert [m.value() for m in consume(node, topic, 1)] == [b"x"]


def test_a_data_folder_that_cannot_be_made(nodes, tmp_path):
    (tmp_path / "file").write_text("")
    refused(nodes("file/data", start=False), str(tmp_path / "file"))


def test_a_port_in_use(nodes):
    with socket.socket() as s:
        s.bind((HOST, 0))
        s.listen()
        port = s.getsockname()[1]
        refused(nodes(start=False, port=port), f"{HOST}:{port}", "in use")


@pytest.mark.parametrize("address", ["nonsense", "9092", "PLAINTEXT://127.0.0.1:9092", "127.0.0.1:", "127.0.0.1:70000", "0.0.0.0:0"])
def test_addresses_that_will_not_do(nodes, address):
    node = nodes(start=False)
    node.command = lambda: [node.binary, "start", "--data", str(node.data), "--listen", address]
    refused(node, address, "clients cannot connect" if address == "0.0.0.0:0" else "expected HOST:PORT")


@pytest.mark.parametrize("line, words", [
    ("num.partition=3", ["num.partitions"]),
    ("num.partitions=many", ["num.partitions=many"]),
    ("broker.id=9", ["contradict"]),
    ("num.partitions=0", ["num.partitions=0", "from 1 to"]),
    ("log.segment.bytes=0", ["from 1 to"]),
    ("auto.create.topic=false", ["auto.create.topics.enable"]),
    ("authorizer.class.name=com.example.Authorizer", ["authorizer.class.name", "StandardAuthorizer"]),
    ("ssl.keystore.location=/keys", ["ssl.keystore.location", "no listener uses SSL"]),
    ("controller.quorum.bootstrap.servers=a:9093,b:9093,c:9093", ["no controller listener"]),
    ("listeners=PLAINTEXT://127.0.0.1:0,OTHER://127.0.0.1:0", ["line 4", "OTHER:PLAINTEXT"]),
])
def test_a_config_with_a_slip(nodes, tmp_path, line, words):
    config = tmp_path / "server.properties"
    config.write_text(f"node.id=1\nlog.dirs={tmp_path}/data\nlisteners=PLAINTEXT://{HOST}:0\n{line}\n")
    node = nodes(start=False)
    node.command = lambda: [node.binary, "start", "--config", str(config)]
    refused(node, str(config), *words)
    assert not node.data.exists()


@pytest.mark.parametrize("protocol, words", [
    ("SSL", ["ssl.keystore.location", "needs a key store"]),
    ("SASL_PLAINTEXT", ["sasl.enabled.mechanisms", "Kerberos"]),
])
def test_a_secured_listener_without_its_settings(nodes, tmp_path, protocol, words):
    """The error names the missing key, which has no line in the file."""
    config = tmp_path / "server.properties"
    config.write_text(f"node.id=1\nlog.dirs={tmp_path}/data\nlisteners={protocol}://{HOST}:0\n")
    node = nodes(start=False)
    node.command = lambda: [node.binary, "start", "--config", str(config)]
    refused(node, *words)
    assert not (tmp_path / "data").exists()


# What Kafka 4.4's distribution has in config/server.properties, without its comments.
STOCK = """process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=localhost:{controller}
listeners=PLAINTEXT://:{port},CONTROLLER://:{controller}
inter.broker.listener.name=PLAINTEXT
advertised.listeners=PLAINTEXT://localhost:{port},CONTROLLER://localhost:{controller}
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL
num.network.threads=3
num.io.threads=8
socket.send.buffer.bytes=102400
socket.receive.buffer.bytes=102400
socket.request.max.bytes=104857600
log.dirs={data}
num.partitions=1
num.recovery.threads.per.data.dir=2
offsets.topic.replication.factor=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
log.retention.hours=168
log.segment.bytes=1073741824
log.retention.check.interval.ms=300000
"""


def test_kafkas_own_file(nodes, topic, tmp_path):
    """It starts, and the log says once what is not heeded, and who runs where."""
    node = nodes(start=False)
    port, controller = steady_port(), steady_port()
    config = tmp_path / "server.properties"
    config.write_text(STOCK.format(port=port, controller=controller, data=node.data))
    node.command = lambda: [node.binary, "start", "--config", str(config)]
    with subprocess.Popen(node.command(), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout.readline() == f"ready 0.0.0.0:{port}\n"
            node.port = port
            create(node, topic)
            assert produce(node, topic, [b"x"]) == [0]
        finally:
            process.terminate()
            said = process.stderr.read()
    assert process.returncode == 0, said
    assert "share.coordinator.state.topic.replication.factor=1 has no effect: the state of share groups is stored in" in said
    assert said.count("ignoring keys that tune") == 1
    assert len([line for line in said.splitlines() if " WARN " in line]) == 2, said
    start = next(line for line in said.splitlines() if "starting" in line)
    for word in ("version=", "node=1", f"data={node.data}", f"PLAINTEXT://localhost:{port}", "flush=Sync"):
        assert word in start, start


def test_a_node_alone_of_three_says_what_it_waits_for(binary, tmp_path):
    cluster = Cluster(binary, tmp_path)
    node = cluster.nodes[1]
    with subprocess.Popen(node.command(), stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=open(node.log, "wb")) as process:
        try:
            node.says("awaiting_quorum")
        finally:
            process.kill()


def test_a_config_that_is_not_there(nodes, tmp_path):
    node = nodes(start=False)
    node.command = lambda: [node.binary, "start", "--config", str(tmp_path / "none.properties")]
    refused(node, "none.properties")


def flip(path, position):
    """Damages a byte of a file."""
    with open(path, "r+b") as f:
        f.seek(position)
        old = f.read(1)[0]
        f.seek(position)
        f.write(bytes([old ^ 0x40]))


def segments(node, folder):
    return sorted((node.data / folder).glob("*.log"))


def written_segment(node, topic, last_value, times=1):
    """Returns a partition's only segment once it has its last record. The journal acknowledges small writes before their segment has them."""
    file, = segments(node, f"{topic}-0")
    eventually("the segment is written", lambda: file.read_bytes().count(last_value) == times)
    return file


def with_sealed_segments(nodes, topic, **settings):
    """A node with two partitions of 60 records in several segments each."""
    node = nodes(**settings)
    create(node, topic, partitions=2, segment_bytes=1 << 20)
    for partition in (0, 1):
        for _ in range(12):
            produce(node, topic, [b"x" * 80_000] * 5, partition=partition)
    files = segments(node, f"{topic}-0")
    assert len(files) > 3, "there must be sealed segments"
    return node, files


def others_are_served(node, topic):
    assert [m.offset() for m in consume(node, topic, 60, partition=1)] == list(range(60))
    assert produce(node, topic, [b"more"], partition=1) == [60]


def is_refused(node, topic, files):
    """The partition is refused and named; what is damaged is left for people to look at."""
    with pytest.raises(Exception, match="KAFKA_STORAGE_ERROR|LEADER_NOT_AVAILABLE|messages came within"):
        consume(node, topic, 60, partition=0, seconds=5)
    node.says(f"{topic}-0", "corrupt")
    assert segments(node, f"{topic}-0") == files
    command = [node.binary, "topics", "--bootstrap", node.address, "--output", "json", "describe", topic]
    described = json.loads(subprocess.run(command, check=True, timeout=60, stdout=subprocess.PIPE).stdout)
    assert [(one["start"], one["end"] and one["end"] >= 60) for one in described["partitions"]] == [(None, None), (0, True)]


def test_a_sealed_segment_that_lost_bytes(nodes, topic):
    node, files = with_sealed_segments(nodes, topic)
    node.stop()
    with open(files[1], "r+b") as f:
        f.truncate(files[1].stat().st_size - 1000)
    node.start()
    others_are_served(node, topic)
    is_refused(node, topic, files)


def test_a_sealed_segment_that_is_gone(nodes, topic):
    node, files = with_sealed_segments(nodes, topic)
    node.stop()
    files.pop(1).unlink()
    node.start()
    others_are_served(node, topic)
    is_refused(node, topic, files)


def test_a_flipped_bit_is_not_taken_for_data(nodes, topic):
    """A fetch verifies recovered batches, so not even a client that skips the CRC check gets the corrupt one."""
    node, files = with_sealed_segments(nodes, topic)
    node.stop()
    flip(files[1], 1000)
    node.start()
    others_are_served(node, topic)
    corrupt, after = int(files[1].stem), int(files[2].stem)
    consume(node, topic, corrupt, partition=0)
    with pytest.raises(AssertionError, match="0 of 1 messages"):
        consume(node, topic, 1, partition=0, offset=corrupt, seconds=5)
    node.says(f"{topic}-0", "corrupt")
    consume(node, topic, 60 - after, partition=0, offset=after)
    assert segments(node, f"{topic}-0") == files, "what is damaged must be left for people to look at"


def test_a_flipped_bit_in_a_sealed_segment_and_a_crash(nodes, topic):
    """A sealed segment is vouched for as soon as it is synced: a crash is no reason to cut it."""
    node, files = with_sealed_segments(nodes, topic)
    sizes = [file.stat().st_size for file in files]
    node.kill()
    flip(files[1], 1000)
    node.start()
    others_are_served(node, topic)
    assert [file.stat().st_size for file in segments(node, f"{topic}-0")] == sizes, "acknowledged records were cut"
    assert watermarks(node, topic) == (0, 60)


def test_a_flipped_bit_in_an_offset(nodes, topic):
    """No client can notice it, for the base offset is outside of the checksum. The node does, when it reads its logs once more."""
    node, files = with_sealed_segments(nodes, topic, log_scrub_interval_ms=100)
    node.stop()
    flip(files[1], 0)
    node.start()
    others_are_served(node, topic)
    client, offsets = consumer(node, topic), []
    try:
        while message := client.poll(3):
            offsets.append(message.offset())
    finally:
        client.close()
    assert offsets == list(range(len(offsets))), "offsets that were never given out"
    node.says(f"{topic}-0", "corrupt")
    assert produce(node, topic, [b"more"], partition=0) == [60], "nobody else has the log, so it stays in use"


HARMS = {"short": lambda file: os.truncate(file, 1000), "length": lambda file: flip(file, 8), "gone": os.unlink}


@pytest.mark.parametrize("harm", HARMS)
def test_damage_that_a_reader_meets_keeps_nothing_else_from_it(nodes, topic, harm):
    node, files = with_sealed_segments(nodes, topic)
    # So that none of them is open.
    node.stop()
    node.start()
    assert watermarks(node, topic) == (0, 60)
    HARMS[harm](files[0])
    client, seen = consumer(node), []
    try:
        client.assign([TopicPartition(topic, partition, 0) for partition in (0, 1)])
        eventually("the other is read", lambda: seen.extend(m.partition() for m in client.consume(60, 0.1) if not m.error()) or seen == [1] * 60)
        node.says(f"{topic}-0", "segment_corrupt")
    finally:
        client.close()
    assert produce(node, topic, [b"more"], partition=0) == [60]


def test_a_leader_that_rots_while_it_runs_is_mended_by_the_others(binary, tmp_path, topic):
    cluster = Cluster(binary, tmp_path, log_scrub_interval_ms=100).start()
    try:
        admin = AdminClient({"bootstrap.servers": cluster.address})
        admin.create_topics([NewTopic(topic, 1, replica_assignment=[[1, 2, 3]])])[topic].result(30)
        values = [b"%d" % n * 1000 for n in range(10)]
        produce(cluster, topic, values, enable_idempotence=True)
        file = written_segment(cluster.nodes[1], topic, values[-1])
        good = file.read_bytes()
        flip(file, len(good) // 2)
        cluster.nodes[1].says(f"{topic}-0", "log_rereplicating")
        eventually("it is as it was", lambda: [one.stat().st_size for one in file.parent.parent.glob(f"{topic}-0*/*.log")] == [len(good)] * 2)
        assert file.read_bytes() == good
        assert [m.value() for m in consume(cluster, topic, 10, check_crcs=True)] == values
    finally:
        cluster.close()


def test_two_replicas_that_both_rot_go_on(binary, tmp_path, topic):
    cluster = Cluster(binary, tmp_path, log_scrub_interval_ms=1000, min_insync_replicas=2).start()
    try:
        admin = AdminClient({"bootstrap.servers": cluster.address})
        admin.create_topics([NewTopic(topic, 1, replica_assignment=[[1, 2]])])[topic].result(30)
        produce(cluster, topic, [b"x" * 1000] * 10, batch_num_messages=1, enable_idempotence=True)
        files = {number: written_segment(cluster.nodes[number], topic, b"x" * 1000, times=10) for number in (1, 2)}
        for number, file in files.items():
            flip(file, number * 4000)
        for number in (1, 2):
            cluster.nodes[number].says(f"{topic}-0", "segment_corrupt", lines=2)
        assert not list(tmp_path.glob("*/*-damaged"))
        eventually("both are in sync", lambda: len(admin.list_topics(topic, 20).topics[topic].partitions[0].isrs) == 2)
    finally:
        cluster.close()


def test_a_torn_tail_is_cut(nodes, topic):
    """Bytes after the last record that a crash left half written: they were never acknowledged."""
    node = nodes()
    create(node, topic)
    produce(node, topic, [b"x"] * 10)
    node.kill()
    file, = segments(node, f"{topic}-0")
    size = file.stat().st_size
    with open(file, "ab") as f:
        # A batch header that promises more than there is.
        f.write((10).to_bytes(8, "big") + (500).to_bytes(4, "big") + b"\0\0\0\0\x02" + b"\xaa" * 40)
    node.start()
    assert file.stat().st_size == size
    assert [m.value() for m in consume(node, topic, 10)] == [b"x"] * 10
    assert produce(node, topic, [b"y"]) == [10]
    node.says("log_tail_truncated")


def test_damage_in_the_metadata(nodes, topic):
    node = nodes()
    create(node, topic)
    create(node, f"{topic}-2")
    node.stop()
    file = node.data / "__cluster_metadata-0" / "journal.log"
    good = file.read_bytes()
    flip(file, len(good) // 3)
    refused(node, str(file), "restore the file from a backup")
    file.write_bytes(good)
    node.start()
    assert {topic, f"{topic}-2"} <= topics(node)


def test_killed_while_topics_are_made(nodes, topic):
    """Each topic is there as a whole or not at all, and a name that was answered with success is there."""
    node, made = nodes(), set()
    for turn in range(6):
        client = AdminClient({"bootstrap.servers": node.address, "log_level": 0, "socket.timeout.ms": 3000})
        names = [f"{topic}-{turn}-{n}" for n in range(20)]
        futures = client.create_topics([NewTopic(name, 3, 1) for name in names], request_timeout=3)
        # Once something of it has reached the disk, and at another moment each turn.
        eventually("a topic is being made", lambda: len(list(node.data.glob(f"{topic}-{turn}-*"))) > 9 * turn, pause=0.0005)
        node.kill()
        for name, future in futures.items():
            if not future.exception():
                made.add(name)
        node.start()
        there = topics(node)
        assert made <= there, f"gone: {sorted(made - there)}"
    for name in sorted(there)[::10]:
        assert produce(node, name, [b"x"], partition=2) == [0]
