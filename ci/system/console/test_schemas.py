"""Avro, Protobuf and JSON Schema between Confluent's serializers, the sandbox's registry, the commands and the console."""
import base64
import pathlib
import ssl

import pytest
from playwright.sync_api import expect

from support.cli import Cli
from support.console import Console, serve, visit
from support.node import HOST
from support.pki import PASSWORD, Authority
from support.run import ROOT, Failed
from system.schemas.registries import mock_registry, register, run_serializers, start_sandbox

SCREENSHOTS = ROOT / "target" / "console-schemas"
PRICE = "-12345678901234567890.05"
COMMON = {"id": 2**63 - 1, "customer": {"name": "Zoë <b>"}, "ratio": 0.1 + 0.2}
EXPECTED = {
    "avro": COMMON | {"price": PRICE, "day": 2, "state": "PAID", "tags": {"a": [{"string": "1"}, {"long": 1}]}},
    "protobuf": COMMON | {"id": str(2**63 - 1), "price": {"precision": 22, "decimal": PRICE}, "item_count": 0},
    "json": COMMON,
}


def serializers(action, sandbox):
    run_serializers(pathlib.Path(__file__).with_name("serializers.py"), action, sandbox["bootstrap"], sandbox["registry"])


@pytest.fixture(scope="module")
def sandbox(binary):
    with start_sandbox(binary) as addresses:
        serializers("write", addresses)
        yield addresses


@pytest.fixture
def cli(binary, sandbox, tmp_path):
    return Cli(binary, tmp_path, sandbox["bootstrap"])


def test_the_commands_and_the_serializers_read_each_other(cli, sandbox):
    option = f"--schema-registry {sandbox['registry']}"
    for topic, expected in EXPECTED.items():
        records = cli.json(f"consume {topic} {option}")
        assert [one.get("value_error") or one["value_decoded"] for one in records] == [expected] * 2
        assert [len(one["headers"]) for one in records] == [0, 1]
        subject = f"{topic}-value" + ("#Events.Order" if topic == "protobuf" else "")
        cli.run(f"produce {topic}-copy {option} --value-subject {subject}", cli.run(f"consume {topic} {option}").encode())
    serializers("read", sandbox)


def test_the_console_decodes_searches_and_explains(browser, cli, sandbox):
    cli.run("produce mixed --input raw", b"\0\0\0\x03\xe7\xff")
    cli.run("produce mixed --input json", cli.run(f"consume avro protobuf -o json --schema-registry {sandbox['registry']}").encode())
    with visit(browser, Console(sandbox["console"])) as page:
        for direction in "", "&from=start":
            page.goto(f"/topic?name=mixed&search=paid{direction}")
            expect(page.locator(".record")).to_have_count(2)
            expect(page.get_by_text("only their bytes were searched")).to_be_visible()
        page.locator(".record summary").first.click()
        expect(page.locator(".record pre").first).to_contain_text('"id": 9223372036854775807')
        expect(page.locator(".record pre").first).to_contain_text("Zoë <b>")
        page.goto("/topic?name=mixed&partition=0&offset=0")
        expect(page.get_by_text("schema 999: the registry has no")).to_be_visible()
        expect(page.locator(".dump")).to_contain_text("03 e7 ff")


def screenshot(page, name):
    page.screenshot(path=SCREENSHOTS / f"{name}.png", full_page=True)


def test_the_console_filters_by_field_and_folds_json(browser, sandbox):
    with visit(browser, Console(sandbox["console"])) as page:
        page.goto("/topic?name=protobuf")
        for condition, count in ("id = 9223372036854775806", 0), ("customer.nme = x", 0), ('customer.name = "Zoë <b>"', 2):
            page.get_by_label("Where").fill(condition)
            page.get_by_label("Where").press("Enter")
            expect(page.get_by_text(f"Records shown: {count}. Searched 2 records")).to_be_visible()
            expect(page.get_by_text("has a field customer.nme")).to_have_count(int("nme" in condition))
        page.locator(".record summary").first.click()
        expect(page.locator(".record h3 .badge")).to_contain_text(["Protobuf", "shop.Events.Order", "schema"])
        name, ratio = page.locator(".json .string", has_text="Zoë <b>"), page.locator(".json .numeric").first
        expect(name).not_to_have_css("color", ratio.evaluate("element => getComputedStyle(element).color"))
        page.get_by_role("button", name="Fold").nth(1).click()
        expect(name).to_be_hidden()
        expect(ratio).to_be_visible()
        screenshot(page, "filter")
        page.goto("/topic?name=protobuf&where=id")
        expect(page.get_by_role("alert")).to_contain_text("write one condition")


def test_the_console_produces_with_a_schema_and_decodes_jobs(browser, cli, sandbox):
    cli.run("queues create tasks")
    register(sandbox, "tasks-key", "long")
    register(sandbox, "tasks-value", {"type": "record", "name": "Task", "fields": [{"name": "n", "type": "int"}]})
    with visit(browser, Console(sandbox["console"])) as page:
        page.goto("/topic?name=tasks")
        page.get_by_role("button", name="Produce", exact=True).click()
        dialog = page.get_by_role("dialog")
        expect(dialog.get_by_label("Key subject")).to_have_value("tasks-key")
        dialog.get_by_label("Key", exact=True).fill("7")
        dialog.get_by_label("Value", exact=True).fill('{"n": 1}')
        screenshot(page, "produce")
        dialog.get_by_label("Format").select_option("base64")
        dialog.get_by_role("button", name="Produce").click()
        expect(dialog.get_by_role("alert")).to_contain_text("A binary value is stored as it is")
        dialog.get_by_label("Format").select_option("text")
        dialog.get_by_role("button", name="Produce").click()
        expect(page.locator(".record .value")).to_have_text('Task {"n":1}')
        page.goto("/queue?name=tasks&tab=jobs")
        expect(page.get_by_role("table", name="Jobs").locator("td")).to_contain_text(["7", '{"n":1}'])
        screenshot(page, "jobs")
        page.goto("/acls")
        expect(page.get_by_text("This cluster has no authorizer")).to_be_visible()
        expect(page.get_by_role("alert")).to_have_count(0)
    rejected = Console(sandbox["console"]).post("produce", topic="tasks", record='{"value": "{}"}', value_subject="tasks-value")
    assert rejected.status == 400 and "n: the field is missing" in str(rejected.json)
    for text, subject in ('{"value": "{}"}', "tasks-value"), ('{"key": "7", "value": null}', "tasks-key"):
        unencoded = Console(sandbox["console"]).post("produce", topic="tasks", record=text)
        assert unencoded.status == 400 and f"the subject {subject} exists" in unencoded.text
    [record] = cli.json("consume tasks")
    assert (record["key"][5:], record["value"][5:]) == ("\x0e", "\x02")


def test_schema_files(binary, cli, tmp_path):
    (tmp_path / "key.avsc").write_text('"long"')
    (tmp_path / "b.proto").write_text('syntax = "proto3"; message B { sint32 n = 1; }')
    (tmp_path / "a.proto").write_text('syntax = "proto3"; import "b.proto"; message A { B b = 1; }')
    options = "local -k = --null-marker NULL --key-schema key.avsc --value-schema a.proto"
    text = '1={"b":{"n":-1}}\n2=NULL\n'
    cli.run(f"produce {options}", text.encode())
    with pytest.raises(Failed, match=r"line 1: cannot encode the value.*typo"):
        cli.run(f"produce {options}", b'3={"typo":1}')
    assert [(one["key"], one["value"]) for one in cli.json("consume local")] == [("\2", "\n\2\b\1"), ("\4", None)]
    cli.run("produce local --input raw", b"\0\0\0\0\7\0\n\0")
    assert cli.run(f"consume {options}") == text + 'NULL={"b":{"n":0}}\n'
    with serve(binary, cli.bootstrap, "--value-schema", f"local={tmp_path}/a.proto") as console:
        assert console.get("record", topic="local", partition=0, offset=0).json["value_decoded"] == '{"b":{"n":-1}}'


def test_a_registry_with_tls_and_a_login(cli, tmp_path):
    authority = Authority(tmp_path)
    server = authority.issue("server", names=[HOST])
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=authority.cert)
    tls.load_cert_chain(server.cert, server.key)
    tls.verify_mode = ssl.CERT_REQUIRED
    logins = "Basic " + base64.b64encode(b"a:b").decode(), "Bearer t"
    trust = f"schema.registry.ssl.truststore.location={authority.cert}"
    key = f"schema.registry.ssl.keystore.location={authority.issue('client').pkcs12()}\nschema.registry.ssl.keystore.password={PASSWORD}"
    schema = {"id": 1, "schema": '"int"'}
    with mock_registry(lambda request: (200 if request.headers["Authorization"] in logins else 401, schema), tls) as url:
        def run(command, *lines):
            (tmp_path / "config").write_text("\n".join(lines))
            return cli.run(f"{command} secured --schema-registry {url} --command-config config", b"7\n\n")

        run("produce", trust, key, "basic.auth.user.info=a:b")
        assert run("consume", trust, key, "bearer.auth.token=t") == "7\n"
        with pytest.raises(Failed, match="access denied"):
            run("consume", trust, key)
        with pytest.raises(Failed, match="certificate"):
            run("consume", key, "bearer.auth.token=t")


@pytest.mark.parametrize("status", [302, 503])
def test_an_unavailable_registry_is_reported_and_no_record_is_skipped(binary, cli, status):
    paths = []
    with mock_registry(lambda request: (status, paths.append(request.path))) as url:
        assert cli.run(f"consume avro --group g{status} --schema-registry {url} --timeout 3s", exit_code=1) == ""
        assert (len(paths) > 1) == (status == 503)
        del paths[1:]
        with serve(binary, cli.bootstrap, "--schema-registry", url) as console:
            found = console.post("records", topic="avro").json
            asked = list(paths)
            refused = console.post("produce", topic="avro", record='{"value": "text"}')
    assert refused.status == 400 and "cannot use the schema registry" in refused.text
    assert "cannot use the schema registry" in found["warnings"][0]
    assert ["value_error" in one for one in found["records"]] == [True, True]
    assert len(asked) == 2 and "/moved" not in paths
    assert len(cli.json(f"consume avro --group g{status}")) == 2


def test_the_form_writes_nothing_while_the_registry_fails(binary, browser, cli):
    with (
        mock_registry(lambda request: (503, None)) as url,
        serve(binary, cli.bootstrap, "--schema-registry", url) as console,
        visit(browser, console) as page,
    ):
        page.goto("/topic?name=avro")
        page.get_by_role("button", name="Produce", exact=True).click()
        page.get_by_role("dialog").get_by_label("Value", exact=True).fill('{"id": 1}')
        page.get_by_role("dialog").get_by_role("button", name="Produce").click()
        expect(page.get_by_role("dialog").get_by_role("alert")).to_contain_text("cannot use the schema registry")
    assert len(cli.json("consume avro")) == 2


def test_endless_references_are_limited(cli):
    def respond(request):
        name = "a" * len(request.path)
        return 200, {"schema": '"int"', "references": [{"name": name, "subject": name, "version": 1}]}

    with mock_registry(respond) as url:
        [record] = cli.json(f"consume avro -n 1 --schema-registry {url}")
    assert "more than 100 references" in record["value_error"] and record["value_base64"]
