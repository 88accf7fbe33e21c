"""Lets the tests import `librdkafka`, whatever folder they are run from."""
import pathlib
import sys

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).parent))


@pytest.fixture(scope="session")
def settings():
    """The first member of a group does not wait 3 s for others."""
    return {"group.initial.rebalance.delay.ms": 0}
