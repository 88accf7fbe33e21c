"""Debezium streams a PostgreSQL table through Kafka Connect, exactly once. After the nodes, the worker is killed and restarted."""
import json
import os
import pathlib
import pwd
import signal
import subprocess
from typing import Any

from support.cache import conda_program
from support.node import HOST, steady_port
from support.run import Failed
from system.applications.connect import Worker
from system.applications.rig import PipeInput, Rig
from system.mirror.rig import require

POSTGRESQL = "17.10"
# The rows that exist before the connector starts.
SNAPSHOT_ROWS = 100
TOPIC = "shop.public.orders"


def start_postgresql(rig: Rig, port: int) -> pathlib.Path:
    """Starts a server, and returns the directory of its programs."""
    # Not in the cache, which the server's user may be unable to read.
    programs, data = conda_program("postgres", "postgresql", POSTGRESQL, root=rig.directory).parent, rig.directory / "postgresql"
    data.mkdir()
    account: dict[str, Any] = {}
    if os.geteuid() == 0:
        # PostgreSQL does not run as root.
        nobody = pwd.getpwnam("nobody")
        account = {"user": nobody.pw_uid, "group": nobody.pw_gid, "extra_groups": []}
        rig.directory.chmod(0o755)
        os.chown(data, nobody.pw_uid, nobody.pw_gid)
    done = subprocess.run([programs / "initdb", "--no-sync", "--no-locale", "-E", "UTF8", "-A", "trust", "-U", "postgres", data],
                          cwd=data, capture_output=True, text=True, check=False, **account)
    if done.returncode:
        raise Failed(f"initdb failed: {done.stderr}")
    settings = [f"--listen_addresses={HOST}", f"--port={port}", "--unix_socket_directories=", "--wal_level=logical"]
    server = rig.spawn("postgresql", [programs / "postgres", "-D", data, *settings], **account)
    # After SIGKILL its shared memory would stay allocated.
    rig.callback(server.kill, signal.SIGQUIT)
    rig.wait("PostgreSQL is ready", lambda: "ready to accept connections" in server.output())
    return programs


def run(rig: Rig) -> None:
    port = steady_port()
    psql = [str(start_postgresql(rig, port) / "psql"), "-qX", "-v", "ON_ERROR_STOP=1", "-h", HOST, "-p", str(port), "-U", "postgres"]
    table = f"CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders SELECT generate_series(0, {SNAPSHOT_ROWS - 1})"
    subprocess.run([*psql, "-c", table], check=True)
    rig.sent = SNAPSHOT_ROWS
    rig.create_topics(TOPIC)
    worker = Worker(rig, "worker", "debezium", {"exactly.once.source.support": "enabled"})
    worker.await_health()
    worker.create_connector("orders", {
        "connector.class": "io.debezium.connector.postgresql.PostgresConnector", "exactly.once.support": "required",
        "plugin.name": "pgoutput", "topic.prefix": "shop", "database.hostname": HOST, "database.port": port,
        "database.user": "postgres", "database.dbname": "postgres",
    })
    output = rig.topic_output(TOPIC, lambda value: json.loads(value)["after"]["id"], is_exactly_once=True)
    rig.await_delivery([output], SNAPSHOT_ROWS, "after the snapshot")

    def crash() -> None:
        worker.program.kill()
        worker.program.start()

    rig.exercise(PipeInput(rig.spawn("psql", psql, stdin=subprocess.PIPE), "INSERT INTO orders VALUES (%d);"), [output], crash)
    snapshot = sorted(event["after"]["id"] for event in map(json.loads, rig.values(TOPIC)) if event["op"] == "r")
    require(snapshot == list(range(SNAPSHOT_ROWS)), f"the snapshot has {len(snapshot)} rows, and the table had {SNAPSHOT_ROWS}")
