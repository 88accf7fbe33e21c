"""What `flush=sync` costs a request and the main thread, for the lane `growth`."""
import collections
import pathlib
import statistics
import tempfile
import time

from benchmarks.broker.scaling import TOPIC, Row, main_thread_ms
from benchmarks.broker.scaling import started as started_with
from benchmarks.broker.stored import append, started
from support.run import ROOT, Failed, sh
from support.wire import batch, produce, produced, reply

PARTITIONS, IN_FLIGHT = 16, 5
# Added to every fsync, so that all other time is negligible.
DELAY_SECONDS = 0.5


def fsyncs_waited_for(binary: pathlib.Path) -> float:
    """Keeps five requests in flight, as Java's producer does. Their batches have its default size, and so go through the journal."""
    with tempfile.TemporaryDirectory(prefix="highwater-commits-") as directory:
        library, flag = pathlib.Path(directory, "hang.so"), pathlib.Path(directory, "slow")
        sh(["cc", "-shared", "-fPIC", "-O1", "-o", library, ROOT / "ci" / "support" / "hang.c", "-ldl"])
        prefix = ["env", f"LD_PRELOAD={library}", f"HANG_FILE={flag}", f"HANG_MICROS={int(DELAY_SECONDS * 1e6)}"]
        with started_with(binary, PARTITIONS, prefix=prefix) as client:
            client.fill(20)
            flag.touch()
            records, waits = batch(bytes(16_000)), []
            sent: collections.deque[float] = collections.deque()
            for number in range(10 * IN_FLIGHT):
                if len(sent) == IN_FLIGHT:
                    if produced(reply(client.connection), TOPIC)[1]:
                        raise Failed("the node rejected a batch")
                    waits.append((time.monotonic() - sent.popleft()) / DELAY_SECONDS)
                # A producer needs some time to fill its next batch.
                time.sleep(DELAY_SECONDS / 100)
                client.connection.sendall(produce(TOPIC, number % PARTITIONS, records, number))
                sent.append(time.monotonic())
            return statistics.mean(waits[IN_FLIGHT:])


def main_thread_ratio(binary: pathlib.Path) -> float:
    """The flat-out load of the lane `standard`: Kafka's producer, whose requests have eight batches. The two nodes take turns."""
    # It needs the clients' Python, which the lane enters after its imports.
    from benchmarks.broker.standard import MainThreadLoads
    with started(binary, 1) as synced, started(binary, 1, flush="os") as unsynced:
        return statistics.median(MainThreadLoads(synced).flat_out() / MainThreadLoads(unsynced).flat_out() for _ in range(5))


def main_thread_ratio_of_single_batches(binary: pathlib.Path) -> float:
    """With one batch per request, wake-ups take most of the time, and each commit adds one. The nodes take turns, with 127 MiB each."""
    records, ratios = batch(bytes(127 << 10)), []
    with started(binary, PARTITIONS) as synced, started(binary, PARTITIONS, flush="os") as unsynced:
        for _ in range(9):
            costs = []
            for node in (synced, unsynced):
                before = main_thread_ms(node)
                append(node, range(PARTITIONS), records, 64)
                costs.append(main_thread_ms(node) - before)
            ratios.append(costs[0] / costs[1])
    return statistics.median(ratios)


TIMES = (
    Row("fsyncs_waited_for", "five requests in flight: fsyncs that each waits for", 1.4, fsyncs_waited_for),
    Row("main_thread_ratio", "batches of 127 KiB: main thread's CPU, against flush=os", 1.5, main_thread_ratio),
    Row("main_thread_ratio_of_single_batches", "the same with one batch per request", 2, main_thread_ratio_of_single_batches),
)
