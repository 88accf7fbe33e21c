"""Brings known-wrong behaviours to life and asks which check catches each: mutants [NAMES] [--all] [--both] [--write] [--seeds N] [--seconds N].

A check that cannot fail proves nothing. `ci/mutants.tsv` says of each mutant which models look at what it changes, and
what catches it. ci/mutants.md is generated from that file. Without names, or with `--all`, every mutant is run against each check
that its row records, and the lane fails if the result differs. `--both` also runs the other kinds of check, and `--write` records the
results in both files. Models and simulation must catch the canary.

The test, model or seed that catches a mutant must pass without it. A hang counts as a catch only if the row already records it, as
`BINARY (TEST) does not end` or `stuck in N seeds`. A `by_simulation` cell may end in ` of workload NAME` or ` with features A,B`,
and then in `, ending with a disaster`.
"""
import argparse
import csv
import functools
import os
import pathlib
import re
import time

from support import cargo, controls, tables
from support.run import Failed, ROOT, lane, say, sh, tee

CANARY = "AckBeforeAppend"
DISASTER = ", ending with a disaster"
MATRIX = ROOT / "ci" / "mutants.tsv"
PAGE = ROOT / "ci" / "mutants.md"
# What can catch a mutant, the quickest first.
KINDS = ["by_tests", "by_models", "by_simulation"]
COLUMNS = ["mutant", "models", *KINDS, "remark"]
# Cases that a property draws which has caught a mutant before: few of them may show it.
CASES = 3000
# Seconds that the tests of one file may take.
PATIENCE = 300
# Not asked, or asked in vain.
NOT_ASKED, SURVIVED = "-", "survived"
CAUGHT = re.compile(r"^mutant \S+: caught by (.*)$")
VARIANT = re.compile(r"^    (\w+) = \d+,$", re.M)
FAILED_TEST = re.compile(r"^test (\S+) .*FAILED$")
# What caught a mutant before: the binary, and the test in it.
TEST = re.compile(r"^(\w+) \((\w+(?:::\w+)*)\)(?: does not end)?$")
# The exit code of `timeout` when the time is up.
TIMED_OUT = 124
# A mutant that full seeds rarely catch names a short workload that does.
WORKLOAD = re.compile(r" of workload (\S+)$")
# Or it names the features that a full seed must draw. Most seeds lack one of them, and are skipped.
FEATURES = re.compile(r" with features (\S+)$")
SHORT_SEEDS, FEATURE_SEEDS = range(1001, 1801), range(1, 3001)
SEED = re.compile(r" in (\d+) seeds$")
# The scripted scenarios in the second tier. Its other tests are too slow to try with every mutant.
OPTIMISED_SCENARIOS = ("membership::", "twins::")
MODEL = re.compile(r"^model (\S+) ")


def read_matrix():
    with MATRIX.open(newline="") as file:
        rows = list(csv.DictReader(file, delimiter="\t"))
    if not rows or list(rows[0]) != COLUMNS:
        raise Failed(f"{MATRIX} must have the columns {' '.join(COLUMNS)}, with tabs between them")
    return {row["mutant"]: row for row in rows}


def write_matrix(matrix):
    with MATRIX.open("w", newline="") as file:
        writer = csv.DictWriter(file, COLUMNS, delimiter="\t", lineterminator="\n")
        writer.writeheader()
        writer.writerows(matrix.values())
    tables.write(PAGE, ["Mutant", "Test", "Model", "Seeds"], ((name, checks_of(row)) for name, row in matrix.items()))


def checks_of(row: dict[str, str]) -> list[str]:
    """Returns the test, the bound and the seeds that catch a mutant, without the details that any change to the code alters."""
    test, model, seeds = (row[kind] if catches(row[kind]) else "" for kind in KINDS)
    if not (test or model or seeds):
        return ["equivalent" if row["remark"].startswith("equivalent") else SURVIVED, "", ""]
    seeds = seeds.removesuffix(DISASTER)
    named, bound, selected = TEST.match(test), MODEL.match(model), WORKLOAD.search(seeds) or FEATURES.search(seeds)
    return [f"`{named[2]}`" if named else test, f"`{bound[1]}`" if bound else "", f"`{selected[1]}`" if selected else seeds and "full"]


def caught_by(binary, name, *arguments):
    """What caught the mutant, or None."""
    # A panic is what is hoped for: its backtrace would only bury those that matter.
    code, lines = tee([binary, "--mutant", name, *arguments], {"RUST_BACKTRACE": "0"}, shows=False)
    found = next((m[1] for m in map(CAUGHT.match, lines) if m), None)
    if code not in (0, 1) or (code == 0) != (found is not None):
        raise Failed(f"`{binary} --mutant {name}` ended with exit code {code} and said {lines[-1:]}: "
                     "it must exit with 0 and say `caught by`, or exit with 1")
    return found


def failing_test(binaries: list[str], name: str, recorded: str, test: str | None = None) -> str | None:
    """Runs `test`, or all tests, with a mutant. Returns the first that fails, after its control run."""
    # What fails on purpose is nothing to remember.
    env = {"PROPTEST_DISABLE_FAILURE_PERSISTENCE": "1"} | ({"PROPTEST_CASES": str(CASES)} if test else {})
    for binary in binaries:
        code, lines = tee(["timeout", str(PATIENCE), binary, *only(test)], env | {"HIGHWATER_MUTANT": name}, shows=False)
        if not code:
            continue
        failed = next((m[1] for m in map(FAILED_TEST.match, lines) if m), None)
        found = f"{short(binary)} ({failed or test or 'all tests'})"
        if code == TIMED_OUT and not failed:
            found += " does not end"
            if found != recorded:
                say(f"{name}: `{found}` is not a catch, because the row does not record it")
                continue
        controls.require_pass(binary, *only(failed or test), env=env, seconds=PATIENCE)
        return found
    return None


def only(test: str | None) -> list[str]:
    return ["--include-ignored", "--exact", test] if test else []


@functools.cache
def tests_in(binary: str) -> set[str]:
    return set(re.findall(r"^(\S+): test$", sh([binary, "--list"], quiet=True).stdout, re.M))


def binaries_with(target: str, test: str) -> list[str]:
    """Returns the test binaries named `target` that contain `test`. Several packages may have a target of that name."""
    return [binary for package in cargo.tests().values() for binary in package if short(binary) == target and test in tests_in(binary)]


def require_named_tests(rows: list[dict[str, str]]) -> None:
    missing = [f"{row['mutant']}: {named[0]}" for row in rows
               if (named := TEST.match(row["by_tests"])) and not binaries_with(named[1], named[2])]
    if missing:
        raise Failed("\n  ".join([f"{MATRIX} names tests that do not exist; correct each cell, or set it to `-`:", *missing]))


def short(binary):
    """The name of a test binary, without what cargo adds."""
    return pathlib.Path(binary).name.rsplit("-", 1)[0]


def catches(said):
    return said not in (NOT_ASKED, "") and not said.startswith(SURVIVED)


class Checks:
    """What can be asked of a mutant. Each kind is built when the first is asked."""

    def __init__(self, seeds):
        self.seeds = seeds

    @functools.cached_property
    def tests(self):
        # Of the simulator's tests, only the scripted scenarios are quick enough.
        scripted = [binary for binary in cargo.tests()["sim"] if short(binary) == "scenarios"]
        return [binary for package in [*cargo.TESTED_BY.values(), "security"] for binary in cargo.tests()[package]] + scripted

    @functools.cached_property
    def models(self):
        return cargo.build("highwater-models")

    @functools.cached_property
    def sim(self):
        return cargo.build("highwater-sim")

    def by_tests(self, name, row):
        if before := TEST.match(row["by_tests"]):
            if found := failing_test(binaries_with(before[1], before[2]), name, row["by_tests"], before[2]):
                return found
        if found := failing_test(self.tests, name, row["by_tests"]):
            return found
        [optimised] = [binary for binary in cargo.tests()["sim"] if short(binary) == "optimised"]
        scripted = sorted(test for test in tests_in(optimised) if test.startswith(OPTIMISED_SCENARIOS))
        return next(filter(None, (failing_test([optimised], name, row["by_tests"], test) for test in scripted)), None)

    def by_models(self, name, row):
        before = MODEL.match(row["by_models"])
        found = (before and caught_by(self.models, name, before[1])) or caught_by(self.models, name, *row["models"].split())
        if found:
            controls.require_pass(self.models, MODEL.match(found)[1])
        return found

    def by_simulation(self, name, row):
        recorded = row["by_simulation"]
        ending = DISASTER if recorded.endswith(DISASTER) else ""
        recorded, more = recorded.removesuffix(DISASTER), ["--disaster"] if ending else []
        for pattern, option, seeds in (WORKLOAD, "--workload", SHORT_SEEDS), (FEATURES, "--features", FEATURE_SEEDS):
            if (before := pattern.search(recorded)) and (found := self.failing_seed(name, recorded, seeds, option, before[1], *more)):
                return found + before[0] + ending
        return self.failing_seed(name, recorded, range(1, self.seeds + 1))

    def failing_seed(self, name: str, recorded: str, seeds: range, *options: str) -> str | None:
        """Runs `seeds` with a mutant. Returns how the first of them fails, after its control run."""
        found = caught_by(self.sim, name, *options, "--first", str(seeds.start), "--seeds", str(len(seeds)))
        if not found:
            return None
        if found.startswith("stuck ") and not recorded.startswith("stuck "):
            say(f"{name}: `{found}` is not a catch, because the row does not record `stuck`")
            return None
        # The simulator's count includes the seeds that `--features` skips.
        controls.require_pass(self.sim, *options, "--seed", str(seeds[int(SEED.findall(found)[0]) - 1]))
        return found


def ask(name, row, checks, asks_all):
    """Runs the checks that caught the mutant before, and then others until one has, or all. Records the results in its row."""
    answers = []
    for kind in sorted(KINDS, key=lambda kind: not catches(row[kind])):
        if kind == "by_models" and row["models"] == NOT_ASKED:
            continue
        if answers and not asks_all and not catches(row[kind]):
            break
        said = getattr(checks, kind)(name, row)
        row[kind] = said or (f"{SURVIVED} {checks.seeds} seeds" if kind == "by_simulation" else SURVIVED)
        answers += [f"{kind}: {said}"] if said else []
    return answers


def mutants(chosen, asks_both, writes, seeds, seconds):
    known = VARIANT.findall((ROOT / "core" / "src" / "mutant.rs").read_text())
    matrix = read_matrix()
    differ = sorted(set(known) ^ set(matrix))
    unknown = [name for name in chosen if name not in known]
    if differ:
        raise Failed(f"{MATRIX} and core/src/mutant.rs differ in: {' '.join(differ)}")
    if unknown or CANARY not in known:
        raise Failed(f"no mutant {' '.join(unknown) or CANARY}; there are: {' '.join(known)}")
    checks = Checks(seeds)
    names = chosen or known
    # An inherited mutant would be enabled in the control runs.
    os.environ.pop("HIGHWATER_MUTANT", None)
    require_named_tests([matrix[name] for name in names])
    # Whoever does not catch the canary is to be trusted in nothing else. Tests are tried without a mutant.
    for kind in ["by_models", "by_simulation"] if CANARY in names else []:
        if not getattr(checks, kind)(CANARY, matrix[CANARY]):
            raise Failed(f"the canary {CANARY} was not caught {kind.replace('_', ' ')}: trust no result of the others")
    survived, asked, began, listed = [], 0, time.monotonic(), tables.rows(PAGE)
    for name in names:
        if time.monotonic() - began > seconds:
            break
        row, asked = matrix[name], asked + 1
        answers = ask(name, row, checks, asks_both)
        print(f"{name}: {'; '.join(answers) or 'SURVIVED'}", flush=True)
        if not answers and not row["remark"].startswith("equivalent"):
            survived.append(name)
        if writes:
            write_matrix(matrix)
    figures = {"total": len(known), "asked": asked, "left_out": len(names) - asked, "survived": len(survived)}
    if survived:
        failed = Failed(f"survived: {' '.join(survived)}. Either a check is missing, or the mutant changes nothing that matters")
        failed.figures = figures
        raise failed
    if not writes and (outdated := [name for name in listed | matrix if name not in matrix or listed.get(name) != checks_of(matrix[name])]):
        raise Failed(f"{PAGE.name} differs from this run. Run `ci/lane mutants --write {' '.join(n for n in outdated if n in matrix)}`")
    return figures


if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="ci/lane mutants", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", help="mutants to bring to life")
    parser.add_argument("--all", action="store_true", help="bring all of them to life, which is the default")
    parser.add_argument("--both", action="store_true", help="ask all checks, also where one has caught it")
    parser.add_argument("--write", action="store_true", help="record what caught them in ci/mutants.tsv and ci/mutants.md")
    parser.add_argument("--seeds", type=int, default=200, help="seeds to try before a mutant counts as a survivor")
    parser.add_argument("--seconds", type=float, default=float("inf"), help="ask about no further mutant after so long")
    given = parser.parse_args()
    lane("mutants", lambda: mutants(given.names, given.both, given.write, given.seeds, given.seconds))
