"""Explores the models exhaustively within their bounds: models [NAMES] [--write].

The lane fails if models/bounds.md has other bounds, or a state count that is off by more than a factor of two.
`--write` updates that page instead.
"""
import pathlib
import re
import sys

from support import cargo, controls, state_counts, tables
from support.run import ROOT, Failed, say, sh, tee

PAGE = ROOT / "models" / "bounds.md"
COLUMNS = ["Name", "Bounds", "Search", "States"]
RESULT = re.compile(r"^model (\S+): states=(\d+) ", re.M)
# A field of a model's `Debug` text.
FIELD = re.compile(r"(\w+): (\[[^]]*\]|[\w()]+)(?=,| \})")
DEFAULTS = ("0", "false", "New", "[]")


def bounds_of(debug: str) -> str:
    fields = [(name, value) for name, value in FIELD.findall(debug) if value not in DEFAULTS]
    return ", ".join(name if value == "true" else f"{name} {value}" for name, value in fields)


def check_page(binary: pathlib.Path, output: str, writes: bool) -> bool:
    """Compares the page with the bounds of all models, and with the states of those in `output`."""
    listed, states = tables.rows(PAGE), dict(RESULT.findall(output))
    current = {}
    for line in sh([binary, "--describe"], quiet=True).stdout.splitlines():
        name, walks, debug = line.split("\t")
        count = f"{int(states[name]):,}" if name in states else listed.get(name, ["unknown"])[-1]
        current[name] = [bounds_of(debug), f"{int(walks):,} walks" if int(walks) else "exhaustive", count]
    if writes:
        tables.write(PAGE, COLUMNS, current.items())
        return True
    differing = [name for name in listed | current if not state_counts.agree(listed.get(name), current.get(name))]
    for name in differing:
        say(f"models: {PAGE.name} has {listed.get(name)} for {name}, not {current.get(name)}")
    if differing:
        print(f"models: the docs are out of date. Run `ci/lane models --write {' '.join(n for n in differing if n in current)}`")
    return not differing


def main() -> int:
    arguments = [word for word in sys.argv[1:] if word != "--write"]
    try:
        binary = cargo.build("highwater-models")
    except Failed as failed:
        say(f"models: {failed}")
        print("models: failed to build")
        return 1
    passes = controls.passes_of(binary)
    if not any(word.startswith("--threads") for word in arguments):
        # With more, the states that `groups-moves` counts differ from run to run.
        arguments.append("--threads=1")
    code, lines = tee([binary, *arguments])
    # These explore less, or nothing.
    if code or any(word.startswith(("--glance", "--mutant", "--list", "--describe", "--help", "-h")) for word in arguments):
        return int(code)
    output = "\n".join(lines)
    for name, _ in RESULT.findall(output):
        # Saves the lane `mutants` a control run.
        passes.record((name,))
    return 0 if check_page(binary, output, "--write" in sys.argv) else 1


if __name__ == "__main__":
    sys.exit(main())
