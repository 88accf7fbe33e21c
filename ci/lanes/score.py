"""Scores the simulator's search by the mutants that it catches within 60 CPU seconds: score [SET ...] [--reveal] [--binary FILE].

`ci/marks.tsv` marks the mutants that can harm records, and divides them into sets. Never change a mark or a set.

trial     40 mutants, to judge one change of the search (the default)
working   the others that may be studied
held-out  a random third. Only its score is shown, unless you add --reveal, so that no change is aimed at its misses.

Each mutant first gets a brief search of its own, from a random seed. Those that survive it share the rest of their time, six to a search.
A catch counts only if its seed fails with that mutant alone, and passes without it. The CPU time to each catch goes to stdout.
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
ALONE_SECONDS = 3
SHARERS = 6
# A mutant that hangs a seed would use up the time of the others.
ENVIRONMENT = {"RUST_BACKTRACE": "0", "HIGHWATER_TIMEOUT_SECONDS": "10"}
CAUGHT = re.compile(r"^mutant \S+: caught by (.*) in \d+ seeds$", re.M)
REPLAY = re.compile(r"^sim: replay it with: ci/lane sim (.*) --mutant \S+$", re.M)


class Catch(NamedTuple):
    cpu_seconds: float
    check: str
    replay: str


class Scorer:
    def __init__(self, binary: pathlib.Path) -> None:
        self.binary = binary
        self.catches: dict[str, Catch] = {}
        # The CPU seconds that each mutant has been searched for.
        self.spent: dict[str, float] = {}
        self.failing_controls: list[str] = []

    def simulate(self, arguments: list[str], cpu_seconds: int = CPU_SECONDS) -> tuple[int, str, float]:
        """Returns the exit code, the output and the CPU time."""
        with subprocess.Popen([str(self.binary), *arguments], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, errors="replace", env=os.environ | ENVIRONMENT) as process:
            resource.prlimit(process.pid, resource.RLIMIT_CORE, (0, 0))
            resource.prlimit(process.pid, resource.RLIMIT_CPU, (cpu_seconds, cpu_seconds + 5))
            output = process.stdout.read() if process.stdout else ""
            # Only this call reports the CPU time of one child among several.
            _, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
        return process.returncode, output, usage.ru_utime + usage.ru_stime

    def search(self, mutants: list[str], limit: int) -> None:
        """Searches with all of `mutants` enabled, until each is caught or has had `limit` seconds."""
        while mutants and (left := int(limit - max(self.spent.get(it, 0) for it in mutants))) > 0:
            code, output, took = self.simulate(["--fresh", "--minutes", "30", "--jobs", "1", "--mutant", ",".join(mutants)], left)
            self.spent |= {it: self.spent.get(it, 0) + took for it in mutants}
            if not (replay := REPLAY.search(output)):
                if code != -signal.SIGXCPU:
                    raise Failed(f"the search for {', '.join(mutants)} ended early, with exit code {code}:\n{output[-2000:]}")
                return
            if self.simulate(replay[1].split())[0]:
                self.failing_controls.append(replay[1])
                continue
            for mutant in mutants:
                if caught := CAUGHT.search(self.simulate([*replay[1].split(), "--mutant", mutant])[1]):
                    self.catches[mutant] = Catch(self.spent[mutant], caught[1], replay[1])
            survivors = [it for it in mutants if it not in self.catches]
            if survivors == mutants and len(mutants) > 1:
                # They have changed each other's runs, so each half continues by itself.
                self.search(mutants[1::2], limit)
                survivors = mutants[::2]
            mutants = survivors

    def run(self, mutants: list[str]) -> None:
        with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
            list(pool.map(lambda mutant: self.search([mutant], ALONE_SECONDS), mutants))
            left = [it for it in mutants if it not in self.catches]
            # Neighbours in the list change the same code.
            count = -(-len(left) // SHARERS)
            for done, _ in enumerate(pool.map(lambda at: self.search(left[at::count], CPU_SECONDS), range(count)), 1):
                say(f"score: {done} of {count} shared searches have ended")


def score(binary: pathlib.Path, sets: list[str], reveals: bool) -> dict[str, object]:
    with MARKS.open(newline="") as file:
        marks = list(csv.DictReader(file, delimiter="\t"))
    # An inherited mutant would be enabled in the control runs.
    os.environ.pop("HIGHWATER_MUTANT", None)
    scorer = Scorer(binary)
    figures: dict[str, object] = {}
    for name in sets:
        mutants = [row["mutant"] for row in marks if row["set"] == name]
        scorer.run(mutants)
        for mutant in mutants if name != "held-out" or reveals else []:
            catch = scorer.catches.get(mutant)
            print(mutant, f"{catch.cpu_seconds:.1f} s\t{catch.check}\t{catch.replay}" if catch else "missed", sep="\t", flush=True)
        figures[name] = f"{sum(it in scorer.catches for it in mutants)}/{len(mutants)}"
    if scorer.failing_controls:
        raise Failed(f"the score is {figures}, but these seeds fail without a mutant:\n  " + "\n  ".join(scorer.failing_controls))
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
