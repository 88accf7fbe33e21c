"""Renders the Helm chart, and runs its pods as a kubelet would: with their commands, variables, volumes, probes and hooks."""
import contextlib
import functools
import json
import os
import pathlib
import re
import shutil
import tempfile
from collections.abc import Iterator

from support.cache import conda_program, python
from support.node import eventually
from support.run import ROOT, Failed
from system.compatibility import releases
from system.deployment.containers import Container, Json, Machine, Mounts, attempt, get, run

CHART = ROOT / "deploy" / "helm" / "highwater"
RELEASE, NAMESPACE = "highwater", "test"
SUFFIX = f"{NAMESPACE}.svc.cluster.local"
ZONE_LABEL = "topology.kubernetes.io/zone"
# The Kubernetes node's address in the network of outside clients. Reserved for documentation, like `SUBNET`.
HOST_IP = "198.51.100.1"


@functools.cache
def tools() -> tuple[pathlib.Path, pathlib.Path]:
    """Returns helm, and a Python that reads YAML."""
    return conda_program("helm", "kubernetes-helm", "4.2.0"), python(["PyYAML==6.0.2"])


def helm(*arguments: object, values: Json) -> str:
    """Runs helm with these values. Returns its stdout and stderr, or raises `Failed` with them."""
    with tempfile.TemporaryDirectory() as home:
        # An empty environment, so that helm cannot find the user's own cluster.
        done = attempt("env", "-i", f"HOME={home}", tools()[0], *arguments, "--values", "-",
                       stdin=json.dumps({"image": {"repository": "highwater"}} | values))
    if done.returncode:
        raise Failed(done.stdout + done.stderr)
    return done.stdout + done.stderr


def released_chart(directory: pathlib.Path) -> pathlib.Path:
    """Extracts the first release with a chart, which lacks the most values, and returns that chart."""
    tree = directory / "released"
    tree.mkdir()
    releases.extract(releases.RELEASES["0.3.0"], tree)
    return tree / CHART.relative_to(ROOT)


def render(values: Json, chart: pathlib.Path = CHART) -> list[Json]:
    return parse(helm("template", RELEASE, chart, "--namespace", NAMESPACE, values=values))


def parse(text: str) -> list[Json]:
    program = "import json, sys, yaml; print(json.dumps([one for one in yaml.safe_load_all(sys.stdin) if one]))"
    objects: list[Json] = json.loads(run(tools()[1], "-c", program, stdin=text))
    return objects


def of_kind(objects: list[Json], kind: str) -> dict[str, Json]:
    return {one["metadata"]["name"]: one for one in objects if one["kind"] == kind}


class Pod:
    """One pod of a StatefulSet. It keeps its claimed volume, and gets a new address each time that it is created."""

    def __init__(self, cluster: "Release", stateful_set: str, ordinal: int) -> None:
        self.cluster, self.stateful_set, self.name = cluster, stateful_set, f"{stateful_set}-{ordinal}"
        self.labels = {ZONE_LABEL: f"zone-{ordinal % 3}"}
        self.resources = contextlib.ExitStack()

    def create(self) -> None:
        spec = of_kind(self.cluster.objects, "StatefulSet")[self.stateful_set]["spec"]
        service = of_kind(self.cluster.objects, "Service")[spec["serviceName"]]["spec"]
        assert spec["podManagementPolicy"] == "Parallel" and service["publishNotReadyAddresses"] and service["clusterIP"] == "None"
        domain = f"{spec['serviceName']}.{SUFFIX}"
        self.host = f"{self.name}.{domain}"
        self.create_container(spec, service, [self.host, domain])

    def create_container(self, spec: Json, service: Json, names: list[str]) -> None:
        assert service["selector"] == spec["template"]["metadata"]["labels"]
        (self.spec,) = spec["template"]["spec"]["containers"]
        machine, context = self.cluster.machine, spec["template"]["spec"]["securityContext"]
        assert self.spec["image"] == machine.image.name, "the chart's appVersion must be the binary's version"
        image_user = machine.image.runtime["process"]["user"]["uid"]
        assert context["runAsUser"] == self.cluster.values.get("podSecurityContext", {}).get("runAsUser", image_user)
        user = {"uid": context["runAsUser"], "gid": context["runAsGroup"], "additionalGids": [context["fsGroup"]]}

        self.address, self.namespace = self.resources.enter_context(machine.network.attach(names))
        mounts = {mount["mountPath"]: (self.volume(spec, mount["name"]), "ro" if mount.get("readOnly") else "rw")
                  for mount in self.spec["volumeMounts"]} | self.cluster.shared
        variables = {entry["name"]: self.variable(entry) for entry in self.spec["env"]}
        bundle = self.cluster.directory / self.name
        self.container = Container(machine, bundle, self.namespace, mounts, self.spec["command"], variables, user)
        self.resources.callback(self.container.kill)

    def variable(self, entry: Json) -> str:
        if "value" in entry:
            return str(entry["value"])
        if secret := entry["valueFrom"].get("secretKeyRef"):
            return pathlib.Path(self.cluster.directory, secret["name"], secret["key"]).read_bytes().decode()
        return self.field(entry["valueFrom"]["fieldRef"]["fieldPath"])

    def field(self, path: str) -> str:
        if label := re.fullmatch(r"metadata\.labels\['(.*)'\]", path):
            return self.labels.get(label[1], "")
        return {"metadata.name": self.name, "status.hostIP": HOST_IP}[path]

    def volume(self, spec: Json, name: str) -> pathlib.Path:
        pod = spec["template"]["spec"]
        if name in [claim["metadata"]["name"] for claim in spec.get("volumeClaimTemplates", [])]:
            directory = self.cluster.directory / f"{name}-{self.name}"
            (directory / "lost+found").mkdir(mode=0o700, parents=True, exist_ok=True)
        else:
            (source,) = (volume for volume in pod["volumes"] if volume["name"] == name)
            if "secret" in source and "items" not in source["secret"]:
                return pathlib.Path(self.cluster.directory, source["secret"]["secretName"])
            directory = pathlib.Path(self.resources.enter_context(tempfile.TemporaryDirectory(dir=self.cluster.directory)))
            if "configMap" in source:
                self.config_map, self.files = source["configMap"]["name"], directory
                self.refresh_files()
            for item in source.get("secret", {}).get("items", []):
                shutil.copy(self.cluster.directory / source["secret"]["secretName"] / item["key"], directory / item["path"])
        os.chown(directory, 0, pod["securityContext"]["fsGroup"])
        directory.chmod(0o2770)
        return directory

    def refresh_files(self) -> None:
        """Writes the ConfigMap's current files, as the kubelet does also for a running pod."""
        for file, text in of_kind(self.cluster.objects, "ConfigMap")[self.config_map]["data"].items():
            (self.files / file).write_text(text)

    def start(self) -> None:
        self.create()
        self.container.launch()

    def readiness_probe(self) -> list[str]:
        return self.container.exec(*self.spec["readinessProbe"]["exec"]["command"])

    def pre_stop_hook(self, *variables: str) -> list[str]:
        return self.container.exec("env", *variables, *self.spec["lifecycle"]["preStop"]["exec"]["command"])

    def wait_until_ready(self) -> None:
        eventually(f"{self.name} is ready", lambda: attempt(*self.readiness_probe()).returncode == 0, seconds=60, pause=0.3)
        probe = self.spec["livenessProbe"]["httpGet"]
        ports = {port["name"]: port["containerPort"] for port in self.spec["ports"]}
        assert get(self.address, ports[probe["port"]], probe["path"]) is not None

    def delete(self) -> None:
        """Runs the preStop hook, which must succeed, and then stops the node with SIGTERM."""
        if "lifecycle" in self.spec:
            run(*self.pre_stop_hook())
        self.container.close()
        self.resources.close()


class Release:
    """The pods of one installation of the chart. A Secret is the subdirectory of `directory` with its name."""

    def __init__(self, machine: Machine, directory: pathlib.Path, values: Json, shared: Mounts | None = None,
                 chart: pathlib.Path = CHART) -> None:
        """`shared` are further mounts for all pods."""
        self.machine, self.directory, self.shared, self.chart = machine, directory, shared or {}, chart
        self.pods: dict[str, Pod] = {}
        self.bootstrap = f"{RELEASE}.{SUFFIX}:9092"
        self.upgrade(values)

    def upgrade(self, values: Json) -> list[Pod]:
        """Renders the chart, and returns the pods that it adds. Existing pods use the result when they are next created."""
        self.values, self.objects = values, render(values, self.chart)
        sets = of_kind(self.objects, "StatefulSet")
        pods = [Pod(self, name, ordinal) for name, one in sets.items() for ordinal in range(one["spec"]["replicas"])]
        added = [pod for pod in pods if pod.name not in self.pods]
        self.pods |= {pod.name: pod for pod in added}
        return added

    def start(self, *pods: Pod) -> None:
        for pod in pods:
            pod.start()
        for pod in pods:
            pod.container.ready_line()
            pod.wait_until_ready()

    def highwater(self, *arguments: str, stdin: str = "") -> str:
        """Runs a command in the first broker's pod, as `kubectl exec` does."""
        return run(*self.pods[f"{RELEASE}-0"].container.exec("highwater", *arguments), stdin=stdin)

    def json(self, *arguments: str) -> Json:
        document: Json = json.loads(self.highwater(*arguments, "--output", "json"))
        return document

    @contextlib.contextmanager
    def running(self, expected_warning: str | None = None) -> Iterator[None]:
        """Starts all pods. No node may panic, or warn about a setting."""
        try:
            self.start(*self.pods.values())
            yield
        finally:
            for pod in self.pods.values():
                pod.resources.close()
        for pod in self.pods.values():
            for line in re.findall(r".*(?:config_warning|panicked).*", pod.container.said()):
                assert expected_warning and expected_warning in line, f"{pod.name}: {line}"
