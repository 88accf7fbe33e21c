"""Requests for records, groups and transactions.

The topics `topic` and `secret`, the groups `group` and `secret-group` and the transactions `txn` and `secret-txn` exist. No topic named
`missing` or `secret-missing` does. Rights name `secret` resources only through patterns.
"""

from collections.abc import Iterator

from support import wire
from support.protocol import Message

from .row import Row

MIXED = ["topic", "missing", "secret", "secret-missing"]


def on_mixed(operation: str) -> str:
    """Returns the rights for the first two topics of `MIXED`."""
    return f"{operation} Topic:topic, {operation} Topic:missing"


def topics(names: list[str], key: str = "name", **fields: object) -> list[Message]:
    return [{key: name, **fields} for name in names]


def with_ids(names: list[str], key: str = "name", **fields: object) -> list[Message]:
    return [{key: name, "topic_id": name, **fields} for name in names]


def produce(*names: str, records: bytes | str = wire.batch(b"x"), **fields: object) -> Message:
    return {"acks": -1, "timeout_ms": 10_000, "topic_data": with_ids([*names], partition_data=[{"records": records}]), **fields}


def fetch(*names: str, **fields: object) -> Message:
    return {"topics": with_ids([*names], "topic", partitions=[{"partition_max_bytes": 1000}]), **fields}


def list_offsets(*names: str, timestamp: int = -1) -> Message:
    return {"replica_id": -1, "topics": topics([*names], partitions=[{"timestamp": timestamp}])}


def commit(*names: str, group: str = "group", offset: int = 2) -> Message:
    return {"group_id": group, "topics": with_ids([*names], partitions=[{"committed_offset": offset}])}


def offset_fetch(names: list[str] | None, groups: tuple[str, ...] = ("group",)) -> Message:
    return {
        "group_id": groups[0],
        "topics": names and topics(names, partition_indexes=[0]),
        "groups": [{"group_id": group, "topics": names and with_ids(names, partition_indexes=[0])} for group in groups],
    }


def producer(transactional_id: str = "txn") -> Message:
    return dict.fromkeys(["transactional_id", "producer_id", "producer_epoch"], transactional_id)


def add_partitions(*names: str, transactional_id: str = "txn") -> Message:
    add = producer(transactional_id) | {"topics": topics([*names], partitions=[0])}
    return {"transactions": [add]} | {f"v3_and_below_{key}": value for key, value in add.items()}


def records() -> Iterator[Row]:
    yield Row("Produce", produce("topic"), needs="Write Topic:topic")
    yield Row("Produce acks=0", produce("topic", acks=0), refused="Read Topic:topic")
    yield Row("Produce corrupt", produce("topic", records=wire.batch(b"x")[:-2] + b"y\0"), refused="Read Topic:topic")
    yield Row("Fetch", fetch("topic"), needs="Read Topic:topic")
    for version, by in (12, "name"), (None, "id"):
        yield Row(f"Produce mixed by {by}", produce(*MIXED), given=on_mixed("Write"), version=version)
        yield Row(f"Fetch mixed by {by}", fetch(*MIXED), given=on_mixed("Read"), version=version)
    yield Row("Fetch mixed in a session", fetch(*MIXED, session_epoch=0), given=on_mixed("Read"), version=12)
    yield Row("Fetch as a follower", fetch("topic", replica_id=7), refused="Read Topic:topic", version=12)
    yield Row("Fetch as a follower by id", fetch("topic", replica_state={"replica_id": 7}), refused="Read Topic:topic")
    yield Row("ListOffsets", list_offsets("topic"), needs="Describe Topic:topic")
    yield Row("ListOffsets mixed", list_offsets(*MIXED), given=on_mixed("Describe"))
    epochs = topics(MIXED, "topic", partitions=[{}])
    yield Row("OffsetForLeaderEpoch", {"topics": epochs[:1]}, needs="Describe Topic:topic")
    yield Row("OffsetForLeaderEpoch mixed", {"topics": epochs}, given=on_mixed("Describe"))
    yield Row("OffsetForLeaderEpoch as a broker", {"topics": epochs}, given="ClusterAction Cluster")
    producers = topics(MIXED, partition_indexes=[0])
    yield Row("DescribeProducers", {"topics": producers[:1]}, needs="Read Topic:topic")
    yield Row("DescribeProducers mixed", {"topics": producers}, given=on_mixed("Read"))
    deletions = topics(MIXED, partitions=[{"offset": 1}])
    yield Row("DeleteRecords", {"topics": deletions[:1], "timeout_ms": 10_000}, needs="Delete Topic:topic")
    yield Row("DeleteRecords mixed", {"topics": deletions, "timeout_ms": 10_000}, given=on_mixed("Delete"))


def groups() -> Iterator[Row]:
    read, describe = "Read Group:group", "Describe Group:group"
    mixed = ("group", "missing", "secret-group", "secret-missing")
    describe_mixed = f"{describe}, Describe Group:missing"
    yield Row("FindCoordinator", {"key": "group", "coordinator_keys": ["group"]}, needs=describe)
    yield Row("FindCoordinator mixed", {"coordinator_keys": mixed}, given=describe_mixed)
    join = {"session_timeout_ms": 30_000, "rebalance_timeout_ms": 30_000, "protocol_type": "test", "protocols": [{"name": "p"}]}
    member = {"group_id": "group", "member_id": "unknown"}
    yield Row("SyncGroup", member | {"protocol_type": "test", "protocol_name": "p"}, needs=read)
    yield Row("Heartbeat", member, needs=read)
    yield Row("LeaveGroup", member | {"members": [{"member_id": "unknown"}]}, needs=read)
    yield Row("OffsetCommit", commit("topic"), needs=f"{read}, Read Topic:topic")
    yield Row("OffsetFetch", offset_fetch(["topic"]), needs=f"{describe}, Describe Topic:topic")
    for version, by in (9, "name"), (None, "id"):
        yield Row(f"OffsetCommit mixed by {by}", commit(*MIXED), given=f"{read}, {on_mixed('Read')}", version=version)
    for version in 1, 7, 9, 10:
        yield Row("OffsetFetch mixed", offset_fetch(MIXED), given=f"{describe}, {on_mixed('Describe')}", version=version)
    for version in 7, 9, 10:
        yield Row("OffsetFetch all topics", offset_fetch(None), given=f"{describe}, Describe Topic:topic", version=version)
    yield Row("OffsetFetch mixed groups", offset_fetch(["topic"], mixed), given=f"{describe_mixed}, Describe Topic:topic")
    yield Row("DescribeGroups", {"groups": ["group"]}, needs=describe)
    yield Row("DescribeGroups mixed", {"groups": mixed, "include_authorized_operations": True}, given=describe_mixed)
    for operation in "Read", "Delete", "All":
        body = {"groups": ["group"], "include_authorized_operations": True}
        yield Row("DescribeGroups operations", body, given=f"{operation} Group:group")
    yield Row("ListGroups", {}, needs="Describe Cluster")
    yield Row("ListGroups filtered", {}, given=describe)
    yield Row("ListGroups despite a denial", {}, given="Describe Cluster, Deny Describe Group:group")
    offsets = topics(MIXED, partitions=[{}])
    yield Row("OffsetDelete", {"group_id": "group", "topics": offsets[:1]}, needs="Delete Group:group, Read Topic:topic")
    yield Row("OffsetDelete mixed", {"group_id": "group", "topics": offsets}, given=f"Delete Group:group, {on_mixed('Read')}")
    yield Row("DeleteGroups", {"groups_names": ["old-group"]}, needs="Delete Group:old-group")
    yield Row("DeleteGroups mixed", {"groups_names": mixed[1:]}, given="Delete Group:missing")
    yield Row("JoinGroup", join | {"group_id": "new-group"}, needs="Read Group:new-group")


def consumer_groups() -> Iterator[Row]:
    """The rows start with a group that the run has prepared: its member `member` owns `topic`."""
    read, describe = "Read Group:consumer-group", "Describe Group:consumer-group"
    join = {"group_id": "consumer-group", "member_id": "second", "rebalance_timeout_ms": 30_000, "topic_partitions": []}
    yield Row("ConsumerGroupDescribe", {"group_ids": ["consumer-group"]}, needs=f"{describe}, Describe Topic:topic")
    body = {"group_ids": ["consumer-group", "group", "missing", "secret-group"], "include_authorized_operations": True}
    yield Row("ConsumerGroupDescribe mixed", body, given=f"{read}, Describe Group:group, Describe Group:missing, Describe Topic:topic")
    yield Row("ConsumerGroupHeartbeat", join | {"subscribed_topic_names": ["missing"]}, needs=f"{read}, Describe Topic:missing")
    yield Row("ConsumerGroupHeartbeat mixed", join | {"subscribed_topic_names": MIXED}, refused=f"{read}, {on_mixed('Describe')}")


def transactions() -> Iterator[Row]:
    write, describe = "Write TransactionalId:txn", "Describe TransactionalId:txn"
    yield Row("FindCoordinator transaction", {"key": "txn", "key_type": 1, "coordinator_keys": ["txn"]}, needs=describe, oldest=1)
    yield Row("ListTransactions", {}, needs=describe)
    yield Row("ListTransactions with a cluster right", {}, refused="Describe Cluster")
    yield Row("DescribeTransactions", {"transactional_ids": ["txn"]}, needs=f"{describe}, Describe Topic:topic")
    mixed = {"transactional_ids": ["txn", "missing", "secret-txn", "secret-missing"]}
    yield Row("DescribeTransactions mixed", mixed, given=f"{describe}, Describe TransactionalId:missing")
    idempotent = {"transactional_id": None}
    yield Row("InitProducerId idempotent", idempotent, needs="IdempotentWrite Cluster")
    for rights in "Write Topic:topic", "Write Topic:top*", "All Topic:*", "Write Topic:*, Deny Write Topic:topic":
        yield Row("InitProducerId idempotent", idempotent, given=rights)
    for denied in "topic", "top*", "*":
        yield Row("InitProducerId idempotent", idempotent, refused=f"Write Topic:topic, Deny Write Topic:{denied}")
    yield Row("InitProducerId idempotent", idempotent, refused="Read Topic:topic")
    yield Row("InitProducerId", {"transactional_id": "new-txn", "transaction_timeout_ms": 60_000}, needs="Write TransactionalId:new-txn")
    yield Row("InitProducerId fencing", {"transactional_id": "txn", "transaction_timeout_ms": 60_000}, refused=describe)
    yield Row("AddPartitionsToTxn", add_partitions("other"), needs=f"{write}, Write Topic:other", version=3)
    yield Row("AddPartitionsToTxn mixed", add_partitions(*MIXED), refused=f"{write}, {on_mixed('Write')}", version=3)
    yield Row("AddPartitionsToTxn as a broker", add_partitions("other"), needs="ClusterAction Cluster", oldest=4)
    yield Row("AddPartitionsToTxn as a broker", add_partitions("other"), refused=f"{write}, Write Topic:other")
    yield Row("Produce transactional", produce("other", records="txn", transactional_id="txn"), needs=f"{write}, Write Topic:other")
    yield Row("Produce transactional without an id", produce("other", records="txn"), refused=f"{write}, Write Topic:other")
    yield Row("AddOffsetsToTxn", producer() | {"group_id": "group"}, needs=f"{write}, Read Group:group")
    yield Row("TxnOffsetCommit", producer() | commit("topic"), needs=f"{write}, Read Group:group, Read Topic:topic")
    for version, by in (5, "name"), (None, "id"):
        rights = f"{write}, Read Group:group, {on_mixed('Read')}"
        yield Row(f"TxnOffsetCommit mixed by {by}", producer() | commit(*MIXED), given=rights, version=version)
    yield Row("EndTxn", producer() | {"committed": True}, needs=write)
    markers = {"markers": [{"producer_id": 7777, "topics": topics(["other"], partition_indexes=[0])}]}
    yield Row("WriteTxnMarkers", markers, needs="ClusterAction Cluster")
    yield Row("WriteTxnMarkers as an operator", markers, given="Alter Cluster")


def acl_semantics() -> Iterator[Row]:
    """The rules of StandardAuthorizer. Metadata shows them as authorized operations."""
    body = {"topics": topics(["topic", "secret"]), "allow_auto_topic_creation": False, "include_topic_authorized_operations": True}
    for operation in "Read", "Write", "Create", "Delete", "Alter", "Describe", "DescribeConfigs", "All":
        yield Row("Metadata implied", body, given=f"{operation} Topic:topic")
    for rights in (
        "Describe Topic:topic, AlterConfigs Topic:topic",
        "Read Topic:*",
        "Read Topic:top*",
        "Read Topic:topic*",
        "Read Topic:topics*",
        "Read Topic:top",
        "Read Topic:TOPIC",
        "Read Topic:**",
        "Read Group:topic",
        "All Cluster",
        "All Topic:*, Deny Read Topic:topic",
        "All Topic:*, Deny Describe Topic:topic",
        "All Topic:*, Deny AlterConfigs Topic:topic",
        "All Topic:*, Deny All Topic:sec*",
        "All Topic:topic, Deny Write Topic:*",
        "Read Topic:topic, Deny Read Topic:topic",
        "Read Topic:topic from 127.0.0.1",
        "Read Topic:topic from 127.0.0.2",
        "Read Topic:topic from localhost",
        "Read Topic:topic from 127.0.0.0/8",
        "Read Topic:topic from 127.0.0.2/31",
        "All Topic:topic, Deny Read Topic:topic from 127.0.0.1, Deny Write Topic:topic from 127.0.0.2",
        "All Topic:topic, Deny Read Topic:topic from 127.0.0.0/24",
    ):
        yield Row("Metadata patterns", body, given=rights)
    yield Row("Produce denied", produce("topic"), refused="All Topic:topic, Deny Write Topic:top*")
    yield Row("Produce with Describe denied", produce("topic"), given="Write Topic:topic, Deny Describe Topic:topic")
    yield Row("Produce as a super user that an ACL denies", produce("topic"))
