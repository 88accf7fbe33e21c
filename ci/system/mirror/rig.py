"""Starts the clusters and programs of a step, and ends them all."""
import concurrent.futures
import contextlib
import pathlib
import shlex
import subprocess
from collections.abc import Sequence
from typing import Any, NamedTuple

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, TopicPartition

from support import kafka
from support.cli import Cli
from support.cluster import Cluster
from support.kafka.broker import Broker
from support.node import HOST, eventually, steady_port
from support.run import Failed

HERE = pathlib.Path(__file__).resolve().parent
KAFKA = "4.4.0"
# Of Kafka Streams and MirrorMaker 2.
LIBRARIES = "4.3.1"


class Record(NamedTuple):
    partition: int
    offset: int
    key: bytes
    value: bytes
    timestamp: object
    headers: object


def require(holds: object, what: str) -> None:
    if not holds:
        raise Failed(what)


def kill(process: Any) -> None:
    if process:
        process.kill()
        process.wait()


def classpath() -> str:
    return f"{kafka.classpath(LIBRARIES, HERE / 'pom.xml')}:{kafka.classpath(LIBRARIES)}"


def read(address: str, topic: str, positions: dict[int, int] | None = None) -> list[Record]:
    """Returns a topic's committed records, from these offsets on."""
    settings = {"bootstrap.servers": address, "group.id": "unused", "enable.auto.commit": False, "enable.partition.eof": True,
                "auto.offset.reset": "error", "check.crcs": True, "fetch.wait.max.ms": 50, "log_level": 0}
    records = []
    with contextlib.closing(Consumer(settings)) as consumer:
        left = set(consumer.list_topics(topic, 60).topics[topic].partitions)
        consumer.assign([TopicPartition(topic, index, (positions or {}).get(index, OFFSET_BEGINNING)) for index in left])
        while left:
            one = consumer.poll(120)
            require(one is not None, f"{topic} cannot be read to its end")
            if not one.error():
                records.append(Record(one.partition(), one.offset(), one.key(), one.value(), one.timestamp(), one.headers()))
            else:
                require(one.error().code() == KafkaError._PARTITION_EOF, f"{topic}: {one.error()}")
                left.discard(one.partition())
    return sorted(records)


def has_no_lag(cli: Cli, link: str) -> bool:
    return all(row["lag_records"] == 0 for row in cli.json(f"mirror status {link} --timeout 60")[0])


class Rig(contextlib.ExitStack):
    def __init__(self, binary: pathlib.Path, directory: pathlib.Path) -> None:
        super().__init__()
        self.binary, self.directory = binary, directory

    def cli(self, address: str) -> Cli:
        return Cli(self.binary, self.directory, address)

    def highwater(self, name: str, count: int, **settings: object) -> Cluster:
        cluster = Cluster(self.binary, self.directory / name, count, transaction_state_log_num_partitions=3, **settings)
        self.callback(cluster.kill)
        cluster.start()
        return cluster

    def kafka(self, count: int, name: str = "kafka") -> list[Broker]:
        ports = {node: (steady_port(), steady_port()) for node in range(1, count + 1)}
        shared: dict[str, Any] = {
            "controller.quorum.voters": ",".join(f"{node}@{HOST}:{port}" for node, (_, port) in ports.items()),
            **{f"{kind}.replication.factor": count for kind in ("default", "offsets.topic", "transaction.state.log")},
            "min.insync.replicas": min(count, 2), "transaction.state.log.min.isr": min(count, 2),
            "transaction.state.log.num.partitions": 3, "group.initial.rebalance.delay.ms": 0, "log.cleaner.backoff.ms": 1000,
        }

        def start(node: int) -> Broker:
            port, controller = ports[node]
            broker = Broker(KAFKA, self.directory / f"{name}-{node}", node=node, port=port, cluster=name.ljust(22, "A"),
                            listeners=f"PLAINTEXT://{HOST}:{port},CONTROLLER://{HOST}:{controller}", **shared)
            if count > 1:
                # Several JVMs that compile at once would starve the test.
                broker.options.append("-XX:TieredStopAtLevel=1")
            self.callback(lambda: kill(broker.process))
            broker.start(240)
            return broker

        with concurrent.futures.ThreadPoolExecutor() as pool:
            return list(pool.map(start, ports))

    def spawn(self, name: str, command: Sequence[object]) -> subprocess.Popen[bytes]:
        with open(self.directory / f"{name}.log", "ab") as log:
            process = subprocess.Popen(list(map(str, command)), cwd=self.directory, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.callback(kill, process)
        return process

    def java(self, name: str, *arguments: object) -> subprocess.Popen[bytes]:
        logging = [f"-Dlog4j2.configurationFile={kafka.HERE / 'log4j2.properties'}", f"-Dkafka.logs.dir={self.directory / name}"]
        return self.spawn(name, ["java", "-Xmx1g", *logging, "-cp", f"{classpath()}:{self.directory}", *arguments])

    def copier(self, cli: Cli, arguments: str) -> subprocess.Popen[bytes]:
        return self.spawn("copier", [self.binary, "mirror", *shlex.split(arguments), "-b", cli.bootstrap, "--timeout", "60"])

    def catch_up(self, cli: Cli, link: str, seconds: int = 120) -> None:
        eventually("the mirrors have no lag", lambda: has_no_lag(cli, link), seconds, pause=seconds / 120)
