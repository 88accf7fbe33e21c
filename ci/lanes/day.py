"""A day in an hour: what a node takes must not grow while it works: day [--minutes N] [--rate RECORDS].

One node keeps 1 GB of a topic to which 20,000 records a second are written, and the latest record of each key of another. A group reads all
of it; each second a new producer and a new group come by and are never seen again. What the node takes is compared early, once old data has begun to go, and at the end: memory,
descriptors, room on the disk, and the time of a restart. In between it runs on. Not part of the test command.
"""
import argparse
import os
import pathlib
import statistics
import tempfile
import threading
import time

from support import cargo
from support.cache import inside
from support.checked import create
from support.node import Node, eventually, steady_port
from support.process import memory_mb
from support.run import Failed, lane, say

PARTITIONS = 4
RECORD = b"x" * 240
KEPT = 1 << 30
KEYS = 20_000
# In a day a group that is gone and a producer that is idle are forgotten many times.
SETTINGS = {"log.retention.check.interval.ms": 5000, "log.cleaner.backoff.ms": 5000, "offsets.topic.segment.bytes": 1 << 20,
            "offsets.topic.num.partitions": 4, "offsets.retention.minutes": 1, "offsets.retention.check.interval.ms": 10_000,
            "producer.id.expiration.ms": 60_000, "group.initial.rebalance.delay.ms": 0}
# How much more there may be at the end than early on: as a part, and in the unit of the figure.
ALLOWED = {"rss_mb": (0.15, 4), "descriptors": (0.1, 8), "disk_mb": (0.1, 64), "restart_s": (0.5, 0.3)}
SAMPLES = 100
# The samples before which the node is restarted, and those that are compared: the first third fills the disk.
RESTARTS = (35, 36, 37, 97, 98, 99)
EARLY, LATE = range(45, 60), range(82, 97)


class Crowd:
    """Everybody who uses the node, each in a thread; what fails is kept."""

    def __init__(self, node, rate):
        self.node, self.rate, self.over, self.errors = node, rate, threading.Event(), []
        self.common = {"bootstrap.servers": node.address, "log_level": 0, "reconnect.backoff.max.ms": 200}
        self.acked, self.read, self.again, self.passed_by = 0, 0, 0, 0
        self.latest, self.written = {}, threading.Event()
        self.threads = [threading.Thread(target=self.go_on, args=(work,), daemon=True)
                        for work in (self.write, self.write_keys, self.read_all, self.pass_by)]

    def start(self):
        for thread in self.threads:
            thread.start()

    def stop(self):
        self.over.set()
        for thread in self.threads:
            thread.join()

    def go_on(self, work):
        try:
            work()
        except Exception as error:
            self.errors.append(f"{work.__name__}: {error!r}")

    def producer(self, **more):
        from confluent_kafka import Producer
        return Producer(self.common | {"enable.idempotence": True, "linger.ms": 20, "message.timeout.ms": 120_000,
                                       "queue.buffering.max.messages": 2_000_000} | more)

    def taken(self, error, _message):
        if error:
            self.errors.append(f"a record was not taken: {error}")
        else:
            self.acked += 1

    def paced(self, rate):
        """How many are due now, again and again until all is over."""
        began, sent = time.monotonic(), 0
        while not self.over.is_set():
            due = int((time.monotonic() - began) * rate) - sent
            yield due
            sent += due
            self.over.wait(0.02)

    def write(self):
        client = self.producer()
        for due in self.paced(self.rate):
            for _ in range(due):
                client.produce("stream", RECORD, on_delivery=self.taken)
            client.poll(0)
        self.end(client)
        self.written.set()

    def write_keys(self):
        client, number = self.producer(), 0

        def kept(error, message):
            if error:
                self.errors.append(f"a record with a key was not taken: {error}")
            else:
                self.latest[message.key()] = max(self.latest.get(message.key(), 0), int(message.value()))

        for due in self.paced(self.rate / 20):
            for _ in range(due):
                number += 1
                client.produce("table", str(number).ljust(200), str(number * 7919 % KEYS), on_delivery=kept)
            client.poll(0)
        self.end(client)

    def end(self, client):
        if left := client.flush(120):
            self.errors.append(f"{left} records without an answer")

    def read_all(self):
        """Reads each offset in its turn, to the last, and commits."""
        from confluent_kafka import Consumer
        client = Consumer(self.common | {"group.id": "readers", "auto.offset.reset": "earliest"})
        client.subscribe(["stream"])
        following = {}
        while not self.written.is_set() or self.read < self.acked:
            for message in client.consume(10_000, 0.5):
                if message.error():
                    continue
                partition, offset = message.partition(), message.offset()
                expected = following.get(partition, 0)
                if offset > expected:
                    self.errors.append(f"partition {partition}: {offset} was read after {expected - 1}")
                self.read += offset >= expected
                self.again += offset < expected
                following[partition] = max(expected, offset + 1)
            if self.errors:
                break
        client.close()

    def pass_by(self):
        from confluent_kafka import Consumer, TopicPartition
        while not self.over.wait(1):
            client = self.producer()
            client.produce("visits", b"hello")
            self.end(client)
            reader = Consumer(self.common | {"group.id": f"visitor-{self.passed_by}"})
            reader.commit(offsets=[TopicPartition("visits", 0, self.passed_by)], asynchronous=False)
            reader.close()
            self.passed_by += 1


def disk_mb(folder):
    """What the files take; one may go while they are counted."""
    size = 0
    for at, _, names in os.walk(folder):
        for name in names:
            try:
                size += os.stat(pathlib.Path(at, name)).st_blocks * 512
            except FileNotFoundError:
                pass
    return size / (1 << 20)


def sample(node):
    pid = node.process.pid
    return {"rss_mb": memory_mb(pid, "RssAnon"), "descriptors": len(os.listdir(f"/proc/{pid}/fd")), "disk_mb": disk_mb(node.data)}


def restart(node):
    node.stop(60)
    began = time.monotonic()
    node.start()
    return {"restart_s": time.monotonic() - began}


def judge_table(node, latest):
    """Demands that the latest record of each key is there; returns how many records are."""
    from confluent_kafka import Consumer, TopicPartition
    client, there, count = Consumer({"bootstrap.servers": node.address, "group.id": "judge", "log_level": 0}), {}, 0
    parts = [TopicPartition("table", n, 0) for n in range(PARTITIONS)]
    ends = {part.partition: client.get_watermark_offsets(part, timeout=30)[1] for part in parts}
    client.assign(parts)

    def at_the_end():
        nonlocal count
        for message in client.consume(10_000, 0.2):
            if not message.error():
                there[message.key()], count = int(message.value()), count + 1
        return all(part.offset >= ends[part.partition] for part in client.position(parts))

    eventually("the compacted topic is read to its end", at_the_end, 120)
    client.close()
    lost = sum(there.get(key, 0) < number for key, number in latest.items())
    if lost:
        raise Failed(f"of {lost} keys the latest record is gone")
    return count


def day(given):
    # What is measured is the build that people run.
    binary = cargo.release("highwater")
    seconds, samples = given.minutes * 60, []
    with tempfile.TemporaryDirectory(prefix="highwater-day-") as folder:
        node = Node(binary, pathlib.Path(folder, "node"), steady_port(), settings=SETTINGS).start()
        create(node, "stream", PARTITIONS, segment_bytes=32 << 20, retention_bytes=KEPT // PARTITIONS)
        create(node, "table", PARTITIONS, cleanup_policy="compact", segment_bytes=4 << 20)
        create(node, "visits", 1)
        crowd = Crowd(node, given.rate)
        crowd.start()
        try:
            for number in range(SAMPLES):
                if crowd.over.wait(seconds / SAMPLES) or crowd.errors:
                    break
                samples.append((restart(node) if number in RESTARTS else {}) | sample(node))
                if number % 5 == 4:
                    told = ", ".join(f"{name} {value:.2f}" for name, value in samples[-1].items())
                    say(f"  {(number + 1) * given.minutes / SAMPLES:.0f} min: {crowd.acked} records; {told}")
            crowd.stop()
            if crowd.errors:
                raise Failed(f"{len(crowd.errors)} errors, such as {crowd.errors[:3]}; the node's log ends with\n{node.said()[-2000:]}")
            kept = judge_table(node, crowd.latest)
        finally:
            crowd.over.set()
            if node.is_up():
                node.stop(60)
        node.close()
    figures = {"acked": crowd.acked, "per_s": int(crowd.acked / seconds), "read": crowd.read, "read_again": crowd.again,
               "passed_by": crowd.passed_by, "keys": len(crowd.latest), "records_of_keys": kept}
    return figures | grown(samples, figures)


def grown(samples, figures):
    """Figures early and late, if they are about the same."""
    told, more = {}, []
    for name, (part, unit) in ALLOWED.items():
        if name == "restart_s":
            values = [one[name] for one in samples if name in one]
            early, late = values[:len(values) // 2], values[len(values) // 2:]
        else:
            early, late = ([samples[number][name] for number in which] for which in (EARLY, LATE))
        early, late = statistics.median(early), statistics.median(late)
        told[name] = f"{early:.2f}/{late:.2f}"
        if late > early * (1 + part) + unit:
            more.append(name)
    if more:
        failed = Failed(f"{', '.join(more)}: there is more at the end than before")
        failed.figures = figures | told
        raise failed
    return told


if __name__ == "__main__":
    inside(pathlib.Path(__file__).resolve())
    parser = argparse.ArgumentParser(prog="ci/lane day", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=float, default=60)
    parser.add_argument("--rate", type=int, default=20_000, help="records a second")
    given = parser.parse_args()
    lane("day", lambda: day(given))
