"""A real Kubernetes API server accepts the chart, and the chart rejects values that would break a cluster.

The server runs without controllers, a scheduler or kubelets, so it validates and stores objects but starts no pod.
"""
import contextlib
import functools
import http.client
import json
import pathlib
import secrets
import ssl
from collections.abc import Iterator

from support.cache import conda_program
from support.node import HOST, eventually, steady_port
from support.pki import Authority
from support.run import Failed
from system.deployment.chart import CHART, RELEASE, helm, of_kind, render
from system.deployment.containers import SUBNET, Json, Machine, background

EVERYTHING: Json = {
    "image": {"repository": "registry.example/highwater", "tag": "1", "pullSecrets": ["registry"]},
    "roles": "separate",
    "brokers": {"storage": {"className": "fast"}, "nodeSelector": {"disk": "nvme"}, "tolerations": [{"operator": "Exists"}]},
    "config": {"num.partitions": 3},
    "env": [{"name": "AWS_SECRET_ACCESS_KEY", "valueFrom": {"secretKeyRef": {"name": "store", "key": "secret"}}}],
    "racks": {"enabled": True},
    "tls": {"secretName": "certificate"},
    "networkPolicy": {"clients": [{"podSelector": {"matchLabels": {"app": "shop"}}}]},
    "podAnnotations": {"team": "data"},
}
BAD_VALUES: list[tuple[Json, str]] = [
    ({"image": {}}, "set image.repository"),
    ({"role": "separate"}, "'role' not allowed"),
    ({"controllers": {"replicas": 2}}, "/controllers/replicas"),
    ({"brokers": {"replicas": 2}}, "must be at least controllers.replicas"),
    ({"tls": {"clientAuth": "required"}}, "needs tls.secretName"),
    ({"config": {"listeners": "PLAINTEXT://:1"}}, "remove listeners from config"),
    ({"config": {"log.dirs": "/tmp"}}, "remove log.dirs from config"),
]


@functools.cache
def tools() -> tuple[pathlib.Path, pathlib.Path]:
    return conda_program("etcd", "etcd", "3.4.16"), conda_program("kube-apiserver", "kubernetes-server", "1.34.3")


class ApiServer:
    def __init__(self, directory: pathlib.Path) -> None:
        self.directory, self.port, self.token = directory, steady_port(), secrets.token_hex()
        self.identity = Authority(directory).issue("server", key_type="rsa")
        self.kubeconfig = directory / "kubeconfig"
        self.kubeconfig.touch(0o600)
        self.kubeconfig.write_text(json.dumps({
            "clusters": [{"name": "test", "cluster": {"server": f"https://{HOST}:{self.port}", "certificate-authority": "ca.crt"}}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "current-context": "test",
        }))

    def request(self, path: str, body: Json | None = None) -> tuple[int, str]:
        context = ssl.create_default_context(cafile=self.identity.ca)
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"}
        with contextlib.closing(http.client.HTTPSConnection(HOST, self.port, timeout=30, context=context)) as connection:
            try:
                connection.request("POST" if body else "GET", path, json.dumps(body) if body else None, headers)
            except OSError as error:
                return 0, str(error)
            response = connection.getresponse()
            return response.status, response.read().decode()

    def create(self, path: str, body: Json) -> None:
        status, text = self.request(f"{path}?fieldValidation=Strict", body)
        assert status == 201, text

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        etcd, server = tools()
        store, peers = (f"http://{HOST}:{steady_port()}" for _ in range(2))
        tokens, key = self.directory / "tokens.csv", self.identity.key
        tokens.write_text(f"{self.token},admin,admin,system:masters\n")
        with (
            background(self.directory / "etcd.log", etcd, "--data-dir", self.directory / "etcd", "--listen-client-urls", store,
                       "--advertise-client-urls", store, "--listen-peer-urls", peers),
            background(self.directory / "server.log", server, "--etcd-servers", store, "--bind-address", HOST, "--secure-port", self.port,
                       "--advertise-address", f"{SUBNET}.1", "--tls-cert-file", self.identity.cert, "--tls-private-key-file", key,
                       "--token-auth-file", tokens, "--service-account-issuer", "test", "--service-account-key-file", key,
                       "--service-account-signing-key-file", key, "--disable-admission-plugins", "ServiceAccount") as process,
        ):
            eventually("the API server is ready", lambda: process.poll() is not None or self.request("/readyz")[0] == 200, 90, pause=0.3)
            assert process.poll() is None, (self.directory / "server.log").read_text()[-2000:]
            yield


def assert_rejected(reason: str, *arguments: object, values: Json) -> None:
    try:
        helm(*arguments, values=values)
    except Failed as failed:
        assert reason in str(failed), failed
    else:
        raise AssertionError(f"the chart accepted {values}")


def install(server: ApiServer, namespace: str, values: Json) -> None:
    """Installs the chart in a namespace with the strictest Pod Security level, and creates a pod of each StatefulSet."""
    server.create("/api/v1/namespaces", {"metadata": {"name": namespace, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
    said = helm("install", RELEASE, CHART, "--kubeconfig", server.kubeconfig, "--namespace", namespace, values=values)
    assert "warning" not in said.lower(), said
    sets = json.loads(server.request(f"/apis/apps/v1/namespaces/{namespace}/statefulsets")[1])["items"]
    budgets = json.loads(server.request(f"/apis/policy/v1/namespaces/{namespace}/poddisruptionbudgets")[1])["items"]
    assert sets and [(one["spec"]["selector"], 1) for one in sets] == [
        (one["spec"]["selector"], one["spec"]["maxUnavailable"]) for one in budgets]
    for one in sets:
        pod = one["spec"]["template"]
        pod["metadata"]["name"] = f"{one['metadata']['name']}-0"
        for claim in one["spec"]["volumeClaimTemplates"]:
            pod["spec"]["volumes"].append({"name": claim["metadata"]["name"], "persistentVolumeClaim": {"claimName": "claim"}})
        server.create(f"/api/v1/namespaces/{namespace}/pods", pod)


def check(_: Machine, directory: pathlib.Path) -> dict[str, int]:
    helm("lint", "--strict", CHART, values=EVERYTHING)
    for values, reason in BAD_VALUES:
        assert_rejected(reason, "template", RELEASE, CHART, values=values)
    # The API server does not know this kind.
    (monitor,) = of_kind(render({"podMonitor": {"enabled": True}}), "PodMonitor").values()
    assert monitor["spec"]["podMetricsEndpoints"][0]["relabelings"][0]["replacement"].startswith("highwater")

    server = ApiServer(directory)
    with server.running():
        install(server, "everything", EVERYTHING)
        install(server, "defaults", {})
        upgrade = ["upgrade", RELEASE, CHART, "--kubeconfig", server.kubeconfig, "--namespace", "defaults"]
        helm(*upgrade, values={"brokers": {"replicas": 5}, "config": {"num.partitions": 3}})
        changes: list[Json] = [{"roles": "separate"}, {"controllers": {"replicas": 1}}, {"tls": {"secretName": "certificate"}}]
        for values in changes:
            assert_rejected("a running cluster cannot change", *upgrade, values=values)
    return {"rejected_values": len(BAD_VALUES) + len(changes)}
