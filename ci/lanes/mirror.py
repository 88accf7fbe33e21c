"""Mirrors and backups on real processes, with Apache Kafka: mirror [PART ...] [--binary FILE].

pages       the commands of docs/moving-from-kafka.md and docs/backup.md
streams     an exactly-once Streams application moves from Kafka and back, while copiers, nodes and brokers are killed
backup      a cluster under transactional load is backed up to MinIO, destroyed, and restored to two cuts (needs micromamba)
transfers   100 backups beside six transactional producers, and 20 of Kafka; each is restored
production  a backup, its restore, a move and the way back, beside a quota, long transactions, Streams and a deleted topic
secured     a move and a backup over TLS and SASL, with the least rights
memory      the copier's peak memory with 5,000 partitions; fails at 128 MB
distant     its time beside a consumer's, with 500 ms of latency; fails above 1.5 times
bench       its CPU time per GiB beside MirrorMaker 2; fails above a quarter

Without a part, all of them run. The data goes to TMPDIR and takes up to 7 GB. A part that fails leaves its directory, with the logs.
"""
import argparse
import pathlib
import shutil
import tempfile
from collections.abc import Callable

from support import cargo
from support.cache import inside
from support.run import lane, say

inside(pathlib.Path(__file__).resolve())
from benchmarks import mirror as bench  # noqa: E402
from system.mirror import backup, pages, production, secured, streams, transfers  # noqa: E402 - they need the clients' Python
from system.mirror.rig import Rig  # noqa: E402

PARTS: dict[str, Callable[[Rig, float], dict[str, object]]] = {
    "pages": lambda rig, _: pages.run(rig),
    "streams": lambda rig, _: streams.run(rig),
    "backup": lambda rig, _: backup.run(rig),
    "transfers": lambda rig, _: transfers.run(rig),
    "production": lambda rig, _: production.run(rig),
    "secured": lambda rig, _: secured.run(rig),
    "memory": bench.measure_memory,
    "distant": bench.compare_distant,
    "bench": bench.compare_cpu,
}


def run(given: argparse.Namespace) -> dict[str, object]:
    binary = given.binary.resolve() if given.binary else cargo.release("highwater")
    figures: dict[str, object] = {}
    for part in given.parts or PARTS:
        directory = pathlib.Path(tempfile.mkdtemp(prefix=f"highwater-mirror-{part}-"))
        say(f"{part} runs in {directory}")
        with Rig(binary, directory) as rig:
            figures |= PARTS[part](rig, given.scale)
        shutil.rmtree(directory)
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(prog="ci/lane mirror", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", metavar="PART", help=", ".join(PARTS))
    parser.add_argument("--binary", type=pathlib.Path, help="a highwater program to use instead of building one")
    parser.add_argument("--scale", type=float, default=1, help="for memory, distant and bench: multiplies the number of records")
    given = parser.parse_args()
    if unknown := set(given.parts) - set(PARTS):
        parser.error(f"no part {', '.join(sorted(unknown))}; there are: {', '.join(PARTS)}")
    lane("mirror", lambda: run(given))


if __name__ == "__main__":
    main()
