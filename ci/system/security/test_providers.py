"""An identity provider that fails or rotates its key, and whom HTTPS trusts. `ci/lane security oauth` runs a real provider."""

import subprocess
import tempfile
import types

import pytest

from support.node import HOST, Node, eventually, steady_port
from support.pki import Authority, Issuer
from support.protocol import Connection
from support.secured_node import SECURITY


def jaas(trusted, options=""):
    return {"sasl.jaas.config": f'{SECURITY}.oauthbearer.OAuthBearerLoginModule required ssl.truststore.location="{trusted}" {options};'}


@pytest.fixture
def setup(binary, tmp_path):
    issuer, identity, port = Issuer(tmp_path), Authority(tmp_path).issue("provider", is_ca=True), steady_port()
    with issuer.serve({"app": "a%2Bb+c"}, identity, seconds=4) as url:
        node = Node(binary, tmp_path / "data", port, settings=jaas(identity.cert, 'debug=true ssl.keystore.location="missing.jks"') | {
            "listeners": f"SASL_PLAINTEXT://{HOST}:{port}", "sasl.enabled.mechanisms": "OAUTHBEARER",
            "sasl.oauthbearer.jwks.endpoint.url": f"{url}/jwks", "sasl.oauthbearer.expected.issuer": issuer.issuer,
            "sasl.oauthbearer.expected.audience": issuer.audience}).start()
        client = jaas(identity.cert) | {
            "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER", "sasl.oauthbearer.token.endpoint.url": f"{url}/token",
            "sasl.oauthbearer.client.credentials.client.id": "app", "sasl.oauthbearer.client.credentials.client.secret": "a+b c",
            "sasl.oauthbearer.header.urlencode": "true", "bootstrap.servers": node.address}

        def command(words, changes=()):
            # Each command has its own file, because an earlier one may be about to read it.
            with tempfile.NamedTemporaryFile("w", dir=tmp_path, delete=False) as file:
                file.writelines(f"{key}={value}\n" for key, value in (client | dict(changes)).items())
            return [binary, *words.split(), "--command-config", file.name]

        def run(words, changes=()):
            return subprocess.run(command(words, changes), input="record\n", capture_output=True, text=True, timeout=60)

        yield types.SimpleNamespace(issuer=issuer, identity=identity, node=node, command=command, run=run)
        node.close()


def test_a_consumer_outlasts_an_outage_that_is_longer_than_its_token(setup, tmp_path):
    setup.issuer.failures = 2
    setup.run("topics create t").check_returncode()
    output = tmp_path / "output"
    with open(output, "w") as file, subprocess.Popen(setup.command("consume t --follow --timeout 60"), stdout=file) as consumer:
        try:
            setup.run("produce t").check_returncode()
            eventually("the first record", output.read_text)
            setup.issuer.failures = 6
            eventually("the consumer retries", lambda: not setup.issuer.failures)
            setup.run("produce t").check_returncode()
            eventually("the second record", lambda: output.read_text() == "record\n" * 2)
        finally:
            consumer.kill()


def test_the_first_token_of_a_new_key_is_accepted(setup, tmp_path):
    def login(signer):
        with Connection(setup.node.port) as connection:
            connection.call("SaslHandshake", mechanism="OAUTHBEARER")
            return connection.call("SaslAuthenticate", auth_bytes=f"n,,\x01auth=Bearer {signer.token('app')}\x01\x01")

    new, unknown = Issuer(tmp_path, "new"), Issuer(tmp_path, "unknown")
    setup.issuer.jwks = new.jwks
    assert login(new)["session_lifetime_ms"] > 0
    assert b"invalid_token" in login(unknown)["auth_bytes"]
    setup.issuer.failures = 1000
    with pytest.raises(ConnectionError):
        login(unknown)
    setup.node.says("jwks_refresh_failed", "identity provider", "503")
    assert login(new)["session_lifetime_ms"] > 0


def test_mistakes_and_ignored_options_are_named(setup, tmp_path):
    setup.node.says("no effect: debug")
    setup.node.says("gets no client certificate", "missing.jks")
    done = setup.run("topics list", jaas(setup.identity.cert, "audience=hidden") | {"sasl.login.read.timeout.ms": 1})
    assert done.returncode == 0 and "hidden" not in done.stderr
    assert done.stderr.count("no effect: audience") == done.stderr.count("no effect: sasl.login.read.timeout.ms") == 1
    assert "401 Unauthorized (invalid_client)" in setup.run("topics list", {"sasl.oauthbearer.header.urlencode": "false"}).stderr
    assert "TLS failed" in setup.run("topics list", jaas(Authority(tmp_path, "other").cert)).stderr


def test_an_unusable_key_store_fails_a_login_only_if_the_provider_demands_a_certificate(setup, tmp_path):
    authority, missing = Authority(tmp_path, "clients"), 'ssl.keystore.location="missing.jks"'
    (tmp_path / "garbage").write_text("no key")
    for options in missing, f'ssl.keystore.location="{tmp_path}/garbage"', 'ssl.keystore.type="PKCS11"':
        done = setup.run("topics list", jaas(setup.identity.cert, options))
        assert done.returncode == 0 and done.stderr.count("gets no client certificate: ssl.keystore.") == 1, done.stderr
    with setup.issuer.serve({"app": "a%2Bb+c"}, setup.identity, client_authority=authority.cert) as url:
        strict = {"sasl.oauthbearer.token.endpoint.url": f"{url}/token"}
        done = setup.run("topics list", strict | jaas(setup.identity.cert, missing))
        assert done.returncode == 1 and "the key store is unusable: ssl.keystore.location: missing.jks" in done.stderr, done.stderr
        done = setup.run("topics list", strict | jaas(setup.identity.cert, f'ssl.keystore.location="{authority.issue("app").pem()}"'))
        assert (done.returncode, done.stderr) == (0, "")


@pytest.mark.parametrize(("trusted", "logged"), [("ca", "Not Implemented"), ("store", "Not Implemented"), ("other", "UnknownIssuer")])
def test_an_object_store_has_a_trust_store(binary, tmp_path, trusted, logged):
    """The server is no store, so its status shows that the handshake has succeeded."""
    authority = Authority(tmp_path)
    authority.issue("other")
    with Issuer(tmp_path).serve({}, authority.issue("store")) as url:
        store = {"url": "s3://bucket", "endpoint": url, "access.key.id": "id", "secret.access.key": "secret",
                 "ssl.truststore.location": tmp_path / f"{trusted}.crt"}
        node = Node(binary, tmp_path / "data", settings={f"remote.log.storage.{key}": value for key, value in store.items()}).start()
        try:
            node.says("remote_store_failed", logged)
        finally:
            node.close()
