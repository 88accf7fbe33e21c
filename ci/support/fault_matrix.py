"""The dimensions of `ci/lane jepsen matrix`, and the cells that a release needs."""
import itertools

WORKLOADS = ["queue", "at-least-once", "at-most-once", "txn", "compaction", "share"]
CLIENTS = ["librdkafka", "java"]
FAULTS = ["kill", "pause", "partition", "loss", "delay", "power", "disk-full", "disk-hang", "corrupt", "clock", "membership", "reassign",
          "twin"]
SCHEDULES = ["none", *FAULTS, "mix"]

# A workload, a client and a schedule.
Cell = tuple[str, str, str]


def all_cells() -> list[Cell]:
    return list(itertools.product(WORKLOADS, CLIENTS, SCHEDULES))


def release_cells() -> list[Cell]:
    """Returns each workload's mix once and each fault once. The rotation gives every workload both clients."""
    mixes = [(workload, CLIENTS[number % 2], "mix") for number, workload in enumerate(WORKLOADS)]
    faults = [(WORKLOADS[number % len(WORKLOADS)], CLIENTS[(number + number // len(WORKLOADS)) % 2], fault)
              for number, fault in enumerate(FAULTS)]
    return mixes + faults
