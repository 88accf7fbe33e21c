"""The parts of `ci/test --long` and `ci/test --release`, divided into steps."""
import pathlib
import subprocess
from collections.abc import Callable

from support import fault_matrix, tables
from support.run import ROOT

# The arguments of one call of `ci/lane`. An interrupted run loses at most one step.
Step = tuple[str, ...]


def lines_of(*command: str | pathlib.Path) -> list[str]:
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()


def seeds() -> list[Step]:
    # Coverage is judged over one run, so no run can be divided. The second tier has the first 14 full seeds.
    return [("sim", "--short", "--seeds", "2200"), ("sim", "--first", "5", "--seeds", "26"),
            ("sim", "--fresh", "--minutes", "60")]


def models() -> list[Step]:
    # The table needs no build. Every one of these steps fails if the table lacks a bound that the program has.
    return [("models", name) for name in tables.rows(ROOT / "models" / "bounds.md")]


def mutants() -> list[Step]:
    names = [row.split("\t")[0] for row in (ROOT / "ci" / "mutants.tsv").read_text().splitlines()[1:]]
    return [("mutants", name) for name in names]


def suites() -> list[Step]:
    return [("suites", name) for name in lines_of(ROOT / "ci" / "lane", "suites", "--list")]


def applications() -> list[Step]:
    return [("applications", name) for name in lines_of(ROOT / "ci" / "lane", "applications", "--list")]


def jepsen(cells: list[fault_matrix.Cell]) -> list[Step]:
    matrix = [("jepsen", "matrix", "--workloads", workload, "--clients", client, "--faults", fault) for workload, client, fault in cells]
    return [("jepsen", "mutants"), ("jepsen", "power"), *matrix]


def security() -> list[Step]:
    # Not from `ci/lane security --list`, which first installs the clients. A test keeps the two lists equal.
    parts = ["requests", "quota", "rotate", "oauth", "jepsen", "fuzz"]
    return [*(("security", part) for part in parts), ("security", "bench", "--work", "idle")]


SERVICES_ONE_SEED: list[Step] = [
    ("services", "--bugs"), ("services", "--correct", "--seeds", "1"),
    ("services", "--correct", "--busy", "--first-seed", "11", "--seeds", "1"), ("services", "--verdicts"), ("shop",),
]
SERVICES_MORE_SEEDS: list[Step] = [
    ("services", "--correct", "--first-seed", "2", "--seeds", "9"),
    ("services", "--correct", "--busy", "--first-seed", "12", "--seeds", "9"),
]

# Targets for speed are checked only on request, because shared machines miss them at random. Memory limits are checked here.
PARTS: dict[str, Callable[[], list[Step]]] = {
    "sim": seeds,
    "models": models,
    "mutants": mutants,
    "devtools": lambda: [("devtools",)],
    "interleavings": lambda: [("interleavings",)],
    "shrink": lambda: [("shrink",)],
    "examples": lambda: [("examples",), ("sandbox", "rdkafka"), ("sandbox", "java"), ("dependent", "--build")],
    "compat": lambda: [("compat", "crates"), ("compat", "behaviour")],
    "rustdoc": lambda: [("rustdoc",)],
    "errors": lambda: [("errors",)],
    "clients": lambda: [("clients", "-m", "long"), ("clients", "-m", "root"), ("crossing",)],
    "console": lambda: [("console",), ("console", "bench", "--untimed")],
    "suites": suites,
    "applications": applications,
    "release": lambda: [("release",), ("crash",), ("portable", "--macos")],
    "deploy": lambda: [("deploy",)],
    "arm": lambda: [("arm",)],
    "growth": lambda: [("growth", "--untimed")],
    "elastic": lambda: [("elastic", "--untimed"), ("scale",), ("density", "--untimed")],
    "faults": lambda: [("faults", "--rounds", "5")],
    "jepsen": lambda: jepsen(fault_matrix.all_cells()),
    "security": security,
    "tiering": lambda: [("tiering", "s3"), ("tiering", "azure"), ("tiering", "jepsen"), ("tiering", "upgrade")],
    "mirror": lambda: [*(("sim", "--workload", name, "--seeds", "200") for name in ("mirror", "backup")),
                       *(("mirror", part) for part in ("pages", "streams", "backup", "transfers", "secured", "production", "memory"))],
    "queues": lambda: [("queues", "--work", "delayed,held,ordered")],
    "services": lambda: SERVICES_ONE_SEED + SERVICES_MORE_SEEDS,
}
# What a release needs. Each of these steps is also a step of the long lane, so a run of the long lane counts for a release.
RELEASE = PARTS | {"jepsen": lambda: jepsen(fault_matrix.release_cells()), "services": lambda: SERVICES_ONE_SEED}
