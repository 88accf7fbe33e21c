"""The chart's hook waits only when that helps, a cluster grows from one pod, and the last release's pods can be upgraded."""
import pathlib

from support.node import eventually
from system.deployment.chart import CHART, RELEASE, Pod, Release, released_chart
from system.deployment.clusters import check_hook_waits, roll
from system.deployment.containers import Json, Machine, attempt, get, run

FEW_PARTITIONS: Json = {"offsets.topic.num.partitions": 3, "transaction.state.log.num.partitions": 3, "group.initial.rebalance.delay.ms": 0}
NO_SAFER = "waiting would not make it safer"


def hook(pod: Pod) -> str:
    """Runs the hook, which must succeed before its deadline, and returns its reason."""
    return run(*pod.pre_stop_hook("SAFE_STOP_SECONDS=30"))


def check_hook_waits_for_move(cluster: Release, pod: Pod) -> None:
    """While `scratch` is getting more replicas, waiting does help."""
    throttle = "follower.replication.throttled.rate"
    # The throttle does not apply to a partition's first fetch.
    for partition in range(4):
        cluster.highwater("produce", "scratch", "--partition", str(partition), stdin=f"{'x' * 1000}\n" * 4000)
    cluster.highwater("configs", "set", "broker", "all", f"{throttle}=1000")
    cluster.highwater("topics", "set-replicas", "scratch", "3", "--no-wait")
    expired = attempt(*pod.pre_stop_hook("SAFE_STOP_SECONDS=1"))
    assert expired.returncode == 1 and "partitions would be unavailable" in expired.stderr, expired
    cluster.highwater("configs", "unset", "broker", "all", throttle)
    assert hook(pod) == ""


def hooks(machine: Machine, directory: pathlib.Path) -> dict[str, int]:
    cluster = Release(machine, directory, {"brokers": {"replicas": 4}})
    first, second, _, last = cluster.pods.values()
    with first.resources:
        first.start()
        eventually("the node waits for the other voters", lambda: get(first.address, 9644, "/health"))
        assert "has not been ready" in hook(first)
        first.container.close()

    with cluster.running():
        cluster.highwater("topics", "create", "scratch", "--partitions", "4", "--replicas", "1")
        assert NO_SAFER in hook(first)
        last.delete()
        assert NO_SAFER in hook(first), "the missing broker shares no partition with this one"
        cluster.start(last)
        # A single replica must not end the wait for the quorum, or for other partitions.
        check_hook_waits(cluster, second, first, "the quorum would lose its majority")
        cluster.highwater("topics", "create", "orders", "--partitions", "8")
        check_hook_waits(cluster, last, first, "partitions would be unavailable")

        check_hook_waits_for_move(cluster, first)
        cluster.highwater("topics", "create", "strict", "--partitions", "4", "--config", "min.insync.replicas=3")
        assert NO_SAFER in hook(first)

        run(*first.container.runc, "kill", first.container.name, "STOP")
        assert "does not respond" in hook(first)
        assert first.spec["livenessProbe"]["terminationGracePeriodSeconds"] <= 30
    return {}


def resize(cluster: Release, values: Json) -> None:
    """Starts the new pods, replaces the others in a StatefulSet's order, and runs grow.sh."""
    old = list(cluster.pods.values())
    cluster.start(*cluster.upgrade(values))
    for pod in reversed(old):
        pod.delete()
        cluster.start(pod)
    for pod in cluster.pods.values():
        pod.wait_until_ready()
    # The second run must find nothing to do.
    for _ in range(2):
        run(*cluster.pods[f"{RELEASE}-0"].container.exec("sh", "/etc/highwater/grow.sh"))
    assert cluster.json("cluster", "health")["healthy"]


def grow(machine: Machine, directory: pathlib.Path, roles: str, brokers_first: bool) -> None:
    directory.mkdir()
    values: Json = {"roles": roles, "config": FEW_PARTITIONS}
    cluster = Release(machine, directory, values | {"brokers": {"replicas": 1}, "controllers": {"replicas": 1}})
    with cluster.running(expected_warning="is greater than the number of voters" if brokers_first else None):
        cluster.highwater("produce", "orders", "--transactional-id", "once", stdin="before\n")
        assert cluster.highwater("consume", "orders", "--group", "billing") == "before\n"
        if brokers_first:
            values["allowFounding"] = False
            resize(cluster, values | {"controllers": {"replicas": 1}})
            assert [NO_SAFER in hook(pod) for pod in cluster.pods.values()] == [True, False, False], "only the single voter is needed"
        resize(cluster, values | {"controllers": {"grown": True}})
        assert [row["voter"] for row in cluster.json("cluster")["quorum"]] == [0, 1, 2]
        for topic in "orders", "__consumer_offsets", "__transaction_state":
            described = cluster.json("topics", "describe", topic)
            assert {len(row["in_sync"]) for row in described["partitions"]} == {3}, described
            assert {row["config"]: row["value"] for row in described["configs"]}["min.insync.replicas"] == "2", described
        assert not any(hook(pod) for pod in cluster.pods.values()), "every node can stop safely"

        for name, pod in cluster.pods.items():
            if name.endswith("-0"):
                pod.delete()
        client = [machine.binary, "--bootstrap", cluster.bootstrap, "--timeout", "60"]
        run(*client, "produce", "orders", "--transactional-id", "once", stdin="after\n")
        assert run(*client, "consume", "orders", "--group", "billing", "--follow", "--count", "1") == "after\n"


def growth(machine: Machine, directory: pathlib.Path) -> dict[str, int]:
    """After the growth, records, offsets and transactions survive without the first pod."""
    grow(machine, directory / "at-once", "combined", brokers_first=False)
    grow(machine, directory / "in-steps", "combined", brokers_first=True)
    grow(machine, directory / "separate", "separate", brokers_first=False)
    return {}


def upgrade(machine: Machine, directory: pathlib.Path) -> dict[str, int]:
    """The new scripts reach the old pods through their ConfigMap, and must work with those pods' variables."""
    values: Json = {"image": {"repository": "highwater", "tag": machine.image.name.partition(":")[2]}}
    cluster = Release(machine, directory, values, chart=released_chart(directory))
    with cluster.running():
        cluster.highwater("topics", "create", "orders", "--partitions", "6")
        cluster.chart = CHART
        cluster.upgrade(values)
        for pod in cluster.pods.values():
            pod.refresh_files()
            assert attempt(*pod.readiness_probe()).returncode == 0
        return {"upgrade_records": roll(cluster, values, [])}
