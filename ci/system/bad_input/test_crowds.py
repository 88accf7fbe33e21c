"""More connections than an operator allows."""
import socket
import subprocess

import pytest
from support.node import HOST, eventually, steady_port
from support.wire import api_versions, connect, is_closed

# Another address of this machine.
ELSEWHERE = "127.0.0.2"


@pytest.fixture
def limited(nodes, tmp_path):
    """Makes a node with two listeners, and with these lines in its file."""

    def make(*lines):
        one, other = steady_port(), steady_port()
        config = tmp_path / "server.properties"
        config.write_text("\n".join([f"log.dirs={tmp_path}/data", f"listeners=ONE://{HOST}:{one},OTHER://{HOST}:{other}",
                                     "listener.security.protocol.map=ONE:PLAINTEXT,OTHER:PLAINTEXT", *lines]))
        node = nodes(start=False, port=one)
        node.command = lambda: [node.binary, "start", "--config", str(config)]
        return node.start(), other

    return make


def test_who_comes_when_all_places_are_taken_waits_for_one(limited):
    node, other = limited("max.connections=2")
    first = connect(node)
    api_versions(first)
    # The place that is left is there by whatever listener somebody comes.
    for port in (node.port, other):
        with socket.create_connection((HOST, port), 20) as second:
            api_versions(second)
    with socket.create_connection((HOST, other), 20) as second, connect(node, 0.5) as third:
        api_versions(second)
        with pytest.raises(socket.timeout):
            api_versions(third)
        first.close()
        third.settimeout(20)
        assert len(third.recv(4)) == 4, "it was heard meanwhile"


def test_an_address_with_too_many_connections_is_turned_away(limited):
    node, _ = limited("max.connections.per.ip=2", f"max.connections.per.ip.overrides={ELSEWHERE}:1")
    with connect(node) as first, connect(node) as second:
        api_versions(first)
        api_versions(second)
        with connect(node) as third:
            assert is_closed(third)
        with socket.create_connection((HOST, node.port), 20, (ELSEWHERE, 0)) as theirs:
            api_versions(theirs)
            with socket.create_connection((HOST, node.port), 20, (ELSEWHERE, 0)) as more:
                assert is_closed(more)
    node.says("max.connections.per.ip", lines=2)

    def served():
        with connect(node) as s:
            return not is_closed_at_once(s)

    eventually("there is room again", served)


def test_limits_change_while_the_node_runs(limited):
    node, _ = limited(f"max.connections.per.ip.overrides={ELSEWHERE}:1")

    def elsewhere():
        return socket.create_connection((HOST, node.port), 20, (ELSEWHERE, 0))

    def set_config(config):
        subprocess.run([node.binary, "configs", "--bootstrap", node.address, "set", "broker", "all", config], check=True, timeout=60)

    with elsewhere() as first:
        api_versions(first)
        with elsewhere() as second:
            assert is_closed(second)
        set_config(f"max.connections.per.ip.overrides={ELSEWHERE}:2")
        with elsewhere() as second:
            api_versions(second)
            set_config("max.connections=1")
            with connect(node, 0.5) as third, pytest.raises(socket.timeout):
                api_versions(third)


def is_closed_at_once(s):
    s.settimeout(0.2)
    return is_closed(s)
