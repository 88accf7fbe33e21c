"""Unusual hosts: file systems without fsync, and SIGHUP."""
import signal

from support.node import Node


def test_sighup_stops_the_node_cleanly(binary, tmp_path):
    node = Node(binary, tmp_path / "data", wrapper=["env", "--default-signal=HUP"]).start()
    node.process.send_signal(signal.SIGHUP)
    assert node.process.wait(30) == 0
    assert (node.data / "highwater.stopped").exists()
    node.close()


def test_sighup_stays_ignored_under_nohup(binary, tmp_path):
    node = Node(binary, tmp_path / "data", wrapper=["nohup"]).start()
    with open(f"/proc/{node.process.pid}/status") as status:
        ignored = next(line.split()[1] for line in status if line.startswith("SigIgn:"))
    node.close()
    assert int(ignored, 16) & 1 << signal.SIGHUP - 1


def test_an_ancestor_directory_without_fsync(binary, tmp_path):
    Node(binary, f"/proc/self/root{tmp_path}/data").start().close()
