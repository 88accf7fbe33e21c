"""Runs test lanes, and prints a summary.

  ci/test                                what CI checks: both tiers of tests, lints, real clients, examples, crash and fault tests
  ci/test LANE ...                       these lanes; sim, models and mutants run in full, which takes long
  ci/test --long [PART ...]              everything else, which takes hours; ci/ledger.tsv records each step
  ci/test --long --step 'compat crates'  one step of it
  ci/test --release [PART ...]           the steps of the long lane that a release needs
  ci/test --release --resume             skips the steps that have passed on the same sources
  ci/test --release --status             runs nothing, and shows which steps are stale

The work is fixed, except for the long lane's search of fresh seeds. A failure does not stop the run.
"""
import argparse
import concurrent.futures
import dataclasses
import os
import resource
import subprocess
import sys
import time
from collections.abc import Callable

from support import cargo, ledger, ledger_status, long_lane, sources
from support.long_lane import Step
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
# An environment variable in which .ci/run passes the real, user and system seconds of its `cargo test`.
CARGO_TEST_TIMES = "HIGHWATER_CARGO_TEST_TIMES"
DEVTOOLS: Step = ("devtools",)


@dataclasses.dataclass
class Result:
    step: Step
    passed: bool
    # The lane's own line of figures.
    summary: str
    seconds: float
    # User and system time of the lane, and of every descendant that its parent waited for.
    cpu_seconds: float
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
        # `getrusage` would also count the lanes that end on another thread meanwhile.
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
    if in_background:
        print("\n".join([f"--- in the background: {' '.join(step)}", *lines]), flush=True)
    tail = lines[-TAIL_LINES:]
    summary = next((line for line in reversed(tail) if line.startswith(f"{step[0]}:")), None)
    passed = process.returncode == 0 and summary is not None
    summary = summary or f"{step[0]}: ended without a summary (exit code {process.returncode})"
    return Result(step, passed, summary, time.monotonic() - began, usage.ru_utime + usage.ru_stime, tail)


def run_and_record(step: Step) -> Result:
    """Runs a step, and records it in the ledger with the sources on which it ran."""
    inputs, commit, date = sources.fingerprint(ROOT), sources.commit(ROOT), time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
    own_inputs = sources.devtools_fingerprint(ROOT) if step == DEVTOOLS else None
    result = run(step)
    if sources.fingerprint(ROOT) != inputs:
        print("--- the sources changed during the step, so its row is current for none", flush=True)
        inputs, own_inputs = "mixed", None
    verdict = "pass" if result.passed else "fail"
    ledger.record(ROOT, ledger.Row(" ".join(step), inputs, own_inputs or "-", commit, date, verdict, round(result.cpu_seconds)))
    return result


def run_all(steps: list[Step], runner: Callable[[Step], Result] = run) -> list[Result]:
    results = []
    for number, step in enumerate(steps, 1):
        print(f"--- {number} of {len(steps)}: {' '.join(step)}", flush=True)
        results.append(runner(step))
    return results


def build_binaries() -> Result:
    """Builds what the waiting lanes run. No lane may run meanwhile, because its CPU time would be counted here."""
    began, before = time.monotonic(), resource.getrusage(resource.RUSAGE_CHILDREN)
    for binary in BINARIES:
        cargo.build(binary)
    os.environ[cargo.BUILT] = " ".join(BINARIES)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    cpu_seconds = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    return Result(("build",), True, f"build: {' '.join(BINARIES)}", time.monotonic() - began, cpu_seconds, [])


def earlier_cargo_test() -> list[Result]:
    """Returns the `cargo test` of .ci/run, if that is the caller. It stops after a failure, so the tests have passed."""
    if CARGO_TEST_TIMES not in os.environ:
        return []
    real, user, system = map(float, os.environ.pop(CARGO_TEST_TIMES).split())
    return [Result(("tests",), True, "tests: ok (cargo test)", real, user + system, [])]


def skippable() -> dict[str, str]:
    """Returns the lanes that a plain `ci/test` need not run, each with the reason."""
    row = ledger.read(ROOT).get("devtools")
    if row and row.result == "pass" and row.own_inputs == sources.devtools_fingerprint(ROOT):
        return {"devtools": f"its inputs are unchanged since it passed at {row.commit}"}
    return {}


def run_default(lanes: list[str]) -> int:
    """Runs the tiers of tests that are among the lanes, and then the compiling lanes beside the others."""
    skipped = skippable()
    steps = {lane: (lane, *LANES[lane]) for lane in lanes if lane not in skipped}
    results = earlier_cargo_test() + run_all([steps.pop(lane) for lane in TIERS if lane in steps])
    results.append(build_binaries())
    pool = concurrent.futures.ThreadPoolExecutor(1)
    try:
        compiling = [pool.submit(run, steps.pop(lane), in_background=True) for lane in COMPILING if lane in steps]
        return summarize(results + run_all(list(steps.values())) + [future.result() for future in compiling], skipped)
    finally:
        # After Ctrl-C, no further lane may start.
        pool.shutdown(cancel_futures=True)


def summarize(results: list[Result], skipped: dict[str, str] | None = None) -> int:
    """Prints the summary, and returns the exit code."""
    failed = [result for result in results if not result.passed]
    for result in failed:
        print(f"--- how {' '.join(result.step)} ended", *result.tail, sep="\n")
    print("--- all lanes")
    for result in results:
        print(f"{'pass' if result.passed else 'FAIL'} {result.seconds:5.0f} s {result.cpu_seconds:5.0f} CPU s  {result.summary}")
    for lane, reason in (skipped or {}).items():
        print(f"{'skipped':24}  {lane}: {reason}")
    for result in failed:
        print(f"failed; run it alone with: ci/lane {' '.join(result.step)}")
    counts = f"{len(results) - len(failed)} passed, {len(failed)} failed" + (f", {len(skipped)} skipped" if skipped else "")
    print(f"{counts}, {sum(result.cpu_seconds for result in results) / 60:.1f} CPU minutes", flush=True)
    return 1 if failed else 0


def parse_shard(text: str) -> tuple[int, int]:
    number, _, count = text.partition("/")
    if not (number.isdecimal() and count.isdecimal() and 1 <= int(number) <= int(count)):
        raise argparse.ArgumentTypeError("expected K/N with 1 <= K <= N, such as 2/4")
    return int(number), int(count)


def choose(known: dict[str, Callable[[], list[Step]]], names: list[str], only: list[str], shard: tuple[int, int]) -> dict[str, list[Step]]:
    """Returns the steps to run, by part: those of the named parts or of all, narrowed to the steps in `only` and then to the shard."""
    steps = [(part, step) for part in dict.fromkeys(names or known) for step in known[part]()]
    if unknown := set(only) - {" ".join(step) for _, step in steps}:
        raise Failed(f"unknown step '{min(unknown)}'; `ci/test --long --status --output json` lists the steps")
    number, count = shard
    chosen: dict[str, list[Step]] = {}
    for part, step in [(part, step) for part, step in steps if not only or " ".join(step) in only][number - 1::count]:
        chosen.setdefault(part, []).append(step)
    if not chosen:
        raise Failed(f"shard {number}/{count} has no step")
    return chosen


def run_long(steps: list[Step], resume: bool) -> int:
    # Read even without `resume`, so that an invalid ledger is reported before the first step and not after it.
    rows = ledger.read(ROOT)
    if resume:
        inputs = sources.fingerprint(ROOT)
        remaining = [step for step in steps if ledger.state(rows.get(" ".join(step)), inputs) != "current"]
        print(f"--- resuming: {len(steps) - len(remaining)} of {len(steps)} steps have passed on these sources")
        steps = remaining
    return summarize(run_all(steps, run_and_record))


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="ci/test", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME",
                        help=f"lanes: {' '.join(LANES)}; with --long or --release, parts: {' '.join(long_lane.PARTS)}")
    kind = parser.add_mutually_exclusive_group()
    kind.add_argument("--long", action="store_true", help="run the long lane")
    kind.add_argument("--release", action="store_true", help="run the long lane with fewer runs of jepsen and services")
    kind.add_argument("--skip-cargo-test", action="store_true", help="leave out the lane `tests`, as .ci/run does after `cargo test`")
    options = parser.add_argument_group("with --long or --release")
    options.add_argument("--resume", action="store_true", help="skip the steps that have passed on the same sources")
    options.add_argument("--shard", type=parse_shard, metavar="K/N", help="run every Nth step, starting at the Kth")
    options.add_argument("--step", action="append", default=[], help="run only this step, such as 'tiering upgrade'; may be repeated")
    options.add_argument("--status", action="store_true", help="show the ledger instead, and exit with 1 unless every step is current")
    options.add_argument("--output", choices=["text", "json"], help="the format of --status")
    given = parser.parse_intermixed_args()
    is_long = given.long or given.release
    known = long_lane.PARTS if is_long else LANES
    if unknown := [name for name in given.names if name not in known]:
        parser.error(f"unknown {'part' if is_long else 'lane'} {' '.join(unknown)}; there are: {' '.join(known)}")
    for option in "resume", "shard", "step", "status":
        if getattr(given, option) and not is_long:
            parser.error(f"--{option} needs --long or --release")
    if given.output and not given.status:
        parser.error("--output needs --status")
    return given


def main() -> int:
    given = parse_arguments()
    try:
        if given.long or given.release:
            parts = choose(long_lane.RELEASE if given.release else long_lane.PARTS, given.names, given.step, given.shard or (1, 1))
            if given.status:
                return ledger_status.show(ROOT, parts, as_json=given.output == "json")
            return run_long([step for steps in parts.values() for step in steps], given.resume)
        lanes = [lane for lane in given.names or DEFAULT if not (given.skip_cargo_test and lane == "tests")]
        return summarize(run_all([(lane, *LANES[lane]) for lane in lanes])) if given.names else run_default(lanes)
    except Failed as failed:
        print(f"ci/test: {failed}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
