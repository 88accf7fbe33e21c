"""Tiered storage on real nodes, with real object stores: tiering [PART ...] [--binary FILE].

s3      librdkafka and the Java client write and read through three nodes and MinIO, while brokers and the store are killed
azure   the same with Azurite over HTTPS, and an object in the archive tier
jepsen  the fault harness kills, pauses, partitions and replaces three nodes whose topics are tiered
upgrade three nodes of 0.5.0 are upgraded one by one under load, and go back and forward again; older ones must all stop first
bench   reading 2 GB from MinIO beside a plain download, and from a directory beside Kafka; fails if a target is missed

Without a part, all of them run. MinIO is installed with micromamba, and Azurite with npm. The data goes to TMPDIR, and takes up to 6 GB.
"""
import argparse
import functools
import pathlib
import tempfile
from collections.abc import Callable

from support import cargo
from support.azurite import Azurite
from support.cache import inside
from support.minio import Minio
from support.run import lane

inside(pathlib.Path(__file__).resolve())
from benchmarks import tiering as bench  # noqa: E402
from system.tiering import jepsen, stores, upgrade  # noqa: E402 - they need the clients' Python

Figures = dict[str, object]


@functools.cache
def program(given: pathlib.Path | None, name: str = "highwater") -> pathlib.Path:
    return given.resolve() if given else cargo.release(name)


# A part gets the command line and an empty directory.
PARTS: dict[str, Callable[[argparse.Namespace, pathlib.Path], Figures]] = {
    "s3": lambda given, directory: stores.run(program(given.binary), directory, Minio),
    "azure": lambda given, directory: {f"azure_{name}": value
                                       for name, value in stores.run(program(given.binary), directory, Azurite).items()},
    "jepsen": lambda given, directory: jepsen.run(program(given.binary), program(given.harness, "highwater-jepsen"), directory),
    "upgrade": lambda given, directory: upgrade.run(given.case or list(upgrade.CASES), program(given.binary), directory),
    "bench": lambda given, directory: bench.run(program(given.binary), directory, given.scale, given.work, given.shared_cores),
}


def run(given: argparse.Namespace) -> Figures:
    figures: Figures = {}
    for part in given.parts or PARTS:
        with tempfile.TemporaryDirectory(prefix=f"highwater-tiering-{part}-") as directory:
            figures |= PARTS[part](given, pathlib.Path(directory))
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(prog="ci/lane tiering", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", metavar="PART", help=", ".join(PARTS))
    parser.add_argument("--binary", type=pathlib.Path, help="a highwater program to use instead of building one")
    parser.add_argument("--harness", type=pathlib.Path, help="for jepsen: a highwater-jepsen program to use instead of building one")
    parser.add_argument("--case", choices=upgrade.CASES, action="append", help="for upgrade: run only this case; may be repeated")
    parser.add_argument("--work", nargs="+", choices=bench.WORK, default=list(bench.WORK), help="for bench: what to measure")
    parser.add_argument("--scale", type=float, default=1, help="for bench: the size of the history and the length of a turn")
    parser.add_argument("--shared-cores", action="store_true", help="for bench: the store and the readers compete with the broker for CPU")
    parser.add_argument("--list", action="store_true", help="prints the names of the parts, one per line")
    given = parser.parse_args()
    if unknown := set(given.parts) - set(PARTS):
        parser.error(f"no part {', '.join(sorted(unknown))}; there are: {', '.join(PARTS)}")
    if given.list:
        print(*PARTS, sep="\n")
    else:
        lane("tiering", lambda: run(given))


if __name__ == "__main__":
    main()
