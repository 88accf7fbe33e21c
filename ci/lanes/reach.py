"""Lists the functions of the core and of the node's storage that a fresh search never runs: reach [--minutes N].

The search runs in a copy of the working tree, in which each function records its first call. The files with the most such lines come first.
"""
import argparse
import collections
import os
import sys
import tempfile

from support import cargo, planting
from support.run import ROOT, Failed, lane, tee

COPY = ROOT / "target" / "reach"
SOURCES = ["core/src", "core/raft/src", "node/src/storage"]


def reach(minutes: int) -> dict[str, int]:
    if not planting.PLACES.exists():
        planting.plant(COPY, ["--functions", "core/src/lib.rs"], SOURCES)
        os.execv(sys.executable, [sys.executable, str(COPY / "ci" / "lane"), "reach", *sys.argv[1:]])
    with tempfile.NamedTemporaryFile("r") as file:
        code, _ = tee([cargo.build("highwater-sim"), "--fresh", "--minutes", minutes], {"HIGHWATER_REACHED": file.name})
        reached = set(file.read().split())
    places = [line.split("\t") for line in planting.PLACES.read_text().splitlines()]
    unreached: dict[str, list[tuple[int, str]]] = collections.defaultdict(list)
    for number, place, name, lines in places:
        if number not in reached:
            unreached[place.partition(":")[0]].append((int(lines), name))
    totals = collections.Counter({path: sum(lines for lines, _ in functions) for path, functions in unreached.items()})
    for path, total in totals.most_common():
        print(f"{total:5} {path}: {', '.join(name for _, name in sorted(unreached[path], reverse=True))}")
    if code:
        raise Failed("the search has failed: see above")
    return {"functions": len(places), "unreached": len(places) - len(reached), "lines": sum(int(place[3]) for place in places),
            "unreached_lines": totals.total()}


if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="ci/lane reach", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=int, default=60, help="the length of the search")
    given = parser.parse_args()
    lane("reach", lambda: reach(given.minutes))
