"""Old releases of the Java client. Flink 1.20 and Spark 3.5 ship 3.4."""
import pathlib
import subprocess

import pytest

from support.kafka import SHORT, classpath

PROGRAM = pathlib.Path(__file__).resolve().parent / "old-java"


@pytest.fixture(scope="session")
def settings():
    return {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}


@pytest.mark.parametrize("version", ["3.4.0", *(pytest.param(version, marks=pytest.mark.long) for version in ("2.8.2", "3.7.2"))])
def test_admin_transactions_and_a_group(node, topic, version):
    command = ["java", *SHORT, "-cp", classpath(version, PROGRAM / "pom.xml"), PROGRAM / "RoundTrip.java", node.address, topic]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stderr[-3000:]
    values, committed = done.stdout.splitlines()
    assert values == "first last"
    # The consumer may or may not have fetched the last commit marker, at offset 5.
    assert committed in ("5", "6")
