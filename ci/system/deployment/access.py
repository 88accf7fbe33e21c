"""SASL, the console and backups, as the chart sets them up."""
import contextlib
import http.client
import json
import pathlib
import ssl

from support.node import eventually
from support.pki import Authority
from system.deployment.chart import RELEASE, SUFFIX, Pod, Release, of_kind
from system.deployment.clusters import roll, write_secret
from system.deployment.containers import Json, Machine, attempt, run

CONSOLE = f"{RELEASE}-console"
# With every punctuation mark that start.sh accepts.
PASSWORD = "a1!#%&'()*+-./:;<=>?@[^_`{|}~"


class Console(Pod):
    """The console's pod, and a client that keeps its cookie."""

    def __init__(self, cluster: Release, context: ssl.SSLContext | None = None) -> None:
        super().__init__(cluster, CONSOLE, 0)
        self.context, self.cookie = context, ""

    def create(self) -> None:
        spec = of_kind(self.cluster.objects, "Deployment")[CONSOLE]["spec"]
        service = of_kind(self.cluster.objects, "Service")[CONSOLE]["spec"]
        self.host, self.port = f"{CONSOLE}.{SUFFIX}", service["ports"][0]["port"]
        self.create_container(spec, service, [self.host])

    def wait_until_ready(self) -> None:
        assert self.container._first_line(60).startswith("console "), self.container.said()
        for name in "livenessProbe", "readinessProbe":
            probe = self.spec[name]["httpGet"]
            assert probe["scheme"] == ("HTTPS" if self.context else "HTTP")
            assert self.spec["ports"] == [{"name": probe["port"], "containerPort": self.port}]
            # The kubelet uses the pod's address.
            assert self.request(probe["path"], host=self.address)[0] == 200

    def request(self, path: str, body: Json | None = None, host: str = "") -> tuple[int, str]:
        connection = (http.client.HTTPSConnection(self.host, self.port, timeout=30, context=self.context) if self.context
                      else http.client.HTTPConnection(self.host, self.port, timeout=30))
        headers = {"Host": f"{host or self.host}:{self.port}", "Content-Type": "application/json", "Cookie": self.cookie}
        with contextlib.closing(connection):
            connection.request("POST" if body else "GET", path, json.dumps(body) if body else None, headers)
            response = connection.getresponse()
            self.cookie = response.getheader("Set-Cookie", self.cookie).partition(";")[0]
            return response.status, response.read().decode()


class Backup(Pod):
    """One run of the CronJob."""

    def create(self) -> None:
        spec = of_kind(self.cluster.objects, "CronJob")[self.stateful_set]["spec"]["jobTemplate"]["spec"]
        rule = {"from": [{"podSelector": {"matchLabels": spec["template"]["metadata"]["labels"]}}], "ports": [{"port": 9092}]}
        assert rule in of_kind(self.cluster.objects, "NetworkPolicy")[RELEASE]["spec"]["ingress"]
        self.create_container(spec, {"selector": spec["template"]["metadata"]["labels"]}, [])


def check_backup(cluster: Release) -> None:
    job = Backup(cluster, f"{RELEASE}-backup", 0)
    with job.resources:
        job.create()
        run(*job.container.command())
        (location,) = cluster.directory.glob("*/hourly")
        described = run(cluster.machine.binary, "backup", "describe", location)
        assert "orders" in described and "payroll" not in described, described


def write_password(directory: pathlib.Path, password: str) -> None:
    (directory / "login").mkdir(exist_ok=True)
    (directory / "login" / "password").write_text(password)


def check_logins(cluster: Release, transport: str, context: ssl.SSLContext | None) -> list[object]:
    """Adds a user who may use only `orders`, and checks that with a client and in the console. Returns the client's options."""
    cluster.highwater("topics", "create", "payroll")
    cluster.highwater("users", "set", "alice", stdin="alice-secret\n")
    cluster.highwater("acls", "add", "--principal", "alice", "--producer", "--consumer", "--topic", "orders", "--group", "billing")
    login = ("sasl.mechanism=SCRAM-SHA-512\n"
             'sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required '
             'username="alice" password="alice-secret";\n')
    files = {"alice": transport + login, "wrong": transport + login.replace("-secret", ""), "anonymous": transport.replace("SASL_", "")}
    for name, text in files.items():
        (cluster.directory / name).write_text(text)
    listing = [cluster.machine.binary, "topics", "list", "--bootstrap", cluster.bootstrap, "--command-config"]
    eventually("the user sees the topic", lambda: "orders" in attempt(*listing, cluster.directory / "alice").stdout, pause=0.2)
    assert "payroll" not in run(*listing, cluster.directory / "alice")
    for name in "wrong", "anonymous":
        assert attempt(*listing, cluster.directory / name).returncode == 1, name

    console = Console(cluster, context)
    with console.resources:
        console.start()
        console.wait_until_ready()
        assert console.request("/api/topics")[0] == 401
        assert console.request("/api/login", {"user": "alice", "password": "alice-secret", "mechanism": "SCRAM-SHA-512"})[0] == 200
        topics = console.request("/api/topics")[1]
        assert "orders" in topics and "payroll" not in topics, topics
        assert PASSWORD not in run(*console.container.exec("env"))
        if context:
            assert run(*console.container.exec("ls", "/etc/highwater-tls")) == "ca.crt\n", "the console must not have the nodes' key"
    return ["--command-config", cluster.directory / "alice"]


def sasl(machine: Machine, directory: pathlib.Path) -> dict[str, int]:
    """An open cluster is installed again with SASL, and then with a new password. It keeps its records."""
    cluster = Release(machine, directory, {"console": {"enabled": True, "noLogin": True, "readOnly": True, "allowHosts": ["kafka.test"]}})
    console = Console(cluster)
    with console.resources:
        # Kubernetes may start it before the brokers' name resolves.
        console.start()
        console.wait_until_ready()
        with cluster.running():
            cluster.highwater("produce", "orders", stdin="kept\n")
            eventually("the console lists the topic", lambda: "orders" in console.request("/api/topics", host="kafka.test")[1], pause=0.3)
            assert console.request("/api/topics", host="other.test")[0] == 403
            assert console.request("/api/create-topic", {"name": "new"})[0] == 403

    cluster.upgrade({"sasl": {"secretName": "login"}, "console": {"enabled": True, "allowPlainHttp": True}, "allowFounding": False})
    pod = cluster.pods[f"{RELEASE}-0"]
    for password in "", "secret\n", "secret\r", *(f"sec{character}ret" for character in ' "\\,]$é'):
        write_password(directory, password)
        with pod.resources:
            pod.create()
            refused = attempt(*pod.container.command())
            assert refused.returncode == 1 and "must be printable ASCII" in refused.stderr, (password, refused)
    write_password(directory, PASSWORD)
    with cluster.running():
        check_logins(cluster, "security.protocol=SASL_PLAINTEXT\n", None)
        cluster.highwater("users", "set", "highwater", stdin="changed\n")
    write_password(directory, "changed")
    with cluster.running():
        assert cluster.highwater("consume", "orders") == "kept\n"
    assert PASSWORD not in pod.container.said()
    return {}


def sasl_tls(machine: Machine, directory: pathlib.Path) -> dict[str, int]:
    """Dedicated controllers with SASL over mutual TLS, a console with HTTPS, another user id and an extra volume."""
    authority = Authority(directory / "pki")
    write_secret(directory / "certificate", authority)
    write_password(directory, PASSWORD)
    identity = authority.issue("console", names=[f"{CONSOLE}.{SUFFIX}"])
    (directory / "console").mkdir()
    (directory / "console" / "tls-combined.pem").write_bytes(identity.pem().read_bytes())
    values: Json = {
        "roles": "separate",
        "sasl": {"secretName": "login"},
        "tls": {"secretName": "certificate", "clientAuth": "required"},
        "config": {"super.users": "User:admin", "sasl.enabled.mechanisms": "SCRAM-SHA-256", "log.retention.ms": 2**63 - 1},
        "console": {"enabled": True, "httpsSecretName": "console", "clientSecretName": "console"},
        "podSecurityContext": {"runAsUser": 1000680000, "runAsGroup": 0, "fsGroup": 1000680000},
        "extraVolumes": [{"name": "scratch", "emptyDir": {}}],
        "extraVolumeMounts": [{"name": "scratch", "mountPath": "/scratch"}],
    }
    values["backup"] = {"enabled": True, "location": "/scratch/hourly", "keepDays": 1, "extraArgs": ["--topics", "ord.*"]}
    values["backup"] |= {key: values[key] for key in ("extraVolumes", "extraVolumeMounts")}
    cluster = Release(machine, directory, values)
    with cluster.running():
        assert run(*cluster.pods[f"{RELEASE}-0"].container.exec("sh", "-c", "touch /scratch/file && id -u")) == "1000680000\n"
        cluster.highwater("topics", "create", "orders", "--partitions", "6")
        assert str(2**63 - 1) in cluster.highwater("topics", "describe", "orders")
        transport = f"security.protocol=SASL_SSL\nssl.truststore.location={authority.cert}\nssl.keystore.location={identity.pem()}\n"
        options = check_logins(cluster, transport, ssl.create_default_context(cafile=authority.cert))
        check_backup(cluster)
        return {"sasl_records": roll(cluster, values, options)}
