"""Counts a leader's instructions per batch at replication factor 3, with a consumer. Few virtual machines can, so Callgrind does."""
import pathlib
import re
import struct
import subprocess
from typing import Any

from confluent_kafka.admin import AdminClient, NewTopic

from support.cache import apt
from support.cluster import Cluster
from support.node import eventually
from support.run import Failed
from support.wire import batch, connect, reply, request, text

TOPIC, PARTITIONS, VALUE = "t", 100, b"x" * 1000
WARM_REQUESTS, REQUESTS = 20, 200
# A node is slow under Callgrind.
SETTINGS: dict[str, Any] = {"num.network.threads": 2, "num.io.threads": 2, "broker.session.timeout.ms": 60_000}


class Lockstep:
    """Writes one batch to every partition in one request, and then reads them in a fetch session."""

    def __init__(self, socket: Any) -> None:
        self.socket, self.batch, self.session, self.offset = socket, batch(VALUE), 0, 0

    def call(self, key: int, version: int, head: bytes, row: bytes, tail: bytes = b"") -> bytes:
        rows = b"".join(struct.pack(">i", partition) + row for partition in range(PARTITIONS))
        self.socket.sendall(request(key, version, head + struct.pack(">i", 1) + text(TOPIC) + struct.pack(">i", PARTITIONS) + rows + tail))
        return bytes(reply(self.socket))

    def is_ready(self) -> bool:
        response = self.call(2, 1, struct.pack(">i", -1), struct.pack(">q", -1))
        return not any(error for _, error, _, _ in struct.iter_unpack(">ihqq", response[-22 * PARTITIONS:]))

    def run(self, requests: int) -> None:
        for _ in range(requests):
            self.call(0, 3, struct.pack(">hhi", -1, -1, 60_000), struct.pack(">i", len(self.batch)) + self.batch)
            head = struct.pack(">iiiibii", -1, 0, 0, 1 << 20, 0, self.session, self.offset)
            response = self.call(1, 7, head, struct.pack(">qqi", self.offset, -1, 1 << 20), struct.pack(">i", 0))
            if response.count(VALUE) != PARTITIONS:
                raise Failed("the leader did not return every batch")
            self.session, self.offset = int.from_bytes(response[10:14], "big"), self.offset + 1


def per_batch(binary: pathlib.Path, directory: pathlib.Path) -> dict[str, float]:
    """Returns the instructions of the main thread and of the process. The profiles stay in `directory`."""
    apt("valgrind", "valgrind")
    cluster: Any = Cluster(binary, directory, **SETTINGS)
    leader = cluster.nodes[3]
    leader.wrapper = ["valgrind", "-q", "--tool=callgrind", "--separate-threads=yes", f"--callgrind-out-file={directory}/callgrind"]
    try:
        admin = AdminClient({"bootstrap.servers": cluster.start().address, "log_level": 0})
        admin.create_topics([NewTopic(TOPIC, PARTITIONS, replica_assignment=[[3, 1, 2]] * PARTITIONS)])[TOPIC].result(60)
        with connect(leader, 120) as socket:
            load = Lockstep(socket)
            eventually("the node leads every partition", load.is_ready, 120)
            for requests, action in ((WARM_REQUESTS, "--zero"), (REQUESTS, "--dump")):
                load.run(requests)
                subprocess.run(["callgrind_control", action, str(leader.process.pid)], capture_output=True, check=True)
        if any(len(one.isrs) < 3 for one in admin.list_topics(TOPIC, 60).topics[TOPIC].partitions.values()):
            raise Failed("a follower has left the ISR")
    finally:
        cluster.kill()
    profiles = [file.read_text() for file in sorted(directory.glob("callgrind.1-*"))]
    counts = [int(re.findall(r"^totals: (\d+)", profile, re.M)[0]) / (REQUESTS * PARTITIONS) for profile in profiles]
    return {"main thread": counts[0], "process": sum(counts)}
