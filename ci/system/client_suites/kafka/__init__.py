"""Scenarios over Kafka's own jars: its command line tools, and its Java clients."""
import dataclasses
import hashlib
import pathlib
import subprocess
import sys

from support.cache import CACHE, locked
from support.kafka import classpath, java
from support.run import Failed

from system.client_suites.job import Job

HERE = pathlib.Path(__file__).parent


def compiled(version, pattern, more=None):
    """The folder with the classes of these Java files, compiled once against that release, and against more jars."""
    sources = sorted(HERE.glob(pattern))
    name = hashlib.sha256(b"".join(file.read_bytes() for file in sources)).hexdigest()[:12]
    folder, jars = CACHE / f"scenarios-{version}-{name}", ":".join(filter(None, [classpath(version), more]))
    with locked():
        if not (folder / "ready").exists():
            done = subprocess.run(["javac", "-nowarn", "-proc:none", "-XDignore.symbol.file", "-cp", jars, "-d", folder, *sources],
                                  capture_output=True, text=True)
            if done.returncode:
                raise Failed(f"the scenarios do not compile against Kafka {version}\n{done.stderr[-2000:]}")
            (folder / "ready").touch()
    return folder


def read(text, _):
    """A line for each scenario: its name, a tab, and why it failed if it did."""
    return dict(line.split("\t", 1) for line in text.splitlines() if "\t" in line)


def tools(address, tests):
    names = [test.name for test in tests]
    # Now, for a scenario's time is short.
    compiled("4.3.1", "ToolHost.java")
    return [Job(names, [sys.executable, "-m", "system.client_suites.kafka", address, *names], read, seconds=900,
                env={"PYTHONPATH": str(HERE.parent.parent.parent), "PYTHONUNBUFFERED": "1"})]


def streams(address, tests):
    """Some programs have topics with names of their own, and keep all cores busy: they run alone."""
    fixed = [test for test in tests if test.name.startswith(("smoke", "broker-compat", "close-", "relational"))]
    rest = [test for test in tests if test not in fixed]
    jobs = [dataclasses.replace(tools(address, [test])[0], alone=True) for test in fixed]
    return jobs + (tools(address, rest) if rest else [])


def clients(version, address, tests):
    names = [test.name for test in tests]
    command = java(version, "Api", address, *names, heap="768m", folder=compiled(version, "*Api.java"))
    return [Job(names, command, read, seconds=900)]
