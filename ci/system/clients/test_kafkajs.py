"""kafkajs, the JavaScript client, through a small program of ours."""
import os
import pathlib
import subprocess

import pytest
from support.cache import npm
from support.node import eventually
from librdkafka import create, produce

PROGRAM = pathlib.Path(__file__).parent / "kafkajs" / "main.js"


@pytest.fixture(scope="session")
def modules():
    return npm("kafkajs@2.2.4")


def test_a_group_over_a_restart(nodes, topic, modules):
    """Producer and member live on while the node is killed; the next member begins where the group was."""
    node = nodes()
    with subprocess.Popen(["node", PROGRAM, node.address, topic], env=os.environ | {"NODE_PATH": str(modules)},
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as program:
        try:
            for turn in range(2):
                assert program.stdout.readline() == f"round {turn}\n", program.stderr.read()
                node.kill()
                node.start()
                print(file=program.stdin, flush=True)
            assert program.wait(60) == 0, program.stderr.read()
        finally:
            program.kill()


def test_it_gets_past_segments_that_compaction_has_emptied(nodes, topic, modules):
    """It would ask for ever where an answer has nothing but an empty batch."""
    node = nodes(log_cleaner_backoff_ms=100)
    create(node, topic, cleanup_policy="compact", segment_bytes=1 << 20, min_cleanable_dirty_ratio=0.1)
    keys = [b"once", *[b"often"] * 5]
    for key in keys:
        produce(node, topic, [bytes(600_000)], keys=[key])
    eventually("old segments go", lambda: len(list((node.data / f"{topic}-0").glob("*.*.log"))) > 1)
    said = subprocess.run(["node", PROGRAM.with_name("read.js"), node.address, topic, str(len(keys))], env=os.environ | {"NODE_PATH": str(modules)},
                          capture_output=True, text=True, timeout=30, check=True).stdout.split()
    assert said[0] == "once" and set(said[1:]) == {"often"} and len(said) < len(keys)
