"""sarama's functional tests: five brokers behind toxiproxy, to which the tests do what networks do."""
import http.server
import json
import os
import pathlib
import re
import subprocess
import threading
import urllib.request

from support.cluster import Cluster, Member
from support.node import HOST, eventually, steady_port

from system.client_suites import golang
from system.client_suites.job import Job

HERE = pathlib.Path(__file__).parent
# The proxy of broker n listens at this port and n: the tests have that built in.
PROXIES = 29090
# Its tests tell the proxies what to do here.
PROXY_CONTROL = "TOXIPROXY_ADDR"


class Proxied(Member):
    """A broker that says to clients that it is where its proxy listens."""

    def __init__(self, binary, folder, number, port, voters, settings):
        there = {"advertised.listeners": f"PLAINTEXT://localhost:{PROXIES + number}", "broker.rack": number,
                 "replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector"}
        super().__init__(binary, folder, number, port, voters, settings | there)


class Five(Cluster):
    """The brokers, their proxies, and a door for who wants a broker to stop."""

    member = Proxied

    def __init__(self, binary, folder, settings):
        self.data = folder / "brokers"
        super().__init__(binary, self.data, 5, **settings)
        self.log, self.proxies = folder / "toxiproxy.log", None
        self.control = http.server.ThreadingHTTPServer((HOST, 0), lambda *request: Control(self.nodes, *request))

    def start(self):
        super().start()
        threading.Thread(target=self.control.serve_forever, daemon=True).start()
        port = steady_port()
        with open(self.log, "wb") as log:
            toxiproxy = golang.install("github.com/Shopify/toxiproxy/v2/cmd/server", "v2.5.0")
            self.proxies = subprocess.Popen([toxiproxy, "-host", HOST, "-port", str(port)], stdout=log, stderr=log)
        os.environ[PROXY_CONTROL] = f"http://{HOST}:{port}"
        os.environ["BROKERS_CONTROL"] = f"http://{HOST}:{self.control.server_port}"
        eventually("toxiproxy answers", lambda: ask("version"))
        for number, node in self.nodes.items():
            proxy = {"name": f"kafka{number}", "listen": f"{HOST}:{PROXIES + number}", "upstream": node.address, "enabled": True}
            assert ask("proxies", json.dumps(proxy).encode()), f"no proxy for broker {number}; see {self.log}"
        return self

    def close(self):
        self.control.shutdown()
        if self.proxies:
            self.proxies.terminate()
            self.proxies.wait()
        super().close()


def ask(what, body=None):
    """What toxiproxy answers, or None."""
    request = urllib.request.Request(f"{os.environ[PROXY_CONTROL]}/{what}", body, {"Content-Type": "application/json"})
    try:
        with urllib.request.urlopen(request) as answer:
            return answer.read()
    except OSError:
        return None


class Control(http.server.BaseHTTPRequestHandler):
    """Does what the tests ask of docker: `compose stop kafka-3`, `compose start kafka-3`, `compose logs --since TIME kafka-3`."""

    def __init__(self, nodes, *request):
        self.nodes = nodes
        super().__init__(*request)

    def do_POST(self):
        asked = self.rfile.read(int(self.headers["Content-Length"])).decode()
        node, text = self.nodes[int(asked.rsplit("-", 1)[1])], ""
        match asked.split()[1]:
            case "stop":
                node.stop()
            case "start" if not node.is_up():
                node.start()
            case "logs":
                since = asked.split()[3]
                text = "\n".join(line for line in node.said().splitlines() if line >= since)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *_):
        """The log is the tests' own."""


def jobs(_, tests):
    """All in one process: whenever one begins, it makes its topics anew."""
    ((binary, folder),) = golang.build("github.com/IBM/sarama", "v1.61.1", [""], tags="functional").values()
    tops = {test.name.split("/")[0] for test in tests}
    chosen = "^(" + "|".join(sorted(map(re.escape, tops))) + ")$"
    environment = {"KAFKA_VERSION": "4.3.1", "PATH": f"{HERE}:{os.environ['PATH']}"}
    return [Job([test.name for test in tests], [binary, "-test.v", "-test.timeout=0", "-test.run", chosen], golang.read,
                seconds=60 + 3 * sum(test.seconds for test in tests if "/" not in test.name), cwd=folder, env=environment)]
