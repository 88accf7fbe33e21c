"""An update never stops a second pod while one is down, with Kubernetes' own controllers for StatefulSets and disruption budgets.

No node runs. The test takes the kubelet's place: it sets the pods' status, and starts the containers of the chart's Job.
"""
import contextlib
import copy
import dataclasses
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
from collections.abc import Iterator

from support.node import HOST, eventually
from support.run import ROOT
from system.compatibility import releases
from system.deployment import manifests
from system.deployment.chart import CHART, RELEASE, helm
from system.deployment.containers import Container, Json, Machine, Mounts, background, run
from system.deployment.manifests import ApiServer, turn_off_rolling_update

# conda-forge has no 1.28.
VERSIONS = ["1.29.4", manifests.KUBERNETES]
MANIFEST = pathlib.Path("deploy", "kubernetes.yaml")


def tools() -> None:
    manifests.kubectl()
    for version in VERSIONS:
        manifests.tools(version)


class Namespace:
    """The pods of one installation, and the output of its update."""

    def __init__(self, server: ApiServer, name: str, pods: list[str]) -> None:
        """`pods` is the order in which an update must replace them."""
        self.server, self.name, self.pods, self.log = server, name, pods, server.directory / f"{name}.log"
        self.uids: dict[str, str] = {}
        server.create("/api/v1/namespaces", {"metadata": {"name": name}})

    def items(self, group: str, kind: str) -> dict[str, Json]:
        listed = json.loads(self.server.request(f"/{group}/v1/namespaces/{self.name}/{kind}")[1])
        return {one["metadata"]["name"]: one for one in listed["items"]}

    def patch(self, path: str, body: Json) -> None:
        status, text = self.server.request(f"/api/v1/namespaces/{self.name}/pods/{path}", body, "PATCH")
        assert status == 200, text

    def set_ready(self, pod: str, is_ready: bool = True) -> None:
        self.patch(f"{pod}/status", {"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": str(is_ready)}]}})

    def start(self) -> None:
        """All pods must exist before any is ready, because a node is not ready without the other voters."""
        def are_new() -> bool:
            pods = self.items("api", "pods")
            return all(name in pods and pods[name]["metadata"]["uid"] != self.uids.get(name) for name in self.pods)

        eventually("Kubernetes creates all pods", are_new, seconds=60, pause=0.2)
        self.uids = {name: pod["metadata"]["uid"] for name, pod in self.items("api", "pods").items()}
        for pod in self.pods:
            self.set_ready(pod)

    def stopped(self) -> set[str]:
        running = {pod["metadata"]["uid"] for pod in self.items("api", "pods").values() if "deletionTimestamp" not in pod["metadata"]}
        return {name for name, uid in self.uids.items() if uid not in running}

    def expect_wait(self, reason: str, *stopped: str) -> None:
        """The update must be waiting for this reason, and may have stopped only these pods."""
        eventually(f"{self.log} ends with {reason!r}", lambda: self.log.read_text().rstrip().endswith(reason), seconds=60, pause=0.2)
        assert self.stopped() == set(stopped), self.log.read_text()

    def expect_replacement(self, pod: str) -> None:
        """The update must replace only this pod, and then wait for it. The new pod is left unready."""
        def new_uid() -> str:
            uid = self.items("api", "pods").get(pod, {}).get("metadata", {}).get("uid", "")
            return str(uid) if uid != self.uids[pod] else ""

        uid = eventually(f"{pod} is replaced, according to {self.log}", new_uid, seconds=60, pause=0.2)
        self.expect_wait(f"not ready: {pod}", pod)
        self.uids[pod] = uid

    def expect_completion(self, update: subprocess.Popen[bytes], pods: list[str]) -> None:
        for pod in pods:
            self.expect_replacement(pod)
            self.set_ready(pod)
        assert update.wait(60) == 0 and not self.stopped(), self.log.read_text()
        assert all(one["status"]["updatedReplicas"] == one["spec"]["replicas"] for one in self.items("apis/apps", "statefulsets").values())

    def helm(self, command: str, values: Json, chart: pathlib.Path = CHART) -> None:
        helm(command, RELEASE, chart, "--kubeconfig", self.server.kubeconfig, "--namespace", self.name, values=values)


@contextlib.contextmanager
def job(machine: Machine, space: Namespace) -> Iterator[subprocess.Popen[bytes]]:
    """Runs the release's only Job with its service account. Its second image has nothing but kubectl, like Kubernetes' own."""
    (found,) = space.items("apis/batch", "jobs").values()
    pod, directory = found["spec"]["template"]["spec"], pathlib.Path(tempfile.mkdtemp(dir=space.server.directory))
    assert pod["automountServiceAccountToken"]
    volumes = {volume: directory / volume for volume in ("tools", "files", "account")}
    for volume in volumes.values():
        volume.mkdir()
    os.chown(volumes["tools"], pod["securityContext"]["runAsUser"], pod["securityContext"]["fsGroup"])
    for file, text in space.items("api", "configmaps")[pod["volumes"][0]["configMap"]["name"]]["data"].items():
        (volumes["files"] / file).write_text(text)
    (volumes["account"] / "token").write_text(space.server.kubectl("-n", space.name, "create", "token", pod["serviceAccountName"]))
    shutil.copy(space.server.identity.ca, volumes["account"] / "ca.crt")
    bare = copy.copy(machine.image)
    bare.root = machine.network.directory / "kubectl"
    if not bare.root.exists():
        (bare.root / "usr/local/bin").mkdir(parents=True)
        shutil.copy(manifests.kubectl(), bare.root / "usr/local/bin")

    def container(of: Machine, spec: Json) -> Container:
        mounts: Mounts = {"/var/run/secrets/kubernetes.io/serviceaccount": (volumes["account"], "ro")}
        for mount in spec["volumeMounts"]:
            source = volumes[mount["name"]] / mount.get("subPath", "")
            source.mkdir(exist_ok=True)
            mounts[mount["mountPath"]] = source, "ro" if mount.get("readOnly") else "rw"
        variables = {"KUBERNETES_SERVICE_HOST": HOST, "KUBERNETES_SERVICE_PORT": str(space.server.port)}
        variables |= {entry["name"]: entry["value"] for entry in spec.get("env", [])}
        return Container(of, directory / spec["name"], pathlib.Path(f"/proc/{os.getpid()}/ns/net"), mounts, spec["command"], variables)

    run(*container(machine, *pod["initContainers"]).command())
    update = container(dataclasses.replace(machine, image=bare), *pod["containers"])
    space.log.write_text("")
    with background(space.log, *update.command()) as process:
        try:
            yield process
        finally:
            update.kill()


def check_chart(machine: Machine, server: ApiServer, released: pathlib.Path) -> None:
    """The upgrade from the last release waits for a pod that is down, at its start and in its middle."""
    space = Namespace(server, "chart", ["highwater-2", "highwater-1", "highwater-0"])
    last, middle, first = space.pods
    space.helm("install", {}, released / CHART.relative_to(ROOT))
    space.start()
    # A terminating pod is down, although it is still ready.
    space.patch(first, {"metadata": {"finalizers": ["test.example/hold"]}})
    server.kubectl("-n", space.name, "delete", "pod", first, "--wait=false")
    turn_off_rolling_update(server, space.name, {})
    space.helm("upgrade", {})
    with job(machine, space) as update:
        space.expect_wait(f"not ready: {first}", first)
        space.patch(first, {"metadata": {"finalizers": None}})
        space.expect_replacement(first)
        space.set_ready(first)
        space.expect_replacement(last)
        space.set_ready(first, False)
        space.expect_wait(f"not ready: {first} {last}")
        space.set_ready(last)
        space.expect_wait(f"not ready: {first}")
        space.set_ready(first)
        space.expect_completion(update, [middle])

    # An update that breaks a pod goes no further, and the next one repairs that pod first.
    space.helm("upgrade", {"config": {"num.partitions": 0}})
    with job(machine, space):
        space.expect_replacement(last)
    space.set_ready(last, False)
    space.helm("upgrade", {})
    with job(machine, space) as update:
        space.expect_completion(update, [last])

    server.kubectl("-n", space.name, "delete", "pod", "--all", "--wait=false")
    space.start()


def check_separate_roles(machine: Machine, server: ApiServer) -> None:
    """A broker that is down also holds up the controllers, and so does an exhausted disruption budget."""
    space = Namespace(server, "separate", ["highwater-controller-0", "highwater-1", "highwater-0"])
    values: Json = {"roles": "separate", "brokers": {"replicas": 2}, "controllers": {"replicas": 1}}
    space.helm("install", values)
    space.start()
    for pod in space.pods[1:]:
        space.set_ready(pod, False)
    space.helm("upgrade", values | {"config": {"num.partitions": 3}})
    budget = ["-n", space.name, "patch", "pdb", "highwater-controller", "--patch"]
    with job(machine, space) as update:
        space.expect_wait("not ready: highwater-0 highwater-1")
        server.kubectl(*budget, '{"spec": {"maxUnavailable": 0}}')
        space.set_ready("highwater-0")
        space.expect_replacement("highwater-1")
        space.set_ready("highwater-1")
        space.expect_wait("disruption budget.")
        server.kubectl(*budget, '{"spec": {"maxUnavailable": 1}}')
        space.expect_completion(update, ["highwater-controller-0", "highwater-0"])


def check_manifest(server: ApiServer, released: pathlib.Path) -> None:
    """`kubectl apply` stops no pod, and the script also waits until the node itself says that it can stop."""
    space = Namespace(server, "manifest", ["highwater-2", "highwater-1", "highwater-0"])
    server.kubectl("-n", space.name, "apply", "-f", released / MANIFEST)
    space.start()
    space.set_ready("highwater-0", False)
    server.kubectl("-n", space.name, "apply", "-f", ROOT / MANIFEST)
    server.kubectl("-n", space.name, "rollout", "restart", "statefulset/highwater")
    (wanted,) = (one["metadata"]["generation"] for one in space.items("apis/apps", "statefulsets").values())
    eventually("the controller has seen the change",
               lambda: space.items("apis/apps", "statefulsets")["highwater"]["status"]["observedGeneration"] == wanted, pause=0.2)
    assert not space.stopped()

    # `kubectl exec` needs a kubelet, so it succeeds here if the file `allowed` has its arguments.
    allowed, wrapper = server.directory / "allowed", server.directory / "kubectl"
    allowed.touch()
    wrapper.write_text(f'#!/bin/sh\n[ "$3" = exec ] || exec {manifests.kubectl()} "$@"\nshift 3\ngrep -qxF "$*" {allowed}\n')
    wrapper.chmod(0o755)
    variables = [f"PATH={server.directory}:/usr/bin:/bin", f"HOME={server.directory}", f"KUBECONFIG={server.kubeconfig}"]
    with background(space.log, "env", "-i", *variables, "sh", CHART / "scripts" / "update.sh", space.name, "highwater") as update:
        space.expect_replacement("highwater-0")
        space.set_ready("highwater-0")
        space.expect_wait("To stop highwater-2 anyway, delete it.")
        allowed.write_text("".join(f"highwater-{node} -- highwater cluster health --can-stop {node}\n" for node in (1, 2)))
        space.expect_completion(update, space.pods[:2])


def check(machine: Machine, directory: pathlib.Path) -> dict[str, int]:
    released = directory / "released"
    released.mkdir()
    releases.extract(releases.RELEASES["0.5.0"], released)
    for version in VERSIONS:
        (directory / version).mkdir()
        server = ApiServer(directory / version)
        controllers = [manifests.tools(version)[1].with_name("kube-controller-manager"), "--kubeconfig", server.kubeconfig,
                       "--controllers", "statefulset,disruption", "--leader-elect=false", "--secure-port", 0]
        with server.running(version), background(server.directory / "controllers.log", *controllers):
            check_chart(machine, server, released)
            check_separate_roles(machine, server)
            check_manifest(server, released)
    return {"kubernetes_versions": len(VERSIONS)}
