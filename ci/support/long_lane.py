"""The parts of `ci/test --long`, divided into steps, and the record of the steps that have passed."""
import hashlib
import json
import pathlib
import subprocess
from collections.abc import Callable, Iterable

from support import cargo
from support.run import ROOT, listed_files

# The arguments of one call of `ci/lane`. An interrupted run loses at most one step.
Step = tuple[str, ...]


def lines_of(*command: str | pathlib.Path) -> list[str]:
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()


def seeds() -> list[Step]:
    # Coverage is judged over one run, so no run can be divided. The second tier has the first 14 full seeds.
    return [("sim", "--short", "--seeds", "1900"), ("sim", "--first", "15", "--seeds", "16"), ("sim", "--fresh", "--minutes", "60")]


def models() -> list[Step]:
    return [("models", name) for name in lines_of(cargo.build("highwater-models"), "--list")]


def mutants() -> list[Step]:
    names = [row.split("\t")[0] for row in (ROOT / "ci" / "mutants.tsv").read_text().splitlines()[1:]]
    return [("mutants", name) for name in names]


def suites() -> list[Step]:
    return [("suites", name) for name in lines_of(ROOT / "ci" / "lane", "suites", "--list")]


def jepsen() -> list[Step]:
    workloads = ["queue", "at-least-once", "at-most-once", "txn", "compaction", "share"]
    matrix = [("jepsen", "matrix", "--workloads", name, "--clients", client) for name in workloads for client in ("librdkafka", "java")]
    return [("jepsen", "mutants"), ("jepsen", "power"), *matrix]


def security() -> list[Step]:
    parts = [part for part in lines_of(ROOT / "ci" / "lane", "security", "--list") if part != "bench"]
    return [*(("security", part) for part in parts), ("security", "bench", "--work", "idle")]


# Targets for speed are checked only on request, because shared machines miss them at random. Memory limits are checked here.
PARTS: dict[str, Callable[[], list[Step]]] = {
    "sim": seeds,
    "models": models,
    "mutants": mutants,
    "interleavings": lambda: [("interleavings",)],
    "shrink": lambda: [("shrink",)],
    "examples": lambda: [("examples",), ("sandbox", "rdkafka"), ("sandbox", "java"), ("dependent", "--build")],
    "compat": lambda: [("compat", "crates"), ("compat", "behaviour")],
    "rustdoc": lambda: [("rustdoc",)],
    "errors": lambda: [("errors",)],
    "clients": lambda: [("clients", "-m", "long")],
    "console": lambda: [("console",), ("console", "bench", "--untimed")],
    "suites": suites,
    "release": lambda: [("release",), ("crash",), ("portable", "--macos")],
    "deploy": lambda: [("deploy",)],
    "growth": lambda: [("growth", "--untimed")],
    "elastic": lambda: [("elastic", "--untimed"), ("scale",), ("density", "--untimed")],
    "faults": lambda: [("faults", "--rounds", "5")],
    "jepsen": jepsen,
    "security": security,
    "tiering": lambda: [("tiering", "s3"), ("tiering", "azure"), ("tiering", "jepsen"), ("tiering", "upgrade")],
    "mirror": lambda: [("sim", "--workload", "mirror", "--seeds", "200"),
                       *(("mirror", part) for part in ("pages", "streams", "backup", "secured", "memory"))],
    "queues": lambda: [("queues", "--work", "delayed,held,ordered")],
    "services": lambda: [("services", "--bugs"), ("services", "--correct"), ("services", "--correct", "--busy", "--first-seed", "11"),
                         ("services", "--verdicts"), ("shop",)],
}


def fingerprint(root: pathlib.Path) -> str:
    """Returns a hash of all files that git tracks or would track, uncommitted changes included."""
    digest = hashlib.sha256()
    for name in listed_files(root):
        digest.update(name.encode() + b"\0" + hashlib.sha256((root / name).read_bytes()).digest())
    return digest.hexdigest()


class Progress:
    """The steps that have passed on the source files with one fingerprint, kept in a file."""

    def __init__(self, file: pathlib.Path, sources: str) -> None:
        self.file, self.sources = file, sources
        try:
            saved = json.loads(file.read_text())
            self.passed: set[Step] = {tuple(step) for step in saved["passed"]} if saved["sources"] == sources else set()
        except (FileNotFoundError, ValueError, KeyError, TypeError):
            # Without a usable record every step runs again, which is safe.
            self.passed = set()

    def remaining(self, steps: Iterable[Step]) -> list[Step]:
        return [step for step in steps if step not in self.passed]

    def record(self, step: Step) -> None:
        self.passed.add(step)
        self.save()

    def forget(self, steps: Iterable[Step]) -> None:
        self.passed -= set(steps)
        self.save()

    def save(self) -> None:
        self.file.parent.mkdir(parents=True, exist_ok=True)
        temporary = self.file.with_suffix(".tmp")
        temporary.write_text(json.dumps({"sources": self.sources, "passed": sorted(self.passed)}))
        temporary.replace(self.file)
