"""Tries each invoice three times, and then writes a dead letter that wraps the order.

gives-up: after the third attempt it only logs the order.
"""
import json
import time

from common import Sender, arguments, commit, open_consumer, order_id, poll, stop_on_sigterm
from confluent_kafka import KafkaException


def main() -> None:
    given = arguments("gives-up")
    sender = Sender(given.bootstrap)
    with open_consumer(given.bootstrap, "billing") as consumer:
        consumer.subscribe(["orders"])
        for order in poll(consumer, stop_on_sigterm()):
            for _ in range(3):
                try:
                    sender.send("invoices", order.key(), order.value())
                    sender.flush()
                    break
                except KafkaException:
                    # An error can leave the producer unusable.
                    sender = Sender(given.bootstrap)
                    time.sleep(0.5)
            else:
                print("giving up on", order_id(order), flush=True)
                if given.variant != "gives-up":
                    sender.send("failures", "billing", json.dumps({"order": json.loads(order.value())}))
                    sender.flush()
            commit(consumer, [order])


if __name__ == "__main__":
    main()
