"""A real Kafka of one node, to compare with: broker and controller in one process, in KRaft mode."""
import base64
import os
import re
import socket
import subprocess
import time

from support.kafka import java
from support.node import HOST, steady_port
from support.run import Failed


class Broker:
    def __init__(self, version, folder, heap="512m", node=1, port=None, cluster=None, **settings):
        self.version, self.folder, self.heap, self.process = version, folder, heap, None
        self.port, controller, self.data = port or steady_port(), steady_port(), folder / "data"
        folder.mkdir(parents=True)
        self.config = folder / "server.properties"
        listeners = f"PLAINTEXT://{HOST}:{self.port}"
        self.config.write_text("".join(f"{key}={value}\n" for key, value in ({
            "process.roles": "broker,controller", "node.id": node, "controller.quorum.voters": f"{node}@{HOST}:{controller}",
            "controller.listener.names": "CONTROLLER", "inter.broker.listener.name": "PLAINTEXT",
            "listeners": f"{listeners},CONTROLLER://{HOST}:{controller}", "advertised.listeners": listeners,
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT", "log.dirs": self.data,
            "offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 5,
            "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1,
            "share.coordinator.state.topic.replication.factor": 1, "share.coordinator.state.topic.min.isr": 1,
            "share.coordinator.state.topic.num.partitions": 5,
        } | {key.replace("_", "."): value for key, value in settings.items()}).items()))
        cluster = cluster or base64.urlsafe_b64encode(os.urandom(16)).decode().rstrip("=")
        # Kafka ignores Highwater's key for the first SCRAM users, and takes them when it formats its directory.
        users = [f"--add-scram={user}" for user in re.findall(r"SCRAM-SHA-\d+=\[.*?\]", settings.get("sasl.scram.initial.users", ""))]
        formatting = ["format", f"--cluster-id={cluster}", "-c", self.config, *users]
        done = subprocess.run(java(version, "kafka.tools.StorageTool", *formatting, logs=folder), capture_output=True, text=True)
        # Kafka reads a JWKS only from a URL that this system property lists.
        jwks = settings.get("sasl.oauthbearer.jwks.endpoint.url")
        self.options = [f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={jwks}"] if jwks else []
        if done.returncode:
            raise Failed(f"Kafka {version} did not format its folder\n{done.stdout[-1000:]}{done.stderr[-1000:]}")

    @property
    def address(self):
        return f"{HOST}:{self.port}"

    def start(self, seconds=90):
        out = open(self.folder / "stdout.log", "ab")
        program, *arguments = java(self.version, "kafka.Kafka", self.config, logs=self.folder, heap=self.heap, collector="G1")
        self.process = subprocess.Popen([program, *self.options, *arguments], stdout=out, stderr=out, stdin=subprocess.DEVNULL, start_new_session=True)
        out.close()
        end = time.monotonic() + seconds
        while time.monotonic() < end and self.process.poll() is None:
            try:
                socket.create_connection((HOST, self.port), 0.2).close()
                return self
            except OSError:
                time.sleep(0.02)
        raise Failed(f"Kafka {self.version} did not come up; see {self.folder}/stdout.log and server.log")

    def close(self):
        if self.process and self.process.poll() is None:
            self.process.terminate()
            try:
                self.process.wait(60)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.wait()
