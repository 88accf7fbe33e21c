"""The librdkafka client of highwater-jepsen: one request per line on stdin, one reply per line on stdout."""
import sys
from collections.abc import Callable
from typing import Any

import confluent_kafka as kafka

TIMEOUT = 40
# With these errors the coordinator has rejected a commit, and the member goes on to rejoin.
REJECTED = {"REBALANCE_IN_PROGRESS", "ILLEGAL_GENERATION", "UNKNOWN_MEMBER_ID", "_ASSIGNMENT_LOST"}


def offsets(words: list[str]) -> list[Any]:
    return [kafka.TopicPartition(topic, int(partition), int(offset)) for topic, partition, offset in (w.split(":") for w in words)]


def settings(words: list[str]) -> dict[str, str]:
    return dict(word.split("=", 1) for word in words)


def checked(partitions: list[Any]) -> list[Any]:
    for partition in partitions:
        if partition.error:
            raise kafka.KafkaException(partition.error)
    return partitions


def number(data: bytes | None) -> int:
    """Returns 0 for data that the harness cannot have written, so that the checker reports the record."""
    try:
        return int(data or b"")
    except ValueError:
        return 0


def describe(message: Any) -> str:
    """Returns TP:OFFSET:KEY:VALUE. A dead letter has the prefix `dead=`, and the position of its original."""
    headers = dict(message.headers() or [])
    position = f"{message.topic()}:{message.partition()}:{message.offset()}"
    if "__dlq.errors.topic" in headers:
        position = "dead=" + ":".join(headers[f"__dlq.errors.{name}"].decode() for name in ("topic", "partition", "offset"))
    return f"{position}:{number(message.key())}:{number(message.value() or headers.get('value'))}"


class Client:
    def __init__(self) -> None:
        self.producer: Any = None
        self.consumer: Any = None
        self.records: list[str] = []
        self.owned: set[str] = set()
        self.assignment: list[str] | None = None

    def do_version(self, _: list[str]) -> str:
        return f"librdkafka {kafka.libversion()[0]}"

    def do_producer(self, words: list[str]) -> None:
        config = settings(words)
        self.producer = kafka.Producer(config | {"topic.metadata.refresh.interval.ms": "2000"})
        if "transactional.id" in config:
            self.producer.init_transactions(TIMEOUT)

    def do_consumer(self, words: list[str]) -> None:
        self.consumer = kafka.Consumer(settings(words) | {"check.crcs": "true", "topic.metadata.refresh.interval.ms": "2000"})

    def do_send(self, words: list[str]) -> str:
        results = ["-1"] * len(words)
        errors = []

        def note(index: int) -> Callable[[Any, Any], None]:
            def delivered(error: Any, message: Any) -> None:
                if error:
                    errors.append(error.name())
                elif message.offset() is not None and message.offset() >= 0:
                    results[index] = str(message.offset())
            return delivered

        for index, word in enumerate(words):
            topic, partition, key, value = word.split(":")
            payload, headers = (None, [("value", value)]) if value.startswith("-") else (value, [])
            self.producer.produce(topic, payload, key, partition=int(partition), headers=headers, on_delivery=note(index))
        self.producer.flush()
        return " ".join(results + errors)

    def do_assign(self, words: list[str]) -> None:
        self.consumer.assign(offsets(words))

    def do_seek(self, words: list[str]) -> None:
        for partition in offsets(words):
            self.consumer.seek(partition)

    def do_subscribe(self, words: list[str]) -> None:
        def changed(added: list[Any], revoked: list[Any]) -> None:
            self.owned |= {f"{p.topic}:{p.partition}" for p in added}
            self.owned -= {f"{p.topic}:{p.partition}" for p in revoked}
            # Records of a revoked partition must not be committed later. The classic protocol revokes all partitions.
            self.records = [record for record in self.records if record.rsplit(":", 3)[0] in self.owned]
            self.assignment = sorted(self.owned)

        self.consumer.subscribe(words, on_assign=lambda _, added: changed(added, []), on_revoke=lambda _, revoked: changed([], revoked))

    def do_poll(self, _: list[str]) -> str:
        self.records, self.assignment = [], None
        while len(self.records) < 500 and (message := self.consumer.poll(0 if self.records else 0.1)) is not None:
            if error := message.error():
                if error.fatal():
                    raise kafka.KafkaException(error)
                print(error, file=sys.stderr)
                break
            self.records.append(describe(message))
        return " ".join(self.records if self.assignment is None else [*self.assignment, "|", *self.records])

    def do_commit(self, words: list[str]) -> None:
        checked(self.consumer.commit(offsets=offsets(words), asynchronous=False))

    def do_committed(self, words: list[str]) -> str:
        return " ".join(f"{p.topic}:{p.partition}:{max(p.offset, -1)}" for p in checked(self.consumer.committed(offsets(words), TIMEOUT)))

    def do_share(self, words: list[str]) -> None:
        self.consumer = kafka.ShareConsumer(settings(words[1:]) | {"check.crcs": "true", "topic.metadata.refresh.interval.ms": "2000"})
        self.consumer.subscribe(words[:1])

    def do_acquire(self, _: list[str]) -> str:
        messages = list(self.consumer.poll(0.1))
        for message in messages:
            if message.error():
                raise kafka.KafkaException(message.error())
        return " ".join(map(describe, messages))

    def do_acknowledge(self, words: list[str]) -> str:
        for topic, partition, offset, kind in (word.split(":") for word in words):
            self.consumer.acknowledge_offset(topic, int(partition), int(offset), kafka.AcknowledgeType[kind.upper()])
        results = self.consumer.commit_sync(TIMEOUT)
        confirmed = [f"{p.topic}:{p.partition}" for p, error in results.items() if error is None]
        return " ".join([*confirmed, "|", *(error.args[0].name() for error in results.values() if error)])

    def do_begin(self, _: list[str]) -> None:
        self.producer.begin_transaction()

    def do_offsets(self, words: list[str]) -> None:
        # This call can block beyond its timeout after the group coordinator was unreachable. See "Limits" in docs/internals/jepsen.md.
        self.producer.send_offsets_to_transaction(offsets(words), self.consumer.consumer_group_metadata(), 10)

    def do_end(self, words: list[str]) -> None:
        (self.producer.commit_transaction if words == ["commit"] else self.producer.abort_transaction)(TIMEOUT)


def main() -> None:
    client = Client()
    for line in sys.stdin:
        verb, *words = line.split()
        try:
            reply = f"ok {getattr(client, f'do_{verb}')(words) or ''}"
        except kafka.KafkaException as exception:
            error = exception.args[0]
            reply = f"{'fail' if verb == 'commit' and error.name() in REJECTED else 'unknown'} {error.name()}: {error.str()}"
        print(reply.replace("\n", " "), flush=True)


if __name__ == "__main__":
    main()
