"""What the console shows when brokers fail, and the consoles inside a node and a sandbox."""
import re
import signal

from playwright.sync_api import expect

from support.cli import Cli
from support.console import Console, announced, serve, visit
from support.node import HOST, steady_port
from support.protocol import Connection
from support.secured_node import succeed
from system.console.views import row, stat


def test_a_broker_fails_and_returns(page, cluster, cli):
    cli.run("topics create lonely --replica-assignment 1,2")
    page.goto("/")
    health = page.locator("#health")
    expect(health).to_have_text("The cluster is healthy")
    cluster.nodes[1].kill()
    expect(health).to_contain_text(re.compile("unhealthy.*Dead brokers: node 1.*Offline partitions: lonely-0.*Under-replicated"))
    expect(health).to_contain_text("Under-replicated partitions: oddities-0")
    expect(page.get_by_text("The chart is paused")).to_be_visible()
    expect(stat(page, "Brokers up")).to_have_text("2 of 3")
    expect(row(page, "Brokers", "1").last).to_have_text("fenced")
    with Connection(cluster.nodes[2].port) as broker:
        move = {"name": "lonely", "partitions": [{"partition_index": 1, "replicas": [1]}]}
        succeed(broker, "AlterPartitionReassignments", topics=[move])
    expect(row(page, "Moves", "lonely-1").last).to_have_text("stuck broker 1 is down")
    page.get_by_role("link", name="What to do about dead brokers").click()
    expect(page.locator(".manual")).to_contain_text("highwater")
    page.goto("/topic?name=lonely")
    expect(page.get_by_text("1 of 2 partitions are not shown")).to_be_visible()
    page.goto("/groups")
    expect(row(page, "Groups", "billing").nth(4)).to_have_text("270")
    page.goto("/")
    cluster.nodes[1].start()
    expect(health).to_have_text("The cluster is healthy")
    expect(page.get_by_text("No reassignment is in progress")).to_be_visible()


def test_a_queue_that_is_opened_during_an_outage_becomes_one(binary, browser, nodes, tmp_path):
    node = nodes()
    Cli(binary, tmp_path, node.address).run("queues create jobs")
    node.stop()
    with serve(binary, node.address) as console, visit(browser, console) as page:
        page.goto("/queue?name=jobs")
        expect(page.get_by_role("alert")).to_contain_text("The cluster is unreachable")
        expect(page.get_by_role("button", name="Delete")).to_have_count(0)
        node.start()
        expect(page.get_by_role("button", name="Purge")).to_be_visible()
        expect(page.get_by_role("link", name="Jobs", exact=True)).to_be_visible()


def test_the_health_is_unknown_while_the_cluster_hangs(binary, browser, nodes):
    node = nodes()
    with serve(binary, node.address, "--timeout", 60) as console, visit(browser, console) as page:
        page.goto("/")
        expect(page.locator("#health")).to_have_text("The cluster is healthy")
        node.process.send_signal(signal.SIGSTOP)
        try:
            expect(page.locator("#health")).to_contain_text("health is unknown")
            expect(stat(page, "Brokers up")).to_have_text("unknown")
        finally:
            node.process.send_signal(signal.SIGCONT)
        expect(page.locator("#health")).to_have_text("The cluster is healthy")


def test_an_unreachable_cluster_and_then_an_empty_one(binary, browser, nodes):
    node = nodes(start=False)
    with serve(binary, node.address) as console, visit(browser, console) as page:
        for path in "/topics", "/group?name=g", "/":
            page.goto(path)
            expect(page.get_by_role("alert")).to_contain_text(f"The cluster is unreachableno broker responds at {node.address}")
        node.start()
        expect(page.get_by_text(f"highwater topics create greetings -b {node.address}")).to_be_visible()
        for path, command in ("/groups", "highwater consume"), ("/queues", "highwater queues create"):
            page.goto(path)
            expect(page.locator(".empty")).to_contain_text(command)


def test_a_node_serves_a_console(browser, nodes):
    address = f"{HOST}:{steady_port()}"
    node = nodes(port=0, arguments=["--console", address, "--console-read-only"])
    node.says("console_started", address)
    console = Console(f"http://{address}")
    with visit(browser, console) as page:
        page.goto("/")
        expect(row(page, "Brokers", "1")).to_contain_text([node.address, "up"])
    assert console.post("create-topic", name="t").status == 403
    assert console.get("sandbox").status == 404


def test_the_buttons_of_a_sandbox_inject_faults(binary, browser):
    with announced(binary, "sandbox", "--topic", "orders:3", "--console", f"{HOST}:0") as console, visit(browser, console) as page:
        page.goto("/faults")
        for fault, state, repair in ("Kill", "killed", "Restart node 1"), ("Isolate", "isolated", "Heal the network"):
            page.get_by_role("button", name=f"{fault} node 1").dblclick()
            expect(row(page, "Nodes", "1").nth(2)).to_contain_text(state)
            expect(page.get_by_role("alert")).to_have_count(0)
            page.get_by_role("link", name="Overview").click()
            expect(page.locator("#health")).to_contain_text("Dead brokers: node 1")
            expect(page.locator("#health")).not_to_contain_text("highwater start")
            page.locator("#health").get_by_role("link", name="Faults").click()
            page.get_by_role("button", name=repair).click()
            expect(row(page, "Nodes", "1").nth(2)).not_to_contain_text(state)
            page.get_by_role("link", name="Overview").click()
            expect(page.locator("#health")).to_have_text("The cluster is healthy")
            page.get_by_role("link", name="Faults").click()
        page.get_by_label("Topic").fill("orders")
        page.get_by_role("button", name="Move the leader").click()
        expect(page.locator("#toast")).to_contain_text("moved to node")
        page.get_by_role("button", name="Drop the next response").click()
        expect(page.get_by_text("Waiting to drop: produce")).to_be_visible()
        assert console.post("fault", fault="kill", node=9).status == 400
