"""Every query of the Grafana dashboard returns data from a real Prometheus that scrapes a cluster from the chart."""
import functools
import json
import math
import os
import pathlib
import re
import urllib.parse

from support.cache import debian_program
from support.node import HOST, eventually, steady_port
from support.run import ROOT, Failed
from system.deployment.chart import Release
from system.deployment.containers import Json, Machine, background, get

DASHBOARD = ROOT / "deploy" / "grafana" / "highwater.json"
JOB = "highwater"


@functools.cache
def tools() -> pathlib.Path:
    return debian_program("prometheus", "prometheus")


class Dashboard:
    """Sends the dashboard's queries to Prometheus, with its variables replaced as Grafana would replace them."""

    def __init__(self, port: int) -> None:
        self.port = port
        document = json.loads(DASHBOARD.read_text())
        self.variables = [one for one in document["templating"]["list"] if one["type"] == "query"]
        self.values = {"job": JOB, "__rate_interval": "1m"} | {one["name"]: one["allValue"] for one in self.variables if "allValue" in one}
        self.panels = {panel["title"]: panel["targets"] for panel in document["panels"] if panel["type"] != "row"}

    def query(self, expression: str) -> list[Json]:
        expression = re.sub(r"\$(\w+)", lambda found: self.values[found[1]], expression)
        body = get(HOST, self.port, f"/api/v1/query?{urllib.parse.urlencode({'query': expression})}")
        if body is None:
            raise Failed(f"Prometheus rejected {expression}")
        return [series for series in json.loads(body)["data"]["result"] if math.isfinite(float(series["value"][1]))]

    def shows(self, title: str) -> dict[str, float]:
        """Returns a panel's values by their legends. A legend must name only labels that its series has."""
        return {target.get("legendFormat", "").replace("{{", "{").replace("}}", "}").format_map(series["metric"]): float(series["value"][1])
                for target in self.panels[title] for series in self.query(target["expr"])}

    def choices(self) -> dict[str, set[str]]:
        """Returns the values that each variable offers."""
        found = {}
        for variable in self.variables:
            ((selector, label),) = re.findall(r"^label_values\((.*), (\w+)\)$", variable["query"])
            found[variable["name"]] = {series["metric"][label] for series in self.query(selector)}
        return found

    def without_data(self) -> list[str]:
        return [target["expr"] for targets in self.panels.values() for target in targets if not self.query(target["expr"])]

    def expect(self, expected: dict[str, dict[str, float]]) -> None:
        def differences() -> Json:
            return {title: shown for title, values in expected.items() if not values.items() <= (shown := self.shows(title)).items()}

        try:
            eventually("the panels show the expected values", lambda: not differences(), pause=0.5)
        except AssertionError:
            raise Failed(f"expected {expected}, but the dashboard shows {differences()}") from None


def discover(directory: pathlib.Path, targets: list[str]) -> None:
    (directory / "targets.new").write_text(json.dumps([{"targets": targets}]))
    (directory / "targets.new").replace(directory / "targets.json")


def check(machine: Machine, directory: pathlib.Path) -> dict[str, int]:
    # A directory that all pods mount stands in for an object store.
    store = directory / "store"
    store.mkdir()
    os.chown(store, 10001, 10001)
    config = {"remote.log.storage.url": "file:///store", "offsets.topic.num.partitions": 3, "group.initial.rebalance.delay.ms": 0,
              "remote.log.manager.task.interval.ms": 500}
    cluster = Release(machine, directory, {"config": config}, {"/store": (store, "rw")})
    port = steady_port()
    with cluster.running(expected_warning="remote.log.storage.url names a directory"):
        targets = [f"{pod.address}:9644" for pod in cluster.pods.values()]
        discover(directory, targets)
        (directory / "prometheus.yml").write_text(json.dumps({
            "global": {"scrape_interval": "1s"},
            "scrape_configs": [{"job_name": JOB, "file_sd_configs": [{"files": ["targets.json"]}]}],
        }))
        with background(directory / "prometheus.log", tools(), "--config.file", directory / "prometheus.yml",
                        "--storage.tsdb.path", directory / "series", "--web.listen-address", f"{HOST}:{port}"):
            cluster.highwater("topics", "create", "orders")
            cluster.highwater("produce", "orders", stdin="order\n" * 10)
            cluster.highwater("consume", "orders", "--group", "billing", "--count", "3")
            cluster.highwater("topics", "create", "history", "--config", "remote.storage.enable=true", "--config", "local.retention.ms=1")
            cluster.highwater("queues", "create", "jobs")
            cluster.highwater("produce", "jobs", stdin="job\n")
            assert cluster.highwater("consume", "jobs", "--share", "jobs", "--follow", "--count", "1") == "job\n"
            eventually("Prometheus is ready", lambda: get(HOST, port, "/-/ready"), pause=0.2)
            dashboard = Dashboard(port)

            def has_all_data() -> bool:
                # A rate needs traffic between two scrapes.
                cluster.highwater("produce", "history", stdin="event\n")
                return not dashboard.without_data()

            try:
                eventually("every query has data", has_all_data, seconds=45, pause=1)
            except AssertionError:
                raise Failed(f"these queries have no data: {dashboard.without_data()}") from None
            for title in dashboard.panels:
                assert dashboard.shows(title), title
            choices = dashboard.choices()
            assert choices["job"] == {JOB} and "orders" in choices["topic"] and {"billing", "jobs"} <= choices["group"], choices

            problems = ["Nodes down", "Fenced brokers", "Offline partitions", "Under min ISR", "Under-replicated"]
            healthy = {title: {"": 0.0} for title in problems}
            healthy |= {"Active controllers": {"": 1}, "Lag in offsets": {"billing orders": 7}}
            dashboard.expect(healthy)
            partitions = cluster.json("cluster", "health")["partitions"]
            cluster.pods["highwater-2"].delete()
            dashboard.expect(healthy | {"Nodes down": {"": 1}, "Fenced brokers": {"": 1}, "Under-replicated": {"": partitions}})
            # In Kubernetes, a deleted pod loses its target.
            discover(directory, targets[:2])
            eventually("the target is gone", lambda: len(dashboard.query("up")) == 2, pause=0.5)
            assert dashboard.shows("Nodes down") == {"": 1}
            discover(directory, [])
            eventually("all targets are gone", lambda: not dashboard.query("up"), pause=0.5)
            assert not any(dashboard.shows(title) for title in problems), "unknown must not be shown as 0"
    return {"panels": len(dashboard.panels), "queries": sum(map(len, dashboard.panels.values())) + len(dashboard.variables)}
