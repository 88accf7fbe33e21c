"""Crashes a real node, and watches its syncs: crash [--rounds N] [--only kill|syncs].

kill: a node is killed again and again under idempotent producers, while old segments of one topic are deleted and another is compacted;
what was acknowledged must be there, once and in order. That proves nothing about syncs, for the page cache outlives the process. syncs: so a node is watched by strace. Each reply to a produce must follow a sync that began after the write which
covers it had ended; the same check must fail on a build in which the node acknowledges before the sync.
"""
import argparse
import pathlib
import random
import tempfile
import threading
import time

from kit import cargo, trace
from kit.cache import apt, inside
from kit.checked import PARTITIONS, RATE, Compacted, Load, Retained, create
from kit.node import Node, eventually, steady_port
from kit.run import Failed, lane, say
from kit.wire import batch, connect, produce, produced, reply

MUTANT = "L02AckBeforeFlush"

def kill(binary, folder, rounds, seed):
    """Part one. The seed decides when the node is killed, as far as a real machine obeys."""
    draw = random.Random(seed)
    settings = {"log.retention.check.interval.ms": 200, "log.cleaner.backoff.ms": 200}
    node = Node(binary, pathlib.Path(folder, "kill"), steady_port(), settings=settings).start()
    loads, gaps = [Load(node, "whole"), Retained(node, "retained"), Compacted(node, "compacted")], []

    def all_go_on(since, count):
        return lambda: all(load.count() > before + count for load, before in zip(loads, since))

    try:
        for round_ in range(rounds):
            eventually("records are acknowledged", all_go_on([load.count() for load in loads], RATE // 2), 60)
            # Not only where a batch of acknowledgements has just come in.
            time.sleep(draw.random() * 0.5)
            node.kill()
            # Replies that were on the wire come in still.
            killed, began = [load.count() for load in loads], time.monotonic()
            node.start()
            eventually("records are acknowledged after the restart", all_go_on(killed, 50), 60)
            gaps.append(time.monotonic() - began)
            if (round_ + 1) % 20 == 0:
                say(f"  {round_ + 1} of {rounds} rounds, {sum(load.count() for load in loads)} records acknowledged")
        # Few rounds on a fast machine write less than is kept.
        eventually("old segments are deleted", loads[1].has_gone, 60, pause=0.5)
        for load in loads:
            load.stop()
        # As a last crash, with nothing in flight.
        node.kill()
        node.start()
        judged = [load.judge() for load in loads]
        figures = {"rounds": rounds, **{name: sum(one[name] for one in judged) for name in judged[0]},
                   **{load.topic: load.gone for load in loads[1:]}, "longest_gap_s": f"{max(gaps):.2f}"}
        if not all(load.gone for load in loads[1:]):
            raise Failed(f"nothing old has gone, so nothing was tried: {figures}")
    except AssertionError as error:
        raise Failed(f"{error}; the node's log ends with\n{node.said()[-3000:]}") from None
    finally:
        for load in loads:
            load.stopped.set()
        if node.is_up():
            node.kill()
    node.close()
    return figures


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
    figures = {}
    with tempfile.TemporaryDirectory(prefix="highwater-crash-") as folder:
        if arguments.only in (None, "kill"):
            figures |= kill(binary, folder, arguments.rounds, arguments.seed)
        if arguments.only in (None, "syncs"):
            figures |= syncs(binary, folder)
    return figures


if __name__ == "__main__":
    inside(pathlib.Path(__file__).resolve())
    parser = argparse.ArgumentParser(prog="ci/lane crash", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5, help="how often the node is killed")
    parser.add_argument("--debug", action="store_true", help="test the debug build, which has every assertion, in place of the release")
    parser.add_argument("--only", choices=["kill", "syncs"], help="one part only")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32), help="decides when the node is killed")
    given = parser.parse_args()
    lane("crash", lambda: crash(given))
