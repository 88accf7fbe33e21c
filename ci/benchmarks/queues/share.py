"""The loads of share groups."""
import concurrent.futures
import contextlib
import itertools
import random
import time
from typing import Any

from support.node import eventually
from support.process import cpu, memory_mb
from support.run import Failed
from system.queues.target import Target

# A consumer that gets nothing for this long is stalled. Kafka's first assignment takes one heartbeat interval, 5 s.
STALL_SECONDS, JOIN_SECONDS = 5, 60
# In the CPU loads this many groups read one partition at once, each with one consumer. A single consumer would mostly wait.
QUEUES = 8


def receive(consumer: Any, count: int, first_wait: float = JOIN_SECONDS) -> list[int]:
    """Polls until `count` records have arrived or the consumer stalls, and returns their offsets."""
    offsets: list[int] = []
    deadline = time.monotonic() + first_wait
    while len(offsets) < count and time.monotonic() < deadline:
        for message in (messages := consumer.poll(0.2)):
            if message.error():
                raise Failed(f"a share consumer failed: {message.error()}")
            offsets.append(message.offset())
        if len(messages):
            deadline = time.monotonic() + STALL_SECONDS
    return offsets


def commit(consumer: Any) -> None:
    if errors := [error for error in consumer.commit_sync().values() if error]:
        raise Failed(f"an acknowledgement failed: {errors[0]}")


def accept_cost(target: Target, load: str, records: int, per_batch: int, per_poll: int, rounds: int) -> list[float]:
    """Returns the broker's CPU microseconds per fetched and accepted record in each round. Producing and joining are not counted."""
    names = [f"{load}-{number}" for number in range(QUEUES)]
    for name in names:
        target.configure_group(name)
    target.create_topic(load)
    with contextlib.ExitStack() as stack:
        consumers = [stack.enter_context(target.share_consumer(name, {"max.poll.records": per_poll}, load)) for name in names]
        pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(QUEUES))

        def cost(offsets: range) -> float:
            def accept_all(consumer: Any) -> None:
                received = receive(consumer, len(offsets))
                commit(consumer)
                if received != list(offsets):
                    raise Failed(f"{load}: expected each of {len(offsets)} records once and in order, and got {len(received)} deliveries")

            target.produce(load, itertools.repeat(None, len(offsets)), per_batch)
            before = cpu(target.pid)
            list(pool.map(accept_all, consumers))
            return (cpu(target.pid) - before) * 1e6 / (QUEUES * len(offsets))

        # The first record makes each consumer join its group.
        cost(range(1))
        each = max(1, records // QUEUES)
        return [cost(range(1 + number * each, 1 + (number + 1) * each)) for number in range(rounds)]


def behind_held(target: Target, records: int) -> int:
    """Returns how many of the records behind a held one another consumer receives."""
    target.create_queue("held", {"share.record.lock.duration.ms": "60000"})
    target.produce("held", [None])
    with target.share_consumer("held", {"share.acknowledgement.mode": "explicit"}) as holder:
        if receive(holder, 1) != [0]:
            raise Failed("the first consumer did not get the record to hold")
        target.produce("held", itertools.repeat(None, records))
        with target.share_consumer("held") as other:
            offsets = set(receive(other, records, first_wait=20))
            commit(other)
        if 0 in offsets:
            raise Failed("the held record was delivered to the other consumer")
        # This succeeds only if the lock has lasted.
        holder.acknowledge_offset("held", 0, 0)
        commit(holder)
    return len(offsets)


def delayed_memory(target: Target, records: int) -> float:
    """Returns the growth of a fresh node's resident memory, in MB, once it tracks `records` delayed records.

    Each has its own delivery time, in random order, so that the broker cannot merge neighbours.
    """
    before = memory_mb(target.pid)
    target.create_queue("delayed", {"share.delivery.time.header": "due"})
    soonest = int(time.time() * 1000) + 600_000
    times = random.Random(1).sample(range(soonest, soonest + 3 * records), records)
    target.produce("delayed", itertools.chain(([("due", str(due))] for due in times), [None]))

    def delayed() -> int:
        groups = target.call("DescribeShareGroupOffsets", groups=[{"group_id": "delayed", "topics": None}])["groups"]
        return int(groups[0]["topics"][0]["partitions"][0].get("delayed", -1))

    with target.share_consumer("delayed") as consumer:
        if (offsets := receive(consumer, 1)) != [records]:
            raise Failed(f"expected only the record behind the delayed ones, and got the offsets {offsets[:5]}")
        commit(consumer)
        eventually(f"the broker reports {records} delayed records", lambda: delayed() == records)
        return float(memory_mb(target.pid) - before)
