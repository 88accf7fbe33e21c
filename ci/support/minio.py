"""A real S3 server on loopback (MinIO from conda-forge), and a minimal client for it."""
import contextlib
import hashlib
import hmac
import http.client
import pathlib
import re
import time
import urllib.parse
from xml.etree import ElementTree

from support.cache import conda_program
from support.node import HOST
from support.object_store import BUCKET, Object, ObjectStore
from support.run import Failed

VERSION = "2025.01.20.14.49.07"
REGION, KEY_ID, SECRET = "us-east-1", "test-key", "test-secret"


def program() -> pathlib.Path:
    return conda_program("minio", "minio-server", VERSION)


class Minio(ObjectStore):
    wrong_key_code = "SignatureDoesNotMatch"

    def location(self) -> dict[str, str]:
        return {"url": f"s3://{BUCKET}/tiered", "endpoint": f"http://{self.address}", "region": REGION,
                "access.key.id": KEY_ID, "secret.access.key": SECRET}

    def start(self) -> None:
        environment = {"MINIO_ROOT_USER": KEY_ID, "MINIO_ROOT_PASSWORD": SECRET, "MINIO_UPDATE": "off",
                       "MINIO_BROWSER": "off", "MINIO_CALLHOME_ENABLE": "off", "MINIO_PROMETHEUS_AUTH_TYPE": "public"}
        self.launch([program(), "server", self.directory / "data", "--address", self.address], environment,
                    lambda: self.call("GET", "/minio/health/cluster", is_signed=False))

    def create_bucket(self) -> None:
        self.call("PUT", f"/{BUCKET}")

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
        if response.status not in (200, 204):
            raise Failed(f"MinIO answered {method} {path} with {response.status}: {response.read()[:500]!r}")
        return response

    def call(self, method: str, path: str, query: str = "", is_signed: bool = True) -> bytes:
        with self.connect() as connection:
            return self.send(connection, method, path, query, is_signed).read()

    def delete(self, key: str) -> None:
        self.call("DELETE", f"/{BUCKET}/{key}")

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

    def sent_bytes(self) -> float:
        return sum(map(float, re.findall(r"^minio_api_requests_traffic_sent_bytes\S* (\S+)", self.metrics(), re.M)))
