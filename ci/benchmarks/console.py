"""How long each page takes in Chromium, and how much memory the console takes, with many topics and groups on three nodes."""
import collections
import concurrent.futures
import pathlib
import statistics
import tempfile
import time

from playwright.sync_api import Page

from support import wire
from support.cli import Cli
from support.cluster import Cluster
from support.console import TIMEOUT_MS, Console, chromium, serve, visit
from support.node import eventually
from support.process import cpu, memory_mb
from support.protocol import Connection
from support.run import Failed, say
from support.secured_node import succeed

COUNT = 5_000
PER_REQUEST = 500
ROUNDS = 5
MAX_PAGE_MS, MAX_MB = 1000, 100
# Each page's path, and what it shows once it has its data.
PAGES = {
    "overview": ("/", "#health"),
    "topics": ("/topics", "tbody tr"),
    "topics_filtered": ("/topics?q=topic-49&sort=lag&page=2", "tbody tr"),
    "records": ("/topic?name=topic-0", ".record"),
    "partitions": ("/topic?name=topic-0&tab=partitions", "tbody tr"),
    "readers": ("/topic?name=topic-0&tab=groups", "tbody tr"),
    "configs": ("/topic?name=topic-0&tab=configs", "tbody tr"),
    "groups": ("/groups?page=50", "tbody tr"),
    "group": ("/group?name=group-4999", "tbody tr"),
    "queues": ("/queues", "tbody tr"),
    "queue": ("/group?name=jobs", "tbody tr"),
    "broker": ("/broker?name=1", "tbody tr"),
}
TIME_OF_FIRST_FRAME = f"""ready => new Promise(done => {{
    const look = () => document.querySelector(ready) || performance.now() > {TIMEOUT_MS}
        ? done(performance.now()) : requestAnimationFrame(look);
    look();
}})"""


def fill(cluster: Cluster, cli: Cli) -> None:
    """Each topic has one partition with three replicas and a record. Group n lags in topic n and in topic 0."""
    names = [f"topic-{n}" for n in range(COUNT)]
    with Connection(cluster.nodes[1].port) as broker:
        for first in range(0, COUNT, PER_REQUEST):
            topics = [{"name": name, "num_partitions": 1, "replication_factor": 3} for name in names[first:first + PER_REQUEST]]
            succeed(broker, "CreateTopics", topics=topics, timeout_ms=30_000)
        metadata = succeed(broker, "Metadata", topics=[{"name": name} for name in names], allow_auto_topic_creation=False)
        found = succeed(broker, "FindCoordinator", coordinator_keys=[f"group-{n}" for n in range(COUNT)])
    led, coordinated = collections.defaultdict(list), collections.defaultdict(list)
    for topic in metadata["topics"]:
        led[topic["partitions"][0]["leader_id"]].append(topic["name"])
    for coordinator in found["coordinators"]:
        coordinated[coordinator["node_id"]].append(coordinator["key"])

    def write(node: int) -> None:
        records = [{"index": 0, "records": wire.batch(b"order", int(time.time() * 1000))}]
        with Connection(cluster.nodes[node].port) as broker:
            for first in range(0, len(led[node]), 100):
                data = [{"name": name, "partition_data": records} for name in led[node][first:first + 100]]
                succeed(broker, "Produce", 11, acks=-1, timeout_ms=25_000, topic_data=data)
            for group in coordinated[node]:
                offsets = [{"name": name, "partitions": [{"committed_offset": 0}]} for name in {"topic-0", group.replace("group", "topic")}]
                succeed(broker, "OffsetCommit", 9, group_id=group, topics=offsets)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(write, cluster.nodes))
    cli.run("queues create jobs")


def load_ms(page: Page, path: str, ready: str) -> float:
    """Returns the time from the start of a navigation to the first frame with the data, by the browser's clock."""
    page.goto(path, wait_until="commit")
    milliseconds: float = page.evaluate(TIME_OF_FIRST_FRAME, ready)
    assert milliseconds < TIMEOUT_MS, f"{path} shows: {page.inner_text('main')}"
    return milliseconds


def has_everything(console: Console) -> bool:
    overview, groups = console.get("overview").json, console.get("groups", topic="topic-0").json
    return bool(overview["health"]["healthy"] and int(overview["topics"]) >= COUNT and int(groups["total"]) == COUNT)


def measure(binary: pathlib.Path, cluster: Cluster) -> dict[str, int]:
    bootstrap = cluster.address
    with chromium() as browser:
        with serve(binary, bootstrap) as console:
            eventually("the cluster is healthy and has all groups", lambda: has_everything(console), seconds=120, pause=0.5)
        with serve(binary, bootstrap) as console, visit(browser, console) as page:
            say("loading the pages")
            began = time.monotonic()
            # The first page of a new console waits for its first survey.
            first = load_ms(page, *PAGES["overview"])
            times = collections.defaultdict(list)
            for _ in range(ROUNDS):
                for name, (path, ready) in PAGES.items():
                    # After an action a page waits for a new survey, which is the slowest case.
                    assert console.post("produce", topic="topic-1", record='{"value": "x"}').status == 200
                    times[name].append(load_ms(page, path, ready))
            for name, samples in times.items():
                say(f"{name:16} median {statistics.median(samples):5.0f} ms, max {max(samples):5.0f} ms")
            cpu_percent = round(100 * cpu(console.pid) / (time.monotonic() - began))
            cluster.nodes[3].kill()
            eventually("the broker is fenced", lambda: console.get("overview").json.get("health", {}).get("dead_brokers"), 120, 0.5)
            eventually("the groups have new coordinators", lambda: console.get("groups").json.get("total") == str(COUNT + 1), 120, 0.5)
            degraded = [load_ms(page, *one) for one in PAGES.values()]
            return {
                "first_page_ms": round(first),
                "slowest_page_ms": round(max(map(max, times.values()))),
                "broker_down_page_ms": round(max(degraded)),
                "peak_mb": round(memory_mb(console.pid, "VmHWM")),
                "cpu_percent": cpu_percent,
            }


def bench(binary: pathlib.Path, is_timed: bool) -> dict[str, int]:
    with tempfile.TemporaryDirectory(prefix="highwater-console-") as directory:
        cluster = Cluster(binary, directory, flush="os")
        try:
            say(f"creating {COUNT} topics and {COUNT} groups")
            fill(cluster.start(), Cli(binary, pathlib.Path(directory), cluster.address))
            figures = {"topics": COUNT, "groups": COUNT} | measure(binary, cluster)
        finally:
            cluster.kill()
    limits = {"peak_mb": MAX_MB} | ({"first_page_ms": MAX_PAGE_MS, "slowest_page_ms": MAX_PAGE_MS} if is_timed else {})
    if missed := [f"{name} is {figures[name]}, and must be under {limit}" for name, limit in limits.items() if figures[name] >= limit]:
        failed = Failed("; ".join(missed))
        failed.figures = figures  # type: ignore[attr-defined]
        raise failed
    return figures
