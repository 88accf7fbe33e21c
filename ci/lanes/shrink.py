"""Shrinks the failures that mutants cause, and replays each in a new process: shrink [MUTANT ...].

The shrunk run must fail the same property, and its replay must write the same timeline, byte for byte. A timeline has every
message and log line of its run. Over all mutants, the median number of remaining faults must be at most three.
"""
import argparse
import pathlib
import re
import shutil
import statistics
import tempfile

from support import cargo
from support.run import Failed, lane, say, sh

MAX_MEDIAN = 3
# Mutants of the log, replication, the controller, groups and transactions, each with a workload that catches it.
MUTANTS = {
    "AckBeforeAppend": "produce",
    "L02AckBeforeFlush": "produce",
    "L06NoDirectorySync": "produce",
    "P01RetryAppended": "produce",
    "HighWatermarkByWritten": "produce",
    "ElectOutOfSync": "produce",
    "AckAtLeader": "produce",
    "R21AckOnStepDown": "produce",
    "DuplicateAckedAtOnce": "produce",
    "FencedStaysInSync": "produce",
    "UnfencedNeverLeads": "produce",
    "SameEpochElected": "produce",
    "GoOnAfterLack": "produce",
    "CommitOrderSwapped": "at-least-once",
    "CommitOfAnyGeneration": "at-least-once",
    "IndexNotRead": "exactly-once",
    "DecidedNotCarriedOn": "exactly-once",
    "CopyFromTwoLeaders": "table",
    "TailAtLogStartBelieved": "table",
    "AnewWithinBatch": "topics",
}


def shrink(simulator: pathlib.Path, mutant: str, directory: pathlib.Path) -> int:
    """Returns the number of faults that remain."""
    environment = {"HIGHWATER_OUTPUT_DIR": str(directory)}
    options = ["--mutant", mutant, "--workload", MUTANTS[mutant], "--seeds", "300", "--shrink"]
    report = sh([simulator, *options], environment, quiet=True).stdout
    [script], [timeline] = directory.glob("*.json"), directory.glob("*.html")
    replayed = directory / "replayed"
    replay = sh([simulator, "--mutant", mutant, "--replay", script, "--timeline", replayed], environment, quiet=True).stdout
    [before], [after] = (re.findall(r"caught by (\S+)", output) for output in (report, replay))
    if before != after:
        raise Failed(f"{mutant}: the seed fails {before}, but the shrunk run fails {after}")
    if replayed.read_bytes() != timeline.read_bytes():
        raise Failed(f"{mutant}: the replay differs from the shrunk run")
    faults = re.findall(r"^  at [\d.]+ s: (.*)", report, re.M)
    count = len(faults) + sum(int(more) for more in re.findall(r"^  and (\d+) more", report, re.M))
    say(f"{mutant}: {before}, {count} faults: {'; '.join(faults)}")
    return count


def main() -> dict[str, float | str]:
    parser = argparse.ArgumentParser(prog="ci/lane shrink", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("mutants", nargs="*", metavar="MUTANT")
    chosen = parser.parse_args().mutants
    if unknown := set(chosen) - set(MUTANTS):
        parser.error(f"unknown mutants {sorted(unknown)}: choose from {', '.join(MUTANTS)}")
    with tempfile.TemporaryDirectory() as directory:
        # A copy, because a rebuild between a run and its replay would change the replay.
        simulator = pathlib.Path(shutil.copy(cargo.build("highwater-sim"), directory))
        counts = [shrink(simulator, mutant, pathlib.Path(directory, mutant)) for mutant in chosen or MUTANTS]
    median = statistics.median(counts)
    if median > MAX_MEDIAN and not chosen:
        raise Failed(f"the median is {median} faults: {sorted(counts)}")
    return {"failures": len(counts), "median_faults": median, "faults": ",".join(map(str, sorted(counts)))}


if __name__ == "__main__":
    lane("shrink", main)
