"""ClickHouse's Kafka engine reads a topic into a table, and a materialized view writes the new rows to a second topic."""
import json

from support.cache import python
from system.applications.rig import PROGRAMS, Output, Rig

PACKAGES = ["chdb-core==26.12.0"]


def run(rig: Rig) -> None:
    rig.create_topics("in", "out")
    table = rig.directory / "table.tsv"
    table.touch()
    rig.spawn("clickhouse", [python(PACKAGES), PROGRAMS / "clickhouse_engine.py", rig.address, table])
    outputs = [Output("the table", lambda: list(map(int, table.read_text().split()))),
               rig.topic_output("out", lambda value: json.loads(value)["id"])]
    rig.exercise(rig.topic_input("in", '{"id": %d}'), outputs)
