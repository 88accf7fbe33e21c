"""Runs highwater-jepsen with `--rounds` for the lanes `faults` and `crash`, and reads their figures from its history."""
import collections
import dataclasses
import itertools
import json
import pathlib
import shlex
import shutil
import subprocess
from typing import Any

from support import cargo
from support.cache import python
from support.run import Failed, say

# With librdkafka's defaults, the recovery times would measure the producer's timeouts and backoff instead of the broker.
PRODUCER = ["retry.backoff.ms=20", "retry.backoff.max.ms=100", "socket.timeout.ms=10000", "socket.connection.setup.timeout.ms=1000",
            "reconnect.backoff.ms=10", "reconnect.backoff.max.ms=100", "topic.metadata.refresh.fast.interval.ms=50"]
# The anomalies that each of the lanes' figures counts.
COUNTED = {
    "lost": ["lost-write", "unseen-write"],
    "repeated": ["duplicate-write"],
    "disorder": ["nonmonotonic-send", "nonmonotonic-poll"],
}


@dataclasses.dataclass
class Measured:
    # `acked`, and the keys of COUNTED.
    figures: dict[str, int]
    # The number of records in the final read.
    surviving: int
    # For each fault, the seconds from its end until all ISRs were complete and every partition had acknowledged a write.
    recoveries: list[float]
    # The longest time in which a partition acknowledged no write, in seconds.
    longest_gap: float


class Run:
    """One run. Its directory stays in target/jepsen unless `discard` is called."""

    def __init__(self, harness: pathlib.Path, broker: pathlib.Path, name: str, options: str) -> None:
        self.out = cargo.TARGET / "jepsen" / name
        self.is_compacted = "compaction" in options.split()
        self.command = [str(harness), "run", "--binary", str(broker), "--python", str(python()), "--out", str(self.out),
                        "--output", "json", "--check-shutdown", *options.split(),
                        *(f"--set-producer={setting}" for setting in PRODUCER)]

    def measure(self, quiet: bool = False) -> Measured:
        """Runs the harness. Fails on any anomaly, and also on what the harness permits but Highwater must not do."""
        self.discard()
        say(f"+ {shlex.join(self.command)}")
        done = subprocess.run(self.command, stdout=subprocess.PIPE, stderr=subprocess.PIPE if quiet else None, text=True, check=False)
        findings = json.loads(done.stdout or "{}")
        if done.returncode and quiet:
            say(done.stderr)
        if "anomalies" not in findings:
            raise Failed(f"highwater-jepsen failed: {findings.get('reason', f'exit code {done.returncode}')}")
        anomalies = findings["anomalies"]
        figures = {"acked": findings["acknowledged"]}
        figures |= {key: sum(anomalies[kind]["count"] for kind in kinds if kind in anomalies) for key, kinds in COUNTED.items()}
        with open(self.out / "history.jsonl") as file:
            history = collections.defaultdict(list)
            for line in file:
                (kind, entry), = json.loads(line).items()
                history[entry["f"] if kind == "op" else kind].append(entry)
        if done.returncode:
            problems = [f"{kind}: {anomaly['examples'][0]['text']}" for kind, anomaly in anomalies.items()] or [findings["reason"]]
        else:
            problems = self.stricter_checks(history)
        if problems:
            failed = Failed(f"{'; '.join(problems)}; see {self.out}")
            failed.figures = figures  # type: ignore[attr-defined]
            raise failed
        recoveries = [fault["recovery"]["took"] / 1e6 for fault in history["fault"]]
        return Measured(figures, findings["surviving"], recoveries, longest_gap(history["send"], history["healed"][0]))

    def stricter_checks(self, history: dict[str, list[Any]]) -> list[str]:
        problems = list(history["exit"])
        problems += [f"{log.name} has a panic" for log in self.out.glob("node-*.log") if b"panicked" in log.read_bytes()]
        # The harness cancels the sends that are still in flight at the end.
        errors = [send["error"] for send in history["send"] if send["outcome"] != "ok" and send["end"] <= history["healed"][0]]
        if errors:
            problems.append(f"{len(errors)} sends failed, such as: {errors[0]}")
        offsets = collections.defaultdict(list)
        for partition, offset, _, _ in history["final-read"][-1]["reads"]:
            offsets[partition].append(offset)
        if not self.is_compacted:
            problems += [f"partition {number} has a gap in its offsets" for number, read in offsets.items() if read[-1] + 1 != len(read)]
        return problems

    def discard(self) -> None:
        shutil.rmtree(self.out, ignore_errors=True)


def longest_gap(sends: list[Any], healed: int) -> float:
    times = collections.defaultdict(list)
    for send in sends:
        for partition, *_ in send["writes"] if send["end"] <= healed else ():
            times[partition].append(send["end"])
    return float(max(later - earlier for ends in times.values() for earlier, later in itertools.pairwise(sorted(ends))) / 1e6)
