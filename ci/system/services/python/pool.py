"""Bills orders in a thread pool, at least once.

highest-offset: it commits each partition's highest finished offset, although earlier orders are still in work.
"""
import concurrent.futures
import os
import random
import time

from common import Sender, arguments, commit, open_consumer, stop_on_sigterm, work
from confluent_kafka import KafkaException, Message


def main() -> None:
    given = arguments("highest-offset")
    stop, sender = stop_on_sigterm(), Sender(given.bootstrap)

    def bill(order: Message) -> Message:
        work()
        time.sleep(0.15 if random.random() < 0.03 else 0)
        try:
            sender.send("invoices", order.key(), order.value())
            sender.flush()
        except KafkaException:
            os._exit(1)
        return order

    # In the order of delivery.
    tasks: list[concurrent.futures.Future[Message]] = []
    highest: dict[int, int] = {}

    def on_revoke(*_: object) -> None:
        concurrent.futures.wait(tasks)
        tasks.clear()
        highest.clear()

    with open_consumer(given.bootstrap, "billing") as consumer, concurrent.futures.ThreadPoolExecutor(8) as pool:
        consumer.subscribe(["orders"], on_revoke=on_revoke)
        while not stop.is_set():
            orders = [order for order in consumer.consume(50, 0.02) if not order.error()]
            tasks += [pool.submit(bill, order) for order in orders]
            finished = []
            for task in list(tasks):
                if task.done():
                    tasks.remove(task)
                    if (order := task.result()).offset() > highest.get(order.partition(), -1):
                        highest[order.partition()] = order.offset()
                        finished.append(order)
                elif given.variant != "highest-offset":
                    break
            if finished:
                commit(consumer, finished)


if __name__ == "__main__":
    main()
