"""A cluster that is too old for a rolling upgrade. A node of the new release refuses to join it, so all nodes stop first."""
import hashlib
import pathlib
import subprocess

from confluent_kafka import KafkaException, Producer
from confluent_kafka.admin import AdminClient, NewTopic

from support.cluster import Cluster, Member
from support.node import eventually
from support.run import Failed, sh
from system.tiering import clients, nodes
from system.tiering.nodes import require

FLOOR = 4
REFUSAL_SECONDS = 60


class Orders(clients.Writer):
    """Writes a few records to each partition whenever it is run."""

    topic, partitions = "orders", 3

    def run(self) -> None:
        errors = []
        producer = Producer({"bootstrap.servers": self.address, "enable.idempotence": True, "log_level": 0,
                             "on_delivery": lambda error, _: errors.append(error)})
        for partition, expected in enumerate(self.expected):
            for number in range(len(expected), len(expected) + clients.BURST):
                producer.produce(self.topic, clients.value(number), partition=partition)
                expected.append(number)
        require(not producer.flush(120) and not any(errors), f"some records were not acknowledged: {[*filter(None, errors)][:3]}")


def feature_level(binary: pathlib.Path, cluster: Cluster) -> int:
    features = nodes.cli(binary, cluster.address, "cluster", "describe")["features"]
    return next(int(row["level"]) for row in features if row["feature"] == "highwater.metadata.version")


def restart_all(cluster: Cluster, program: pathlib.Path) -> None:
    cluster.close()
    for node in cluster.nodes.values():
        node.binary = str(program)
    cluster.start()


def await_full_isrs(cluster: Cluster) -> None:
    admin = AdminClient({"bootstrap.servers": cluster.address, "log_level": 0})

    def are_full() -> bool:
        try:
            partitions = admin.list_topics(timeout=5).topics[Orders.topic].partitions.values()
        except (KafkaException, KeyError):
            return False
        return [len(partition.isrs) for partition in partitions] == [len(cluster.nodes)] * Orders.partitions

    eventually("all replicas are in the ISRs", are_full, 120, 0.25)


def await_health(program: pathlib.Path, cluster: Cluster) -> None:
    command = nodes.command(program, cluster.address, "cluster", "health")
    eventually("the cluster is healthy", lambda: sh(command, check=False, quiet=True).returncode == 0, 120, 0.5)


def checksums(data: pathlib.Path) -> dict[str, str]:
    """Returns the checksum of each file but the lock file, and an empty text for each directory."""
    return {str(path.relative_to(data)): hashlib.sha256(path.read_bytes()).hexdigest() if path.is_file() else ""
            for path in data.rglob("*") if path.name != ".lock"}


def check_refusal(node: Member, binary: pathlib.Path) -> None:
    """Starts the new release on a stopped node's directory, while the other nodes run."""
    before = checksums(node.data)
    try:
        done = subprocess.run([binary, *node.command()[1:]], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              timeout=REFUSAL_SECONDS)
    except subprocess.TimeoutExpired as running:
        log = (running.stderr or b"").decode(errors="replace")
        raise Failed(f"the new release still runs after {REFUSAL_SECONDS} s beside the old nodes:\n{log[-2000:]}") from None
    require(done.returncode > 0 and "stop all nodes" in done.stderr,
            f"the new release must fail and say to stop all nodes, but has exited with {done.returncode}:\n{done.stderr[-2000:]}")
    changed = sorted({path for path, _ in before.items() ^ checksums(node.data).items()})
    require(not changed, f"the new release has changed these files before it refused to start: {changed}")


def upgrade(founder: pathlib.Path, released: pathlib.Path, level: int, binary: pathlib.Path, directory: pathlib.Path) -> int:
    with nodes.cluster(founder, directory, 3, {"min.insync.replicas": "2"}) as cluster:
        orders = Orders(cluster.address)
        admin = AdminClient({"bootstrap.servers": cluster.address, "log_level": 0})
        admin.create_topics([NewTopic(orders.topic, orders.partitions, 3)])[orders.topic].result(60)
        if founder != released:
            restart_all(cluster, released)
            require(feature_level(released, cluster) == level, f"{released} has not kept level {level}")
        await_full_isrs(cluster)
        orders.run()

        third = cluster.nodes[3]
        third.stop()
        check_refusal(third, binary)
        # The old cluster still takes writes, and takes the node back.
        orders.run()
        third.start()
        await_full_isrs(cluster)
        # The release of level 1 has no health check.
        if level > 1:
            await_health(released, cluster)

        restart_all(cluster, binary)
        found = feature_level(binary, cluster)
        require(found == FLOOR, f"the feature level is {found} after the first start, not {FLOOR}")
        orders.run()
        await_health(binary, cluster)
        for partition, records in enumerate(clients.read(cluster.address, orders)):
            clients.compare(f"{orders.topic}-{partition}", [record.number for record in records], orders.expected[partition])
    return sum(map(len, orders.expected))
