"""Clients that ask for much and take nothing of it: what the node keeps for them is bounded, and others are served."""
import socket
import struct

import pytest
from support.node import eventually
from support.process import memory_mb
from support.wire import api_versions, connect, reply, request, text

GROUPS = [f"group-{n}" for n in range(8)]

# Of a group's answer: all that a member told, and what it was given.
TOLD = 450_000

CLIENTS = 60


def joined(node, name):
    """The member id of who joins a group alone, with much to tell; None if the coordinator is not there yet."""
    with connect(node) as s:
        s.sendall(request(10, 0, text(name)))
        assert reply(s) is not None
        told = struct.pack(">i", 1) + text("range") + struct.pack(">i", TOLD) + bytes(TOLD)
        s.sendall(request(11, 0, text(name) + struct.pack(">i", 1_800_000) + text("") + text("consumer") + told))
        answer = reply(s)
        error, generation = struct.unpack(">hi", answer[4:10])
        if error:
            return None
        at = 10
        for _ in range(3):
            size, = struct.unpack(">h", answer[at:at + 2])
            member = answer[at + 2:at + 2 + size].decode()
            at += 2 + size
        given = struct.pack(">i", 1) + text(member) + struct.pack(">i", TOLD) + bytes(TOLD)
        s.sendall(request(14, 0, text(name) + struct.pack(">i", generation) + text(member) + given))
        error, = struct.unpack(">h", reply(s)[4:6])
        return None if error else member


@pytest.fixture(scope="session")
def settings():
    """A group begins at once."""
    return {"group.initial.rebalance.delay.ms": 0}


@pytest.fixture
def groups(node):
    """Groups of which much can be told."""
    for name in GROUPS:
        eventually("the group is there", lambda name=name: joined(node, name))
    return GROUPS


def describe(names):
    return request(15, 0, struct.pack(">i", len(names)) + b"".join(text(name) for name in names))


def test_answers_that_nobody_takes_are_bounded(node, groups):
    everything = len(groups) * 2 * TOLD
    with connect(node, 60) as s:
        s.sendall(describe(groups))
        assert len(reply(s)) > everything
    before = memory_mb(node.process.pid, "RssAnon")
    silent = []
    try:
        for _ in range(CLIENTS):
            s = connect(node)
            silent.append(s)
            s.sendall(describe(groups) * 4)
        most = 0
        for _ in range(5):
            # Small requests never wait, and another that asks for as much has it soon.
            with connect(node, 2) as s:
                api_versions(s)
            with connect(node, 60) as s:
                s.sendall(describe(groups))
                try:
                    assert len(reply(s) or b"") > everything
                except socket.timeout:
                    pytest.fail("who takes its answers waits for who does not")
            most = max(most, memory_mb(node.process.pid, "RssAnon") - before)
        # All of it would be some 1,700 MB.
        assert most < 250, f"memory grew by {most:.0f} MB"
    finally:
        for s in silent:
            s.close()
