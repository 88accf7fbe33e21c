"""The sandbox's registry, a mock registry, and the Python that has Confluent's serializers."""
import contextlib
import http.server
import json
import pathlib
import ssl
import subprocess
import threading
import urllib.request
from collections.abc import Callable, Iterator

from support.cache import python
from support.node import HOST
from support.run import ROOT

PACKAGES = ["confluent-kafka[avro,json,protobuf]==2.16.1", "fastavro==1.15.0", "jsonschema==4.26.0", "protobuf==7.37.1"]


def run_serializers(script: pathlib.Path, *arguments: object) -> None:
    subprocess.run([python(PACKAGES), "-B", script, *map(str, arguments)], check=True, timeout=900, env={"PYTHONPATH": str(ROOT / "ci")})


@contextlib.contextmanager
def start_sandbox(binary: pathlib.Path) -> Iterator[dict[str, str]]:
    """Yields its addresses."""
    command = [str(binary), "sandbox", "--nodes=1", f"--console={HOST}:0", "--set=auto.create.topics.enable=true", "--output=json"]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
        try:
            assert process.stdout
            yield json.loads(process.stdout.readline())
        finally:
            process.terminate()


def register(sandbox: dict[str, str], subject: str, schema: object) -> bytes:
    """Registers an Avro schema, and returns the bytes that name it in a record."""
    body = json.dumps({"schema": json.dumps(schema)}).encode()
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"{sandbox['registry']}/subjects/{subject}/versions", body) as reply:
        return b"\0" + int(json.load(reply)["id"]).to_bytes(4)


@contextlib.contextmanager
def mock_registry(respond: Callable[[http.server.BaseHTTPRequestHandler], tuple[int, object]],
                  tls: ssl.SSLContext | None = None) -> Iterator[str]:
    """`respond` maps a request to a status and a body. Yields the URL."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            status, body = respond(self)
            data = json.dumps(body).encode()
            self.send_response(status)
            self.send_header("Content-Length", str(len(data)))
            self.send_header("Location", "/moved")
            self.end_headers()
            self.wfile.write(data)

    with http.server.ThreadingHTTPServer((HOST, 0), Handler) as server:
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"{'https' if tls else 'http'}://{HOST}:{server.server_port}"
        finally:
            server.shutdown()
