"""Starts the brokers and loads them in alternating rounds."""
import contextlib
import dataclasses
import functools
import itertools
import pathlib
import time
from collections.abc import Callable
from typing import Any

from bench import clients, machine
from bench.loads import PARTITIONS, Loads, percentile
from bench.report import CLUSTER, FDATASYNC, FLOOR, STEAL, Figures, Results, number
from kit.cluster import Cluster
from kit.floor import MIB, Floor
from kit.kafka.broker import Broker
from kit.node import Node, steady_port
from kit.pages import recycle_pages
from kit.profile import sampled, summary
from kit.run import say

# The loads with which the floor can be compared.
BULK_WRITES = {"batches", "produce", "small"}
# Waiting for more group members would only lengthen the run.
COMMON_SETTINGS = {"group.initial.rebalance.delay.ms": "0"}


@dataclasses.dataclass(frozen=True)
class Plan:
    """What to measure. A broker is named `product/flush policy`, and `settings` are for Highwater."""

    binary: pathlib.Path | None
    kafka: str
    brokers: list[str]
    settings: dict[str, str]
    loads: list[str]
    rounds: int
    warm: int
    scale: float
    profile: bool


class Run:
    def __init__(self, plan: Plan, directory: pathlib.Path, stack: contextlib.ExitStack) -> None:
        self.plan, self.directory, self.stack, self.began = plan, directory, stack, time.monotonic()
        self.figures: Figures = {}
        highwaters = [name for name in plan.brokers if name.startswith("highwater")]
        self.brokers = [self.start_broker(name) for name in (highwaters[:1] if plan.loads == ["replicated"] else plan.brokers)]
        # The replicated load compares the first Highwater node with a cluster that has the same settings.
        self.clusters = [self.start_cluster(highwaters[0])] if "replicated" in plan.loads else []
        self.replicated = [broker for broker in self.brokers if broker.label in highwaters[:1]] + self.clusters

    def progress(self, text: str) -> None:
        minutes, seconds = divmod(int(time.monotonic() - self.began), 60)
        say(f"{minutes:3}:{seconds:02} {text}")

    def highwater_settings(self, name: str) -> dict[str, Any]:
        return COMMON_SETTINGS | {"flush": name.split("/")[1]} | self.plan.settings

    def start_broker(self, name: str) -> Loads:
        self.progress(f"starting {name}")
        data = self.directory / name.replace("/", "-")
        broker: Any
        if name.startswith("highwater"):
            broker = Node(self.plan.binary, data, steady_port(), ["--log", "warn"], settings=self.highwater_settings(name))
        else:
            flush: dict[str, Any] = {"log.flush.interval.messages": 1} if name == "kafka/sync" else {}
            # The heap is the limit that Kafka's start script sets.
            broker = Broker(self.plan.kafka, data, heap="1g", log_segment_delete_delay_ms=0, **(COMMON_SETTINGS | flush))
        self.stack.callback(broker.close)
        began = time.monotonic()
        broker.start()
        loads = Loads(name, broker.port, [broker.process.pid], self.plan.scale, self.directory)
        loads.add("start ms", (time.monotonic() - began) * 1e3)
        return loads

    def start_cluster(self, like: str) -> Loads:
        self.progress(f"starting three nodes like {like}")
        cluster: Any = Cluster(self.plan.binary, self.directory / "cluster", **self.highwater_settings(like))
        self.stack.callback(cluster.close)
        cluster.start()
        pids = [node.process.pid for node in cluster.nodes.values()]
        return Loads(like + CLUSTER, cluster.nodes[1].port, pids, self.plan.scale, self.directory)

    def turns(self, loads: list[str], brokers: list[Loads], measure: Callable[[Loads, str], None]) -> None:
        """Gives each broker a turn at each load, or at each group of loads that share a topic."""
        for partitions, group in itertools.groupby(loads, PARTITIONS.get):
            names = list(group)
            for broker in brokers:
                if broker in (self.replicated if "replicated" in names else self.brokers):
                    with broker.new_topic(partitions) if partitions else contextlib.nullcontext():
                        for name in names:
                            measure(broker, name)

    def measure(self, title: str, broker: Loads, load: str) -> None:
        counts = {name: len(values) for name, values in broker.figures.items()}
        getattr(broker, load)()
        new = [f"{name}={number(values[-1])}" for name, values in broker.figures.items() if len(values) > counts.get(name, 0)]
        self.progress(f"{title}  {broker.label:18} {', '.join(new)}")

    def measure_machine(self, floor: Floor | None) -> None:
        waits = machine.fdatasync_latencies(self.directory)
        found = {(FDATASYNC, f"p{percent}"): percentile(waits, percent) for percent in (50, 99)}
        if floor:
            mib = max(1, int(MIB * self.plan.scale))
            for policy in ("sync", "os"):
                recycle_pages(self.directory, mib << 20)
                found[FLOOR, policy] = floor.measure(policy, mib)
        for (name, column), value in found.items():
            self.figures.setdefault(name, {}).setdefault(column, []).append(value)

    def rounds(self) -> None:
        plan, everyone = self.plan, self.brokers + self.clusters
        floor = Floor(self.directory) if BULK_WRITES & set(plan.loads) else None
        # A broker is idle only before its first load, and it keeps transactional ids for good.
        repeated = [load for load in plan.loads if load not in ("idle", "ids")]
        self.turns([load for load in plan.loads if load == "idle"], everyone, functools.partial(self.measure, "once"))
        # Only a JVM needs more than one short warm-up round.
        kafkas = [broker for broker in everyone if broker.label.startswith("kafka")]
        for broker in everyone:
            broker.scale = plan.scale if broker in kafkas else min(plan.scale, 0.1)
        for done in range(plan.warm):
            cold = everyone if done == plan.warm - 1 else kafkas
            self.turns(repeated, cold, functools.partial(self.measure, f"warm-up {done + 1}/{plan.warm}"))
        for broker in everyone:
            broker.forget()
            broker.scale = plan.scale
        for done in range(plan.rounds):
            # The order alternates, so that no broker always runs first.
            order = everyone[::-1] if done % 2 else everyone
            before = machine.cpu_ticks()
            self.turns(repeated, order, functools.partial(self.measure, f"round {done + 1}/{plan.rounds}"))
            stolen, ticks = (now - then for now, then in zip(machine.cpu_ticks(), before, strict=True))
            self.figures.setdefault(STEAL, {}).setdefault("machine", []).append(100 * stolen / max(1, ticks))
            self.measure_machine(floor)
        self.turns([load for load in plan.loads if load == "ids"], everyone, functools.partial(self.measure, "once"))
        for broker in everyone:
            for name, values in broker.figures.items():
                self.figures.setdefault(name, {})[broker.label] = list(values)

    def profiles(self) -> dict[str, list[str]]:
        """Loads the first broker and the cluster once more under `perf`. Sampling costs CPU, so these figures are not reported."""
        found = {}

        def profile(broker: Loads, load: str) -> None:
            self.progress(f"profiling {load} on {broker.label}")
            found[f"{load} on {broker.label}"] = summary(sampled(broker.pid, getattr(broker, load)))

        self.turns([load for load in self.plan.loads if load not in ("idle", "ids")], self.brokers[:1] + self.clusters, profile)
        return found


def run(plan: Plan, directory: pathlib.Path) -> Results:
    if set(plan.loads) & set(PARTITIONS):
        # A first build must not run beside the brokers.
        clients.performance_tool()
    with contextlib.ExitStack() as stack:
        running = Run(plan, directory, stack)
        running.rounds()
        peaks = {broker.label: broker.peak_mb for broker in running.brokers + running.clusters if broker.peak_mb}
        profiles = running.profiles() if plan.profile else {}
    setup = {"kafka": plan.kafka, "rounds": plan.rounds, "warm": plan.warm, "scale": plan.scale, "settings": plan.settings}
    return Results(machine.hardware(directory), setup, running.figures, peaks, profiles)
