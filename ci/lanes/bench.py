"""Latency, CPU and memory beside Apache Kafka, with targets: bench [--binary FILE] [--baseline FILE] [--work LOADS].

The brokers take turns at each load and are compared by the medians of their rounds, because absolute figures vary between machines
and hours. Kafka first repeats each load until two rounds in a row agree, because a cold JVM costs several times as much as a warm one.
The lane fails if a target is missed. It is not part of the test command.
The data goes to TMPDIR, which must be on the disk to be measured.

A broker runs under one of two flush policies: `sync` fsyncs before the acknowledgement (Highwater's default), and `os` leaves
writing to the operating system (Kafka's default). The floor is a C program that only receives, checks and appends the same bytes.

These loads run by default. Their client is librdkafka, unless another is named:
  spread      four producers write 1 KiB records to 256 partitions, as fast as they can
  latency     two producers write 5,000 keyed records a second to 256 partitions, for 6 s
  sustained   the same for 90 s, so that the journal's files retire
  mixed       the same beside a producer of 50 MB/s in large batches
  request     one record of 100 bytes per request, one request at a time
  batches     1 KiB records in batches of 1 MB
  fetch       a consumer reads what `batches` wrote
  lz4, zstd   the Java client writes compressed JSON, which the broker validates; the GiB are those before compression
  replicated  as `latency`, on 48 partitions: one Highwater node, then three nodes with replication factor 3
  scaling     raw requests to highwater/sync on up to 100,000 partitions: fsyncs, system calls and CPU of the main thread; it runs once,
              ignores --set and --scale, and needs 10 GB of free space
  instructions  a leader's instructions per batch at RF 3 with a consumer, under Callgrind; the targets are for --baseline 0.3.0

Further loads:
  counts        system calls, context switches and instructions per request, on one node and on three; needs `perf` and root
  idle          memory and CPU before any work
  produce       1 KiB records in large batches, from the Java client
  small         the same with records of 100 bytes
  consume       the Java client reads what `produce` wrote
  single        one record per request, over a raw socket
  transactions  transactions of 1 and of 100 records
  ids           the memory for 100,000 idle transactional ids
"""
import argparse
import contextlib
import json
import os
import pathlib
import signal
import sys
import tempfile
from typing import TextIO

from support import cargo
from support.cache import inside
from support.run import Failed, lane, say

inside(pathlib.Path(__file__).resolve())
from benchmarks.broker import charts, loads, report, rounds  # noqa: E402 - they need the clients' Python

LOADS = (*loads.PARTITIONS, "scaling", "instructions", "idle", "produce", "small", "consume", "single", "transactions", "ids")
DEFAULT_LOADS = [load for load in loads.PARTITIONS if load != "counts"] + ["scaling", "instructions"]


def summary(results: report.Results) -> dict[str, object]:
    """Returns the figures for the lane's last line. Raises `Failed` if a target is missed."""
    verdicts = results.verdicts()
    figures: dict[str, object] = {"rounds": results.setup["rounds"]}
    figures |= {key: f"{verdict.value:.3f}" for key, verdict in verdicts.items() if verdict.value is not None}
    for policy in ("sync", "os"):
        for name in results.figures:
            is_cost_without_target = "CPU" in name and "%" not in name and name.split()[0] not in loads.PARTITIONS
            if is_cost_without_target and (ratio := results.ratio(name, *report.RATIOS[policy])) is not None:
                figures[f"{policy}_{name.replace(' ', '_').replace('/', '_per_')}"] = f"{ratio:.3f}"
    if missed := [key for key, verdict in verdicts.items() if verdict.is_met is False]:
        failed = Failed(f"missed targets: {', '.join(missed)}")
        failed.figures = figures  # type: ignore[attr-defined]
        raise failed
    return figures


def run(given: argparse.Namespace, out: TextIO) -> dict[str, object]:
    needs_build = not given.binary and any(name.startswith("highwater") for name in given.brokers)
    binary = cargo.release("highwater") if needs_build else given.binary
    plan = rounds.Plan(binary, given.baseline, given.kafka, given.brokers, dict(given.set), given.work,
                       given.rounds, given.warm, given.scale, given.profile)
    with tempfile.TemporaryDirectory(prefix="highwater-bench-") as directory:
        results = rounds.run(plan, pathlib.Path(directory))
    print(json.dumps(report.as_json(results), indent=1) if given.output == "json" else report.as_text(results), file=out, flush=True)
    for chart in charts.draw(results, given.charts) if given.charts else ():
        say(f"wrote {chart}")
    return summary(results)


def setting(text: str) -> tuple[str, str]:
    key, equals, value = text.partition("=")
    if not key or not equals:
        raise argparse.ArgumentTypeError(f"expected KEY=VALUE, not {text!r}")
    return key, value


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="ci/lane bench", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--binary", type=pathlib.Path, metavar="FILE", help="a highwater program to use instead of building the release")
    parser.add_argument("--baseline", type=pathlib.Path, metavar="FILE", help="an earlier release of highwater to compare with")
    parser.add_argument("--work", "--loads", metavar="LOADS", help="comma-separated loads, or `all`")
    parser.add_argument("--brokers", default="highwater,kafka", metavar="NAMES",
                        help=f"comma-separated, from: highwater, kafka, {', '.join(report.BROKERS)}")
    parser.add_argument("--flush", default="both", choices=["both", "sync", "os"], help="only the brokers with this flush policy")
    parser.add_argument("--set", type=setting, action="append", default=[], metavar="KEY=VALUE", help="a setting for every Highwater node")
    parser.add_argument("--rounds", type=int, default=3, help="measured rounds (default: 3)")
    parser.add_argument("--warm", type=int, default=8, help="the most warm-up rounds for Kafka (default: 8); Highwater gets one short one")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the size and duration of the loads")
    parser.add_argument("--kafka", default="4.4.0", metavar="VERSION", help="the release to compare with")
    parser.add_argument("--profile", action="store_true", help="also run the loads on the first broker under `perf`")
    parser.add_argument("--output", default="text", choices=["text", "json"], help="with json, the lane's last line goes to stderr")
    parser.add_argument("--charts", type=pathlib.Path, metavar="DIR", help="write latency.svg and cpu.svg there")
    given = parser.parse_args()

    names = set(given.brokers.split(",")) | ({report.BASELINE} if given.baseline else set())
    if report.BASELINE in names and not given.baseline:
        parser.error(f"{report.BASELINE} needs --baseline")
    if unknown := names - {"highwater", "kafka", *report.BROKERS}:
        parser.error(f"no broker {', '.join(sorted(unknown))}; there are: highwater, kafka, {', '.join(report.BROKERS)}")
    given.brokers = [name for name in report.BROKERS if names & {name, name.split("/")[0]} and given.flush in ("both", name.split("/")[1])]
    work = set(LOADS if given.work == "all" else given.work.split(",") if given.work else DEFAULT_LOADS)
    if unknown := work - set(LOADS):
        parser.error(f"no load {', '.join(sorted(unknown))}; there are: {', '.join(LOADS)}")
    work |= {writer for reader, writer in rounds.READS.items() if reader in work}
    if not any(name.startswith("highwater") for name in given.brokers):
        work.discard("replicated")
    if report.HIGHWATER not in given.brokers:
        work -= {"scaling", "instructions"}
    given.work = [load for load in LOADS if load in work]
    if not given.brokers or not given.work:
        parser.error("--brokers, --flush and --work leave nothing to measure")
    if given.rounds < 1 or given.warm < 0 or given.scale <= 0:
        parser.error("--rounds and --scale must be positive, and --warm must not be negative")
    if "flush" in dict(given.set):
        parser.error("choose the flush policy with --brokers or --flush, so that the columns have the right names")
    given.binary, given.baseline = (file and file.resolve() for file in (given.binary, given.baseline))
    for file in filter(None, (given.binary, given.baseline)):
        if not file.is_file() or not os.access(file, os.X_OK):
            parser.error(f"{file} is not an executable file")
    return given


def interrupt(*_: object) -> None:
    """Unwinds the lane on SIGTERM. The brokers have their own process groups, so they would otherwise outlive it."""
    # `timeout` sends the signal twice, and the second must not interrupt the cleanup.
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    raise KeyboardInterrupt


def main() -> None:
    given, out = arguments(), sys.stdout
    signal.signal(signal.SIGTERM, interrupt)
    with contextlib.redirect_stdout(sys.stderr if given.output == "json" else out):
        lane("bench", lambda: run(given, out))


if __name__ == "__main__":
    main()
