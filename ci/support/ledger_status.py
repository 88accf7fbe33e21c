"""`ci/test --status`: shows which steps of the long lane have passed on today's sources."""
import collections
import dataclasses
import json
import pathlib

from support import ledger, sources
from support.long_lane import Step

# How many failed steps the table names. The JSON has all steps.
MAX_NAMED = 10


def show(root: pathlib.Path, parts: dict[str, list[Step]], as_json: bool) -> int:
    """Prints one line for each part. Returns the exit code, which is 0 only if every step is current."""
    rows, inputs = ledger.read(root), sources.fingerprint(root)
    states = {part: {name: ledger.state(rows.get(name), inputs) for name in map(" ".join, steps)} for part, steps in parts.items()}
    total = collections.Counter(state for steps in states.values() for state in steps.values())
    is_current = total["current"] == total.total()
    if as_json:
        print(json.dumps({"inputs": inputs, "is_current": is_current, "counts": counts(list(total.elements())),
                          "parts": [describe(part, steps, rows) for part, steps in states.items()]}, indent=2))
    else:
        print_table(states, rows)
        print(f"{total.total()} steps:", ", ".join(f"{total[state]} {state}" for state in ledger.STATES))
    return 0 if is_current else 1


def counts(states: list[ledger.State]) -> dict[str, int]:
    return {state: states.count(state) for state in ledger.STATES}


def describe(part: str, steps: dict[str, ledger.State], rows: dict[str, ledger.Row]) -> dict[str, object]:
    described = [{"step": name, "state": state, "last_run": dataclasses.asdict(rows[name]) if name in rows else None}
                 for name, state in steps.items()]
    return {"part": part, "counts": counts(list(steps.values())), "steps": described}


def print_table(states: dict[str, dict[str, ledger.State]], rows: dict[str, ledger.Row]) -> None:
    print(f"{'part':14}", *ledger.STATES, "CPU seconds", "oldest run", sep="  ")
    for part, steps in states.items():
        ran = [rows[name] for name in steps if name in rows]
        oldest = min(ran, key=lambda row: row.date, default=None)
        cells = [f"{count or '-':>{len(state)}}" for state, count in counts(list(steps.values())).items()]
        cpu = sum(row.cpu_seconds for row in ran) if ran else "-"
        print(f"{part:14}", *cells, f"{cpu:>11}", f"{oldest.date[:10]} {oldest.commit}" if oldest else "-", sep="  ")
    failed = [name for steps in states.values() for name, state in steps.items() if state == "failed"]
    for name in failed[:MAX_NAMED]:
        print(f"failed at {rows[name].commit}: {name}")
    if len(failed) > MAX_NAMED:
        print(f"and {len(failed) - MAX_NAMED} more failed steps, which --output json lists")
