"""Lists each partition's orders in windows of event time. A window stays open and uncommitted until a later order closes it.

commits-too-far: it also commits the order that has closed a window, although that belongs to the next.
"""
import json

from common import Sender, arguments, commit, open_consumer, order_id, poll, stop_on_sigterm
from confluent_kafka import Message

WINDOW_MS = 1000


def main() -> None:
    given = arguments("commits-too-far")
    sender = Sender(given.bootstrap)
    windows: dict[int, list[Message]] = {}
    with open_consumer(given.bootstrap, "windows") as consumer:
        consumer.subscribe(["orders"], on_revoke=lambda *_: windows.clear())
        for order in poll(consumer, stop_on_sigterm()):
            window = windows.setdefault(order.partition(), [])
            if window and order.timestamp()[1] // WINDOW_MS > window[0].timestamp()[1] // WINDOW_MS:
                sender.send("windows", str(order.partition()), json.dumps([order_id(one) for one in window]))
                sender.flush()
                commit(consumer, [order] if given.variant == "commits-too-far" else window)
                window.clear()
            window.append(order)


if __name__ == "__main__":
    main()
