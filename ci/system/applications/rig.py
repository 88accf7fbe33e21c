"""What the applications share: three nodes, a flow of numbered records, the kills, and the check of the result."""
import concurrent.futures
import contextlib
import dataclasses
import os
import pathlib
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Protocol

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic

from support import kafka
from support.cluster import Cluster
from support.node import eventually
from support.run import Failed, say, sh
from system.mirror.rig import read, require

PROGRAMS = pathlib.Path(__file__).resolve().parent / "programs"
# The release of Kafka Connect. Iceberg's sink 1.12.0 does not load in 4.4.0.
KAFKA = "4.3.1"
PARTITIONS = 6
# Covers the start of a JVM and a session timeout of 45 s on a busy machine.
TIMEOUT_S = 240


def classpath(application: str) -> str:
    """Returns the jars of an application's pom.xml."""
    return str(kafka.classpath(KAFKA, PROGRAMS / application / "pom.xml"))


def write_properties(path: pathlib.Path, settings: Mapping[str, object]) -> pathlib.Path:
    path.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
    return path


class Program:
    """A process of the application. All its incarnations write to one log file. `options` are those of `subprocess.Popen`."""

    process: subprocess.Popen[bytes]

    def __init__(self, log: pathlib.Path, command: Sequence[object], **options: Any) -> None:
        self.log, self.command = log, list(map(str, command))
        self.options: dict[str, Any] = {"stdin": subprocess.DEVNULL, "cwd": log.parent, **options}
        self.start()

    def start(self) -> None:
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(self.command, stdout=log, stderr=log, start_new_session=True, **self.options)

    def kill(self, number: int = signal.SIGKILL) -> None:
        if self.process.poll() is None:
            os.killpg(self.process.pid, number)
        self.process.wait()

    def output(self) -> str:
        return self.log.read_text(errors="replace")

    def require_running(self) -> None:
        if self.process.poll() is not None:
            raise Failed(f"{self.log.stem} exited with {self.process.returncode}:\n{self.output()[-3000:]}")


class Input(Protocol):
    def send(self, number: int) -> None: ...

    def flush(self) -> None: ...


class TopicInput:
    """Produces each number in the format of `template`, to the partitions in turn."""

    def __init__(self, address: str, topic: str, template: str) -> None:
        self.topic, self.template = topic, template
        self.producer = Producer({"bootstrap.servers": address, "enable.idempotence": True, "log_level": 0})

    def send(self, number: int) -> None:
        self.producer.produce(self.topic, self.template % number, str(number), partition=number % PARTITIONS, on_delivery=self.check)
        self.producer.poll(0)

    def check(self, error: object, _: object) -> None:
        require(error is None, f"an input record was not acknowledged: {error}")

    def flush(self) -> None:
        require(self.producer.flush(TIMEOUT_S) == 0, "some input records were not acknowledged")


class PipeInput:
    """Writes a line for each number to the stdin of a program."""

    def __init__(self, program: Program, template: str = "%d") -> None:
        assert program.process.stdin
        self.pipe, self.template = program.process.stdin, template

    def send(self, number: int) -> None:
        self.pipe.write(f"{self.template % number}\n".encode())
        self.flush()

    def flush(self) -> None:
        self.pipe.flush()


@dataclasses.dataclass
class Output:
    name: str
    # Returns every number that has arrived, with its repeats.
    read: Callable[[], list[int]]
    is_exactly_once: bool = False


class Rig(contextlib.ExitStack):
    """Starts the nodes, and ends them and all programs."""

    def __init__(self, binary: pathlib.Path, directory: pathlib.Path) -> None:
        super().__init__()
        self.directory = directory
        self.cluster = Cluster(binary, directory, min_insync_replicas=2, transaction_state_log_num_partitions=5)
        self.address: str = self.cluster.address
        self.programs: list[Program] = []
        self.figures: dict[str, object] = {}
        # The numbers below this one have been given to the application.
        self.sent = 0

    def __enter__(self) -> "Rig":
        with contextlib.ExitStack() as cleanup:
            cleanup.callback(self.cluster.kill)
            self.cluster.start()
            # Fails if a node has died or panicked.
            cleanup.callback(self.cluster.close)
            self.admin = AdminClient({"bootstrap.servers": self.address, "log_level": 0})
            self.push(cleanup.pop_all())
        return self

    def create_topics(self, *names: str, partitions: int = PARTITIONS, config: Mapping[str, str] | None = None) -> None:
        for created in self.admin.create_topics([NewTopic(name, partitions, 3, config=dict(config or {})) for name in names]).values():
            created.result(60)

    def values(self, topic: str) -> list[bytes]:
        """Returns the values of a topic's committed records."""
        return [record.value for record in read(self.address, topic)]

    def topic_input(self, topic: str, template: str = "%d") -> TopicInput:
        return TopicInput(self.address, topic, template)

    def topic_output(self, topic: str, parse: Callable[[bytes], int] = int, is_exactly_once: bool = False) -> Output:
        return Output(topic, lambda: list(map(parse, self.values(topic))), is_exactly_once)

    def spawn(self, name: str, command: Sequence[object], variables: Mapping[str, str] | None = None, **options: Any) -> Program:
        program = Program(self.directory / f"{name}.log", command, env={**os.environ, **(variables or {})}, **options)
        self.callback(program.kill)
        self.programs.append(program)
        return program

    def compile_java(self, source: pathlib.Path, jars: str) -> str:
        """Returns the class path with the compiled source."""
        classes, arguments = self.directory / "classes", self.directory / "javac-arguments"
        # In a file, because `sh` shows the command.
        arguments.write_text(f'-cp "{jars}"')
        sh(["javac", "-proc:none", "-parameters", f"@{arguments}", "-d", classes, source], quiet=True)
        return f"{classes}:{jars}"

    def java(self, name: str, jars: str, *arguments: object) -> Program:
        # An optimising compiler would take the cores from the nodes.
        options = ["-Xmx768m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", f"-Djava.io.tmpdir={self.directory}"]
        return self.spawn(name, ["java", *options, f"-Dlog4j2.configurationFile={PROGRAMS / 'log4j2.properties'}", "-cp", jars, *arguments])

    def wait(self, what: str, condition: Callable[[], object]) -> None:
        """Waits for a condition, and fails at once if a program has exited."""
        def holds() -> object:
            for program in self.programs:
                program.require_running()
            return condition()

        eventually(what, holds, TIMEOUT_S, pause=1)

    def await_delivery(self, outputs: Sequence[Output], count: int, when: str) -> None:
        """Waits until each output has all numbers below `count`."""
        began = time.monotonic()
        for output in outputs:
            missing = set(range(count))

            def is_complete(output: Output = output, missing: set[int] = missing) -> bool:
                missing.difference_update(output.read())
                return not missing

            try:
                self.wait(f"{output.name} is complete", is_complete)
            except AssertionError as error:
                raise Failed(f"{when}, {output.name} lacks {len(missing)} of {count} records: {sorted(missing)[:20]}") from error
        say(f"{when}: {count} records delivered, after {time.monotonic() - began:.0f} s")

    def has_full_isrs(self) -> bool:
        return all(len(partition.isrs) == 3 for topic in self.admin.list_topics(timeout=60).topics.values()
                   for partition in topic.partitions.values())

    def exercise(self, source: Input, outputs: Sequence[Output], crash: Callable[[], None] | None = None, per_second: int = 50) -> None:
        """Sends records without a pause, kills each node in turn, and then calls `crash`, which kills a process of the application.

        Every node is killed, because any of them may be the application's coordinator. Checks the outputs at the end.
        """
        stop = threading.Event()

        def feed() -> None:
            while not stop.wait(1 / per_second):
                source.send(self.sent)
                self.sent += 1
            source.flush()

        def await_flow(when: str) -> None:
            """Waits for records that have yet to be sent, so that they prove progress on every partition."""
            try:
                self.await_delivery(outputs, self.sent + 2 * PARTITIONS, when)
            finally:
                # An error of the input is the cause of any missing record.
                if feeding.done():
                    feeding.result()

        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            feeding = pool.submit(feed)
            try:
                await_flow("at the start")
                for number, node in self.cluster.nodes.items():
                    node.kill()
                    await_flow(f"with node {number} killed")
                    node.start()
                    self.wait("every ISR has three replicas", self.has_full_isrs)
                    await_flow(f"with node {number} restarted")
                if crash:
                    crash()
                    await_flow("after the application's kill")
            finally:
                stop.set()
            feeding.result()
        self.await_delivery(outputs, self.sent, "at the end")
        self.figures = {"records": self.sent, "repeats": sum(map(self.count_repeats, outputs))}

    def count_repeats(self, output: Output) -> int:
        """Checks the final contents of an output, and returns the number of repeats."""
        numbers = output.read()
        wrong = sorted(set(numbers) ^ set(range(self.sent)))
        require(not wrong, f"{output.name} has lost these records, or they were never sent: {wrong[:20]}")
        repeats = len(numbers) - self.sent
        say(f"{output.name}: {self.sent} records, {repeats} repeats")
        require(not (repeats and output.is_exactly_once), f"{output.name} must have each record once, and has {repeats} repeats")
        return repeats
