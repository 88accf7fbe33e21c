"""Copies each input record to some topics, at least once. Each variant is a shape whose verdict needs care."""
import json
import threading
import time

from common import Sender, arguments, commit, open_consumer, poll, stop_on_sigterm

# The topics for every fifth record, and for the others.
ROUTES = {
    "correct": (["invoices"], ["invoices"]),
    "all-dead": (["dead"], ["dead"]),
    "some-dead": (["dead"], ["invoices"]),
    "filter": ([], ["invoices"]),
    "partial-audit": (["invoices", "audit"], ["invoices"]),
    "parts": (["invoices", "invoices"], ["invoices"]),
    "retry": (["retry"], ["invoices"]),
    "late-retry": (["retry"], ["invoices"]),
}
SETTINGS: dict[str, dict[str, object]] = {
    "tls": {"security.protocol": "SSL"},
    "sasl": {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.username": "test", "sasl.password": "test"},
    "uncommitted": {"isolation.level": "read_uncommitted"},
}
# Longer than the two quiet times after which a record would count as lost.
RETRY_SECONDS = {"retry": 30, "late-retry": 3600}


def main() -> None:
    given = arguments(*ROUTES, *SETTINGS)
    stop, sender = stop_on_sigterm(), Sender(given.bootstrap)

    def stage(source: str, routes: tuple[list[str], list[str]], delay: int) -> None:
        with open_consumer(given.bootstrap, source, SETTINGS.get(given.variant)) as consumer:
            consumer.subscribe([source])
            for message in poll(consumer, stop):
                if stop.wait(message.timestamp()[1] / 1000 + delay - time.time()):
                    return
                order = json.loads(message.value())
                for part, topic in enumerate(routes[order["number"] % 5 > 0]):
                    sender.send(topic, message.key(), json.dumps(order | {"part": part}))
                sender.flush()
                commit(consumer, [message])

    if given.variant in RETRY_SECONDS:
        threading.Thread(target=stage, args=["retry", ROUTES["correct"], RETRY_SECONDS[given.variant]], daemon=True).start()
    stage("^(orders|refunds)$", ROUTES.get(given.variant, ROUTES["correct"]), 0)


if __name__ == "__main__":
    main()
