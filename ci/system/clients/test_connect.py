"""Kafka Connect with its own connectors: a file goes in, the same lines come out."""
import contextlib
import json
import subprocess
import urllib.request

import pytest
from support.kafka import VERSIONS, java
from support.node import HOST, eventually, steady_port


@contextlib.contextmanager
def worker(node, kind, folder):
    """A worker, and a function that gives it a connector. It stops in an orderly way."""
    port = steady_port()
    config = {
        "bootstrap.servers": node.address, "listeners": f"http://{HOST}:{port}", "plugin.discovery": "service_load",
        "key.converter": "org.apache.kafka.connect.storage.StringConverter",
        "value.converter": "org.apache.kafka.connect.storage.StringConverter", "offset.flush.interval.ms": 1000,
        # However busy the machine is, what was done is committed before the worker ends.
        "offset.flush.timeout.ms": 60_000, "task.shutdown.graceful.timeout.ms": 60_000,
    }
    if kind == "Standalone":
        config |= {"offset.storage.file.filename": folder / "offsets"}
    else:
        config |= {"group.id": "workers"} | {f"{what}.storage.{key}": value for what in ("config", "offset", "status")
                                            for key, value in (("topic", f"connect-{what}"), ("replication.factor", 1))}
    properties = folder / "worker.properties"
    properties.write_text("".join(f"{key}={value}\n" for key, value in config.items()))
    log = folder / "server.log"

    def configure(name, **config):
        body = json.dumps({key.replace("_", "."): str(value) for key, value in config.items()}).encode()
        request = urllib.request.Request(f"http://{HOST}:{port}/connectors/{name}/config", body, {"Content-Type": "application/json"}, method="PUT")
        urllib.request.urlopen(request, timeout=60).close()

    def is_up():
        assert process.poll() is None, log.read_text()[-3000:]
        with contextlib.suppress(OSError), urllib.request.urlopen(f"http://{HOST}:{port}/connectors", timeout=60):
            return True

    with open(folder / "stdout", "ab") as out:
        process = subprocess.Popen(java(VERSIONS[0], f"org.apache.kafka.connect.cli.Connect{kind}", properties, logs=folder), stdout=out, stderr=out)
    try:
        eventually("the worker is up", is_up, 60)
        yield configure
        process.terminate()
        process.wait(60)
    finally:
        process.kill()
        process.wait()


@pytest.mark.parametrize("kind", ["Standalone", "Distributed"])
def test_a_file_over_restarts(nodes, topic, tmp_path, kind):
    """A distributed worker has its connectors and offsets in compacted topics, a standalone one its offsets in a file."""
    node, source, sink = nodes(), tmp_path / "source", tmp_path / "sink"
    for turn in range(2):
        with open(source, "a") as file:
            file.writelines(f"{turn}:{n}\n" for n in range(500))
        with worker(node, kind, tmp_path) as configure:
            if turn == 0 or kind == "Standalone":
                configure("in", connector_class="FileStreamSource", file=source, topic=topic)
                configure("out", connector_class="FileStreamSink", file=sink, topics=topic)
            eventually("the lines come out", lambda: sink.exists() and sink.stat().st_size >= source.stat().st_size, 60)
        assert sink.read_text() == source.read_text(), "each line is there once"
        node.kill()
        node.start()
