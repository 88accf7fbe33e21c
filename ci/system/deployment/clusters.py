"""Clusters from the chart form, grow and restart, and their probe and hook hold up a restart that is not safe."""
import concurrent.futures
import contextlib
import pathlib
import socket
import ssl
import subprocess
import threading
from collections.abc import Iterator

from support.node import eventually
from support.pki import Authority, Identity
from system.deployment.chart import RELEASE, SUFFIX, Pod, Release, of_kind
from system.deployment.containers import Json, Machine, attempt, background, get, run


@contextlib.contextmanager
def producing(cluster: Release, topic: str, options: list[object]) -> Iterator[list[str]]:
    """Writes numbered records from outside the pods during the block. Afterwards the topic must have each of them once."""
    client = [str(word) for word in [cluster.machine.binary, "--bootstrap", cluster.bootstrap, *options]]
    sent: list[str] = []
    is_done = threading.Event()
    producer = subprocess.Popen([*client, "produce", topic, "--key-separator", ":", "--timeout", "60"], stdin=subprocess.PIPE,
                                stdout=subprocess.DEVNULL, text=True)

    def feed() -> None:
        assert producer.stdin
        with producer.stdin:
            while not is_done.wait(0.02):
                sent.append(str(len(sent)))
                print(f"{sent[-1]}:{sent[-1]}", file=producer.stdin, flush=True)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        feeding = pool.submit(feed)
        try:
            eventually("records arrive", lambda: run(*client, "consume", topic), pause=0.2)
            yield sent
            is_done.set()
            feeding.result()
            assert producer.wait(90) == 0, "the producer failed"
        finally:
            is_done.set()
            producer.kill()
            producer.wait()
    assert sorted(run(*client, "consume", topic).split(), key=int) == sent


def roll(cluster: Release, values: Json, options: list[object]) -> int:
    """Changes a setting, and replaces the pods in a StatefulSet's order under load. Returns the number of records written."""
    before = of_kind(cluster.objects, "StatefulSet")
    cluster.upgrade(values | {"config": values.get("config", {}) | {"log.retention.bytes": 10_000_000_000}})
    for name, after in of_kind(cluster.objects, "StatefulSet").items():
        assert after["spec"]["template"] != before[name]["spec"]["template"], "a new setting must restart the pods"
    with producing(cluster, "orders", options) as sent:
        for pod in reversed(cluster.pods.values()):
            assert "lifecycle" in pod.spec
            pod.delete()
            cluster.start(pod)
            if pod.stateful_set == RELEASE:
                assert not cluster.json("cluster", "health")["under_replicated_partitions"]
    settings = of_kind(cluster.objects, "ConfigMap")[RELEASE]["data"]["server.properties"]
    is_open = "authorizer.class.name=" not in settings or "metrics.allow.unprotected=true" in settings
    for pod in cluster.pods.values():
        assert (get(pod.address, 9644, "/metrics") is not None) == is_open, "with ACLs, other pods need consent to read the metrics"
        if pod.stateful_set == RELEASE:
            metrics = run(*pod.container.exec("wget", "-q", "-O", "-", "http://127.0.0.1:9644/metrics"))
            assert '"10000000000"' in metrics, f"{pod.name} has the old setting"
    return len(sent)


def check_hook_waits(cluster: Release, down: Pod, terminating: Pod, reason: str) -> None:
    """While `down` is down, the hook of `terminating` waits or gives up. It succeeds once `down` is back."""
    down.delete()
    with background(cluster.directory / "hook.log", *terminating.pre_stop_hook()) as hook:
        expired = attempt(*terminating.pre_stop_hook("SAFE_STOP_SECONDS=5"))
        assert expired.returncode == 1 and reason in expired.stderr, expired
        assert hook.poll() is None, "the hook did not wait"
        cluster.start(down)
        assert hook.wait(60) == 0


def check_probe_waits(cluster: Release, pod: Pod) -> None:
    """A broker whose container restarts is not ready while it cannot replicate, although /ready succeeds."""
    pod.container.close()
    leaders = [other for other in cluster.pods.values() if other.stateful_set == RELEASE and other is not pod]
    rules = [["to", leader.address, "ipproto", "tcp", "dport", "9093", "prohibit"] for leader in leaders]
    ip_rule = ["nsenter", f"--net={pod.namespace}", "ip", "rule"]
    for rule in rules:
        run(*ip_rule, "add", *rule)
    pod.container.launch()
    pod.container.ready_line()
    eventually("/ready succeeds", lambda: get(pod.address, 9644, "/ready"))
    probed = attempt(*pod.readiness_probe())
    assert probed.returncode == 1 and "is not yet in the ISR of 6 partitions" in probed.stdout, probed
    for rule in rules:
        run(*ip_rule, "delete", *rule)
    pod.wait_until_ready()


def combined(machine: Machine, directory: pathlib.Path) -> dict[str, int]:
    cluster = Release(machine, directory, {})
    with cluster.running():
        assert "replicas 3" in cluster.highwater("topics", "create", "orders", "--partitions", "6")
        check_hook_waits(cluster, cluster.pods["highwater-1"], cluster.pods["highwater-2"], "the quorum would lose its majority")

        template = of_kind(cluster.objects, "StatefulSet")[RELEASE]["spec"]["template"]
        values = {"brokers": {"replicas": 4}}
        cluster.start(*cluster.upgrade(values))
        assert of_kind(cluster.objects, "StatefulSet")[RELEASE]["spec"]["template"] == template, "scaling must not restart the pods"
        described = cluster.json("cluster")
        assert [row["broker"] for row in described["brokers"]] == [0, 1, 2, 3]
        assert [row["voter"] for row in described["quorum"]] == [0, 1, 2]
        return {"combined_records": roll(cluster, values, [])}


def single(machine: Machine, directory: pathlib.Path) -> dict[str, int]:
    """One node needs no further values. With racks but without its zone, it does not start."""
    cluster = Release(machine, directory, {"brokers": {"replicas": 1}, "controllers": {"replicas": 1}, "racks": {"enabled": True}})
    (pod,) = cluster.pods.values()
    with pod.resources:
        labels, pod.labels = pod.labels, {}
        pod.create()
        refused = attempt(*pod.container.command())
        assert refused.returncode == 1 and "the pod has no label topology.kubernetes.io/zone" in refused.stderr, refused
    pod.labels = labels
    with cluster.running():
        assert "lifecycle" not in pod.spec, "the hook would always wait until its deadline"
        cluster.highwater("produce", "orders", "--transactional-id", "once", stdin="hello\n")
        assert cluster.highwater("consume", "orders", "--group", "billing") == "hello\n"
    return {}


def write_secret(directory: pathlib.Path, authority: Authority, *outside: str) -> Identity:
    """Issues the nodes' certificate with the names that docs/kubernetes.md lists, and stores it as cert-manager does."""
    names = [f"{RELEASE}.{SUFFIX}", f"*.{RELEASE}.{SUFFIX}", f"*.{RELEASE}-controller.{SUFFIX}", *outside]
    identity = authority.issue("highwater", names=names)
    directory.mkdir(exist_ok=True)
    for name, content in ("tls-combined.pem", identity.pem().read_bytes()), ("ca.crt", authority.cert.read_bytes()):
        (directory / "new").write_bytes(content)
        (directory / "new").replace(directory / name)
    return identity


def served_certificate(pod: Pod, client: Identity) -> bytes | None:
    context = ssl.create_default_context(cafile=client.ca)
    context.load_cert_chain(client.cert, client.key)
    with context.wrap_socket(socket.create_connection((pod.address, 9093), timeout=10), server_hostname=pod.host) as connection:
        return connection.getpeercert(binary_form=True)


def separate(machine: Machine, directory: pathlib.Path) -> dict[str, int]:
    """Dedicated controllers, with racks, mutual TLS and an authorizer."""
    authority = Authority(directory / "pki")
    write_secret(directory / "certificate", authority)
    admin = authority.issue("admin")
    anonymous = f"security.protocol=SSL\nssl.truststore.location={authority.cert}\n"
    (directory / "anonymous.properties").write_text(anonymous)
    (directory / "admin.properties").write_text(f"{anonymous}ssl.keystore.location={admin.pem()}\n")
    values = {
        "roles": "separate",
        "racks": {"enabled": True},
        "tls": {"secretName": "certificate", "clientAuth": "required"},
        "config": {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                   "super.users": "User:CN=highwater;User:CN=admin", "metrics.allow.unprotected": True},
    }
    cluster = Release(machine, directory, values)
    pods = cluster.pods
    with cluster.running():
        described = cluster.json("cluster")
        assert {row["broker"]: row["rack"] for row in described["brokers"]} == {100: "zone-0", 101: "zone-1", 102: "zone-2"}
        assert [row["voter"] for row in described["quorum"]] == [0, 1, 2]
        cluster.highwater("topics", "create", "orders", "--partitions", "6")
        listing = [machine.binary, "topics", "list", "--bootstrap", cluster.bootstrap]
        assert "orders" in run(*listing, "--command-config", directory / "admin.properties")
        assert attempt(*listing, "--command-config", directory / "anonymous.properties").returncode == 1
        assert attempt(*listing).returncode == 1

        renewed = ssl.PEM_cert_to_DER_cert(write_secret(directory / "certificate", authority).cert.read_text())
        eventually("all nodes serve the new certificate", lambda: all(served_certificate(pod, admin) == renewed for pod in pods.values()),
                   pause=0.3)

        check_probe_waits(cluster, pods["highwater-2"])
        check_hook_waits(cluster, pods["highwater-1"], pods["highwater-2"], "partitions would be unavailable")
        check_hook_waits(cluster, pods["highwater-controller-0"], pods["highwater-controller-1"], "the quorum would lose its majority")
        return {"separate_records": roll(cluster, values, ["--command-config", directory / "admin.properties"])}
