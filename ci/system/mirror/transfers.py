"""Backups beside six transactional producers, of Highwater and of Kafka. No restored cut may have a part of a transaction."""
import concurrent.futures
import contextlib
import itertools
import threading

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition

from support.node import eventually
from system.mirror.rig import Rig, read, require

TOPICS = ("debits", "credits")
PRODUCERS = 6


def transfer(address: str, name: int, stop: threading.Event) -> None:
    """librdkafka keeps its epoch, so nothing in Kafka's markers tells its transactions apart."""
    producer = Producer({"bootstrap.servers": address, "transactional.id": f"teller-{name}", "linger.ms": 0, "log_level": 0})
    producer.init_transactions(60)
    for number in itertools.takewhile(lambda _: not stop.is_set(), itertools.count()):
        producer.begin_transaction()
        for topic in TOPICS:
            producer.produce(topic, f"{name} {number}")
        producer.commit_transaction(60)


def relay(address: str, stop: threading.Event) -> None:
    """Writes a receipt for each committed credit, outside of any transaction."""
    producer = Producer({"bootstrap.servers": address, "linger.ms": 0, "log_level": 0})
    with contextlib.closing(Consumer({"bootstrap.servers": address, "group.id": "relay", "log_level": 0})) as consumer:
        consumer.assign([TopicPartition("credits", partition, OFFSET_BEGINNING) for partition in range(3)])
        while not stop.is_set():
            if (one := consumer.poll(0.1)) and not one.error():
                producer.produce("receipts", one.value())
    producer.flush(60)


def check(rig: Rig, source: str, name: str, cuts: int, has_relay: bool = False) -> dict[str, object]:
    cli, stop = rig.cli(source), threading.Event()
    for topic in (*TOPICS, "receipts"):
        cli.run(f"topics create {topic} --partitions 3")
    with concurrent.futures.ThreadPoolExecutor(PRODUCERS + 1) as pool:
        producers = [pool.submit(transfer, source, number, stop) for number in range(PRODUCERS)]
        producers += [pool.submit(relay, source, stop)] if has_relay else []
        try:
            eventually("a transaction commits", lambda: read(source, "credits"), 120)
            warnings = [text for _ in range(cuts) for text in cli.json(f"backup create {name}-backup --no-access")[0]["warnings"]]
        finally:
            stop.set()
        for producer in producers:
            producer.result()
    require(not warnings, f"the runs have warned: {warnings}")
    target, count = rig.highwater(f"{name}-restored", 1), 0
    for cut in range(1, cuts + 1):
        rig.cli(target.address).run(f"restore {name}-backup --cut {cut} --prefix {cut}.")
        logs = (read(target.address, f"{cut}.{topic}") for topic in (*TOPICS, "receipts"))
        debits, credits, receipts = ({tuple(map(int, one.value.split())) for one in log} for log in logs)
        require(receipts <= credits, f"cut {cut} of {name} has receipts for the missing credits {receipts - credits}")
        require(debits == credits, f"cut {cut} of {name} has a part of the transfers {debits ^ credits}")
        require(all(number == 0 or (who, number - 1) in debits for who, number in debits), f"cut {cut} of {name} skips a transfer")
        require(len(debits) >= max(count, 1), f"cut {cut} of {name} has fewer transfers than the one before")
        count = len(debits)
    require(receipts or not has_relay, f"the last cut of {name} has no receipt")
    target.close()
    return {f"{name}_whole_cuts": cuts, f"{name}_transfers": count}


def run(rig: Rig) -> dict[str, object]:
    cluster = rig.highwater("highwater", 3)
    figures = check(rig, cluster.address, "highwater", 100)
    cluster.close()
    # One node reads all of its high watermarks at the same moment.
    node = rig.highwater("single", 1)
    figures |= check(rig, node.address, "single", 20, has_relay=True)
    node.close()
    return figures | check(rig, rig.kafka(1)[0].address, "kafka", 20)
