"""Several real nodes that form a cluster on loopback, each started from a `server.properties` as an operator writes it."""
import concurrent.futures
import pathlib

from support.node import HOST, Node, steady_port


class Member(Node):
    """A node of a cluster: its settings come from a file."""

    def __init__(self, binary, folder, number, port, voters, settings):
        super().__init__(binary, pathlib.Path(folder, f"node-{number}"), port)
        self.number = number
        self.settings = {
            "process.roles": "broker,controller",
            "node.id": number,
            "controller.quorum.voters": ",".join(f"{n}@{address}" for n, address in voters.items()),
            "controller.listener.names": "CONTROLLER",
            "inter.broker.listener.name": "PLAINTEXT",
            "listeners": f"PLAINTEXT://{self.address},CONTROLLER://{voters[number]}",
            "advertised.listeners": f"PLAINTEXT://{self.address}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
            **settings,
        }


class Cluster:
    """Nodes 1 to `count`."""

    member = Member

    def __init__(self, binary, folder, count=3, **settings):
        folder = pathlib.Path(folder)
        folder.mkdir(parents=True, exist_ok=True)
        voters = {n: f"{HOST}:{steady_port()}" for n in range(1, count + 1)}
        defaults = {"default.replication.factor": count, "offsets.topic.replication.factor": count,
                    "offsets.topic.num.partitions": 5, "group.initial.rebalance.delay.ms": 0}
        defaults |= {key.replace("_", "."): value for key, value in settings.items()}
        self.nodes = {n: self.member(binary, folder, n, steady_port(), voters, defaults) for n in voters}

    @property
    def address(self):
        return ",".join(node.address for node in self.nodes.values())

    def start(self):
        """Starts all nodes, side by side: none is ready before most of them are there."""
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for started in [pool.submit(node.start) for node in self.nodes.values()]:
                started.result()
        return self

    def said(self):
        """What every node logged at last."""
        return "\n".join(f"node {n}: {node.said()[-2000:]}" for n, node in self.nodes.items())

    def kill(self):
        """Ends what still runs, as a crash does."""
        for node in self.nodes.values():
            if node.is_up():
                node.kill()

    def close(self):
        """Ends all nodes in an orderly way, and demands that none died or panicked."""
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for closed in [pool.submit(node.close) for node in self.nodes.values()]:
                closed.result()
