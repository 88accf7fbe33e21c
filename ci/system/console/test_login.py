"""Three nodes with SASL and ACLs. `reader` may only read the topic and the group `public`, and `admin` is a super user."""
import subprocess

import pytest
from playwright.sync_api import expect

from support.cli import Cli
from support.cluster import Cluster
from support.console import serve, visit
from support.node import HOST, eventually
from support.pki import Authority
from system.console.views import row, stat

PASSWORD = 'a "quoted"; password'
SCRAM = "SCRAM-SHA-512"
NODE_JAAS = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="n" user_node="n";'


@pytest.fixture(scope="module")
def cluster(binary, tmp_path_factory):
    settings = {
        "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
        "sasl.mechanism.controller.protocol": "PLAIN",
        "listener.name.controller.sasl.enabled.mechanisms": "PLAIN",
        "listener.name.controller.plain.sasl.jaas.config": NODE_JAAS,
        "sasl.enabled.mechanisms": SCRAM,
        "sasl.scram.initial.users": f"{SCRAM}=[name=admin,password=admin-secret]",
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:admin;User:node",
    }
    three = Cluster(binary, tmp_path_factory.mktemp("three"), **settings)
    try:
        yield three.start()
        three.close()
    finally:
        three.kill()


@pytest.fixture(scope="module")
def admin_file(tmp_path_factory):
    file = tmp_path_factory.mktemp("admin") / "admin.properties"
    jaas = 'org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="admin-secret";'
    file.write_text(f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism={SCRAM}\nsasl.jaas.config={jaas}\n")
    return file


@pytest.fixture(scope="module")
def admin(binary, cluster, admin_file):
    def run(command, stdin=b""):
        return Cli(binary, admin_file.parent, cluster.address).run(f"{command} --command-config {admin_file}", stdin)

    run("users set reader", PASSWORD.encode())
    run("acls add --principal reader --consumer --topic public --group public")
    for name in "public", "secret":
        run(f"produce {name}", f"{name} record\n".encode())
    for group, topic in ("public", "public"), ("public", "secret"), ("secret", "public"):
        run(f"groups reset {group} --topic {topic} --to start")
    return run


@pytest.fixture(scope="module")
def console(binary, cluster, admin, admin_file):
    # The file has the administrator's password, which no user must get the benefit of.
    with serve(binary, cluster.address, "--command-config", admin_file) as served:
        yield served


def log_in(page, user, password):
    page.get_by_label("User").fill(user)
    page.get_by_label("Password").fill(password)
    page.get_by_label("Password").press("Enter")


def test_a_user_without_a_right_can_neither_see_nor_change(page, browser, console, admin):
    with visit(browser, console) as other:
        other.goto("/group?name=public")
        log_in(other, "admin", "admin-secret")
        expect(other.get_by_role("img", name="Lag: from 2 to 2")).to_be_visible()

        page.goto("/topics")
        log_in(page, "reader", "wrong")
        expect(page.get_by_role("alert")).to_have_text("the user name, the password or the mechanism is wrong")
        log_in(page, "reader", PASSWORD)
        expect(page.locator("tbody td:first-child")).to_have_text(["public"])
        page.goto("/groups")
        expect(page.locator("tbody td:first-child")).to_have_text(["public"])
        expect(row(page, "Groups", "public").nth(3)).to_have_text("public")
        page.goto("/group?name=public")
        expect(page.get_by_role("img", name="Lag: from 1 to 1")).to_be_visible()
    page.goto("/")
    expect(stat(page, "Groups")).to_have_text("1")
    expect(page.locator("#health")).to_contain_text("are healthy")
    page.get_by_text("Some data is missing").click()
    expect(page.locator(".caveats .notice").first).to_contain_text("CLUSTER_AUTHORIZATION_FAILED")
    for path in "/topic?name=secret", "/topic?name=secret&tab=partitions", "/topic?name=secret&tab=configs", "/group?name=secret":
        page.goto(path)
        expect(page.get_by_role("alert")).to_contain_text("AUTHORIZATION_FAILED")
    page.goto("/topic?name=public")
    expect(page.locator(".record .value")).to_have_text(["public record"])
    page.get_by_role("button", name="Delete").click()
    page.get_by_label("to confirm").fill("public")
    page.get_by_role("button", name="Delete topic").click()
    expect(page.get_by_role("dialog")).to_contain_text("TOPIC_AUTHORIZATION_FAILED")
    assert "public" in admin("topics list")
    page.keyboard.press("Escape")
    page.goto("/queues")
    expect(page.get_by_text("There is no queue that you may describe")).to_be_visible()


def test_logging_out_and_the_end_of_a_session_are_reported(page):
    page.goto("/topics")
    log_in(page, "reader", PASSWORD)
    page.route("**/api/logout", lambda route: route.abort(), times=1)
    page.get_by_role("button", name="Log out").click()
    expect(page.locator("#toast")).to_contain_text("You are still logged in")
    page.get_by_role("button", name="Log out").click()
    expect(page.get_by_role("heading", name="Log in")).to_be_visible()
    assert not page.locator("#toast").text_content() and not page.locator(".notice").count()
    log_in(page, "reader", PASSWORD)
    expect(page.get_by_role("table", name="Topics")).to_be_visible()
    page.context.clear_cookies()
    expect(page.get_by_text("Your session has ended")).to_be_visible()


def test_a_queue_without_the_right_to_its_configs_is_not_taken_for_a_group(page, admin):
    admin("queues create work")
    admin("users set watcher", b"secret")
    admin("acls add --principal watcher --operation describe --group work --topic work")
    admin("acls add --principal watcher --operation describe-configs --group work --deny")
    page.goto("/queue?name=work")
    log_in(page, "watcher", "secret")
    expect(page.get_by_text("It is unknown whether this is a queue")).to_be_visible()
    expect(page.get_by_role("button", name="Delete")).to_have_count(0)


def test_the_api_gives_a_user_only_their_rights(console, admin):
    reader, root = console.log_in("reader", PASSWORD, SCRAM), console.log_in("admin", "admin-secret", SCRAM)
    before = [admin(command) for command in ("topics describe public secret", "topics list", "groups lag")]
    for route, params in ("overview", {}), ("topics", {"internal": "true"}), ("groups", {}), ("group", {"name": "public"}):
        assert "secret" in root.get(route, **params).text or route == "overview"
        response = reader.get(route, **params)
        assert response.status == 200 and "secret" not in response.text, response.text
    assert reader.get("groups", topic="secret").json["rows"] == []
    unset = {"kind": "topic", "name": "public", "config": "retention.ms", "value": 1}
    reset = root.post("reset-offsets", name="secret", topic="public", to=1).json["confirm"]
    denied = [
        reader.get("record", topic="secret", partition=0, offset=0),
        reader.post("records", topic="secret", search="record"),
        reader.post("older-records", topic="secret"),
        reader.post("produce-again", topic="secret", partition=0, offset=0),
        reader.get("acls"),
        reader.get("jobs", name="secret"),
        *(reader.post(f"{action}-queue", name="secret") for action in ("create", "purge", "delete")),
        reader.post("create-topic", name="mine"),
        reader.post("produce", topic="public", record='{"value": "x"}'),
        reader.post("change-config", **unset, confirm=root.post("change-config", **unset).json["confirm"]),
        reader.post("delete-topic", name="secret", confirm=root.post("delete-topic", name="secret").json["confirm"]),
        reader.post("reset-offsets", name="secret", confirm=reset),
        reader.post("redrive", name="secret", confirm="dlq.secret"),
        reader.post("delete-group", name="secret", confirm="yes"),
    ]
    for response in denied:
        assert response.status == 422 and "AUTHORIZATION_FAILED" in response.text, response.text
    assert [admin(command) for command in ("topics describe public secret", "topics list", "groups lag")] == before


def test_an_administrator_lists_the_acls(page, admin):
    admin("acls add --principal other --operation read --topic pay --prefixed")
    page.goto("/acls?q=reader")
    log_in(page, "admin", "admin-secret")
    expect(page.get_by_role("table", name="ACLs")).to_contain_text("User:readerAllowReadTopicpublic*")
    page.goto("/acls?q=payments")
    expect(page.get_by_role("table", name="ACLs")).to_contain_text("User:other")


def test_nothing_works_without_a_session(console):
    assert console.get("session").json["bootstrap"] is None
    session = console.log_in("reader", PASSWORD, SCRAM)
    assert session.get("topics").status == 200
    assert session.post("logout").status == 200
    for client in console, session:
        assert [client.get("topics").status, client.post("create-topic", name="t").status] == [401, 401]
    login = {"user": "reader", "password": PASSWORD, "mechanism": SCRAM}
    assert console.post("login", **login | {"mechanism": "PLAIN"}).status == 400
    assert console.post("login", **login, bootstrap=f"{HOST}:1").status == 400
    assert "HttpOnly; SameSite=Strict" in console.post("login", **login).headers["Set-Cookie"]


def test_a_revoked_right_leaves_the_cache(console, admin):
    reader = console.log_in("reader", PASSWORD, SCRAM)
    rule = "--principal reader --operation describe --group secret"
    admin(f"acls add {rule}")
    eventually("the group shows", lambda: "secret" in reader.get("groups").text)
    admin(f"acls remove {rule}")
    eventually("the group is hidden again", lambda: "secret" not in reader.get("groups").text)


def test_no_login_shares_the_credentials_of_the_file(binary, cluster, admin, admin_file):
    with serve(binary, cluster.address, "--command-config", admin_file, "--no-login") as console:
        assert "secret" in console.get("topics").text


def test_the_console_outlives_its_bootstrap_broker(binary, browser, cluster, admin, admin_file):
    with serve(binary, cluster.nodes[3].address, "--command-config", admin_file) as console, visit(browser, console) as page:
        assert console.log_in("admin", "admin-secret", SCRAM).get("overview").status == 200
        cluster.nodes[3].kill()
        try:
            # A new session has new clients, as every session has after some minutes.
            page.goto("/")
            log_in(page, "admin", "admin-secret")
            expect(page.locator("#health")).to_contain_text("Dead brokers: node 3")
        finally:
            cluster.nodes[3].start()
        expect(page.locator("#health")).to_have_text("The cluster is healthy")


def test_https(binary, browser, cluster, admin, admin_file, tmp_path):
    (tmp_path / "tls").write_text(f"ssl.keystore.type=PEM\nssl.keystore.location={Authority(tmp_path / 'pki').issue('console').pem()}\n")
    options = ["--command-config", admin_file, "--tls-config", tmp_path / "tls"]
    with serve(binary, cluster.address, *options) as console, visit(browser, console, ignore_https_errors=True) as page:
        page.goto("/topics")
        log_in(page, "reader", PASSWORD)
        expect(page.locator("tbody td:first-child")).to_have_text(["public"])
        assert console.url.startswith("https://") and [cookie["secure"] for cookie in page.context.cookies()] == [True]


def test_a_client_certificate_is_not_shared_by_accident(binary, tmp_path):
    identity = Authority(tmp_path / "pki").issue("console").pem()
    (tmp_path / "client").write_text(f"security.protocol=SSL\nssl.keystore.type=PEM\nssl.keystore.location={identity}\n")
    done = subprocess.run([binary, "console", "--command-config", tmp_path / "client"], capture_output=True, text=True, timeout=60)
    assert done.returncode == 1 and "would act as the client certificate" in done.stderr
