"""Other people's serializers and registry clients, against the commands and the sandbox's registry."""
import json
import os
import pathlib

import pytest

from support.cache import CACHE, npm, python
from support.run import sh
from system.schemas.registries import PACKAGES, run_serializers

pytestmark = pytest.mark.long

HERE = pathlib.Path(__file__).parent
PROGRAMS = HERE / "registry_clients"
SCHEMA = {"type": "record", "name": "Order", "namespace": "shop", "fields": [{"name": "id", "type": "int"}]}


def test_random_records_of_random_schemas(binary, sandbox):
    seeds = os.environ.get("HIGHWATER_SCHEMA_SEEDS", "").split() or range(100)
    run_serializers(HERE / "round_trip.py", binary, sandbox["bootstrap"], sandbox["registry"], *seeds)


def go(client):
    sh(["go", "build", "-buildvcs=false", "-o", CACHE / "registry-clients-go", "."], quiet=True, cwd=PROGRAMS)
    return [CACHE / "registry-clients-go", client]


def node(package, script):
    return ["env", f"NODE_PATH={npm(package)}", "node", PROGRAMS / script]


CLIENTS = {
    "confluent-python": lambda: [python(PACKAGES), PROGRAMS / "confluent_python.py"],
    "confluent-go": lambda: go("confluent"),
    "franz-go": lambda: go("franz"),
    "confluent-js": lambda: node("@confluentinc/schemaregistry@1.10.1", "confluent.js"),
    "kafkajs": lambda: node("@kafkajs/confluent-schema-registry@4.1.0", "kafkajs.js"),
}


@pytest.mark.parametrize("name", CLIENTS)
def test_a_registry_client_registers_looks_up_and_decodes(cli, sandbox, name):
    """A program registers and looks up the schema, and prints an order in base64. Given one instead, it prints the order's id."""
    command, option = [*CLIENTS[name](), sandbox["registry"], name, json.dumps(SCHEMA)], f"--schema-registry {sandbox['registry']}"
    written = sh(command, quiet=True).stdout.strip()
    cli.run(f"produce {name} --input json", json.dumps({"value_base64": written}).encode())
    cli.run(f"produce {name} {option}", b'{"id": 100}')
    theirs, ours = cli.json(f"consume {name} {option}")
    assert theirs["value_decoded"] == {"id": 7}
    assert sh([*command, ours["value_base64"]], quiet=True).stdout.strip() == "100"
