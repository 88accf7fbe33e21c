"""Requests for share groups. The run has prepared `share-group`, whose member `member` is assigned `topic`."""

from collections.abc import Iterator

from .data import MIXED, on_mixed, topics
from .row import Row


def share_groups() -> Iterator[Row]:
    read, describe = "Read Group:share-group", "Describe Group:share-group"
    yield Row("ShareGroupDescribe", {"group_ids": ["share-group"]}, needs=f"{describe}, Describe Topic:topic")
    body = {"group_ids": ["share-group", "missing", "secret-group"], "include_authorized_operations": True}
    yield Row("ShareGroupDescribe mixed", body, given=f"{read}, Describe Group:missing, Describe Topic:topic")
    join = {"group_id": "share-group", "member_id": "second"}
    yield Row("ShareGroupHeartbeat", join | {"subscribed_topic_names": ["missing"]}, needs=f"{read}, Describe Topic:missing")
    yield Row("ShareGroupHeartbeat mixed", join | {"subscribed_topic_names": MIXED}, refused=f"{read}, {on_mixed('Describe')}")
    member = {"group_id": "share-group", "member_id": "member"}
    fetch = {"max_bytes": 1000, "max_records": 1, "batch_size": 1, "topics": [{"topic_id": "topic", "partitions": [{}]}]}
    yield Row("ShareFetch", member | fetch, needs=f"{read}, Read Topic:topic", is_repeated=True)
    yield Row("ShareAcknowledge", member | {"member_id": "without-a-session", "share_session_epoch": 1}, needs=read)
    idle, offsets = {"group_id": "idle-share-group"}, topics(["topic"], "topic_name", partitions=[{}])
    yield Row("AlterShareGroupOffsets", idle | {"topics": offsets}, refused="Read Topic:topic")
    # Without `secret`: Kafka tells the id of a topic that it denies, and Highwater does not.
    mixed = topics(["topic", "missing", "secret-missing"], "topic_name", partitions=[{}])
    yield Row("AlterShareGroupOffsets mixed", idle | {"topics": mixed}, given=f"Read Group:idle-share-group, {on_mixed('Read')}")
    rights = "Describe Group:idle-share-group, Describe Topic:topic"
    yield Row("DescribeShareGroupOffsets", {"groups": [idle | {"topics": topics(["topic"], "topic_name", partitions=[0])}]}, needs=rights)
    yield Row("DescribeShareGroupOffsets all topics", {"groups": [idle | {"topics": None}]}, given="Describe Group:idle-share-group")
    yield Row("DeleteShareGroupOffsets", idle | {"topics": topics(["topic"], "topic_name")}, refused="Read Group:idle-share-group")
    rights = f"Delete Group:idle-share-group, {on_mixed('Read')}"
    yield Row("DeleteShareGroupOffsets mixed", idle | {"topics": topics(MIXED, "topic_name")}, given=rights)
