"""HTTP requests to a port on loopback."""
import contextlib
import http.client

from support.node import HOST


def request(port: int, route: str, body: str | None = None) -> tuple[int, str]:
    """Sends a request such as `GET /ready`, and returns the status and the body."""
    method, path = route.split()
    with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=120)) as connection:
        # /metrics declares its counters only to a client that names a format.
        connection.request(method, path, body, headers={"Accept": "text/plain, application/json"})
        response = connection.getresponse()
        return response.status, response.read().decode()
