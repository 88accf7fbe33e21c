"""Microsoft's emulator of Azure Blob Storage on loopback, over HTTPS, and a minimal client for it."""
import base64
import contextlib
import email.utils
import hmac
import http.client
import pathlib
import re
import ssl
import urllib.parse
from xml.etree import ElementTree

from support.cache import conda_program, npm
from support.node import HOST
from support.object_store import BUCKET, Object, ObjectStore
from support.pki import PASSWORD, Authority
from support.run import Failed

PACKAGE, NODE_VERSION = "azurite@3.37.0", "22"
ACCOUNT, KEY = "account", base64.b64encode(b"test-secret").decode()


class Azurite(ObjectStore):
    wrong_key_code = "AuthorizationFailure"

    def __init__(self, directory: pathlib.Path) -> None:
        super().__init__(directory)
        authority = Authority(directory / "pki")
        self.identity, self.trust_store = authority.issue("azurite"), authority.trust_store("PKCS12")

    def location(self) -> dict[str, str]:
        return {"url": f"az://{BUCKET}/tiered", "endpoint": f"https://{self.address}/{ACCOUNT}", "access.key.id": ACCOUNT,
                "secret.access.key": KEY, "ssl.truststore.location": str(self.trust_store), "ssl.truststore.password": PASSWORD}

    def start(self) -> None:
        self.launch([conda_program("node", "nodejs", NODE_VERSION), npm(PACKAGE) / ".bin" / "azurite-blob", "--disableTelemetry",
                     "--blobHost", HOST, "--blobPort", self.port, "--location", self.directory, "--cert", self.identity.cert,
                     "--key", self.identity.key], {"AZURITE_ACCOUNTS": f"{ACCOUNT}:{KEY}"}, lambda: self.call("GET", "", comp="list"))

    def interrupt(self) -> None:
        # Azurite saves its index only every few seconds, so SIGKILL would lose objects that it has acknowledged.
        self.stop()

    def call(self, method: str, path: str, tier: str = "", **query: str) -> bytes:
        """Sends a request without a body, signed with Shared Key."""
        path = urllib.parse.quote(f"/{ACCOUNT}/{path}")
        headers = {"x-ms-date": email.utils.formatdate(usegmt=True), "x-ms-version": "2023-11-03"}
        if tier:
            headers["x-ms-access-tier"] = tier
        # The eleven standard headers are empty.
        signed = [method, *[""] * 11, *map(":".join, sorted(headers.items())), f"/{ACCOUNT}{path}", *map(":".join, sorted(query.items()))]
        signature = base64.b64encode(hmac.digest(base64.b64decode(KEY), "\n".join(signed).encode(), "sha256")).decode()
        headers["authorization"] = f"SharedKey {ACCOUNT}:{signature}"
        context = ssl.create_default_context(cafile=self.identity.ca)
        with contextlib.closing(http.client.HTTPSConnection(HOST, self.port, timeout=60, context=context)) as connection:
            connection.request(method, f"{path}?{urllib.parse.urlencode(query)}", headers=headers)
            response = connection.getresponse()
            if response.status >= 300:
                raise Failed(f"Azurite answered {method} {path} with {response.status}: {response.read()[:500]!r}")
            return response.read()

    def create_bucket(self) -> None:
        self.call("PUT", BUCKET, restype="container")

    def list_all(self) -> list[Object]:
        listing = ElementTree.fromstring(self.call("GET", BUCKET, restype="container", comp="list"))
        if listing.findtext("NextMarker"):
            raise Failed("the container has more objects than one listing returns")
        # A blob that was put together from blocks has no MD5.
        return [Object(blob.findtext("Name", ""), int(blob.findtext("*/Content-Length", "")), not blob.findtext("*/Content-MD5"))
                for blob in listing.iter("Blob")]

    def delete(self, key: str) -> None:
        self.call("DELETE", f"{BUCKET}/{key}")

    def set_tier(self, key: str, tier: str) -> None:
        self.call("PUT", f"{BUCKET}/{key}", tier, comp="tier")

    def sent_bytes(self) -> float:
        return sum(map(int, re.findall(r'"GET [^"]*" 20\d (\d+)', self.log.read_text())))
