"""Who counts as authenticated: what a trust store vouches for, and text that Java would expand."""

import contextlib
import copy
import os
import ssl
import subprocess
from unittest import mock

import pytest

from support.node import HOST, Node
from support.pki import PASSWORD, Authority
from support.protocol import Connection

PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"


@pytest.fixture
def authority(tmp_path):
    return Authority(tmp_path / "pki")


@contextlib.contextmanager
def running(binary, directory, protocol, settings):
    node = Node(binary, directory / "data", settings={"listeners": f"{protocol}://{HOST}:0"} | settings)
    try:
        yield node.start()
    finally:
        node.close()


def issued_by(issuer, authority, name):
    """Returns an identity that another one has signed, whose PEM store has both certificates."""
    signer = copy.copy(authority)
    signer.cert, signer.key = issuer.cert, issuer.key
    return signer.issue(name)


def concatenate(path, *files):
    path.write_bytes(b"".join(file.read_bytes() for file in files))
    return path


def connects(node, trusted, identity=None):
    context = ssl.create_default_context(cafile=trusted)
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    if identity:
        context.load_cert_chain(identity.pem())
    with contextlib.suppress(OSError), Connection(node.port) as connection:
        connection.socket = context.wrap_socket(connection.socket, server_hostname=HOST)
        return bool(connection.call("Metadata")["brokers"])
    return False


def topics_list(binary, node, directory, *lines):
    file = directory / "client.properties"
    file.write_text("\n".join(lines))
    command = [binary, "topics", "list", "-b", node.address, "--command-config", file]
    return subprocess.run(command, capture_output=True, text=True, timeout=60)


def test_only_an_authority_vouches_for_other_clients(binary, tmp_path, authority):
    alice = Authority(tmp_path / "other", "untrusted").issue("alice", usage="digitalSignature,keyCertSign")
    non_signer = authority.issue("non-signer", is_ca=True)
    expected = {
        alice: True,
        issued_by(alice, authority, "of-alice"): False,
        authority.issue("bob"): True,
        authority.issue("encipherer", usage="keyAgreement"): False,
        issued_by(authority.issue("signer", is_ca=True, usage="keyCertSign"), authority, "of-signer"): True,
        issued_by(non_signer, authority, "of-non-signer"): False,
    }
    trusted = concatenate(tmp_path / "trusted.pem", authority.cert, alice.cert, non_signer.cert)
    settings = {"ssl.keystore.location": authority.issue("node").pem(), "ssl.truststore.location": trusted, "ssl.client.auth": "required"}
    with running(binary, tmp_path, "SSL", settings) as node:
        assert {identity: connects(node, authority.cert, identity) for identity in expected} == expected


def test_our_client_takes_no_server_certificate_from_a_trusted_leaf(binary, tmp_path, authority):
    leaf = authority.issue("leaf")
    server = issued_by(leaf, authority, "server")
    with running(binary, tmp_path, "SSL", {"ssl.keystore.location": server.pem()}) as node:
        for trusted, is_accepted in (server.cert, True), (leaf.cert, False):
            done = topics_list(binary, node, tmp_path, "security.protocol=SSL", f"ssl.truststore.location={trusted}")
            assert (done.returncode == 0) == is_accepted, done.stderr


@pytest.mark.parametrize("curve", ["secp256r1", "secp384r1"])
def test_an_ec_key_from_keytool_serves_tls(binary, tmp_path, curve):
    store, certificate = tmp_path / "keys.p12", tmp_path / "node.crt"
    keytool = ["keytool", "-J-XX:TieredStopAtLevel=1", "-keystore", store, "-storepass", PASSWORD, "-alias", "node"]
    subprocess.run([*keytool, "-genkeypair", "-keyalg", "EC", "-groupname", curve, "-dname", "CN=a", "-ext", f"SAN=ip:{HOST}"], check=True)
    subprocess.run(["openssl", "pkcs12", "-in", store, "-passin", f"pass:{PASSWORD}", "-nokeys", "-out", certificate], check=True)
    with running(binary, tmp_path, "SSL", {"ssl.keystore.location": store, "ssl.keystore.password": PASSWORD}) as node:
        assert connects(node, certificate)


def test_a_reload_keeps_the_subject_if_a_setting_says_so(binary, tmp_path, authority):
    store = authority.issue("node").pem()
    with running(binary, tmp_path, "SSL", {"ssl.keystore.location": store, "ssl.allow.dn.changes": "false"}) as node:
        authority.issue("other").pem().replace(store)
        node.says("tls_reload_failed", "ssl.allow.dn.changes")


def logs_in(node, password):
    with Connection(node.port) as connection:
        connection.call("SaslHandshake", mechanism="PLAIN")
        return connection.call("SaslAuthenticate", auth_bytes=f"\0admin\0{password}")["error_code"] == 0


def test_a_provider_supplies_the_password_of_a_node_and_of_the_command_line(binary, tmp_path):
    (tmp_path / "users").write_text("admin=right\n")
    placeholder = f"${{file:{tmp_path}/users:admin}}"
    provider = {"config.providers": "file", "config.providers.file.class": "org.apache.kafka.common.config.provider.FileConfigProvider"}
    settings = provider | {"sasl.enabled.mechanisms": "PLAIN", "sasl.jaas.config": f'{PLAIN} user_admin="{placeholder}";'}
    client = provider | {"sasl.mechanism": "PLAIN", "sasl.jaas.config": f'{PLAIN} username=admin password="{placeholder}";'}
    with running(binary, tmp_path, "SASL_PLAINTEXT", settings) as node:
        assert logs_in(node, "right") and not logs_in(node, placeholder)
        done = topics_list(binary, node, tmp_path, "security.protocol=SASL_PLAINTEXT", *map("=".join, client.items()))
        assert done.returncode == 0, done.stderr


def test_a_jaas_file_is_expanded_and_an_entry_that_it_would_override_is_refused(binary, tmp_path):
    file = tmp_path / "jaas.conf"
    file.write_text(f'KafkaServer {{ {PLAIN} user_admin="${{admin.password}}"; }};')
    retired = f'{PLAIN} user_admin="retired";'
    settings = {"sasl.enabled.mechanisms": "PLAIN", "java.security.auth.login.config": file}
    with mock.patch.dict(os.environ, KAFKA_OPTS="-Dadmin.password=right"), running(binary, tmp_path, "SASL_PLAINTEXT", settings) as node:
        assert [logs_in(node, password) for password in ("right", "${admin.password}")] == [True, False]
        command = [*node.command(), "--check", "--override", f"sasl.jaas.config={retired}"]
        done = subprocess.run(command, capture_output=True, text=True, timeout=60)
        assert done.returncode == 1 and "no effect beside the JAAS file" in done.stderr
    done = subprocess.run([*node.command(), "--check"], capture_output=True, text=True, timeout=60)
    assert done.returncode == 1 and "user_admin has a placeholder" in done.stderr
