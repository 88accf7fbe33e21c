"""Runs the librdkafka clients. Loads without a fixed rate use `rdkafka_performance`, because Python cannot saturate a broker."""
import contextlib
import functools
import json
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence

from support.cache import locked
from support.run import Failed, sh
from system.client_suites import librdkafka

# The package from which librdkafka is built has no `examples` directory, and this one does.
EXAMPLES = "node-rdkafka@3.6.1"
SOURCE = "package/deps/librdkafka/examples/rdkafka_performance.c"
TIMEOUT_SECONDS = 300


@functools.cache
def performance_tool() -> pathlib.Path:
    """Returns the path of `rdkafka_performance`, which is built on first use."""
    librdkafka.build()
    tool: pathlib.Path = librdkafka.HOME / "rdkafka_performance"
    library = librdkafka.HOME / "src"
    with locked("librdkafka.lock"):
        if not tool.exists():
            with tempfile.TemporaryDirectory() as directory:
                sh(["npm", "pack", EXAMPLES], quiet=True, cwd=directory)
                sh(["tar", "xzf", *pathlib.Path(directory).glob("*.tgz"), SOURCE], quiet=True, cwd=directory)
                sh(["cc", "-O2", f"-I{library}", SOURCE, "-o", tool, f"-L{library}", f"-Wl,-rpath,{library}", "-lrdkafka"],
                   quiet=True, cwd=directory)
    return tool


def run(command: Sequence[object], copies: int = 1, stop_after: float | None = None) -> list[str]:
    """Runs copies of a client concurrently and returns the stdout of each. After `stop_after` seconds they are asked to stop."""
    words = [str(word) for word in command]
    with contextlib.ExitStack() as stack:
        clients = []
        for _ in range(copies):
            # A client would block on a full pipe while another client is waited for.
            out, err = (stack.enter_context(tempfile.TemporaryFile("w+")) for _ in range(2))
            process = stack.enter_context(subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=out, stderr=err))
            stack.callback(process.kill)
            clients.append((process, out, err))
        deadline = time.monotonic() + (stop_after or TIMEOUT_SECONDS)
        for process, _, _ in clients:
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(max(0, deadline - time.monotonic()))
        late = [process for process, _, _ in clients if process.poll() is None]
        if late and not stop_after:
            raise Failed(f"`{' '.join(words)}` did not finish within {TIMEOUT_SECONDS} s")
        for process in late:
            process.send_signal(signal.SIGINT)
        outputs = []
        for process, out, err in clients:
            code = process.wait(TIMEOUT_SECONDS)
            out.seek(0)
            err.seek(0)
            outputs.append(out.read())
            # A producer that is stopped exits with 1, because it abandons its queue.
            if code and process not in late and not has_delivered_all(words, outputs[-1]):
                raise Failed(f"`{' '.join(words)}` failed with exit code {code}\n{outputs[-1][-1000:]}{err.read()[-1000:]}")
        return outputs


def has_delivered_all(words: list[str], output: str) -> bool:
    """Returns true if `rdkafka_performance` reports every record as delivered. It can miscount those it produced, and then exits with 1."""
    return "-c" in words and bool(re.search(rf" {words[words.index('-c') + 1]} delivered \(offset -?\d+, 0 failed\)", output))


def performance(address: str, topic: str, records: int, settings: Sequence[str], *mode: object) -> list[object]:
    """Returns a command line of `rdkafka_performance`."""
    options = [word for setting in settings for word in ("-X", setting)]
    return [performance_tool(), "-q", "-b", address, "-t", topic, "-c", records, *mode, *options]


def paced(address: str, topic: str, producers: int, rate: int, seconds: float, size: int) -> list[float]:
    """Produces `rate` records a second in total. Returns the sorted milliseconds until their acknowledgements."""
    each = rate // producers
    command = [sys.executable, pathlib.Path(__file__).with_name("paced.py"), address, topic, max(1, int(each * seconds)), each, size]
    return sorted(wait for output in run(command, producers) for wait in json.loads(output))
