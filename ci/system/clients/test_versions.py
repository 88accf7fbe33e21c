"""Every served API at its oldest and its newest version, beside Apache Kafka.

The same requests go to both brokers. The responses must be equal in all fields but those that name a broker, an id or a time.
"""

import base64
import json
import pathlib
import subprocess
from typing import Any

import pytest

from support import wire
from support.apis import KEYS, OWN_KEYS
from support.kafka import SHORT, classpath
from support.kafka.broker import Broker
from support.node import eventually

pytestmark = pytest.mark.long

VERSION = "4.4.0"

# Fields whose values are a broker's own.
OWN = {
    "port",
    "clusterId",
    "topicId",
    "memberId",
    "leader",
    "producerId",
    "errorMessage",
    "logDir",
    "totalBytes",
    "usableBytes",
    "partitionSize",
    "transactionStartTimeMs",
    "lastTimestamp",
    "documentation",
    "apiKeys",
    "supportedFeatures",
    "finalizedFeatures",
    "finalizedFeaturesEpoch",
    "sessionId",
}

# Kafka's errors are fatal to librdkafka, so Highwater responds UNKNOWN_MEMBER_ID, after which a client joins again.
MUST_REJOIN = {
    "ConsumerGroupHeartbeat of no group",
    "ConsumerGroupHeartbeat without a subscription",
    "ShareGroupHeartbeat without a subscription",
    "StreamsGroupHeartbeat of no group",
}


def encoded(data):
    return base64.b64encode(data).decode()


def masked(value):
    if isinstance(value, dict):
        return {key: masked(inner) for key, inner in value.items() if key not in OWN}
    return sorted((masked(inner) for inner in value), key=json.dumps) if isinstance(value, list) else value


def codes(value):
    if isinstance(value, dict):
        return [code for key, inner in value.items() for code in ([inner] if key.lower().endswith("errorcode") else codes(inner))]
    return [code for inner in value for code in codes(inner)] if isinstance(value, list) else []


class Session:
    """Calls one broker, and keeps its responses by label."""

    def __init__(self, sender, broker, versions):
        self.sender, self.port, self.versions, self.responses = sender, broker.port, versions, {}
        self.broker = "Kafka" if isinstance(broker, Broker) else "Highwater"

    def send(self, api, version, body):
        self.sender.stdin.write(json.dumps({"port": self.port, "key": KEYS[api], "version": version, "body": body}) + "\n")
        self.sender.stdin.flush()
        return json.loads(self.sender.stdout.readline())

    def __call__(self, label, until=lambda response: not {6, 14, 15, 16, 51} & set(codes(response)), only=None, **body):
        """Sends a request again while the response has a retriable error. `only` selects the part to compare."""
        api, seen = label.split()[0], []

        def is_done():
            seen.append(self.send(api, self.versions[api], body))
            return until(seen[-1])

        try:
            eventually(label, is_done)
        except AssertionError as error:
            raise AssertionError(f"{error} from {self.broker}, which responded first {seen[0]} and last {seen[-1]}") from None
        response = seen[-1]
        self.responses[label] = masked(only(response) if only else response)
        return response


def succeeds(response):
    return not any(codes(response))


def topics_and_records(call, name):
    call("ApiVersions", client_software_name="a", client_software_version="1")
    topic = {"name": name, "num_partitions": 1, "replication_factor": 1}
    call("CreateTopics", topics=[topic], timeout_ms=10_000, only=codes)
    call("CreateTopics again", topics=[topic, topic | {"name": "no/name"}], timeout_ms=10_000)
    topic_id = eventually(
        "the topic is known", lambda: succeeds(found := call.send("Metadata", 12, {"topics": [{"name": name}]})) and found
    )["topics"][0]["topicId"]
    named = {"name": name, "topic_id": topic_id}
    call("Metadata", topics=[{"name": name}, {"name": "unknown"}], include_topic_authorized_operations=True)
    for label, index in ("Produce", 0), ("Produce again", 0), ("Produce unknown", 9):
        call(
            label,
            acks=-1,
            timeout_ms=5_000,
            topic_data=[named | {"partition_data": [{"index": index, "records": encoded(wire.batch(b"x"))}]}],
        )
    for label, partition, offset in ("Fetch", 0, 0), ("Fetch beyond", 0, 9), ("Fetch unknown", 9, 0):
        rows = [{"partition": partition, "fetch_offset": offset, "partition_max_bytes": 1000}]
        # Highwater adds the log's real offsets to OFFSET_OUT_OF_RANGE, because its followers use them. Kafka sends -1.
        call(
            label,
            max_bytes=1000,
            isolation_level=1,
            topics=[{"topic": name, "topic_id": topic_id, "partitions": rows}],
            only=codes if offset else None,
        )
    for timestamp in -2, -1, 0, 2_000_000_000_000:
        call(f"ListOffsets {timestamp}", replica_id=-1, topics=[{"name": name, "partitions": [{"timestamp": timestamp}]}])
    call("OffsetForLeaderEpoch", topics=[{"topic": name, "partitions": [{"leader_epoch": 0}]}])
    call("DeleteRecords", topics=[{"name": name, "partitions": [{"offset": 1}]}], timeout_ms=5_000)
    call("DescribeTopicPartitions", topics=[{"name": name}])
    call("DescribeTopicPartitions cursor", topics=[{"name": name}], cursor={"topic_name": "other"})
    call("DescribeLogDirs", topics=[{"topic": name, "partitions": [0]}])
    call("AlterReplicaLogDirs", dirs=[{"path": "/nowhere", "topics": [{"name": name, "partitions": [0]}]}])
    return named


def groups(call, name, named):
    call("FindCoordinator", key=name, coordinator_keys=[name])
    join = {
        "group_id": name,
        "session_timeout_ms": 30_000,
        "rebalance_timeout_ms": 30_000,
        "protocol_type": "test",
        "protocols": [{"name": "p"}],
    }
    joined = call("JoinGroup", **join)
    if joined["errorCode"]:
        joined = call("JoinGroup with an id", **join, member_id=joined["memberId"])
    member = {"group_id": name, "member_id": joined["memberId"]}
    call(
        "SyncGroup",
        **member,
        generation_id=1,
        protocol_type="test",
        protocol_name="p",
        assignments=[{"member_id": joined["memberId"], "assignment": encoded(b"a")}],
    )
    call("Heartbeat", **member, generation_id=1)
    call("Heartbeat stale", **member, generation_id=7)
    rows = [{"committed_offset": 1, "committed_metadata": "m", "committed_leader_epoch": 0}, {"partition_index": 9}]
    call("OffsetCommit", **member, generation_id_or_member_epoch=1, topics=[named | {"partitions": rows}])
    asked = {"partition_indexes": [0, 1]}
    call("OffsetFetch", group_id=name, topics=[asked | {"name": name}], groups=[{"group_id": name, "topics": [asked | named]}])
    call("DescribeGroups", groups=[name, "unknown"], include_authorized_operations=True)
    call("ListGroups")
    call("DeleteGroups with a member", groups_names=[name])
    call("LeaveGroup", **member, members=[{"member_id": joined["memberId"]}])
    call("OffsetDelete", group_id=name, topics=[{"name": name, "partitions": [{"partition_index": 0}]}])
    call("DeleteGroups", groups_names=[name, "unknown"])


def consumer_groups(call, name, named):
    """Kafka's epochs start higher, and it assigns after the join. So only what does not depend on that is compared."""
    group = {"group_id": "consumers"}
    join = group | {"member_id": "a", "rebalance_timeout_ms": 30_000, "subscribed_topic_names": [name], "topic_partitions": []}

    def without_epochs(value):
        if isinstance(value, dict):
            return {key: without_epochs(inner) for key, inner in value.items() if not key.endswith("Epoch")}
        return [without_epochs(inner) for inner in value] if isinstance(value, list) else value

    def has_partitions(response):
        return (response["assignment"] or {}).get("topicPartitions")

    call("ConsumerGroupHeartbeat of no group", **group, member_id="a", member_epoch=1, only=codes)
    call("ConsumerGroupHeartbeat without a subscription", **group, member_id="a", only=codes)
    call("ConsumerGroupHeartbeat with an unknown assignor", **join, server_assignor="unknown")
    epoch = call("ConsumerGroupHeartbeat", **join, instance_id="i", until=has_partitions, only=without_epochs)["memberEpoch"]
    member = group | {"member_id": "a"}
    call("ConsumerGroupHeartbeat without news", **member, member_epoch=epoch, only=without_epochs)
    call("ConsumerGroupHeartbeat fenced", **member, member_epoch=epoch + 1)
    call("ConsumerGroupHeartbeat of no member", **group, member_id="b", member_epoch=epoch)
    call("ConsumerGroupHeartbeat with a used instance id", **join | {"member_id": "b"}, instance_id="i")
    call("ConsumerGroupHeartbeat of another process", **group, member_id="b", member_epoch=epoch, instance_id="i")
    call("ConsumerGroupDescribe", group_ids=["consumers", "unknown"], include_authorized_operations=True, only=without_epochs)
    call("DescribeGroups of consumers", groups=["consumers"])
    call("ListGroups of consumers")
    topics = [named | {"partitions": [{"committed_offset": 1}]}]
    given = call("InitProducerId of consumers", transactional_id="consumers", transaction_timeout_ms=60_000)
    me = {"transactional_id": "consumers", "producer_id": given["producerId"], "producer_epoch": given["producerEpoch"]}
    call("AddOffsetsToTxn of consumers", **me, **group)
    for label, used in ("current", epoch), ("older", epoch - 1), ("newer", epoch + 1):
        call(f"OffsetCommit {label} epoch", **member, generation_id_or_member_epoch=used, topics=topics)
        call(f"TxnOffsetCommit {label} epoch", **me, **member, generation_id_or_member_epoch=used, topics=topics)
        call(f"OffsetFetch {label} epoch", **group, groups=[member | {"member_epoch": used, "topics": []}])
    call("EndTxn of consumers", **me, committed=False)
    call("OffsetDelete of consumers", **group, topics=[{"name": name, "partitions": [{"partition_index": 0}]}])
    call("DeleteGroups of consumers", groups_names=["consumers"])
    call("ConsumerGroupHeartbeat pauses", **member, member_epoch=-2, instance_id="i")
    call("ConsumerGroupHeartbeat leaves", **member, member_epoch=-1)


def transactions(call, name, named):
    eventually("a coordinator", lambda: succeeds(call.send("FindCoordinator", 3, {"key": name, "key_type": 1})))
    call("InitProducerId idempotent", transactional_id=None)
    given = call("InitProducerId", transactional_id=name, transaction_timeout_ms=60_000)
    me = {"transactional_id": name, "producer_id": given["producerId"], "producer_epoch": given["producerEpoch"]}
    add = me | {"topics": [{"name": name, "partitions": [0]}]}
    call("AddPartitionsToTxn", transactions=[add], **{f"v3_and_below_{key}": value for key, value in add.items()})
    call("AddOffsetsToTxn", **me, group_id=name)
    call("TxnOffsetCommit", **me, group_id=name, topics=[named | {"partitions": [{"committed_offset": 2}]}])
    call("DescribeTransactions", transactional_ids=[name, "unknown"])
    call("ListTransactions", state_filters=["Ongoing", "NoSuchState"])
    call("EndTxn", **me, committed=True)
    eventually("the commit", lambda: "CompleteCommit" in json.dumps(call.send("DescribeTransactions", 0, {"transactional_ids": [name]})))
    call("DescribeProducers", topics=[{"name": name, "partition_indexes": [0, 9]}])
    call("WriteTxnMarkers", markers=[{"producer_id": 77, "topics": [{"name": name, "partition_indexes": [0, 9]}]}])


def share_groups(call, name, named):
    """Kafka assigns after the join, and stores its start offset late. So only what does not depend on that is compared."""
    group, topic = {"group_id": "sharers"}, {"topic_name": name}
    member = group | {"member_id": "AAAAAAAAAAAAAAAAAAAAAQ"}

    def without_epochs(value):
        if isinstance(value, dict):
            return {key: without_epochs(inner) for key, inner in value.items() if not key.endswith("Epoch") and key != "records"}
        return [without_epochs(inner) for inner in value] if isinstance(value, list) else value

    def rows(*acks):
        batches = [{"first_offset": offset, "last_offset": offset, "acknowledge_types": [kind]} for offset, kind in acks]
        return [{"topic_id": named["topic_id"], "partitions": [{"partition_index": 0, "acknowledgement_batches": batches}]}]

    def acquired(response):
        return [run for topic in response["responses"] for row in topic["partitions"] for run in row["acquiredRecords"]]

    # This is the log start offset. From an earlier one, Kafka's fetches often stay empty.
    offsets = [topic | {"partitions": [{"partition_index": 0, "start_offset": 1}]}]
    call("AlterShareGroupOffsets", **group, topics=offsets)
    call("ShareGroupHeartbeat without a subscription", **member, only=codes)
    call("ShareGroupHeartbeat of a consumer group", **member | {"group_id": "consumers"}, subscribed_topic_names=[name])
    has_partitions = {"until": lambda response: (response["assignment"] or {}).get("topicPartitions"), "only": without_epochs}
    epoch = call("ShareGroupHeartbeat", **member, subscribed_topic_names=[name], **has_partitions)["memberEpoch"]
    call("ShareGroupHeartbeat fenced", **member, member_epoch=epoch + 1)
    call("ShareGroupHeartbeat of no member", **group, member_id="b", member_epoch=epoch)
    call("ShareGroupDescribe", group_ids=["sharers", "consumers", "unknown"], include_authorized_operations=True, only=without_epochs)
    call("AlterShareGroupOffsets with a member", **group, topics=offsets)
    call("OffsetCommit of sharers", **group, generation_id_or_member_epoch=-1, topics=[named | {"partitions": [{"committed_offset": 1}]}])
    # One request must suffice, because a second would open the session again.
    limits = {"max_wait_ms": 8_000, "max_bytes": 1 << 20, "max_records": 1, "batch_size": 1}
    call("ShareFetch without a session", **member, **limits, share_session_epoch=1)
    call("ShareFetch", **member, **limits, topics=rows(), until=acquired, only=acquired)
    call("ShareAcknowledge with epoch 0", **member, topics=rows((0, 1)))
    call("ShareAcknowledge closes", **member, share_session_epoch=-1, topics=rows((0, 1)), only=lambda response: len(response["responses"]))
    call("DescribeShareGroupOffsets unknown", groups=[{"group_id": "unknown", "topics": [topic | {"partitions": [0]}]}], only=codes)
    call("DeleteShareGroupOffsets with a member", **group, topics=[topic])
    call("ShareGroupHeartbeat leaves", **member, member_epoch=-1)
    call("DeleteShareGroupOffsets", **group, topics=[topic, {"topic_name": "unknown"}])
    call("DeleteGroups of sharers", groups_names=["sharers"])


def streams_groups(call: Session, name: str, named: dict[str, str]) -> None:
    """Epochs, status texts and the moment of the assignment differ. So error codes are compared, and the group once it is stable."""
    member = {"group_id": "streams", "member_id": "a"}
    owns_nothing: dict[str, Any] = {"active_tasks": [], "standby_tasks": [], "warmup_tasks": []}

    def join(source: str = name, partitions: int = 0, **fields: str) -> dict[str, Any]:
        changelog = {"name": "changelog", "partitions": partitions}
        topology = {"subtopologies": [{"subtopology_id": "0", "source_topics": [source], "state_changelog_topics": [changelog]}]}
        return member | owns_nothing | {"process_id": "p", "rebalance_timeout_ms": 30_000, "topology": topology} | fields

    def without_epochs(value: Any) -> Any:
        if isinstance(value, dict):
            return {key: without_epochs(inner) for key, inner in value.items() if not key.endswith("Epoch")}
        return [without_epochs(inner) for inner in value] if isinstance(value, list) else value

    call("StreamsGroupHeartbeat of no group", **member, member_epoch=1, only=codes)
    call("StreamsGroupHeartbeat without a topology", **member, **owns_nothing, rebalance_timeout_ms=1, only=codes)
    call("StreamsGroupHeartbeat with an internal source", **join("__consumer_offsets"), only=codes)
    call("StreamsGroupHeartbeat with a fixed changelog", **join(partitions=1), only=codes)
    call("StreamsGroupHeartbeat of a consumer group", **join(group_id="consumers"), only=codes)
    epoch = call("StreamsGroupHeartbeat joins", **join(instance_id="i"), only=codes)["memberEpoch"]

    def has_tasks() -> bool:
        nonlocal epoch
        # Both brokers send the endpoints for an endpoint epoch that is not their own.
        response = call("StreamsGroupHeartbeat", **member, member_epoch=epoch, endpoint_information_epoch=-1, only=without_epochs)
        epoch = response["memberEpoch"]
        return bool(response["activeTasks"])

    eventually("an active task", has_tasks)
    call("StreamsGroupHeartbeat fenced", **member, member_epoch=epoch + 1, only=codes)
    call("StreamsGroupHeartbeat of no member", **member | {"member_id": "b"}, member_epoch=epoch, only=codes)
    call("StreamsGroupHeartbeat with another topology", **join("other", member_id="b"), only=codes)
    call("StreamsGroupHeartbeat with a used instance id", **join(member_id="b", instance_id="i"), only=codes)
    call("StreamsGroupDescribe", group_ids=["streams", "consumers", "unknown"], include_authorized_operations=True, only=without_epochs)
    call("DescribeGroups of streams", groups=["streams"])
    call("ListGroups of streams")
    topics = [named | {"partitions": [{"committed_offset": 1}]}]
    given = call("InitProducerId of streams", transactional_id="streams", transaction_timeout_ms=60_000)
    me = {"transactional_id": "streams", "producer_id": given["producerId"], "producer_epoch": given["producerEpoch"]}
    call("AddOffsetsToTxn of streams", **me, group_id="streams")
    for label, used in ("current", epoch), ("older", epoch - 1), ("newer", epoch + 1):
        call(f"OffsetCommit of streams, {label} epoch", **member, generation_id_or_member_epoch=used, topics=topics)
        call(f"TxnOffsetCommit of streams, {label} epoch", **me, **member, generation_id_or_member_epoch=used, topics=topics)
        call(f"OffsetFetch of streams, {label} epoch", group_id="streams", groups=[member | {"member_epoch": used, "topics": []}])
    call("EndTxn of streams", **me, committed=False)
    call("OffsetDelete of streams", group_id="streams", topics=[{"name": name, "partitions": [{"partition_index": 0}]}])
    call("DeleteGroups of streams", groups_names=["streams"])
    call("StreamsGroupHeartbeat pauses", **member, member_epoch=-2, instance_id="i", only=codes)
    call("StreamsGroupHeartbeat leaves", **member, member_epoch=-1, only=codes)


def administration(call, name):
    resource = {"resource_type": 2, "resource_name": name}
    for api, value in ("AlterConfigs", "100000000"), ("IncrementalAlterConfigs", "200000000"):
        call(api, resources=[resource | {"configs": [{"name": "retention.ms", "value": value}]}])
        call(f"{api} invalid", resources=[resource | {"configs": [{"name": "retention.ms", "value": "x"}]}])
    call("DescribeConfigs synonyms", resources=[resource | {"configuration_keys": ["cleanup.policy"]}], include_synonyms=True)
    # Without synonyms: Highwater also lists the default of log.retention.hours, and Kafka does not.
    call(
        "DescribeConfigs",
        resources=[resource | {"configuration_keys": ["retention.ms", "cleanup.policy"]}],
        until=lambda response: "200000000" in json.dumps(response),
    )
    call("ListConfigResources", resource_types=[4])
    call("CreatePartitions", topics=[{"name": name, "count": 2, "assignments": None}], timeout_ms=5_000)
    call("ElectLeaders", topic_partitions=[{"topic": name, "partitions": [0]}])
    call("AlterPartitionReassignments", topics=[{"name": name, "partitions": [{"partition_index": 0, "replicas": None}]}])
    call("ListPartitionReassignments")
    acl = {"resource_type": 2, "resource_name": name, "principal": "User:a", "host": "*", "operation": 3, "permission_type": 3}
    call("CreateAcls", creations=[acl])
    acl_filter = {"resource_type_filter": 1, "pattern_type_filter": 1, "operation": 1, "permission_type": 1}
    call("DescribeAcls", **acl_filter)
    call("DeleteAcls", filters=[acl_filter])
    quota = {"entity": [{"entity_type": "user", "entity_name": "a"}], "ops": [{"key": "producer_byte_rate", "remove": True}]}
    call("AlterClientQuotas", entries=[quota], only=codes)
    call("DescribeClientQuotas", only=codes)
    call("AlterUserScramCredentials", deletions=[{"name": "a", "mechanism": 1}], only=codes)
    call("DescribeUserScramCredentials", users=[{"name": "a"}], only=codes)
    call("CreateDelegationToken")
    call("RenewDelegationToken")
    call("ExpireDelegationToken")
    call("DescribeDelegationToken")
    call("SaslHandshake", mechanism="PLAIN", only=codes)
    call("SaslAuthenticate", only=codes)
    call("DescribeCluster", include_cluster_authorized_operations=True)
    call("DescribeQuorum", topics=[{"topic_name": "__cluster_metadata", "partitions": [{"partition_index": 0}]}], only=codes)
    # Highwater also fills in the results of version 0, as Kafka 3 did.
    call(
        "UpdateFeatures",
        feature_updates=[{"feature": "no.such.feature", "max_version_level": 1}],
        only=lambda response: response["errorCode"],
    )
    call("UnregisterBroker", broker_id=77)
    call("AddRaftVoter of another cluster", cluster_id="other", voter_id=77, timeout_ms=5_000, only=codes)
    call("RemoveRaftVoter of another cluster", cluster_id="other", voter_id=77, only=codes)
    call("DeleteTopics", topic_names=[name, "unknown"], topics=[{"name": name}, {"name": "unknown"}], timeout_ms=5_000)


@pytest.fixture(scope="module")
def sender():
    command = ["java", *SHORT, "-cp", classpath(VERSION), pathlib.Path(__file__).parent / "versions" / "Send.java"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        yield process


@pytest.mark.parametrize("end", ["minVersion", "maxVersion"])
def test_responses_equal_kafkas(sender, nodes, tmp_path, end):
    settings = {
        "auto_create_topics_enable": "false",
        "group_initial_rebalance_delay_ms": 0,
        "group_consumer_heartbeat_interval_ms": 5_000,
        "transaction_state_log_num_partitions": 1,
        "offsets_topic_num_partitions": 1,
    }
    # The records have old timestamps, so Kafka's first retention check would delete them.
    node, kafka = nodes(**settings), Broker(VERSION, tmp_path / "kafka", log_initial_task_delay_ms=3_600_000, **settings)
    served = {api["apiKey"]: api[end] for api in Session(sender, node, {}).send("ApiVersions", 0, {})["apiKeys"]}
    assert set(served) == {*KEYS.values(), *OWN_KEYS.values()}
    # Both brokers announce Produce from version 0 for the sake of librdkafka, and serve it from version 3.
    versions = {api: served[key] for api, key in KEYS.items()} | {"Produce": max(served[0], 3)}
    try:
        sessions = [Session(sender, broker, versions) for broker in (node, kafka.start())]
        for call in sessions:
            named = topics_and_records(call, "t")
            groups(call, "t", named)
            transactions(call, "t", named)
            consumer_groups(call, "t", named)
            share_groups(call, "t", named)
            streams_groups(call, "t", named)
            administration(call, "t")
    finally:
        kafka.close()
    ours, theirs = (session.responses for session in sessions)
    assert {label.split()[0] for label in ours} == set(KEYS)
    for label in MUST_REJOIN:
        assert ours[label] == [25] and theirs.pop(label) in ([42], [69]), label
    different = [
        f"{label}\n  Highwater: {ours.get(label)}\n  Kafka:     {theirs[label]}" for label in theirs if ours.get(label) != theirs[label]
    ]
    assert not different, "\n".join(different)
