"""Runs the image with runc, on a private network."""
import contextlib
import copy
import ctypes
import dataclasses
import http.client
import itertools
import json
import os
import pathlib
import subprocess
import tarfile
from collections.abc import Iterator
from typing import Any

from support.node import Node
from support.run import Failed

Json = dict[str, Any]
# Maps each target to its source, and to `ro` or `rw`.
Mounts = dict[str, tuple[pathlib.Path, str]]
CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000
# Reserved for documentation. It exists only in the lane's own network namespace.
SUBNET = "192.0.2"


def attempt(*command: object, stdin: str = "") -> subprocess.CompletedProcess[str]:
    return subprocess.run([str(word) for word in command], input=stdin, capture_output=True, text=True, timeout=120)


def run(*command: object, stdin: str = "") -> str:
    done = attempt(*command, stdin=stdin)
    if done.returncode:
        raise Failed(f"`{' '.join(map(str, command))}` failed:\n{done.stdout}{done.stderr}")
    return done.stdout


def get(host: str, port: int, path: str) -> str | None:
    """Returns the body of a successful response."""
    with contextlib.closing(http.client.HTTPConnection(host, port, timeout=10)) as connection, contextlib.suppress(OSError):
        connection.request("GET", path)
        response = connection.getresponse()
        return response.read().decode() if response.status == 200 else None
    return None


@contextlib.contextmanager
def background(log: pathlib.Path, *command: object) -> Iterator[subprocess.Popen[bytes]]:
    """Runs a program until the block ends."""
    with log.open("ab") as output:
        process = subprocess.Popen([str(word) for word in command], stdin=subprocess.DEVNULL, stdout=output, stderr=output)
    try:
        yield process
    finally:
        process.kill()
        process.wait()


class Network:
    """Moves this process into its own network and mount namespaces, with a bridge for containers and a shared /etc/hosts."""

    def __init__(self, directory: pathlib.Path) -> None:
        if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS | CLONE_NEWNET):
            raise Failed(f"cannot create namespaces: {os.strerror(ctypes.get_errno())}")
        run("mount", "--make-rprivate", "/")
        run("ip", "link", "set", "lo", "up")
        # Without an address of its own, the bridge would change it as containers come and go.
        run("ip", "link", "add", "name", "pods", "address", "02:00:00:00:00:01", "up", "type", "bridge")
        run("ip", "address", "add", f"{SUBNET}.1/24", "dev", "pods")
        self.directory, self.hosts = directory, directory / "hosts"
        self.names: dict[str, list[str]] = {}
        self.numbers = itertools.count(2)
        self.publish()
        run("mount", "--bind", self.hosts, "/etc/hosts")

    def publish(self) -> None:
        lines = ["127.0.0.1 localhost", *(f"{address} {name}" for address, names in self.names.items() for name in names)]
        # In place, because it is a bind mount, and with a fixed size, so that no reader finds it empty.
        with open(os.open(self.hosts, os.O_WRONLY | os.O_CREAT, 0o644), "w") as file:
            file.write("\n".join(lines).ljust(4095, "\n") + "\n")

    @contextlib.contextmanager
    def attach(self, names: list[str]) -> Iterator[tuple[str, pathlib.Path]]:
        """Yields a new address with these names, and the network namespace that has it."""
        number = next(self.numbers)
        address, namespace = f"{SUBNET}.{number}", self.directory / f"net-{number}"
        namespace.touch()
        run("unshare", f"--net={namespace}", "ip", "link", "set", "lo", "up")
        try:
            inside = ["nsenter", f"--net={namespace}", "ip"]
            run(*inside, "link", "add", "name", "eth0", "type", "veth", "peer", "name", f"pod{number}", "netns", os.getpid())
            run("ip", "link", "set", f"pod{number}", "master", "pods", "up")
            run(*inside, "address", "add", f"{address}/24", "dev", "eth0")
            run(*inside, "link", "set", "eth0", "up")
            self.names[address] = names
            self.publish()
            yield address, namespace
        finally:
            self.names.pop(address, None)
            self.publish()
            run("umount", namespace)


class Image:
    """An OCI archive, unpacked by umoci. `runtime` is the configuration for runc that umoci derives from the image's."""

    def __init__(self, archive: pathlib.Path, directory: pathlib.Path) -> None:
        layout, bundle = directory / "layout", directory / "bundle"
        with tarfile.open(archive) as files:
            files.extractall(layout)
        (manifest,) = json.loads((layout / "index.json").read_text())["manifests"]
        self.name: str = manifest["annotations"]["org.opencontainers.image.ref.name"]
        self.digest: str = manifest["digest"]
        run("umoci", "unpack", "--image", f"{layout}:{self.name}", bundle)
        self.root = bundle / "rootfs"
        self.runtime: Json = json.loads((bundle / "config.json").read_text())


@dataclasses.dataclass(frozen=True)
class Machine:
    """What every part uses."""

    binary: pathlib.Path
    archive: pathlib.Path
    image: Image
    network: Network


class Container(Node):
    """A node in a container of the image, with a read-only root and no capabilities."""

    def __init__(self, machine: Machine, bundle: pathlib.Path, namespace: pathlib.Path, mounts: Mounts,
                 command: list[str] | None = None, variables: dict[str, str] | None = None, user: Json | None = None) -> None:
        super().__init__("runc", bundle)
        config = copy.deepcopy(machine.image.runtime)
        config["root"] = {"path": str(machine.image.root), "readonly": True}
        config["process"] |= {"terminal": False, "capabilities": {}, "rlimits": [], "args": command or config["process"]["args"]}
        config["process"]["env"] += [f"{name}={value}" for name, value in (variables or {}).items()]
        config["process"]["user"] |= user or {}
        mounts = mounts | {"/etc/hosts": (machine.network.hosts, "ro")}
        config["mounts"] = [mount for mount in config["mounts"] if mount["destination"] not in mounts]
        config["mounts"] += [{"destination": target, "source": str(source), "options": ["bind", mode]}
                             for target, (source, mode) in mounts.items()]
        next(one for one in config["linux"]["namespaces"] if one["type"] == "network")["path"] = str(namespace)
        bundle.mkdir(exist_ok=True)
        (bundle / "config.json").write_text(json.dumps(config))
        self.runc = ["runc", "--root", str(machine.network.directory / "runc")]
        self.name = f"highwater-{os.getpid()}-{bundle.name}"

    def command(self) -> list[str]:
        return [*self.runc, "run", "--bundle", str(self.data), self.name]

    def launch(self) -> None:
        """Starts the container, and does not wait for the node."""
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(self.command(), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log,
                                            start_new_session=True)

    def ready_line(self) -> str:
        line: str = self._first_line(60)
        if not line.startswith("ready "):
            raise Failed(f"{self.data.name} did not start; its log ends with\n{self.said()[-2000:]}")
        assert "Kafka Server started" in self._first_line(60), "Testcontainers' Rust module waits for this on stdout"
        return line.strip()

    def exec(self, *command: str) -> list[str]:
        """Returns the command that runs `command` in the container."""
        return [*self.runc, "exec", self.name, *command]

    def kill(self) -> None:
        # SIGKILL would end only runc, and leave the container.
        attempt(*self.runc, "delete", "--force", self.name)
        if self.process:
            self.process.wait()
