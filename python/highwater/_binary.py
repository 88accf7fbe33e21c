"""Finds, starts and stops the `highwater` binary."""
import contextlib
import os
import pathlib
import shutil
import site
import subprocess
import sysconfig
from collections.abc import Iterator
from typing import IO

STOP_SECONDS = 30


class HighwaterError(Exception):
    """The binary is missing, or could not do what was asked."""


def find_binary() -> str:
    """Returns the path of $HIGHWATER_BINARY, or else of the binary that the wheel installed, or else of `highwater` on the PATH."""
    if named := os.environ.get("HIGHWATER_BINARY"):
        if found := shutil.which(named):
            return os.path.abspath(found)
        raise HighwaterError(f"HIGHWATER_BINARY is {named}, which is not an executable")
    scripts = sysconfig.get_path("scripts")
    if pathlib.Path(__file__).is_relative_to(site.getusersitepackages()):
        scripts = sysconfig.get_path("scripts", sysconfig.get_preferred_scheme("user"))
    if found := shutil.which("highwater", path=scripts) or shutil.which("highwater"):
        return os.path.abspath(found)
    raise HighwaterError(f"`highwater` is neither in {scripts} nor on the PATH: install the wheel, or set HIGHWATER_BINARY")


@contextlib.contextmanager
def running(
    arguments: list[str],
    stdout: int | IO[str],
    stderr: int | None = None,
    cwd: str | os.PathLike[str] | None = None,
    env: dict[str, str] | None = None,
) -> Iterator["subprocess.Popen[str]"]:
    """Starts the binary, and stops it when the block ends."""
    with subprocess.Popen([find_binary(), *arguments], stdin=subprocess.DEVNULL, stdout=stdout, stderr=stderr,
                          cwd=cwd, env=env, encoding="utf-8", errors="replace") as process:
        try:
            yield process
        finally:
            # SIGTERM lets the binary stop its own child processes and delete its data.
            process.terminate()
            try:
                process.communicate(timeout=STOP_SECONDS)
            except subprocess.TimeoutExpired:
                process.kill()
