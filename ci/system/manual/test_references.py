"""The reference tables in docs/ are generated from a running node. `UPDATE=1 ci/lane clients -k reference` rewrites them."""

import io
import os
import pathlib
import re
import struct
import urllib.request
from collections import defaultdict, namedtuple

import pytest
from confluent_kafka import TopicPartition
from prometheus_client.parser import text_string_to_metric_families

from support import protocol, wire
from support.apis import KEYS, OWN_KEYS
from support.cli import Cli
from support.node import HOST, eventually, steady_port
from system.clients import librdkafka as kafka

DOCS = pathlib.Path(__file__).parents[3] / "docs"
TOPIC, BROKER = 2, 4
DEFAULT_SOURCE = 5

# Defaults that depend on the node, so that the test's node cannot show them.
DEFAULTS = {
    "broker.id": "`node.id`",
    "listeners": "`PLAINTEXT://127.0.0.1:9092`",
    "log.dir": "",
    "log.dirs": "required in a file, otherwise `highwater-data`",
    "metrics.listen": "",
    "node.id": "`1`",
    "num.io.threads": "half of the cores",
    "num.network.threads": "half of the cores",
    "offsets.topic.replication.factor": "`3`",
    "remote.log.storage.system.enable": "`false`",
    "remote.log.storage.url": "",
    "transaction.state.log.min.isr": "`2`",
    "transaction.state.log.replication.factor": "`3`",
}
NO_EFFECT, REFUSED = "Has no effect: ", "Prevents the start if it is enabled: "

Config = namedtuple("Config", "name default description")


def check(page, name, lines):
    path = DOCS / page
    text = path.read_text()
    block = re.search(rf"<!-- generated: {name} -->\n(.*?)<!-- end generated -->", text, re.DOTALL)
    generated = "\n" + "\n".join(lines).strip() + "\n\n"
    if os.environ.get("UPDATE"):
        path.write_text(text[: block.start(1)] + generated + text[block.end(1) :])
    else:
        assert block[1] == generated, f"docs/{page} is stale: run UPDATE=1 ci/lane clients -k reference"


def table(heading, rows):
    return ["| " + " | ".join(map(str, row)) + " |" for row in [heading, ["---"] * len(heading), *rows]] + [""]


class Response(io.BytesIO):
    def take(self, layout):
        return struct.unpack(f">{layout}", self.read(struct.calcsize(f">{layout}")))

    def string(self):
        (size,) = self.take("h")
        return self.read(size).decode() if size >= 0 else None

    def array(self, item):
        return [item() for _ in range(*self.take("i"))]


def describe_configs(node, kind, name):
    """Sends DescribeConfigs v3, because librdkafka cannot ask for the descriptions."""
    with wire.connect(node) as connection:
        connection.sendall(
            wire.request(KEYS["DescribeConfigs"], 3, struct.pack(">ib", 1, kind) + wire.text(name) + struct.pack(">i??", -1, True, True))
        )
        response = Response(wire.reply(connection))
    *_, error = response.take("iiih")
    assert error == 0
    response.string(), response.take("b"), response.string()

    def config():
        name, value, (_, source, _) = response.string(), response.string(), response.take("?b?")
        synonyms = response.array(lambda: (response.string(), response.string(), *response.take("b")))
        default = next(
            (value for key, value, source in synonyms if (key, source) == (name, DEFAULT_SOURCE)),
            value if source == DEFAULT_SOURCE else None,
        )
        response.take("b")
        return Config(name, f"`{default}`" if default else "", response.string())

    return sorted(response.array(config))


def by_reason(configs, prefix):
    reasons = defaultdict(list)
    for config in configs:
        if config.description.startswith(prefix):
            reasons[config.description.removeprefix(prefix)].append(f"`{config.name}`")
    return [(reason[0].upper() + reason[1:], ", ".join(names)) for reason, names in sorted(reasons.items())]


@pytest.fixture(scope="module")
def settings(tmp_path_factory):
    # A file in place of this directory fails the node's check of the store, which gives the error metric a sample.
    store = tmp_path_factory.mktemp("store")
    (store / "check").touch()
    return {"metrics.listen": f"{HOST}:{steady_port()}", "remote.log.storage.url": f"file://{store}"}


def test_the_api_reference_is_current(node):
    with wire.connect(node) as connection:
        response = Response(wire.api_versions(connection))
    assert response.take("h") == (0,)
    names = {key: name for name, key in (KEYS | OWN_KEYS).items()}
    rows = [
        (key, names[key], f"{low} to {high}" if high > low else low)
        for key, low, high in sorted(response.array(lambda: response.take("hhh")))
    ]
    check("reference/apis.md", "apis", table(["Key", "API", "Versions"], rows))


def test_the_configuration_reference_is_current(node, topic):
    kafka.create(node, topic)
    brokers = [config._replace(default=DEFAULTS.get(config.name, config.default)) for config in describe_configs(node, BROKER, "1")]
    topics = describe_configs(node, TOPIC, topic)

    def supported(configs):
        rows = [(f"`{name}`", default, text) for name, default, text in configs if not text.startswith((NO_EFFECT, REFUSED))]
        return table(["Key", "Default", "Meaning"], rows)

    check(
        "reference/configuration.md",
        "configuration",
        [
            "### Broker keys",
            "",
            *supported(brokers),
            "### Topic configs",
            "",
            *supported(topics),
            "### Topic configs without effect",
            "",
            *table(["Reason", "Keys"], by_reason(topics, NO_EFFECT)),
            "### Broker keys without effect",
            "",
            *table(["Reason", "Keys"], by_reason(brokers, NO_EFFECT)),
            "### Broker keys that prevent the start",
            "",
            "A node refuses to start if one of these keys differs from Kafka's default.",
            "",
            *table(["Reason", "Keys"], by_reason(brokers, REFUSED)),
        ],
    )


def test_the_metric_reference_is_current(node, settings, topic):
    # A metric shows its labels only once it has a sample.
    kafka.create(node, topic, remote_storage_enable="true")
    kafka.produce(node, topic, ["x"] * 9)
    kafka.consume(node, topic, 9)
    group = kafka.consumer(node, group_id="g")
    kafka.commit(group, [TopicPartition(topic, 0, 0)])
    group.close()
    Cli(node.binary, node.data.parent, node.address).run(f"topics delete-records {topic} --partition 0 --before 7")
    with protocol.Connection(node.port) as connection:
        offsets = [{"topic_name": topic, "partitions": [{}]}]
        eventually("a share group", lambda: not connection.call("AlterShareGroupOffsets", group_id="s", topics=offsets)["error_code"])
    with wire.connect(node) as connection:
        connection.sendall(wire.fetch(topic, [7]))
        wire.reply(connection)

    def families():
        request = urllib.request.Request(f"http://{settings['metrics.listen']}/metrics", headers={"Accept": "text/plain"})
        with urllib.request.urlopen(request, timeout=20) as page:
            found = list(text_string_to_metric_families(page.read().decode()))
        return all(family.samples for family in found) and found

    rows = []
    for family in eventually("every metric has a sample", families):
        name = family.samples[0].name if family.type == "counter" else family.name
        labels = [f"`{label}`" for label in family.samples[0].labels if label != "le"]
        rows.append((f"`{name}`", family.type, ", ".join(labels), family.documentation))
    check("reference/metrics.md", "metrics", table(["Metric", "Type", "Labels", "Meaning"], sorted(rows)))
