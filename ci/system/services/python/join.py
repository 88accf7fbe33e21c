"""Joins each order with its payment, at least once.

memory-state: a record that waits for its partner is only in memory, although its offset is committed.
"""
import sqlite3

from common import Sender, arguments, batches, commit, open_consumer, open_database, order_id


def main() -> None:
    given = arguments("memory-state")
    database = sqlite3.connect(":memory:") if given.variant == "memory-state" else open_database(given.directory)
    database.execute("CREATE TABLE IF NOT EXISTS halves (id, topic, PRIMARY KEY (id, topic))")
    sender = Sender(given.bootstrap)
    with open_consumer(given.bootstrap, "join") as consumer:
        for messages in batches(consumer, ["orders", "payments"]):
            with database:
                database.executemany("INSERT OR IGNORE INTO halves VALUES (?, ?)", [(order_id(one), one.topic()) for one in messages])
            for message in messages:
                if database.execute("SELECT count(*) FROM halves WHERE id = ?", [order_id(message)]).fetchall() == [(2,)]:
                    sender.send("paid", order_id(message), message.value())
            sender.flush()
            commit(consumer, messages)


if __name__ == "__main__":
    main()
