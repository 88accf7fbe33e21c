"""Charges each order once, and writes no topic. The table `effects` stands for a payment provider with idempotency keys.

new-key: each attempt has a new idempotency key.
memory-dedup: a set in memory replaces the idempotency key.
check-then-charge: a query for an earlier charge replaces the idempotency key. Two owners of a partition can both find none.
"""
import uuid

from common import arguments, open_consumer, open_database, order_id, poll, stop_on_sigterm, work

SCHEMA = """
CREATE TABLE IF NOT EXISTS effects (order_id TEXT NOT NULL, idempotency_key TEXT UNIQUE);
CREATE INDEX IF NOT EXISTS by_order ON effects (order_id);
"""


def main() -> None:
    given = arguments("new-key", "memory-dedup", "check-then-charge")
    provider = open_database(given.directory, SCHEMA)
    charged: set[str] = set()

    def charge(order: str, idempotency_key: str | None = None) -> None:
        work()
        with provider:
            provider.execute("INSERT OR IGNORE INTO effects VALUES (?, ?)", (order, idempotency_key))

    with open_consumer(given.bootstrap, "payments") as consumer:
        consumer.subscribe(["orders"])
        for message in poll(consumer, stop_on_sigterm()):
            order = order_id(message)
            if given.variant == "new-key":
                charge(order, str(uuid.uuid4()))
            elif given.variant == "memory-dedup":
                if order not in charged:
                    charge(order)
                    charged.add(order)
            elif given.variant == "check-then-charge":
                if not provider.execute("SELECT 1 FROM effects WHERE order_id = ?", (order,)).fetchall():
                    charge(order)
            else:
                charge(order, f"charge-{order}")
            consumer.commit(message, asynchronous=False)


if __name__ == "__main__":
    main()
