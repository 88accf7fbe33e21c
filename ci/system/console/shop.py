"""The topics and groups of a small shop, on Highwater or Apache Kafka."""
import json
import time
from typing import Any

from confluent_kafka import AcknowledgeType, ShareConsumer

from support.cli import Cli
from support.node import eventually
from support.protocol import Connection, Message
from support.secured_node import succeed

MARKUP = "<img src=x onerror=alert(1)>"
ORDERS = 300
# JavaScript would round it to ...490.
LARGE_ID = 73314510714175488
AGE_MINUTES = 10
# A member that a test has joined sends no further heartbeat.
SETTINGS: dict[str, Any] = {"group.initial.rebalance.delay.ms": 0, "group.streams.initial.rebalance.delay.ms": 0} | {
    f"group.{kind}.{limit}session.timeout.ms": 3_600_000 for kind in ("consumer", "share", "streams") for limit in ("", "max.")
}


def produce(cli: Cli, topic: str, records: list[Message]) -> None:
    cli.run(f"produce {topic} --input json", "".join(f"{json.dumps(record)}\n" for record in records).encode())


def minutes_ago(minutes: int) -> int:
    return int(time.time() * 1000) - minutes * 60_000


def orders(numbers: range, age_minutes: int = 0) -> list[Message]:
    """Order n is in partition n % 3, and they are 10 ms apart."""
    start = minutes_ago(age_minutes) - 10 * numbers.stop
    values = {n: json.dumps({"id": LARGE_ID + n, "item": f"item-{n}", "price": 1.5}).replace("1.5", "1.50") for n in numbers}
    return [{"key": f"order-{n}", "value": value, "partition": n % 3, "timestamp": start + 10 * n} for n, value in values.items()]


def join(cli: Cli, api: str, group: str, **body: Any) -> None:
    """Joins a group with heartbeats until the member has an assignment."""
    with Connection(int(cli.bootstrap.rpartition(":")[2])) as any_broker:
        port = succeed(any_broker, "FindCoordinator", 3, key=group)["port"]
    with Connection(port, f"{group}-client") as coordinator:
        member = {"group_id": group, "member_id": f"{group}-member"}
        response = succeed(coordinator, api, **member, rebalance_timeout_ms=30_000, **body)

        def is_assigned() -> bool:
            nonlocal response
            if response.get("active_tasks") or (response.get("assignment") or {}).get("topic_partitions"):
                return True
            response = succeed(coordinator, api, **member, member_epoch=response["member_epoch"])
            return False

        eventually(f"{group} assigns partitions", is_assigned, pause=0.1)


def populate(cli: Cli) -> None:
    """The classic group `billing` lags by 270, and `audit` by 0. `shipping` is a consumer group, and `totals` a Streams group."""
    cli.run("topics create orders --partitions 3 --config retention.ms=86400000")
    produce(cli, "orders", orders(range(ORDERS), AGE_MINUTES))
    cli.run("topics create oddities --partitions 1")
    produce(cli, "oddities", [
        {"key": MARKUP, "value": "</pre><script>alert(2)</script>", "headers": [{"name": MARKUP, "value": MARKUP}]},
        {"key": "binary", "value_base64": "AP8QUE5H", "headers": [{"name": "trace-id", "value": "4bf92f35"}]},
        {"key": "deleted", "value": None},
        {"key": "long", "value": "long text " * 1000 + "the end"},
        {"key": "reversed\u202e", "value": ""},
    ])
    for group, position in ("billing", 10), ("audit", "end"), ("shipping", 90), ("totals", 99):
        cli.run(f"groups reset {group} --topic orders --to {position} --timeout 60")
    cli.run(f"groups reset '{MARKUP}' --topic oddities --to 1")
    join(cli, "ConsumerGroupHeartbeat", "shipping", subscribed_topic_names=["orders"], topic_partitions=[])
    topology = {"subtopologies": [{"subtopology_id": "0", "source_topics": ["orders"]}]}
    join(cli, "StreamsGroupHeartbeat", "totals", process_id="one", topology=topology, active_tasks=[], standby_tasks=[], warmup_tasks=[])


def queue_with_dead_letter(cli: Cli, queue: str) -> None:
    """Creates a queue with one dead letter, `poison`, and a backlog of two jobs."""
    cli.run(f"queues create {queue}")
    cli.run(f"produce {queue}", b"poison\n")
    worker = ShareConsumer({"bootstrap.servers": cli.bootstrap, "group.id": queue, "share.acknowledgement.mode": "explicit"})
    worker.subscribe([queue])
    [job] = eventually("the job is delivered", lambda: list(worker.poll(0.2)))
    worker.acknowledge(job, AcknowledgeType.REJECT)
    worker.commit_sync()
    worker.close()
    eventually("the dead letter is written", lambda: cli.json(f"groups describe {queue}")[0]["offsets"][0]["dead_letters"] == 1)
    cli.run(f"produce {queue}", b"resize\nemail\n")
