"""What people type: the `highwater` command against real nodes, with librdkafka on the other end."""
import contextlib
import json
import os
import shutil
import subprocess

import pytest
from confluent_kafka import Consumer, ConsumerGroupTopicPartitions, TopicPartition
from confluent_kafka.admin import AdminClient
from system.clients.librdkafka import COMMON, consume, create, produce, producer, watermarks

from support.cluster import Cluster
from support.node import HOST, eventually, steady_port

CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]


@pytest.fixture(scope="module")
def three(binary, tmp_path_factory):
    """A cluster that the tests of this file share: leaders and coordinators are to be found."""
    made = Cluster(binary, tmp_path_factory.mktemp("three")).start()
    try:
        yield made
        made.close()
    finally:
        made.kill()


@pytest.fixture
def highwater(binary, three):
    """Runs a command to its end, and returns what it printed. It knows one of the nodes only."""

    def run(*words, stdin="", code=0, **env):
        done = subprocess.run([binary, *map(str, words)], input=stdin, capture_output=True, text=True, timeout=60,
                              env=os.environ | {"HIGHWATER_BOOTSTRAP": three.nodes[2].address} | env)
        assert done.returncode == code, f"{words}: exit code {done.returncode}\n{done.stdout[-2000:]}{done.stderr[-2000:]}"
        assert ("highwater: " in done.stderr) == (code == 1), done.stderr
        return done.stdout if code == 0 else done.stderr

    run.json = lambda *words, **more: json.loads(run(*words, "--output", "json", **more))
    run.lines = lambda *words, **more: [json.loads(line) for line in run(*words, "--output", "json", **more).splitlines()]
    return run


@contextlib.contextmanager
def started(binary, folder, *words, said=None, **env):
    """A node that is started in a folder without the usual options: its address. What it logs is added to `said`."""
    with subprocess.Popen([binary, *words], cwd=folder, env=os.environ | env, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as node:
        try:
            ready, address = node.stdout.readline().split()
            assert ready == "ready"
            yield address
        finally:
            node.terminate()
            rest, log = node.communicate(timeout=30)
            if said is not None:
                said.append(log)
    assert node.returncode == 0 and rest == ""


def test_the_first_five_minutes(binary, highwater, tmp_path):
    """No command and no file: a node starts, says where its data is and what to type, and that works."""
    said = []
    with started(binary, tmp_path, "--listen", f"{HOST}:0", said=said) as address:
        highwater("produce", "greetings", stdin="hello\nworld\n", HIGHWATER_BOOTSTRAP=address)
        assert highwater("consume", "greetings", HIGHWATER_BOOTSTRAP=address) == "hello\nworld\n"
    assert f"{tmp_path / 'highwater-data'}; records are fsynced before they are acknowledged" in said[0]
    assert f"highwater produce greetings --bootstrap {address}" in said[0]


def test_settings_from_the_environment(binary, highwater, tmp_path):
    """As in a compose file for Kafka's image; what is meant for Java is no setting."""
    env = {"KAFKA_LISTENERS": f"PLAINTEXT://{HOST}:0", "KAFKA_NUM_PARTITIONS": "3", "KAFKA_HEAP_OPTS": "-Xmx1G"}
    with started(binary, tmp_path, "start", "--environment", **env) as address:
        assert highwater.json("topics", "create", "three", HIGHWATER_BOOTSTRAP=address)["partitions"] == 3
    assert (tmp_path / "highwater-data").is_dir()


@pytest.mark.parametrize("codec", CODECS)
def test_codecs_in_both_directions(three, highwater, topic, codec):
    create(three, topic, replicas=3)
    values = [f"{codec} {n} ".encode() * 20 for n in range(500)]
    produce(three, topic, values, compression_type=codec)
    assert highwater("consume", topic).encode().splitlines() == values
    lines = [f"{n} {codec}" for n in range(5000)]
    assert highwater.json("produce", topic, "--compression", codec, stdin="\n".join(lines)) == {"topic": topic, "records": 5000}
    assert [m.value().decode() for m in consume(three, topic, 5000, offset=500)] == lines


def test_keys_and_headers_go_where_others_look_for_them(three, highwater, topic):
    create(three, topic, partitions=6, replicas=3)
    keys = [f"key-{n}" for n in range(100)]
    highwater("produce", topic, "--key-separator", ":", "--header", "a=b", stdin="".join(f"{key}:v:{key}\n" for key in keys))
    records = highwater.lines("consume", topic)
    assert {(r["key"], r["value"]) for r in records} == {(key, f"v:{key}") for key in keys}
    assert all(r["headers"] == [{"name": "a", "value": "b"}] for r in records)
    where = {r["key"]: r["partition"] for r in records}
    assert len(set(where.values())) == 6
    # Kafka's Java clients choose so, too; librdkafka does if it is told.
    produce(three, topic, [b"theirs"] * 100, partition=-1, keys=[key.encode() for key in keys], partitioner="murmur2_random")
    assert {r["key"]: r["partition"] for r in highwater.lines("consume", topic) if r["value"] == "theirs"} == where
    printed = highwater("consume", topic, "--key-separator", "=", "--partition", where["key-7"])
    assert "key-7=v:key-7\n" in printed and len(printed.splitlines()) == 2 * list(where.values()).count(where["key-7"])


def test_where_to_begin_and_to_end(three, highwater, topic):
    create(three, topic, replicas=3)
    produce(three, topic, [b"%d" % n for n in range(10)], timestamps=[1_600_000_000_000 + 1000 * n for n in range(10)])
    ask = lambda *words: highwater("consume", topic, *words).split()
    assert ask("--from", 7) == ["7", "8", "9"]
    assert ask("--from", "end") == []
    assert ask("--from", "2020-09-13T12:26:45", "--count", 2) == ["5", "6"]
    assert ask("--from", "1h") == []
    produce(three, topic, [b"\xff\x00"], headers=[[("null", None)]])
    (last,) = highwater.lines("consume", topic, "--from", 10)
    assert last["value_base64"] == "/wA=" and last["key"] is None and last["headers"] == [{"name": "null", "value": None}]


def test_topics_and_their_settings(highwater, topic):
    assert highwater.json("topics", "create", topic, "-p", 4, "-r", 3, "-c", "retention.ms=86400000") == {
        "topic": topic, "partitions": 4, "replicas": 3}
    assert "already" in highwater("topics", "create", topic, code=1)
    shown = highwater.json("topics", "describe", topic)
    assert [p["partition"] for p in shown["partitions"]] == [0, 1, 2, 3]
    assert {p["leader"] for p in shown["partitions"]} == {1, 2, 3}
    assert shown["configs"] == [{"config": "retention.ms", "source": "topic", "value": "86400000"}]
    highwater("topics", "add-partitions", topic, 2)
    eventually("all see the partitions", lambda: len(highwater.json("topics", "describe", topic)["partitions"]) == 6)
    for how in ([], ["--unclean"]):
        expected = {"topic": topic, "elected": []} | ({"outcomes": {}} if how else {})
        assert highwater.json("topics", "elect", topic, *how) == expected, "all have the leader that they should"
    highwater("configs", "set", "topic", topic, "retention.ms=1000", "cleanup.policy=compact")
    settings = lambda: {c["config"]: c["value"] for c in highwater.json("configs", "show", "topic", topic)}
    eventually("all see the settings", lambda: settings() == {"retention.ms": "1000", "cleanup.policy": "compact"})
    highwater("configs", "unset", "topic", topic, "retention.ms")
    eventually("all see that", lambda: settings() == {"cleanup.policy": "compact"})
    assert "node.id" in highwater("configs", "show", "broker", 3)
    highwater("topics", "delete", topic)
    eventually("all see that it is gone", lambda: topic not in highwater("topics", "list"))
    assert "list the topics" in highwater("topics", "describe", topic, code=1)


def test_groups(three, binary, highwater, topic):
    """Shares a topic with a consumer of librdkafka's, and notes how far it is when it is told to end."""
    create(three, topic, partitions=4, replicas=3)
    for partition in range(4):
        produce(three, topic, [b"%d" % n for n in range(100)], partition=partition)
    group = f"{topic}-group"
    lag = lambda: highwater.json("groups", "lag", group)
    assert len(highwater("consume", topic, "--group", group).split()) == 400
    assert [(one["committed"], one["lag"]) for one in lag()] == [(100, 0)] * 4
    # Somebody has committed what is not there.
    admin = AdminClient({"bootstrap.servers": three.address})
    beyond = ConsumerGroupTopicPartitions(group, [TopicPartition(topic, 0, 150)])
    admin.alter_consumer_group_offsets([beyond])[group].result(30)
    assert lag()[0]["lag"] == -50
    assert "groups reset" in highwater("consume", topic, "--group", group, code=1)
    highwater("groups", "reset", group, "--topic", topic, "--to", 40)
    assert sum(one["lag"] for one in lag()) == 240

    other = Consumer({"bootstrap.servers": three.address, "group.id": group, "auto.offset.reset": "earliest", "enable.auto.commit": False, **COMMON})
    other.subscribe([topic])
    seen = []
    poll = lambda: seen.extend(m.offset() for m in other.consume(500, 0.1) if not m.error())
    eventually("the other has all partitions", lambda: poll() or len(seen) == 240)
    with subprocess.Popen([binary, "consume", topic, "--group", group, "--follow", "--bootstrap", three.nodes[1].address],
                          stdout=subprocess.PIPE, text=True) as mine:
        clients = lambda: sorted(str(one["client"]) for one in lag())
        eventually("they share the topic", lambda: poll() or clients() == ["highwater"] * 2 + ["rdkafka"] * 2)
        assert "highwater" in highwater("groups", "describe", group)
        assert "stop its consumers" in highwater("groups", "delete", group, code=1)
        read = [int(mine.stdout.readline()) for _ in range(120)]
        assert sorted(read) == sorted([*range(40, 100)] * 2)
        # As `timeout` does: the process, and then its group.
        for _ in range(2):
            mine.terminate()
        assert mine.wait(30) == 0
    assert sorted(one["committed"] for one in lag()) == [40, 40, 100, 100]
    other.close()
    highwater("groups", "delete", group)
    assert group not in highwater("groups", "list")


def test_a_topic_that_is_gone(three, binary, highwater, topic):
    """Whoever read it takes nothing from the next of its name, and nobody else notices."""
    create(three, topic, partitions=1, replicas=3)
    produce(three, topic, [b"%d" % n for n in range(20)])
    group = f"{topic}-group"
    with subprocess.Popen([binary, "consume", topic, "--group", group, "--follow", "--bootstrap", three.address],
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as mine:
        assert [mine.stdout.readline() for _ in range(20)]
        highwater("topics", "delete", topic)
        highwater("groups", "lag")
        highwater("topics", "create", topic)
        highwater("produce", topic, stdin="new\n" * 5)
        assert mine.wait(60) == 1
    assert all(one["lag"] is None or one["lag"] >= 0 for one in highwater.json("groups", "lag", group))
    assert highwater("consume", topic, "--group", group).split() == ["new"] * 5


def test_many_that_write_a_line_each_fill_all_partitions(highwater, topic):
    highwater("topics", "create", topic, "--partitions", 3)
    for n in range(6):
        highwater("produce", topic, stdin=f"{n}\n")
    assert [one["end"] for one in highwater.json("topics", "describe", topic)["partitions"]] == [2, 2, 2]


def test_who_has_patience_waits_for_a_node_that_starts(binary, tmp_path):
    port = steady_port()
    ask = [binary, "topics", "list", "--bootstrap", f"{HOST}:{port}"]
    assert subprocess.run(ask, capture_output=True, timeout=5).returncode == 1
    with subprocess.Popen([*ask, "--patience", "30"]) as waits, started(binary, tmp_path, "--listen", f"{HOST}:{port}"):
        assert waits.wait(30) == 0


def test_the_cluster(three, highwater):
    shown = highwater.json("cluster")
    assert [b["broker"] for b in shown["brokers"]] == [1, 2, 3]
    assert shown["controller"] in three.nodes and [v["voter"] for v in shown["quorum"]] == [1, 2, 3]
    assert str(three.nodes[3].port) in highwater("cluster")


def test_logs_without_a_cluster(three, highwater, topic, tmp_path):
    """Batches and records are shown as they lie on disk, and damage by its place."""
    create(three, topic, replicas=3)
    # A batch leaves only when it is full. `flush` would send a part of it.
    client = producer(three, compression_type="lz4", batch_num_messages=5, linger_ms=50_000, enable_idempotence=True)
    for word in ("one", "two", "three"):
        for _ in range(5):
            client.produce(topic, word.encode(), partition=0)
    eventually("the records are acknowledged", lambda: client.poll(0.1) >= 0 and not len(client))
    folder, lies = tmp_path / f"{topic}-0", three.nodes[1].data / f"{topic}-0"
    eventually("it is noted what is committed", lambda: (lies / "highwater.committed").exists())
    # The journal has the batches before the segment does. Each has one LZ4 frame, which begins with these bytes.
    eventually("the segment is written", lambda: [len(file.read_bytes().split(b"\x04\x22\x4d\x18")) for file in lies.glob("*.log")] == [4])
    shutil.copytree(lies, folder)
    batches = highwater.lines("log", "dump", folder)
    assert [(b["first"], b["last"], b["codec"]) for b in batches] == [(0, 4, "lz4"), (5, 9, "lz4"), (10, 14, "lz4")]
    records = highwater.lines("log", "dump", "--records", folder)
    assert [r["value"] for r in records] == ["one"] * 5 + ["two"] * 5 + ["three"] * 5

    # The first segment is there, and the one behind it is gone.
    (file,) = folder.glob("*.log")
    third = batches[2]["position"]
    (folder / f"{10:020}.log").write_bytes(file.read_bytes()[third:])
    file.write_bytes(file.read_bytes()[:batches[1]["position"]])
    assert "corrupt regions: 1" in highwater("log", "dump", folder, code=1)

    (folder / f"{10:020}.log").unlink()
    shutil.copy(lies / file.name, file)
    whole, second = file.read_bytes(), batches[1]["position"]
    file.write_bytes(whole[:second + 70] + b"?" + whole[second + 71:-3])
    said = highwater("log", "dump", folder, code=1)
    assert "corrupt regions: 2" in said
    # Other bytes than those of a log are no log.
    file.write_bytes(b"?" * 200)
    assert "corrupt regions: 1" in highwater("log", "dump", file, code=1)


def test_the_offsets_topic_is_readable(three, highwater, topic):
    create(three, topic, replicas=3)
    produce(three, topic, [b"x"] * 7)
    highwater("consume", topic, "--group", topic)
    folders = three.nodes[1].data.glob("__consumer_offsets-*")
    found = [json.loads(line) for folder in folders if list(folder.glob("*.log"))
             for line in highwater("log", "dump", "-r", "-o", "json", folder).splitlines()]
    assert {"group": topic, "topic": topic, "partition": 0, "committed": 7} in [r.get("meaning") for r in found]


def test_a_producer_goes_on_when_its_leader_dies(three, binary, highwater, topic):
    """What was sent to who died is sent again, and stored once."""
    create(three, topic, replicas=3)
    (partition,) = highwater.json("topics", "describe", topic)["partitions"]
    leader = three.nodes[partition["leader"]]
    with subprocess.Popen([binary, "produce", topic, "--bootstrap", three.address], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          text=True, bufsize=1) as mine:
        try:
            for n in range(300):
                mine.stdin.write(f"{n}\n")
                if n == 150:
                    eventually("some are stored", lambda: watermarks(three, topic)[1] > 0)
                    leader.kill()
            printed, _ = mine.communicate(timeout=60)
        finally:
            leader.start()
    assert (mine.returncode, printed) == (0, f"{topic}: 300 records stored\n")
    assert highwater("consume", topic).split() == [str(n) for n in range(300)]


def test_a_node_can_stop_once_its_topic_has_more_replicas(three, highwater, topic):
    highwater("topics", "create", topic, "--replica-assignment", "1,2")
    ask = [three.nodes[2].binary, "-b", three.address, "cluster", "health", "--can-stop", "1", "-o", "json"]

    def is_at_risk():
        return f"{topic}-0" in json.loads(subprocess.run(ask, capture_output=True).stdout)["partitions_at_risk"]

    assert is_at_risk()
    highwater("topics", "set-replicas", topic, "3")
    eventually("the topic does without node 1", lambda: not is_at_risk())
    highwater("topics", "set-replicas", topic, "1")
    assert [one["replicas"] for one in highwater.json("topics", "describe", topic)["partitions"]] == [[1], [2]]


def test_health_names_a_dead_broker(three, highwater, topic):
    highwater("topics", "create", topic, "--replica-assignment", "1,2")
    highwater("topics", "create", f"{topic}-replicated", "--replica-assignment", "2:1,2:3")
    three.nodes[1].kill()
    try:
        ask = lambda: subprocess.run([three.nodes[2].binary, "-b", three.nodes[2].address, "cluster", "health", "-o", "json"], capture_output=True)
        eventually("the broker is fenced", lambda: json.loads(ask().stdout or "{}").get("dead_brokers") == [1])
        health = ask()
        assert health.returncode == 1 and f"{topic}-0" in json.loads(health.stdout)["offline_partitions"]
        assert [one["broker"] for one in highwater.json("cluster")["dead_brokers"]] == [1]
        shown = lambda *words: [one["partition"] for one in highwater.json("topics", "describe", *words)["partitions"]]
        assert shown(topic, "--offline") == [0] and shown(f"{topic}-replicated", "--under-replicated") == [0]
        for _ in range(2):
            highwater("produce", topic, stdin="online\n")
        assert highwater("consume", topic, "--follow", "--count", 2).split() == ["online"] * 2
    finally:
        three.nodes[1].start()


def test_errors_say_what_to_do(highwater):
    assert "no broker responds at 127.0.0.1:1" in highwater("topics", "list", code=1, HIGHWATER_BOOTSTRAP="127.0.0.1:1")
    assert "write HOST:PORT" in highwater("topics", "list", "--bootstrap", "127.0.0.1:port", code=1)
    assert highwater("topicz", "list", code=2).startswith("error: ")


def test_whoever_reads_the_output_may_stop(three, binary, highwater, topic):
    highwater("produce", topic, stdin="x\n" * 200_000)
    piped = subprocess.run(["bash", "-c", f"set -o pipefail; '{binary}' consume {topic} --bootstrap {three.nodes[1].address} | head -1"],
                           capture_output=True, text=True, timeout=60)
    assert (piped.returncode, piped.stdout, piped.stderr) == (0, "x\n", "")


def test_sizing(highwater):
    plan = highwater.json("plan", "--rate", 500_000, "--record", "1KB", "--replicas", 3, "--retention", "7d", "--brokers", 12,
                          "--consumer", "5MB/s")
    assert plan["raw_bytes"] == 907_200_000_000_000 and plan["partitions_at_least"] == 100 and plan["partitions_suggested"] == 128
