"""Starts one node, and reads its API versions, config keys, metrics and HTTP routes, and the JSON of the commands."""
import dataclasses
import re
from collections.abc import Iterator

from support.apis import KEYS, OWN_KEYS
from support.cli import Cli
from support.node import HOST, Node, eventually, steady_port
from support.protocol import Connection
from support.secured_node import succeed
from system.compatibility import output, web
from tools.fixtures import groups

SETTINGS = groups.SETTINGS | {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
    "transaction.state.log.num.partitions": 1,
    "remote.log.manager.task.interval.ms": 100,
}
# The type and the name of one config resource of each kind.
RESOURCES = {"topic": (2, "orders"), "broker": (4, "1"), "group": (32, "share")}
# These commands give the metric of a group's deleted records a sample.
LOSE_UNREAD_RECORDS = [
    "topics create trimmed",
    "produce trimmed",
    "groups reset late -t trimmed --to start",
    "topics delete-records trimmed --before 5",
]


def api_facts(connection: Connection) -> Iterator[str]:
    names = {key: name for name, key in (KEYS | OWN_KEYS).items()}
    for api in succeed(connection, "ApiVersions", 0)["api_keys"]:
        yield from (f"api {names[api['api_key']]}: v{version}" for version in range(api["min_version"], api["max_version"] + 1))


def config_facts(connection: Connection) -> Iterator[str]:
    for kind, (number, name) in RESOURCES.items():
        resource = {"resource_type": number, "resource_name": name, "configuration_keys": None}
        for config in succeed(connection, "DescribeConfigs", resources=[resource], include_documentation=True)["results"][0]["configs"]:
            yield f"config {kind}: {config['name']}"
            if not (config["documentation"] or "").startswith(("Has no effect", "Prevents the start")):
                yield f"config {kind}: {config['name']} takes effect"


def metric_facts(port: int) -> set[str]:
    """Returns nothing until every metric has a sample, because only a sample shows the labels."""
    page, found = web.request(port, "GET /metrics")[1], set()
    for name, kind in re.findall(r"^# TYPE (\w+) (\w+)", page, re.MULTILINE):
        if not (samples := re.findall(rf"^{name}(?:_bucket)?[{{ ].*", page, re.MULTILINE)):
            return set()
        found |= {f"metric {name}: {kind}", *(f"label {name}: {label}" for label in re.findall(r'(\w+)="', "".join(samples)))}
    return found


def facts(cli: Cli) -> Iterator[str]:
    port, store = steady_port(), cli.directory / "store"
    # A file in place of this directory fails the node's check of the store, which gives the error metric a sample.
    store.mkdir()
    (store / "check").touch()
    settings = SETTINGS | {"metrics.listen": f"{HOST}:{port}", "remote.log.storage.url": store.as_uri()}
    node = Node(cli.binary, cli.directory / "data", settings=settings).start()
    try:
        cli = dataclasses.replace(cli, bootstrap=node.address)
        with Connection(node.port) as connection:
            yield from output.create(cli, connection)
            yield from api_facts(connection)
            yield from config_facts(connection)
            # An error gives the metric of errors by code a sample.
            connection.call("Fetch", 4, replica_id=-1, topics=[{"topic": "orders", "partitions": [{"partition": 7}]}])
        for command in LOSE_UNREAD_RECORDS:
            cli.json(command, output.STDIN)
        yield from eventually("every metric has a sample: give a new one its sample in ci/system/compatibility", lambda: metric_facts(port))
        # The script expects a healthy cluster.
        cli.json("topics delete trimmed")
        for route in "GET /metrics", "GET /health", "GET /ready", "HEAD /ready":
            yield f"route {route}: {web.request(port, route)[0]}"
        yield from output.facts(cli, output.SCRIPT)
    finally:
        node.kill()
    yield from output.facts(cli, output.OFFLINE_SCRIPT)
