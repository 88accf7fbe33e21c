"""Scores the simulator's search by the mutants that it catches within 60 CPU seconds: score [SET ...] [--reveal] [--binary FILE].

`ci/marks.tsv` marks the mutants that can harm records, and divides them into sets. Never change a mark or a set.

trial     40 mutants, to judge one change of the search (the default)
working   the others that may be studied
held-out  a random third. Only its score is shown, unless you add --reveal, so that no change is aimed at its misses.

Each mutant gets a search of its own, from a random seed. The seed that catches it must pass without it.
The CPU time to each catch goes to stdout.
"""
import argparse
import concurrent.futures
import csv
import os
import pathlib
import re
import resource
import signal
import subprocess
from typing import NamedTuple

from support import cargo
from support.run import ROOT, Failed, lane, say

MARKS = ROOT / "ci" / "marks.tsv"
SETS = ("trial", "working", "held-out")
CPU_SECONDS = 60
CAUGHT = re.compile(r"^mutant \S+: caught by (.*) in \d+ seeds$", re.M)
REPLAY = re.compile(r"^sim: replay it with: ci/lane sim (.*) --mutant \S+$", re.M)


class Catch(NamedTuple):
    cpu_seconds: float
    check: str
    replay: str


def search(binary: pathlib.Path, mutant: str) -> Catch | None:
    command = [str(binary), "--fresh", "--minutes", "30", "--jobs", "1", "--mutant", mutant]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          errors="replace", env=os.environ | {"RUST_BACKTRACE": "0"}) as process:
        resource.prlimit(process.pid, resource.RLIMIT_CORE, (0, 0))
        resource.prlimit(process.pid, resource.RLIMIT_CPU, (CPU_SECONDS, CPU_SECONDS + 5))
        output = process.stdout.read() if process.stdout else ""
        # Only this call reports the CPU time of one child among several.
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
    cpu_seconds = usage.ru_utime + usage.ru_stime
    caught, replay = CAUGHT.search(output), REPLAY.search(output)
    if not (caught and replay):
        if process.returncode != -signal.SIGXCPU:
            raise Failed(f"the search for {mutant} ended early, with exit code {process.returncode}:\n{output[-2000:]}")
        return None
    if subprocess.run([binary, *replay[1].split()], stdin=subprocess.DEVNULL, capture_output=True).returncode:
        raise Failed(f"`ci/lane sim {replay[1]}` fails without a mutant")
    return Catch(cpu_seconds, caught[1], replay[1])


def score(binary: pathlib.Path, sets: list[str], reveals: bool) -> dict[str, object]:
    with MARKS.open(newline="") as file:
        marks = list(csv.DictReader(file, delimiter="\t"))
    # An inherited mutant would be enabled in the control runs.
    os.environ.pop("HIGHWATER_MUTANT", None)
    figures: dict[str, object] = {}
    for name in sets:
        mutants, caught = [row["mutant"] for row in marks if row["set"] == name], 0
        with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
            catches = pool.map(lambda mutant: search(binary, mutant), mutants)
            for done, (mutant, catch) in enumerate(zip(mutants, catches, strict=True), 1):
                caught += catch is not None
                if name != "held-out" or reveals:
                    result = f"{catch.cpu_seconds:.1f} s\t{catch.check}\t{catch.replay}" if catch else "missed"
                    print(f"{mutant}\t{result}", flush=True)
                else:
                    say(f"{name}: searched for {done} of {len(mutants)} mutants")
        figures[name] = f"{caught}/{len(mutants)}"
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(prog="ci/lane score", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("sets", nargs="*", metavar="SET", help=", ".join(SETS))
    parser.add_argument("--reveal", action="store_true", help="also print the result of each held-out mutant")
    parser.add_argument("--binary", type=pathlib.Path, help="a highwater-sim program to use instead of building one")
    given = parser.parse_args()
    if unknown := set(given.sets) - set(SETS):
        parser.error(f"no set {', '.join(sorted(unknown))}; there are: {', '.join(SETS)}")
    lane("score", lambda: score(given.binary or pathlib.Path(cargo.build("highwater-sim")), given.sets or ["trial"], given.reveal))


if __name__ == "__main__":
    main()
