"""Compares the measured figures with their targets, and formats them as text or JSON."""
import dataclasses
import statistics
from collections.abc import Mapping
from typing import Any

from benchmarks.broker import scaling

# Figure -> broker -> the value of each round.
Figures = dict[str, dict[str, list[float]]]

HIGHWATER, KAFKA = "highwater/sync", "kafka/os"
# An earlier release, with its default flush policy.
BASELINE = "baseline/sync"
# The two defaults come first.
BROKERS = (HIGHWATER, KAFKA, "highwater/os", BASELINE, "kafka/sync")
# Appended to a broker's name for its cluster of three nodes.
CLUSTER = " x3"
FLOOR, FDATASYNC, DISK_FLOOR, STEAL = "floor CPU s/GiB", "fdatasync us", "disk floor us", "steal %"
RATIOS = {"default": (HIGHWATER, KAFKA), "sync": (HIGHWATER, "kafka/sync"), "os": ("highwater/os", KAFKA)}
MAX_RESIDENT_MB = 64
MAX_STEAL_PERCENT = 10
# What a target can be compared with: a column, and its figure if that is another.
BASELINES = {"Kafka": (KAFKA, None), "floor": ("sync", FLOOR), "the baseline": (BASELINE, None)}


@dataclasses.dataclass(frozen=True)
class Target:
    """The median of `figure` may be at most `limit` times that of the baseline."""

    key: str
    title: str
    figure: str
    limit: float
    baseline: str = "Kafka"


TARGETS = (
    Target("latency_p50", "256 partitions, 5,000 records/s for 6 s: p50 ms", "latency p50 ms", 1.2),
    Target("batches_cpu", "large batches: CPU s/GiB", "batches CPU s/GiB", 1.2, "floor"),
    Target("fetch_cpu", "consume: CPU s/GiB", "fetch CPU s/GiB", 0.35),
    Target("main_instructions", "a leader's batch at RF 3: main thread's instructions", "instructions main thread", 0.8, "the baseline"),
    Target("all_instructions", "a leader's batch at RF 3: all instructions", "instructions process", 1, "the baseline"),
)


@dataclasses.dataclass(frozen=True)
class Verdict:
    """`value` and `is_met` are None if the run left out a broker that the target needs."""

    target: str
    value: float | None
    is_met: bool | None

    def __str__(self) -> str:
        return f"{self.target}: " + ("not compared" if self.value is None else f"{self.value:.2f} {'met' if self.is_met else 'MISSED'}")


@dataclasses.dataclass(frozen=True)
class Results:
    hardware: dict[str, str | int]
    setup: Mapping[str, object]
    figures: Figures
    peak_resident_mb: dict[str, float]
    profiles: dict[str, list[str]]
    # The brokers and loads for which no two warm-up rounds in a row agreed.
    cold: list[str]

    def median(self, figure: str, column: str) -> float | None:
        values = self.figures.get(figure, {}).get(column)
        return statistics.median(values) if values else None

    def ratio(self, figure: str, broker: str, other: str, other_figure: str | None = None) -> float | None:
        """Returns the ratio of two medians, if both were measured."""
        ours, theirs = self.median(figure, broker), self.median(other_figure or figure, other)
        return ours / theirs if ours is not None and theirs else None

    def verdicts(self) -> dict[str, Verdict]:
        found = {}
        for target in (target for target in TARGETS if target.figure in self.figures):
            value = self.ratio(target.figure, HIGHWATER, *BASELINES[target.baseline])
            is_met = None if value is None else value <= target.limit
            found[target.key] = Verdict(f"at most {target.limit:g} x {target.baseline}", value, is_met)
        for row in scaling.ROWS:
            if (value := self.median(row.key, HIGHWATER)) is not None:
                found[row.key] = Verdict(f"at most {row.limit:g}", value, value <= row.limit)
        if peaks := [mb for broker, mb in self.peak_resident_mb.items() if broker.startswith("highwater")]:
            found["resident_mb"] = Verdict(f"below {MAX_RESIDENT_MB} MB", max(peaks), max(peaks) < MAX_RESIDENT_MB)
        return found

    def warnings(self) -> list[str]:
        """Reports a Kafka that never became warm, because a cold JVM flatters every ratio, and a busy host."""
        found = [f"{what} was not warm: no two warm-up rounds in a row agreed; raise --warm" for what in self.cold]
        if (steal := max(self.figures.get(STEAL, {}).get("machine", [0]))) > MAX_STEAL_PERCENT:
            found.append(f"the hypervisor withheld {steal:.0f} % of the CPU time in one round, which inflates the latencies")
        return found

    def machine(self) -> str:
        return "{cpu}, {cores} cores, {memory_gib} GiB, {file_system}, Linux {kernel}".format(**self.hardware)


def number(value: float) -> str:
    return f"{value:.0f}" if abs(value) >= 99.95 else f"{value:.1f}" if abs(value) >= 9.995 else f"{value:.2f}"


def spread(values: list[float] | None) -> str:
    """Formats the median, and the range if there are several values."""
    if not values:
        return ""
    return number(statistics.median(values)) + (f" ({number(min(values))}-{number(max(values))})" if values[1:] else "")


def aligned(rows: list[list[str]]) -> list[str]:
    """Formats a table whose first row is its header. Leaves out empty columns."""
    columns = [column for column in zip(*rows, strict=True) if any(column[1:])]
    padded = [[cell.ljust(max(map(len, column))) for cell in column] for column in columns]
    return ["  ".join(row).rstrip() for row in zip(*padded, strict=True)]


def as_text(results: Results) -> str:
    def cells(figure: str, *ratios: str) -> list[str]:
        quotients = [results.ratio(figure, *RATIOS[ratio]) for ratio in ratios]
        return [spread(results.figures[figure].get(broker)) for broker in BROKERS] + ["" if q is None else f"{q:.2f}" for q in quotients]

    def cluster_cells(figure: str) -> list[str]:
        return [spread(results.figures[figure].get(broker + CLUSTER)) for broker in BROKERS]

    verdicts = results.verdicts()
    targets = [["median (min-max)", *BROKERS, "default ratio", "target"]]
    targets += [[it.title, *cells(it.figure, "default"), str(verdicts[it.key])] for it in TARGETS if it.key in verdicts]
    targets += [[it.title, *cells(it.key, "default"), str(verdicts[it.key])] for it in scaling.ROWS if it.key in verdicts]
    if peaks := results.peak_resident_mb:
        largest = [max(peaks.get(broker, 0), peaks.get(broker + CLUSTER, 0)) for broker in BROKERS]
        verdict = str(verdicts.get("resident_mb", ""))
        targets.append(["peak resident MB of a node", *(number(mb) if mb else "" for mb in largest), "", verdict])

    others = [["without a target", *BROKERS, *(f"{ratio} ratio" for ratio in RATIOS)]]
    for figure in results.figures:
        if figure not in (FLOOR, FDATASYNC, DISK_FLOOR, STEAL, *(target.figure for target in TARGETS), *(it.key for it in scaling.ROWS)):
            others.append([figure, *cells(figure, *RATIOS)])
            if any(cluster := cluster_cells(figure)):
                others.append(["  on three nodes, RF 3", *cluster, *[""] * len(RATIOS)])

    lines = [line for name, rows in results.profiles.items() for line in (f"{name}:", *(f"  {row}" for row in rows), "")]
    lines += [line for table in (others, targets) if table[1:] for line in (*aligned(table), "")]
    lines += [f"default ratio: {HIGHWATER} / {KAFKA}", f"hardware: {results.machine()}"]
    for figure, title in ((DISK_FLOOR, "disk floor (4 KiB overwrite and fdatasync), us"), (FDATASYNC, "4 KiB append and fdatasync, us"),
                          (FLOOR, "floor (receive, CRC, append), CPU s/GiB"), (STEAL, "steal time, %")):
        if figure in results.figures:
            lines.append(f"{title}: " + ", ".join(f"{name} {spread(values)}" for name, values in results.figures[figure].items()))
    lines.append("setup: " + " ".join(f"{key}={value}" for key, value in results.setup.items()))
    return "\n".join(lines + [f"warning: {warning}" for warning in results.warnings()])


def as_json(results: Results) -> dict[str, Any]:
    def summary(values: list[float]) -> dict[str, object]:
        return {"median": statistics.median(values), "min": min(values), "max": max(values), "rounds": values}

    ratios = {figure: {name: ratio for name, pair in RATIOS.items() if (ratio := results.ratio(figure, *pair)) is not None}
              for figure in results.figures}
    return dataclasses.asdict(results) | {
        "figures": {figure: {broker: summary(values) for broker, values in row.items()} for figure, row in results.figures.items()},
        "ratios": {figure: row for figure, row in ratios.items() if row},
        "targets": {key: dataclasses.asdict(verdict) for key, verdict in results.verdicts().items()},
        "warnings": results.warnings(),
    }
