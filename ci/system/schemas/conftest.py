import pytest

from support.cli import Cli
from system.schemas.registries import start_sandbox


@pytest.fixture(scope="module")
def sandbox(binary):
    with start_sandbox(binary) as addresses:
        yield addresses


@pytest.fixture
def cli(binary, sandbox, tmp_path):
    return Cli(binary, tmp_path, sandbox["bootstrap"])
