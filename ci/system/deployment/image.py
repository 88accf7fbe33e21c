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


def refuses_unused_mounts(machine: Machine, directory: pathlib.Path, namespace: pathlib.Path) -> None:
    data, other = directory / "new", directory / "other"
    for path in data, other:
        path.mkdir()
        path.chmod(0o777)
    mounts = {VOLUME: (data, "rw"), "/kafka": (other, "rw")}
    done = attempt(*Container(machine, directory / "refused", namespace, mounts, variables={"CUSTOM_INIT_SCRIPT": "true"}).command())
    assert done.returncode == 1 and "KAFKA_LOG_DIRS=/kafka" in done.stderr and "runs no init scripts" in done.stderr, done.stderr
    assert not [*data.iterdir(), *other.iterdir()]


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
                orphan = run(*node.exec("sh", "-c", "sleep 0.1 >/dev/null & echo $!")).strip()
                eventually("process 1 reaps an orphan", lambda pid=orphan: pid not in run(*node.exec("ls", "/proc")).split(), pause=0.2)
                run(*client, "produce", "greetings", stdin="hello\n")
                assert run(*client, "consume", "greetings") == expected
                node.close()
        finally:
            node.kill()
        refuses_unused_mounts(machine, directory, namespace)
    assert "config_warning" not in node.said(), node.said()
    assert {file.stat().st_uid for file in volume.rglob("*")} == {10001}
    return {"image_bytes": machine.archive.stat().st_size}
