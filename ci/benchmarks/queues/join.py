"""How soon a new member of a large consumer group (KIP-848) has its assignment."""
import time
from collections.abc import Callable
from typing import Any

import confluent_kafka as kafka

from support.run import Failed
from system.queues.target import Target

TOPIC = "wide"
# The default of both brokers.
HEARTBEAT_SECONDS = 5


class Member:
    def __init__(self, target: Target) -> None:
        self.owned: set[int] = set()
        # Long fetches keep the idle consumers from loading the machine.
        self.consumer = kafka.Consumer({"bootstrap.servers": target.address, "group.id": TOPIC, "group.protocol": "consumer",
                                        "enable.auto.commit": False, "fetch.wait.max.ms": 5000})
        self.consumer.subscribe([TOPIC], on_assign=self.assign, on_revoke=self.revoke)

    def assign(self, _: Any, partitions: list[Any]) -> None:
        self.owned |= {one.partition for one in partitions}

    def revoke(self, _: Any, partitions: list[Any]) -> None:
        self.owned -= {one.partition for one in partitions}


def poll_until(members: list[Member], what: str, condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 120
    while not condition():
        if time.monotonic() > deadline:
            raise Failed(f"not within 120 s: {what}")
        time.sleep(0.005)
        for member in members:
            member.consumer.poll(0)


def join_seconds(target: Target, size: int, partitions: int, rounds: int) -> list[float]:
    """Returns, for each round, the seconds from creating one more consumer until it owns its even share of the partitions."""
    target.create_topic(TOPIC, partitions)
    members: list[Member] = []

    def is_balanced() -> bool:
        counts = [len(member.owned) for member in members]
        distinct = set().union(*(member.owned for member in members))
        return sum(counts) == len(distinct) == partitions and max(counts) - min(counts) <= 1

    def join_once(pause: float) -> float:
        poll_until(members, "the group is balanced", is_balanced)
        # The pause varies, so that the joins meet the other members' heartbeats at different phases.
        resume = time.monotonic() + pause
        poll_until(members, "the pause is over", lambda: time.monotonic() >= resume)
        began = time.monotonic()
        members.append(Member(target))
        poll_until(members, "the new member has its share", lambda: len(members[-1].owned) >= partitions // len(members))
        seconds = time.monotonic() - began
        poll_until(members, "the larger group is balanced", is_balanced)
        members.pop().consumer.close()
        return seconds

    try:
        members.extend(Member(target) for _ in range(size))
        return [join_once(HEARTBEAT_SECONDS * (number + 0.5) / rounds) for number in range(rounds)]
    finally:
        for member in members:
            member.consumer.close()
