"""Three real nodes must recover from each fault within ten seconds: faults [--rounds N] [--only FAULT ...] [--lasting MIN MAX].

highwater-jepsen injects each fault into one node, under an idempotent producer and a consumer group. Within ten seconds of the fault's
end, every partition must have a leader and a complete ISR, and accept writes. At the end, every acknowledged record must be in the log
once and in order, and the group must have processed it. The faults `full` and `hang` need root.

The directory of a failed run stays in target/jepsen.
"""
import argparse
import pathlib
import random
import shutil
import statistics

from support import cargo
from support.cache import apt
from support.harness import Run
from support.run import Failed, lane

# Seconds from the end of a fault until the cluster must have recovered.
WITHIN = 10
# The lane's names of the faults, and the harness's.
FAULTS = {"kill": "kill", "pause": "pause", "cut": "firewall", "full": "disk-full", "hang": "disk-hang", "damage": "damage",
          "replace": "replace"}


def main() -> dict[str, int | str]:
    parser = argparse.ArgumentParser(prog="ci/lane faults", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=20, help="how often each fault occurs")
    parser.add_argument("--only", nargs="+", choices=FAULTS, default=list(FAULTS), metavar="FAULT", help=f"some of: {' '.join(FAULTS)}")
    parser.add_argument("--lasting", type=float, nargs=2, default=(0.7, 40), metavar=("MIN", "MAX"), help="a fault's length in seconds")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32), help="decides the fault schedule")
    parser.add_argument("--logs", metavar="DIRECTORY", help="where to copy the nodes' logs, the history and the report")
    parser.add_argument("--binary", type=pathlib.Path, help="a highwater program to use instead of building one")
    parser.add_argument("--harness", type=pathlib.Path, help="a highwater-jepsen program to use instead of building one")
    given = parser.parse_args()
    apt("ip", "iproute2")
    apt("nft", "nftables")
    faults = ",".join(FAULTS[name] for name in given.only)
    run = Run(given.harness or cargo.build("highwater-jepsen"), given.binary or cargo.release("highwater"), "faults",
              f"--workload at-least-once --rate 200 --faults {faults} --victims one --rounds {given.rounds} --time 1s "
              f"--lasting {given.lasting[0]} {given.lasting[1]} --seed {given.seed}")
    try:
        measured = run.measure()
    finally:
        if given.logs and run.out.exists():
            shutil.copytree(run.out, given.logs, dirs_exist_ok=True)
    times = measured.recoveries
    figures: dict[str, int | str] = {"rounds": len(times), "whole_median_s": f"{statistics.median(times):.1f}",
                                     "whole_max_s": f"{max(times):.1f}", "longest_gap_s": f"{measured.longest_gap:.1f}", **measured.figures}
    if max(times) > WITHIN:
        failed = Failed(f"a recovery took more than {WITHIN} s; see {run.out}")
        failed.figures = figures  # type: ignore[attr-defined]
        raise failed
    run.discard()
    return figures


if __name__ == "__main__":
    lane("faults", main)
