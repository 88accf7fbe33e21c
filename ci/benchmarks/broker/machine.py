"""The machine under the benchmark: its hardware, its file system, its steal time and its disk floor."""
import os
import pathlib
import platform
import re
import subprocess
import time


def file_system(directory: pathlib.Path) -> str:
    """Describes the file system and the settings that decide what an fsync costs."""
    command = ["findmnt", "-n", "-o", "FSTYPE,OPTIONS,MAJ:MIN", "-T", str(directory)]
    kind, options, number = subprocess.run(command, capture_output=True, text=True, check=True).stdout.split()[-3:]
    device = pathlib.Path("/sys/dev/block", number).resolve()
    facts = [option for option in options.split(",") if option.partition("=")[0] in ("discard", "nobarrier", "data", "commit")]
    if kind == "ext4":
        facts.append("with a journal" if any(pathlib.Path("/proc/fs/jbd2").glob(f"{device.name}-*")) else "without a journal")
    # A partition's queue is that of its disk.
    for queue in (path / "queue" for path in (device, device.parent) if (path / "queue/fua").exists()):
        facts += [f"{(queue / 'write_cache').read_text().strip()} cache", "FUA" if int((queue / "fua").read_text()) else "no FUA"]
    facts.append(f"dirty pages expire after {int(pathlib.Path('/proc/sys/vm/dirty_expire_centisecs').read_text()) // 100} s")
    return f"{kind} ({', '.join(facts)})"


def hardware(directory: pathlib.Path) -> dict[str, str | int]:
    model = re.search(r"^model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text(), re.M)
    return {
        "cpu": model[1] if model else platform.machine(),
        "cores": len(os.sched_getaffinity(0)),
        "memory_gib": round(os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30),
        "file_system": file_system(directory),
        "kernel": platform.release(),
    }


def cpu_ticks() -> tuple[int, int]:
    """Returns the clock ticks since boot in which the hypervisor withheld a CPU that had work (steal time), and all ticks."""
    ticks = [int(field) for field in pathlib.Path("/proc/stat").read_text().split()[1:9]]
    return ticks[7], sum(ticks)


def fdatasync_latencies(directory: pathlib.Path, overwrites: bool, count: int = 500) -> list[float]:
    """Returns the sorted microseconds that each of `count` writes of 4 KiB takes with its fdatasync. They append, or overwrite."""
    path, waits, block = directory / "fdatasync", [], bytes(4096)
    with open(path, "wb", buffering=0) as file:
        for _ in range(count if overwrites else 0):
            file.write(block)
        os.fsync(file)
        file.seek(0)
        for _ in range(count):
            began = time.perf_counter()
            file.write(block)
            os.fdatasync(file)
            waits.append((time.perf_counter() - began) * 1e6)
    path.unlink()
    return sorted(waits)
