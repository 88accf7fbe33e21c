"""What the work of a node does not grow with: the length of a log, the number of topics, and the partitions of a fetch session.

The same requests go to a node that has little, to one with a log 25 times as long, and to one with 25 times the topics. What is compared are the
instructions that they take, counted by valgrind: unlike time, they depend neither on the machine nor on what else runs there. Of a start it is the
bytes that are read. Two kinds of work are bound to grow: if they do not, the comparison proves nothing. And clients that come and go leave nothing behind
in memory.

Of three nodes the time of processors is compared that it takes them to store a record on all of them, alone and among thousands of partitions.

strace counts the fsyncs and other system calls of commits and fetches on many partitions. That needs 10 GB of free space in TMPDIR.

The last rows measure restarts, checkpoints and memory with terabytes in sparse files, and what an fsync costs a request.
"""
import argparse
import concurrent.futures
import itertools
import pathlib
import re
import select
import socket
import struct
import subprocess
import tempfile
import time

from benchmarks.broker import commits, scaling, stored
from support import cargo
from support.cache import apt, inside
from support.cluster import Cluster
from support.load import cpu
from support.node import Node, eventually, steady_port
from support.run import Failed, lane
from support.wire import batch, connect, fetch, produce, produced, reply, request, text

TOPIC, YOUNG, LITTLE, MUCH = "measured", "young", 40, 1000
# Name of a node -> length of its log in hundreds of records, and how many topics it has.
NODES = {"little": (LITTLE, LITTLE), "long log": (MUCH, LITTLE), "many topics": (LITTLE, MUCH)}
# Records are a second apart.
STEP_MS = 1000
REQUESTS, IDLE_SECONDS = 100, 5

# How many instructions more a request may take with a long log, and with many topics. Searches in trees take a few steps more. A lookup copies and
# checks a megabyte, and whether that is moved once or twice is up to the allocator.
FLAT = {"append": (1500, 5000), "fetch from the middle": (1500, 5000), "fetch from the end": (1500, 5000), "metadata of a topic": (1500, 5000),
        "append, and a fetch waits": (1500, 5000), "lookup of a time": (200_000, 200_000)}
# Instructions a second that a partition may cost in which nothing happens: every 15 s a node looks whether any is to be compacted.
IDLE = 20
# Partitions of a new topic, and of another. One of the many may take so much more than one of the few.
FEW, MANY, EACH = 50, 1000, 1.2
# The maximum ratio of instructions per fetch between sessions of MANY and FEW partitions.
IN_SESSION = {"a record": 2, "a full response": 1.5}
# Records that three nodes acknowledge, among how many partitions, and how many times as dear one may be there as alone. It is as dear; but a shared
# machine may be several times slower a few seconds later.
ACKED, CROWD, DEARER = 1000, 3000, 4
# Clients that come and go, and bytes that each may leave behind: the first of them make room for the others.
FIRST_GUESTS, GUESTS, LEFT_BEHIND = 5_000, 15_000, 50
# Of what is stored, a start may read this share: a checkpoint has an entry for each 64 KB.
INDEX = 1 / 1000
COUNTS, TIMES = (*scaling.COUNTS, *stored.COUNTS), (*stored.TIMES, *commits.TIMES)


def lookup(timestamp):
    """Asks for the offset that belongs to a time."""
    return request(2, 1, struct.pack(">ii", -1, 1) + text(TOPIC) + struct.pack(">iiq", 1, 0, timestamp))


def metadata(*topics):
    """Asks for these topics, or for all."""
    return request(3, 4, struct.pack(">i", len(topics) or -1) + b"".join(map(text, topics)) + b"\0")


def fill(node, records, topics):
    """Creates the topics, and writes records of 1 KB to one of them: ten in a batch, a thousand in a segment. Another gets a twentieth of them, all in
    its first segment."""
    from confluent_kafka import Producer
    from confluent_kafka.admin import AdminClient, NewTopic
    admin = AdminClient({"bootstrap.servers": node.address})
    measured = NewTopic(TOPIC, 1, 1, config={"segment.bytes": str(1 << 20), "retention.ms": "-1"})
    others = [YOUNG, *(f"idle-{n}" for n in range(2, topics))]
    for created in admin.create_topics([measured, *(NewTopic(name, 1, 1) for name in others)]).values():
        created.result(60)
    producer = Producer({"bootstrap.servers": node.address, "batch.num.messages": 10, "linger.ms": 1000})
    for n in range(records):
        for topic in (TOPIC, YOUNG) if n % 20 == 0 else (TOPIC,):
            producer.produce(topic, b"x" * 1000, partition=0, timestamp=(n + 1) * STEP_MS)
        if n % 1000 == 999:
            assert producer.flush(60) == 0


def start(node):
    """Starts and stops it; returns the bytes that it read until its logs were open."""
    earlier = node.said().count("logs_opened")
    node.start().says("logs_opened", lines=earlier + 1)
    read = re.search(r"^rchar: (\d+)", pathlib.Path(f"/proc/{node.process.pid}/io").read_text(), re.M)[1]
    node.stop()
    return int(read)


def instructions(node):
    """What its threads have executed so far."""
    said = subprocess.run(["callgrind_control", "-e", str(node.process.pid)], capture_output=True, text=True, check=True).stdout
    return sum(int(count.replace(",", "")) for count in re.findall(r"^\s*Th \d+\s+([\d,]+)", said, re.M))


def answer(node, requests):
    """Instructions for one of these requests."""
    with connect(node, 60) as s:
        def ask():
            for message in requests:
                s.sendall(message)
                assert reply(s), "the connection was closed"
        # The first time files are opened, and room is made.
        ask()
        # Periodic work on all partitions can fall into one round, but not into both.
        rounds = []
        for _ in range(2):
            before = instructions(node)
            ask()
            rounds.append(instructions(node) - before)
        return min(rounds) // len(requests)


def watched(node, topics, offset, requests):
    """The same, while a consumer of all topics waits for more than there will be."""
    names = [TOPIC, *(f"idle-{n}" for n in range(2, topics))]
    # A fetch that has a backlog, or has reached its partitions' limits, would not wait.
    rows = b"".join(text(name) + struct.pack(">iiqi", 1, 0, offset if name == TOPIC else 0, 1 << 20) for name in names)
    with connect(node) as s:
        s.sendall(request(1, 4, struct.pack(">iiiibi", -1, 300_000, 1 << 20, 1 << 20, 0, len(names)) + rows))
        each = answer(node, requests)
        assert not select.select([s], [], [], 0)[0], "it does not wait"
    return each


def creation(node, partitions):
    """Instructions for each partition of a new topic."""
    topic = text(f"of-{partitions}") + struct.pack(">ihii", partitions, 1, 0, 0)
    before = instructions(node)
    with connect(node, 300) as s:
        s.sendall(request(19, 2, struct.pack(">i", 1) + topic + struct.pack(">ib", 300_000, 0)))
        assert reply(s)[-4:-2] == b"\0\0", "it was not created"
    # The logs are created after the response.
    eventually("its logs exist", lambda: len(list(node.data.glob(f"of-{partitions}-*/partition.metadata"))) == partitions, 300, 0.2)
    return (instructions(node) - before) // partitions


def in_session(node, partitions):
    """Returns the instructions of a fetch in a session of all partitions of a new topic: for one record, and while all have records."""
    topic, record, epochs = f"of-{partitions}", batch(b"x" * 100), itertools.count()
    with connect(node, 300) as s:
        def ask(session, offsets):
            rows = b"".join(struct.pack(">iqqi", partition, offset, -1, 4096) for partition, offset in offsets)
            head = struct.pack(">iiiibiii", -1, 0, 0, 10 * len(record), 0, session, next(epochs), 1)
            s.sendall(request(1, 7, head + text(topic) + struct.pack(">i", len(offsets)) + rows + struct.pack(">i", 0)))
            response = reply(s)
            error, session = struct.unpack(">hi", response[8:14])
            assert session and not error, "there is no session"
            return session, response.count(b"x" * 100)

        def append(partition):
            s.sendall(produce(topic, partition, record, 1))
            assert produced(reply(s), topic)[1] == 0, "it was refused"

        for partition in range(partitions):
            append(partition)
        session, _ = ask(0, [(partition, 1) for partition in range(partitions)])
        before = instructions(node)
        for n in range(REQUESTS):
            append(0)
            assert ask(session, [(0, n + 1)])[1] == 1
        one = (instructions(node) - before) // REQUESTS
        ask(session, [(partition, 0) for partition in range(partitions)])
        before = instructions(node)
        for _ in range(REQUESTS):
            assert ask(session, [])[1] == 10
        return {f"a record, of {partitions}": one, f"a full response, of {partitions}": (instructions(node) - before) // REQUESTS}


def rest(node):
    """Instructions in a second in which nobody asks for anything."""
    before = instructions(node)
    time.sleep(IDLE_SECONDS)
    return (instructions(node) - before) // IDLE_SECONDS


def resident(node):
    """Bytes of memory that it has."""
    said = pathlib.Path(f"/proc/{node.process.pid}/status").read_text()
    return int(re.search(r"^VmRSS:\s+(\d+) kB", said, re.M)[1]) << 10


def visit(node, guests):
    """Clients that nobody has seen before come, ask for something, and are gone without a word."""
    for guest in guests:
        with connect(node) as s:
            s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            s.sendall(request(18, 0, client=b"guest %d" % guest))
            assert reply(s), "the connection was closed"


def left_behind(binary, folder):
    """Bytes of memory that a client leaves behind."""
    node = Node(binary, folder, steady_port(), ["--flush", "os"]).start()
    visit(node, range(FIRST_GUESTS))
    before = resident(node)
    visit(node, range(FIRST_GUESTS, FIRST_GUESTS + GUESTS))
    grown = resident(node) - before
    node.close()
    return max(0, grown // GUESTS)


def acknowledged(cluster):
    """Milliseconds of all nodes' processors for a record that all of them have stored."""
    from confluent_kafka.admin import AdminClient
    leader = AdminClient({"bootstrap.servers": cluster.address}).list_topics(TOPIC, 60).topics[TOPIC].partitions[0].leader
    with connect(cluster.nodes[leader], 60) as s:
        def spent():
            return sum(cpu(node.process.pid) for node in cluster.nodes.values())

        # The first ones find everything cold.
        for n in range(2 * ACKED):
            if n == ACKED:
                before = spent()
            s.sendall(produce(TOPIC, 0, batch(b"x" * 100), n))
            assert produced(reply(s), TOPIC)[1] == 0, "it was refused"
        return (spent() - before) / ACKED * 1e3


def crowded(binary, folder):
    """The same among as good as no other partitions, and among many."""
    from confluent_kafka.admin import AdminClient, NewTopic
    cluster = Cluster(binary, folder).start()
    admin = AdminClient({"bootstrap.servers": cluster.address})

    def create(topic, partitions):
        admin.create_topics([NewTopic(topic, partitions, 3)])[topic].result(60)

        def is_whole():
            made = admin.list_topics(topic, 60).topics[topic].partitions.values()
            return made and all(len(partition.isrs) == 3 for partition in made)
        eventually(f"all replicas of {topic} are in sync", is_whole)
    create(TOPIC, 1)
    alone = acknowledged(cluster)
    for n in range(CROWD // MUCH):
        create(f"crowd-{n}", MUCH)
    among_many = acknowledged(cluster)
    cluster.close()
    return alone, among_many


def measure(binary, folder, log, topics):
    """What each kind of work costs such a node."""
    folder.mkdir()
    node, records = Node(binary, folder / "data", steady_port(), ["--flush", "os"]).start(), 100 * log
    fill(node, records, topics)
    node.stop()
    partition = node.data / f"{TOPIC}-0"
    costs = {"stored": sum(segment.stat().st_size for segment in partition.glob("*.log")), "start": start(node)}
    # The clients that filled it may be about still: they do not find it again.
    node.port = steady_port()
    node.wrapper = ["valgrind", "--tool=callgrind", "--callgrind-out-file=/dev/null"]
    node.start(120)
    # Over several entries of the log's index, for what is between two of them is walked through.
    middle = range(records // 2, records // 2 + 8 * REQUESTS, 8)
    costs |= {
        "fetch from the middle": answer(node, [fetch(TOPIC, [0], offset, 4096) for offset in middle]),
        "fetch from the end": answer(node, [fetch(TOPIC, [0], records, 4096)] * REQUESTS),
        "lookup of a time": answer(node, [lookup(offset * STEP_MS) for offset in middle]),
        "metadata of a topic": answer(node, [metadata(TOPIC)] * REQUESTS),
        "metadata of all topics": answer(node, [metadata()] * REQUESTS),
        "append": answer(node, [produce(TOPIC, 0, batch(b"x" * 100), 1)] * REQUESTS),
        "a second of rest": rest(node),
        "append, and a fetch waits": watched(node, topics, records, [produce(TOPIC, 0, batch(b"x" * 100), 1)] * REQUESTS),
        "one of few partitions": creation(node, FEW),
        "one of many partitions": creation(node, MANY),
        **in_session(node, FEW),
        **in_session(node, MANY),
    }
    node.stop(120)
    node.wrapper = []
    (partition / "highwater.checkpoint").unlink()
    costs["start without a checkpoint"] = start(node)
    node.close()
    return costs


def judge(little, long, many):
    """What grows and must not, and what does not and must."""
    for kind, limits in FLAT.items():
        for name, node, limit in zip(("a long log", "many topics"), (long, many), limits):
            if node[kind] - little[kind] > limit:
                yield f"{kind}: {node[kind]} instructions with {name}, {little[kind]} without"
    if many["a second of rest"] - little["a second of rest"] > (MUCH - LITTLE) * IDLE:
        yield f"a second of rest: {many['a second of rest']} instructions with many topics, {little['a second of rest']} without"
    if little["one of many partitions"] > EACH * little["one of few partitions"]:
        yield f"a partition of a new topic: {little['one of many partitions']} instructions where it has many, {little['one of few partitions']} where it has few"
    for kind, limit in IN_SESSION.items():
        small, large = (little[f"{kind}, of {partitions}"] for partitions in (FEW, MANY))
        if large > limit * small:
            yield f"{kind}: {large} instructions in a fetch session of {MANY} partitions, {small} in one of {FEW}"
    more = long["stored"] - little["stored"]
    if long["start"] - little["start"] > more * INDEX:
        yield f"a start reads {long['start'] - little['start']} bytes more where {more} more are stored"
    if long["start without a checkpoint"] - little["start without a checkpoint"] < more or many["metadata of all topics"] < 5 * little["metadata of all topics"]:
        yield "what is bound to grow does not: this measures something else"


def growth(is_timed: bool) -> dict[str, int]:
    apt("callgrind_control", "valgrind")
    binary = cargo.release("highwater")
    with tempfile.TemporaryDirectory(prefix="highwater-growth-") as folder, concurrent.futures.ThreadPoolExecutor() as pool:
        measured = {name: pool.submit(measure, binary, pathlib.Path(folder, name.replace(" ", "-")), *size) for name, size in NODES.items()}
        costs = {name: one.result() for name, one in measured.items()}
        left = left_behind(binary, pathlib.Path(folder, "guests"))
        alone, among_many = crowded(binary, pathlib.Path(folder, "crowd"))
    print(" " * 28 + "".join(f"{name:>14}" for name in costs))
    for kind in costs["little"]:
        print(f"{kind:28}" + "".join(f"{one[kind]:14}" for one in costs.values()))
    faults = list(judge(*costs.values()))
    print(f"{'left behind by a client':28}{left:14} bytes")
    if left > LEFT_BEHIND:
        faults.append(f"each client that comes and goes leaves {left} bytes behind")
    print(f"{'record on three nodes':28}{alone:11.2f} ms{among_many:11.2f} ms among {CROWD} partitions")
    if is_timed and among_many > DEARER * alone:
        faults.append(f"a record on three nodes takes {among_many:.2f} ms of processors among {CROWD} partitions, {alone:.2f} ms alone")
    for row in (*COUNTS, *TIMES):
        count = row.measure(binary)
        print(f"{row.title:64}{count:7.2f}")
        if count > row.limit and (is_timed or row in COUNTS):
            faults.append(f"{row.title}: {count:.2f}, and the limit is {row.limit}")
    if faults:
        raise Failed("; ".join(faults))
    return {"kinds_of_work": len(FLAT) + len(IN_SESSION) + len(COUNTS) + len(TIMES) + 3}


if __name__ == "__main__":
    inside(pathlib.Path(__file__).resolve())
    parser = argparse.ArgumentParser(prog="ci/lane growth", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--untimed", action="store_true", help="report times, but do not fail on them")
    given = parser.parse_args()
    lane("growth", lambda: growth(not given.untimed))
