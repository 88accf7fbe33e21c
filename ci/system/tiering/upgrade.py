"""Three nodes of an earlier release are upgraded.

In a rolling upgrade, producers write to tiered topics, and the nodes go back and forward again before the feature level is raised.
upgrade_stopped.py has the upgrade of the clusters that are too old for that.
"""
import itertools
import json
import pathlib
import subprocess
import tempfile
from collections.abc import Callable
from typing import NamedTuple

from support import cargo
from support.cache import CACHE
from support.cli import Cli
from support.cluster import Cluster, Member
from support.node import eventually
from support.protocol import Connection
from support.run import say, sh
from system.compatibility import releases
from system.tiering import clients, nodes, upgrade_stopped
from system.tiering.nodes import MIB, require
from tools.fixtures.common import force_snapshot

# The last commit of 0.1.0, which is the first with feature levels.
COMMITS = {"0.1.0": "5cb0c9f"} | releases.RELEASES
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


class Operator:
    """Restarts the nodes of a cluster under load. `binary` is the new release."""

    def __init__(self, released: pathlib.Path, binary: pathlib.Path, cluster: Cluster, store: pathlib.Path) -> None:
        self.released, self.binary, self.cluster, self.store = released, binary, cluster, store

    def await_uploads(self) -> None:
        count = len(list(self.store.rglob("*.segment")))
        eventually("more objects are uploaded", lambda: len(list(self.store.rglob("*.segment"))) >= count + 8, 120, 0.25)

    def await_health(self) -> None:
        command = nodes.command(self.binary, self.cluster.address, "cluster", "health")
        eventually("the cluster is healthy", lambda: sh(command, check=False, quiet=True).returncode == 0, 120, 0.5)

    def is_upgrade_unfinished(self) -> object:
        """Returns None if the command cannot tell."""
        return nodes.cli(self.binary, self.cluster.address, "cluster", "describe")["is_upgrade_unfinished"]

    def can_stop(self, program: pathlib.Path, bootstrap: Member, node: Member) -> object:
        """Returns the verdict of `cluster health --can-stop`, or None if the command has failed without one."""
        command = nodes.command(program, bootstrap.address, "cluster", "health", "--can-stop", node.number)
        done = subprocess.run(command, capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=300)
        if not done.stdout:
            say(done.stderr)
            return None
        verdict = json.loads(done.stdout)["can_stop"]
        require(verdict == (done.returncode == 0), f"{program} has exited with {done.returncode} after {done.stdout}")
        return verdict

    def await_verdict(self, node: Member, expected: bool) -> None:
        """Asks each running node, with the commands of both releases, whether `node` can stop."""
        running = [member for member in self.cluster.nodes.values() if member.is_up()]
        for program, bootstrap in itertools.product((self.released, self.binary), running):
            eventually(f"{program}, through node {bootstrap.number}, reports can_stop={expected} for node {node.number}",
                       lambda program=program, bootstrap=bootstrap: self.can_stop(program, bootstrap, node) is expected, 60, 0.5)

    def restart(self, node: Member, program: pathlib.Path, is_crash: bool = False) -> None:
        say(f"restarting node {node.number} with {program}")
        self.await_verdict(node, True)
        if is_crash:
            node.kill()
        else:
            node.stop()
            self.await_verdict(next(other for other in self.cluster.nodes.values() if other is not node), False)
        node.binary = str(program)
        node.start()
        self.await_health()
        self.await_uploads()
        quarantined = [str(path) for pattern in QUARANTINED for path in node.data.glob(pattern)]
        require(not quarantined, f"{program} has quarantined data: {quarantined}")


def undo(operator: Operator, writers: list[clients.Writer]) -> None:
    """Takes all nodes back to the earlier release, which must then serve what the new release has stored."""
    cluster, released = operator.cluster, operator.released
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


def rolling(founder: pathlib.Path, released: pathlib.Path, level: int, binary: pathlib.Path, directory: pathlib.Path) -> int:
    store = directory / "store"
    settings = {"remote.log.storage.url": f"file://{store}", "min.insync.replicas": "2", "transaction.state.log.num.partitions": "3"}
    with nodes.cluster(founder, directory / "nodes", 3, settings) as cluster:
        if founder != released:
            upgrade_stopped.restart_all(cluster, released)
        operator = Operator(released, binary, cluster, store)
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
            undo(operator, writers)
            for node in cluster.nodes.values():
                operator.restart(node, binary)
            found = upgrade_stopped.feature_level(binary, cluster)
            require(found == level, f"the feature level is {found} before `cluster upgrade`, not {level}")
            formats = [node.data / "highwater.format" for node in cluster.nodes.values()]
            require(all(file.read_text() == f"format={level}\n" for file in formats), f"a node's data format is not {level}")
            # This succeeds also if there is no level to raise.
            nodes.cli(binary, cluster.address, "cluster", "upgrade")
            eventually("the upgrade is finished", lambda: operator.is_upgrade_unfinished() is False, 60, 0.5)
            eventually("all nodes write index files", lambda: all(file.read_text() == "format=5\n" for file in formats), 120)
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


class Case(NamedTuple):
    # Takes the binaries of `founder` and `release`, the level, the new binary and a directory. Returns the number of records written.
    upgrade: Callable[[pathlib.Path, pathlib.Path, int, pathlib.Path, pathlib.Path], int]
    # The release that has founded the cluster, and so has chosen its feature level.
    founder: str
    # The release that runs when the upgrade begins.
    release: str
    level: int


CASES = {
    "rolling-level-5": Case(rolling, "0.5.0", "0.5.0", 5),
    "rolling-level-4": Case(rolling, "0.4.0", "0.5.0", 4),
    "stopped-level-3": Case(upgrade_stopped.upgrade, "0.3.0", "0.5.0", 3),
    "stopped-0.4.0": Case(upgrade_stopped.upgrade, "0.4.0", "0.4.0", 4),
    "stopped-0.3.0": Case(upgrade_stopped.upgrade, "0.3.0", "0.3.0", 3),
    "stopped-0.2.0": Case(upgrade_stopped.upgrade, "0.2.0", "0.2.0", 2),
    "stopped-0.1.0": Case(upgrade_stopped.upgrade, "0.1.0", "0.1.0", 1),
}


def run(names: list[str], binary: pathlib.Path, directory: pathlib.Path) -> dict[str, object]:
    records = 0
    for name in names:
        say(f"upgrade: {name}")
        case = CASES[name]
        founder, released = (build_release(COMMITS[release]) for release in (case.founder, case.release))
        (directory / name).mkdir()
        records += case.upgrade(founder, released, case.level, binary, directory / name)
    return {"upgrades": len(names), "upgrade_records": records}
