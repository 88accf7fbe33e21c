"""TLS and ACLs on real nodes, under load and under faults: security [PART ...] [--binary FILE].

bench     broker CPU per GiB over TLS beside Kafka, the cost of 10,000 ACLs, and the memory of an idle TLS connection
requests  the memory and main-thread time of each API's largest requests, allowed and denied, on both kinds of listener
quota     twenty consumers share one consumer_byte_rate for a minute
rotate    three nodes with mutual TLS replace all certificates and the CA, and no produce may fail
oauth     three nodes, the Java client and ours log in through Keycloak, which rotates its key, hangs and restarts
jepsen    the fault harness kills, pauses and partitions three nodes that use mutual TLS between them
fuzz      libFuzzer runs the JAAS, SASL, placeholder and mapping rule parsers and the request decoder, for ten minutes

Without a part, all of them run.
"""
import argparse
import functools
import pathlib
import tempfile
from collections.abc import Callable

from support import cargo
from support.cache import inside
from support.kafka import VERSIONS
from support.run import lane

inside(pathlib.Path(__file__).resolve())
from benchmarks import security as bench  # noqa: E402
from system.security import fuzz, jepsen, oauth, quota, requests, rotate  # noqa: E402 - they need the clients' Python

Figures = dict[str, object]


@functools.cache
def program(given: pathlib.Path | None, name: str = "highwater") -> pathlib.Path:
    return given.resolve() if given else cargo.release(name)


# A part gets the command line and an empty directory.
PARTS: dict[str, Callable[[argparse.Namespace, pathlib.Path], Figures]] = {
    "bench": lambda given, directory: bench.run(program(given.binary), directory, given.kafka, given.scale, given.work),
    "requests": lambda given, directory: requests.run(program(given.binary), directory, given.api),
    "quota": lambda given, directory: quota.run(program(given.binary), directory),
    "rotate": lambda given, directory: rotate.run(program(given.binary), directory),
    "oauth": lambda given, directory: oauth.run(program(given.binary), directory),
    "jepsen": lambda given, directory: jepsen.run(program(given.binary), program(given.harness, "highwater-jepsen"), directory),
    "fuzz": lambda given, directory: dict(fuzz.fuzz()),
}


def run(given: argparse.Namespace) -> Figures:
    figures: Figures = {}
    for part in given.parts or PARTS:
        with tempfile.TemporaryDirectory(prefix=f"highwater-security-{part}-") as directory:
            figures |= PARTS[part](given, pathlib.Path(directory))
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(prog="ci/lane security", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", metavar="PART", help=", ".join(PARTS))
    parser.add_argument("--binary", type=pathlib.Path, help="a highwater program to use instead of building one")
    parser.add_argument("--harness", type=pathlib.Path, help="for jepsen: a highwater-jepsen program to use instead of building one")
    parser.add_argument("--work", nargs="+", choices=bench.WORK, default=list(bench.WORK), help="for bench: what to measure")
    parser.add_argument("--api", nargs="+", default=[], help="for requests: the APIs to send, by default all")
    parser.add_argument("--scale", type=float, default=1, help="for bench: the size of the loads")
    parser.add_argument("--kafka", choices=VERSIONS, default="4.4.0", help="for bench: the release to compare with")
    parser.add_argument("--list", action="store_true", help="prints the names of the parts, one per line")
    given = parser.parse_args()
    if unknown := set(given.parts) - set(PARTS):
        parser.error(f"no part {', '.join(sorted(unknown))}; there are: {', '.join(PARTS)}")
    if given.list:
        print(*PARTS, sep="\n")
    else:
        lane("security", lambda: run(given))


if __name__ == "__main__":
    main()
