"""The fault harness on three nodes that use mutual TLS between them."""
import pathlib

from lanes.jepsen import Harness
from support.pki import Authority
from support.run import Failed
from system.security import tls

# The addresses that the harness gives to the nodes, inside its own network namespaces.
HOSTS = [f"10.77.0.{node}" for node in (1, 2, 3)]
SEEDS = {"queue": 1, "txn": 4}
# With --rounds every fault occurs, and all ISRs must be complete after each, so the nodes must have reconnected.
FAULTS = "--faults kill,pause,partition --rounds 2 --time 30s --rate 10"


def options(directory: pathlib.Path) -> tuple[str, ...]:
    """Returns the harness's options for mutual TLS. Its clients keep their plaintext listener."""
    authority = Authority(directory)
    # The harness gives the same settings to all nodes, so they share a certificate.
    settings = tls.mutual(authority.issue("node", names=HOSTS).pem(), authority.cert) | tls.AUTHORIZER | {
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,INTERNAL:SSL,CONTROLLER:SSL",
        "super.users": "User:CN=node;User:ANONYMOUS",
    }
    return tuple(f"--set={key}={value}" for key, value in settings.items())


def run(binary: pathlib.Path, program: pathlib.Path, directory: pathlib.Path) -> dict[str, object]:
    harness, secured = Harness(program, binary), options(directory)
    for workload, seed in SEEDS.items():
        harness.expect(f"mutual-tls-{workload}", f"--workload {workload} --seed {seed} {FAULTS}", more=secured)
    if harness.faults:
        raise Failed("\n".join(harness.faults))
    return {"runs": harness.runs}
