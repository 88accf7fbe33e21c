"""TLS settings for brokers and librdkafka, and TLS connections for requests written by hand."""
import pathlib
import socket
import ssl

from support.node import HOST
from support.pki import Identity

AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}


def key_store(file: pathlib.Path) -> dict[str, str]:
    """Returns the broker settings for a PEM file with a key and its certificate chain."""
    return {"ssl.keystore.type": "PEM", "ssl.keystore.location": str(file)}


def mutual(keys: pathlib.Path, trusted: pathlib.Path) -> dict[str, str]:
    """Returns the broker settings for mutual TLS with a PEM key store and a PEM trust store."""
    return key_store(keys) | {"ssl.truststore.type": "PEM", "ssl.truststore.location": str(trusted), "ssl.client.auth": "required"}


def client_settings(trusted: pathlib.Path, identity: Identity | None = None) -> dict[str, str]:
    """Returns librdkafka's settings for a TLS listener."""
    own = {"ssl.certificate.location": str(identity.cert), "ssl.key.location": str(identity.key)} if identity else {}
    return {"security.protocol": "SSL", "ssl.ca.location": str(trusted)} | own


def context(trusted: pathlib.Path, identity: Identity | None = None) -> ssl.SSLContext:
    made = ssl.create_default_context(cafile=trusted)
    if identity:
        made.load_cert_chain(identity.cert, identity.key)
    return made


def connect(port: int, client: ssl.SSLContext) -> ssl.SSLSocket:
    """Opens a connection with a full handshake, and verifies the server's certificate and address."""
    plain = socket.create_connection((HOST, port), 30)
    plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return client.wrap_socket(plain, server_hostname=HOST)
