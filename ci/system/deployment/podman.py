"""Podman with the image, and its Docker API. It has a store of its own, and the lane's network namespace reaches no registry."""
import contextlib
import functools
import json
import os
import pathlib
import subprocess
from collections.abc import Iterator

from support.cache import apt, conda_program
from support.node import eventually
from support.run import Failed
from system.deployment.containers import SUBNET, Machine, attempt, background, run

# The name that `docker build -t highwater` gives. Two of Testcontainers' modules take the tag for Confluent's version.
TAGS = ["docker.io/library/highwater:latest", "docker.io/library/highwater:8.0.0"]
SETTINGS = """\
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
runtime = "runc"
tmp_dir = "{directory}/tmp"
[containers]
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
http_proxy = false
log_driver = "k8s-file"
[network]
network_backend = "netavark"
network_config_dir = "{directory}/networks"
"""


@functools.cache
def tools() -> pathlib.Path:
    """Installs Podman, and returns Docker Compose."""
    for program in "podman", "iptables", "/usr/lib/podman/netavark", "/usr/lib/podman/aardvark-dns":
        apt(program, os.path.basename(program))
    return conda_program("docker-compose", "docker-compose", "5.5.1")


class Podman:
    def __init__(self, directory: pathlib.Path) -> None:
        self.directory, self.socket = directory, directory / "api.sock"
        (directory / "containers.conf").write_text(SETTINGS.format(directory=directory))
        (directory / "storage.conf").write_text(f'[storage]\ndriver = "vfs"\ngraphroot = "{directory}/graph"\nrunroot = "{directory}/r"\n')
        # An empty environment, so that no client finds the user's own engine.
        self.prefix = ["env", "-i", f"PATH={os.environ['PATH']}", f"HOME={directory}", f"DOCKER_HOST=unix://{self.socket}",
                       f"CONTAINERS_CONF={directory}/containers.conf", f"CONTAINERS_STORAGE_CONF={directory}/storage.conf"]

    def __call__(self, *arguments: object, stdin: str = "") -> str:
        return run(*self.prefix, "podman", *arguments, stdin=stdin)

    def attempt(self, *arguments: object) -> subprocess.CompletedProcess[str]:
        return attempt(*self.prefix, "podman", *arguments)

    def logs(self, container: str) -> str:
        done = self.attempt("logs", container)
        return done.stdout + done.stderr

    def compose(self, files: list[pathlib.Path], *arguments: str) -> None:
        """Runs Docker Compose for the project that has the first file's name."""
        log = self.directory / "compose.log"
        log.unlink(missing_ok=True)
        with background(log, *self.prefix, tools(), "-p", files[0].stem, *(f"--file={file}" for file in files), *arguments) as process:
            def is_done() -> bool:
                # Without systemd, Podman starts no health check by itself.
                for container in json.loads(self.attempt("ps", "--format", "json").stdout or "[]") if "up" in arguments else []:
                    self.attempt("healthcheck", "run", container["Id"])
                return process.poll() is not None

            eventually(f"Compose has finished `{arguments[0]}`", is_done, seconds=120, pause=1)
        if process.returncode:
            logs = "".join(self.logs(container)[-1500:] for container in self("ps", "--all", "--quiet").split())
            raise Failed(f"Compose failed with {files[0]}:\n{log.read_text()[-1000:]}{logs}")


@contextlib.contextmanager
def engine(machine: Machine, directory: pathlib.Path) -> Iterator[Podman]:
    podman = Podman(directory)
    # Unknown names go to the machine's name server, so name the lane's bridge, which has none. Podman would replace a loopback
    # address with public servers.
    (directory / "resolv.conf").write_text(f"nameserver {SUBNET}.1\n")
    run("mount", "--bind", directory / "resolv.conf", "/etc/resolv.conf")
    podman("tag", podman("pull", "--quiet", f"oci-archive:{machine.archive}").strip(), *TAGS)
    with background(directory / "service.log", *podman.prefix, "podman", "system", "service", "--time=0", f"unix://{podman.socket}"):
        try:
            eventually("Podman serves its API", podman.socket.exists)
            yield podman
        finally:
            podman.attempt("rm", "--all", "--force", "--time=0")
            run("umount", "/etc/resolv.conf")
