"""A Celery task that appends its number to the file $DONE. As a program, this sends a task for each line of stdin."""
import os
import sys

from celery import Celery

SERVERS = os.environ["SERVERS"]
app = Celery("tasks", broker=f"confluentkafka://{SERVERS.partition(',')[0]}")
app.conf.task_acks_late = True
app.conf.broker_transport_options = {"allow_create_topics": True, "num_partitions": 3, "replication_factor": 3, "wait_time_seconds": 1,
                                     "kafka_common_config": {"bootstrap.servers": SERVERS}}


def append(number: int) -> None:
    with open(os.environ["DONE"], "a") as file:
        file.write(f"{number}\n")


task = app.task(append, name="append")

if __name__ == "__main__":
    for line in sys.stdin:
        task.delay(int(line))
