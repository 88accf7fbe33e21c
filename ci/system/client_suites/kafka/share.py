"""Kafka's tools and system-test programs for share groups (KIP-932)."""
import re

from system.client_suites.kafka.programs import events, perf_count
from system.client_suites.kafka.steps import configs, create, has, hasnt, produce, same, values
from system.client_suites.kafka.tools import SCENARIOS, Context, need


def new_group(c: Context) -> str:
    """Returns a group that starts at the earliest offset."""
    group: str = c.unique("g")
    configs(c, "groups", group, "--alter", "--add-config", "share.auto.offset.reset=earliest")
    return group


def consume(c: Context, topic: str, group: str, count: int, *more: str) -> list[str]:
    done = c.tool("console-share-consumer", "--topic", topic, "--group", group, "--max-messages", count, "--timeout-ms", 20000, *more)
    return list(done.out.splitlines())


def console_consumer(c: Context) -> None:
    topic, group = create(c, 2), new_group(c)
    produce(c, topic, values(40), "--batch-size", 20)
    same(sorted(values(40)), sorted(consume(c, topic, group, 40)), "lines")
    produce(c, topic, ["more"])
    same(["more"], consume(c, topic, group, 1), "next")


def release_and_reject(c: Context) -> None:
    topic, group = create(c, 1), new_group(c)
    produce(c, topic, values(5))
    same(values(5), consume(c, topic, group, 5, "--release"), "released")
    same(values(5), consume(c, topic, group, 5, "--reject"), "delivered again, rejected")
    produce(c, topic, ["more"])
    same(["more"], consume(c, topic, group, 1), "after the rejection")


def share_groups(c: Context) -> None:
    topic, group = create(c, 1), new_group(c)

    def tool(*arguments: str) -> str:
        return str(c.tool("share-groups", *arguments, "--group", group).out)

    def wait_until_empty() -> None:
        c.until("empty", lambda: re.search(rf"{group}\s.*Empty", tool("--describe", "--state")))

    produce(c, topic, values(10))
    consume(c, topic, group, 10)
    c.until("no lag", lambda: re.search(rf"{group}\s+{topic}\s+0\s+\d+\s+0\s*$", tool("--describe"), re.M))
    has(c.tool("share-groups", "--list").out, rf"^{group}\b")
    wait_until_empty()
    has(tool("--reset-offsets", "--topic", topic, "--to-earliest", "--execute"), rf"{group}\s+{topic}\s+0\s+0\b")
    same(values(10), consume(c, topic, group, 10), "after the reset")
    wait_until_empty()
    tool("--delete-offsets", "--topic", topic)
    tool("--delete")
    hasnt(c.tool("share-groups", "--list").out, rf"^{group}\b")


def verifiable_consumer(c: Context) -> None:
    topic, group = create(c, 2), c.unique("g")
    produce(c, topic, values(300), "--batch-size", 50)
    seen = events(c.program("verifiable-share-consumer", "--topic", topic, "--group-id", group, "--max-messages", 300,
                            "--acknowledgement-mode", "sync", "--offset-reset-strategy", "earliest").out)
    same(300, sum(event["count"] for event in seen if event["name"] == "records_consumed"), "records")
    same(300, sum(event["count"] for event in seen if event["name"] == "offsets_acknowledged" and event.get("success")), "acknowledged")


def perf_test(c: Context) -> None:
    topic, group = create(c, 1), new_group(c)
    c.program("producer-perf-test", "--topic", topic, "--num-records", 5000, "--record-size", 100, "--throughput", -1)
    out = c.program("share-consumer-perf-test", "--topic", topic, "--num-records", 5000, "--group", group, "--timeout", 20000).out
    need(perf_count(out) >= 5000, f"rows {out.strip().splitlines()[-2:]}")


# `tools.scenario` has no annotations, so mypy rejects it as a decorator.
SCENARIOS.update({
    "console-share-consumer": (60, console_consumer),
    "console-share-consumer-release-reject": (60, release_and_reject),
    "share-groups": (60, share_groups),
    "verifiable-share-consumer": (60, verifiable_consumer),
    "share-consumer-perf-test": (60, perf_test),
})
