"""Starts the brokers and loads them in alternating rounds."""
import contextlib
import dataclasses
import functools
import itertools
import pathlib
import time
from collections.abc import Callable
from typing import Any

from benchmarks.broker import clients, instructions, machine, scaling
from benchmarks.broker.loads import PARTITIONS, Loads, percentile
from benchmarks.broker.report import BASELINE, CLUSTER, DISK_FLOOR, FDATASYNC, FLOOR, HIGHWATER, KAFKA, STEAL, Figures, Results, number
from support.cluster import Cluster
from support.floor import MIB, Floor
from support.kafka.broker import Broker
from support.node import Node, steady_port
from support.pages import recycle_pages
from support.profile import sampled, summary
from support.run import say

# The loads with which the floor can be compared.
BULK_WRITES = {"batches", "produce", "small"}
# A load that reads, and the load that writes its records.
READS = {"fetch": "batches", "consume": "produce"}
# The long loads run only on these brokers. `latency` and `batches` warm a broker for them.
LONG = {"sustained": {HIGHWATER, KAFKA, "highwater/os", BASELINE}, "mixed": {HIGHWATER, KAFKA, BASELINE}}
WARMED_BY = {"sustained": {"latency"}, "mixed": {"latency", "batches"}}
# Kafka is warm once its CPU time and its median latency differ by less than this share between two rounds in a row.
WARM_TOLERANCE = 0.15
# Waiting for more group members would only lengthen the run.
COMMON_SETTINGS = {"group.initial.rebalance.delay.ms": "0"}


@dataclasses.dataclass(frozen=True)
class Plan:
    """What to measure. A broker is named `product/flush policy`, and `settings` are for Highwater."""

    binary: pathlib.Path | None
    baseline: pathlib.Path | None
    kafka: str
    brokers: list[str]
    settings: dict[str, str]
    loads: list[str]
    rounds: int
    warm: int
    scale: float
    profile: bool


def is_warm(broker: Loads, load: str) -> bool:
    """Returns true if the last two rounds of a load agree in CPU time and median latency. A saturated JVM has a steady CPU time."""
    prefix = "txn" if load == "transactions" else load
    costs = [values for name, values in broker.figures.items() if name.split()[0] == prefix and {"CPU", "p50"} & set(name.split())]
    return all(len(values) > 1 and abs(values[-1] - values[-2]) < WARM_TOLERANCE * max(values[-2:]) for values in costs)


class Run:
    def __init__(self, plan: Plan, directory: pathlib.Path, stack: contextlib.ExitStack) -> None:
        self.plan, self.directory, self.stack, self.began = plan, directory, stack, time.monotonic()
        self.figures: Figures = {}
        self.cold: list[str] = []
        highwaters = [name for name in plan.brokers if name.startswith("highwater")]
        self.brokers = [self.start_broker(name) for name in (highwaters[:1] if plan.loads == ["replicated"] else plan.brokers)]
        # The replicated load compares the first Highwater node with a cluster that has the same settings.
        self.clusters = [self.start_cluster(highwaters[0])] if highwaters and {"replicated", "counts"} & set(plan.loads) else []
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
        if not name.startswith("kafka"):
            binary = self.plan.baseline if name == BASELINE else self.plan.binary
            broker = Node(binary, data, steady_port(), ["--log", "warn"], settings=self.highwater_settings(name))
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
                if own := [name for name in names if self.runs(broker, name)]:
                    with broker.new_topic(partitions) if partitions else contextlib.nullcontext():
                        for name in own:
                            measure(broker, name)

    def runs(self, broker: Loads, load: str) -> bool:
        if load == "replicated" or broker in self.clusters:
            return broker in self.replicated and load in ("replicated", "counts")
        return load not in LONG or broker.label in LONG[load]

    def warm_up(self, broker: Loads, loads: list[str]) -> None:
        """Repeats each load on a Kafka until two rounds in a row agree. Only a JVM needs more than one short round."""
        wanted = {warmer for load in loads if self.runs(broker, load) for warmer in WARMED_BY.get(load, {load})}
        cold = [load for load in dict.fromkeys((*PARTITIONS, *loads)) if load in wanted]
        is_jvm = broker.label.startswith("kafka")
        broker.scale = self.plan.scale if is_jvm else min(self.plan.scale, 0.1)
        for done in range(self.plan.warm if is_jvm else min(self.plan.warm, 1)):
            writers = {READS[load] for load in cold if load in READS}
            again = [load for load in dict.fromkeys((*PARTITIONS, *loads)) if load in cold or load in writers]
            self.turns(again, [broker], functools.partial(self.measure, f"warm-up {done + 1}"))
            cold = [load for load in cold if not is_warm(broker, load)]
        self.cold += [f"{broker.label} with the load {load}" for load in cold if is_jvm]
        broker.forget()
        broker.scale = self.plan.scale

    def measure(self, title: str, broker: Loads, load: str) -> None:
        counts = {name: len(values) for name, values in broker.figures.items()}
        getattr(broker, load)()
        new = [f"{name}={number(values[-1])}" for name, values in broker.figures.items() if len(values) > counts.get(name, 0)]
        self.progress(f"{title}  {broker.label:18} {', '.join(new)}")

    def measure_machine(self, floor: Floor | None) -> None:
        found: dict[tuple[str, str], float] = {}
        for figure in (DISK_FLOOR, FDATASYNC):
            waits = machine.fdatasync_latencies(self.directory, overwrites=figure == DISK_FLOOR)
            found |= {(figure, f"p{percent}"): percentile(waits, percent) for percent in (50, 99)}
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
        for broker in everyone:
            self.warm_up(broker, repeated)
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
    others = [load for load in plan.loads if load not in ("scaling", "instructions")]
    results = run_rounds(dataclasses.replace(plan, loads=others, brokers=plan.brokers if others else []), directory)
    if "scaling" in plan.loads and plan.binary:
        for row in scaling.ROWS:
            value = row.measure(plan.binary)
            say(f"{row.title}: {number(value)}")
            results.figures[row.key] = {HIGHWATER: [value]}
    for broker, binary in ((HIGHWATER, plan.binary), (BASELINE, plan.baseline)):
        if not binary or "instructions" not in plan.loads:
            continue
        for done in range(plan.rounds):
            say(f"round {done + 1}/{plan.rounds}  {broker:18} counting instructions")
            for name, count in instructions.per_batch(binary, directory / "counted" / broker / str(done)).items():
                results.figures.setdefault(f"instructions {name}", {}).setdefault(broker, []).append(count)
    return results


def run_rounds(plan: Plan, directory: pathlib.Path) -> Results:
    if set(plan.loads) & set(PARTITIONS):
        # A first build must not run beside the brokers.
        clients.performance_tool()
    with contextlib.ExitStack() as stack:
        running = Run(plan, directory, stack)
        running.rounds()
        peaks = {broker.label: broker.peak_mb for broker in running.brokers + running.clusters if broker.peak_mb}
        profiles = running.profiles() if plan.profile else {}
    setup = {"kafka": plan.kafka, "rounds": plan.rounds, "warm": plan.warm, "scale": plan.scale, "settings": plan.settings}
    return Results(machine.hardware(directory), setup, running.figures, peaks, profiles, running.cold)
