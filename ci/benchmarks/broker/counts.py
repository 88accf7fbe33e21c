"""Counts what a process does, with Linux's `perf`. Unlike times, counts hardly vary between runs."""
import contextlib
import shutil
import signal
import subprocess
from collections.abc import Iterator

from support.run import Failed

# Few virtual machines can count instructions.
EVENTS = {"raw_syscalls:sys_enter": "system calls", "context-switches": "context switches", "instructions": "instructions"}


@contextlib.contextmanager
def counted(pids: list[int]) -> Iterator[dict[str, int]]:
    """Yields a dictionary, which has the counts of the processes together once the block has ended."""
    if not shutil.which("perf"):
        raise Failed("there is no `perf` on this machine: install it (on Debian: linux-perf), or leave out the load `counts`")
    command = ["perf", "stat", "-x", ",", "-e", ",".join(EVENTS), "-p", ",".join(map(str, pids))]
    counts: dict[str, int] = {}
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as perf:
        try:
            yield counts
        finally:
            perf.send_signal(signal.SIGINT)
        report = perf.communicate()[1]
    rows = [line.split(",") for line in report.splitlines()]
    counts |= {EVENTS[row[2]]: int(row[0]) for row in rows if row[0].isdigit() and row[2:] and row[2] in EVENTS}
    if not counts:
        raise Failed(f"perf counted nothing, which needs root: {report[-500:]}")
