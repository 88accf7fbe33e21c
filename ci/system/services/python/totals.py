"""Adds up the orders of each customer, and publishes the total after each order.

no-dedup: an order that is delivered again is added again.
"""
import json

from common import Sender, arguments, batches, commit, open_consumer, open_database

ADD = "INSERT INTO totals SELECT :id, :customer, coalesce(max(total), 0) + :amount FROM totals WHERE customer = :customer"
FIND = "SELECT total FROM totals WHERE id = :id ORDER BY total"


def main() -> None:
    given = arguments("no-dedup")
    database = open_database(given.directory, "CREATE TABLE IF NOT EXISTS totals (id, customer, total)")
    sender = Sender(given.bootstrap)
    with open_consumer(given.bootstrap, "totals") as consumer:
        for messages in batches(consumer, ["orders"]):
            for message in messages:
                order = json.loads(message.value())
                with database:
                    database.execute("BEGIN IMMEDIATE")
                    if given.variant == "no-dedup" or not database.execute(FIND, order).fetchall():
                        database.execute(ADD, order)
                total, = database.execute(FIND, order).fetchall()[-1]
                sender.send("totals", order["customer"], json.dumps({"id": order["id"], "total": total}))
            sender.flush()
            commit(consumer, messages)


if __name__ == "__main__":
    main()
