"""One secured node, which is Highwater or Apache Kafka with the same `server.properties`."""

import contextlib
import dataclasses
import hashlib
import os
import pathlib
import ssl
from collections.abc import Iterator, Sequence
from typing import Any
from unittest import mock

from support.kafka.broker import Broker
from support.node import HOST, Node, eventually, steady_port
from support.pki import Authority, Issuer
from support.protocol import Connection, Message, error_codes

KAFKA_VERSION = "4.4.0"
SECURITY = "org.apache.kafka.common.security"
# The password of every user.
PASSWORD = "user-secret"
# How long a session lasts on the listener REAUTH.
SESSION_MS = 1500
LISTENERS = {
    "PLAINTEXT": "PLAINTEXT",
    "MTLS": "SSL",
    "SASL": "SASL_PLAINTEXT",
    "SASLTLS": "SASL_SSL",
    "REAUTH": "SASL_PLAINTEXT",
    "CONTROLLER": "SSL",
}
# NOT_LEADER_OR_FOLLOWER, COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR and CONCURRENT_TRANSACTIONS.
RETRIABLE = {6, 14, 15, 16, 51}


@dataclasses.dataclass
class Secured:
    """What a client needs to connect. The user `admin` is a super user."""

    ports: dict[str, int]
    authority: Authority
    issuer: Issuer
    # Of a Highwater node.
    pid: int = 0
    contexts: dict[str, ssl.SSLContext] = dataclasses.field(default_factory=dict)

    def address(self, listener: str) -> str:
        return f"{HOST}:{self.ports[listener]}"

    def connect(self, user: str | None, client_id: str = "test") -> Connection:
        """Connects with SASL/PLAIN, or anonymously if `user` is `None`."""
        connection = Connection(self.ports["SASL" if user else "PLAINTEXT"], client_id)
        if user:
            connection.login(user, PASSWORD)
        return connection

    def connect_to_controller(self, name: str) -> Connection:
        """Connects to the controller listener as `User:CN=name`."""
        if name not in self.contexts:
            identity = self.authority.issue(f"client-{name}", subject=f"/CN={name}")
            self.contexts[name] = ssl.create_default_context(cafile=self.authority.cert)
            self.contexts[name].load_cert_chain(identity.cert, identity.key)
        connection = Connection(self.ports["CONTROLLER"])
        connection.socket = self.contexts[name].wrap_socket(connection.socket, server_hostname=HOST)
        connection.call("ApiVersions", 0)
        return connection

    def properties(self, users: Sequence[str]) -> dict[str, object]:
        listeners = [f"{name}://{self.address(name)}" for name in LISTENERS]
        passwords = " ".join(f'user_{user}="{PASSWORD}"' for user in ["admin", *users])
        per_listener = {
            "plain.sasl.jaas.config": f"{SECURITY}.plain.PlainLoginModule required {passwords};",
            "scram-sha-256.sasl.jaas.config": f"{SECURITY}.scram.ScramLoginModule required;",
            "scram-sha-512.sasl.jaas.config": f"{SECURITY}.scram.ScramLoginModule required;",
            "oauthbearer.sasl.jaas.config": f"{SECURITY}.oauthbearer.OAuthBearerLoginModule required;",
            "oauthbearer.sasl.server.callback.handler.class": f"{SECURITY}.oauthbearer.OAuthBearerValidatorCallbackHandler",
        }
        return {
            "process.roles": "broker,controller",
            "controller.quorum.voters": f"1@{self.address('CONTROLLER')}",
            "controller.listener.names": "CONTROLLER",
            "inter.broker.listener.name": "MTLS",
            "listeners": ",".join(listeners),
            "advertised.listeners": ",".join(listeners[:-1]),
            "listener.security.protocol.map": ",".join(f"{name}:{protocol}" for name, protocol in LISTENERS.items()),
            # The tests' records have old timestamps, and Kafka's first retention check comes after 30 s.
            "log.retention.ms": -1,
            # A member that a test has prepared sends no heartbeats.
            "group.share.session.timeout.ms": 3_600_000,
            "group.share.max.session.timeout.ms": 3_600_000,
            "group.consumer.session.timeout.ms": 3_600_000,
            "group.consumer.max.session.timeout.ms": 3_600_000,
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": self.authority.issue("broker").pem(),
            "ssl.truststore.type": "PEM",
            "ssl.truststore.location": self.authority.cert,
            "listener.name.mtls.ssl.client.auth": "required",
            "listener.name.controller.ssl.client.auth": "required",
            "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
            **{f"listener.name.{name}.{key}": value for name in ("sasl", "sasltls", "reauth") for key, value in per_listener.items()},
            "listener.name.reauth.connections.max.reauth.ms": SESSION_MS,
            "sasl.oauthbearer.jwks.endpoint.url": self.issuer.jwks.as_uri(),
            "sasl.oauthbearer.expected.issuer": self.issuer.issuer,
            "sasl.oauthbearer.expected.audience": self.issuer.audience,
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:admin;User:CN=broker",
            "group.initial.rebalance.delay.ms": 0,
            "offsets.topic.num.partitions": 1,
            "transaction.state.log.num.partitions": 1,
        }


@contextlib.contextmanager
def start(binary: pathlib.Path | None, directory: pathlib.Path, users: Sequence[str]) -> Iterator[Secured]:
    """Runs that Highwater binary, or Kafka if `binary` is `None`. `users` can log in with PLAIN."""
    secured = Secured({name: steady_port() for name in LISTENERS}, Authority(directory / "pki"), Issuer(directory / "pki"))
    port = secured.ports["PLAINTEXT"]
    properties: dict[str, Any] = secured.properties(users)
    broker: Node | Broker
    if binary:
        broker = Node(binary, directory / "data", port, settings=properties)
    else:
        broker = Broker(KAFKA_VERSION, directory / "kafka", port=port, **properties)
    # Kafka reads keys only from URLs that a system property allows.
    allowed = {"JAVA_TOOL_OPTIONS": f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={secured.issuer.jwks.as_uri()}"}
    try:
        with mock.patch.dict(os.environ, allowed):
            broker.start()
        if isinstance(broker, Node) and broker.process:
            secured.pid = broker.process.pid
        eventually("every listener accepts connections", lambda: all(map(_is_open, secured.ports.values())))
        yield secured
    finally:
        broker.close()


def _is_open(port: int) -> bool:
    with contextlib.suppress(ConnectionRefusedError), Connection(port):
        return True
    return False


def succeed(connection: Connection, name: str, version: int | None = None, /, **body: Any) -> Message:
    """Sends a request until it has no error. Retries also while a new topic is unknown (UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID)."""

    def attempt() -> Message | None:
        response = connection.call(name, version, **body)
        assert error_codes(response) <= RETRIABLE | {3, 100}, f"{name}: {response}"
        return None if error_codes(response) else response

    response: Message = eventually(f"{name} succeeds", attempt)
    return response


def create_topics(admin: Connection, *names: str) -> dict[str, bytes]:
    """Creates topics of one partition, waits until they have a leader, and returns their ids."""
    created = succeed(admin, "CreateTopics", topics=[{"name": name, "num_partitions": 1, "replication_factor": 1} for name in names])
    succeed(admin, "ListOffsets", replica_id=-1, topics=[{"name": name, "partitions": [{"timestamp": -1}]} for name in names])
    return {topic["name"]: topic["topic_id"] for topic in created["topics"]}


def await_metadata(admin: Connection) -> None:
    """Waits until the broker has applied all earlier metadata changes. Needs a topic named `barrier`.

    Kafka shows a change before its authorizer and quota managers have it. They have it once a later change shows, hence two changes.
    """
    resource = {"resource_type": 2, "resource_name": "barrier"}

    def change(value: str) -> None:
        def is_visible() -> bool:
            described = succeed(admin, "DescribeConfigs", resources=[resource | {"configuration_keys": ["retention.ms"]}])
            return bool(described["results"][0]["configs"][0]["value"] == value)

        succeed(admin, "IncrementalAlterConfigs", resources=[resource | {"configs": [{"name": "retention.ms", "value": value}]}])
        eventually("the broker applies a config change", is_visible, pause=0.002)

    change("100000001")
    change("100000002")


def scram_credential(user: str, bits: int = 256, iterations: int = 4096) -> Message:
    """Returns an upsertion for AlterUserScramCredentials."""
    salted = hashlib.pbkdf2_hmac(f"sha{bits}", PASSWORD.encode(), b"salt", iterations)
    return {"name": user, "mechanism": bits // 256, "iterations": iterations, "salt": b"salt", "salted_password": salted}


RESOURCE_TYPES = ["Unknown", "Any", "Topic", "Group", "Cluster", "TransactionalId", "DelegationToken", "User"]
PATTERN_TYPES = ["Unknown", "Any", "Match", "Literal", "Prefixed"]
PERMISSIONS = ["Unknown", "Any", "Deny", "Allow"]
OPERATIONS = [
    *["Unknown", "Any", "All", "Read", "Write", "Create", "Delete", "Alter", "Describe", "ClusterAction", "DescribeConfigs"],
    *["AlterConfigs", "IdempotentWrite", "CreateTokens", "DescribeTokens", "TwoPhaseCommit"],
]


def acl(user: str, right: str) -> Message:
    """Returns a creation for CreateAcls. A right is `[Deny] OPERATION TYPE[:NAME] [from HOST]`, and `NAME*` is a prefix."""
    rule, _, host = right.partition(" from ")
    operation, resource = rule.removeprefix("Deny ").split()
    resource_type, _, name = resource.partition(":")
    is_prefix = name != "*" and name.endswith("*")
    return {
        "resource_type": RESOURCE_TYPES.index(resource_type),
        "resource_name": name[:-1] if is_prefix else name or "kafka-cluster",
        "resource_pattern_type": PATTERN_TYPES.index("Prefixed" if is_prefix else "Literal"),
        "principal": f"User:{user}",
        "host": host or "*",
        "operation": OPERATIONS.index(operation),
        "permission_type": PERMISSIONS.index("Deny" if rule.startswith("Deny ") else "Allow"),
    }
