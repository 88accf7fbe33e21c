"""A distributed Kafka Connect worker."""
import contextlib
import json
import urllib.request
from collections.abc import Mapping
from typing import Any

from support import kafka
from support.node import HOST, steady_port
from system.applications.rig import KAFKA, Rig, classpath, write_properties


class Worker:
    """A worker with the jars of `plugin` on its class path. It reads and writes JSON without schemas."""

    def __init__(self, rig: Rig, name: str, plugin: str, more: Mapping[str, object]) -> None:
        self.rig, self.address = rig, f"{HOST}:{steady_port()}"
        settings = {
            "bootstrap.servers": rig.address, "group.id": "connect", "listeners": f"http://{self.address}",
            "plugin.discovery": "service_load", "offset.flush.interval.ms": 2000,
            # By default the tasks of a killed worker wait five minutes for its return.
            "scheduled.rebalance.max.delay.ms": 0,
            **{f"{side}.converter": "org.apache.kafka.connect.json.JsonConverter" for side in ("key", "value")},
            **{f"{side}.converter.schemas.enable": "false" for side in ("key", "value")},
            **{f"{kind}.storage.topic": f"connect-{kind}" for kind in ("config", "offset", "status")},
            **more,
        }
        properties = write_properties(rig.directory / f"{name}.properties", settings)
        jars = f"{kafka.classpath(KAFKA)}:{classpath(plugin)}"
        self.program = rig.java(name, jars, "org.apache.kafka.connect.cli.ConnectDistributed", properties)

    def call(self, method: str, path: str, body: object = None) -> Any:
        data = json.dumps(body).encode() if body else None
        request = urllib.request.Request(f"http://{self.address}/{path}", data, {"Content-Type": "application/json"}, method=method)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=120) as response:
            return json.load(response)

    def is_healthy(self) -> bool:
        with contextlib.suppress(OSError):
            return bool(self.call("GET", "health")["status"] == "healthy")
        return False

    def await_health(self) -> None:
        self.rig.wait("the worker is healthy", self.is_healthy)

    def create_connector(self, name: str, config: Mapping[str, object]) -> None:
        self.call("PUT", f"connectors/{name}/config", {key: str(value) for key, value in config.items()})

    def running_tasks(self, connector: str) -> list[str]:
        """Returns the worker's address for each task that is running."""
        return [task["worker_id"] for task in self.call("GET", f"connectors/{connector}/status")["tasks"] if task["state"] == "RUNNING"]
