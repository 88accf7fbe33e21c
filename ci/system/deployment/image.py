"""The image's entry point serves clients as the image's user, and the same binary gives the same image."""
import json
import pathlib
import re

from support.cache import apt
from support.node import eventually
from support.run import ROOT
from system.deployment.containers import Container, Image, Machine, attempt, run

VOLUME = "/var/lib/highwater"


def tools() -> None:
    """Installs what `ci/release` needs for an image."""
    for program, package in ("buildah", "buildah"), ("busybox", "busybox"), ("nc.openbsd", "netcat-openbsd"):
        apt(program, package)


def check(machine: Machine, directory: pathlib.Path) -> dict[str, int]:
    image, binary = machine.image, machine.binary
    assert (image.root / "usr/local/bin/highwater").read_bytes() == binary.read_bytes()
    assert image.name == f"highwater:{run(binary, '--version').split()[1]}"
    assert "BEGIN CERTIFICATE" in (image.root / "etc/ssl/certs/ca-certificates.crt").read_text()
    run(ROOT / "ci" / "tools" / "image", binary, directory / "again.tar")
    assert Image(directory / "again.tar", directory).digest == image.digest, "the build is not reproducible"

    # As Docker does, give a new volume the owner and the mode of the image's directory.
    volume = directory / "volume"
    run("cp", "--archive", f"{image.root}{VOLUME}", volume)
    (health_check,) = re.findall(r"^HEALTHCHECK .* CMD (.*)$", (ROOT / "deploy" / "Dockerfile").read_text(), re.M)
    with machine.network.attach([]) as (_, namespace):
        node = Container(machine, directory / "single", namespace, {VOLUME: (volume, "rw")})
        client = ["nsenter", f"--net={namespace}", binary]
        try:
            for expected in "hello\n", "hello\nhello\n":
                node.launch()
                node.ready_line()
                assert re.search(r"^Uid:(\s+10001){4}$", run(*node.exec("cat", "/proc/1/status")), re.M)
                eventually("the health check passes", lambda: attempt(*node.exec(*json.loads(health_check))).returncode == 0, pause=0.2)
                run(*client, "produce", "greetings", stdin="hello\n")
                assert run(*client, "consume", "greetings") == expected
                node.close()
        finally:
            node.kill()
    assert "config_warning" not in node.said(), node.said()
    assert {file.stat().st_uid for file in volume.rglob("*")} == {10001}
    return {"image_bytes": machine.archive.stat().st_size}
