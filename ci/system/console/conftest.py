"""Each file has its own cluster of three nodes, with the shop's data and a console."""
import pytest

from support.cli import Cli
from support.cluster import Cluster
from support.console import chromium, serve, visit
from system.console import shop


@pytest.fixture(scope="session")
def browser():
    with chromium() as launched:
        yield launched


@pytest.fixture(scope="module")
def cluster(binary, tmp_path_factory):
    directory = tmp_path_factory.mktemp("three")
    tiering = {"remote.log.storage.url": f"file://{directory}/store", "remote.log.manager.task.interval.ms": 100}
    three = Cluster(binary, directory, **shop.SETTINGS, **tiering)
    try:
        yield three.start()
        three.close()
    finally:
        three.kill()


@pytest.fixture(scope="module")
def cli(binary, cluster, tmp_path_factory):
    commands = Cli(binary, tmp_path_factory.mktemp("cli"), cluster.address)
    shop.populate(commands)
    return commands


@pytest.fixture(scope="module")
def console(binary, cli):
    with serve(binary, cli.bootstrap) as served:
        yield served


@pytest.fixture
def page(browser, console):
    with visit(browser, console) as tab:
        yield tab
