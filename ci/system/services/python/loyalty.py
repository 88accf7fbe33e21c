"""Notifies the customer of each order at least once, and then credits its points once, as a row of `effects`.

check-then-act: only the query before the notification guards the credit. Two owners of a partition can both pass it.
"""
from common import Sender, arguments, open_consumer, open_database, order_id, poll, stop_on_sigterm, work

SCHEMA = """
CREATE TABLE IF NOT EXISTS effects (order_id TEXT NOT NULL);
CREATE INDEX IF NOT EXISTS by_order ON effects (order_id);
"""
CREDIT = "INSERT INTO effects SELECT :order"
CREDIT_IF_ABSENT = f"{CREDIT} WHERE NOT EXISTS (SELECT 1 FROM effects WHERE order_id = :order)"


def main() -> None:
    given = arguments("check-then-act")
    database = open_database(given.directory, SCHEMA)
    sender = Sender(given.bootstrap)
    with open_consumer(given.bootstrap, "loyalty") as consumer:
        consumer.subscribe(["orders"])
        for message in poll(consumer, stop_on_sigterm()):
            order = order_id(message)
            if not database.execute("SELECT 1 FROM effects WHERE order_id = ?", (order,)).fetchall():
                work()
                sender.send("notifications", message.key(), message.value())
                sender.flush()
                with database:
                    database.execute(CREDIT if given.variant == "check-then-act" else CREDIT_IF_ABSENT, {"order": order})
            consumer.commit(message, asynchronous=False)


if __name__ == "__main__":
    main()
