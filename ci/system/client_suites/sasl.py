"""A SASL listener beside a broker's plaintext one, for franz-go's SCRAM and OAUTHBEARER tests."""
import pathlib

from support.node import HOST, steady_port
from support.pki import Issuer

USER, PASSWORD = "adminscram", "admin-secret-256"
SECURITY = "org.apache.kafka.common.security"


class Listener:
    """The listener's SCRAM user and token issuer. The issuer's keys are kept in `directory`."""

    def __init__(self, directory: pathlib.Path) -> None:
        self.address, self.issuer = f"{HOST}:{steady_port()}", Issuer(directory)

    def settings(self, node: int, port: int) -> dict[str, str]:
        """Returns the settings of a one-node cluster that has its plaintext listener on `port`."""
        clients, controller = f"PLAINTEXT://{HOST}:{port},SASL://{self.address}", f"{HOST}:{steady_port()}"
        return {
            "listeners": f"{clients},CONTROLLER://{controller}",
            "advertised.listeners": clients,
            "controller.quorum.voters": f"{node}@{controller}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
            "sasl.enabled.mechanisms": "SCRAM-SHA-256,OAUTHBEARER",
            "sasl.scram.initial.users": f"SCRAM-SHA-256=[name={USER},password={PASSWORD}]",
            "listener.name.sasl.scram-sha-256.sasl.jaas.config": f"{SECURITY}.scram.ScramLoginModule required;",
            "listener.name.sasl.oauthbearer.sasl.jaas.config": f"{SECURITY}.oauthbearer.OAuthBearerLoginModule required;",
            "listener.name.sasl.oauthbearer.sasl.server.callback.handler.class":
                f"{SECURITY}.oauthbearer.OAuthBearerValidatorCallbackHandler",
            "sasl.oauthbearer.jwks.endpoint.url": self.issuer.jwks.as_uri(),
            "sasl.oauthbearer.expected.issuer": self.issuer.issuer,
            "sasl.oauthbearer.expected.audience": self.issuer.audience,
        }

    def environment(self) -> dict[str, str]:
        """Returns the variables that enable the tests. `golang.SIGNED_TOKENS` makes TestOAuthAuth read the two tokens."""
        return {
            "KGO_TEST_SCRAM": f"{USER}:{PASSWORD}:256",
            "KGO_TEST_SCRAM_SEEDS": self.address,
            "KGO_TEST_OAUTH_SEEDS": self.address,
            "KGO_TEST_OAUTH_VALID": self.issuer.token("admin", seconds=86_400),
            "KGO_TEST_OAUTH_EXPIRED": self.issuer.token("admin", seconds=-60),
        }
