"""The files in deploy/: their own tools accept them, and real nodes start with the variables and arguments that they set.

No container engine is used. Hosts and ports become free ports on loopback, and volumes become temporary directories.
`ci/lane deploy` runs the real image, the Helm chart and the dashboard.
"""
import collections
import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess

import pytest

from support.cache import apt, debian_program, python
from support.node import HOST, Node, eventually, steady_port
from support.run import ROOT

DEPLOY = ROOT / "deploy"
VOLUME = "/var/lib/highwater"
INSTALLED = "/usr/local/bin/highwater"
# What Debian 12's docker-compose, a Python program, imports.
COMPOSE_MODULES = ["PyYAML==6.0.2", "distro==1.9.0", "docker==6.1.3", "dockerpty==0.4.1", "docopt==0.6.2", "jsonschema==3.2.0",
                   "python-dotenv==0.21.1", "setuptools==75.8.0", "texttable==1.7.0"]


def run(*command, **options) -> str:
    done = subprocess.run(command, capture_output=True, text=True, timeout=120, **options)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def documents(name: str) -> list[dict]:
    """Returns the documents of a YAML file."""
    program = "import json, sys, yaml; print(json.dumps(list(yaml.safe_load_all(sys.stdin))))"
    return json.loads(run(python(["PyYAML==6.0.2"]), "-c", program, input=(DEPLOY / name).read_text()))


def instructions(name: str) -> list[str]:
    """Returns the arguments of each such instruction in the Dockerfile."""
    return re.findall(rf"^{name} (.*)$", (DEPLOY / "Dockerfile").read_text(), re.M)


def image_arguments() -> list[str]:
    assert json.loads(instructions("ENTRYPOINT")[0]) == ["highwater"]
    return json.loads(instructions("CMD")[0])


def get(port: int, path: str) -> str | None:
    """Returns the body of a successful response."""
    with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=10)) as connection:
        connection.request("GET", path)
        response = connection.getresponse()
        return response.read().decode() if response.status == 200 else None


class Deployed(Node):
    """A node that gets exactly these arguments and variables."""

    def __init__(self, binary, data, arguments, variables):
        wrapper = ["env", "-i", "-C", data, *(f"{name}={value}" for name, value in variables.items())]
        super().__init__(binary.resolve(), data, arguments=arguments, wrapper=wrapper)
        data.mkdir(exist_ok=True)

    def command(self):
        return [*self.wrapper, self.binary, *self.arguments]


class Network:
    """Containers by host name. Each port of each container is a free port on loopback."""

    def __init__(self, binary: pathlib.Path, directory: pathlib.Path, hosts: list[str]):
        self.binary, self.directory, self.hosts = binary, directory, hosts
        self.ports = collections.defaultdict(steady_port)

    def container(self, host: str, variables: dict[str, str], arguments: list[str], published: dict[int, int]) -> Deployed:
        """Returns a container of the image. `published` maps ports of the Docker host to ports of the container."""
        def address(found: re.Match[str]) -> str:
            name, port = found[1] or host, int(found[2])
            if name in ("localhost", HOST):
                name, port = host, published.get(port, port)
            assert name in self.hosts, f"{name} would not resolve"
            return f"{HOST}:{self.ports[name, port]}"

        def mapped(value: str) -> str:
            return re.sub(r"([\w.-]*):(\d+)", address, value).replace(VOLUME, str(data))

        data, config = self.directory / host, self.directory / f"{host}.properties"
        source, target = instructions("COPY")[-1].split()
        defaults = dict(re.findall(r"^([\w.]+)=(.*)$", (ROOT / source).read_text(), re.M))
        # The listeners that the node would derive, but on loopback and not on all interfaces.
        defaults["listeners"] = re.sub(r"//[^:]*", "//", defaults["advertised.listeners"])
        config.write_text("".join(f"{key}={mapped(value)}\n" for key, value in defaults.items()))
        arguments = [config if argument == target else argument for argument in arguments]
        return Deployed(self.binary, data, arguments, {name: mapped(value) for name, value in variables.items()})

    def address(self, host: str, port: int) -> str:
        return f"{HOST}:{self.ports[host, port]}"


@contextlib.contextmanager
def running(*nodes: Node):
    """Starts the nodes at once. Afterwards each must stop cleanly on SIGTERM, and must not have warned about a setting."""
    with contextlib.ExitStack() as stack:
        for node in nodes:
            stack.callback(node.close)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(Node.start, nodes))
        yield
    for node in nodes:
        assert "config_warning" not in node.said()


def check_round_trip(binary: pathlib.Path, address: str, replicas: int) -> None:
    topic = f"port-{address.rpartition(':')[2]}"
    assert f"replicas {replicas}" in run(binary, "topics", "create", topic, "-b", address)
    run(binary, "produce", topic, "-b", address, input="hello\n")
    assert run(binary, "consume", topic, "-b", address) == "hello\n"


def check_healthcheck(network: Network, host: str) -> None:
    port, path = re.search(r'"http://127\.0\.0\.1:(\d+)(/\w+)"', instructions("HEALTHCHECK")[0]).groups()
    eventually(f"{host} is healthy", lambda: get(network.ports[host, int(port)], path))


def test_the_image_runs_one_node(binary, tmp_path):
    assert instructions("VOLUME") == [VOLUME] and not instructions("ENV")
    rust = re.search(r'^rust-version = "(.*)"', (ROOT / "Cargo.toml").read_text(), re.M)[1]
    assert instructions("FROM")[0].startswith(f"rust:{rust}-")
    network = Network(binary, tmp_path, ["single"])
    with running(network.container("single", {}, image_arguments(), {})):
        check_healthcheck(network, "single")
        check_round_trip(binary, network.address("single", 9092), replicas=1)
    assert (tmp_path / "single" / "highwater.data").exists()


def test_the_chart_has_the_version_of_the_binary(binary):
    chart = documents("helm/highwater/Chart.yaml")[0]
    assert chart["version"] == chart["appVersion"] == run(binary, "--version").split()[1]


def test_compose_accepts_its_file():
    arguments = ["-f", DEPLOY / "compose.yaml", "config", "-q"]
    if shutil.which("docker") and subprocess.run(["docker", "compose", "version"], capture_output=True).returncode == 0:
        run("docker", "compose", *arguments)
        return
    program = debian_program("docker-compose", "docker-compose")
    modules = program.parent.parent / "lib" / "python3" / "dist-packages"
    if not shutil.which("docker-compose") and modules.exists():
        run(python(COMPOSE_MODULES), "-m", "compose", *arguments, env=os.environ | {"PYTHONPATH": str(modules)})
    else:
        run(program, *arguments)


def test_the_compose_services_form_a_cluster(binary, tmp_path):
    services = documents("compose.yaml")[0]["services"]
    network, nodes = Network(binary, tmp_path, list(services)), []
    published = {}
    for name, service in services.items():
        assert [volume.partition(":")[2] for volume in service["volumes"]] == [VOLUME]
        published[name] = {int(outer): int(inner) for _, outer, inner in (port.split(":") for port in service["ports"])}
        nodes.append(network.container(name, service["environment"], service.get("command", image_arguments()), published[name]))
    with running(*nodes):
        for name in services:
            check_healthcheck(network, name)
        check_round_trip(binary, network.address("highwater-1", 9092), replicas=3)
        check_round_trip(binary, network.address("highwater-1", published["highwater-1"][9192]), replicas=3)
    (scrape,) = documents("prometheus/prometheus.yml")[0]["scrape_configs"]
    metrics = [f"{HOST}:{outer}" for ports in published.values() for outer, inner in ports.items() if inner == 9644]
    assert scrape["static_configs"][0]["targets"] == metrics


def pod_variables(container: dict, fields: dict[str, str]) -> dict[str, str]:
    """Returns the container's variables as the kubelet expands them."""
    variables = {}
    for entry in container["env"]:
        if "value" in entry:
            variables[entry["name"]] = re.sub(r"\$\((\w+)\)", lambda found: variables[found[1]], entry["value"])
        else:
            variables[entry["name"]] = fields[entry["valueFrom"]["fieldRef"]["fieldPath"]]
    return variables


def test_the_pods_form_a_cluster(binary, tmp_path):
    objects = {document["kind"]: document for document in documents("kubernetes.yaml")}
    service, spec = objects["Service"], objects["StatefulSet"]["spec"]
    assert spec["podManagementPolicy"] == "Parallel" and service["spec"]["publishNotReadyAddresses"], "a new cluster needs all voters"
    assert service["spec"]["clusterIP"] == "None" and service["metadata"]["name"] == spec["serviceName"]
    assert service["spec"]["selector"] == spec["selector"]["matchLabels"] == spec["template"]["metadata"]["labels"]
    (container,) = spec["template"]["spec"]["containers"]
    assert [mount["mountPath"] for mount in container["volumeMounts"]] == [VOLUME]
    ports = {port["name"]: port["containerPort"] for port in container["ports"]}

    pods = [f"{objects['StatefulSet']['metadata']['name']}-{index}" for index in range(spec["replicas"])]
    hosts = [f"{pod}.{spec['serviceName']}.test.svc" for pod in pods]
    network, nodes = Network(binary, tmp_path, hosts), []
    for index, (pod, host) in enumerate(zip(pods, hosts, strict=True)):
        fields = {"metadata.name": pod, "metadata.namespace": "test", "metadata.labels['apps.kubernetes.io/pod-index']": str(index)}
        nodes.append(network.container(host, pod_variables(container, fields), container["args"], {}))
    probes = [container[probe]["httpGet"] for probe in ("livenessProbe", "readinessProbe")]
    targets = [(network.ports[host, ports[probe["port"]]], probe["path"]) for host in hosts for probe in probes]
    with running(*nodes):
        eventually("all probes succeed", lambda: all(get(*target) for target in targets))
        check_round_trip(binary, network.address(hosts[0], ports["clients"]), replicas=3)


@pytest.mark.parametrize("names", [["highwater.service"], ["highwater-backup.service", "highwater-backup.timer"]])
def test_systemd_accepts_the_unit(binary, tmp_path, names):
    apt("systemd-analyze", "systemd")
    units = [tmp_path / name for name in names]
    for unit in units:
        unit.write_text((DEPLOY / unit.name).read_text().replace(INSTALLED, str(binary.resolve())))
    done = subprocess.run(["systemd-analyze", "verify", *units], capture_output=True, text=True)
    # An unknown key is only a warning.
    assert done.returncode == 0 and not any(name in done.stderr for name in names), done.stderr


def test_the_backup_unit_adds_a_cut_each_time_and_expires_daily_or_after_a_failure(binary, nodes, tmp_path):
    node = nodes()
    run(binary, "produce", "orders", "-b", node.address, input="hello\n")
    text = (DEPLOY / "highwater-backup.service").read_text()
    (command,) = re.findall(r"^ExecStart=(.*)$", text.replace("\\\n", " ").replace("$$", "$"), re.M)
    words = shlex.split(command.replace(INSTALLED, str(binary.resolve())))
    variables = {"PATH": os.environ["PATH"], "LOCATION": f"backup -b {node.address}", "KEEP": "1ms"}

    def cuts_after_a_run(exit_code=0):
        assert subprocess.run(words, cwd=tmp_path, env=variables).returncode == exit_code
        return len(list(tmp_path.glob("backup/cuts/*")))

    assert [cuts_after_a_run(), cuts_after_a_run()] == [1, 2]
    run("touch", "-d", "25 hours ago", tmp_path / "expired")
    assert [cuts_after_a_run(), cuts_after_a_run()] == [1, 2]
    run(binary, "topics", "delete", "orders", "-b", node.address)
    assert cuts_after_a_run(exit_code=1) == 1


def test_the_unit_runs_one_node(binary, tmp_path):
    config, data, address = tmp_path / "server.properties", tmp_path / "state", f"{HOST}:{steady_port()}"
    config.write_text(f"listeners=PLAINTEXT://{address}\nlog.dirs={data}\n")
    text = (DEPLOY / "highwater.service").read_text().replace("/etc/highwater", str(tmp_path))
    unit = dict(re.findall(r"^(\w+)=(.*)$", text, re.M))
    check, start = shlex.split(unit["ExecStartPre"]), shlex.split(unit["ExecStart"])
    assert check[0] == start[0] == INSTALLED
    assert unit["WorkingDirectory"] == f"/var/lib/{unit['StateDirectory']}" == VOLUME
    run(binary, *check[1:])
    with running(Deployed(binary, data, start[1:], {})):
        check_round_trip(binary, address, replicas=1)


def test_promtool_accepts_the_configuration_and_every_alert_fires():
    promtool = debian_program("promtool", "prometheus")
    run(promtool, "check", "config", DEPLOY / "prometheus" / "prometheus.yml")
    run(promtool, "test", "rules", DEPLOY / "prometheus" / "alerts_test.yml")
    (group,) = documents("prometheus/alerts.yml")[0]["groups"]
    cases = [case for test in documents("prometheus/alerts_test.yml")[0]["tests"] for case in test["alert_rule_test"]]
    assert {rule["alert"] for rule in group["rules"]} == {case["alertname"] for case in cases if case.get("exp_alerts")}


def test_the_chart_has_the_same_alerts():
    assert (DEPLOY / "helm/highwater/alerts.yml").read_text() == (DEPLOY / "prometheus/alerts.yml").read_text()


def test_a_node_exports_the_series_that_the_alerts_use(binary, nodes, tmp_path):
    port = steady_port()
    node = nodes(arguments=["--metrics", f"{HOST}:{port}"])
    run(binary, "produce", "orders", "-b", node.address, input="hello\n")
    run(binary, "consume", "orders", "--group", "billing", "-b", node.address)
    # One series exists only while a group has lost unread records.
    run(binary, "produce", "orders", "-b", node.address, input="unread\n" * 9)
    run(binary, "topics", "delete-records", "orders", "--partition", "0", "--before", "7", "-b", node.address)
    (group,) = documents("prometheus/alerts.yml")[0]["groups"]
    used = {series for rule in group["rules"] for series in re.findall(r"\b(?:highwater|process)_\w+(?:\{.*?\})?", rule["expr"])}
    run(binary, "backup", "create", tmp_path / "backup", "--metrics-file", tmp_path / "backup.prom", "-b", node.address)
    page = get(port, "/metrics") + (tmp_path / "backup.prom").read_text()
    assert not [series for series in used if not re.search(rf"^{re.escape(series)}[ {{]", page, re.M)]
