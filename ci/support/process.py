"""What the system says of a running process."""
import pathlib
import re
import time


def cpu(pid: int) -> float:
    """Returns a process's CPU seconds. Its CPU clock counts nanoseconds, whereas /proc counts ticks of 10 ms."""
    # The id that clock_getcpuclockid(3) returns on Linux.
    return time.clock_gettime(~pid << 3 | 2)


def memory_mb(pid, kind="VmRSS"):
    """Memory of a process, in MB: all that is resident, or with `RssAnon` only its own, without pages of files."""
    status = pathlib.Path(f"/proc/{pid}/status").read_text()
    return int(re.search(rf"^{kind}:\s+(\d+) kB", status, re.M)[1]) / 1024
