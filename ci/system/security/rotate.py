"""Three nodes with mutual TLS on every listener replace all certificates, including the CA's, under a checked load."""
import functools
import pathlib
import ssl
from collections.abc import Mapping
from typing import Any, cast

from confluent_kafka.admin import AdminClient, NewTopic

from support import numbered, wire
from support.cluster import Cluster, Member
from support.node import eventually
from support.pki import Authority, Identity
from support.run import Failed, say
from system.security import tls

NODES, PARTITIONS = (1, 2, 3), 6
RELOADED = "tls_reloaded"


class Generation:
    """A CA, and the certificates that it has issued to the nodes and to the client."""

    def __init__(self, directory: pathlib.Path, name: str) -> None:
        self.authority = Authority(directory / name, f"{name}-ca")
        self.nodes = {number: self.authority.issue(f"node-{number}") for number in NODES}
        self.client = self.authority.issue("client")


def replace(file: pathlib.Path, source: pathlib.Path) -> None:
    """Replaces a file atomically, so that a node never reads half of it."""
    temporary = file.with_suffix(".new")
    temporary.write_bytes(source.read_bytes())
    temporary.replace(file)


class Secured(Member):
    """A node whose client listener and controller listener both require a client certificate."""

    def __init__(self, binary: pathlib.Path, directory: pathlib.Path, number: int, port: int, voters: Mapping[int, str],
                 settings: Mapping[str, object]) -> None:
        super().__init__(binary, directory, number, port, voters, settings)
        self.keys, self.trusted = directory / f"node-{number}.keys.pem", directory / f"node-{number}.trusted.pem"
        self.ports = {"client": port, "controller": int(voters[number].rpartition(":")[2])}
        self.settings |= tls.mutual(self.keys, self.trusted) | tls.AUTHORIZER | {
            "listeners": f"SSL://{self.address},CONTROLLER://{voters[number]}",
            "advertised.listeners": f"SSL://{self.address}",
            "inter.broker.listener.name": "SSL",
            "listener.security.protocol.map": "SSL:SSL,CONTROLLER:SSL",
            "super.users": ";".join(["User:CN=client", *(f"User:CN=node-{node}" for node in NODES)]),
        }

    def reload(self, file: pathlib.Path, source: pathlib.Path) -> None:
        """Replaces one of the node's stores, and waits until the node logs a reload."""
        reloads = self.said().count(RELOADED)
        replace(file, source)
        eventually(f"node {self.number} logs {RELOADED} for {file.name}", lambda: self.said().count(RELOADED) > reloads)


class SecuredCluster(Cluster):
    member = Secured


def presented(port: int, client: ssl.SSLContext) -> bytes | None:
    """Returns the listener's certificate if it serves a new connection, and None if it refuses the client's certificate."""
    try:
        with tls.connect(port, client) as connection:
            certificate = connection.getpeercert(binary_form=True)
            # In TLS 1.3 the client's handshake ends before the server has checked its certificate. Only a response proves acceptance.
            connection.sendall(wire.request(18, 0))
            return certificate if wire.reply(connection) else None
    except ssl.SSLCertVerificationError:
        # Here the client has refused the server, which must not count as the reverse.
        raise
    except (ssl.SSLError, ConnectionResetError, BrokenPipeError):
        return None


def await_listeners(node: Secured, client: ssl.SSLContext, expected: Identity | None, what: str) -> None:
    """Waits until both listeners present `expected` to the client, or refuse the client if that is None."""
    certificate = ssl.PEM_cert_to_DER_cert(expected.cert.read_text()) if expected else None

    def holds(port: int) -> bool:
        return presented(port, client) == certificate

    for name, port in node.ports.items():
        eventually(f"the {name} listener of node {node.number} {what}", functools.partial(holds, port), pause=0.1)


class Rotation:
    def __init__(self, cluster: SecuredCluster, directory: pathlib.Path) -> None:
        self.address = cluster.address
        self.nodes = cast(list[Secured], list(cluster.nodes.values()))
        self.old, self.new = Generation(directory, "old"), Generation(directory, "new")
        # Clients trust both CAs throughout.
        self.both = directory / "both.crt"
        self.both.write_bytes(self.old.authority.cert.read_bytes() + self.new.authority.cert.read_bytes())
        self.old_client, self.new_client = (tls.context(self.both, one.client) for one in (self.old, self.new))
        self.old_settings, self.new_settings = (tls.client_settings(self.both, one.client) for one in (self.old, self.new))
        self.loads: list[numbered.Load] = []
        for node in self.nodes:
            replace(node.keys, self.old.nodes[node.number].pem())
            replace(node.trusted, self.old.authority.cert)

    def admin(self, security: Mapping[str, str]) -> AdminClient:
        return AdminClient({"bootstrap.servers": self.address, "log_level": 0, **security})

    def start_load(self, topic: str, security: Mapping[str, str], min_isr: int) -> numbered.Load:
        """Starts a load on a new topic of which every node leads some partitions."""
        numbers = [node.number for node in self.nodes]
        replicas = [[numbers[(first + at) % len(numbers)] for at in range(len(numbers))] for first in range(PARTITIONS)]
        admin = self.admin(security)
        eventually("all brokers are registered", lambda: len(admin.list_topics(timeout=30).brokers) == len(numbers), pause=0.1)
        wanted = NewTopic(topic, PARTITIONS, replica_assignment=replicas, config={"min.insync.replicas": str(min_isr)})
        admin.create_topics([wanted])[topic].result(60)
        load = numbered.Load(self.address, topic, PARTITIONS, security)
        load.start()
        self.loads.append(load)
        self.await_progress(f"{topic} has started")
        return load

    def await_progress(self, step: str) -> None:
        """Waits until every running load has had ten more records acknowledged on every partition."""
        running = {load: load.rounds + 10 for load in self.loads if not load.stopped.is_set()}
        eventually("the load runs", lambda: all(load.rounds >= rounds for load, rounds in running.items()))
        for load in running:
            if load.producer.flush(60) > PARTITIONS or load.errors:
                raise Failed(f"{step}, and then produces to {load.topic} stalled or failed: {load.errors[:3]}")
        say(step)

    def trust_both(self) -> None:
        for node in self.nodes:
            await_listeners(node, self.new_client, None, "refuses a client of a CA that it does not trust yet")
            node.reload(node.trusted, self.both)
            for client in (self.old_client, self.new_client):
                await_listeners(node, client, self.old.nodes[node.number], "accepts clients of both CAs")
        self.await_progress("the nodes trust both CAs")

    def replace_leaves(self) -> None:
        for node in self.nodes:
            node.reload(node.keys, self.new.nodes[node.number].pem())
            await_listeners(node, self.old_client, self.new.nodes[node.number], "presents its new certificate")
            self.await_progress(f"node {node.number} has a new certificate")

    def drop_old_authority(self) -> None:
        for node in self.nodes:
            node.reload(node.trusted, self.new.authority.cert)
            await_listeners(node, self.old_client, None, "refuses a client of the old CA")
            await_listeners(node, self.new_client, self.new.nodes[node.number], "accepts a client of the new CA")
        self.await_progress("the nodes trust only the new CA")

    def restart(self, node: Secured) -> None:
        """Restarts a node, so that all connections from it and to it need a handshake with the new certificates."""
        node.stop()
        self.await_progress(f"node {node.number} has stopped")
        node.start()
        admin = self.admin(self.new_settings)

        def partitions() -> list[Any]:
            return [one for topic in admin.list_topics(timeout=30).topics.values() for one in topic.partitions.values()]

        eventually("all ISRs are complete", lambda: all(len(one.isrs) == len(self.nodes) for one in partitions()), 60, 0.2)
        # An acknowledgement here needs all replicas, and every node leads. So every node has fetched from every other.
        self.start_load("after-restart", self.new_settings, min_isr=len(self.nodes))

    def run(self) -> dict[str, object]:
        first = self.start_load("old-client", self.old_settings, min_isr=2)
        held = [tls.connect(node.ports["client"], self.old_client) for node in self.nodes]
        for connection in held:
            wire.api_versions(connection)
        self.trust_both()
        self.start_load("new-client", self.new_settings, min_isr=2)
        self.replace_leaves()
        self.drop_old_authority()
        # The old CA's clients cannot reconnect now. They are still served only if no reload has closed their connections.
        for connection in held:
            with connection:
                wire.api_versions(connection)
        first.stopped.set()
        first.join()
        self.restart(self.nodes[0])
        for load in self.loads:
            load.check(self.address, self.new_settings)
        return {"records": sum(load.rounds for load in self.loads) * PARTITIONS, "failed_produces": 0,
                "slowest_produce_s": f"{max(load.slowest for load in self.loads):.2f}"}


def run(binary: pathlib.Path, directory: pathlib.Path) -> dict[str, object]:
    cluster = SecuredCluster(binary, directory, len(NODES))
    rotation = Rotation(cluster, directory)
    try:
        cluster.start()
        figures = rotation.run()
        cluster.close()
    except Exception as error:
        raise Failed(f"{cluster.said()}\n{type(error).__name__}: {error}") from error
    finally:
        for load in rotation.loads:
            load.stopped.set()
        cluster.kill()
    return figures
