"""A log that nobody reads: the node goes on, and ends when it is told to."""
import json
import signal
import socket
import subprocess

import librdkafka as kafka
from support.node import HOST, Node, steady_port


class Unheard(Node):
    """A node whose log goes into a pipe."""

    def start(self, seconds=60):
        self.process = subprocess.Popen(self.command(), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.port = int(self._first_line(seconds).rsplit(":", 1)[1])
        return self


def test_a_node_goes_on_though_nobody_reads_its_log(binary, tmp_path, topic):
    node = Unheard(binary, tmp_path / "data", steady_port(), ["--log", "trace", "--log-format", "json"]).start()
    try:
        # The end of each is a line, and a pipe takes 64 KiB.
        for _ in range(2000):
            socket.create_connection((HOST, node.port)).close()
        kafka.produce(node, topic, ["x"])
        node.process.send_signal(signal.SIGTERM)
        assert node.process.wait(20) == 0
        # The pipe has what it took in, and the last line perhaps in part.
        lines = node.process.stderr.read().splitlines()[:-1]
        assert len(lines) > 100
        for line in lines:
            json.loads(line)
    finally:
        node.process.kill()
        node.process.wait()


def test_the_last_words_of_a_node_are_heard(binary, tmp_path):
    node = Node(binary, tmp_path / "data", steady_port()).start()
    second = subprocess.run([str(binary), "start", "--data", str(node.data), "--listen", f"{HOST}:0"], capture_output=True, text=True, timeout=20)
    node.close()
    assert second.returncode == 1
    assert "highwater: " in second.stderr.splitlines()[-1] and "in use by another node" in second.stderr
