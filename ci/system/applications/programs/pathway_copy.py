"""A Pathway pipeline from the topic "in" to the topic "out": pathway_copy.py SERVERS."""
import sys

import pathway as pw


def main(servers: str) -> None:
    # Without a licence key and a monitoring server, Pathway sends no telemetry.
    pw.set_license_key(None)
    pw.set_monitoring_config(server_endpoint=None)
    client = {"bootstrap.servers": servers}
    rows = pw.io.kafka.read(client | {"group.id": "pathway", "auto.offset.reset": "earliest"}, "in",
                            schema=pw.schema_from_types(number=int), format="json", autocommit_duration_ms=200)
    pw.io.kafka.write(rows, client, "out", format="json")
    pw.run(monitoring_level=pw.MonitoringLevel.NONE)


if __name__ == "__main__":
    main(sys.argv[1])
