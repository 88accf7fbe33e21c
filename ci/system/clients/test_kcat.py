"""kcat, as people type it."""
import subprocess

import pytest
from support.cache import apt
from librdkafka import create


@pytest.fixture(scope="session")
def kcat():
    apt("kcat", "kcat")

    def run(node, *arguments, stdin=""):
        done = subprocess.run(["kcat", "-b", node.address, *map(str, arguments)], input=stdin, capture_output=True, text=True, timeout=60)
        assert done.returncode == 0, done.stderr
        return done.stdout.splitlines()

    return run


def test_list(node, topic, kcat):
    create(node, topic, partitions=2)
    said = kcat(node, "-L", "-t", topic)
    assert f" 1 brokers:\n  broker 1 at {node.address} (controller)" in "\n".join(said)
    assert said[-3:] == [f'  topic "{topic}" with 2 partitions:', *(f"    partition {n}, leader 1, replicas: 1, isrs: 1" for n in range(2))]


def test_produce_and_consume(node, topic, kcat):
    """The topic is created by the first record."""
    kcat(node, "-P", "-t", topic, "-K", ":", "-z", "lz4", "-H", "from=kcat", stdin="".join(f"k{n}:v{n}\n" for n in range(10)))
    def read(*which):
        return kcat(node, "-C", "-t", topic, "-f", "%o %k=%s %h\n", *which)
    wanted = [f"{n} k{n}=v{n} from=kcat" for n in range(10)]
    assert read("-o", "beginning", "-e") == wanted
    assert read("-o", -3, "-e") == wanted[-3:]
    assert read("-o", 4, "-c", 2) == wanted[4:6]


def test_a_group_over_a_restart(nodes, topic, kcat):
    node = nodes()
    create(node, topic)
    for turn in range(2):
        lines = [f"{turn}:{n}" for n in range(20)]
        kcat(node, "-P", "-t", topic, stdin="\n".join(lines) + "\n")
        assert kcat(node, "-G", "readers", "-X", "auto.offset.reset=earliest", "-e", topic) == lines
        node.kill()
        node.start()
