"""A node never runs with less than its variables ask for: it applies them, or refuses to start and changes nothing."""

import contextlib
import json
import socket
import subprocess

import pytest

from support.node import HOST, Node, eventually, steady_port

PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"
SASL = {"KAFKA_SASL_ENABLED_MECHANISMS": "PLAIN", "KAFKA_SASL_JAAS_CONFIG": f'{PLAIN} \\\n  user_admin="secret";'}
AUTHORIZER = {"KAFKA_AUTHORIZER_CLASS_NAME": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "KAFKA_SUPER_USERS": "User:admin"}
CONSENT = {"KAFKA_CONTROLLER_LISTENER_ALLOW_UNPROTECTED": "true"}
# It stands for the machine's outside address.
OUTSIDE = "127.0.0.2"


class Configured(Node):
    """A node whose settings are all variables."""

    def __init__(self, binary, directory, number=1):
        super().__init__(binary, directory / f"data-{number}", steady_port())
        self.controller_port = steady_port()
        self.variables = {"KAFKA_BROKER_ID": number, "KAFKA_LOG_DIRS": self.data, "KAFKA_LISTENERS": f"PLAINTEXT://{self.address}"}

    def with_controller(self, voters, protocol="PLAINTEXT"):
        self.variables |= {
            "KAFKA_LISTENERS": f"PLAINTEXT://{self.address},CONTROLLER://{OUTSIDE}:{self.controller_port}",
            "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": f"PLAINTEXT:{protocol},CONTROLLER:PLAINTEXT",
            "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
            "KAFKA_CONTROLLER_QUORUM_VOTERS": ",".join(
                f"{one.variables['KAFKA_BROKER_ID']}@{OUTSIDE}:{one.controller_port}" for one in voters
            ),
        }
        return self

    def command(self):
        return ["env", "-i", *(f"{name}={value}" for name, value in self.variables.items()), self.binary, "start", "--environment"]

    def refuses(self, *words):
        def files():
            return {path: path.is_file() and path.read_bytes() for path in [*self.data.parent.glob(self.data.name), *self.data.rglob("*")]}

        before = files()
        for check in ["--check"], []:
            done = subprocess.run([*self.command(), *check], capture_output=True, text=True, timeout=60)
            errors = "".join(line for line in done.stderr.splitlines() if line.startswith("highwater: "))
            assert done.returncode == 1 and all(word in errors for word in words), done.stderr
            assert files() == before

    def describe(self, topic, *options):
        command = [self.binary, "topics", "describe", topic, "-b", self.address, "-o", "json", *options]
        return subprocess.run(command, capture_output=True, text=True, timeout=60).stdout


@pytest.fixture
def new(binary, tmp_path):
    with contextlib.ExitStack() as stack:
        yield lambda number=1: stack.enter_context(contextlib.closing(Configured(binary, tmp_path, number)))


def test_each_ignored_setting_is_reported(new):
    node = new()
    node.variables |= {"KAFKA_RETENTION_MS": -1, "KAFKA_REPLICATION_FACTOR": 3}
    node.refuses("KAFKA_RETENTION_MS", "log.retention.ms", "KAFKA_REPLICATION_FACTOR", "default.replication.factor")


def test_a_second_zookeeper_broker_founds_no_directory_but_opens_its_own(new):
    node = new(2)
    node.variables["ZOOKEEPER_CONNECT"] = "zookeeper:2181"
    node.refuses("KAFKA_CONTROLLER_QUORUM_VOTERS")
    servers = node.variables.pop("ZOOKEEPER_CONNECT")
    node.start().stop()
    node.variables["ZOOKEEPER_CONNECT"] = servers
    node.start().says("WARN", "one of several")


def test_an_unprotected_controller_listener_is_local_until_another_node_registers(new):
    first, second = new(1), new(2)
    for node in first, second:
        node.with_controller([first], "SASL_PLAINTEXT").variables |= SASL
    second.variables["KAFKA_PROCESS_ROLES"] = "broker"
    second.refuses("controller.listener.allow.unprotected=true")
    first.start()
    socket.create_connection((HOST, first.controller_port)).close()
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection((OUTSIDE, first.controller_port))
    first.stop()
    for node in first, second:
        node.variables |= CONSENT
        node.start()
    second.stop()
    first.stop()
    del first.variables["KAFKA_CONTROLLER_LISTENER_ALLOW_UNPROTECTED"]
    first.refuses("node 2", "controller.listener.allow.unprotected=true")


def test_a_secured_node_has_its_topics_when_it_is_ready_and_never_changes_them(new, tmp_path):
    node, client = new(), tmp_path / "client.properties"
    node.with_controller([node], "SASL_PLAINTEXT").variables |= SASL | AUTHORIZER
    login = f'{PLAIN} username="admin" password="secret";'
    client.write_text(f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config={login}\n")
    node.variables["KAFKA_CREATE_TOPICS"] = "users:6:3"
    node.refuses("users needs several brokers")
    for topics in "users:6:1:compact", "users:2:3:delete":
        node.variables["KAFKA_CREATE_TOPICS"] = topics
        described = node.start().describe("users", "--command-config", client)
        assert len(json.loads(described)["partitions"]) == 6 and "compact" in described
        node.stop()


def test_acls_on_an_existing_topic_do_not_stop_a_restart(new):
    node = new()
    node.variables |= AUTHORIZER | {"KAFKA_SUPER_USERS": "", "KAFKA_ALLOW_EVERYONE_IF_NO_ACL_FOUND": "true", "KAFKA_CREATE_TOPICS": "t:1:1"}
    node.start()
    for resource in ["--topic", "t"], ["--cluster"]:
        subprocess.run([node.binary, "acls", "add", "--principal", "app", "--operation", "all", *resource, "-b", node.address], check=True)
    node.stop()
    node.start().stop()
    assert "KAFKA_CREATE_TOPICS: cannot" not in node.log.read_text()


@pytest.mark.parametrize("role", ["broker,controller", "controller"])
def test_a_replicated_topic_waits_for_its_brokers(new, role):
    first, *others = nodes = [new(number) for number in (1, 2, 3)]
    for node in nodes:
        node.with_controller([first]).variables["KAFKA_PROCESS_ROLES"] = role if node is first else "broker"
    first.variables["KAFKA_CREATE_TOPICS"] = "orders:1:2"
    if role == "controller":
        first.variables["KAFKA_LISTENERS"] = f"CONTROLLER://{OUTSIDE}:{first.controller_port}"
    with first.log.open("w") as log, subprocess.Popen(first.command(), stdout=subprocess.DEVNULL, stderr=log) as process:
        try:
            first.says("awaiting_topics")
            for node in others:
                node.start()
            described = eventually("the topic exists", lambda: others[0].describe("orders"))
            assert len(json.loads(described)["partitions"][0]["replicas"]) == 2
            for node in others:
                node.stop()
        finally:
            process.kill()
