"""Runs an embedded ClickHouse, and keeps a copy of its table in a file: clickhouse_engine.py SERVERS FILE."""
import pathlib
import sys

from chdb import session


def main(servers: str, copy: pathlib.Path) -> None:
    database = session.Session("clickhouse")
    engine = f"ENGINE = Kafka SETTINGS kafka_broker_list = '{servers}', kafka_format = 'JSONEachRow', kafka_flush_interval_ms = 500"
    for statement in (
        "CREATE DATABASE k",
        f"CREATE TABLE k.source (id UInt64) {engine}, kafka_topic_list = 'in', kafka_group_name = 'clickhouse', kafka_commit_on_select = 1",
        f"CREATE TABLE k.sink (id UInt64) {engine}, kafka_topic_list = 'out', kafka_group_name = 'unused'",
        "CREATE TABLE k.rows (id UInt64) ENGINE = MergeTree ORDER BY id",
        "CREATE MATERIALIZED VIEW k.forward TO k.sink AS SELECT id FROM k.rows",
    ):
        database.query(statement)
    while True:
        # The embedded engine does not consume in the background.
        database.query("INSERT INTO k.rows SELECT id FROM k.source SETTINGS stream_like_engine_allow_direct_select = 1")
        partial = copy.with_suffix(".partial")
        partial.write_bytes(database.query("SELECT id FROM k.rows", "TSV").bytes())
        partial.replace(copy)


if __name__ == "__main__":
    main(sys.argv[1], pathlib.Path(sys.argv[2]))
