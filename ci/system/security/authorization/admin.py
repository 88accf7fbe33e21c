"""Requests for topics, configs and the cluster. `data.py` names the resources that exist."""

from collections.abc import Iterator

from support.protocol import Message

from .data import MIXED, on_mixed, topics
from .row import Row

TOPIC, BROKER = 2, 4


def metadata() -> Iterator[Row]:
    describe = "Describe Topic:topic"
    existing = {"allow_auto_topic_creation": False}
    yield Row("ApiVersions", {"client_software_name": "a", "client_software_version": "1"}, needs="")
    yield Row("SaslHandshake", {"mechanism": "PLAIN"}, refused="")
    yield Row("SaslAuthenticate", {"auth_bytes": b"\0admin\0wrong"}, refused="")
    yield Row("Metadata", {"topics": topics(["topic"])}, needs=describe)
    yield Row("Metadata mixed by name", existing | {"topics": topics(MIXED)}, given=on_mixed("Describe"))
    yield Row("Metadata mixed by id", existing | {"topics": topics(MIXED, "topic_id", name=None)}, given=on_mixed("Describe"))
    yield Row("Metadata all topics", {"topics": None, "include_topic_authorized_operations": True}, given=describe)
    yield Row("Metadata all topics", {"topics": []}, given=describe, version=0)
    yield Row("Metadata auto-creation", {"topics": topics(["auto"])}, refused="Write Topic:auto")
    yield Row("Metadata auto-creation", {"topics": topics(["auto"])}, refused="Create Topic:auto, Create Cluster")
    yield Row("Metadata invalid name", {"topics": topics(["no/name"])}, refused="Describe Topic:*")
    for name, version in ("Metadata", 10), ("DescribeCluster", None):
        for rights in "Describe Cluster", "Alter Cluster", "Create Cluster", "All Cluster":
            yield Row(f"{name} cluster operations", {"include_cluster_authorized_operations": True}, given=rights, version=version)
    yield Row("DescribeCluster", {}, needs="")
    yield Row("DescribeTopicPartitions", {"topics": topics(["topic"])}, needs=describe)
    yield Row("DescribeTopicPartitions mixed", {"topics": topics(MIXED)}, given=on_mixed("Read"))
    yield Row("DescribeTopicPartitions all topics", {}, given=describe)
    for name, rights in ("auto", "Create Topic:auto"), ("auto-2", "Create Cluster"):
        yield Row("Metadata auto-creation", {"topics": topics([name])}, given=f"Describe Topic:{name}, {rights}", is_repeated=True)


def create(*names: str, **fields: object) -> Message:
    return {"topics": topics([*names], num_partitions=1, replication_factor=1), **fields}


def delete(*names: str, key: str = "name") -> Message:
    return {"topics": topics([*names], key), "topic_names": names, "timeout_ms": 10_000}


def topic_changes() -> Iterator[Row]:
    yield Row("CreateTopics without DescribeConfigs", create("new"), needs="Create Topic:new")
    yield Row("CreateTopics", create("new-2"), given="Create Topic:new-2, DescribeConfigs Topic:new-2")
    yield Row("CreateTopics with a cluster right", create("new-3"), needs="Create Cluster")
    yield Row("CreateTopics with a cluster right", create("new-4"), given="Create Cluster, Deny Create Topic:new-4")
    yield Row(
        "CreateTopics mixed", create("topic", "new-5", "secret", "secret-missing", "no/name"), given="Create Topic:new*, Create Topic:topic"
    )
    yield Row("CreateTopics twice", create("new", "new"), refused="Describe Topic:new")
    yield Row("CreateTopics validation", create("new", validate_only=True), refused="Describe Topic:new")
    counts = topics(MIXED, count=2, assignments=None)
    yield Row("CreatePartitions", {"topics": [counts[0] | {"name": "other"}], "timeout_ms": 10_000}, needs="Alter Topic:other")
    yield Row("CreatePartitions mixed", {"topics": counts, "timeout_ms": 10_000, "validate_only": True}, given=on_mixed("Alter"))
    yield Row("DeleteTopics", delete("old"), needs="Delete Topic:old")
    yield Row("DeleteTopics by id", delete("old-2", key="topic_id"), needs="Delete Topic:old-2", oldest=6)
    yield Row("DeleteTopics with a cluster right", delete("old-3"), needs="Delete Cluster")
    for by, key in ("name", "name"), ("id", "topic_id"):
        yield Row(f"DeleteTopics mixed by {by}", delete(*MIXED, key=key), refused=on_mixed("Describe"))
    yield Row("DeleteTopics mixed", delete("old-4", *MIXED[1:]), given="Delete Topic:old-4, Delete Topic:missing")


def configs() -> Iterator[Row]:
    def resources(resource_type: int, names: list[str], **fields: object) -> Message:
        return {"resources": topics(names, "resource_name", resource_type=resource_type, **fields)}

    yield Row("DescribeConfigs", resources(TOPIC, ["topic"], configuration_keys=None), needs="DescribeConfigs Topic:topic")
    yield Row("DescribeConfigs mixed", resources(TOPIC, MIXED, configuration_keys=None), given=on_mixed("AlterConfigs"))
    yield Row("DescribeConfigs broker", resources(BROKER, ["1"], configuration_keys=None), needs="DescribeConfigs Cluster")
    yield Row("DescribeConfigs with a cluster right", resources(TOPIC, ["topic"], configuration_keys=None), refused="All Cluster")
    yield Row("ListConfigResources", {"resource_types": [BROKER]}, needs="DescribeConfigs Cluster")
    for name in "AlterConfigs", "IncrementalAlterConfigs":
        change, invalid = ([{"name": "retention.ms", "value": value}] for value in ("-1", "x"))
        yield Row(name, resources(TOPIC, ["topic"], configs=change), needs="AlterConfigs Topic:topic")
        yield Row(f"{name} mixed", resources(TOPIC, MIXED, configs=change), given=on_mixed("AlterConfigs"))
        yield Row(f"{name} invalid", resources(TOPIC, ["topic"], configs=invalid), refused="Alter Topic:topic")
        default = resources(BROKER, [""], configs=[{"name": "min.insync.replicas", "value": "1"}])
        yield Row(f"{name} broker", default, needs="AlterConfigs Cluster")


def cluster() -> Iterator[Row]:
    alter, describe = "Alter Cluster", "Describe Cluster"
    yield Row("DescribeLogDirs", {"topics": topics(["topic"], "topic", partitions=[0])}, needs=describe)
    yield Row("AlterReplicaLogDirs", {"dirs": [{"path": "/nowhere", "topics": topics(["topic"], partitions=[0])}]}, needs=alter)
    yield Row("ElectLeaders", {"topic_partitions": topics(["topic"], "topic", partitions=[0])}, needs=alter)
    yield Row("AlterPartitionReassignments", {"topics": topics(["topic"], partitions=[{}])}, needs=alter)
    yield Row("ListPartitionReassignments", {}, needs=describe)
    yield Row("DescribeQuorum", {"topics": [{"topic_name": "__cluster_metadata", "partitions": [{}]}]}, needs=describe)
    yield Row("UpdateFeatures", {"feature_updates": [{"feature": "no.such.feature", "max_version_level": 1}]}, needs=alter)
    yield Row("UnregisterBroker", {"broker_id": 77}, needs=alter)
    yield Row("AddRaftVoter", {"cluster_id": "other", "voter_id": 77, "timeout_ms": 5_000}, needs=alter)
    yield Row("RemoveRaftVoter", {"cluster_id": "other", "voter_id": 77}, needs=alter)
