"""Three nodes log in to each other with Keycloak's tokens under a checked load, while Keycloak rotates its key, hangs and restarts."""
import contextlib
import json
import pathlib
import signal
import subprocess
import threading
import time
from collections.abc import Iterator, Mapping
from typing import Any

from support import kafka, keycloak, numbered
from support.cluster import Cluster
from support.keycloak import Keycloak
from support.node import HOST, eventually, steady_port
from support.run import Failed, say
from support.secured_node import KAFKA_VERSION, SECURITY
from system.tiering.nodes import cli, command, require

# A token is refreshed at half of its lifetime, so the other half remains whenever an outage starts.
LIFETIME_S, SHORT_OUTAGE_S = 60, 24
TOPIC, PARTITIONS = "load", 3


def login(provider: Keycloak, client: str) -> dict[str, str]:
    # Only the provider's own certificate is trusted, not its authority.
    trust = f'ssl.truststore.type="PEM" ssl.truststore.location="{provider.identity.cert}"'
    return {"sasl.jaas.config": f"{SECURITY}.oauthbearer.OAuthBearerLoginModule required {trust};",
            "sasl.login.callback.handler.class": f"{SECURITY}.oauthbearer.OAuthBearerLoginCallbackHandler",
            "sasl.oauthbearer.token.endpoint.url": provider.token_url, "sasl.oauthbearer.header.urlencode": "true",
            "sasl.oauthbearer.client.credentials.client.id": client, "sasl.oauthbearer.client.credentials.client.secret": keycloak.SECRET}


class Scenario:
    """The load and the observations use a plaintext listener, so that they depend only on the logins between the nodes."""

    def __init__(self, binary: pathlib.Path, directory: pathlib.Path, provider: Keycloak) -> None:
        self.binary, self.directory, self.provider = binary, directory, provider
        self.cluster = Cluster(binary, directory, 3, **login(provider, "node"), **{
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,OAUTH:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
            "sasl.enabled.mechanisms": "OAUTHBEARER", "sasl.mechanism.controller.protocol": "OAUTHBEARER",
            "sasl.oauthbearer.jwks.endpoint.url": provider.jwks_url, "sasl.oauthbearer.expected.issuer": provider.issuer,
            "sasl.oauthbearer.expected.audience": keycloak.AUDIENCE, "min.insync.replicas": "2",
            # Every connection must log in again during every outage.
            "connections.max.reauth.ms": "8000"})
        addresses = {node: f"{HOST}:{steady_port()}" for node in self.cluster.nodes.values()}
        for node, address in addresses.items():
            for key in "listeners", "advertised.listeners":
                node.settings[key] += f",OAUTH://{address}"
        self.client = login(provider, "app") | {"bootstrap.servers": ",".join(addresses.values()), "security.protocol": "SASL_PLAINTEXT",
                                                "sasl.mechanism": "OAUTHBEARER"}
        self.load = numbered.Load(self.cluster.address, TOPIC, PARTITIONS)

    def cli(self, *words: object) -> Any:
        return cli(self.binary, self.cluster.address, *words)

    def as_client(self, config: Mapping[str, str], *words: str) -> list[str]:
        file = self.directory / f"{words[0]}.properties"
        file.write_text("".join(f"{key}={value}\n" for key, value in config.items()))
        return [str(self.binary), *words, "--command-config", str(file)]

    def list_topics(self, config: Mapping[str, str]) -> subprocess.CompletedProcess[str]:
        return subprocess.run(self.as_client(config, "topics", "list"), capture_output=True, text=True, timeout=120)

    def check_our_client(self) -> None:
        done = self.list_topics(self.client)
        require(TOPIC in done.stdout and not done.stderr, f"our client failed: {done.stderr}")

    def check_java(self) -> None:
        source = pathlib.Path(__file__).parent / "authentication" / "Authenticate.java"
        program, *arguments = kafka.java(KAFKA_VERSION, source, "java", logs=self.directory)
        done = subprocess.run([program, f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={self.provider.token_url}", *arguments],
                              input=json.dumps({"java": {"config": self.client}}), capture_output=True, text=True, timeout=300)
        require('{"java":"ok"}' in done.stdout, f"the Java client failed: {done.stdout}{done.stderr[-2000:]}")

    def count(self, event: str) -> list[int]:
        return [node.said().count(event) for node in self.cluster.nodes.values()]

    def is_healthy(self) -> bool:
        health = command(self.binary, self.cluster.address, "cluster", "health")
        return subprocess.run(health, capture_output=True, timeout=300).returncode == 0

    def commit_for(self, seconds: float) -> None:
        """Demands that the quorum commits changes throughout, and that no login between the nodes fails."""
        end = time.monotonic() + seconds
        while (began := time.monotonic()) < end:
            self.cli("configs", "set", "topic", "java", f"retention.ms={time.time_ns()}")
            require(time.monotonic() - began < SHORT_OUTAGE_S / 2, "a metadata change has stalled")
            require(not any(self.count("peer_authentication_failed")), "a login between the nodes has failed")
            time.sleep(0.5)

    def rotate(self) -> None:
        # Each client is the first to show the brokers a new key, and has one attempt.
        for check in self.check_java, self.check_our_client:
            say("rotating the signing key")
            self.provider.rotate_key()
            check()
        self.commit_for(LIFETIME_S)

    def short_outages(self) -> None:
        """Repeats an outage until one has fallen on a refresh of each node."""
        for _ in range(5):
            say(f"the provider hangs for {SHORT_OUTAGE_S} s")
            self.provider.send_signal(signal.SIGSTOP)
            resume = threading.Timer(SHORT_OUTAGE_S, self.provider.send_signal, [signal.SIGCONT])
            resume.start()
            self.commit_for(SHORT_OUTAGE_S + LIFETIME_S / 4 + 5)
            if all(self.count("token_refresh_recovered")):
                return
        raise Failed("a node has not logged the outages")

    def long_outage(self) -> float:
        """Returns the seconds from the provider's return until the cluster is healthy."""
        say("the provider stops until all tokens have expired")
        self.provider.stop()
        expired = time.monotonic() + LIFETIME_S
        error = self.list_topics(self.client).stderr
        require(f"identity provider at {self.provider.address}" in error, f"our client does not name the provider: {error}")
        eventually("all tokens have expired", lambda: time.monotonic() > expired and all(self.count("peer_authentication_failed")),
                   2 * LIFETIME_S, 1)
        self.provider.start()
        began = time.monotonic()
        eventually("the cluster heals", self.is_healthy, 120, 0.5)
        return time.monotonic() - began

    @contextlib.contextmanager
    def following(self) -> Iterator[None]:
        """Runs one consumer of ours, which must have read the whole load at the end."""
        output = self.directory / "consumed"
        with open(output, "wb") as file:
            consumer = subprocess.Popen(self.as_client(self.client, "consume", TOPIC, "--follow", "--timeout", "600"), stdout=file)
        try:
            yield
            eventually("our consumer has every record", lambda: output.read_bytes().count(b"\n") == self.load.rounds * PARTITIONS, 60, 1)
        finally:
            consumer.kill()
            consumer.wait()

    def run(self) -> dict[str, object]:
        self.cluster.start()
        self.cli("topics", "create", TOPIC, "--partitions", PARTITIONS)
        self.cli("topics", "create", "java", "--partitions", 1)
        error = self.list_topics(self.client | {"sasl.oauthbearer.client.credentials.client.secret": "wrong"}).stderr
        require("401" in error, f"a wrong secret gives: {error}")
        self.load.start()
        with self.following():
            self.rotate()
            self.short_outages()
            slowest = self.load.take_slowest()
            healed = self.long_outage()
            self.check_java()
            self.check_our_client()
            self.load.check(self.cluster.address)
        self.cluster.close()
        return {"oauth_records": self.load.rounds * PARTITIONS, "oauth_slowest_produce_s": f"{slowest:.1f}", "healed_s": f"{healed:.1f}"}


def run(binary: pathlib.Path, directory: pathlib.Path) -> dict[str, object]:
    provider = Keycloak(directory / "keycloak")
    scenario = Scenario(binary, directory, provider)
    try:
        provider.start()
        provider.create_realm(["node", "app"], LIFETIME_S)
        return scenario.run()
    except (AssertionError, Failed) as error:
        raise Failed(f"{scenario.cluster.said()}\n{error}") from error
    finally:
        scenario.load.stopped.set()
        scenario.cluster.kill()
        provider.kill()
