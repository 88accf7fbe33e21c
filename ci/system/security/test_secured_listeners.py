"""Key stores, bad certificates, unsafe settings, the limits before authentication, HTTPS, and the quotas that are not on bytes."""

import socket
import ssl
import struct
import subprocess
import urllib.request

import pytest

from support import secured_node, wire
from support.node import HOST, eventually, steady_port
from support.pki import Authority
from support.protocol import Connection, error_codes

PASSWORD = "store-secret"


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("pki"))


def start(binary, directory, key_store, *lines):
    file = directory / "server.properties"
    file.write_text("\n".join([f"log.dirs={directory}/data", f"listeners=SSL://{HOST}:0", f"ssl.keystore.location={key_store}", *lines]))
    return subprocess.Popen([binary, "start", file], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


@pytest.mark.parametrize("kind", ["pem", "pkcs12", "jks"])
def test_each_store_format_serves_tls_and_https(binary, tmp_path, authority, kind):
    identity, metrics = authority.issue(kind), f"{HOST}:{steady_port()}"
    store = identity.jks(PASSWORD, PASSWORD) if kind == "jks" else getattr(identity, kind)(PASSWORD)
    key = "ssl.key.password" if kind == "pem" else "ssl.keystore.password"
    context = ssl.create_default_context(cafile=authority.cert)
    with start(binary, tmp_path, store, f"{key}={PASSWORD}", f"metrics.listen={metrics}", "metrics.security.protocol=SSL") as node:
        try:
            port = int(node.stdout.readline().split(":")[1])
            with context.wrap_socket(socket.create_connection((HOST, port)), server_hostname=HOST) as connection:
                assert connection.version() == "TLSv1.3"
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
            assert b"highwater_authentication_failures_total" in opener.open(f"https://{metrics}/metrics").read()
        finally:
            node.kill()
    with start(binary, tmp_path, store, f"{key}=wrong-secret") as node:
        error = node.communicate()[1]
    assert str(store) in error and f"correct {key}" in error and "wrong-secret" not in error


@pytest.mark.parametrize(("fault", "cure"), [({"expired": True}, "issue a new one"), ({"v1": True}, "v3"), ({"san": False}, "AltName")])
def test_a_bad_certificate_names_its_file_and_the_cure(binary, tmp_path, authority, fault, cure):
    store = authority.issue("-".join(fault), **fault).pem()
    with start(binary, tmp_path, store) as node:
        error = node.communicate(timeout=60)[1]
    assert node.returncode == 1 and str(store) in error and cure in error


BROKER_ONLY = ["process.roles=broker", "node.id=2", f"controller.quorum.voters=1@{HOST}:9093", "controller.listener.names=CONTROLLER"]


@pytest.mark.parametrize(
    ("settings", "error"),
    [
        ([*BROKER_ONLY, "listener.security.protocol.map=SASL_SSL:SASL_SSL,CONTROLLER:SSL"], "replication that does not authenticate"),
        (["listener.name.typo.ssl.client.auth=required"], "there is no listener typo"),
        (["listener.name.typo.sasl.enabled.mechanisms=PLAIN"], "there is no listener typo"),
        (["sasl.jaas.config=${file:users:admin}"], "a placeholder that no provider"),
    ],
)
def test_settings_that_leave_a_listener_less_protected_are_rejected(binary, tmp_path, authority, settings, error):
    stores = [f"ssl.keystore.location={authority.issue('node').pem()}", f"ssl.truststore.location={authority.cert}"]
    file = tmp_path / "server.properties"
    sasl = [f"listeners=SASL_SSL://{HOST}:0", "sasl.enabled.mechanisms=SCRAM-SHA-512"]
    file.write_text("\n".join([f"log.dirs={tmp_path}/data", *sasl, *stores, *settings]))
    done = subprocess.run([binary, "start", file, "--check"], capture_output=True, text=True, timeout=60)
    assert done.returncode == 1 and error in done.stderr


@pytest.fixture
def secured(binary, tmp_path):
    with secured_node.start(binary, tmp_path, []) as node:
        yield node


def test_a_client_that_has_not_authenticated_gets_little(secured):
    address = (HOST, secured.ports["SASL"])
    with socket.create_connection(address, 30) as silent, socket.create_connection(address, 5) as large:
        large.sendall(struct.pack(">i", 512 * 1024 + 1))
        assert large.recv(1) == b""
        with Connection(secured.ports["SASL"]) as early, pytest.raises(OSError):
            early.call("Metadata")
        assert silent.recv(1) == b""


def test_the_mutation_and_connection_quotas_apply(secured):
    def set_quota(entity_type, key):
        entry = {"entity": [{"entity_type": entity_type, "entity_name": None}], "ops": [{"key": key, "value": 1.0}]}
        secured_node.succeed(admin, "AlterClientQuotas", entries=[entry])

    def is_refused():
        with socket.create_connection((HOST, secured.ports["PLAINTEXT"]), 0.05) as connection:
            try:
                return connection.recv(1) == b""
            except TimeoutError:
                return False

    with secured.connect("admin") as admin:
        set_quota("ip", "connection_creation_rate")
        eventually("the broker closes a new connection", is_refused, pause=0)
        set_quota("user", "controller_mutation_rate")
        topics = [{"name": name, "num_partitions": 20, "replication_factor": 1} for name in "ab"]
        response = admin.call("CreateTopics", topics=topics, timeout_ms=30_000)
    assert error_codes(response) == {89} and response["throttle_time_ms"] > 0


def test_a_client_cannot_avoid_its_quota_on_the_controller_listener(secured):
    identity, context = secured.authority.issue("alice"), ssl.create_default_context(cafile=secured.authority.cert)
    context.load_cert_chain(identity.cert, identity.key)

    def connect(listener):
        connection = Connection(secured.ports[listener])
        connection.socket = context.wrap_socket(connection.socket, server_hostname=HOST)
        connection.call("ApiVersions", 0)
        return connection

    with secured.connect("admin") as admin:
        secured_node.create_topics(admin, "orders", "barrier")
        secured_node.succeed(admin, "CreateAcls", creations=[secured_node.acl("CN=alice", "Write Topic:orders")])
        quota = {"entity": [{"entity_type": "user", "entity_name": "CN=alice"}], "ops": [{"key": "producer_byte_rate", "value": 10.0}]}
        secured_node.succeed(admin, "AlterClientQuotas", entries=[quota])
        secured_node.await_metadata(admin)
    produce = {"acks": 1, "topic_data": [{"name": "orders", "partition_data": [{"records": wire.batch(bytes(1000))}]}]}
    with connect("MTLS") as client:
        response = client.call("Produce", 9, **produce)
    assert not error_codes(response) and response["throttle_time_ms"] > 0
    with connect("CONTROLLER") as client, pytest.raises(ConnectionError):
        client.call("Produce", 9, **produce)
