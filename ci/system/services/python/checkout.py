"""Accepts orders over HTTP, and publishes them through an outbox. The key is the customer, so keys repeat.

delete-first: the relay deletes the rows when it reads them, before the send.
"""
import contextlib
import http.server
import json
import os
import sqlite3
import threading
import time

from common import Sender, arguments, open_database

SCHEMA = "CREATE TABLE IF NOT EXISTS outbox (number INTEGER PRIMARY KEY, instance)"


def delete(database: sqlite3.Connection, rows: list[tuple[int]]) -> None:
    with database:
        database.executemany("DELETE FROM outbox WHERE number = ?", rows)


def main() -> None:
    given = arguments("delete-first")
    database = open_database(given.directory, SCHEMA)

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_PUT(self) -> None:
            with contextlib.closing(open_database(given.directory)) as own, own:
                own.execute("INSERT INTO outbox VALUES (?, ?)", [int(self.path.removeprefix("/orders/")), given.instance])
            self.send_response(204)
            self.end_headers()

    server = http.server.HTTPServer(("127.0.0.1", int(os.environ["HIGHWATER_PORT"])), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    sender = Sender(given.bootstrap)
    while True:
        rows = database.execute("SELECT number FROM outbox WHERE instance = ?", [given.instance]).fetchall()
        if given.variant == "delete-first":
            delete(database, rows)
        for number, in rows:
            sender.send("orders", f"customer-{number % 5}", json.dumps({"id": number}))
        sender.flush()
        delete(database, rows)
        time.sleep(0.1)


if __name__ == "__main__":
    main()
