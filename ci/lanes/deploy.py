"""Runs the container image, the Helm chart and the Grafana dashboard: deploy [PART...] [--binary FILE [--image FILE]].

  image      the image's entry point, with runc
  compose    Compose files in the style of Kafka's images, volumes and commands, with Podman
  modules    Testcontainers' Kafka modules for Java, Python, Go and Node.js, with Podman
  manifests  the chart's objects, in a Kubernetes API server
  updates    an update never stops a second pod, with Kubernetes' own controllers
  single, combined, separate
             containers from the chart's pods, with their probes, their hooks and a rolling restart
  hooks      the cases in which the preStop hook must not wait
  growth     from one pod to three
  upgrade    from the pods of the first release's chart, that of 0.3.0
  sasl, sasl-tls
             logins, ACLs, the console and the backup's CronJob
  external   a client outside the pods' network, with TLS
  dashboard  the dashboard's queries, in Prometheus

Without a part, all of them run. The lane needs root, and micromamba for all parts but `image`. Its servers listen only in
network namespaces that it creates.
"""
import argparse
import os
import pathlib
import shutil
import tempfile
import traceback
from collections.abc import Callable

from support import cargo
from support.cache import apt
from support.run import ROOT, Failed, lane, say, sh
from system.deployment import (
    access,
    chart,
    clusters,
    compose,
    dashboard,
    external,
    image,
    lifecycle,
    manifests,
    podman,
    testcontainers,
    updates,
)
from system.deployment.containers import Image, Machine, Network

# Each part, and the functions that install its tools.
PARTS: dict[str, tuple[Callable[[Machine, pathlib.Path], dict[str, int]], list[Callable[[], object]]]] = {
    "image": (image.check, []),
    "compose": (compose.check, [podman.tools]),
    "modules": (testcontainers.check, [podman.tools, testcontainers.tools]),
    "manifests": (manifests.check, [chart.tools, manifests.tools, manifests.kubectl, manifests.promtool]),
    "updates": (updates.check, [chart.tools, updates.tools]),
    "single": (clusters.single, [chart.tools]),
    "combined": (clusters.combined, [chart.tools]),
    "separate": (clusters.separate, [chart.tools]),
    "hooks": (lifecycle.hooks, [chart.tools]),
    "growth": (lifecycle.growth, [chart.tools]),
    "upgrade": (lifecycle.upgrade, [chart.tools]),
    "sasl": (access.sasl, [chart.tools]),
    "sasl-tls": (access.sasl_tls, [chart.tools]),
    "external": (external.check, [chart.tools, lambda: apt("socat", "socat")]),
    "dashboard": (dashboard.check, [chart.tools, dashboard.tools]),
}


def release_image(binary: pathlib.Path) -> pathlib.Path:
    """Runs `ci/release`, and returns the image, whose name is that of the archive with another suffix."""
    printed = sh([ROOT / "ci" / "release", binary], quiet=True).stdout
    built = ROOT / f"{printed.splitlines()[-1].removesuffix('.tar.gz')}.oci.tar"
    if not built.exists():
        raise Failed(f"ci/release built no image:\n{printed}")
    sh(["sha256sum", "--check", f"{built.name}.sha256"], quiet=True, cwd=built.parent)
    return built


def deploy(parts: list[str], binary: pathlib.Path | None, archive: pathlib.Path | None) -> dict[str, int]:
    if os.geteuid():
        raise Failed("run this lane as root, because it starts containers")
    image.tools()
    for program, package in ("umoci", "umoci"), ("runc", "runc"), ("ip", "iproute2"):
        apt(program, package)
    # The parts have no network to install from.
    for part in parts:
        for install in PARTS[part][1]:
            install()
    binary = (binary or cargo.release("highwater")).resolve()
    archive = archive or release_image(binary)

    directory = pathlib.Path(tempfile.mkdtemp(prefix="highwater-deploy-"))
    machine = Machine(binary, archive, Image(archive, directory), Network(directory))
    figures: dict[str, int] = {}
    for part in parts:
        say(f"{part}: in {directory / part}, which is kept if it fails")
        (directory / part).mkdir()
        try:
            figures |= PARTS[part][0](machine, directory / part)
        except AssertionError:
            raise Failed(traceback.format_exc()) from None
    shutil.rmtree(directory)
    return {"parts": len(parts)} | figures


if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="ci/lane deploy", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", metavar="PART")
    parser.add_argument("--binary", type=pathlib.Path, help="test this binary instead of building one")
    parser.add_argument("--image", type=pathlib.Path, help="test this OCI archive of the binary instead of building one")
    given = parser.parse_args()
    if unknown := set(given.parts) - set(PARTS):
        parser.error(f"no such part: {', '.join(sorted(unknown))}")
    lane("deploy", lambda: deploy(list(dict.fromkeys(given.parts or PARTS)), given.binary, given.image))
