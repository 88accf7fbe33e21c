"""Reads and writes ci/ledger.tsv, which has the last run of each step of the long lane."""
import dataclasses
import fcntl
import os
import pathlib
from typing import Literal

from support.run import Failed
from support.sources import LEDGER

State = Literal["current", "failed", "sources changed", "never run"]
STATES: list[State] = ["current", "failed", "sources changed", "never run"]


@dataclasses.dataclass(frozen=True)
class Row:
    # The arguments of `ci/lane`.
    step: str
    # The hash of all sources when the step started, or `mixed` if they changed before its end.
    inputs: str
    # For `devtools`, the hash of only the files that it reads. Otherwise `-`.
    own_inputs: str
    commit: str
    # When the step started, in UTC.
    date: str
    # `pass` or `fail`.
    result: str
    cpu_seconds: int


HEADER = "\t".join(field.name for field in dataclasses.fields(Row))


def read(root: pathlib.Path) -> dict[str, Row]:
    """Returns the rows by step. Of two rows for one step the later run counts, so ledgers can be merged by concatenating them."""
    file = root / LEDGER
    rows = []
    for number, line in enumerate(file.read_text().splitlines() if file.exists() else [], 1):
        match line.split("\t"):
            case [step, inputs, own_inputs, commit, date, "pass" | "fail" as result, cpu] if cpu.isdecimal():
                rows.append(Row(step, inputs, own_inputs, commit, date, result, int(cpu)))
            case _ if line and line != HEADER:
                raise Failed(f"{LEDGER}:{number} is not a valid row: delete the line. After a merge conflict, keep the rows of both sides.")
    return {row.step: row for row in sorted(rows, key=lambda row: row.date)}


def record(root: pathlib.Path, row: Row) -> None:
    """Adds a row, or replaces that of the same step. Several processes may do so at the same time."""
    file = root / LEDGER
    # The lock is on the directory, because the file is replaced.
    directory = os.open(file.parent, os.O_RDONLY)
    try:
        fcntl.flock(directory, fcntl.LOCK_EX)
        rows = read(root) | {row.step: row}
        lines = ["\t".join(map(str, dataclasses.astuple(rows[step]))) for step in sorted(rows)]
        temporary = file.with_name(f"{file.name}.tmp")
        temporary.write_text("\n".join([HEADER, *lines, ""]))
        temporary.replace(file)
    finally:
        os.close(directory)


def state(row: Row | None, inputs: str) -> State:
    """Returns what a step's row says about the sources with this hash. A failure stays visible until the step runs again."""
    if row is None:
        return "never run"
    if row.result != "pass":
        return "failed"
    return "current" if row.inputs == inputs else "sources changed"
