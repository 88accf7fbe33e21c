"""A real Kubernetes API server accepts the chart, and the chart rejects values that would break a cluster.

The server runs without controllers, a scheduler or kubelets, so it validates and stores objects but starts no pod.
"""
import contextlib
import functools
import http.client
import json
import pathlib
import re
import secrets
import shlex
import ssl
from collections.abc import Iterator

from support.cache import conda_program, debian_program
from support.node import HOST, eventually, steady_port
from support.pki import Authority
from support.run import ROOT, Failed
from system.deployment.chart import CHART, NAMESPACE, RELEASE, helm, of_kind, parse, released_chart, render
from system.deployment.containers import SUBNET, Json, Machine, background, run

KUBERNETES = "1.34.3"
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
VOLUMES: Json = {"extraVolumes": [{"name": "extra", "emptyDir": {}}], "extraVolumeMounts": [{"name": "extra", "mountPath": "/extra"}]}
EXTERNAL: Json = {"enabled": True, "type": "LoadBalancer", "address": "kafka-{ordinal}.test:{port}"}
# What an upgrade can add to a cluster of release 0.3.0, which has the values above.
ADDITIONS: Json = VOLUMES | {
    "commonLabels": {"team": "data"},
    "podLabels": {"tier": "log"},
    "backup": VOLUMES | {"enabled": True, "location": "s3://bucket/prefix", "storeConfig": "/extra/store", "keepDays": 30},
    "external": EXTERNAL | {"allowPlaintext": True, "noLogin": True, "annotations": {"name": "kafka-{ordinal}"},
                            "sourceRanges": ["192.0.2.0/24"]},
    "serviceAccount": {"create": True, "annotations": {"role": "store"}},
    "priorityClassName": "system-cluster-critical",
    "platformAssignsUser": True,
    "podSecurityContext": {"supplementalGroups": [1000680000]},
    "containerSecurityContext": {"readOnlyRootFilesystem": False},
    "console": VOLUMES | {"enabled": True, "noLogin": True, "httpsSecretName": "https", "extraArgs": ["--timeout=5"]},
}
MONITORED: Json = {"podMonitor": {"enabled": True}, "prometheusRule": {"enabled": True}}
OPEN_CONSOLE: Json = {"enabled": True, "noLogin": True}
SASL: Json = {"sasl": {"secretName": "login"}}
TLS: Json = {"secretName": "certificate"}
JAAS = "listener.name.clients.scram-sha-256.sasl.jaas.config"
BAD_VALUES: list[tuple[Json, str]] = [
    ({"image": {}}, "set image.repository"),
    ({"role": "separate"}, "'role' not allowed"),
    ({"controllers": {"replicas": 2}}, "/controllers/replicas"),
    ({"brokers": {"replicas": 2}}, "must be at least controllers.replicas"),
    ({"tls": {"clientAuth": "required"}}, "needs tls.secretName"),
    ({"config": {"listeners": "PLAINTEXT://:1"}}, "remove listeners from config"),
    ({"config": {"log.dirs": "/tmp"}}, "remove log.dirs from config"),
    ({"config": {"log.retention.ms": 10**19}}, "log.retention.ms is too large"),
    ({"controllers": {"replicas": 1, "grown": True}}, "needs controllers.replicas above 1"),
    (SASL | {"config": {"sasl.scram.initial.users": "x"}}, "remove sasl.scram.initial.users from config"),
    (SASL | {"console": OPEN_CONSOLE}, "has no password of its own"),
    ({"console": {"enabled": True}}, "has no login without sasl.secretName"),
    ({"console": OPEN_CONSOLE, "tls": {"secretName": "certificate", "clientAuth": "required"}}, "console.clientSecretName"),
    ({"console": OPEN_CONSOLE | {"clientSecretName": "client"}}, "needs tls.clientAuth"),
    ({"console": {"allowHosts": ["https://kafka.test/"]}}, "/console/allowHosts/0"),
    ({"podLabels": {"app.kubernetes.io/component": "x"}}, "the chart selects pods by it"),
    ({"commonLabels": {"app.kubernetes.io/name": "x"}}, "the chart selects pods by it"),
    ({"commonLabels": {"app.kubernetes.io/version": "x"}}, "the chart sets it"),
    ({"podLabels": {"shard": 1}}, "/podLabels/shard"),
    ({"serviceAccount": {"annotations": {"role": "store"}}}, "needs serviceAccount.create"),
    ({"extraVolumes": [{"name": "data"}]}, "the name data is taken"),
    (VOLUMES | {"extraVolumes": []}, "has no volume extra"),
    (VOLUMES | {"extraVolumeMounts": [{"name": "extra", "mountPath": "/tmp/"}]}, "the path /tmp/ is taken"),
    ({"backup": {"enabled": True, "location": "/var/lib/highwater"}}, "ends with the pod"),
    ({"external": EXTERNAL}, "external.allowPlaintext=true"),
    ({"external": EXTERNAL | {"noLogin": True}}, "external.allowPlaintext=true"),
    ({"external": EXTERNAL | {"allowPlaintext": True}, "tls": TLS}, "external.noLogin=true"),
    ({"external": EXTERNAL, "tls": TLS | {"clientAuth": "requested"}}, "external.noLogin=true"),
    ({"external": EXTERNAL, "tls": TLS | {"clientAuth": "required"}, "config": {"listener.name.external.ssl.client.auth": "none"}},
     "external.noLogin=true"),
    (SASL | {"console": {"enabled": True}}, "console.allowPlainHttp=true"),
    ({"config": {"ssl.key.password": 1234}}, "add KAFKA_SSL_KEY_PASSWORD"),
    ({"config": {"remote.log.storage.secret.access.key": "$ecret"}}, "a ConfigMap would show it"),
    ({"config": {JAAS: 'Module required password="${env:A}" user_bob="b";'}}, "KAFKA_LISTENER_NAME_CLIENTS_SCRAM___SHA___256_SASL_JAAS"),
    ({"config": {"sasl.scram.initial.users": "SCRAM-SHA-512=[name=a,password=b]"}}, "a ConfigMap would show it"),
    (SASL | {"external": EXTERNAL | {"type": ""}}, "set external.type"),
    (SASL | {"external": EXTERNAL | {"address": ""}}, "set external.address"),
    (SASL | {"external": EXTERNAL | {"address": "kafka-{id}.test:{port}"}}, "must give HOST:PORT"),
    (SASL | {"external": EXTERNAL | {"address": "kafka.test:{port}"}}, "add {ordinal}"),
    (SASL | {"external": EXTERNAL | {"address": "{hostIP}:{port}"}}, "needs external.type=NodePort"),
    (SASL | {"external": EXTERNAL | {"type": "NodePort", "sourceRanges": ["192.0.2.0/24"]}}, "needs external.type=LoadBalancer"),
    (SASL | MONITORED, "metrics.allow.unprotected: true"),
    ({"prometheusRule": {"enabled": True}}, "needs podMonitor.enabled"),
    (MONITORED | {"prometheusRule": {"enabled": True, "disabled": ["Typo"]}}, "there is no alert Typo"),
]


@functools.cache
def tools(version: str = KUBERNETES) -> tuple[pathlib.Path, pathlib.Path]:
    return conda_program("etcd", "etcd", "3.4.16"), conda_program("kube-apiserver", "kubernetes-server", version)


@functools.cache
def kubectl() -> pathlib.Path:
    return conda_program("kubectl", "kubernetes-client", KUBERNETES)


@functools.cache
def promtool() -> pathlib.Path:
    return debian_program("promtool", "prometheus")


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

    def kubectl(self, *arguments: object, stdin: str = "") -> str:
        # An empty environment, so that kubectl cannot find the user's own cluster.
        return run("env", "-i", f"HOME={self.directory}", kubectl(), "--kubeconfig", self.kubeconfig, *arguments, stdin=stdin)

    def request(self, path: str, body: Json | None = None, method: str = "POST") -> tuple[int, str]:
        context = ssl.create_default_context(cafile=self.identity.ca)
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": kind}
        with contextlib.closing(http.client.HTTPSConnection(HOST, self.port, timeout=30, context=context)) as connection:
            try:
                connection.request(method if body else "GET", path, json.dumps(body) if body else None, headers)
            except OSError as error:
                return 0, str(error)
            response = connection.getresponse()
            return response.status, response.read().decode()

    def create(self, path: str, body: Json) -> None:
        status, text = self.request(f"{path}?fieldValidation=Strict", body)
        assert status == 201, text

    @contextlib.contextmanager
    def running(self, version: str = KUBERNETES) -> Iterator[None]:
        etcd, server = tools(version)
        store, peers = (f"http://{HOST}:{steady_port()}" for _ in range(2))
        tokens, key = self.directory / "tokens.csv", self.identity.key
        tokens.write_text(f"{self.token},admin,admin,system:masters\n")
        with (
            background(self.directory / "etcd.log", etcd, "--data-dir", self.directory / "etcd", "--listen-client-urls", store,
                       "--advertise-client-urls", store, "--listen-peer-urls", peers),
            background(self.directory / "server.log", server, "--etcd-servers", store, "--bind-address", HOST, "--secure-port", self.port,
                       "--advertise-address", f"{SUBNET}.1", "--tls-cert-file", self.identity.cert, "--tls-private-key-file", key,
                       "--token-auth-file", tokens, "--service-account-issuer", "test", "--service-account-key-file", key,
                       "--service-account-signing-key-file", key, "--disable-admission-plugins", "ServiceAccount",
                       "--authorization-mode", "RBAC") as process,
        ):
            eventually("the API server is ready", lambda: process.poll() is not None or self.request("/readyz")[0] == 200, 90, pause=0.3)
            assert process.poll() is None, (self.directory / "server.log").read_text()[-2000:]
            yield


def assert_rejected(reason: str, *arguments: object, values: Json) -> str:
    try:
        helm(*arguments, values=values)
    except Failed as failed:
        assert reason in str(failed), failed
        return str(failed)
    else:
        raise AssertionError(f"the chart accepted {values}")


def install(server: ApiServer, namespace: str, values: Json, chart: pathlib.Path = CHART) -> None:
    """Installs the chart in a namespace with the strictest Pod Security level, and creates a pod of each workload."""
    server.create("/api/v1/namespaces", {"metadata": {"name": namespace, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
    said = helm("install", RELEASE, chart, "--kubeconfig", server.kubeconfig, "--namespace", namespace, values=values)
    assert "warning" not in said.lower(), said
    sets = json.loads(server.request(f"/apis/apps/v1/namespaces/{namespace}/statefulsets")[1])["items"]
    budgets = json.loads(server.request(f"/apis/policy/v1/namespaces/{namespace}/poddisruptionbudgets")[1])["items"]
    assert sets and [(one["spec"]["selector"], 1) for one in sets] == [
        (one["spec"]["selector"], one["spec"]["maxUnavailable"]) for one in budgets]
    for group, kind in ("apps", "statefulsets"), ("apps", "deployments"), ("batch", "jobs"):
        for one in json.loads(server.request(f"/apis/{group}/v1/namespaces/{namespace}/{kind}")[1])["items"]:
            create_pod(server, namespace, one)


def turn_off_rolling_update(server: ApiServer, namespace: str, values: Json) -> None:
    """Runs the commands with which the chart refuses to upgrade a release that had Kubernetes' rolling update."""
    for _ in json.loads(server.request(f"/apis/apps/v1/namespaces/{namespace}/statefulsets")[1])["items"]:
        said = assert_rejected("turn off Kubernetes' own rolling update", "upgrade", RELEASE, CHART, "--kubeconfig", server.kubeconfig,
                               "--namespace", namespace, values=values)
        server.kubectl(*shlex.split(said.rpartition(": kubectl ")[2]))


def create_pod(server: ApiServer, namespace: str, workload: Json) -> None:
    pod = workload["spec"]["template"]
    pod["metadata"]["generateName"] = f"{workload['metadata']['name']}-"
    for claim in workload["spec"].get("volumeClaimTemplates", []):
        pod["spec"].setdefault("volumes", []).append({"name": claim["metadata"]["name"], "persistentVolumeClaim": {"claimName": "claim"}})
    server.create(f"/api/v1/namespaces/{namespace}/pods", pod)


def check_additions() -> None:
    objects = render(EVERYTHING | ADDITIONS | MONITORED | {"config": {"log.retention.ms": 2**63 - 1, "log.retention.bytes": 10**18}})
    assert all(one["metadata"]["labels"]["team"] == "data" for one in objects)
    settings = of_kind(objects, "ConfigMap")[RELEASE]["data"]["server.properties"].splitlines()
    assert {f"log.retention.ms={2**63 - 1}", f"log.retention.bytes={10**18}"} <= set(settings)
    nodes = [one["spec"]["template"] for one in of_kind(objects, "StatefulSet").values()]
    (console,) = (one["spec"]["template"] for one in of_kind(objects, "Deployment").values())
    for pod in *nodes, console:
        context, (container,) = pod["spec"]["securityContext"], pod["spec"]["containers"]
        assert context["supplementalGroups"] == [1000680000] and not {"runAsUser", "runAsGroup", "fsGroup"} & set(context)
        assert container["securityContext"]["readOnlyRootFilesystem"] is False
        assert VOLUMES["extraVolumeMounts"][0] in container["volumeMounts"] and pod["metadata"]["labels"]["team"] == "data"
    for pod in nodes:
        assert pod["metadata"]["labels"]["tier"] == "log" and pod["spec"]["priorityClassName"] == ADDITIONS["priorityClassName"]
        assert of_kind(objects, "ServiceAccount")[pod["spec"]["serviceAccountName"]]["metadata"]["annotations"] == {"role": "store"}
    assert "serviceAccountName" not in console["spec"], "the account may have access to the object store"
    assert "--timeout=5" in console["spec"]["containers"][0]["command"]
    assert of_kind(objects, "Service")[f"{RELEASE}-2-external"]["metadata"]["annotations"] == {"name": "kafka-2"}

    def selects_console(selector: Json) -> bool:
        return bool(selector["matchLabels"].items() <= console["metadata"]["labels"].items())

    policies = of_kind(objects, "NetworkPolicy")
    allowed = [rule["ports"] for rule in policies[RELEASE]["spec"]["ingress"]
               for one in rule["from"] if selects_console(one["podSelector"])]
    assert allowed == [[{"port": 9092}]]
    own = policies[f"{RELEASE}-console"]["spec"]
    assert selects_console(own["podSelector"]) and own["ingress"][0]["from"] == EVERYTHING["networkPolicy"]["clients"]
    assert not selects_console(of_kind(objects, "PodMonitor")[RELEASE]["spec"]["selector"])


def check_rules(directory: pathlib.Path) -> None:
    """The PrometheusRule passes the shipped rules' tests, ignores other releases, and knows the number of pods."""
    objects = render(MONITORED | {"roles": "separate"})
    job = of_kind(objects, "PodMonitor")[RELEASE]["spec"]["podMetricsEndpoints"][0]["relabelings"][0]["replacement"]
    spec = of_kind(objects, "PrometheusRule")[RELEASE]["spec"]
    (directory / "alerts.yml").write_text(json.dumps(spec))
    rules = {rule["alert"]: rule for rule in spec["groups"][0]["rules"]}
    text = (ROOT / "deploy" / "prometheus" / "alerts_test.yml").read_text()
    own, foreign = ([test for test in parse(text.replace('"highwater"', f'"{name}"'))[0]["tests"]
                     if not re.search("Absent|Backup", json.dumps(test))]
                    for name in (job, "highwater/other"))
    for test in foreign:
        for case in test["alert_rule_test"]:
            case["exp_alerts"] = []
    for pods, firing in (6, None), (5, "HighwaterNodeAbsent"), (0, "HighwaterClusterAbsent"):
        series = ['up{job="highwater/other"}', *(f'up{{job="{job}",instance="{pod}"}}' for pod in range(pods))]
        alerts = [{"exp_labels": {"job": job, "severity": "critical"}, "exp_annotations": rules[firing]["annotations"]}] if firing else []
        own.append({
            "interval": "1m",
            "input_series": [{"series": one, "values": "1x10"} for one in series],
            "alert_rule_test": [{"alertname": name, "eval_time": "10m", "exp_alerts": alerts if name == firing else []} for name in rules],
        })
    series = [f'kube_cronjob_created{{namespace="{namespace}",cronjob="{RELEASE}-backup"}}' for namespace in (NAMESPACE, "other")]
    own.append({"interval": "1m", "input_series": [{"series": one, "values": "0x240"} for one in series], "promql_expr_test": [{
        "expr": 'count by (namespace) (ALERTS{alertname="HighwaterBackupTooOld"})', "eval_time": "4h",
        "exp_samples": [{"labels": f'{{namespace="{NAMESPACE}"}}', "value": 1}]}]})
    (directory / "tests.yml").write_text(json.dumps({"rule_files": ["alerts.yml"], "tests": own + foreign}))
    run(promtool(), "test", "rules", directory / "tests.yml")

    fewer = of_kind(render(MONITORED | {"prometheusRule": {"enabled": True, "disabled": ["HighwaterSlowDisk"]}}), "PrometheusRule")
    assert set(rules) - {rule["alert"] for rule in fewer[RELEASE]["spec"]["groups"][0]["rules"]} == {"HighwaterSlowDisk"}


def check_upgrades(server: ApiServer) -> None:
    def upgrade(namespace: str) -> list[object]:
        return ["upgrade", RELEASE, CHART, "--kubeconfig", server.kubeconfig, "--namespace", namespace]

    def specs(namespace: str) -> list[Json]:
        return [one["spec"] for one in json.loads(server.request(f"/apis/apps/v1/namespaces/{namespace}/statefulsets")[1])["items"]]

    released = released_chart(server.directory)
    old_defaults = parse((released / "values.yaml").read_text())[0] | {"image": {"repository": "highwater"}}
    for namespace, values in ("old-defaults", old_defaults), ("old-everything", EVERYTHING):
        install(server, namespace, values, released)
        turn_off_rolling_update(server, namespace, values)
        helm(*upgrade(namespace), "--reuse-values", values=values)
        helm(*upgrade(namespace), "--reuse-values", values=values | ADDITIONS)
        reused = specs(namespace)
        helm(*upgrade(namespace), values=values | ADDITIONS)
        assert specs(namespace) == reused, "--reuse-values must not lose a default"

    single = {"brokers": {"replicas": 1}, "controllers": {"replicas": 1}}
    install(server, "one", single, released)
    turn_off_rolling_update(server, "one", single)
    assert_rejected("a running cluster cannot change", *upgrade("one"), values={})
    assert "grow.sh" in helm(*upgrade("one"), values={"controllers": {"grown": True}})
    assert_rejected("a running cluster cannot change", *upgrade("one"), values={})


def check(_: Machine, directory: pathlib.Path) -> dict[str, int]:
    helm("lint", "--strict", CHART, values=EVERYTHING)
    for values, reason in BAD_VALUES:
        assert_rejected(reason, "template", RELEASE, CHART, values=values)
    render({"config": {"ssl.key.password": "${env:A}", JAAS: 'Module required username="a" password="${env:A}";'}})
    assert of_kind(render(SASL | MONITORED | {"config": {"metrics.allow.unprotected": True}}), "PodMonitor")
    # The API server does not know this kind.
    (monitor,) = of_kind(render({"podMonitor": {"enabled": True}}), "PodMonitor").values()
    assert monitor["spec"]["podMetricsEndpoints"][0]["relabelings"][0]["replacement"].startswith("highwater")

    check_additions()
    check_rules(directory)

    server = ApiServer(directory)
    with server.running():
        install(server, "node-ports", SASL | {"external": EXTERNAL | {"type": "NodePort"}})
        install(server, "everything", EVERYTHING)
        install(server, "defaults", {})
        install(server, "additions", EVERYTHING | ADDITIONS | SASL | {"console": ADDITIONS["console"] | {"noLogin": False}})
        create_pod(server, "defaults", of_kind(parse((ROOT / "deploy" / "kubernetes.yaml").read_text()), "StatefulSet")["highwater"])
        check_upgrades(server)
        upgrade = ["upgrade", RELEASE, CHART, "--kubeconfig", server.kubeconfig, "--namespace", "defaults"]
        helm(*upgrade, values={"brokers": {"replicas": 5}, "config": {"num.partitions": 3}})
        changes: list[Json] = [{"roles": "separate"}, {"controllers": {"replicas": 1}}, {"tls": {"secretName": "certificate"}}]
        changes += [SASL, {"controllers": {"grown": True}}]
        for values in changes:
            assert_rejected("a running cluster cannot change", *upgrade, values=values)
    return {"rejected_values": len(BAD_VALUES) + len(changes)}
