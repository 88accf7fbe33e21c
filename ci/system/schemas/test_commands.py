"""How the commands choose schemas, and what they say about them."""
import base64
import json
import subprocess

import pytest

from support.run import Failed
from system.schemas.registries import mock_registry, register


def record(name, **fields):
    return {"type": "record", "name": name, "fields": [{"name": key, "type": kind} for key, kind in fields.items()]}


def store(cli, topic, *pairs):
    lines = [{"key_base64": base64.b64encode(key).decode(), "value_base64": base64.b64encode(value).decode()} for key, value in pairs]
    cli.run(f"produce {topic} --input json", json.dumps(lines).encode())


def warnings(cli, *arguments, stdin=""):
    command = [cli.binary, *arguments, "-b", cli.bootstrap]
    return subprocess.run(command, input=stdin.encode(), capture_output=True, check=True).stderr.decode().splitlines()


def test_an_id_is_looked_up_in_its_subjects_context(cli, tmp_path):
    def respond(request):
        assert (request.headers["target-sr-cluster"], request.headers["Confluent-Identity-Pool-Id"]) == ("lsrc-1", "pool-2")
        return {
            "/schemas/ids/1?subject=linked-value": (200, {"subject": ":.far:linked-value", "schema": '"Order"',
                                                          "references": [{"name": "Order", "subject": "order", "version": 1}]}),
            "/subjects/%3A.far%3Aorder/versions/1?deleted=true": (200, {"schema": json.dumps(record("Order", id="int"))}),
            "/schemas/ids/1": (200, {"schema": json.dumps(record("Invoice", due="int"))}),
        }.get(request.path, (404, {"error_code": 40403}))

    for topic in "linked", "local":
        store(cli, topic, (b"", b"\0\0\0\0\1\x0e"))
    (tmp_path / "config").write_text("bearer.auth.token=t\nbearer.auth.logical.cluster=lsrc-1\nbearer.auth.identity.pool.id=pool-2")
    with mock_registry(respond) as url:
        shown = cli.json(f"consume linked local --schema-registry {url} --command-config config")
    assert {one["topic"]: (one["value_type"], one["value_schema_id"], one["value_decoded"]) for one in shown} == {
        "linked": ("Order", 1, {"id": 7}), "local": ("Invoice", 1, {"due": 7})}


def test_an_integer_key_is_not_taken_for_an_encoded_one(cli, sandbox):
    key, registry = register(sandbox, "other-key", "long") + b"\x80\xc0\x0e", sandbox["registry"]
    store(cli, "numbers", *[(key, b"text")] * 3)

    def decoded(options=""):
        return cli.json(f"consume numbers -n 1 --schema-registry {registry} {options}")[0].get("key_decoded")

    assert (decoded(), decoded("--key-format schema")) == (None, 118784)
    assert len(warnings(cli, "consume", "numbers", "--schema-registry", registry, "-k", "=")) == 1
    assert warnings(cli, "consume", "numbers", "--schema-registry", registry) == []
    register(sandbox, "numbers-key", "long")
    assert (decoded(), decoded("--key-format raw")) == (118784, None)


def test_a_tombstone_that_may_miss_its_key_is_refused_or_gets_a_warning(cli, sandbox):
    first, _ = register(sandbox, "users-key", "int"), register(sandbox, "users-key", "long")
    register(sandbox, "users-value", "int")
    produce = ["produce", "users", "--schema-registry", sandbox["registry"], "-k", "=", "--tombstone"]
    with pytest.raises(Failed, match="--key-subject users-key"):
        cli.run(" ".join(produce), b"1=\n2=")
    assert cli.json("consume users") == []
    assert warnings(cli, *produce, "--key-format", "raw", stdin="1=") == []
    [as_latest] = warnings(cli, *produce, "--key-subject", "users-key", stdin="1=5\n1=\n2=")
    assert "--key-version" in as_latest
    assert warnings(cli, *produce, "--key-subject", "users-key", "--key-version", "1", stdin="1=") == []
    assert cli.json("consume users --last 1")[0]["key"].encode() == first + b"\2"


def test_produce_refuses_what_a_serializer_would(cli):
    order = {"properties": {"id": {"$ref": "id.json"}}, "required": ["id"]}
    subjects = {
        "people-value": {"schema": '"string"', "ruleSet": {"domainRules": [{"name": "pii", "type": "ENCRYPT", "mode": "WRITEREAD"}]}},
        "checked-value": {"schemaType": "JSON", "schema": json.dumps(order),
                          "references": [{"name": "id.json", "subject": "id", "version": 1}]},
        "id": {"schemaType": "JSON", "schema": '{"type": "integer"}'},
    }

    def respond(request):
        name = request.path.split("/")[2]
        return (200, subjects[name] | {"id": 1}) if name in subjects else (403, {})

    with mock_registry(respond) as url:
        for words, line, why in [("people", b'"ann"', "ENCRYPT"), ("checked", b"{}", "missing properties"),
                                 ("checked", b'{"id": "7"}', "at '/id'"), ("checked --key k", b'{"id": 7}', "--key-format raw")]:
            with pytest.raises(Failed, match=why):
                cli.run(f"produce {words} --schema-registry {url}", line)
        cli.run(f"produce checked --schema-registry {url}", b'{"id": 7}')
    assert [one["value"][5:] for one in cli.json("consume checked")] == ['{"id": 7}']


def test_a_filter_and_a_peek_see_decoded_records(cli, sandbox):
    option = f"--schema-registry {sandbox['registry']}"
    register(sandbox, "jobs-value", record("Job", customer=record("Customer", id="int")))
    jobs = [f'{{"customer":{{"id":{number}}}}}\n' for number in (5, 7, 8, 7)]
    cli.run("queues create jobs")
    cli.run(f"produce jobs {option}", "".join(jobs).encode())
    assert cli.run(f"consume jobs {option} --where 'customer.id > 5' --where 'customer.id != 7' -n 1") == jobs[2]
    assert "has a field customer.id" in warnings(cli, "consume", "jobs", "--where", "customer.id = 7")[0]
    assert jobs[0].strip() in cli.run(f"queues peek jobs {option}")
    assert cli.json(f"queues peek jobs -n 1 {option}")[0][0]["value_decoded"] == {"customer": {"id": 5}}


def test_a_schema_path_has_imports_and_named_types(cli, tmp_path):
    for name, text in {
        "shared/types/customer.avsc": json.dumps(record("people.Customer", id="int")),
        "shared/broken.avsc": "{",
        "order.avsc": json.dumps(record("Order", customer="people.Customer")),
        "shared/people/customer.proto": "message Customer { optional sint32 id = 1; }",
        "order.proto": 'import "people/customer.proto"; message Order { optional Customer customer = 1; }',
    }.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    text = '{"customer":{"id":1}}\n'
    for file, other in ("order.avsc", "shared/types/customer.avsc"), ("order.proto", "shared/people/customer.proto"):
        with pytest.raises(Failed, match="--schema-path"):
            cli.run(f"produce {file} --value-schema {file}", text.encode())
        cli.run(f"produce {file} --value-schema {file} --schema-path shared", text.encode())
        assert cli.run(f"consume {file} --value-schema {file} --schema-path {other}") == text
