"""The machine under the benchmark: its hardware, its steal time and its fdatasync latency."""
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


def cpu_ticks() -> tuple[int, int]:
    """Returns the clock ticks since boot in which the hypervisor withheld a CPU that had work (steal time), and all ticks."""
    ticks = [int(field) for field in pathlib.Path("/proc/stat").read_text().split()[1:9]]
    return ticks[7], sum(ticks)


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
