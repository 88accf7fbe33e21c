"""The copier's CPU time beside MirrorMaker 2, its memory with many partitions, and its speed from a distant source."""
import os
import statistics
import time

from confluent_kafka import Consumer, Producer, TopicPartition

from support.node import HOST, Node, eventually, steady_port
from support.process import cpu, memory_mb
from support.run import say
from system.mirror.proxy import Proxy
from system.mirror.rig import Rig, kill, require

MAX_CPU_RATIO, MAX_MEMORY_MB = 0.25, 128
MAX_TIME_RATIO, LATENCY_S, DISTANT_PARTITIONS = 1.5, 0.5, 24
RECORD_BYTES, PARTITIONS, ROUNDS = 1000, 6, 3

MIRROR_MAKER = """clusters=a,b
a.bootstrap.servers={source}
b.bootstrap.servers={destination}
a->b.enabled=true
a->b.topics=records
emit.heartbeats.enabled=false
replication.factor=1
offset.storage.partitions=1
"""
ITS_TOPICS = ("checkpoints.topic", "heartbeats.topic", "offset-syncs.topic", "offset.storage", "status.storage", "config.storage")


def write(address: str, topics: list[str], partitions: int, records: int) -> None:
    """Writes this many uncompressed records to each partition, in batches of the Java producer's default size."""
    producer = Producer({"bootstrap.servers": address, "enable.idempotence": True, "batch.size": 16384, "log_level": 0})
    value = os.urandom(RECORD_BYTES)
    for topic in topics:
        for index in range(partitions * records):
            producer.produce(topic, value, partition=index % partitions)
            while len(producer) > 50_000:
                producer.poll(0.05)
    require(producer.flush(600) == 0, "the source has not taken all records")


def compare_cpu(rig: Rig, scale: float) -> dict[str, object]:
    """Both copy the same records at once, from Kafka to one node with flush=sync. The first round warms the JVMs up."""
    source, cli = rig.kafka(1)[0].address, rig.cli(rig.highwater("highwater", 1, auto_create_topics_enable="false").address)
    rig.cli(source).run(f"topics create records --partitions {PARTITIONS} --timeout 60")
    settings = MIRROR_MAKER.format(source=source, destination=cli.bootstrap)
    (rig.directory / "mm2.properties").write_text(settings + "".join(f"{name}.replication.factor=1\n" for name in ITS_TOPICS))
    copiers = {"a.records": rig.java("mm2", "org.apache.kafka.connect.mirror.MirrorMaker", "mm2.properties"),
               "records": rig.copier(cli, f"run --source {source} --topics records")}
    eventually("both copies exist", lambda: set(copiers) <= set(cli.run("topics list").split()), 300, pause=1)
    watcher = Consumer({"bootstrap.servers": cli.bootstrap, "group.id": "unused", "log_level": 0})
    rig.callback(watcher.close)
    records = int(scale * 2**29 / RECORD_BYTES / PARTITIONS)
    gib = records * PARTITIONS * RECORD_BYTES / 2**30
    costs: dict[str, list[float]] = {topic: [] for topic in copiers}

    def has_copied(topic: str, end: int) -> bool:
        return all(watcher.get_watermark_offsets(TopicPartition(topic, index), 60)[1] >= end for index in range(PARTITIONS))

    for number in range(1, ROUNDS + 2):
        before = {topic: cpu(process.pid) for topic, process in copiers.items()}
        write(source, ["records"], PARTITIONS, records)
        for topic, process in copiers.items():
            eventually(f"{topic} is complete", lambda topic=topic, end=number * records: has_copied(topic, end), 900, pause=0.2)
            costs[topic].append((cpu(process.pid) - before[topic]) / gib)
            say(f"round {number}: {topic} took {costs[topic][-1]:.2f} CPU seconds per GiB")
    theirs, ours = (statistics.median(rounds[1:]) for rounds in costs.values())
    require(ours <= MAX_CPU_RATIO * theirs, f"the copier takes {ours:.2f} CPU seconds per GiB, and MirrorMaker 2 {theirs:.2f}")
    return {"cpu_s_per_gib": round(ours, 2), "mm2_cpu_s_per_gib": round(theirs, 2), "cpu_ratio": round(ours / theirs, 3)}


def measure_memory(rig: Rig, scale: float) -> dict[str, object]:
    """Copies a backlog in 5,000 partitions between two nodes, and again after a restart of the copier."""
    old, new = (rig.cli(rig.highwater(name, 1, flush="os").address) for name in ("old", "new"))
    topics, link, peak = [f"topic-{index}" for index in range(50)], f"--source {old.bootstrap}", 0.0
    for topic in topics:
        old.run(f"topics create {topic} --partitions 100 --timeout 60")
    for _ in range(2):
        write(old.bootstrap, topics, 100, max(1, int(100 * scale)))
        copier = rig.copier(new, f"run {link}")
        rig.catch_up(new, link, 900)
        peak = max(peak, memory_mb(copier.pid, "VmHWM"))
        copier.terminate()
        require(copier.wait(60) == 0, "the copier has failed")
    require(peak < MAX_MEMORY_MB, f"the copier has taken {peak:.0f} MB")
    return {"peak_mb_with_5000_partitions": round(peak)}


def compare_distant(rig: Rig, scale: float) -> dict[str, object]:
    """Times librdkafka's consumer and the copier in turns, each from its start, through a proxy that delays every response."""
    port = steady_port()
    proxy = rig.enter_context(Proxy(port))
    source = Node(rig.binary, rig.directory / "old", port, settings={"advertised.listeners": f"PLAINTEXT://{proxy.address}", "flush": "os"})
    source.start()
    rig.callback(source.kill)
    rig.cli(f"{HOST}:{port}").run(f"topics create records --partitions {DISTANT_PARTITIONS}")
    records = int(scale * 120e6 / RECORD_BYTES / DISTANT_PARTITIONS)
    write(proxy.address, ["records"], DISTANT_PARTITIONS, records)
    proxy.delay = LATENCY_S
    places = [TopicPartition("records", index, 0) for index in range(DISTANT_PARTITIONS)]

    def consume() -> float:
        began, left = time.monotonic(), records * len(places)
        consumer = Consumer({"bootstrap.servers": proxy.address, "group.id": "unused", "enable.auto.commit": False, "log_level": 0})
        rig.callback(consumer.close)
        consumer.assign(places)
        while left:
            read = consumer.consume(min(left, 1000), 60)
            require(read, "the consumer gets no records")
            left -= len(read)
        return time.monotonic() - began

    def mirror(name: str) -> float:
        cli = rig.cli(rig.highwater(name, 1).address)
        watcher = Consumer({"bootstrap.servers": cli.bootstrap, "group.id": "unused", "log_level": 0})
        rig.callback(watcher.close)
        began, copier = time.monotonic(), rig.copier(cli, f"run --source {proxy.address}")
        eventually("the mirror exists", lambda: "records" in watcher.list_topics(timeout=60).topics, 60, pause=0.1)
        eventually("the mirror is complete", lambda: all(watcher.get_watermark_offsets(place, 60)[1] == records for place in places),
                   600, pause=0.1)
        kill(copier)
        return time.monotonic() - began

    rounds = [(consume(), mirror(f"new-{number}")) for number in range(ROUNDS)]
    say("the consumer's and the copier's seconds: " + ", ".join(f"{theirs:.1f} and {ours:.1f}" for theirs, ours in rounds))
    theirs, ours = (statistics.median(times) for times in zip(*rounds, strict=True))
    require(ours <= MAX_TIME_RATIO * theirs, f"the copier takes {ours:.1f} s, and a consumer {theirs:.1f} s")
    return {"distant_s": round(ours, 1), "distant_consumer_s": round(theirs, 1), "distant_ratio": round(ours / theirs, 2)}
