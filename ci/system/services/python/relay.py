"""Sends the rows of an outbox at least once, and reads no topic. It exits once the shop's last order is sent.

delete-first: the relay deletes the rows when it reads them, before the send.
"""
import json
import sqlite3
import time

from common import Sender, arguments, open_database, work

SCHEMA = """
CREATE TABLE IF NOT EXISTS orders (number INTEGER PRIMARY KEY);
CREATE TABLE IF NOT EXISTS outbox (number INTEGER PRIMARY KEY);
"""
ORDERS = 1000
ORDERS_PER_ROUND = 5
ROUND_SECONDS = 0.2


def place_orders(database: sqlite3.Connection) -> bool:
    """Stands for the shop that fills the outbox. Returns false once it has placed all orders."""
    (placed,), = database.execute("SELECT count(*) FROM orders").fetchall()
    numbers = [(number,) for number in range(placed, min(placed + ORDERS_PER_ROUND, ORDERS))]
    with database:
        database.executemany("INSERT INTO orders VALUES (?)", numbers)
        database.executemany("INSERT INTO outbox VALUES (?)", numbers)
    return bool(numbers)


def delete(database: sqlite3.Connection, rows: list[tuple[int]]) -> None:
    with database:
        database.executemany("DELETE FROM outbox WHERE number = ?", rows)


def main() -> None:
    given = arguments("delete-first")
    database = open_database(given.directory, SCHEMA)
    sender = Sender(given.bootstrap)
    is_open = True
    while is_open:
        is_open = place_orders(database)
        rows = database.execute("SELECT number FROM outbox ORDER BY number").fetchall()
        if given.variant == "delete-first":
            delete(database, rows)
        for number, in rows:
            work()
            sender.send("orders", f"order-{number}", json.dumps({"id": f"order-{number}", "number": number}))
        sender.flush()
        if given.variant != "delete-first":
            delete(database, rows)
        time.sleep(ROUND_SECONDS)


if __name__ == "__main__":
    main()
