"""Mirrors of a source that hides its offsets topic, and of one with three replicas."""
from support.node import Node, steady_port
from system.mirror.proxy import Proxy
from system.mirror.rig import Rig


def test_groups_move_although_the_offsets_topic_is_hidden(binary, tmp_path):
    port = steady_port()
    with Rig(binary, tmp_path) as rig, Proxy(port, hides_offsets=True) as proxy:
        source = Node(binary, tmp_path / "old", port, settings={"advertised.listeners": f"PLAINTEXT://{proxy.address}"})
        source.start()
        rig.callback(source.kill)
        old, new, link = rig.cli(proxy.address), rig.cli(rig.highwater("new", 1).address), f"--source {proxy.address}"
        old.run("produce orders", b"a\nb\n")
        old.run("consume orders -g billing -n 1")
        rig.copier(new, f"run {link}")
        rig.catch_up(new, link, 30)
        new.run(f"mirror promote {link} --quiet-period 100ms")
        assert new.run("consume orders -g billing -n 1") == "b\n"


def test_a_mirror_keeps_its_replicas_or_the_check_names_the_reduction(binary, tmp_path):
    with Rig(binary, tmp_path) as rig:
        old, new, small = (rig.cli(rig.highwater(name, count, default_replication_factor=1, min_insync_replicas=1).address)
                           for name, count in (("old", 3), ("new", 3), ("small", 1)))
        old.run("topics create payments --replicas 3 -c min.insync.replicas=2")
        link = f"--source {old.bootstrap}"
        rig.copier(new, f"run {link}")
        rig.catch_up(new, link, 30)
        reduction = "1 replica and min.insync.replicas=1, down from 3 replicas and min.insync.replicas=2"
        assert reduction in small.run(f"mirror check --source {new.bootstrap}")
