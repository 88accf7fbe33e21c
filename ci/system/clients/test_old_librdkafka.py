"""librdkafka 1.x, which many distributions and language bindings still ship."""
import pathlib
import subprocess

import pytest

from support.cache import older_python


@pytest.mark.long
def test_admin_transactions_and_a_group(node, topic):
    program = pathlib.Path(__file__).parent / "old-librdkafka" / "round_trip.py"
    python = older_python("3.10", ["confluent-kafka==1.9.2"])
    done = subprocess.run([python, program, node.address, topic], capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stderr[-3000:]
    assert done.stdout.split() == ["1.9.2", "first", "last", "5"]
