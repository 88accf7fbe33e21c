"""A share group member that sends raw requests, for exact control over what is fetched and acknowledged."""
import itertools
import uuid
from collections.abc import Iterable, Sequence

from support.node import eventually
from support.protocol import Connection, Message, error_codes
from support.run import Failed

ACCEPT, RELEASE = 1, 2
# A partition, the first and the last offset, and the delivery count.
Run = tuple[int, int, int, int]


class Member:
    """Joins a group for one topic, and fetches from these partitions whatever its assignment is."""

    def __init__(self, port: int, group: str, topic: str, partitions: Sequence[int] = (0,)) -> None:
        self.connection, self.epochs, self.partitions = Connection(port), itertools.count(), partitions
        self.ids = {"group_id": group, "member_id": uuid.uuid4().hex[:21] + "A"}
        self.topic, self.record_bytes = topic, 0
        self.topic_id = self.connection.call("Metadata", topics=[{"name": topic}])["topics"][0]["topic_id"]
        eventually("a coordinator", lambda: not error_codes(self.connection.call("FindCoordinator", coordinator_keys=[group])))
        eventually("an assignment", lambda: (self.join()["assignment"] or {}).get("topic_partitions"), 60, 0.2)

    def join(self) -> Message:
        return self.connection.call("ShareGroupHeartbeat", **self.ids, subscribed_topic_names=[self.topic])

    def close(self) -> None:
        """Leaves the group, and ends the session."""
        self.connection.call("ShareGroupHeartbeat", **self.ids, member_epoch=-1)
        self.connection.socket.close()

    def fetch(self, acknowledged: Iterable[Run] = (), kind: int = ACCEPT, max_records: int = 500, max_wait_ms: int = 500) -> list[Run]:
        batches: dict[int, list[Message]] = {partition: [] for partition in self.partitions}
        for partition, first, last, _ in sorted(acknowledged):
            batches[partition].append({"first_offset": first, "last_offset": last, "acknowledge_types": [kind]})
        wanted = [{"partition_index": partition, "acknowledgement_batches": own} for partition, own in batches.items()]
        response = self.connection.call(
            "ShareFetch", **self.ids, share_session_epoch=next(self.epochs), max_wait_ms=max_wait_ms, min_bytes=1,
            max_records=max_records, batch_size=max_records, topics=[{"topic_id": self.topic_id, "partitions": wanted}])
        rows = [row for topic in response["responses"] for row in topic["partitions"]]
        if response["error_code"] or any(row["acknowledge_error_code"] for row in rows):
            raise Failed(f"a share fetch failed with {error_codes(response)}")
        self.record_bytes += sum(len(row["records"] or b"") for row in rows)
        return [(row["partition_index"], run["first_offset"], run["last_offset"], run["delivery_count"])
                for row in rows for run in row["acquired_records"]]
