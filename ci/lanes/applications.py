"""Third-party applications on three nodes, each of which is killed: applications [NAME ...] [--binary FILE] [--list].

Numbered records flow through the application while each node in turn gets SIGKILL. The application must deliver them while the node is
down. No record may be lost, and none repeated where the application promises exactly-once delivery.

Without a name, all applications run, one after another. `debezium` needs micromamba. A run that fails leaves its directory, with the logs.
"""
import argparse
import importlib
import pathlib
import shutil
import subprocess
import tempfile

from support import cargo
from support.cache import inside
from support.run import Failed, lane, say

# The modules of ci/system/applications that have a function `run`.
NAMES = ["flink", "debezium", "spring", "iceberg", "clickhouse", "opentelemetry", "rsyslog", "celery", "faust", "pathway"]


def run(given: argparse.Namespace) -> dict[str, object]:
    # Imported late, so that `--list` installs no client.
    from system.applications.rig import Rig

    binary = given.binary.resolve() if given.binary else cargo.release("highwater")
    figures: dict[str, object] = {"highwater": subprocess.check_output([binary, "--version"], text=True).split()[1]}
    for name in given.names or NAMES:
        directory = pathlib.Path(tempfile.mkdtemp(prefix=f"highwater-applications-{name}-"))
        say(f"{name} runs in {directory}")
        try:
            with Rig(binary, directory) as rig:
                importlib.import_module(f"system.applications.{name}").run(rig)
        except (Failed, AssertionError) as error:
            raise Failed(f"{name}: {error}\nThe logs are in {directory}") from error
        figures |= {f"{name}_{key}": value for key, value in rig.figures.items()}
        shutil.rmtree(directory)
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(prog="ci/lane applications", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME", help=", ".join(NAMES))
    parser.add_argument("--binary", type=pathlib.Path, help="a highwater program to use instead of building one")
    parser.add_argument("--list", action="store_true", help="print the applications' names")
    given = parser.parse_args()
    if unknown := set(given.names) - set(NAMES):
        parser.error(f"no application {', '.join(sorted(unknown))}; there are: {', '.join(NAMES)}")
    if given.list:
        print(*NAMES, sep="\n")
        return
    inside(pathlib.Path(__file__).resolve())
    lane("applications", lambda: run(given))


if __name__ == "__main__":
    main()
