"""Turns each order into a mail on a worker thread, at least once. Offsets are committed automatically.

auto-store: the client stores an offset when `poll` returns the record, so it can commit before the worker has finished.
ignored-send-error: the worker flushes, but does not look at the delivery reports.
"""
import queue
import threading

from common import Sender, arguments, open_consumer, stop_on_sigterm, work
from confluent_kafka import KafkaException, Message


def main() -> None:
    given = arguments("auto-store", "ignored-send-error")
    stop = stop_on_sigterm()
    sender = Sender(given.bootstrap)
    pending: queue.Queue[Message] = queue.Queue(100)
    finished: queue.Queue[Message] = queue.Queue()
    failures: list[Exception] = []
    auto_store = given.variant == "auto-store"

    def handle(order: Message) -> None:
        work()
        sender.send("mails", order.key(), order.value())
        if given.variant == "ignored-send-error":
            sender.producer.flush()
        else:
            sender.flush()
        if not auto_store:
            finished.put(order)

    def run_worker() -> None:
        while True:
            order = pending.get()
            try:
                # Storing a later offset would skip the order that failed.
                if not failures:
                    handle(order)
            except Exception as error:
                failures.append(error)
                stop.set()
            pending.task_done()

    def store_finished() -> None:
        # The worker cannot do this itself, because its call would wait for the main thread's `poll`.
        while not finished.empty():
            consumer.store_offsets(finished.get())

    def drain(*_: object) -> None:
        pending.join()
        store_finished()

    with open_consumer(given.bootstrap, "mailer", {"enable.auto.commit": True, "enable.auto.offset.store": auto_store}) as consumer:
        threading.Thread(target=run_worker, daemon=True).start()
        consumer.subscribe(["orders"], on_revoke=drain)
        while not stop.is_set():
            store_finished()
            if (order := consumer.poll(0.5)) is None:
                continue
            if order.error():
                raise KafkaException(order.error())
            pending.put(order)
        drain()
    if failures:
        raise failures[0]


if __name__ == "__main__":
    main()
