"""Two Connect workers run Iceberg's sink, which commits exactly once. After the nodes, a worker is killed. ClickHouse reads the table."""
import subprocess

from support.cache import python
from system.applications.clickhouse import PACKAGES
from system.applications.connect import Worker
from system.applications.rig import Output, Rig
from system.mirror.rig import require


def run(rig: Rig) -> None:
    clickhouse = python(PACKAGES)
    rig.create_topics("in")
    rig.create_topics("control-iceberg", partitions=1)
    first, second = (Worker(rig, f"worker-{number}", "iceberg", {"consumer.session.timeout.ms": 10_000}) for number in (1, 2))
    first.await_health()
    second.await_health()
    warehouse = rig.directory / "warehouse"
    first.create_connector("sink", {
        "connector.class": "org.apache.iceberg.connect.IcebergSinkConnector", "tasks.max": 2, "topics": "in",
        "iceberg.tables": "db.events", "iceberg.tables.auto-create-enabled": "true",
        "iceberg.catalog.type": "hadoop", "iceberg.catalog.warehouse": warehouse,
        "iceberg.control.commit.interval-ms": 4000, "iceberg.control.commit.timeout-ms": 10_000,
        "iceberg.kafka.bootstrap.servers": rig.address, "iceberg.kafka.session.timeout.ms": 10_000,
    })
    table = warehouse / "db" / "events"

    def read_table() -> list[int]:
        if not any(table.glob("metadata/v*.metadata.json")):
            return []
        query = f"SELECT id FROM icebergLocal('{table}')"
        return list(map(int, subprocess.check_output([clickhouse, "-m", "chdb", query, "TSV"], cwd=rig.directory).split()))

    def crash() -> None:
        require(second.address in first.running_tasks("sink"), "the second worker has no task, so its kill would test nothing")
        rig.programs.remove(second.program)
        second.program.kill()

    rig.exercise(rig.topic_input("in", '{"id": %d}'), [Output("the table", read_table, is_exactly_once=True)], crash)
