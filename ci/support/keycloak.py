"""Keycloak from Maven Central on loopback, over HTTPS, with one realm."""
import json
import os
import pathlib
import shutil
import ssl
import urllib.parse
import urllib.request
from typing import Any

from support.cache import CACHE, locked
from support.node import HOST
from support.pki import Authority
from support.run import sh
from support.server import Server

VERSION, REALM, AUDIENCE = "26.5.6", "test", "kafka"
# Keycloak decodes the Authorization header, so this secret needs sasl.oauthbearer.header.urlencode.
SECRET = "a+b%2Fc"
BUILD_OPTIONS = ["--db=dev-file", "--health-enabled=false", "--metrics-enabled=false", "--tracing-enabled=false"]
VARIABLES = {"PATH": os.environ["PATH"], "QUARKUS_ANALYTICS_DISABLED": "true",
             "JAVA_OPTS_APPEND": "-XX:TieredStopAtLevel=1 -Djava.net.preferIPv4Stack=true"}


def program() -> pathlib.Path:
    home = CACHE / f"keycloak-{VERSION}"
    with locked("keycloak.lock"):
        if not (home / "ready").exists():
            shutil.rmtree(home, ignore_errors=True)
            home.mkdir()
            sh(["mvn", "-q", "-B", "dependency:copy", f"-Dartifact=org.keycloak:keycloak-quarkus-dist:{VERSION}:tar.gz",
                f"-DoutputDirectory={home}"], quiet=True, cwd=home)
            (archive,) = home.glob("*.tar.gz")
            sh(["tar", "xzf", archive, "--strip-components=1"], quiet=True, cwd=home)
            archive.unlink()
            sh([home / "bin" / "kc.sh", "build", *BUILD_OPTIONS], VARIABLES, quiet=True)
            (home / "ready").touch()
    return home / "bin" / "kc.sh"


class Keycloak(Server):
    def __init__(self, directory: pathlib.Path) -> None:
        super().__init__(directory)
        self.identity = Authority(directory / "pki").issue("keycloak")
        self.url = f"https://{self.address}"
        self.issuer = f"{self.url}/realms/{REALM}"
        self.token_url, self.jwks_url = (f"{self.issuer}/protocol/openid-connect/{name}" for name in ("token", "certs"))

    def start(self) -> None:
        options = {"http-host": HOST, "https-port": self.port, "hostname": self.url, "cache": "local",
                   "https-certificate-file": self.identity.cert, "https-certificate-key-file": self.identity.key,
                   "db-url": f"jdbc:h2:file:{self.directory}/db;NON_KEYWORDS=VALUE",
                   "bootstrap-admin-client-id": "admin", "bootstrap-admin-client-secret": SECRET}
        variables = {f"KC_{name.upper().replace('-', '_')}": str(value) for name, value in options.items()}
        self.launch([program(), "start", "--optimized"], VARIABLES | variables, lambda: self.token("admin", "master"))

    def call(self, method: str, path: str, body: str, headers: dict[str, str]) -> Any:
        request = urllib.request.Request(f"{self.url}/{path}", body.encode() or None, headers, method=method)
        tls = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=self.identity.ca))
        with urllib.request.build_opener(urllib.request.ProxyHandler({}), tls).open(request, timeout=60) as response:
            return json.loads(response.read() or "null")

    def token(self, client: str, realm: str = REALM) -> str:
        form = urllib.parse.urlencode({"grant_type": "client_credentials", "client_id": client, "client_secret": SECRET})
        return str(self.call("POST", f"realms/{realm}/protocol/openid-connect/token", form, {})["access_token"])

    def admin(self, method: str, path: str, body: object = None) -> Any:
        headers = {"Authorization": f"Bearer {self.token('admin', 'master')}", "Content-Type": "application/json"}
        return self.call(method, f"admin/realms{path}", json.dumps(body) if body else "", headers)

    def create_realm(self, clients: list[str], lifetime_s: int) -> None:
        audience = {"name": "audience", "protocol": "openid-connect", "protocolMapper": "oidc-audience-mapper",
                    "config": {"included.custom.audience": AUDIENCE, "access.token.claim": "true"}}
        self.admin("POST", "", {"realm": REALM, "enabled": True, "accessTokenLifespan": lifetime_s, "clients": [
            {"clientId": name, "secret": SECRET, "serviceAccountsEnabled": True, "protocolMappers": [audience]} for name in clients]})

    def rotate_key(self) -> None:
        """Signs with a new key from now on. The earlier keys stay in the key set."""
        before = self.admin("GET", f"/{REALM}/keys")
        priority = str(max(key["providerPriority"] for key in before["keys"]) + 1)
        self.admin("POST", f"/{REALM}/components", {"name": f"rsa-{priority}", "providerId": "rsa-generated",
                                                    "providerType": "org.keycloak.keys.KeyProvider", "config": {"priority": [priority]}})
        assert self.admin("GET", f"/{REALM}/keys")["active"]["RS256"] != before["active"]["RS256"], "the signing key is the same"
