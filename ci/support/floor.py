"""The least that a broker can cost on this machine, in CPU seconds per GiB received: to be stated beside a benchmark."""
import pathlib
import subprocess

from support.run import Failed

SOURCE = pathlib.Path(__file__).with_name("floor.c")
# The batch size of the loads with which the floor is compared.
CHUNK = 1_000_000
MIB = 1024


class Floor:
    """Receives a stream, checks its CRC and appends it to a file, synced chunk by chunk or left to the operating system."""

    def __init__(self, folder):
        self.binary, self.data = pathlib.Path(folder, "floor"), pathlib.Path(folder, "floor.data")
        built = subprocess.run(["cc", "-O2", "-msse4.2", "-o", self.binary, SOURCE], capture_output=True, text=True)
        if built.returncode:
            raise Failed(f"the floor needs a C compiler and SSE 4.2\n{built.stderr[-1000:]}")

    def measure(self, policy, mib=MIB):
        """Returns the CPU seconds per GiB under the flush policy `sync` or `os`."""
        command = [self.binary, str(CHUNK), str(mib), self.data, *(["sync"] if policy == "sync" else [])]
        cost = float(subprocess.run(command, capture_output=True, text=True, check=True).stdout)
        # The writeback of its dirty pages would slow the next broker's fsyncs.
        self.data.unlink()
        return cost
