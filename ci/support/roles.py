"""A cluster of real nodes with separate roles, which can grow and shrink."""
import concurrent.futures
import json
import pathlib
import subprocess
import typing

from support.node import HOST, Node, steady_port


class Roles:
    """Controllers and brokers that find each other through `controller.quorum.bootstrap.servers`."""

    def __init__(self, binary: pathlib.Path, directory: pathlib.Path, **settings: object) -> None:
        self.binary, self.directory = binary, directory
        self.settings = {key.replace("_", "."): value for key, value in settings.items()}
        self.controllers: dict[int, Node] = {}
        self.brokers: dict[int, Node] = {}
        self.created: list[Node] = []

    @property
    def address(self) -> str:
        return ",".join(node.address for node in self.brokers.values() if node.is_up())

    def node(self, number: int, role: str, listener: str, **more: object) -> Node:
        node = Node(self.binary, self.directory / f"node-{number}", steady_port())
        node.settings = {"process.roles": role, "node.id": number, "listeners": f"{listener}://{HOST}:{node.port}",
                         "controller.listener.names": "CONTROLLER", **self.settings, **more}
        self.created.append(node)
        return node

    def start(self, *nodes: Node) -> None:
        """Starts nodes side by side, and tells them the current controllers."""
        for node in nodes:
            node.settings["controller.quorum.bootstrap.servers"] = ",".join(one.address for one in self.controllers.values())
        with concurrent.futures.ThreadPoolExecutor(len(nodes)) as pool:
            list(pool.map(Node.start, nodes))

    def add_controllers(self, *numbers: int) -> None:
        self.controllers |= {number: self.node(number, "controller", "CONTROLLER") for number in numbers}
        self.start(*(self.controllers[number] for number in numbers))

    def add_brokers(self, *numbers: int) -> None:
        """Broker n is in rack n % 3."""
        self.brokers |= {number: self.node(number, "broker", "PLAINTEXT", **{"broker.rack": f"rack-{number % 3}"}) for number in numbers}
        self.start(*(self.brokers[number] for number in numbers))

    def run(self, *words: object, code: int = 0) -> typing.Any:
        """Runs `highwater WORDS`. Returns its JSON output, or its stderr if it is expected to fail."""
        command = [str(self.binary), *map(str, words), "-b", self.address, "--output", "json"]
        done = subprocess.run(command, capture_output=True, text=True, timeout=300, check=False)
        assert done.returncode == code, f"{words}\n{done.stdout}{done.stderr}"
        return done.stderr if code else json.loads(done.stdout)

    def voters(self) -> list[int]:
        return [row["voter"] for row in self.run("cluster", "describe")["quorum"]]

    def __enter__(self) -> "Roles":
        return self

    def __exit__(self, *_: object) -> None:
        for node in self.created:
            if node.is_up():
                node.kill()
        for node in self.created:
            node.close()
