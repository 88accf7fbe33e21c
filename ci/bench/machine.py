"""The machine under the benchmark: its hardware, its fdatasync latency and its page cache."""
import os
import pathlib
import platform
import re
import subprocess
import time


def hardware(directory: pathlib.Path) -> dict[str, str | int]:
    model = re.search(r"^model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text(), re.M)
    mount = subprocess.run(["df", "--output=fstype", directory], capture_output=True, text=True, check=True)
    return {
        "cpu": model[1] if model else platform.machine(),
        "cores": len(os.sched_getaffinity(0)),
        "memory_gib": round(os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30),
        "file_system": mount.stdout.split()[-1],
        "kernel": platform.release(),
    }


def fdatasync_latencies(directory: pathlib.Path, count: int = 200) -> list[float]:
    """Returns the sorted microseconds that fdatasync takes after each of `count` appends of 4 KiB."""
    path, waits = directory / "fdatasync", []
    with open(path, "wb", buffering=0) as file:
        for _ in range(count):
            file.write(bytes(4096))
            began = time.perf_counter()
            os.fdatasync(file)
            waits.append((time.perf_counter() - began) * 1e6)
    path.unlink()
    return sorted(waits)


def recycle_pages(directory: pathlib.Path, size: int) -> None:
    """Writes and removes a file, so that the next `size` bytes of page cache come from recently used pages.

    On a virtual machine the first touch of a page can cost more than all of a broker's work. A long-running broker does not pay that.
    """
    path, block = directory / "pages", bytes(1 << 20)
    with open(path, "wb") as file:
        for _ in range(size * 5 // 4 >> 20):
            file.write(block)
    path.unlink()
