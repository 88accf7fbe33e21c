"""Plants a fault at each place of a package where a script can, and lists those that no test sees: plant [--in FOLDER] [--draw N] [--from N] [--seeds N] [WORDS].

Mutants are faults that history taught. These are blind: a condition is forgotten, a bound is off by one, a step is left out, another error is told. What no test
sees is a missing check, or changes nothing that matters: which of the two is for a reader to say. All of them are in one build of a copy of the working tree. With
`--seeds` the simulation is asked about what tests have not seen; `--draw` asks about so many, drawn anew with each `--from`; WORDS ask about places
that contain one of them, such as `replica/`, and about kinds of faults that begin with one, such as `forgotten`.
"""
import argparse
import concurrent.futures
import os
import random
import subprocess
import sys
import tempfile
import time
import tomllib
import typing

from support import cargo, planting
from support.run import ROOT, Failed, lane, say

COPY = ROOT / "target" / "plant"
# Seconds that a seed of the simulation may take, and that tests may take beyond `SLOWER` times their own. Who waits for ever has seen the fault.
PATIENCE, SLOWER = 10, 4
# Tests that are asked at a time, unless they take a second.
FEW = 20


class Test(typing.NamedTuple):
    binary: str
    name: str
    seconds: float


def run_with(command, patience, **setting):
    """True if a command ends well, and within so many seconds, with such an environment."""
    env = os.environ | {"PROPTEST_DISABLE_FAILURE_PERSISTENCE": "1", "PROPTEST_MAX_SHRINK_ITERS": "0"} | setting
    try:
        return subprocess.run(command, env=env, cwd=ROOT, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                              timeout=patience).returncode == 0
    except subprocess.TimeoutExpired:
        return False


def reach(binary, name):
    """A test, and the numbers of the faults that it comes by."""
    with tempfile.NamedTemporaryFile("r") as reached:
        began = time.monotonic()
        if not run_with([binary, "--exact", name], 30 * PATIENCE, HIGHWATER_REACHED=reached.name):
            raise Failed(f"{name} fails without a fault: see `cargo test`")
        return Test(binary, name, time.monotonic() - began), reached.read().split()


def reached(pool, folder):
    """By the number of each fault the tests that come by it: the quick first, and of them those that come by the fewest, which know most about it."""
    folder = cargo.TESTED_BY[folder]
    package = tomllib.loads((ROOT / folder / "Cargo.toml").read_text())["package"]["name"]
    tests = []
    for binary in cargo.tests(package)[folder]:
        listed = subprocess.run([binary, "--list", "--format", "terse"], capture_output=True, text=True, check=True).stdout
        tests += [(binary, line.removesuffix(": test")) for line in listed.splitlines() if line.endswith(": test")]
    by = {}
    for test, numbers in sorted(pool.map(reach, *zip(*tests)), key=lambda one: (int(one[0].seconds * 5), len(one[1]))):
        for number in numbers:
            by.setdefault(number, []).append(test)
    return by


def is_seen(number, tests):
    """True if one of these tests fails with a fault. Few are asked at first: that is often enough."""
    some, seconds = [], 0
    for test in tests:
        some, seconds = [*some, test], seconds + test.seconds
        if len(some) < FEW and seconds < 1 and test != tests[-1]:
            continue
        for binary in {test.binary for test in some}:
            names = [test.name for test in some if test.binary == binary]
            if not run_with([binary, "--exact", *names], PATIENCE + SLOWER * seconds, HIGHWATER_PLANTED=number):
                return True
        some, seconds = [], 0
    return False


def unseen(pool, places, sees):
    """Those of the places whose faults are not seen, one after the other."""
    answers = pool.map(lambda place: sees(place[0]), places)
    for done, (place, seen) in enumerate(zip(places, answers), 1):
        if not seen:
            yield place
        if done % 100 == 0:
            say(f"{done} of {len(places)} asked")


def ask(folder, draw, first, seeds, words):
    """Asks about the faults of the copy that this runs in, and prints those that are left."""
    places = [line.split("\t") for line in planting.PLACES.read_text().splitlines()]
    places = [place for place in places if not words or any(word in place[1] or place[2].startswith(word) for word in words)]
    if draw:
        places = random.Random(first).sample(places, min(draw, len(places)))
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        by = reached(pool, folder)
        left = unseen(pool, places, lambda number: is_seen(number, by.get(number, [])))
        if seeds:
            simulated = [cargo.build("highwater-sim"), "--seeds", str(seeds)]
            left = unseen(pool, list(left), lambda number: not run_with(simulated, seeds * PATIENCE, HIGHWATER_PLANTED=number))
        count = 0
        for count, place in enumerate(left, 1):
            print(*place, "" if place[0] in by else "no test comes here", sep="\t", flush=True)
    return {"planted": len(places), "unseen": count}


def run(given):
    if not planting.PLACES.exists():
        planting.plant(COPY, [f"{given.folder}/src/lib.rs"], [f"{given.folder}/src"])
        os.execv(sys.executable, [sys.executable, str(COPY / "ci" / "lane"), "plant", *sys.argv[1:]])
    return ask(given.folder, given.draw, given.first, given.seeds, given.words)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="ci/lane plant", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("words", nargs="*", help="ask about places that contain one of these")
    parser.add_argument("--in", default="core", dest="folder", choices=cargo.TESTED_BY, help="the package, whose own tests are asked")
    parser.add_argument("--draw", type=int, help="ask about so many, drawn at random")
    parser.add_argument("--from", type=int, default=0, dest="first", metavar="N", help="what the draw begins with")
    parser.add_argument("--seeds", type=int, default=0, help="ask the simulation, too, with so many seeds")
    given = parser.parse_args()
    lane("plant", lambda: run(given))
