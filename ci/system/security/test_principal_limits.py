"""Limits, quotas and the audit trail follow the principal, whichever listener or connection it uses."""

import concurrent.futures
import contextlib
import socket
import stat
import struct
import time

import pytest

from support import secured_node, wire
from support.node import HOST, eventually
from support.protocol import error_codes
from support.secured_node import acl, await_metadata, create_topics, succeed
from system.security.authorization.data import produce
from system.security.authorization.security import quota


@pytest.fixture(scope="module")
def directory(tmp_path_factory):
    return tmp_path_factory.mktemp("principals")


@pytest.fixture(scope="module")
def secured(binary, directory):
    with secured_node.start(binary, directory, ["alice"]) as node:
        with node.connect("admin") as admin:
            create_topics(admin, "orders", "barrier")
        yield node


def test_silent_connections_make_way_for_a_node(secured):
    with contextlib.ExitStack() as stack:
        silent = [stack.enter_context(socket.create_connection((HOST, secured.ports["CONTROLLER"]), 5)) for _ in range(100)]
        with secured.connect_to_controller("broker") as node:
            assert not error_codes(node.call("DescribeCluster", 0))
        assert [one.recv(1) for one in silent[:36]] == [b""] * 36


def test_only_a_node_may_send_the_controller_listener_more_than_a_client_may(secured):
    # ElectLeaders v0 for one topic, with more partitions than a client's request may have elements.
    count = 600_000
    request = wire.request(43, 0, struct.pack(">ih1si", 1, 1, b"t", count) + bytes(4 * count) + struct.pack(">i", 1000))
    with secured.connect_to_controller("broker") as node:
        assert node.exchange(request)
    with secured.connect_to_controller("alice") as client, pytest.raises(OSError):
        client.exchange(request)
    with secured.connect_to_controller("alice") as client:
        client.socket.sendall(struct.pack(">i", 200 << 20))
        assert client.socket.recv(1) == b""


def test_a_fetch_quota_holds_across_connections(secured):
    rate, size = 1000, 30_000
    with secured.connect("admin") as admin:
        succeed(admin, "Produce", 12, **produce("orders", records=wire.batch(bytes(size))))
        succeed(admin, "CreateAcls", creations=[acl("alice", "Read Topic:orders")])
        succeed(admin, "AlterClientQuotas", entries=[quota(("user", "alice"), key="consumer_byte_rate", value=rate)])
        await_metadata(admin)
    began, received = time.monotonic(), 0
    for _ in range(20):
        with secured.connect("alice") as alice:
            response = alice.call("Fetch", 12, topics=[{"topic": "orders", "partitions": [{"partition_max_bytes": 1 << 20}]}])
        assert not error_codes(response) and 0 < response["throttle_time_ms"] < 31_000
        received += len(response["responses"][0]["partitions"][0]["records"])
    # The burst, the time that has passed, and one batch.
    assert size < received <= rate * (11 + time.monotonic() - began) + size


def test_changes_are_logged_with_their_author_and_without_secrets(secured, directory):
    def has_line(*parts):
        lines = (directory / "data.stderr").read_text().splitlines()
        return any(all(part in line for part in ('event="audit"', f'host="{HOST}"', *parts)) for line in lines)

    with secured.connect("admin") as admin, secured.connect("alice") as alice:
        succeed(admin, "AlterUserScramCredentials", upsertions=[secured_node.scram_credential("carol")])
        succeed(admin, "CreateAcls", creations=[acl("carol", "Write Topic:orders")])
        succeed(admin, "FindCoordinator", 3, key="billing")
        succeed(admin, "OffsetCommit", 8, group_id="billing", topics=[{"name": "orders", "partitions": [{"committed_offset": 7}]}])
        admin.call("Metadata", topics=[{"name": "implicit"}], allow_auto_topic_creation=True)
        secret = {"name": "ssl.key.password", "value": "not-for-the-log"}
        admin.call("IncrementalAlterConfigs", resources=[{"resource_type": 4, "resource_name": "1", "configs": [secret]}])
        alice.call("DeleteTopics", 5, topic_names=["orders"])
    for parts in [
        ("User:admin", 'result="ok"', "set the SCRAM-SHA-256 credential of 'carol'"),
        ("User:admin", "create ACL Allow 'User:carol' from '*' to Write on Literal Topic 'orders'"),
        ("User:admin", "set offsets of group 'billing' in topic 'orders' [0=7]"),
        ("User:admin", "create topic 'implicit' automatically"),
        ("User:admin", "configure Broker '1' with ['ssl.key.password'=[hidden]]"),
        ("User:alice", "TopicAuthorizationFailed", "delete topic 'orders'"),
    ]:
        eventually(f"the log has {parts}", lambda parts=parts: has_line(*parts))


def test_other_users_cannot_read_the_data(secured, directory):
    files = [directory / "data", *(directory / "data").glob("*")]
    assert len(files) > 1 and not [file for file in files if file.stat().st_mode & stat.S_IRWXO]


def test_a_client_of_the_controller_listener_has_its_addresss_connection_rate(secured):
    with secured.connect("admin") as admin:
        succeed(admin, "AlterClientQuotas", entries=[quota(("ip", HOST), key="connection_creation_rate", value=1)])
        await_metadata(admin)
        try:
            with concurrent.futures.ThreadPoolExecutor(20) as pool:
                secured.connect_to_controller("alice").socket.close()
                attempts = [pool.submit(secured.connect_to_controller, "alice") for _ in range(40)]
            assert any(isinstance(attempt.exception(), ConnectionError) for attempt in attempts)
            secured.connect_to_controller("broker").socket.close()
        finally:
            succeed(admin, "AlterClientQuotas", entries=[quota(("ip", HOST), key="connection_creation_rate", value=1_000_000)])
