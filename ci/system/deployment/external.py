"""A client that has no route to the pods uses the chart's outside addresses. socat takes the place of kube-proxy and the load balancers."""
import contextlib
import ipaddress
import os
import pathlib
from collections.abc import Iterator

from support.pki import Authority
from system.deployment.chart import HOST_IP, Release, of_kind
from system.deployment.clusters import producing, write_secret
from system.deployment.containers import Json, Machine, attempt, background, run

BALANCERS = {f"kafka-{ordinal}.outside.test": str(ipaddress.ip_address(HOST_IP) + 10 + ordinal) for ordinal in range(3)}


@contextlib.contextmanager
def outside(machine: Machine) -> Iterator[list[object]]:
    """Yields the prefix of a command that reaches only the Kubernetes node and the load balancers."""
    with machine.network.attach([]) as (_, namespace):
        enter: list[object] = ["nsenter", f"--net={namespace}"]
        run(*enter, "ip", "link", "delete", "eth0")
        run(*enter, "ip", "link", "add", "name", "eth0", "up", "type", "veth", "peer", "name", "outside", "netns", os.getpid())
        run(*enter, "ip", "address", "add", f"{ipaddress.ip_address(HOST_IP) + 1}/24", "dev", "eth0")
        run("ip", "link", "set", "outside", "up")
        for address in HOST_IP, *BALANCERS.values():
            run("ip", "address", "add", f"{address}/24", "dev", "outside")
        machine.network.names |= {address: [name] for name, address in BALANCERS.items()}
        machine.network.publish()
        yield enter


@contextlib.contextmanager
def services(cluster: Release) -> Iterator[None]:
    """Forwards each outside Service's port to the pod that it selects."""
    with contextlib.ExitStack() as stack:
        for service in of_kind(cluster.objects, "Service").values():
            if kind := service["spec"].get("type"):
                selector, (port,) = dict(service["spec"]["selector"]), service["spec"]["ports"]
                pod = cluster.pods[selector.pop("statefulset.kubernetes.io/pod-name")]
                template = of_kind(cluster.objects, "StatefulSet")[pod.stateful_set]["spec"]["template"]
                assert selector.items() <= template["metadata"]["labels"].items()
                (target,) = (one["containerPort"] for one in pod.spec["ports"] if one["name"] == port["targetPort"])
                (policy,) = of_kind(cluster.objects, "NetworkPolicy").values()
                assert {"from": [], "ports": [{"port": target}]} in policy["spec"]["ingress"]
                host = HOST_IP if kind == "NodePort" else BALANCERS[service["metadata"]["annotations"]["hostname"]]
                listen = f"TCP4-LISTEN:{port['nodePort' if kind == 'NodePort' else 'port']},bind={host},fork,reuseaddr"
                stack.enter_context(background(cluster.directory / "socat.log", "socat", listen, f"TCP4:{pod.address}:{target}"))
        yield


def check(machine: Machine, directory: pathlib.Path) -> dict[str, int]:
    """A running cluster gains LoadBalancers, and then changes to NodePorts."""
    authority = Authority(directory / "pki")
    write_secret(directory / "certificate", authority, "*.outside.test", HOST_IP)
    anonymous, alice = directory / "anonymous", directory / "alice"
    anonymous.write_text(f"security.protocol=SSL\nssl.truststore.location={authority.cert}\n")
    alice.write_text(f"{anonymous.read_text()}ssl.keystore.location={authority.issue('alice').pem()}\n")
    values: Json = {"tls": {"secretName": "certificate", "clientAuth": "required"}}
    name = "kafka-{ordinal}.outside.test"
    cases: dict[str, Json] = {
        "kafka-1.outside.test:9094": {"type": "LoadBalancer", "address": name + ":{port}", "annotations": {"hostname": name}},
        f"{HOST_IP}:30096": {"type": "NodePort", "address": "{hostIP}:{port}"},
    }
    records = sorted(map(str, range(100)))
    cluster = Release(machine, directory, values)
    with cluster.running(), outside(machine) as enter:
        for bootstrap, external in cases.items():
            topic = external["type"]
            cluster.upgrade(values | {"external": external | {"enabled": True}})
            cluster.highwater("topics", "create", f"inside-{topic}", "--partitions", "3")
            with producing(cluster, f"inside-{topic}", ["--command-config", alice]):
                for pod in reversed(cluster.pods.values()):
                    pod.delete()
                    cluster.start(pod)
            cluster.highwater("topics", "create", topic, "--replica-assignment", "0:1:2,1:2:0,2:0:1")
            client = [*enter, machine.binary, "--bootstrap", bootstrap, "--command-config"]
            with services(cluster):
                run(*client, alice, "produce", topic, "--timeout", 30, "-k", ":", stdin="".join(f"{one}:{one}\n" for one in records))
                assert sorted(run(*client, alice, "consume", topic, "--group", "outside").split()) == records
                assert attempt(*client, anonymous, "topics", "list").returncode == 1, "the listener must demand a certificate"
        assert attempt(*enter, machine.binary, "topics", "list", "-b", cluster.bootstrap, "--command-config", alice).returncode == 1
    return {"outside_records": len(records) * len(cases)}
