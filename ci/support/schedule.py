"""Runs test lanes, and prints a summary.

  ci/test                  what CI checks: both tiers of tests, lints, real clients, examples, crash and fault tests
  ci/test LANE ...         these lanes; sim, models and mutants run in full, which takes long
  ci/test --long           everything else, which takes hours
  ci/test --long PART ...  these parts of it
  ci/test --long --resume  skips the steps that have passed on the same source files

The work is fixed, except for the long lane's search of fresh seeds. A failure does not stop the run.
"""
import argparse
import concurrent.futures
import dataclasses
import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterable

from support import cargo, long_lane
from support.long_lane import Progress, Step
from support.run import ROOT, Failed

# The lanes of a plain `ci/test`.
DEFAULT = ["tests", "optimised", "devtools", "lint", "dependent", "compat", "clients", "sandbox", "crash", "jepsen", "portable"]
# These lanes keep every core busy, so they run alone.
TIERS = ["tests", "optimised"]
# These lanes mostly compile, and the others mostly wait for clients and nodes. A plain `ci/test` runs the two kinds at the same time.
COMPILING = ["devtools", "lint", "portable"]
# What the waiting lanes run. It is built beforehand, because a compiling lane holds Cargo's lock.
BINARIES = ["highwater", "highwater-jepsen"]
# The arguments that `ci/test LANE` gives to each lane.
LANES: dict[str, list[str]] = {name: [] for name in [*DEFAULT, "quick", "release", "growth", "shrink", "examples"]} | {
    "release": ["--unoptimised"],
    "crash": ["--debug"],
    "sim": ["--seeds", "200"],
    "suites": ["--quick"],
    "faults": ["--rounds", "1", "--lasting", "2", "5"],
    "sandbox": ["python"],
    "models": [],
    "mutants": [],
}
# Lines of a failed step that the summary repeats, because CI services keep only the end of a long log.
TAIL_LINES = 40


@dataclasses.dataclass
class Result:
    step: Step
    passed: bool
    # The lane's own line of figures.
    summary: str
    seconds: float
    tail: list[str]


def run(step: Step, in_background: bool = False) -> Result:
    """Runs one lane, and shows its output as it arrives. In the background it has the lowest priority, and shows its output at its end."""
    began = time.monotonic()
    lines = []
    command = [*(["nice", "-n", "19"] if in_background else []), sys.executable, str(ROOT / "ci" / "lane"), *step]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, errors="replace") as process:
        for line in process.stdout or ():
            lines.append(line.rstrip())
            if not in_background:
                print(line, end="", flush=True)
    if in_background:
        print("\n".join([f"--- in the background: {' '.join(step)}", *lines]), flush=True)
    tail = lines[-TAIL_LINES:]
    summary = next((line for line in reversed(tail) if line.startswith(f"{step[0]}:")), None)
    passed = process.returncode == 0 and summary is not None
    summary = summary or f"{step[0]}: ended without a summary (exit code {process.returncode})"
    return Result(step, passed, summary, time.monotonic() - began, tail)


def run_all(steps: list[Step], on_pass: Callable[[Step], None] = lambda _: None) -> list[Result]:
    results = []
    for number, step in enumerate(steps, 1):
        print(f"--- {number} of {len(steps)}: {' '.join(step)}", flush=True)
        results.append(run(step))
        if results[-1].passed:
            on_pass(step)
    return results


def run_default(lanes: list[str]) -> list[Result]:
    """Runs the tiers of tests that are among the lanes, and then the compiling lanes beside the others."""
    steps = {lane: (lane, *LANES[lane]) for lane in lanes}
    results = run_all([steps.pop(lane) for lane in TIERS if lane in steps])
    for binary in BINARIES:
        cargo.build(binary)
    os.environ[cargo.BUILT] = " ".join(BINARIES)
    pool = concurrent.futures.ThreadPoolExecutor(1)
    try:
        compiling = [pool.submit(run, steps.pop(lane), in_background=True) for lane in COMPILING]
        return results + run_all(list(steps.values())) + [future.result() for future in compiling]
    finally:
        # After Ctrl-C, no further lane may start.
        pool.shutdown(cancel_futures=True)


def summarize(results: list[Result]) -> int:
    """Prints the summary, and returns the exit code."""
    failed = [result for result in results if not result.passed]
    for result in failed:
        print(f"--- how {' '.join(result.step)} ended", *result.tail, sep="\n")
    print("--- all lanes")
    for result in results:
        print(f"{'pass' if result.passed else 'FAIL'} {result.seconds:5.0f} s  {result.summary}")
    for result in failed:
        print(f"failed; run it alone with: ci/lane {' '.join(result.step)}")
    print(f"{len(results) - len(failed)} passed, {len(failed)} failed", flush=True)
    return 1 if failed else 0


def parse_shard(text: str) -> tuple[int, int]:
    number, _, count = text.partition("/")
    if not (number.isdecimal() and count.isdecimal() and 1 <= int(number) <= int(count)):
        raise argparse.ArgumentTypeError("expected K/N with 1 <= K <= N, such as 2/4")
    return int(number), int(count)


def run_long(parts: Iterable[str], resume: bool, shard: tuple[int, int] | None = None) -> int:
    number, count = shard or (1, 1)
    steps = [step for part in parts for step in long_lane.PARTS[part]()][number - 1::count]
    progress = Progress(cargo.TARGET / "long-lane.json", long_lane.fingerprint(ROOT))
    if not resume:
        progress.forget(steps)
    remaining = progress.remaining(steps)
    if resume:
        print(f"--- resuming: {len(steps) - len(remaining)} of {len(steps)} steps have passed on these source files")
    return summarize(run_all(remaining, progress.record))


def main() -> int:
    parser = argparse.ArgumentParser(prog="ci/test", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME",
                        help=f"lanes: {' '.join(LANES)}; with --long, parts: {' '.join(long_lane.PARTS)}")
    kind = parser.add_mutually_exclusive_group()
    kind.add_argument("--long", action="store_true", help="run the long lane")
    kind.add_argument("--skip-cargo-test", action="store_true", help="leave out the lane `tests`, as .ci/run does after `cargo test`")
    parser.add_argument("--resume", action="store_true", help="with --long: skip the steps that have passed")
    parser.add_argument("--shard", type=parse_shard, metavar="K/N", help="with --long: run every Nth step, starting at the Kth")
    given = parser.parse_args()
    known = long_lane.PARTS if given.long else LANES
    if unknown := [name for name in given.names if name not in known]:
        parser.error(f"unknown {'part' if given.long else 'lane'} {' '.join(unknown)}; there are: {' '.join(known)}")
    if given.resume and not given.long:
        parser.error("--resume needs --long")
    if given.shard and not given.long:
        parser.error("--shard needs --long")
    try:
        if given.long:
            return run_long(given.names or long_lane.PARTS, given.resume, given.shard)
        lanes = [lane for lane in given.names or DEFAULT if not (given.skip_cargo_test and lane == "tests")]
        return summarize(run_all([(lane, *LANES[lane]) for lane in lanes]) if given.names else run_default(lanes))
    except Failed as failed:
        print(f"ci/test: {failed}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
