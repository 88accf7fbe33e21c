"""Runs `highwater sandbox` and calls its HTTP API."""
import contextlib
import http.client
import json
import subprocess
import urllib.parse
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any

from ._binary import HighwaterError, running

# Longer than the 60 seconds after which the sandbox itself reports a timeout.
TIMEOUT_SECONDS = 120


class SandboxError(HighwaterError):
    """The sandbox did not start, or rejected a request."""


@dataclass(frozen=True)
class Sandbox:
    """A running cluster. Its nodes are numbered from 1."""

    bootstrap: str
    """The value for the clients' `bootstrap.servers`."""
    api: str
    """The URL of the HTTP API."""
    registry: str = ""
    """The URL of the schema registry."""

    def status(self) -> dict[str, Any]:
        """Returns the nodes, the controller, the leaders and ISRs, the faults in force, and the number of dropped responses."""
        return dict(self.get("status"))

    def leader(self, topic: str, partition: int) -> int:
        """Returns the node that leads the partition."""
        return int(self.get("leader", topic=topic, partition=partition)["node"])

    def coordinator(self, *, group: str | None = None, transactional_id: str | None = None) -> int:
        """Returns the node that coordinates either a group or a transactional ID."""
        return int(self.get("coordinator", group=group, transactional_id=transactional_id)["node"])

    def create_topic(self, topic: str, partitions: int = 1) -> None:
        self.post("create-topic", topic=topic, partitions=partitions)

    def wait_until_stable(self) -> None:
        """Waits until unreachable nodes are fenced, their partitions have new leaders, and all other nodes are in the ISRs."""
        self.post("wait-until-stable")

    def kill(self, node: int) -> None:
        """Stops the node without a controlled shutdown."""
        self.post("kill", node=node)

    def restart(self, node: int) -> None:
        """Starts a killed node with its data and its address."""
        self.post("restart", node=node)

    def partition(self, *nodes: int) -> None:
        """Cuts the network between these nodes and the other nodes. Clients still reach all nodes."""
        self.post("partition", nodes=",".join(map(str, nodes)))

    def isolate(self, node: int) -> None:
        """Cuts the node off from the other nodes and from clients."""
        self.post("isolate", node=node)

    def delay(self, node: int, ms: int) -> None:
        """Delays all traffic to and from the node."""
        self.post("delay", node=node, ms=ms)

    def heal(self) -> None:
        """Ends all network partitions, isolations and delays."""
        self.post("heal")

    def move_leader(self, topic: str, partition: int) -> int:
        """Makes another in-sync replica the leader, and returns its node."""
        return int(self.post("move-leader", topic=topic, partition=partition)["node"])

    def move_coordinator(self, *, group: str | None = None, transactional_id: str | None = None) -> int:
        """Moves the coordinator of either a group or a transactional ID, and returns its new node."""
        return int(self.post("move-coordinator", group=group, transactional_id=transactional_id)["node"])

    def drop_response(self, api: str) -> None:
        """Drops the next successful response of `produce`, `offset-commit`, `txn-offset-commit` or `end-txn`."""
        self.post("drop-response", api=api)

    def start_schedule(self, faults: str | Iterable[str] | None = None, *, seed: int | None = None, interval_ms: int | None = None) -> int:
        """Injects faults until `stop_schedule`, and returns the seed. By default it uses all kinds of fault and a random seed."""
        if faults is not None and not isinstance(faults, str):
            faults = ",".join(faults)
        return int(self.post("start-schedule", faults=faults, seed=seed, interval_ms=interval_ms)["seed"])

    def stop_schedule(self) -> int:
        """Stops the schedule, and returns the number of steps that it took."""
        return int(self.post("stop-schedule")["steps"])

    def get(self, path: str, **parameters: object) -> Any:
        """Calls any GET route, as in `get("leader", topic="orders", partition=0)`."""
        return self._request("GET", path, parameters)

    def post(self, path: str, **parameters: object) -> Any:
        """Calls any POST route, as in `post("kill", node=2)`. Write `transactional-id` as `transactional_id`."""
        return self._request("POST", path, parameters)

    def _request(self, method: str, path: str, parameters: dict[str, object]) -> Any:
        query = urllib.parse.urlencode({name.replace("_", "-"): value for name, value in parameters.items() if value is not None})
        # Unlike urllib.request, http.client ignores HTTP_PROXY.
        connection = http.client.HTTPConnection(self.api.removeprefix("http://"), timeout=TIMEOUT_SECONDS)
        with contextlib.closing(connection):
            connection.request(method, f"/{path}?{query}")
            response = connection.getresponse()
            body = json.load(response)
        if response.status != http.HTTPStatus.OK:
            raise SandboxError(body["error"])
        return body


@contextlib.contextmanager
def start(*arguments: str) -> Iterator[Sandbox]:
    """Runs `highwater sandbox` with these arguments, such as `"--topic", "orders:3"`, until the block ends."""
    with running(["sandbox", "--output", "json", *arguments], subprocess.PIPE) as process:
        # The line is printed once the cluster is ready.
        line = process.stdout.readline() if process.stdout else ""
        if not line:
            raise SandboxError(f"highwater sandbox exited with status {process.wait()}: see its stderr")
        started = json.loads(line)
        yield Sandbox(started["bootstrap"], started["api"], started.get("registry", ""))
