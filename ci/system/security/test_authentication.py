"""librdkafka, the Java client and franz-go log in with each mechanism, over TLS and without. Also re-authentication and byte quotas.

The long lane runs the same tests against Apache Kafka.
"""

import json
import logging
import pathlib
import re
import struct
import subprocess
import time

import pytest
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition

from support import secured_node, wire
from support.kafka import java
from support.node import eventually
from support.pki import Authority, Issuer
from support.protocol import Connection, error_codes
from support.secured_node import (
    KAFKA_VERSION,
    LISTENERS,
    PASSWORD,
    SECURITY,
    SESSION_MS,
    acl,
    await_metadata,
    create_topics,
    scram_credential,
    succeed,
)
from system.clients import franz_go
from system.clients.librdkafka import COMMON
from system.security.authorization.data import produce
from system.security.authorization.security import quota

HERE = pathlib.Path(__file__).parent
TOPIC = "logins"
MODULES = {
    "PLAIN": "plain.PlainLoginModule",
    "SCRAM-SHA-256": "scram.ScramLoginModule",
    "SCRAM-SHA-512": "scram.ScramLoginModule",
    "OAUTHBEARER": "oauthbearer.OAuthBearerLoginModule",
}
WAYS = [(listener, mechanism) for listener in ("SASL", "SASLTLS") for mechanism in MODULES] + [("MTLS", None)]
CASES = {f"{way[0]}-{way[1] or 'certificate'}-{kind}": (*way, kind) for way in WAYS for kind in ("valid", "wrong")}
EXPECTED = {name: "ok" if kind == "valid" else "refused" for name, (_, _, kind) in CASES.items()}
SASL_AUTHENTICATION_FAILED = 58


@pytest.fixture(scope="module", params=["highwater", pytest.param("kafka", marks=pytest.mark.long)])
def broker(request, binary, tmp_path_factory):
    """Only `alice` may use the topic, so a round trip also shows that the broker derived the right principal."""
    directory = tmp_path_factory.mktemp("authentication")
    with secured_node.start(binary if request.param == "highwater" else None, directory, ["alice", "limited"]) as broker:
        with broker.connect("admin") as admin:
            create_topics(admin, TOPIC, "quotas", "barrier")
            for bits in 256, 512:
                succeed(admin, "AlterUserScramCredentials", upsertions=[scram_credential("alice", bits)])
            rights = [acl(user, f"All Topic:{TOPIC}") for user in ("alice", "CN=alice")]
            succeed(admin, "CreateAcls", creations=[*rights, acl("*", "All Topic:quotas")])
            await_metadata(admin)
        yield broker


@pytest.fixture(scope="module")
def logins(broker, tmp_path_factory):
    """The credentials of each case. A wrong token or certificate has the right names, and is signed with another key."""
    directory = tmp_path_factory.mktemp("untrusted")
    tokens = {"valid": broker.issuer.token("alice"), "wrong": Issuer(directory).token("alice")}
    passwords = {"valid": PASSWORD, "wrong": "wrong"}
    identities = {"valid": broker.authority.issue("alice"), "wrong": Authority(directory).issue("alice")}

    def login(listener, mechanism, kind):
        found = {"address": broker.address(listener), "protocol": LISTENERS[listener]}
        if found["protocol"].endswith("SSL"):
            found["ca"] = str(broker.authority.cert)
        if mechanism:
            return found | {"mechanism": mechanism, "user": "alice", "secret": (tokens if mechanism == "OAUTHBEARER" else passwords)[kind]}
        identity = identities[kind]
        return found | {"cert": str(identity.cert), "key": str(identity.key), "key_store": str(identity.pem())}

    return {name: login(*case) for name, case in (CASES | {"reauthentication": ("REAUTH", "SCRAM-SHA-256", "valid")}).items()}


def renamed(login, **keys):
    return {key: login[name] for name, key in keys.items() if name in login}


def librdkafka_config(login):
    config = COMMON | renamed(login, address="bootstrap.servers", protocol="security.protocol", mechanism="sasl.mechanism")
    config |= renamed(login, ca="ssl.ca.location", cert="ssl.certificate.location", key="ssl.key.location")
    if login.get("mechanism") == "OAUTHBEARER":
        return config | {"oauth_cb": lambda _: (login["secret"], time.time() + 3600)}
    return config | renamed(login, user="sasl.username", secret="sasl.password")


def librdkafka_round_trip(config, value, is_done=lambda: True):
    refusals, reports = [], []

    def on_error(error):
        if error.code() == KafkaError._AUTHENTICATION or "alert" in error.str():
            refusals.append(error)

    producer = Producer(config | {"error_cb": on_error, "linger.ms": 0})

    def send():
        reports.clear()
        producer.produce(TOPIC, value, partition=0, on_delivery=lambda error, message: reports.append(error or message.offset()))
        eventually("a delivery report or a refusal", lambda: (producer.poll(0.01), reports or refusals)[1], pause=0)
        return refusals or isinstance(reports[0], KafkaError) or is_done()

    eventually("the producer is done", send)
    if refusals:
        producer.purge()
        producer.flush(0)
        return "refused"
    assert not isinstance(reports[0], KafkaError), reports
    consumer = Consumer(config | {"group.id": "unused", "enable.auto.commit": False, "fetch.wait.max.ms": 10})
    try:
        consumer.assign([TopicPartition(TOPIC, 0, reports[0])])
        # The consumer also reports that it may not use its group.
        (message,) = eventually("a record", lambda: (found := consumer.poll(0.01)) is not None and not found.error() and [found], pause=0)
        return "ok" if message.value() == value.encode() else f"consumed {message.value()}"
    finally:
        consumer.close()


@pytest.mark.parametrize("case", CASES)
def test_librdkafka(logins, case):
    assert librdkafka_round_trip(librdkafka_config(logins[case]), case) == EXPECTED[case]


def test_librdkafka_reauthenticates(logins, caplog):
    def has_reauthenticated():
        states = " ".join(re.findall(r"Broker changed state \w+ -> (\w+)", caplog.text))
        return re.search(r"REAUTH( AUTH\w*)* UP", states)

    caplog.set_level(logging.DEBUG, "librdkafka")
    debug = {"debug": "broker", "log_level": 7, "logger": logging.getLogger("librdkafka")}
    assert librdkafka_round_trip(librdkafka_config(logins["reauthentication"]) | debug, "again", has_reauthenticated) == "ok"


def java_config(login, token_file):
    config = renamed(login, address="bootstrap.servers", protocol="security.protocol", mechanism="sasl.mechanism")
    config |= renamed(login, ca="ssl.truststore.location", key_store="ssl.keystore.location")
    config |= {"ssl.truststore.type": "PEM"} if "ca" in login else {}
    config |= {"max.block.ms": "20000"}
    if "mechanism" not in login:
        return config | {"ssl.keystore.type": "PEM"}
    module = f"{SECURITY}.{MODULES[login['mechanism']]} required"
    if login["mechanism"] != "OAUTHBEARER":
        return config | {"sasl.jaas.config": f'{module} username="{login["user"]}" password="{login["secret"]}";'}
    token_file.write_text(login["secret"])
    return config | {
        "sasl.jaas.config": f"{module};",
        "sasl.login.callback.handler.class": f"{SECURITY}.oauthbearer.OAuthBearerLoginCallbackHandler",
        "sasl.oauthbearer.token.endpoint.url": token_file.as_uri(),
    }


def outcomes(command, cases, **options):
    done = subprocess.run(command, input=json.dumps(cases), capture_output=True, text=True, timeout=600, **options)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def test_java(logins, tmp_path):
    cases = {name: {"config": java_config(login, tmp_path / name)} for name, login in logins.items()}
    cases["reauthentication"]["reauthentications"] = 1
    program, *arguments = java(KAFKA_VERSION, HERE / "authentication" / "Authenticate.java", TOPIC, logs=tmp_path)
    allowed = "-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=" + ",".join((tmp_path / name).as_uri() for name in cases)
    assert outcomes([program, allowed, *arguments], cases) == EXPECTED | {"reauthentication": "ok"}


def test_franz_go(logins):
    assert outcomes(["go", "run", "./authenticate", TOPIC], {name: logins[name] for name in CASES}, cwd=franz_go.SOURCE) == EXPECTED


def send_raw_token(connection, password):
    """After SaslHandshake v0, tokens have a length and no Kafka header."""
    assert connection.call("SaslHandshake", 0, mechanism="PLAIN")["error_code"] == 0
    token = f"\0alice\0{password}".encode()
    return connection.exchange(struct.pack(">i", len(token)) + token)


def test_handshake_v0_takes_raw_tokens(broker):
    with Connection(broker.ports["SASL"]) as connection:
        assert send_raw_token(connection, PASSWORD) == b""
        succeed(connection, "Metadata", topics=[{"name": TOPIC}])
    with Connection(broker.ports["SASL"]) as connection, pytest.raises(ConnectionError):
        send_raw_token(connection, "wrong")


def test_a_wrong_password_has_the_message_that_applications_match(broker):
    with Connection(broker.ports["SASL"]) as connection:
        connection.call("SaslHandshake", 1, mechanism="PLAIN")
        response = connection.call("SaslAuthenticate", auth_bytes=b"\0alice\0wrong")
    assert response["error_message"] == "Authentication failed: Invalid username or password"


def test_a_request_before_authentication_closes_the_connection(broker):
    with Connection(broker.ports["SASL"]) as connection, pytest.raises(ConnectionError):
        connection.call("Metadata", topics=None)


def test_an_unknown_mechanism_is_refused_with_the_enabled_ones(broker):
    with Connection(broker.ports["SASL"]) as connection:
        response = connection.call("SaslHandshake", mechanism="GSSAPI")
    assert (response["error_code"], set(response["mechanisms"])) == (33, set(MODULES))


def test_an_expired_session_is_closed(broker):
    with Connection(broker.ports["REAUTH"]) as connection:
        assert 0 < connection.login("alice", PASSWORD)["session_lifetime_ms"] <= SESSION_MS
        with pytest.raises(ConnectionError):
            eventually("the session expires", lambda: not connection.call("Metadata", topics=[]))


def test_reauthentication_cannot_change_the_user(broker):
    with Connection(broker.ports["REAUTH"]) as connection:
        connection.login("alice", PASSWORD)
        assert connection.call("SaslHandshake", mechanism="PLAIN")["error_code"] == 0
        assert connection.call("SaslAuthenticate", auth_bytes=f"\0admin\0{PASSWORD}")["error_code"] == SASL_AUTHENTICATION_FAILED


@pytest.mark.parametrize("entity_type", ["user", "client-id"])
@pytest.mark.parametrize("key", ["producer_byte_rate", "consumer_byte_rate"])
def test_a_byte_quota_throttles(broker, key, entity_type):
    records = produce("quotas", records=wire.batch(b"x" * 30_000))
    partitions = [{"topic": "quotas", "partitions": [{"partition_max_bytes": 1000}]}]
    name, body = ("Produce", records) if key == "producer_byte_rate" else ("Fetch", {"topics": partitions})

    def throttle_time_ms(user, client_id):
        with broker.connect(user, client_id) as connection:
            response = connection.call(name, 12, **body)
        assert not error_codes(response)
        return response["throttle_time_ms"]

    limited = ("limited", "test") if entity_type == "user" else ("alice", "limited")
    with broker.connect("admin") as admin:
        succeed(admin, "Produce", 12, **records)
        succeed(admin, "AlterClientQuotas", entries=[quota((entity_type, "limited"), key=key, value=1000)])
        await_metadata(admin)
        # Kafka shortens a fetch to what the quota allows in its window, but always returns the first batch.
        assert throttle_time_ms(*limited) > 0
        assert throttle_time_ms("alice", "test") == 0
        succeed(admin, "AlterClientQuotas", entries=[quota((entity_type, "limited"), key=key, remove=True)])
        await_metadata(admin)
        assert throttle_time_ms(*limited) == 0
