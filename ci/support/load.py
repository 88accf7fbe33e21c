"""Fixed loads on a broker, and what they cost it. Brokers are told apart by cost, not by speed alone: on few cores the
clients saturate first. CPU is user and system time of the broker's process."""
import concurrent.futures
import re
import statistics
import struct
import subprocess
import time
import uuid

from support.kafka import java
from support.node import HOST, eventually
from support.process import cpu, memory_mb
from support.run import Failed
from support.wire import batch, connect, produce, produced, reply, request

GIB = 1 << 30
TOOLS = "4.3.1"
# Over which transactional ids are begun.
CONNECTIONS = 50
# A partition is not known yet, or nobody leads it.
NO_LEADER = (3, 5, 6)
# Their coordinator reads its log, or is not there yet, or has something to end.
NOT_YET = (14, 15, 16, 51)


def perf(main, *arguments, pattern):
    """Runs one of Kafka's own load generators; returns what the pattern finds in its last words."""
    command = java(TOOLS, f"org.apache.kafka.tools.{main}", *arguments, heap="1g", collector="Parallel")
    done = subprocess.run(command, capture_output=True, text=True, timeout=600, stdin=subprocess.DEVNULL)
    found = re.findall(pattern, done.stdout, re.M)
    if done.returncode or not found:
        raise Failed(f"{main} failed with exit code {done.returncode}\n{done.stdout[-1000:]}{done.stderr[-1000:]}")
    return float(found[-1])


class Load:
    """One broker under load: its address, its process, and the figures so far."""

    def __init__(self, label, port, pid, scale):
        self.label, self.port, self.pid, self.scale, self.figures = label, port, pid, scale, {}
        self.address = f"{HOST}:{port}"
        self.filled = None

    def add(self, name, value):
        self.figures.setdefault(name, []).append(value)

    def forget(self):
        """What was measured of work so far does not count: the broker was cold."""
        self.figures = {name: values for name, values in self.figures.items() if name.startswith(("start", "idle"))}

    def medians(self):
        return {name: statistics.median(values) for name, values in self.figures.items()}

    def admin(self):
        from confluent_kafka.admin import AdminClient
        return AdminClient({"bootstrap.servers": self.address, "log_level": 0})

    def topic(self, partitions):
        from confluent_kafka.admin import NewTopic
        name, client = f"bench-{uuid.uuid4().hex[:8]}", self.admin()
        client.create_topics([NewTopic(name, partitions, 1)])[name].result(60)
        return name

    def drop(self, topic):
        """Its pages are used again: those that a machine touches for the first time may cost more than all the rest."""
        client = self.admin()
        client.delete_topics([topic])[topic].result(60)
        # Giving the pages back is work, too, and none of the next load's: it ends a while after the answer. A Kafka is never quite idle.
        busy = True
        while busy:
            before, began = cpu(self.pid), time.monotonic()
            time.sleep(0.3)
            busy = cpu(self.pid) - before > 0.2 * (time.monotonic() - began)

    def idle(self):
        before, began = cpu(self.pid), time.monotonic()
        # Doing nothing for a while is what is measured.
        time.sleep(5)
        self.add("idle RSS MB", memory_mb(self.pid))
        self.add("idle CPU %", 100 * (cpu(self.pid) - before) / (time.monotonic() - began))

    def fill(self, name, size, count):
        topic, before = self.topic(4), cpu(self.pid)
        rate = perf("ProducerPerformance", "--topic", topic, "--num-records", count, "--record-size", size, "--throughput", -1,
                    "--producer-props", f"bootstrap.servers={self.address}", "acks=all", "linger.ms=20", "batch.size=1000000",
                    "max.request.size=1048576", "buffer.memory=134217728", pattern=r"records sent, ([\d.]+) records/sec")
        self.add(f"{name} records/s", rate)
        self.add(f"{name} CPU s/GiB", (cpu(self.pid) - before) / (size * count / GIB))
        return topic

    def produce(self):
        if self.filled:
            self.drop(self.filled)
        self.filled = self.fill("produce", 1024, int(500_000 * self.scale))

    def small(self):
        self.drop(self.fill("small", 100, int(2_000_000 * self.scale)))

    def consume(self):
        # The last column is the rate without the time that joining a group takes.
        count, before = int(500_000 * self.scale), cpu(self.pid)
        rate = perf("ConsumerPerformance", "--bootstrap-server", self.address, "--topic", self.filled, "--num-records", count,
                    "--timeout", 60_000, pattern=r"^\d{4}-.*, ([\d.]+)$")
        self.add("consume records/s", rate)
        self.add("consume CPU s/GiB", (cpu(self.pid) - before) / (1024 * count / GIB))
        self.add("loaded RSS MB", memory_mb(self.pid))

    def single(self):
        """One record a request, one request at a time."""
        topic, count = self.topic(1), int(5000 * self.scale)
        with connect(self, 60) as s:
            def one(n):
                s.sendall(produce(topic, 0, batch(b"x" * 100), n))
                correlation, error, _ = produced(reply(s), topic)
                if error not in (0, *NO_LEADER) or correlation != n:
                    raise Failed(f"{self.label}: a produce was answered with error {error}")
                return not error

            # A Kafka says that the topic is there before it leads it.
            eventually("a new partition has a leader", lambda: one(0))
            before, began = cpu(self.pid), time.monotonic()
            for n in range(count):
                if not one(n):
                    raise Failed(f"{self.label}: a partition has lost its leader")
            seconds = time.monotonic() - began
        self.add("single requests/s", count / seconds)
        self.add("single CPU us/request", (cpu(self.pid) - before) / count * 1e6)

    def transactions(self):
        """Of one record, and of a hundred: what a client waits for is the commit."""
        self.transact("txn of 1", 1, int(1000 * self.scale))
        self.transact("txn of 100", 100, int(300 * self.scale))

    def transact(self, name, records, count):
        from confluent_kafka import Producer
        topic, waits = self.topic(4), []
        writer = Producer({"bootstrap.servers": self.address, "transactional.id": topic, "linger.ms": 0, "log_level": 0})
        writer.init_transactions(60)
        before, began = cpu(self.pid), time.monotonic()
        for _ in range(count):
            writer.begin_transaction()
            for n in range(records):
                writer.produce(topic, b"x" * 100, partition=n % 4)
            written = time.monotonic()
            writer.commit_transaction(60)
            waits.append((time.monotonic() - written) * 1e3)
        self.add(f"{name} commits/s", count / (time.monotonic() - began))
        self.add(f"{name} commit ms", statistics.median(waits))
        self.add(f"{name} CPU us/commit", (cpu(self.pid) - before) / count * 1e6)
        self.drop(topic)

    def ids(self):
        """What it costs to know many transactional ids that do nothing. They are asked for over connections side by side."""
        from confluent_kafka import Producer
        # Whoever asks first has the topic of transactions created.
        Producer({"bootstrap.servers": self.address, "transactional.id": "first", "log_level": 0}).init_transactions(60)
        count, before = int(100_000 * self.scale), memory_mb(self.pid)
        with concurrent.futures.ThreadPoolExecutor(CONNECTIONS) as pool:
            list(pool.map(self.begin_ids, range(CONNECTIONS), [count // CONNECTIONS] * CONNECTIONS))
        self.add("idle ids RSS MB", memory_mb(self.pid) - before)
        used, began = cpu(self.pid), time.monotonic()
        time.sleep(5)
        self.add("idle ids CPU %", 100 * (cpu(self.pid) - used) / (time.monotonic() - began))

    def begin_ids(self, connection, count):
        with connect(self, 60) as s:
            for n in range(count):
                while error := self.begin_id(s, f"idle-{connection}-{n}"):
                    if error not in NOT_YET:
                        raise Failed(f"{self.label}: a transactional id was refused with error {error}")
                    time.sleep(0.1)

    def begin_id(self, s, name):
        s.sendall(request(22, 0, struct.pack(">h", len(name)) + name.encode() + struct.pack(">i", 60_000)))
        error, = struct.unpack(">h", reply(s)[8:10])
        return error
