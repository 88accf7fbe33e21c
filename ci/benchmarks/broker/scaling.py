"""Costs that must not follow the number of partitions, for the lanes `bench` and `growth`. Each load starts its own nodes."""
import concurrent.futures
import contextlib
import dataclasses
import functools
import itertools
import pathlib
import socket
import statistics
import struct
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence

from support import trace
from support.cache import apt
from support.cluster import Cluster
from support.node import Node, eventually, steady_port
from support.run import Failed
from support.wire import api_versions, batch, connect, fetch, reply, request, text

TOPIC = "scaling"
SETTINGS = {"flush": "sync", "num.network.threads": 2, "num.io.threads": 2, "log.retention.ms": -1}
# A request has a batch of 1 KiB for each of this many partitions.
WIDTH = 100
VALUE = b"x" * 950
BATCH = batch(VALUE)
REQUESTS, RETIREMENTS, CLIENTS = 50, 3, 600
FSYNCS = ["--seccomp-bpf", "-y", "-e", "trace=fsync,fdatasync"]


def produce(partitions: range) -> bytes:
    rows = b"".join(struct.pack(">ii", partition, len(BATCH)) + BATCH for partition in partitions)
    return bytes(request(0, 3, struct.pack(">hhii", -1, -1, 60_000, 1) + text(TOPIC) + struct.pack(">i", len(partitions)) + rows))


class Client:
    """A connection to a node, on which it creates a topic."""

    def __init__(self, node: Node, connection: socket.socket, partitions: int, name: str = TOPIC) -> None:
        self.node, self.connection = node, connection
        topic = text(name) + struct.pack(">ihii", partitions, 1, 0, 0)
        if self.call(request(19, 2, struct.pack(">i", 1) + topic + struct.pack(">ib", 300_000, 0)))[-4:-2] != b"\0\0":
            raise Failed(f"the node did not create a topic of {partitions} partitions")
        self.produces = [produce(range(first, min(partitions, first + WIDTH))) for first in range(0, partitions, WIDTH)]

    def call(self, message: bytes) -> bytes:
        self.connection.sendall(message)
        if (response := reply(self.connection)) is None:
            raise Failed("the node closed the connection")
        return bytes(response)

    def is_stored(self, message: bytes) -> bool:
        rows = self.call(message)[12 + len(text(TOPIC)):-4]
        return not any(error for _, error, _, _ in struct.iter_unpack(">ihqq", rows))

    def store(self, message: bytes) -> None:
        if not self.is_stored(message):
            raise Failed("the node rejected a batch")

    def fill(self, batches: int = 2) -> None:
        """Writes at least this many batches to each partition. The first ones create files, which is not the steady state."""
        for message in self.produces * batches:
            eventually("the partitions accept records", functools.partial(self.is_stored, message), 120)


def main_thread_ms(node: Node) -> float:
    assert node.process
    return int(pathlib.Path(f"/proc/{node.process.pid}/schedstat").read_text().split()[0]) / 1e6


class Trace:
    """The output of strace, which is read while it grows."""

    def __init__(self, client: Client) -> None:
        self.path = client.node.data.with_name("trace")
        self.position = self.path.stat().st_size

    def new_lines(self) -> list[str]:
        """Returns the first line of each call since the last time."""
        with self.path.open("rb") as file:
            file.seek(self.position)
            lines = [line for line in file.read().splitlines(keepends=True) if line.endswith(b"\n")]
        self.position += sum(map(len, lines))
        return [line.decode() for line in lines if b"resumed>" not in line]


@contextlib.contextmanager
def started(binary: pathlib.Path, partitions: int, strace: Sequence[str] = (), prefix: Sequence[str] = ()) -> Iterator[Client]:
    apt("strace", "strace")
    with tempfile.TemporaryDirectory(prefix="highwater-scaling-") as directory:
        tracer = ["strace", "-D", "-f", "-qq", "-o", f"{directory}/trace", "-e", "signal=none", *strace] if strace else []
        node = Node(binary, f"{directory}/data", steady_port(), wrapper=[*prefix, *tracer], settings=SETTINGS).start()
        try:
            with connect(node, 300) as connection:
                yield Client(node, connection, partitions)
        finally:
            node.kill()
            node.close()


def fsyncs_per_mb(binary: pathlib.Path, partitions: int = 2000) -> float:
    """Counts over whole cycles of the journal, each of which fsyncs a segment once. The journal's full size needs 10 GB of free space."""
    with started(binary, partitions, FSYNCS) as client:
        client.fill()
        output, messages, cycles, fsyncs, requests = Trace(client), itertools.cycle(client.produces), 0, 0, 0
        while cycles <= RETIREMENTS:
            client.store(next(messages))
            lines = output.new_lines()
            if cycles:
                fsyncs, requests = fsyncs + len(lines), requests + 1
            cycles += any(f"/{TOPIC}-0/{0:020}.log>" in line for line in lines)
        return fsyncs / (requests * WIDTH * len(BATCH) / 1e6)


def fsyncs_without_descriptors(binary: pathlib.Path) -> float:
    with started(binary, 2000, FSYNCS, ["prlimit", "--nofile=1024:1024"]) as client:
        client.fill()
        output, counts = Trace(client), []
        for message in itertools.islice(itertools.cycle(client.produces), REQUESTS):
            client.store(message)
            counts.append(len(output.new_lines()))
        return statistics.mean(counts)


def calls_after_fsync(binary: pathlib.Path) -> float:
    """Counts the calls from the journal's fsync to the response, on the threads that it waits for: journal, main and network."""
    with started(binary, WIDTH, ["-yy", "-s", "0"]) as client:
        client.fill(REQUESTS)
        assert client.node.process
        main, lines = str(client.node.process.pid), Trace(client).path.read_text().split("\n")[:-1]
    calls, threads = list(trace.calls("\n".join(lines))), [line.split()[0] for line in lines]
    fsyncs = [call.ended for call in calls if call.name in trace.SYNCS and call.target.endswith(".wal")]
    sends = [call.began for call in calls if call.name in trace.SENDS and call.target.startswith("TCP")]
    spans = [(max(own), send) for last, send in itertools.pairwise(sends) if (own := [at for at in fsyncs if last < at < send])]
    if len(spans) < REQUESTS / 2:
        raise Failed(f"only {len(spans)} of {REQUESTS} responses followed an fsync of the journal")
    on_path = {main, *(threads[at] for span in spans for at in span)}
    counted = [call.began for call in calls if threads[call.began] in on_path]
    # The lower quartile, because unrelated wake-ups add calls on a busy machine.
    return statistics.quantiles(sum(fsync < at < send for at in counted) for fsync, send in spans)[0]


def sends_per_fetch(binary: pathlib.Path) -> float:
    with started(binary, WIDTH, ["--seccomp-bpf", "-yy", "-e", f"trace=sendfile,{','.join(trace.SENDS)}"]) as client:
        client.fill(1)
        output = Trace(client)
        for _ in range(REQUESTS):
            if client.call(fetch(TOPIC, range(WIDTH), 0, len(BATCH))).count(VALUE) != WIDTH:
                raise Failed("a fetch did not return one batch of each partition")
        return sum("<TCP" in line for line in output.new_lines()) / REQUESTS


class Session:
    """A fetch session whose responses have at most 1 MB."""

    def __init__(self, client: Client) -> None:
        self.client, self.id, self.epochs = client, 0, itertools.count()

    def fetch(self, offsets: dict[int, int]) -> int:
        """Moves these partitions to their offsets, and returns the number of batches in the response."""
        rows = b"".join(struct.pack(">iqqi", partition, offset, -1, 1 << 20) for partition, offset in offsets.items())
        head = struct.pack(">iiiibiii", -1, 0, 0, 1_000_000, 0, self.id, next(self.epochs), 1)
        response = self.client.call(request(1, 7, head + text(TOPIC) + struct.pack(">i", len(offsets)) + rows + struct.pack(">i", 0)))
        error, self.id = struct.unpack(">hi", response[8:14])
        if error or not self.id:
            raise Failed(f"the node kept no fetch session: error {error}")
        return response.count(VALUE)


def record_ms(binary: pathlib.Path, partitions: int) -> float:
    with started(binary, partitions) as client:
        session, costs = Session(client), []
        session.fetch(dict.fromkeys(range(partitions), 0))
        for offset in range(20 * REQUESTS):
            before = main_thread_ms(client.node)
            client.store(produce(range(1)))
            if session.fetch({0: offset}) != 1:
                raise Failed("a fetch did not return the new record")
            costs.append(main_thread_ms(client.node) - before)
        return statistics.median(costs)


def full_response_ms(session: Session) -> float:
    before = main_thread_ms(session.client.node)
    if session.fetch({}) * len(BATCH) < 900_000:
        raise Failed("a response of a catch-up was not full")
    return main_thread_ms(session.client.node) - before


def catch_up_ratio(binary: pathlib.Path) -> float:
    """The nodes take turns, because the background writes after the fill slow the other threads too."""
    with started(binary, 2000) as many, started(binary, 200) as few:
        sessions = [Session(many), Session(few)]
        for session in sessions:
            session.client.fill(10)
            session.fetch(dict.fromkeys(range(WIDTH * len(session.client.produces)), 0))
        return statistics.median(full_response_ms(sessions[0]) / max(full_response_ms(sessions[1]), 1e-6) for _ in range(20 * REQUESTS))


def burst_ms(node: Node) -> float:
    """Returns the main thread's CPU time for which a small request waits behind Metadata requests for all topics."""
    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool, contextlib.ExitStack() as stack:
        small, *crowd = [stack.enter_context(connect(node, 300)) for _ in range(CLIENTS + 1)]
        for connection in (small, *crowd):
            api_versions(connection)
        answered = pool.map(discard_response, crowd)
        for connection in crowd:
            connection.sendall(request(3, 4, struct.pack(">ib", -1, 0)))
        before = main_thread_ms(node)
        api_versions(small)
        waited = main_thread_ms(node) - before
        list(answered)
        return waited


def discard_response(connection: socket.socket) -> None:
    with connection.makefile("rb") as reader:
        [left] = struct.unpack(">i", reader.read(4))
        while left:
            if not (piece := reader.read1(min(left, 1 << 16))):
                raise Failed("a burst of Metadata requests closed a connection")
            left -= len(piece)


def wait_in_metadata_burst_ms(binary: pathlib.Path, partitions: int = 10_000) -> float:
    """Returns the longest wait in a burst on each of three nodes, and fails if a broker is fenced."""
    with tempfile.TemporaryDirectory(prefix="highwater-scaling-") as directory, contextlib.ExitStack() as stack:
        cluster = Cluster(binary, pathlib.Path(directory), **SETTINGS)
        stack.callback(cluster.kill)
        nodes = list(cluster.start().nodes.values())
        with connect(nodes[0], 300) as connection:
            for number in range(partitions // 1000):
                Client(nodes[0], connection, 1000, f"{TOPIC}-{number}")
        eventually("the logs exist", lambda: sum(len(list(node.data.glob("highwater.held/*"))) for node in nodes) >= partitions, 600, 2)
        waited = max(map(burst_ms, nodes))
        # Longer than a broker's session.
        time.sleep(4)
        if any("broker_fenced" in node.said() for node in nodes):
            raise Failed(f"a broker was fenced, with {partitions} partitions")
        return waited


@dataclasses.dataclass(frozen=True)
class Row:
    key: str
    title: str
    limit: float
    measure: Callable[[pathlib.Path], float]


COUNTS = (
    Row("fsyncs_per_mb", "2,000 active partitions: fsyncs per MB", 16, fsyncs_per_mb),
    Row("fsyncs_without_fds", "2,000 active partitions, 1,024 descriptors: fsyncs per request", 4, fsyncs_without_descriptors),
    Row("calls_after_fsync", "100 partitions: system calls between fsync and response", 10, calls_after_fsync),
    Row("sends_per_fetch", "100 partitions of 1 KiB: sends per fetch response", 10, sends_per_fetch),
)
# CPU times of the main thread. The lane `growth` counts the instructions of fetch sessions instead.
TIMES = (
    Row("metadata_burst", "600 Metadata requests, 10,000 partitions: a small one waits, CPU ms", 100, wait_in_metadata_burst_ms),
    Row("large_metadata_burst", "the same with 100,000 partitions", 100, lambda it: wait_in_metadata_burst_ms(it, 100_000)),
    Row("session_record", "a record in a session of 5,000 partitions / 50: CPU", 2, lambda it: record_ms(it, 5000) / record_ms(it, 50)),
    Row("catch_up", "a full response of 2,000 partitions / 200: CPU", 1.5, catch_up_ratio),
)
ROWS = COUNTS + TIMES
