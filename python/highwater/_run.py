"""Runs `highwater test` and parses its report."""
import json
import os
import pathlib
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal

from ._binary import HighwaterError, running

StrPath = str | os.PathLike[str]
# How much of the command's stderr an exception repeats.
TAIL_LINES = 30


@dataclass(frozen=True)
class Violation:
    kind: str
    """Such as `lost records`, `duplicated records` or `check failed`."""
    message: str
    cause: str = field(default="", compare=False)
    """What the program did wrong, in a sentence."""
    advice: str = field(default="", compare=False)
    """What usually mends that."""


@dataclass(frozen=True)
class WarningReport:
    """A risky setting that the program's requests reveal."""

    code: str
    """Such as `acks`, `no-idempotence`, `read-uncommitted` or `fencing`."""
    message: str


@dataclass(frozen=True)
class Result:
    """The report of one run of `highwater test`."""

    verdict: Literal["passed", "violation", "unknown"]
    seed: int
    seconds: float
    violation: Violation | None
    warnings: tuple[WarningReport, ...]
    out: pathlib.Path | None
    """The directory with report.json, junit.xml, timeline.html and the instances' output, if one was given."""
    report: dict[str, Any] = field(repr=False)
    """The whole JSON report."""
    stderr: str = field(repr=False)

    @property
    def passed(self) -> bool:
        return self.verdict == "passed"

    def raise_unless_passed(self) -> None:
        __tracebackhide__ = True
        if not self.passed:
            raise NotPassedError(self)

    def __str__(self) -> str:
        lines = [f"highwater test: {self.verdict} (seed {self.seed}, {self.seconds:.0f} s)"]
        if self.violation:
            lines += [line for line in (self.violation.cause, self.violation.advice) if line]
            lines.append(f"{self.violation.kind}: {self.violation.message}")
            details = self.report.get("violation") or {}
            lines += [f"{step['seconds']:8.3f} s  {step['text']}" for step in details.get("story", [])[:TAIL_LINES]]
            lines += [line if line.isprintable() else repr(line) for line in details.get("log", [])]
        if reason := self.report.get("reason"):
            lines.append(reason)
        lines += [f"warning ({warning.code}): {warning.message}" for warning in self.warnings]
        if self.out:
            lines.append(f"The report, the timeline and the instances' output are in {self.out}")
        if self.verdict == "unknown":
            lines.append(tail(self.stderr))
        return "\n".join(lines)


class NotPassedError(AssertionError):
    """The verdict was `violation` or `unknown`."""

    def __init__(self, result: Result) -> None:
        super().__init__(result)
        self.result = result


def tail(text: str) -> str:
    return "\n".join(text.splitlines()[-TAIL_LINES:])


def as_list(values: str | Iterable[str]) -> list[str]:
    return [values] if isinstance(values, str) else list(values)


def run_test(
    command: Sequence[StrPath] = (),
    *,
    config: StrPath | None = None,
    reads: str | Iterable[str] | None = None,
    writes: str | Iterable[str] | None = None,
    also_writes: str | Iterable[str] = (),
    join: bool = False,
    load: str | None = None,
    expect: Literal["at-least-once", "at-most-once", "exactly-once"] | None = None,
    ordered: bool = False,
    instances: int | None = None,
    match: str | None = None,
    input: StrPath | None = None,
    schema: StrPath | None = None,
    check: str | None = None,
    topics: str | Iterable[str] = (),
    settings: Mapping[str, object] | None = None,
    faults: str | Iterable[str] | None = None,
    skip_faults: str | Iterable[str] = (),
    duration: str | float | None = None,
    seed: int | None = None,
    out: StrPath | None = None,
    arguments: Iterable[str] = (),
    cwd: StrPath | None = None,
    env: Mapping[str, str] | None = None,
) -> Result:
    """Runs `command` under `highwater test`, and returns the result, whatever its verdict. Progress goes to `sys.stderr`.

    The keywords are the options that `highwater test --help` describes. `topics` is `--topic`, `settings` is `--set`, and a number for
    `duration` is in seconds. `arguments` are further options. The program runs in `cwd`, with `env` added to its environment.

    Raises `HighwaterError` if there is no report, for example because an option is invalid.
    """
    if isinstance(command, str):
        raise TypeError("command must be a list, such as ['python', 'billing.py', '{bootstrap}']")
    directory = None if out is None else pathlib.Path(out).absolute()
    values = {
        "load": load, "expect": expect, "instances": instances, "match": match, "check": check, "seed": seed,
        **{name: os.path.abspath(path) for name, path in [("config", config), ("input", input), ("schema", schema)] if path is not None},
        "faults": None if faults is None else ",".join(as_list(faults)),
        "duration": f"{round(duration * 1000)}ms" if isinstance(duration, int | float) else duration,
        "out": directory,
    }
    options = [f"--{name}={value}" for name, value in values.items() if value is not None]
    options += ["--ordered"] if ordered else []
    options += ["--join"] if join else []
    lists = {"reads": reads, "writes": writes, "also-writes": also_writes, "topic": topics, "skip-faults": skip_faults}
    options += [f"--{name}={value}" for name, given in lists.items() for value in as_list(given or ())]
    options += [f"--set={key}={str(value).lower() if isinstance(value, bool) else value}" for key, value in (settings or {}).items()]
    words = ["test", "--output=json", *options, *arguments, "--", *(os.fspath(word) for word in command)]

    progress = []
    # A second pipe could fill up while this thread reads stderr.
    with tempfile.TemporaryFile("w+", encoding="utf-8") as stdout:
        with running(words, stdout, subprocess.PIPE, cwd, {**os.environ, **(env or {})}) as process:
            for line in process.stderr or ():
                progress.append(line)
                sys.stderr.write(line)
            status = process.wait()
        stdout.seek(0)
        printed = stdout.read()
    stderr = "".join(progress)
    try:
        report = json.loads(printed)
        if violation := report["violation"]:
            cause = violation.get("cause", {})
            violation = Violation(violation["kind"], violation["message"], cause.get("text", ""), cause.get("advice", ""))
        warnings = tuple(WarningReport(warning["code"], warning["message"]) for warning in report["warnings"])
        return Result(report["verdict"], report["seed"], report["seconds"], violation, warnings, directory, report, stderr)
    except (ValueError, KeyError):
        raise HighwaterError(f"highwater test exited with status {status} and no report:\n{tail(stderr + printed)}") from None
