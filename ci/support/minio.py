"""A real S3 server on loopback (MinIO from conda-forge), and a minimal client for it."""
import contextlib
import dataclasses
import hashlib
import hmac
import http.client
import pathlib
import subprocess
import time
import urllib.parse
from collections.abc import Iterator
from xml.etree import ElementTree

from support.cache import conda_program
from support.node import HOST, eventually, steady_port
from support.run import Failed

VERSION = "2025.01.20.14.49.07"
BUCKET, REGION, KEY_ID, SECRET = "history", "us-east-1", "test-key", "test-secret"


def program() -> pathlib.Path:
    return conda_program("minio", "minio-server", VERSION)


@dataclasses.dataclass(frozen=True)
class Object:
    key: str
    size: int
    is_multipart: bool


class Minio:
    """A server with one bucket. It keeps its port and its objects across restarts."""

    process: subprocess.Popen[bytes]

    def __init__(self, directory: pathlib.Path) -> None:
        self.directory, self.port = directory, steady_port()
        self.address = f"{HOST}:{self.port}"

    def settings(self) -> dict[str, str]:
        """Returns the settings with which a node uses the bucket."""
        values = {"url": f"s3://{BUCKET}/tiered", "endpoint": f"http://{self.address}", "region": REGION,
                  "access.key.id": KEY_ID, "secret.access.key": SECRET}
        return {f"remote.log.storage.{key}": value for key, value in values.items()}

    def start(self) -> None:
        is_new = not self.directory.exists()
        self.directory.mkdir(exist_ok=True)
        environment = {"HOME": str(self.directory), "MINIO_ROOT_USER": KEY_ID, "MINIO_ROOT_PASSWORD": SECRET, "MINIO_UPDATE": "off",
                       "MINIO_BROWSER": "off", "MINIO_CALLHOME_ENABLE": "off", "MINIO_PROMETHEUS_AUTH_TYPE": "public"}
        with open(self.directory / "log", "ab") as log:
            self.process = subprocess.Popen([program(), "server", self.directory / "data", "--address", self.address],
                                            env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        eventually("MinIO is ready", self.is_ready, 60, 0.1)
        if is_new:
            self.call("PUT", f"/{BUCKET}")

    def is_ready(self) -> bool:
        if self.process.poll() is not None:
            raise Failed(f"MinIO exited:\n{(self.directory / 'log').read_text()[-2000:]}")
        try:
            self.call("GET", "/minio/health/cluster", is_signed=False)
        except (OSError, Failed):
            return False
        return True

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def connect(self) -> contextlib.closing[http.client.HTTPConnection]:
        return contextlib.closing(http.client.HTTPConnection(HOST, self.port, timeout=60))

    def signature(self, method: str, path: str, query: str) -> dict[str, str]:
        """Returns the headers of AWS Signature Version 4 for a request without a body."""
        now, body = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()), hashlib.sha256().hexdigest()
        headers = {"host": self.address, "x-amz-content-sha256": body, "x-amz-date": now}
        names, scope = ";".join(headers), f"{now[:8]}/{REGION}/s3/aws4_request"
        canonical = "\n".join([method, path, query, *(f"{name}:{value}" for name, value in headers.items()), "", names, body])
        signed = f"AWS4{SECRET}".encode()
        for part in (*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(canonical.encode()).hexdigest()}"):
            signed = hmac.digest(signed, part.encode(), "sha256")
        return headers | {"authorization": f"AWS4-HMAC-SHA256 Credential={KEY_ID}/{scope}, SignedHeaders={names}, Signature={signed.hex()}"}

    def send(self, connection: http.client.HTTPConnection, method: str, path: str, query: str = "",
             is_signed: bool = True) -> http.client.HTTPResponse:
        path = urllib.parse.quote(path)
        connection.request(method, f"{path}?{query}", headers=self.signature(method, path, query) if is_signed else {})
        response = connection.getresponse()
        if response.status != 200:
            raise Failed(f"MinIO answered {method} {path} with {response.status}: {response.read()[:500]!r}")
        return response

    def call(self, method: str, path: str, query: str = "", is_signed: bool = True) -> bytes:
        with self.connect() as connection:
            return self.send(connection, method, path, query, is_signed).read()

    def objects(self) -> list[Object]:
        """Returns all objects but the clusters' markers."""
        return [entry for entry in self.list_all() if "/markers/" not in entry.key]

    def list_all(self) -> list[Object]:
        listing = ElementTree.fromstring(self.call("GET", f"/{BUCKET}", "list-type=2"))
        if listing.findtext("{*}IsTruncated") != "false":
            raise Failed("the bucket has more objects than one listing returns")
        # The ETag of a multipart upload ends with a dash and the number of parts.
        return [Object(entry.findtext("{*}Key", ""), int(entry.findtext("{*}Size", "")), "-" in entry.findtext("{*}ETag", ""))
                for entry in listing.iterfind("{*}Contents")]

    def download(self, objects: list[Object]) -> int:
        """Reads the objects in turn over one connection, with one GET each. Discards the bytes, and returns their number."""
        buffer, total = bytearray(1 << 20), 0
        with self.connect() as connection:
            for entry in objects:
                response = self.send(connection, "GET", f"/{BUCKET}/{entry.key}")
                while count := response.readinto(buffer):
                    total += count
        return total

    def metrics(self) -> str:
        """Returns the server's own counts of S3 requests and bytes, in Prometheus format."""
        return self.call("GET", "/minio/metrics/v3/api/requests", is_signed=False).decode()


@contextlib.contextmanager
def running(directory: pathlib.Path) -> Iterator[Minio]:
    store = Minio(directory)
    try:
        store.start()
        yield store
    finally:
        if hasattr(store, "process"):
            store.kill()
