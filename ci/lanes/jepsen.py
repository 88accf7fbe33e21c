"""Real clients and nodes under faults, checked from outside by highwater-jepsen: jepsen [PART].

short    one mixed run, and one mutant that must be found (the default)
matrix   each workload under each fault and under the mix, consumer groups with both protocols; needs root
power    a power cut on all nodes loses writes without fsync and none with it, in Highwater and in Kafka; needs root
mutants  known bugs must be found from outside
speed    measures how long a million operations take to check

The directory of a run that ends with the wrong verdict stays in target/jepsen.
"""
import argparse
import itertools
import json
import os
import pathlib
import shlex
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator

from support import cargo
from support.cache import apt, python
from support.fault_matrix import CLIENTS, FAULTS, SCHEDULES, WORKLOADS
from support.kafka import classpath
from support.node import eventually
from support.run import Failed, lane, say, sh

# By workload, the variants that the matrix runs, each with its options. A name gets the suffix of its variant.
PROTOCOLS = {"": "", "-kip848": "--group-protocol consumer"}
VARIANTS = {"at-least-once": PROTOCOLS, "at-most-once": PROTOCOLS, "txn": PROTOCOLS,
            "share": {"": "", "-ordered": "--group-config share.ordering=key --group-config share.retry.backoff.ms=50"}}
KAFKA = "4.4.0"
# The harness allows these findings, because Kafka has them. Highwater must not.
KAFKA_ONLY = {"broker-exit", "conflicting-outcome"}
# By mutant: the options of its run, and the anomalies of which one must be reported.
MUTANTS = {
    "T12StableBeyondFirst": ("--nodes 1 --workload txn --time 10s", {"aborted-read", "precommitted-read"}),
    "T11WaitedWithoutAborted": ("--nodes 1 --workload txn --time 15s", {"aborted-read"}),
    "CompactLatest": ("--nodes 1 --workload compaction --time 15s", {"lost-write"}),
    "CommitForgetsLater": ("--nodes 1 --workload at-least-once --faults kill --time 25s", {"commit-regression"}),
    "ShareResponseBeforeCommit": ("--workload share --faults partition --time 40s --rate 10 --seed 2", {"delivered-after-accept"}),
    "ShareArchivedWithoutDeadLetter": ("--nodes 1 --workload share --time 15s --recovery 20s", {"lost-dead-letter"}),
    "ShareKeyOvertakes": ("--nodes 1 --workload share --time 15s --group-config share.ordering=key", {"key-disorder"}),
    "AckAtLeader": ("--faults partition --time 40s --seed 2", {"lost-write"}),
    "AckBeforeAppend": ("--faults partition --time 40s --seed 2", {"lost-write"}),
}

Figures = dict[str, int | str]


class Harness:
    def __init__(self, program: pathlib.Path, broker: pathlib.Path) -> None:
        self.program, self.broker, self.runs = program, broker, 0
        self.faults: list[str] = []
        apt("ip", "iproute2")
        apt("nft", "nftables")

    def command(self, out: str) -> list[str]:
        return [str(self.program), "run", "--binary", str(self.broker), "--python", str(python()), "--out", out]

    def expect(self, name: str, options: str, anomalies: set[str] | None = None, more: tuple[str, ...] = ()) -> None:
        """Runs the harness. It must report one of `anomalies`, or a valid history if there are none."""
        out = cargo.TARGET / "jepsen" / name
        shutil.rmtree(out, ignore_errors=True)
        say(f"+ highwater-jepsen run {options}")
        jars = ["--classpath", classpath(KAFKA)] if {"java", "kafka"} & set(options.split()) else []
        command = [*self.command(str(out)), "--output", "json"]
        done = subprocess.run([*command, *jars, *options.split(), *more], stdout=subprocess.PIPE, text=True, check=False)
        findings = json.loads(done.stdout or "{}")
        found = set(findings.get("anomalies", {}))
        counts = {kind: findings["anomalies"][kind]["count"] for kind in sorted(found)}
        say(f"{name}: {findings.get('verdict')}, {findings.get('acknowledged')} records acknowledged, anomalies: {counts}")
        self.runs += 1
        forbidden = sorted(KAFKA_ONLY & set(findings.get("allowed", {})))
        if (done.returncode == 1 and found & anomalies) if anomalies else (done.returncode == 0 and not forbidden):
            shutil.rmtree(out)
        else:
            self.faults.append(f"{name}: exit code {done.returncode}, anomalies {sorted(found) + forbidden}; see {out}")

    def find(self, mutant: str) -> None:
        options, anomalies = MUTANTS[mutant]
        command = shlex.join([str(self.broker), "start", "--mutant", mutant]) + " {config}"
        self.expect(mutant, f"--target command {options}", anomalies, ("--command", command))


def short(harness: Harness) -> None:
    # The recovery bound is generous, because CI machines are busy. The matrix keeps the default.
    harness.expect("short", "--workload txn --faults kill,partition --time 20s --rate 10 --recovery 3m --seed 7")
    harness.find("T12StableBeyondFirst")


def matrix(harness: Harness, workloads: list[str], clients: list[str], faults: list[str]) -> None:
    apt(f"/usr/lib/{os.uname().machine}-linux-gnu/faketime/libfaketimeMT.so.1", "libfaketime")
    for workload, client, fault in itertools.product(workloads, clients, faults):
        chosen = {"none": "--time 30s", "mix": f"--faults {','.join(FAULTS)} --time 5m"}.get(fault, f"--faults {fault} --time 30s")
        # With three nodes, a reassignment can only reorder replicas.
        chosen += " --nodes 5" if fault == "reassign" else ""
        seed = 1 + WORKLOADS.index(workload)
        for suffix, variant in VARIANTS.get(workload, {"": ""}).items():
            options = f"--workload {workload} --client {client} --rate 10 --seed {seed} {chosen} {variant}"
            harness.expect(f"{workload}{suffix}-{client}-{fault}", options)


def interrupt(harness: Harness) -> None:
    """Ctrl-C while a disk is frozen must leave no loop device, and therefore no mount or process that uses one."""
    with tempfile.TemporaryDirectory() as out:
        with subprocess.Popen([*harness.command(out), "--nodes", "1", "--faults", "disk-hang"], stderr=subprocess.PIPE, text=True) as run:
            is_frozen = any("disk-hang: node" in line for line in run.stderr or ())
            was_attached = has_loop_device(out)
            run.send_signal(signal.SIGINT)
            run.communicate(timeout=120)
        if not (is_frozen and was_attached and run.returncode == 2):
            raise Failed(f"interrupted run: frozen={is_frozen} attached={was_attached} exit code {run.returncode}")
        # The kernel detaches a loop device in the background.
        eventually("the interrupted run's loop device is detached", lambda: not has_loop_device(out))
    harness.runs += 1


def has_loop_device(directory: str) -> bool:
    files = subprocess.run(["losetup", "--noheadings", "--output", "BACK-FILE"], capture_output=True, text=True, check=True).stdout
    return pathlib.Path(directory).name in files


def power(harness: Harness) -> None:
    # The guard of the disk faults is tested on two images of the test's own.
    for test in cargo.tests("highwater-jepsen")["jepsen-like"]:
        sh(["unshare", "--mount", test, "--ignored"])
    interrupt(harness)
    cut = "--faults power --victims all --time 20s"
    harness.expect("highwater-os", f"{cut} --set flush=os", {"lost-write"})
    harness.expect("highwater-fsync", cut)
    # At this rate every partition gets enough writes to use the journal.
    journal = "--faults power --victims all --time 60s --partitions 256 --rate 200"
    harness.expect("highwater-journal", journal)
    harness.expect("highwater-threads", f"{journal} --set num.network.threads=4 --set num.io.threads=4")
    harness.expect("kafka-default", f"--target kafka {cut} --recovery 3m", {"lost-write"})
    harness.expect("kafka-fsync", f"--target kafka {cut} --recovery 3m --set log.flush.interval.messages=1")


def large_history(sends: int) -> Iterator[object]:
    """Yields a valid history in which every record is sent, polled, and read again at the end."""
    def op(process: int, function: str, at: int, **records: list[list[int]]) -> object:
        return {"op": {"process": process, "f": function, "outcome": "ok", "start": at, "end": at + 1, **records}}

    records = [[number % 3, number // 3, 0, number + 1] for number in range(sends)]
    yield {"start": {"format": 1, "workload": "queue", "partitions": 3, "recovery": 10 * sends}}
    for number, record in enumerate(records):
        yield op(0, "send", 4 * number, writes=[record])
        yield op(1, "poll", 4 * number + 2, reads=[record])
    yield op(2, "final-read", 4 * sends, reads=records)
    yield {"healed": 2 * sends}
    yield {"end": 4 * sends + 1}


def speed(program: pathlib.Path) -> Figures:
    with tempfile.TemporaryDirectory() as directory:
        with open(pathlib.Path(directory, "history.jsonl"), "w") as file:
            file.writelines(json.dumps(line) + "\n" for line in large_history(500_000))
        began = time.monotonic()
        child = os.spawnv(os.P_NOWAIT, program, [str(program), "check", directory])
        _, status, usage = os.wait4(child, 0)
    if status:
        raise Failed("the large history is not valid")
    return {"check_seconds": f"{time.monotonic() - began:.1f}", "cpu_seconds": f"{usage.ru_utime + usage.ru_stime:.1f}",
            "peak_mb": usage.ru_maxrss // 1024}


def main() -> Figures:
    parser = argparse.ArgumentParser(prog="ci/lane jepsen", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("part", nargs="?", default="short", choices=["short", "matrix", "power", "mutants", "speed"])
    parser.add_argument("--workloads", nargs="+", choices=WORKLOADS, default=WORKLOADS, help="for matrix")
    parser.add_argument("--clients", nargs="+", choices=CLIENTS, default=CLIENTS, help="for matrix")
    parser.add_argument("--faults", nargs="+", choices=SCHEDULES, default=SCHEDULES, help="for matrix")
    parser.add_argument("--harness", type=pathlib.Path, help="a highwater-jepsen program to use instead of building one")
    parser.add_argument("--broker", type=pathlib.Path, help="a highwater program to use instead of building one")
    given = parser.parse_args()
    if given.part == "speed":
        return speed(given.harness or cargo.release("highwater-jepsen"))
    if given.part in ("matrix", "power") and os.geteuid() != 0:
        raise Failed("the disk faults need root: run this part with sudo")
    # Only the debug build has mutants. It also has every assertion.
    harness = Harness(given.harness or cargo.build("highwater-jepsen"), given.broker or cargo.build("highwater"))
    if given.part == "short":
        short(harness)
    elif given.part == "matrix":
        matrix(harness, given.workloads, given.clients, given.faults)
    elif given.part == "power":
        power(harness)
    else:
        for mutant in MUTANTS:
            harness.find(mutant)
    if harness.faults:
        raise Failed("\n".join(harness.faults))
    return {"runs": harness.runs}


if __name__ == "__main__":
    lane("jepsen", main)
