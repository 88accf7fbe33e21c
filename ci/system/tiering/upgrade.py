"""Three nodes of an earlier release are upgraded one by one, while producers write to tiered topics."""
import pathlib
import tempfile

from support import cargo
from support.cache import CACHE
from support.node import eventually
from support.run import say, sh
from system.compatibility import releases, snapshot
from system.tiering import clients, nodes
from system.tiering.nodes import MIB, require

# Release 0.2.0, the last without feature level 3. Only its upgrade gives an id to a store that already has objects.
BEFORE_STORE_IDS = "12af9a4b"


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


def run(released: pathlib.Path | None, binary: pathlib.Path, directory: pathlib.Path) -> dict[str, object]:
    """Upgrades from `released`, or else from 0.2.0 and from the last release."""
    programs = [released] if released else [build_release(commit) for commit in (BEFORE_STORE_IDS, snapshot.read()[0])]
    return {"upgrade_records": sum(upgrade(program, binary, directory / str(number)) for number, program in enumerate(programs))}


def upgrade(released: pathlib.Path, binary: pathlib.Path, directory: pathlib.Path) -> int:
    """Returns the number of records that the producers wrote."""
    directory.mkdir()
    store = directory / "store"
    settings = {"remote.log.storage.url": f"file://{store}", "min.insync.replicas": "2", "transaction.state.log.num.partitions": "3"}

    def await_uploads() -> None:
        count = len(list(store.rglob("*.segment")))
        eventually("more objects are uploaded", lambda: len(list(store.rglob("*.segment"))) >= count + 8, 120, 0.25)

    def await_health() -> None:
        command = nodes.command(binary, cluster.address, "cluster", "health")
        eventually("the cluster is healthy", lambda: sh(command, check=False, quiet=True).returncode == 0, 120, 0.5)

    with nodes.cluster(released, directory / "nodes", 3, settings) as cluster:
        writers: list[clients.Writer] = [kind(cluster.address) for kind in (clients.Idempotent, clients.Transactional)]
        for writer in writers:
            nodes.cli(released, cluster.address, "topics", "create", writer.topic, "--partitions", writer.partitions,
                      "-c", "remote.storage.enable=true", "-c", f"segment.bytes={MIB}", "-c", "local.retention.bytes=1")
        with clients.writing(writers):
            await_uploads()
            released_objects = {file: file.read_bytes() for file in store.rglob("*.segment")}
            for node in cluster.nodes.values():
                say(f"upgrading node {node.number}")
                node.stop()
                node.binary = str(binary)
                node.start()
                await_health()
                await_uploads()
            nodes.cli(binary, cluster.address, "cluster", "upgrade")
            eventually("the store has an id", lambda: list(store.glob("*/markers/store.*")))
            await_uploads()
        for writer in writers:
            nodes.upload_active_segments(binary, cluster.address, writer.topic)
            eventually("all replicas delete their segments", lambda topic=writer.topic: not any(
                nodes.has_records(node.data, topic, row["partition"], row["end"]) for node in cluster.nodes.values()
                for row in nodes.cli(binary, cluster.address, "topics", "describe", topic)["partitions"]), 120, 0.5)
            for partition, records in enumerate(clients.read(cluster.address, writer)):
                clients.compare(f"{writer.topic}-{partition}", [record.number for record in records], writer.expected[partition])
        await_health()
        require(not nodes.cli(binary, cluster.address, "cluster", "health")["other_histories"], "the cluster takes itself for a copy")
        require(all(file.read_bytes() == content for file, content in released_objects.items()), "an object of the release has changed")
    return sum(len(numbers) for writer in writers for numbers in writer.expected)
