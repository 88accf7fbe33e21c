"""Crashes a real node, and watches its syncs: crash [--rounds N] [--only kill|syncs].

kill: a node is killed repeatedly under idempotent producers. Every acknowledged record must be in the log, once and in order. Three such
nodes run at the same time: highwater-jepsen tests a plain and a compacted topic, and this script a topic whose old segments are deleted.

syncs: a kill proves nothing about fsync, because the page cache outlives the process, so strace watches a node. Each response to a produce
must follow an fsync that began after the record's write had ended. The same check must fail on a node that acknowledges before the fsync.
"""
import argparse
import concurrent.futures
import pathlib
import random
import tempfile
import threading
import time

from support import cargo, trace
from support.cache import apt, inside
from support.checked import PARTITIONS, RATE, Retained, create
from support.harness import Run
from support.node import Node, eventually, steady_port
from support.run import Failed, lane, say
from support.wire import batch, connect, produce, produced, reply

MUTANT = "L02AckBeforeFlush"


def retention(binary, folder, rounds, seed):
    """Kills a node while it deletes old segments. Returns the figures, the deleted records' number, and the longest recovery."""
    draw = random.Random(seed)
    node = Node(binary, pathlib.Path(folder, "kill"), steady_port(), settings={"log.retention.check.interval.ms": 200}).start()
    load, gaps = Retained(node, "retained"), []

    def goes_on(count):
        before = load.count()
        return lambda: load.count() > before + count

    try:
        for _ in range(rounds):
            eventually("records are acknowledged", goes_on(RATE // 2), 60)
            # Not only where a batch of acknowledgements has just come in.
            time.sleep(draw.random() * 0.5)
            node.kill()
            # Replies that were on the wire come in still.
            has_resumed, began = goes_on(50), time.monotonic()
            node.start()
            eventually("records are acknowledged after the restart", has_resumed, 60)
            gaps.append(time.monotonic() - began)
        # Few rounds on a fast machine write less than is kept.
        eventually("old segments are deleted", load.has_gone, 60, pause=0.5)
        load.stop()
        # As a last crash, with nothing in flight.
        node.kill()
        node.start()
        figures = load.judge()
        if not load.gone:
            raise Failed(f"no old segment was deleted, so retention was not tested: {figures}")
    except AssertionError as error:
        raise Failed(f"{error}; the node's log ends with\n{node.said()[-3000:]}") from None
    finally:
        load.stopped.set()
        if node.is_up():
            node.kill()
    node.close()
    return figures, load.gone, max(gaps)


def kill(harness, binary, folder, rounds, seed):
    """Part one. The seed decides when the nodes are killed, as far as a real machine obeys."""
    apt("ip", "iproute2")
    # The compacted topic rolls a segment every two seconds, so --time leaves room for several compactions.
    options = (f"--nodes 1 --faults kill --rounds {rounds} --lasting 0.01 0.01 --time 6s --rate 100 --seed {seed} "
               "--set log.cleaner.backoff.ms=200")
    runs = [Run(harness, binary, f"crash-{workload}", f"--workload {workload} {options}") for workload in ("queue", "compaction")]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        running = [pool.submit(run.measure, quiet=True) for run in runs]
        retained, gone, gap = retention(binary, folder, rounds, seed)
        plain, compacted = (one.result() for one in running)
    for run in runs:
        run.discard()
    return {"rounds": rounds, **{name: count + plain.figures[name] + compacted.figures[name] for name, count in retained.items()},
            "retained": gone, "compacted": compacted.figures["acked"] - compacted.surviving,
            "longest_gap_s": f"{max(gap, *plain.recoveries, *compacted.recoveries):.2f}"}


# Correlation ids that occur nowhere else in what a node sends.
FIRST_ID = 0x5AC30000


def watched(binary, folder, name, requests, *arguments):
    """Runs a node under strace while some connections produce, one record a request; returns the judge's verdict."""
    file = pathlib.Path(folder, f"{name}.strace")
    node = Node(binary, pathlib.Path(folder, name), 0, arguments, trace.command(file)).start()
    try:
        create(node, "watched")
        acknowledged, errors = {}, []

        def client(lane_number):
            with connect(node, 60) as s:
                for n in range(requests):
                    number = lane_number * requests + n
                    value = f"<record {number:08}>".encode()
                    s.sendall(produce("watched", lane_number % PARTITIONS, batch(value), FIRST_ID + number))
                    correlation, error, _ = produced(reply(s), "watched")
                    if error or correlation != FIRST_ID + number:
                        errors.append(f"request {number}: error {error}, correlation {correlation}")
                        return
                    acknowledged[value] = (FIRST_ID + number).to_bytes(4, "big")

        # More connections than partitions: some share a log, and so a sync.
        threads = [threading.Thread(target=client, args=(n,)) for n in range(2 * PARTITIONS)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        if errors or len(acknowledged) != len(threads) * requests:
            raise Failed(f"{name}: {len(acknowledged)} of {len(threads) * requests} requests were acknowledged; {errors[:3]}")
        # strace holds the node's stdout too: this waits until both are done.
        node.stop(120)
    finally:
        if node.is_up():
            node.kill()
    node.close()
    return trace.judge(file.read_text(errors="replace"), acknowledged)


def syncs(binary, folder, requests=60):
    """Part two."""
    apt("strace", "strace")
    ships = watched(binary, folder, "ships", requests)
    say(f"  without a mutant: {ships.synced} of {ships.replies} replies followed their sync; {ships.syncs} syncs")
    figures = {"replies": ships.replies, "synced_before_reply": ships.synced, "syncs": ships.syncs}
    if ships.faults or not ships.replies:
        failed = Failed(f"{len(ships.faults)} replies came too early, such as: {'; '.join(ships.faults[:3])}")
        failed.figures = figures
        raise failed
    wrong = watched(cargo.build("highwater"), folder, "mutant", requests, "--mutant", MUTANT)
    say(f"  with {MUTANT}: {len(wrong.faults)} of {wrong.replies} replies came too early, such as: {wrong.faults[:1]}")
    figures["mutant_caught"] = len(wrong.faults)
    if not wrong.faults:
        failed = Failed(f"{MUTANT} acknowledges before the sync, and the check did not see it: it proves nothing")
        failed.figures = figures
        raise failed
    return figures


def crash(arguments):
    binary = (cargo.build if arguments.debug else cargo.release)("highwater")
    # The parts run at the same time, because the kills mostly wait for clients to reconnect.
    with tempfile.TemporaryDirectory(prefix="highwater-crash-") as folder, concurrent.futures.ThreadPoolExecutor() as pool:
        watching = pool.submit(syncs, binary, folder) if arguments.only != "kill" else None
        killed = {}
        if arguments.only != "syncs":
            killed = kill(cargo.build("highwater-jepsen"), binary, folder, arguments.rounds, arguments.seed)
        return killed | (watching.result() if watching else {})


if __name__ == "__main__":
    inside(pathlib.Path(__file__).resolve())
    parser = argparse.ArgumentParser(prog="ci/lane crash", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5, help="how often the node is killed")
    parser.add_argument("--debug", action="store_true", help="test the debug build, which has every assertion, in place of the release")
    parser.add_argument("--only", choices=["kill", "syncs"], help="one part only")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32), help="decides when the node is killed")
    given = parser.parse_args()
    lane("crash", lambda: crash(given))
