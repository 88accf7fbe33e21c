"""Faust counts records in a table with a changelog, at least once. After the nodes, the worker is killed, and restores the table."""
import json

from support.cache import python
from system.applications.rig import PARTITIONS, PROGRAMS, Rig
from system.mirror.rig import require

# Faust does not import with aiokafka 0.15.0.
PACKAGES = ["faust-streaming==0.15.3", "aiokafka==0.14.0"]


def run(rig: Rig) -> None:
    rig.create_topics("in", "out")
    command = [python(PACKAGES), PROGRAMS / "faust_counter.py", "worker", "--without-web", "--loglevel", "info"]
    worker = rig.spawn("worker", command, {"SERVERS": rig.address, "PARTITIONS": str(PARTITIONS)})

    def crash() -> None:
        worker.kill()
        worker.start()

    rig.exercise(rig.topic_input("in", '{"id": %d}'), [rig.topic_output("out", lambda value: json.loads(value)["id"])], crash)
    results = list(map(json.loads, rig.values("out")))
    for partition in range(PARTITIONS):
        numbers = range(partition, rig.sent, PARTITIONS)
        # The last record was sent after the restart. A replay may have raised its count.
        count = max(result["count"] for result in results if result["id"] == numbers[-1])
        require(count >= len(numbers), f"the restored table has counted {count} of the {len(numbers)} records of partition {partition}")
