"""Tests of others, run in processes of their own."""
import concurrent.futures
import dataclasses
import os
import pathlib
import re
import signal
import subprocess
import time
import typing

from support.run import say


@dataclasses.dataclass
class Job:
    """A process that settles some tests."""

    tests: list
    command: list
    # Of its output and its exit code (none if it had to be ended): for each test an empty text if it passed, or why it did not.
    read: typing.Callable
    seconds: float
    cwd: pathlib.Path = None
    env: dict = dataclasses.field(default_factory=dict)
    # It measures time, or looks at all that the broker holds: nothing may run beside it.
    alone: bool = False

    def run(self, logs):
        """The verdict of each of its tests."""
        log = logs / f"{re.sub(r'[^A-Za-z0-9_.-]', '-', self.tests[0])[:100]}.log"
        began = time.monotonic()
        with open(log, "wb") as out:
            process = subprocess.Popen([str(word) for word in self.command], cwd=self.cwd, env=os.environ | self.env,
                                       stdin=subprocess.DEVNULL, stdout=out, stderr=out, start_new_session=True)
            try:
                code = process.wait(self.seconds)
            except subprocess.TimeoutExpired:
                code = None
            finally:
                end(process)
        found = self.read(log.read_text(errors="replace"), code)
        missing = f"not done within {self.seconds:.0f} s" if code is None else f"no verdict, exit code {code}"
        verdicts = {test: " ".join(found.get(test, missing).split())[:200] for test in self.tests}
        for test, fault in verdicts.items():
            if fault:
                say(f"  {test}: {fault}; see {log}")
        say(f"  {self.tests[0]}{f' and {len(self.tests) - 1} more' if self.tests[1:] else ''}: {time.monotonic() - began:.1f} s")
        return verdicts


def end(process):
    """Ends a process and all that it started."""
    try:
        os.killpg(process.pid, signal.SIGKILL)
    except ProcessLookupError:
        pass
    process.wait()


def run(jobs, logs, side_by_side):
    """The verdict of every test of these jobs."""
    logs.mkdir(parents=True, exist_ok=True)
    verdicts = {}
    with concurrent.futures.ThreadPoolExecutor(side_by_side) as pool:
        for done in pool.map(lambda job: job.run(logs), [job for job in jobs if not job.alone]):
            verdicts |= done
    for job in jobs:
        if job.alone:
            verdicts |= job.run(logs)
    return verdicts
