"""A third party's server on loopback."""
import contextlib
import os
import pathlib
import signal
import subprocess
from collections.abc import Callable, Mapping, Sequence

from support.node import HOST, eventually, steady_port
from support.run import Failed


class Server:
    """It keeps its port and its directory across restarts."""

    process: subprocess.Popen[bytes]

    def __init__(self, directory: pathlib.Path) -> None:
        directory.mkdir(parents=True)
        self.directory, self.log, self.port = directory, directory / "log", steady_port()
        self.address = f"{HOST}:{self.port}"

    def launch(self, command: Sequence[object], variables: Mapping[str, str], probe: Callable[[], object]) -> None:
        """Starts the server with no other variables than these, and waits until `probe` raises no error."""
        name = type(self).__name__
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(list(map(str, command)), env={"HOME": str(self.directory), **variables}, cwd=self.directory,
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

        def is_ready() -> bool:
            if self.process.poll() is not None:
                raise Failed(f"{name} exited:\n{self.log.read_text()[-2000:]}")
            with contextlib.suppress(OSError, Failed):
                probe()
                return True
            return False

        eventually(f"{name} is ready", is_ready, 300, 0.1)

    def send_signal(self, number: int) -> None:
        """Also reaches a server that a script has started."""
        if self.process.poll() is None:
            os.killpg(self.process.pid, number)

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait(120)

    def kill(self) -> None:
        if hasattr(self, "process"):
            self.send_signal(signal.SIGKILL)
            self.process.wait()
