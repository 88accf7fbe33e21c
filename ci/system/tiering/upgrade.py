"""Three nodes of an earlier release are upgraded one by one, while producers write to tiered topics.

If the release allows it, they go back to it and forward again before the feature level is raised.
"""
import pathlib
import tempfile

from support import cargo
from support.cache import CACHE
from support.cli import Cli
from support.cluster import Cluster, Member
from support.node import eventually
from support.protocol import Connection
from support.run import say, sh
from system.compatibility import releases
from system.tiering import clients, nodes
from system.tiering.nodes import MIB, require
from tools.fixtures.common import force_snapshot

# Earlier releases refuse a data directory on which a later release has started.
FIRST_WITH_WAY_BACK = (0, 4, 0)
# What a node renames when it cannot use it. It then copies the records from the others, and the cluster looks healthy again.
QUARANTINED = ["*-damaged", "*-overruled", "*-stray", "*/gap.*.log", "*/*.damaged"]


def build_release(commit: str) -> pathlib.Path:
    """Builds a release's binary from the repository's history, once."""
    program = CACHE / f"highwater-{commit}"
    if not program.exists():
        # Outside the checkout, because cargo would merge the two .cargo/config.toml files.
        with tempfile.TemporaryDirectory() as temporary:
            tree = pathlib.Path(temporary)
            releases.extract(commit, tree)
            sh([*cargo.RELEASE, "highwater"], {"CARGO_TARGET_DIR": str(tree / "target")}, cwd=tree)
            sh(["cp", tree / "target" / "release" / "highwater", program])
    return program


def version(program: pathlib.Path) -> tuple[int, ...]:
    return tuple(int(number) for number in sh([program, "--version"], quiet=True).stdout.split()[1].split("."))


def run(released: list[pathlib.Path] | None, binary: pathlib.Path, directory: pathlib.Path) -> dict[str, object]:
    """Upgrades from each of `released`, or else from every release."""
    programs = [path.resolve() for path in released] if released else [build_release(commit) for commit in releases.RELEASES.values()]
    return {
        "upgrade_records": sum(upgrade(program, binary, directory / str(number)) for number, program in enumerate(programs)),
        "upgrades_undone": sum(version(program) >= FIRST_WITH_WAY_BACK for program in programs),
    }


class Operator:
    """Restarts the nodes of a cluster under load. Its commands are those of `binary`, the new release."""

    def __init__(self, binary: pathlib.Path, cluster: Cluster, store: pathlib.Path) -> None:
        self.binary, self.cluster, self.store = binary, cluster, store

    def await_uploads(self) -> None:
        count = len(list(self.store.rglob("*.segment")))
        eventually("more objects are uploaded", lambda: len(list(self.store.rglob("*.segment"))) >= count + 8, 120, 0.25)

    def await_health(self) -> None:
        command = nodes.command(self.binary, self.cluster.address, "cluster", "health")
        eventually("the cluster is healthy", lambda: sh(command, check=False, quiet=True).returncode == 0, 120, 0.5)

    def is_upgrade_unfinished(self) -> object:
        """Returns None if the command cannot tell."""
        return nodes.cli(self.binary, self.cluster.address, "cluster", "describe")["is_upgrade_unfinished"]

    def restart(self, node: Member, program: pathlib.Path, is_crash: bool = False) -> None:
        say(f"restarting node {node.number} with {program}")
        if is_crash:
            node.kill()
        else:
            node.stop()
        node.binary = str(program)
        node.start()
        self.await_health()
        self.await_uploads()
        quarantined = [str(path) for pattern in QUARANTINED for path in node.data.glob(pattern)]
        require(not quarantined, f"{program} has quarantined data: {quarantined}")


def undo(operator: Operator, released: pathlib.Path, writers: list[clients.Writer]) -> None:
    """Takes all nodes back to `released`, which must then serve what the new release has stored."""
    cluster = operator.cluster
    first, *others = cluster.nodes.values()
    new, old = (Cli(program, operator.store.parent, cluster.address) for program in (operator.binary, released))
    new.run("topics create later --partitions 1 --timeout 60")
    new.run("produce later --timeout 60", b"consumed\nunread\n")
    new.run("consume later --group later --count 1 --timeout 60")
    # Otherwise the release would only read a metadata log that it has begun itself.
    with Connection(first.port) as connection:
        force_snapshot(connection, "later")
    counts = [min(map(len, writer.expected)) for writer in writers]

    # Only a crash leaves a write-ahead journal for the release to replay.
    operator.restart(first, released, is_crash=True)
    for node in others:
        operator.restart(node, released)

    unread = old.run("consume later --group later --count 1 --timeout 60")
    require(unread == "unread\n", f"after the way back, the group continues with {unread!r}")
    for writer, count in zip(writers, counts, strict=True):
        for partition, records in enumerate(clients.read(cluster.address, writer, count)):
            numbers = [record.number for record in records[:count]]
            clients.compare(f"{writer.topic}-{partition} after the way back", numbers, writer.expected[partition][:count])


def upgrade(released: pathlib.Path, binary: pathlib.Path, directory: pathlib.Path) -> int:
    """Returns the number of records that the producers wrote."""
    directory.mkdir()
    store = directory / "store"
    settings = {"remote.log.storage.url": f"file://{store}", "min.insync.replicas": "2", "transaction.state.log.num.partitions": "3"}
    with nodes.cluster(released, directory / "nodes", 3, settings) as cluster:
        operator = Operator(binary, cluster, store)
        writers: list[clients.Writer] = [kind(cluster.address) for kind in (clients.Idempotent, clients.Transactional)]
        for writer in writers:
            nodes.cli(released, cluster.address, "topics", "create", writer.topic, "--partitions", writer.partitions,
                      "-c", "remote.storage.enable=true", "-c", f"segment.bytes={MIB}", "-c", "local.retention.bytes=1")
        with clients.writing(writers):
            operator.await_uploads()
            released_objects = {file: file.read_bytes() for file in store.rglob("*.segment")}
            first, *others = cluster.nodes.values()
            operator.restart(first, binary)
            if version(released) != version(binary):
                eventually("`highwater cluster` reports the unfinished upgrade", operator.is_upgrade_unfinished, 60, 0.5)
            for node in others:
                operator.restart(node, binary)
            if version(released) >= FIRST_WITH_WAY_BACK:
                undo(operator, released, writers)
                for node in cluster.nodes.values():
                    operator.restart(node, binary)
            formats = [node.data / "highwater.format" for node in cluster.nodes.values()]
            require(all(file.read_text() == "format=4\n" for file in formats), "a node has raised its data format before the upgrade")
            # This succeeds also if there is no level to raise.
            nodes.cli(binary, cluster.address, "cluster", "upgrade")
            eventually("the upgrade is finished", lambda: operator.is_upgrade_unfinished() is False, 60, 0.5)
            eventually("all nodes write index files", lambda: all(file.read_text() == "format=5\n" for file in formats), 120)
            # Only the upgrade from 0.2.0 gives an id to a store that already has objects.
            eventually("the store has an id", lambda: list(store.glob("*/markers/store.*")))
            operator.await_uploads()
        for writer in writers:
            nodes.upload_active_segments(binary, cluster.address, writer.topic)
            eventually("all replicas delete their segments", lambda topic=writer.topic: not any(
                nodes.has_records(node.data, topic, row["partition"], row["end"]) for node in cluster.nodes.values()
                for row in nodes.cli(binary, cluster.address, "topics", "describe", topic)["partitions"]), 120, 0.5)
            for partition, records in enumerate(clients.read(cluster.address, writer)):
                clients.compare(f"{writer.topic}-{partition}", [record.number for record in records], writer.expected[partition])
        operator.await_health()
        require(not nodes.cli(binary, cluster.address, "cluster", "health")["other_histories"], "the cluster takes itself for a copy")
        require(all(file.read_bytes() == content for file, content in released_objects.items()), "an object of the release has changed")
    return sum(len(numbers) for writer in writers for numbers in writer.expected)
