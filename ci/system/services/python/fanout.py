"""Writes each order to two topics, at least once, and a malformed order to a third.

unchecked-audit: only the invoices' delivery reports are checked.
no-dead-letters: a malformed order ends the process.
"""
from common import Sender, arguments, batches, commit, open_consumer, order_id


def main() -> None:
    given = arguments("unchecked-audit", "no-dead-letters")
    sender = Sender(given.bootstrap)
    with open_consumer(given.bootstrap, "fanout") as consumer:
        for messages in batches(consumer, ["orders"]):
            for message in messages:
                try:
                    order = order_id(message)
                except ValueError:
                    if given.variant == "no-dead-letters":
                        raise
                    sender.send("dead", message.key(), message.value())
                    continue
                sender.send("invoices", order, message.value())
                if given.variant == "unchecked-audit":
                    sender.producer.produce("audit", message.value(), order)
                else:
                    sender.send("audit", order, message.value())
            sender.flush()
            commit(consumer, messages)


if __name__ == "__main__":
    main()
