import highwater_sandbox
import pytest


@pytest.fixture
def sandbox():
    """A new cluster of three nodes for each test, with one partition of the topic `orders`."""
    with highwater_sandbox.start("--nodes", "3", "--topic", "orders:1") as cluster:
        yield cluster
