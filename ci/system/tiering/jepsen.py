"""The fault harness on three nodes whose topics are tiered. The store is a directory, because the nodes have their own network."""
import pathlib

from lanes.jepsen import Harness
from support.run import Failed, say
from system.tiering.nodes import PROMPT

SEEDS = {"queue": 1, "txn": 4}
# With --rounds every fault occurs. After `replace`, a node has an empty disk and needs the store to rejoin the ISRs.
FAULTS = "--faults kill,pause,partition,replace --rounds 2 --time 30s --rate 10"
# A segment is sealed after a second, and is deleted locally as soon as it is uploaded.
TOPIC = {"remote.storage.enable": "true", "segment.ms": "1000", "local.retention.bytes": "1"}
MIN_OBJECTS = 20


def run(binary: pathlib.Path, program: pathlib.Path, directory: pathlib.Path) -> dict[str, object]:
    harness = Harness(program, binary)
    figures: dict[str, object] = {}
    for workload, seed in SEEDS.items():
        store = directory / workload
        settings = PROMPT | {"remote.log.storage.url": f"file://{store}", "remote.log.sweep.interval.ms": "2000"}
        options = [f"--set={key}={value}" for key, value in settings.items()]
        options += [f"--topic-config={key}={value}" for key, value in TOPIC.items()]
        harness.expect(f"tiered-{workload}", f"--workload {workload} --seed {seed} {FAULTS}", more=tuple(options))
        # The nodes' metrics end with their namespaces, so the access times show what was read. The final read needs nearly every object.
        objects = [file.stat() for file in store.rglob("*.segment")]
        read = sum(status.st_atime_ns > status.st_mtime_ns for status in objects)
        say(f"tiered-{workload}: {len(objects)} objects, {read} of them read")
        if len(objects) < MIN_OBJECTS or read < 0.8 * len(objects):
            harness.faults.append(f"tiered-{workload}: only {read} of {len(objects)} objects were read; is TMPDIR mounted with noatime?")
        figures |= {f"{workload}_objects": len(objects), f"{workload}_objects_read": read}
    if harness.faults:
        raise Failed("\n".join(harness.faults))
    return figures
