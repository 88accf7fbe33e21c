"""An exactly-once Kafka Streams application moves from three Kafka brokers to three Highwater nodes and back, amid kills."""
import collections
import concurrent.futures
import subprocess
import threading
import time
from collections.abc import Callable

from confluent_kafka import Producer

from support.cli import Cli
from support.node import eventually
from support.run import Failed, say
from system.mirror.rig import HERE, Record, Rig, classpath, kill, read, require


class Application:
    """Totals.java, its input, and a consumer of its output that keeps its own offsets."""

    def __init__(self, rig: Rig) -> None:
        subprocess.run(["javac", "-proc:none", "-cp", classpath(), "-d", rig.directory, HERE / "Totals.java"], check=True)
        self.rig = rig
        self.sent: collections.Counter[bytes] = collections.Counter()
        self.consumed: list[Record] = []

    def feed(self, address: str, stop: threading.Event) -> None:
        producer = Producer({"bootstrap.servers": address, "enable.idempotence": True, "linger.ms": 100, "log_level": 0})
        errors: list[object] = []
        while not stop.wait(0.05):
            value = b"key-%d" % (self.sent.total() % 7)
            producer.produce("input", value, str(self.sent.total()), on_delivery=lambda error, _: errors.append(error))
            self.sent[value] += 1
        require(producer.flush(120) == 0 and not any(errors), "some input was not acknowledged")

    def consume(self, address: str) -> int:
        self.consumed += read(address, "output", {record.partition: record.offset + 1 for record in self.consumed})
        return len(self.consumed)

    def await_output(self, address: str) -> None:
        wanted = self.sent.total() + 1
        eventually("the application processes new input", lambda: self.consume(address) >= wanted, 240, pause=1)

    def run(self, address: str, state: str, faults: Callable[[], None]) -> subprocess.Popen[bytes]:
        """Runs the application with input during the faults, and leaves it running without."""
        process = self.rig.java("streams", "-XX:TieredStopAtLevel=1", "Totals", address, self.rig.directory / state)
        stop = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            feeding = pool.submit(self.feed, address, stop)
            try:
                self.await_output(address)
                faults()
                self.await_output(address)
                # The consumer then moves from the middle of the log.
                time.sleep(2)
            finally:
                stop.set()
            feeding.result()
        return process

    def stop(self, process: subprocess.Popen[bytes], cli: Cli) -> None:
        """Stops the application, and leaves it some input for the other cluster."""
        process.terminate()
        process.wait(120)
        cli.run("produce input --timeout 60", b"key-0\n" * 10)
        self.sent[b"key-0"] += 10

    def check_results(self, address: str) -> int:
        """Requires exactly one result for each input, and returns their number."""
        eventually("all input is processed", lambda: self.consume(address) >= self.sent.total(), 120, pause=1)
        output = read(address, "output")
        for key, count in self.sent.items():
            found = [int(record.value) for record in output if record.key == key]
            require(found == list(range(1, count + 1)), f"{count} inputs of {key!r} have the results {found}")
        require(sorted(self.consumed) == output, "the consumer with its own offsets has missed or repeated records")
        return len(output)


def succeeds(cli: Cli, command: str) -> bool:
    try:
        cli.run(command)
    except Failed as refusal:
        say(str(refusal))
        require("first differs" not in str(refusal), "the logs differ")
        return False
    return True


def run(rig: Rig) -> dict[str, object]:
    application, brokers, cluster = Application(rig), rig.kafka(3), rig.highwater("highwater", 3)
    old, new = rig.cli(",".join(broker.address for broker in brokers)), rig.cli(cluster.address)
    link = f"--source {old.bootstrap}"
    for topic in "input", "output":
        eventually("Kafka has three brokers", lambda topic=topic: succeeds(old, f"topics create {topic} --partitions 2 --timeout 60"))

    def kill_in_turn(arguments: str, kills_kafka: bool) -> None:
        for broker, node in zip(brokers, cluster.nodes.values(), strict=True):
            say(f"mirror {arguments}: killing node {node.number}")
            copier = rig.copier(new, arguments)
            time.sleep(3)
            node.kill()
            if kills_kafka:
                kill(broker.process)
            application.await_output(old.bootstrap if kills_kafka else new.bootstrap)
            require(copier.poll() is None, "the copier has exited")
            kill(copier)
            node.start()
            if kills_kafka:
                broker.start(240)

    def on_the_way_there() -> None:
        kill_in_turn(f"run {link} --interval 1s", kills_kafka=True)
        for _ in range(2):
            rig.copier(new, f"run {link}")
        refused = new.json(f"mirror promote {link} --quiet-period 2s --timeout 60", exit_code=1)[0]
        require(any("still written to" in text for text in refused["obstacles"]), f"the promotion was refused with {refused}")

    application.stop(application.run(old.bootstrap, "state-1", on_the_way_there), old)
    eventually("the promotion", lambda: succeeds(new, f"mirror promote {link} --quiet-period 2s"), 120)
    new.run(f"mirror verify {link}")
    # An empty state directory has the store restored from the mirrored changelog.
    application.stop(application.run(new.bootstrap, "state-2", lambda: kill_in_turn(f"back {link}", kills_kafka=False)), new)
    eventually("the way back", lambda: succeeds(new, f"mirror back {link} --finish --quiet-period 2s"), 120)
    new.run(f"mirror verify {link}")
    require(read(old.bootstrap, "output") == read(new.bootstrap, "output"), "the output differs after the way back")
    # The first directory's checkpoint has offsets from before both moves.
    application.run(old.bootstrap, "state-1", lambda: None)
    return {"streams_results": application.check_results(old.bootstrap)}
