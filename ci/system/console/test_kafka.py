"""A read-only console against Apache Kafka."""
import pytest
from playwright.sync_api import expect

from support.cli import Cli
from support.console import serve
from support.kafka.broker import Broker
from support.node import eventually
from support.secured_node import KAFKA_VERSION
from system.console import shop, views


@pytest.fixture(scope="module")
def cli(binary, tmp_path_factory):
    directory = tmp_path_factory.mktemp("kafka")
    broker = Broker(KAFKA_VERSION, directory / "broker", **shop.SETTINGS)
    try:
        commands = Cli(binary, directory, broker.start().address)
        commands.run("cluster --timeout 60")
        shop.populate(commands)
        yield commands
    finally:
        broker.close()


@pytest.fixture(scope="module")
def console(binary, cli):
    with serve(binary, cli.bootstrap, "--read-only") as served:
        yield served


def test_the_overview(page):
    views.overview(page, brokers=1)


def test_topics(page):
    views.topics(page, replicas=1)


@pytest.mark.parametrize("check", [views.lagging_group, views.group_types, views.find_record, views.odd_records])
def test_the_shop(page, check):
    check(page)


def test_a_share_group_shows_its_backlog(page, cli):
    cli.run("topics create jobs")
    cli.run("produce jobs", b"a\nb\n")
    cli.run("configs set group workers share.auto.offset.reset=earliest")
    worker = shop.ShareConsumer({"bootstrap.servers": cli.bootstrap, "group.id": "workers"})
    worker.subscribe(["jobs"])
    eventually("the jobs are delivered", lambda: list(worker.poll(0.2)), seconds=60)
    worker.commit_sync()
    worker.close()
    cli.run("produce jobs", b"c\nd\ne\n")
    page.goto("/queues")
    unknown = "\N{EN DASH}"
    expect(views.row(page, "Queues", "workers")).to_contain_text(["workers", "3", unknown, unknown, unknown, " s"])
    page.get_by_role("link", name="workers").click()
    expect(views.stat(page, "Backlog")).to_have_text("3records")
