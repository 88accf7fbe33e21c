"""Certificates, key stores and OAuth tokens for tests, made with the `openssl` and `keytool` commands."""

import base64
import contextlib
import dataclasses
import http.server
import ipaddress
import json
import pathlib
import secrets
import ssl
import subprocess
import threading
import time
import urllib.parse
from collections.abc import Iterator, Mapping, Sequence
from typing import Literal

from support.node import HOST
from support.run import Failed

# The default password of key stores, trust stores and encrypted keys.
PASSWORD = "store-secret"

KeyType = Literal["ec", "rsa"]


def _run(*command: str | pathlib.Path, stdin: bytes = b"") -> bytes:
    done = subprocess.run(command, input=stdin, capture_output=True, timeout=60)
    if done.returncode:
        raise Failed(f"`{' '.join(map(str, command))}` failed:\n{(done.stdout + done.stderr).decode(errors='replace')}")
    return done.stdout


def _keytool(*arguments: str | pathlib.Path) -> None:
    _run("keytool", "-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC", *arguments, "-noprompt")


def _generate_key(path: pathlib.Path, key_type: KeyType) -> None:
    option = "ec_paramgen_curve:P-256" if key_type == "ec" else "rsa_keygen_bits:2048"
    _run("openssl", "genpkey", "-algorithm", key_type.upper(), "-pkeyopt", option, "-out", path)


def _alternative_name(name: str) -> str:
    try:
        return f"IP:{ipaddress.ip_address(name)}"
    except ValueError:
        return f"DNS:{name}"


@dataclasses.dataclass(frozen=True)
class Identity:
    """A leaf certificate, its unencrypted PKCS#8 key and its CA's certificate, as PEM files. The methods write other formats."""

    cert: pathlib.Path
    key: pathlib.Path
    ca: pathlib.Path

    def encrypted_key(self, password: str = PASSWORD) -> pathlib.Path:
        """Writes the key as encrypted PKCS#8, with PBES2 and AES-256."""
        path = self.cert.with_suffix(".encrypted.key")
        _run("openssl", "pkcs8", "-topk8", "-v2", "aes-256-cbc", "-in", self.key, "-passout", f"pass:{password}", "-out", path)
        return path

    def pem(self, password: str | None = None, pbes1: bool = False) -> pathlib.Path:
        """Writes Kafka's PEM key store: the key, encrypted if there is a password, and then the chain.

        Kafka on Java 17 cannot read PBES2. With `pbes1` the key is encrypted with PBE-SHA1-3DES, which Kafka can read.
        """
        if password is None:
            suffix, key = ".pem", self.key.read_bytes()
        elif pbes1:
            command = ["openssl", "pkcs8", "-topk8", "-v1", "PBE-SHA1-3DES", "-passout", f"pass:{password}"]
            suffix, key = ".pbes1.pem", _run(*command, "-in", self.key)
        else:
            suffix, key = ".encrypted.pem", self.encrypted_key(password).read_bytes()
        path = self.cert.with_suffix(suffix)
        path.write_bytes(key + self.cert.read_bytes() + self.ca.read_bytes())
        return path

    def pkcs12(self, password: str = PASSWORD) -> pathlib.Path:
        """Writes a PKCS#12 key store."""
        path = self.cert.with_suffix(".p12")
        files: list[str | pathlib.Path] = ["-in", self.cert, "-inkey", self.key, "-certfile", self.ca, "-out", path]
        _run("openssl", "pkcs12", "-export", "-name", "key", "-passout", f"pass:{password}", *files)
        return path

    def jks(self, password: str = PASSWORD, key_password: str | None = None) -> pathlib.Path:
        """Writes a JKS key store. The key's password defaults to the store's."""
        path = self.cert.with_suffix(".jks")
        path.unlink(missing_ok=True)
        source = ["-srckeystore", str(self.pkcs12(password)), "-srcstoretype", "PKCS12", "-srcstorepass", password, "-srcalias", "key"]
        target = ["-destkeystore", str(path), "-deststoretype", "JKS", "-deststorepass", password]
        _keytool("-importkeystore", *source, *target, "-destkeypass", key_password or password)
        return path


class Authority:
    """A self-signed CA that keeps its files in `directory`. `cert` is also a PEM trust store."""

    def __init__(self, directory: pathlib.Path, name: str = "ca", key_type: KeyType = "ec") -> None:
        directory.mkdir(parents=True, exist_ok=True)
        self.directory, self.cert, self.key = directory, directory / f"{name}.crt", directory / f"{name}.key"
        _generate_key(self.key, key_type)
        request = _run("openssl", "req", "-new", "-key", self.key, "-subj", f"/CN={name}")
        extensions = self.cert.with_suffix(".ext")
        extensions.write_text("basicConstraints=critical,CA:TRUE\nkeyUsage=critical,keyCertSign,cRLSign\nsubjectKeyIdentifier=hash\n")
        _run("openssl", "x509", "-req", "-signkey", self.key, "-days", "30", "-extfile", extensions, "-out", self.cert, stdin=request)

    def issue(
        self,
        name: str,
        *,
        subject: str | None = None,
        names: Sequence[str] = (),
        key_type: KeyType = "ec",
        expired: bool = False,
        v1: bool = False,
        san: bool = True,
        usage: str = "digitalSignature",
        is_ca: bool = False,
    ) -> Identity:
        """Issues a certificate for servers and clients, valid for localhost, 127.0.0.1 and `names`.

        `name` names the files. `subject` has OpenSSL's form and defaults to `/CN=name`. Kafka reverses the order: `/O=x/CN=a`
        becomes the principal `User:CN=a,O=x`. An X.509 v1 certificate has no extensions, and so no subject alternative names.
        """
        leaf = Identity(self.directory / f"{name}.crt", self.directory / f"{name}.key", self.cert)
        _generate_key(leaf.key, key_type)
        new = ["openssl", "req", "-new", "-key", str(leaf.key), "-subj", subject or f"/CN={name}"]
        signing = ["-CA", str(self.cert), "-CAkey", str(self.key), "-set_serial", str(secrets.randbits(63)), "-out", str(leaf.cert)]
        signing += ["-days", "-1" if expired else "30"]
        if v1 and b"-x509v1" in subprocess.run(["openssl", "req", "-help"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout:
            # From OpenSSL 3.2 on, `x509 -req` always writes version 3.
            _run(*new, "-x509v1", "-config", "/dev/null", *signing)
            return leaf
        if not v1:
            lines = [f"basicConstraints=CA:{str(is_ca).upper()}", f"keyUsage=critical,{usage}", "extendedKeyUsage=serverAuth,clientAuth"]
            if san:
                lines.append("subjectAltName=" + ",".join(map(_alternative_name, ["localhost", HOST, *names])))
            extensions = leaf.cert.with_suffix(".ext")
            extensions.write_text("\n".join(lines) + "\n")
            signing += ["-extfile", str(extensions)]
        _run("openssl", "x509", "-req", *signing, stdin=_run(*new))
        return leaf

    def trust_store(self, store_type: Literal["PKCS12", "JKS"], password: str = PASSWORD) -> pathlib.Path:
        """Writes a trust store with the CA's certificate."""
        path = self.cert.with_suffix(".trust.jks" if store_type == "JKS" else ".trust.p12")
        path.unlink(missing_ok=True)
        _keytool("-importcert", "-alias", "ca", "-file", self.cert, "-keystore", path, "-storetype", store_type, "-storepass", password)
        return path


def _base64url(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class Issuer:
    """Signs JSON Web Tokens with RS256. `jwks` is the file with its public key."""

    def __init__(self, directory: pathlib.Path, key_id: str = "key-1", issuer: str = "test-issuer", audience: str = "kafka") -> None:
        directory.mkdir(parents=True, exist_ok=True)
        self.key_id, self.issuer, self.audience = key_id, issuer, audience
        # While serving, this many further requests get a 503.
        self.failures = 0
        self.key, self.jwks = directory / f"{key_id}.key", directory / f"{key_id}.jwks.json"
        _generate_key(self.key, "rsa")
        modulus = bytes.fromhex(_run("openssl", "rsa", "-in", self.key, "-noout", "-modulus").decode().partition("=")[2])
        public = {"kty": "RSA", "use": "sig", "alg": "RS256", "kid": key_id, "n": _base64url(modulus), "e": "AQAB"}
        self.jwks.write_text(json.dumps({"keys": [public]}))

    def token(self, subject: str, seconds: int = 3600, **claims: object) -> str:
        """Returns a token that expires in `seconds`. Keywords add or replace claims, and `None` removes one."""
        now = int(time.time())
        payload = {"iss": self.issuer, "aud": self.audience, "sub": subject, "iat": min(now, now + seconds), "exp": now + seconds} | claims
        parts = [{"alg": "RS256", "typ": "JWT", "kid": self.key_id}, {key: value for key, value in payload.items() if value is not None}]
        signed = ".".join(_base64url(json.dumps(part).encode()) for part in parts)
        return f"{signed}.{_base64url(_run('openssl', 'dgst', '-sha256', '-sign', self.key, stdin=signed.encode()))}"

    @contextlib.contextmanager
    def serve(self, clients: Mapping[str, str], identity: Identity | None = None, seconds: int = 3600,
              client_authority: pathlib.Path | None = None) -> Iterator[str]:
        """Serves `GET /jwks` and `POST /token` on loopback, and yields the base URL. With an identity, it uses HTTPS.

        `clients` maps client ids to secrets, for the client credentials grant. A token's subject is the client id.
        With `client_authority`, the server demands a client certificate from that authority.
        """
        issuer = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def respond(self, status: int, body: object) -> None:
                if issuer.failures:
                    issuer.failures, status, body = issuer.failures - 1, 503, {}
                data = json.dumps(body).encode()
                self.send_response(status)
                self.send_header("Content-Type", "application/json")
                self.send_header("Content-Length", str(len(data)))
                self.end_headers()
                self.wfile.write(data)

            def do_GET(self) -> None:
                if self.path == "/jwks":
                    self.respond(200, json.loads(issuer.jwks.read_text()))
                else:
                    self.respond(404, {})

            def do_POST(self) -> None:
                form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()))
                client, secret = form.get("client_id", ""), form.get("client_secret")
                if basic := self.headers.get("Authorization"):
                    client, _, secret = base64.b64decode(basic.removeprefix("Basic ")).decode().partition(":")
                if self.path != "/token":
                    self.respond(404, {})
                elif client in clients and clients[client] == secret:
                    self.respond(200, {"access_token": issuer.token(client, seconds), "token_type": "Bearer", "expires_in": seconds})
                else:
                    self.respond(401, {"error": "invalid_client"})

            def log_message(self, format: str, *args: object) -> None:
                pass

        with http.server.ThreadingHTTPServer((HOST, 0), Handler) as server:
            if identity:
                context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
                context.load_cert_chain(identity.cert, identity.key)
                if client_authority:
                    context.verify_mode = ssl.CERT_REQUIRED
                    context.load_verify_locations(client_authority)
                server.socket = context.wrap_socket(server.socket, server_side=True)
            threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
            try:
                yield f"{'https' if identity else 'http'}://{HOST}:{server.server_port}"
            finally:
                server.shutdown()
