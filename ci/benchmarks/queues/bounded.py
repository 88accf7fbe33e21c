"""The loads that check what share groups can cost a broker: its memory, its bandwidth and its main thread's time."""
import concurrent.futures
import contextlib
import itertools
import multiprocessing
import pathlib
import struct
import threading
import time
from collections.abc import Iterator, Sequence
from multiprocessing.synchronize import Event
from typing import Any

from support import wire
from support.node import eventually
from support.process import cpu, memory_mb
from support.protocol import Connection, Message, error_codes
from support.run import Failed, say
from system.queues.member import Member, Run
from system.queues.target import Target

PARTITIONS, KEYS, PER_BATCH = 64, 100, 1_000
MEMBERS, HEARTBEAT_SECONDS = 200, 5


def keyed_batch(keys: Sequence[bytes], value: bytes = bytes(20)) -> bytes:
    records = bytearray()
    for delta, key in enumerate(keys):
        record = b"\0\0" + wire.varint(delta) + wire.varint(len(key)) + key + wire.varint(len(value)) + value + b"\0"
        records += wire.varint(len(record)) + record
    now = int(time.time() * 1000)
    checked = struct.pack(">hiqqqhii", 0, len(keys) - 1, now, now, -1, -1, -1, len(keys)) + records
    return struct.pack(">qiibI", 0, len(checked) + 9, 0, 2, wire.crc32c(checked)) + checked


def fill(target: Target, topic: str, partitions: int, batch: bytes, times: int) -> None:
    rows = [{"index": index, "records": batch} for index in range(partitions)]
    with Connection(target.port) as connection:
        for _ in range(times):
            response = connection.call("Produce", 9, acks=-1, timeout_ms=30_000, topic_data=[{"name": topic, "partition_data": rows}])
            if codes := error_codes(response):
                raise Failed(f"cannot write to {topic}: errors {codes}")


def count(runs: Sequence[Run]) -> int:
    return sum(last - first + 1 for _, first, last, _ in runs)


def ordered_backlog(target: Target, jobs: int) -> dict[str, float]:
    """Works through a backlog with order by key, after holding one job of each key for a while.

    Returns the growth of the peak memory in MB, and the bytes sent for each byte in the log.
    """
    target.configure_group("ordered", {"share.ordering": "key"})
    target.create_topic("ordered", PARTITIONS)
    batch, times = keyed_batch([b"key-%d" % (n % KEYS) for n in range(PER_BATCH)]), -(-jobs // PARTITIONS // PER_BATCH)
    fill(target, "ordered", PARTITIONS, batch, times)
    # This resets the peak.
    pathlib.Path(f"/proc/{target.pid}/clear_refs").write_text("5")
    before, total = memory_mb(target.pid), PARTITIONS * times * PER_BATCH
    member = Member(target.port, "ordered", "ordered", range(PARTITIONS))
    runs: list[Run] = []
    while count(runs) < PARTITIONS * KEYS:
        runs += eventually("a delivery", lambda: member.fetch(max_records=PARTITIONS * KEYS))
    if member.fetch(max_wait_ms=10_000):
        raise Failed("a key had two jobs in flight")
    ends, done = [0] * PARTITIONS, 0
    while done < total:
        for partition, first, last, deliveries in runs:
            if (first, deliveries) != (ends[partition], 1):
                raise Failed(f"partition {partition}: delivery {deliveries} of offset {first} follows offset {ends[partition] - 1}")
            ends[partition] = last + 1
        if (done + count(runs)) * 10 // total > done * 10 // total:
            say(f"  {done + count(runs):,} of {total:,} ordered jobs")
        done += count(runs)
        runs = member.fetch(runs, max_records=PARTITIONS * KEYS, max_wait_ms=0 if done == total else 20_000)
        if done < total and not runs:
            raise Failed(f"the queue stalls after {done} jobs")
    return {"ordered_mb": memory_mb(target.pid, "VmHWM") - before, "ordered_sent": member.record_bytes / (len(batch) * times * PARTITIONS)}


def idle_group(target: Target, topics: int) -> dict[str, float]:
    """Returns the percentage of a core that an idle group takes with heartbeats alone, and when each member also waits for records."""
    names = [f"company.jobs.tenant-{number:05}" for number in range(topics)]
    target.call("CreateTopics", topics=[{"name": name, "num_partitions": 1, "replication_factor": 1} for name in names], timeout_ms=100_000)
    described = target.call("Metadata", topics=[{"name": name} for name in names])["topics"]
    rows = [{"topic_id": one["topic_id"], "partitions": [{}]} for one in described]
    Member(target.port, "coordinator", names[0])
    fetches, stop = threading.Event(), threading.Event()

    def member(number: int) -> None:
        ids, epochs, epoch = {"group_id": "idle", "member_id": f"member-{number}"}, itertools.count(), 0
        with Connection(target.port) as connection:
            def call(api: str, **body: Any) -> Message:
                if codes := error_codes(response := connection.call(api, **ids, **body)):
                    raise Failed(f"{api} failed with {codes}")
                return response

            stop.wait(HEARTBEAT_SECONDS * number / MEMBERS)
            for beat in itertools.count():
                due = time.monotonic() + HEARTBEAT_SECONDS
                epoch = call("ShareGroupHeartbeat", member_epoch=epoch, subscribed_topic_names=None if beat else names)["member_epoch"]
                while fetches.is_set() and time.monotonic() < due and not stop.is_set():
                    session = next(epochs)
                    call("ShareFetch", share_session_epoch=session, max_wait_ms=500, min_bytes=1, max_records=500,
                         topics=[] if session else rows)
                if stop.wait(due - time.monotonic()):
                    return

    def percent(settle: float) -> float:
        time.sleep(settle)
        before, began = cpu(target.pid), time.monotonic()
        time.sleep(2 * HEARTBEAT_SECONDS)
        return 100 * (cpu(target.pid) - before) / (time.monotonic() - began)

    with concurrent.futures.ThreadPoolExecutor(MEMBERS) as pool:
        members = [pool.submit(member, number) for number in range(MEMBERS)]
        try:
            figures = {"idle_percent": percent(3 * HEARTBEAT_SECONDS)}
            fetches.set()
            figures["idle_fetching_percent"] = percent(3 * HEARTBEAT_SECONDS)
        finally:
            stop.set()
        for one in members:
            one.result()
    return figures


def _probe(target: Target, stop: Event, longest: Any) -> None:
    """The main thread answers each probe between two turns, so its CPU time from one response to the next bounds every turn."""
    stat = pathlib.Path(f"/proc/{target.pid}/task/{target.pid}/schedstat")
    with Connection(target.port) as connection:
        previous = int(stat.read_text().split()[0])
        while not stop.wait(0.001):
            connection.call("Metadata", topics=[])
            now = int(stat.read_text().split()[0])
            longest.value, previous = max(longest.value, (now - previous) / 1e6), now


@contextlib.contextmanager
def _probed(target: Target, figures: dict[str, float], name: str) -> Iterator[None]:
    stop, longest = multiprocessing.Event(), multiprocessing.Value("d", 0.0)
    probe = multiprocessing.Process(target=_probe, args=(target, stop, longest))
    probe.start()
    try:
        yield
    finally:
        stop.set()
        probe.join()
    if probe.exitcode:
        raise Failed(f"the probe failed during {name}")
    figures[f"turn_{name}_ms"] = longest.value


def longest_turns(target: Target, records: int) -> dict[str, float]:
    """Returns the longest stretch of the main thread's CPU time, in ms, during each kind of bulk work at its documented limit."""
    figures: dict[str, float] = {}

    def progress() -> Message:
        [group] = target.call("DescribeShareGroupOffsets", groups=[{"group_id": "full", "topics": None}])["groups"]
        return dict(group["topics"][0]["partitions"][0])

    # Without a member that has work, the leader admits delayed records up to the partition's limit.
    target.create_queue("full", {"share.ordering": "key", "share.delivery.delay.ms": "3600000"})
    keys, times = [b"key-%d" % n for n in range(PER_BATCH)], max(2, records // PER_BATCH)
    fill(target, "full", 1, keyed_batch(keys), times)
    member = Member(target.port, "full", "full")
    with _probed(target, figures, "admit"):
        eventually("the admission", lambda: not member.fetch(max_wait_ms=200) and _is_quiet(target), 120)
    member.close()
    with _probed(target, figures, "load"):
        member = Member(target.port, "full", "full")
        eventually("the load", lambda: not member.fetch(max_wait_ms=200) and _is_quiet(target), 120)
    with _probed(target, figures, "trim"):
        half = times // 2 * PER_BATCH
        target.call("DeleteRecords", topics=[{"name": "full", "partitions": [{"offset": half}]}], timeout_ms=30_000)
        eventually("the trim", lambda: not member.fetch(max_wait_ms=200) and progress()["start_offset"] == half, 120)
    member.close()
    with _probed(target, figures, "delete"):
        target.call("DeleteGroups", groups_names=["full"])

    target.create_queue("routed", {"share.routing.patterns": ",".join(["#.a." * 62 + f"x{n}" for n in range(31)] + ["last"])})
    fill(target, "routed", 1, keyed_batch([b".".join([b"a"] * 127)] * 3_000 + [b"last"], b""), 1)
    member = Member(target.port, "routed", "routed")
    with _probed(target, figures, "routing"):
        eventually("the last record", member.fetch, 120)

    names = [f"{number:04}" + "a" * 240 for number in range(300)]
    target.call("CreateTopics", topics=[{"name": name, "num_partitions": 1, "replication_factor": 1} for name in names], timeout_ms=100_000)
    eventually("the topics' logs", lambda: _is_quiet(target), 120)
    with _probed(target, figures, "regex"):
        target.call("ConsumerGroupHeartbeat", group_id="regex", member_id="member", rebalance_timeout_ms=60_000,
                    subscribed_topic_regex="(.*){900}x", topic_partitions=[])
    return figures


def _is_quiet(target: Target) -> bool:
    """Returns true if the broker does little more than answer the probes."""
    before = cpu(target.pid)
    time.sleep(0.5)
    return cpu(target.pid) - before < 0.075
