"""Runs test lanes one after another, and prints a summary.

  ci/test                  what CI checks: cargo test, lints, real clients, examples, the release binary, crash and fault tests
  ci/test LANE ...         these lanes; sim, models and mutants run in full, which takes long
  ci/test --long           everything else, which takes hours
  ci/test --long PART ...  these parts of it
  ci/test --long --resume  skips the steps that have passed on the same source files

The work is fixed, except for the long lane's search of fresh seeds. A failure does not stop the run.
"""
import argparse
import collections
import dataclasses
import subprocess
import sys
import time
from collections.abc import Callable, Iterable

from kit import cargo, long_lane
from kit.long_lane import Progress, Step
from kit.run import ROOT, Failed

# The lanes of a plain `ci/test`, in order: the one that fails soonest comes first.
DEFAULT = ["tests", "lint", "dependent", "compat", "clients", "sandbox", "crash", "jepsen", "release", "portable"]
# The arguments that `ci/test LANE` gives to each lane.
LANES: dict[str, list[str]] = {name: [] for name in [*DEFAULT, "quick", "growth", "shrink", "examples"]} | {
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


def run(step: Step) -> Result:
    """Runs one lane, and shows its output as it arrives."""
    began = time.monotonic()
    tail: collections.deque[str] = collections.deque(maxlen=TAIL_LINES)
    command = [sys.executable, str(ROOT / "ci" / "lane"), *step]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, errors="replace") as process:
        for line in process.stdout or ():
            print(line, end="", flush=True)
            tail.append(line.rstrip())
    summary = next((line for line in reversed(tail) if line.startswith(f"{step[0]}:")), None)
    passed = process.returncode == 0 and summary is not None
    summary = summary or f"{step[0]}: ended without a summary (exit code {process.returncode})"
    return Result(step, passed, summary, time.monotonic() - began, list(tail))


def run_all(steps: list[Step], on_pass: Callable[[Step], None] = lambda _: None) -> int:
    """Runs the steps, prints the summary, and returns the exit code."""
    results = []
    for number, step in enumerate(steps, 1):
        print(f"--- {number} of {len(steps)}: {' '.join(step)}", flush=True)
        results.append(run(step))
        if results[-1].passed:
            on_pass(step)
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
    return run_all(remaining, progress.record)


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
        return run_all([(lane, *LANES[lane]) for lane in lanes])
    except Failed as failed:
        print(f"ci/test: {failed}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
