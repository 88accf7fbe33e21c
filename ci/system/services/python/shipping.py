"""Stores a shipment for each new order, and announces it at least once through an outbox.

no-outbox: the service sends directly after the database's commit. After a crash between the two, the order is no longer new.
"""
from common import Sender, arguments, open_consumer, open_database, order_id, poll, stop_on_sigterm, work

SCHEMA = """
CREATE TABLE IF NOT EXISTS shipments (order_id TEXT PRIMARY KEY);
CREATE TABLE IF NOT EXISTS outbox (id INTEGER PRIMARY KEY AUTOINCREMENT, source INTEGER, key BLOB, value BLOB);
"""


def main() -> None:
    given = arguments("no-outbox")
    has_outbox = given.variant != "no-outbox"
    database = open_database(given.directory, SCHEMA)
    sender = Sender(given.bootstrap)
    with open_consumer(given.bootstrap, "shipping") as consumer:
        consumer.subscribe(["orders"])
        for message in poll(consumer, stop_on_sigterm()):
            work()
            source = message.partition()
            with database:
                is_new = database.execute("INSERT OR IGNORE INTO shipments VALUES (?)", (order_id(message),)).rowcount == 1
                if is_new and has_outbox:
                    database.execute("INSERT INTO outbox VALUES (NULL, ?, ?, ?)", (source, message.key(), message.value()))
            if is_new and not has_outbox:
                sender.send("shipments", message.key(), message.value())
                sender.flush()
            # The owner of an input partition relays its rows, including those that a crashed instance has left.
            for row, key, value in database.execute("SELECT id, key, value FROM outbox WHERE source = ? ORDER BY id", (source,)).fetchall():
                sender.send("shipments", key, value)
                sender.flush()
                with database:
                    database.execute("DELETE FROM outbox WHERE id = ?", (row,))
            consumer.commit(message, asynchronous=False)


if __name__ == "__main__":
    main()
