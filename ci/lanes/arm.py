"""Packages Highwater for x86-64 and Arm, and runs the Arm binary under qemu-user: arm [--binary FILE] [--arm-binary FILE].

The binary comes from the image index, and runs with that image's libraries. It serves the console's smoke test and real clients, and
shares a data directory with the x86-64 binary. Emulation does not test Arm's memory ordering. Needs root, Debian on x86-64, and Maven.
"""
import argparse
import pathlib
import tempfile
import zipfile

from lanes.clients import SYSTEM, clients
from support import cargo
from support.cache import apt
from support.cli import Cli
from support.node import Node
from support.run import ROOT, lane, sh
from system.deployment import image
from system.deployment.containers import run

QEMU = "qemu-aarch64-static"
TESTS = ["console/test_smoke.py", *(f"clients/test_{name}.py" for name in ("produce_and_fetch", "compression", "transactions", "restart"))]


def unpack(index: pathlib.Path, architecture: str, store: pathlib.Path) -> pathlib.Path:
    """Returns the root of the image that an engine on this architecture chooses."""
    buildah = ["buildah", "--root", store / "root", "--runroot", store / "run", "--storage-driver", "vfs"]
    container = run(*buildah, "from", "--quiet", "--platform", f"linux/{architecture}", f"oci-archive:{index}").strip()
    return pathlib.Path(run(*buildah, "mount", container).strip())


def check_shared_directory(native: pathlib.Path, emulated: pathlib.Path, directory: pathlib.Path) -> int:
    """Each binary continues where the other has stopped or crashed. Returns the number of records."""
    written = ""
    for turn, binary in enumerate([native, emulated, native, emulated, native]):
        node = Node(binary, directory / "data").start()
        try:
            cli, records = Cli(binary, directory, node.address), "".join(f"{turn}-{number}\n" for number in range(1000))
            cli.run("produce orders --compression zstd --transactional-id shop", records.encode())
            written += records
            assert cli.run("consume orders --isolation read_uncommitted") == written
            assert cli.run("consume orders --isolation read_uncommitted --group billing") == records
            if turn >= 2:
                node.kill()
        finally:
            node.close()
    return written.count("\n")


def arm(native: pathlib.Path | None, foreign: pathlib.Path | None) -> dict[str, int]:
    image.tools()
    apt(QEMU, "qemu-user-static")
    native = (native or cargo.release("highwater")).resolve()
    sh([ROOT / "ci" / "release", "--allow-stale", f"--arm={foreign.resolve()}" if foreign else "--arm", native])
    version, packages = run(native, "--version").split()[1], ROOT / "target" / "dist"
    with tempfile.TemporaryDirectory(prefix="highwater-arm-") as name:
        directory = pathlib.Path(name)
        roots = {one: unpack(packages / f"highwater-{version}.oci.tar", one, directory / one) for one in ("amd64", "arm64")}
        binaries = {one: root / "usr/local/bin/highwater" for one, root in roots.items()}
        with zipfile.ZipFile(packages / f"highwater-junit-{version}.jar") as jar:
            assert jar.read("highwater/junit/Linux-amd64/highwater") == binaries["amd64"].read_bytes() == native.read_bytes()
            assert jar.read("highwater/junit/Linux-aarch64/highwater") == binaries["arm64"].read_bytes()
            assert "highwater/junit/Binary.class" in jar.namelist()
        for program, option in ("bash", "--version"), ("nc", "-h"), ("busybox", "true"):
            run(QEMU, "-L", roots["arm64"], roots["arm64"] / "bin" / program, option)
        # Only the libraries, because qemu would also redirect /tmp and /etc into the image.
        (directory / "libraries").mkdir()
        (directory / "libraries" / "lib").symlink_to(roots["arm64"] / "lib")
        emulated = directory / "highwater"
        emulated.write_text(f'#!/bin/sh\nexec {QEMU} -L {directory}/libraries {binaries["arm64"]} "$@"\n')
        emulated.chmod(0o755)
        run(emulated, "sandbox", "--", emulated, "topics", "list", "-b", "{bootstrap}")
        figures = {"shared_records": check_shared_directory(native, emulated, directory)}
        figures |= clients([str(SYSTEM / file) for file in TESTS], binary=emulated)
    return figures | {"image_bytes": (packages / f"highwater-{version}-aarch64-unknown-linux-gnu.oci.tar").stat().st_size}


if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="ci/lane arm", description=__doc__)
    parser.add_argument("--binary", type=pathlib.Path, help="use this x86-64 binary instead of building one")
    parser.add_argument("--arm-binary", type=pathlib.Path, help="test this Arm binary instead of building one")
    given = parser.parse_args()
    lane("arm", lambda: arm(given.binary, given.arm_binary))
