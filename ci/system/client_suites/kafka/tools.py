"""Kafka's command line tools and system-test programs, as a scenario uses them."""
import base64
import os
import pathlib
import re
import select
import shutil
import subprocess
import tempfile
import time
import uuid

from support.kafka import ELSEWHERE, TOOLS, java

from system.client_suites.job import end
from system.client_suites.kafka import compiled

VERSION = "4.3.1"
# Part of every name that a scenario makes up, so that none meets what another run left.
RUN = uuid.uuid4().hex[:6]
SCENARIOS = {}


class Fault(Exception):
    """What a scenario found wrong."""


def scenario(name, limit=60):
    """Declares a scenario, which may take so many seconds."""
    def add(body):
        SCENARIOS[name] = (limit, body)
        return body
    return add


def need(condition, message):
    if not condition:
        raise Fault(message)


class Host:
    """One JVM that runs tools one after another: a JVM's start costs more than most tools."""

    def __init__(self):
        self.process = None

    def run(self, main, arguments, stdin, seconds):
        if self.process is None or self.process.poll() is not None:
            self.process = subprocess.Popen(java(VERSION, "ToolHost", heap="512m", folder=compiled(VERSION, "ToolHost.java")), stdin=subprocess.PIPE,
                                            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, start_new_session=True)
        line = " ".join(base64.b64encode(word.encode()).decode() for word in (main, stdin, *map(str, arguments)))
        self.process.stdin.write(line.encode() + b"\n")
        self.process.stdin.flush()
        until, answer = time.monotonic() + seconds, b""
        while not answer.endswith(b"\n"):
            if not select.select([self.process.stdout], [], [], max(0, until - time.monotonic()))[0]:
                self.close()
                raise Fault(f"{main} did not end in time")
            part = os.read(self.process.stdout.fileno(), 1 << 16)
            need(part, f"{main} ended the JVM")
            answer += part
        code, out, err = answer.split(b" ")
        return Result(int(code), base64.b64decode(out).decode(errors="replace"), base64.b64decode(err).decode(errors="replace"))

    def close(self):
        if self.process:
            end(self.process)


class Result:
    """How a tool ended, and what it said."""

    def __init__(self, code, out, err=""):
        self.code, self.out, self.all = code, out, err + out
        self.lines = [line for line in out.splitlines() if line.strip()]

    def demand(self, what, code):
        """Fails unless it ended with this exit code (none: any)."""
        if code is not None and self.code != code:
            why = re.search(r".*(?:Exception|rror).*", self.all) or re.search(r"\S.*", self.all)
            raise Fault(f"{what} ended with {self.code}, not {code}: {why[0].strip() if why else ''}")
        return self


class Context:
    """What a scenario works with: names of its own, tools that have the time that is left, and programs that end with it."""

    def __init__(self, name, address, host, limit):
        self.name, self.address, self.host, self.until_then = name, address, host, time.monotonic() + limit
        self.count, self.running, self.folder = 0, [], pathlib.Path(tempfile.mkdtemp(prefix="highwater-tools-"))

    def left(self):
        left = self.until_then - time.monotonic()
        need(left > 0, "not done in time")
        return left

    def unique(self, word="t"):
        self.count += 1
        return f"{self.name}-{word}{self.count}-{RUN}"

    def file(self, text):
        file = self.folder / self.unique("f")
        file.write_text(text)
        return file

    def tool(self, name, *arguments, stdin="", code=0, bootstrap="--bootstrap-server"):
        """Runs a tool to its end."""
        arguments = ([bootstrap, self.address] if bootstrap else []) + list(arguments)
        return self.host.run(main(name), arguments, stdin, self.left()).demand(name, code)

    def start(self, name, *arguments, bootstrap="--bootstrap-server", **how):
        """Starts a program in a JVM of its own; what it says goes to its `log`."""
        arguments = ([bootstrap, self.address] if bootstrap else []) + list(arguments)
        log = self.file("")
        with open(log, "wb") as out:
            process = subprocess.Popen(java(VERSION, main(name), *arguments, **how), stdin=subprocess.DEVNULL, stdout=out, stderr=out,
                                       start_new_session=True)
        process.log = log
        self.running.append(process)
        return process

    def finish(self, process, code=0):
        try:
            ended = process.wait(self.left())
        except subprocess.TimeoutExpired:
            raise Fault("a program did not end in time") from None
        return Result(ended, process.log.read_text(errors="replace")).demand("a program", code)

    def program(self, name, *arguments):
        return self.finish(self.start(name, *arguments))

    def until(self, what, probe, every=0.3):
        """Asks until `probe` gives something true, and returns it."""
        while not (found := probe()):
            need(time.monotonic() < self.until_then, f"never came: {what}")
            time.sleep(every)
        return found

    def close(self):
        for process in self.running:
            end(process)
        shutil.rmtree(self.folder)


def main(name):
    """The class of a tool, or one that is named in full."""
    if name not in TOOLS:
        return name
    return ELSEWHERE.get((VERSION, name), f"org.apache.kafka.{TOOLS[name]}")
