"""What operators see of a node: metrics, health, lag."""
import contextlib
import json
import socket
import subprocess
import time
import urllib.error
import urllib.request

from system.clients import librdkafka as kafka
import pytest
from confluent_kafka import TopicPartition
from support import wire
from support.cache import debian_program
from support.cli import Cli
from support.cluster import Cluster
from support.node import HOST, Node, eventually, steady_port
from support.protocol import Connection
from support.run import ROOT
from support.secured_node import succeed
from system.operations.recovery import health
from prometheus_client.openmetrics.parser import text_string_to_metric_families


class Door:
    """Where a node shows what it does."""

    def __init__(self, port):
        self.port = port

    def get(self, path, accept="application/openmetrics-text"):
        """Status and body."""
        try:
            with urllib.request.urlopen(urllib.request.Request(f"http://{HOST}:{self.port}{path}", headers={"Accept": accept}), timeout=20) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as refused:
            return refused.code, refused.read().decode()

    def families(self):
        status, text = self.get("/metrics")
        assert status == 200, text
        return list(text_string_to_metric_families(text))

    def value(self, name, **labels):
        """Of one row; `None` if it is not there."""
        rows = [row.value for family in self.families() for row in family.samples if row.name == name and labels.items() <= row.labels.items()]
        assert len(rows) <= 1, f"{len(rows)} rows of {name} with {labels}"
        return rows[0] if rows else None


@pytest.fixture
def seen(nodes):
    """A node, and its door for operators."""
    port = steady_port()
    return nodes(arguments=["--metrics", f"{HOST}:{port}"]), Door(port)


def test_who_says_nothing_keeps_nobody_from_asking(seen):
    _, door = seen
    with contextlib.ExitStack() as silent:
        for _ in range(40):
            silent.enter_context(socket.create_connection((HOST, door.port)))
        began = time.monotonic()
        assert door.get("/health")[0] == 200
        assert time.monotonic() - began < 4, "it waited until they were given up"


def commit(node, group, topic, offset):
    client = kafka.consumer(node, group_id=group)
    try:
        kafka.commit(client, [TopicPartition(topic, 0, offset)])
    finally:
        client.close()


def test_lag_is_right_as_soon_as_an_offset_is_committed(seen, topic):
    node, door = seen
    long_ago = int(time.time() * 1000) - 3_600_000
    # Batches of their own: the age is that of the batch.
    kafka.produce(node, topic, ["old"], timestamps=[long_ago])
    kafka.produce(node, topic, ["new"] * 3)
    # A group may have any name.
    group = 'a "group"\\with\nlines,of="its own"}'
    for offset, lag, age in [(0, 4, 3600), (1, 3, 0), (4, 0, 0)]:
        commit(node, group, topic, offset)
        of = {"group": group, "topic": topic, "partition": "0"}
        assert door.value("highwater_group_offset", **of) == offset
        assert door.value("highwater_group_lag", **of) == lag
        assert age <= door.value("highwater_group_lag_seconds", **of) < age + 60
    for what in "high_watermark", "last_stable_offset":
        assert door.value(f"highwater_partition_{what}", topic=topic) == 4
    # What was there when the node stopped is there when it is back.
    commit(node, group, topic, 0)
    node.stop()
    node.start()
    assert door.value("highwater_group_lag", group=group) == 4
    assert door.value("highwater_group_lag_seconds", group=group) >= 3600


def test_a_negative_commit_is_no_position(seen, topic):
    node, door = seen
    kafka.produce(node, topic, ["record"] * 3)
    commit(node, "g", topic, 1)
    cli = Cli(node.binary, node.data.parent, node.address)
    for offset in -1, -2:
        with Connection(node.port) as broker:
            partitions = [{"partition_index": 0, "committed_offset": offset}]
            succeed(broker, "OffsetCommit", 8, group_id="g", topics=[{"name": topic, "partitions": partitions}])
        assert [door.value(f"highwater_group_{name}", group="g") for name in ("offset", "lag", "deleted_records")] == [None] * 3
        assert (cli.json("groups lag"), health(node)) == ([[]], "")


def test_the_lag_of_many_groups_takes_few_requests(seen, topic):
    node, door = seen
    kafka.produce(node, topic, ["record"])
    commit(node, "g0", topic, 0)
    with Connection(node.port) as broker:
        for number in range(50):
            succeed(broker, "OffsetCommit", 8, group_id=f"g{number}", topics=[{"name": topic, "partitions": [{}]}])

    def requests():
        return sum(float(line.split()[-1]) for line in door.get("/metrics")[1].splitlines() if "request_seconds_count" in line)

    before = requests()
    assert len(Cli(node.binary, node.data.parent, node.address).json("groups lag")[0]) == 50
    assert requests() - before < 25


def test_a_group_with_deleted_unread_records_fails_health_until_it_is_reset(seen, topic):
    node, door = seen
    kafka.produce(node, topic, ["record"] * 9)
    commit(node, "paused", topic, 2)
    cli = Cli(node.binary, node.data.parent, node.address)
    assert door.value("highwater_group_deleted_records") is None
    cli.run(f"topics delete-records {topic} --partition 0 --before 7")
    assert door.value("highwater_group_deleted_records", group="paused") == 5
    assert "groups before the log start" in health(node)
    cli.run(f"groups reset paused --topic {topic}:0 --to start")
    assert (door.value("highwater_group_deleted_records"), health(node)) == (None, "")


@pytest.mark.parametrize("replicas", [1, 3])
def test_lag_skips_what_a_consumer_would_not_receive(binary, tmp_path, topic, replicas):
    """With one replica, the group's coordinator must ask other brokers about two of the three partitions."""
    cluster = Cluster(binary, tmp_path, transaction_state_log_num_partitions=1)
    doors = {n: Door(steady_port()) for n in cluster.nodes}
    for n, node in cluster.nodes.items():
        node.arguments = ["--metrics", f"{HOST}:{doors[n].port}"]

    def await_lag(offsets, hours):
        def values(name):
            return [row.value for door in doors.values() for family in door.families() for row in family.samples if row.name == name]

        eventually(f"a lag of {offsets} offsets and {hours} hours", lambda: values("highwater_group_lag") == [offsets] * 3
                   and [seconds if seconds < 3600 else seconds // 3600 for seconds in values("highwater_group_lag_seconds")] == [hours] * 3)

    try:
        cluster.start()
        kafka.create(cluster, topic, partitions=3, replicas=replicas)
        partitions, hour_ago = range(3), int(time.time() * 1000) - 3_600_000
        producer = kafka.producer(cluster, transactional_id=topic)
        producer.init_transactions(60)
        producer.begin_transaction()
        for partition in partitions:
            producer.produce(topic, "x", partition=partition)
        producer.commit_transaction(60)
        group = kafka.consumer(cluster, group_id="g")
        kafka.commit(group, [TopicPartition(topic, n, 1) for n in partitions])
        group.close()
        # Only the commit marker is left.
        await_lag(offsets=1, hours=0)
        for partition in partitions:
            kafka.produce(cluster, topic, ["old"], partition, timestamps=[hour_ago])
        await_lag(offsets=2, hours=1)
        for partition in partitions:
            kafka.ask(cluster, lambda admin: next(iter(admin.delete_records([TopicPartition(topic, partition, 3)]).values())))
        await_lag(offsets=0, hours=0)
    finally:
        cluster.close()


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_a_running_group_has_lag_before_its_first_commit(seen, topic, protocol):
    node, door = seen
    kafka.create(node, topic, partitions=2)
    for partition in range(2):
        kafka.produce(node, topic, ["old"] * 3, partition, timestamps=[int(time.time() * 1000) - 3_600_000] * 3)
    commit(node, "g", topic, 3)
    with contextlib.closing(kafka.consumer(node, group_id="g", group_protocol=protocol, enable_auto_commit=False)) as member:
        member.subscribe([topic])
        eventually("the member has joined", lambda: member.poll(0.1) or member.assignment())
        assert [door.value("highwater_group_lag", partition=partition) for partition in "01"] == [0, 3]
        assert [door.value("highwater_group_offset", partition=partition) for partition in "01"] == [3, None]
        assert door.value("highwater_group_lag_seconds", partition="1") >= 3600


def test_what_is_counted_is_what_was_done(seen, topic):
    node, door = seen
    kafka.create(node, topic)
    moved = lambda way: door.value(f"highwater_{way}_bytes_total", **{"from": "clients"})
    received, sent = moved("received"), moved("sent")
    kafka.produce(node, topic, ["x" * 1000] * 100)
    assert moved("received") > received + 100_000
    assert door.value("highwater_request_seconds_count", api="Produce") >= 1
    assert door.value("highwater_sync_seconds_count") >= 1
    assert door.value("highwater_partition_bytes", topic=topic) > 100_000
    assert door.value("highwater_partitions", condition="leads") == 1
    assert 0 < door.value("highwater_disk_free_bytes") <= door.value("highwater_disk_bytes")
    kafka.consume(node, topic, 100)
    eventually("what was read is counted", lambda: moved("sent") > sent + 100_000)
    for way in "received", "sent":
        assert 100_000 < door.value(f"highwater_topic_{way}_bytes_total", topic=topic) < 110_000
    with wire.connect(node) as s:
        s.sendall(wire.fetch(topic, [7, 8]))
        wire.reply(s)
    eventually("errors are counted", lambda: door.value("highwater_request_errors_total", api="Fetch", error="UNKNOWN_TOPIC_OR_PARTITION") == 2)
    with socket.create_connection((HOST, node.port)):
        eventually("the connection is counted", lambda: door.value("highwater_connections", **{"from": "clients"}) == 1)
    eventually("its end is counted", lambda: door.value("highwater_connections", **{"from": "clients"}) == 0)


def test_a_node_is_ready_once_clients_are_let_in(seen):
    _, door = seen
    assert door.get("/health") == (200, '{"alive":true}\n')
    assert door.get("/ready") == (200, '{"ready":true}\n')
    assert door.get("/")[0] == 404


def test_a_disk_that_hangs_makes_a_node_unready_until_it_goes_on(binary, tmp_path, topic):
    library, hangs, port = tmp_path / "hang.so", tmp_path / "hangs", steady_port()
    subprocess.run(["cc", "-shared", "-fPIC", "-O1", "-o", library, ROOT / "ci" / "support" / "hang.c", "-ldl"], check=True)
    wrapper = ["env", f"LD_PRELOAD={library}", f"HANG_FILE={hangs}"]
    node = Node(binary, tmp_path / "data", steady_port(), ["--metrics", f"{HOST}:{port}"], wrapper).start()
    door = Door(port)
    try:
        kafka.produce(node, topic, ["before"])
        hangs.touch()
        producer = kafka.producer(node)
        producer.produce(topic, "during")
        producer.poll(0)
        status, why = eventually("it is not ready", lambda: (found := door.get("/ready"))[0] == 503 and found)
        assert "fsync is stalled" in json.loads(why)["why"][0]
        assert door.value("highwater_partitions", condition="suspended") == 1
        assert door.get("/health")[0] == 200, "a new start would not help"
        hangs.unlink()
        eventually("it is ready again", lambda: door.get("/ready")[0] == 200)
        assert producer.flush(60) == 0
    finally:
        hangs.unlink(missing_ok=True)
        node.close()


@pytest.mark.parametrize("replicas", [1, 3])
def test_in_a_cluster_each_lag_is_told_once_whoever_leads(binary, tmp_path, topic, replicas):
    cluster = Cluster(binary, tmp_path)
    doors = {n: Door(steady_port()) for n in cluster.nodes}
    for n, node in cluster.nodes.items():
        node.arguments = ["--metrics", f"{HOST}:{doors[n].port}"]
    try:
        cluster.start()
        kafka.create(cluster, topic, partitions=3, replicas=replicas)
        hour_ago = int(time.time() * 1000) - 3_600_000
        for partition in range(3):
            for _ in range(partition + 1):
                kafka.produce(cluster, topic, ["x"], partition, timestamps=[hour_ago])
        leaders = {one.leader for one in kafka.cluster(cluster, topic).topics[topic].partitions.values()}
        assert len(leaders) == 3, "or nothing is seen of what others lead"
        client = kafka.consumer(cluster, group_id="g")
        kafka.commit(client, [TopicPartition(topic, n, 1) for n in range(3)])
        client.close()

        def told(name):
            rows = [row for door in doors.values() for family in door.families() for row in family.samples if row.name == name]
            return sorted((int(row.labels["partition"]), row.value) for row in rows if row.labels["topic"] == topic)

        eventually("followers know how far it is committed", lambda: told("highwater_group_lag") == [(0, 0), (1, 1), (2, 2)], seconds=5)
        assert told("highwater_partition_high_watermark") == [(0, 1), (1, 2), (2, 3)]
        assert [age // 3600 for _, age in told("highwater_group_lag_seconds")] == [0, 1, 1]
    finally:
        cluster.close()


@pytest.mark.parametrize("accept", ["*/*", "text/plain"])
def test_promtool_accepts_the_page(seen, topic, accept):
    node, door = seen
    kafka.produce(node, topic, ["x"])
    commit(node, "g", topic, 0)
    _, page = door.get("/metrics", accept)
    done = subprocess.run([debian_program("promtool", "prometheus"), "check", "metrics"], input=page, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    if accept == "*/*":
        assert list(text_string_to_metric_families(page)), "it is OpenMetrics, too"


@pytest.mark.parametrize("survivor", ["controller", "follower"])
def test_lost_brokers_and_a_lost_quorum_are_reported(binary, tmp_path, topic, survivor):
    cluster = Cluster(binary, tmp_path, min_insync_replicas=3)
    doors = {n: Door(steady_port()) for n in cluster.nodes}
    for n, node in cluster.nodes.items():
        node.arguments = ["--metrics", f"{HOST}:{doors[n].port}"]
    try:
        cluster.start()
        kafka.create(cluster, topic, partitions=3, replicas=3)
        kafka.create(cluster, f"{topic}-single", partitions=3, replicas=1)
        controller, = (n for n, door in doors.items() if door.value("highwater_controller_active"))
        first, follower = (n for n in doors if n != controller)
        cluster.nodes[first].kill()
        alive = [doors[controller], doors[follower]]
        eventually("the ISRs shrink", lambda: sum(door.value("highwater_partitions_under_min_isr") for door in alive) == 3)
        assert sum(door.value("highwater_isr_shrinks_total") for door in alive) >= 2
        for door in alive:
            assert (door.value("highwater_brokers", state="fenced"), door.value("highwater_partitions_offline")) == (1, 1)
            assert door.get("/ready")[0] == 200

        last, second = (controller, follower) if survivor == "controller" else (follower, controller)
        cluster.nodes[second].kill()
        eventually("the quorum is lost", lambda: "quorum" in doors[last].get("/ready")[1])
        assert doors[last].get("/ready")[0] == 503
        assert doors[last].value("highwater_quorum_available") == doors[last].value("highwater_controller_active") == 0
        cluster.nodes[second].start()
        eventually("it is ready again", lambda: doors[last].get("/ready")[0] == 200)
        for event in "broker_state_changed", "isr_changed", "quorum_lost", "quorum_restored":
            assert event in cluster.nodes[last].said()
    finally:
        cluster.kill()
