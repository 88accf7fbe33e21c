"""Runs `highwater sandbox` and calls its HTTP API. It needs only the standard library, so you can copy it into your project."""
import contextlib
import http.client
import json
import os
import subprocess
import urllib.parse
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

# Longer than the 60 seconds after which the sandbox itself reports a timeout.
TIMEOUT_SECONDS = 120


class SandboxError(Exception):
    """The sandbox did not start, or rejected a request."""


@dataclass(frozen=True)
class Sandbox:
    bootstrap: str
    api: str

    def get(self, path: str, **parameters: object) -> Any:
        """Reads state, as in `get("leader", topic="orders", partition=0)`."""
        return self._request("GET", path, parameters)

    def post(self, path: str, **parameters: object) -> Any:
        """Injects a fault, as in `post("kill", node=2)`. Write `transactional-id` as `transactional_id`."""
        return self._request("POST", path, parameters)

    def _request(self, method: str, path: str, parameters: dict[str, object]) -> Any:
        query = urllib.parse.urlencode({name.replace("_", "-"): value for name, value in parameters.items()})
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
    """Starts a sandbox with these command-line arguments. The binary is $HIGHWATER_BINARY, or `highwater` on the PATH."""
    command = [os.environ.get("HIGHWATER_BINARY", "highwater"), "sandbox", "--output", "json", *arguments]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True) as process:
        try:
            # The line is printed once the cluster is ready.
            line = process.stdout.readline() if process.stdout else ""
            if not line:
                raise SandboxError(f"highwater sandbox exited with status {process.wait()}: see its stderr")
            started = json.loads(line)
            yield Sandbox(started["bootstrap"], started["api"])
        finally:
            process.terminate()
