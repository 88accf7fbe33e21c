"""A node with next to no file descriptors: what it cannot open for now it opens later, and connections leave room for files."""
import contextlib
import pathlib
import re
import struct
import time

import pytest
from support.node import eventually
from support.wire import batch, connect, exactly, fetch, produce, produced, reply
from librdkafka import create

PARTITIONS = 40
DESCRIPTORS = 64
# Bytes of a record.
LARGE = 500_000


def limited(node, limits):
    """Starts the node with so few descriptors: `limits` are options of the shell's ulimit."""
    rich = node.command
    node.command = lambda: ["sh", "-c", f'ulimit {limits} {DESCRIPTORS}; exec "$@"', "sh", *rich()]
    return node.start()


@pytest.fixture
def poor(nodes):
    # Pool threads take descriptors, and their default number depends on the machine.
    return limited(nodes("poor", start=False, num_io_threads=1, num_network_threads=1), "-n")


def takes(s, topic, partition):
    s.sendall(produce(topic, partition, batch(b"x"), 7))
    return produced(reply(s), topic)[1]


def test_more_connections_and_partitions_than_descriptors(poor, topic):
    with connect(poor) as s:
        create(poor, topic, PARTITIONS)
        assert [takes(s, topic, n) for n in range(PARTITIONS // 2)] == [0] * (PARTITIONS // 2)
        others = [connect(poor) for _ in range(2 * DESCRIPTORS)]
        try:
            time.sleep(0.2)
            assert [takes(s, topic, n) for n in range(PARTITIONS)] == [0] * PARTITIONS
        finally:
            for other in others:
                other.close()
        assert [takes(s, topic, n) for n in range(PARTITIONS)] == [0] * PARTITIONS
    poor.says("fd_limit_low")
    assert "offline" not in poor.said()


def silent(stack, node, asked):
    """A client that asks for something, and takes nothing of it once the answer has begun."""
    s = stack.enter_context(connect(node))
    s.sendall(asked)
    return struct.unpack(">i", exactly(s, 4))[0]


def fill(s, topic, partitions, batches):
    records = batch(bytes(LARGE))
    for partition in [*partitions] * batches:
        s.sendall(produce(topic, partition, records, 7))
        assert produced(reply(s), topic)[1] == 0


def test_answers_that_nobody_takes_leave_descriptors_to_others(poor, topic):
    everything = range(DESCRIPTORS)
    create(poor, topic, len(everything))
    with connect(poor) as s, contextlib.ExitStack() as stack:
        fill(s, topic, everything, 1)
        # More than the kernel takes: each of them stands still at its first partition.
        fill(s, topic, everything[:40:10], 16)
        for first in everything[:40:10]:
            silent(stack, poor, fetch(topic, everything[first:], each=16 * LARGE))
        assert [takes(s, topic, n) for n in everything] == [0] * len(everything)

        def reads():
            s.sendall(fetch(topic, everything[-1:]))
            return len(reply(s)) > LARGE

        eventually("who takes its answers is given records", reads, 10)
    assert "Too many open files" not in poor.said()


def test_a_file_counts_once_however_many_read_it(poor, topic):
    create(poor, topic, 1)
    with connect(poor) as s, contextlib.ExitStack() as stack:
        fill(s, topic, [0], 16)
        for _ in range(10):
            assert silent(stack, poor, fetch(topic, [0], each=16 * LARGE)) > LARGE


def test_who_finds_no_place_gets_one_when_another_goes(poor, topic):
    others = [connect(poor) for _ in range(2 * DESCRIPTORS)]
    for other in others:
        other.close()

    def served():
        with connect(poor, 2) as s:
            return takes(s, topic, 0) in (0, 3)

    eventually("a place is free", served)


def test_a_node_takes_as_many_descriptors_as_it_may(nodes):
    """What a process is given at first (the soft limit) is few on many systems, for the sake of programs that use select(2)."""
    node = limited(nodes("modest", start=False), "-Sn")
    limits = pathlib.Path(f"/proc/{node.process.pid}/limits").read_text()
    soft, hard = re.search(r"^Max open files +(\S+) +(\S+)", limits, re.M).groups()
    assert soft == hard != str(DESCRIPTORS)
