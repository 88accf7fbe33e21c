"""Every API as an anonymous user, a user without rights and a user with exactly the needed rights.

`authorization/kafka.txt` holds Apache Kafka's outcomes. To record them again: UPDATE=1 ci/lane clients -m long -k test_authorization
"""

import contextlib
import difflib
import hashlib
import itertools
import json
import os
import pathlib
import struct

import pytest

from support import secured_node, wire
from support.apis import OWN_KEYS
from support.node import eventually
from support.protocol import api, error_codes
from support.secured_node import RETRIABLE, acl, await_metadata, create_topics, scram_credential, succeed
from system.security.authorization import admin, data, security, share, streams
from system.security.authorization.row import summary

RECORDED = pathlib.Path(__file__).parent / "authorization" / "kafka.txt"
# A row sees the effects of the earlier rows.
ROWS = [
    *data.acl_semantics(),
    *data.records(),
    *data.groups(),
    *data.consumer_groups(),
    *data.transactions(),
    *share.share_groups(),
    *admin.metadata(),
    *admin.topic_changes(),
    *admin.configs(),
    *admin.cluster(),
    *security.acls(),
    *security.quotas(),
    *security.credentials(),
    *security.delegation_tokens(),
    *streams.rows(),
]
TOPICS = ["topic", "secret", "other", "public", "barrier", "old", "old-2", "old-3", "old-4"]
GROUPS = ["group", "secret-group", "old-group"]
TRANSACTIONS = ["txn", "secret-txn"]


def without_each(row):
    """Returns the rights that remain without each needed right, if a row needs several."""
    needs = row.rights if row.needs else ()
    return {right: tuple(other for other in needs if other != right) for right in needs if len(needs) > 1}


RIGHTS = dict.fromkeys(rights for row in ROWS for rights in (row.rights, *without_each(row).values()) if rights)
USERS = {rights: f"user{n}" for n, rights in enumerate(RIGHTS)} | {(): "nobody", None: "admin"}


def transactional_batch(producer_id, epoch):
    batch = bytearray(wire.batch(b"x"))
    struct.pack_into(">h", batch, 21, 0x10)
    struct.pack_into(">qhi", batch, 43, producer_id, epoch, 0)
    struct.pack_into(">I", batch, 17, wire.crc32c(batch[21:]))
    return bytes(batch)


class Run:
    """Creates the resources and ACLs on one broker, and sends the table to it."""

    def __init__(self, broker, connection):
        self.broker, self.admin, self.producers = broker, connection, {}
        self.topic_ids = create_topics(self.admin, *TOPICS)
        self.topic_ids |= {name: hashlib.sha256(name.encode()).digest()[:16] for name in ("missing", "secret-missing")}
        self.call("Produce", **data.produce("topic", "secret"))
        for key_type in 0, 1:
            self.call("FindCoordinator", key_type=key_type, coordinator_keys=["any"])
        for group in GROUPS:
            self.call("OffsetCommit", **data.commit("topic", "secret", group=group, offset=1))
        self.await_assignment("admin", "consumer-group", subscribed_topic_names=["topic"])
        join = {"group_id": "share-group", "member_id": "member", "subscribed_topic_names": ["topic"]}
        eventually("a share assignment", lambda: self.call("ShareGroupHeartbeat", **join)["assignment"]["topic_partitions"])
        for name in TRANSACTIONS:
            self.producers[name] = self.call("InitProducerId", transactional_id=name, transaction_timeout_ms=600_000)
            self.call("AddPartitionsToTxn", 3, **data.add_partitions("topic", "secret", transactional_id=name))
        self.call("AlterClientQuotas", entries=[security.quota(("user", "existing"))])
        self.call("AlterUserScramCredentials", upsertions=[scram_credential("existing")])
        others = [acl("*", "Describe Topic:public"), acl("admin", "Deny All Topic:topic"), acl("existing", "Read Topic:topic")]
        self.call("CreateAcls", creations=others + [acl(USERS[rights], right) for rights in RIGHTS for right in rights])
        await_metadata(self.admin)

    def call(self, name, version=None, /, **body):
        return succeed(self.admin, name, version, **self.resolve(body))

    def await_assignment(self, user, group, **subscription):
        """Joins a consumer group as `member`, and returns the ids of its topics. Kafka assigns them only after the join."""
        join = {"group_id": group, "member_id": "member", "rebalance_timeout_ms": 30_000, "topic_partitions": [], **subscription}
        with self.broker.connect(user) as connection:

            def topic_ids():
                assignment = succeed(connection, "ConsumerGroupHeartbeat", **join)["assignment"]
                return [topic["topic_id"] for topic in assignment["topic_partitions"]]

            return eventually("an assignment", topic_ids)

    def resolve(self, value, key=""):
        """Replaces the names that stand for ids and batches: see `Row`."""
        if isinstance(value, dict):
            return {key: self.resolve(inner, key) for key, inner in value.items()}
        if isinstance(value, list):
            return [self.resolve(item) for item in value]
        if not isinstance(value, str):
            return value
        if key == "topic_id":
            return self.topic_ids[value]
        if key == "records":
            return transactional_batch(self.producers[value]["producer_id"], self.producers[value]["producer_epoch"])
        field = key.removeprefix("v3_and_below_")
        return self.producers[value][field] if field in ("producer_id", "producer_epoch") else value

    def send(self, row, user, version=None, until_complete=False):
        version = row.versions[-1] if version is None else version
        retriable = RETRIABLE | ({3, 5} if until_complete else set())

        def attempt():
            with self.broker.connect(user) as connection:
                try:
                    response = connection.call(row.api, version, **self.resolve(row.body))
                except ConnectionError:
                    return "connection closed"
            # Kafka leaves a partition out of a share fetch's response until it has loaded the group's state.
            if until_complete and response.get("responses") == []:
                return None
            return not error_codes(response) & retriable and summary(response, {id: name for name, id in self.topic_ids.items()})

        return eventually(f"{row.label} as {user} has no retriable error", attempt)

    def snapshot(self):
        """Returns all state that a request could change."""
        await_metadata(self.admin)
        topics = self.call("Metadata", topics=None)["topics"]
        configs = data.topics(TOPICS, "resource_name", resource_type=admin.TOPIC, configuration_keys=None)
        configs.append({"resource_type": admin.BROKER, "resource_name": "", "configuration_keys": None})
        # The internal topics are included, so a write by a coordinator shows as well.
        names = [topic["name"] for topic in topics]
        state = {
            "topics": topics,
            "end offsets": self.call("ListOffsets", **data.list_offsets(*names)),
            "start offsets": self.call("ListOffsets", **data.list_offsets(*names, timestamp=-2)),
            "configs": self.call("DescribeConfigs", resources=configs),
            "groups": self.call("ListGroups"),
            "offsets": self.call("OffsetFetch", **data.offset_fetch(None, GROUPS)),
            "transactional ids": self.call("ListTransactions"),
            "transactions": self.call("DescribeTransactions", transactional_ids=TRANSACTIONS),
            "acls": self.call("DescribeAcls", **security.acl_filter(None)),
            "quotas": self.call("DescribeClientQuotas"),
            "users": self.call("DescribeUserScramCredentials", users=None),
        }
        return {key: ordered(value) for key, value in state.items()}

    def send_refused(self, row):
        """Returns the outcomes for the users whose requests must change nothing."""
        if row.rights is None:
            return []
        versions = row.versions if row.needs is not None else row.versions[-1:]
        lines = [f"anonymous: {self.send(row, None)}"]
        for outcome, equal in itertools.groupby(versions, lambda version: self.send(row, "nobody", version)):
            first, *others = equal
            lines.append(f"no rights, v{first}{f'-{others[-1]}' if others else ''}: {outcome}")
        lines += [f"without {right}: {self.send(row, USERS[rest])}" for right, rest in without_each(row).items()]
        return [*lines, f"only {row.refused}: {self.send(row, USERS[row.rights])}"] if row.refused else lines

    def send_allowed(self, row):
        if row.refused is not None or row.rights == ():
            return []
        outcome = self.send(row, USERS[row.rights], until_complete=row.is_repeated)
        if row.api.startswith(("Create", "Delete", "Alter", "IncrementalAlter")):
            await_metadata(self.admin)
        return [f"{'needs ' + row.needs if row.needs else 'with ' + row.given if row.given else 'super user'}: {outcome}"]

    def outcomes(self):
        """Returns the text of the outcomes, and the state before and after the refused requests."""
        before = self.snapshot()
        refused = [self.send_refused(row) for row in ROWS]
        after = self.snapshot()
        # Consecutive rows with the same request share a heading, and the outcomes that they have in common.
        lines = []
        titled = zip((f"{row.label} (v{row.versions[-1]})" for row in ROWS), ROWS, refused, strict=True)
        for title, rows in itertools.groupby(titled, lambda entry: entry[0]):
            lines += [title, *dict.fromkeys(f"  {line}" for _, row, first in rows for line in first + self.send_allowed(row))]
        return "".join(f"{line}\n" for line in lines), before, after


def ordered(value):
    if isinstance(value, dict):
        return {key: ordered(inner) for key, inner in value.items()}
    return sorted(map(ordered, value), key=lambda item: json.dumps(item, default=repr)) if isinstance(value, list) else value


@contextlib.contextmanager
def running(binary, directory):
    users = [user for user in USERS.values() if user != "admin"]
    with secured_node.start(binary, directory, users) as broker, broker.connect("admin") as connection:
        yield Run(broker, connection)


def assert_recorded(text):
    lines = list(difflib.unified_diff(RECORDED.read_text().splitlines(), text.splitlines(), "recorded", "actual", n=4, lineterm=""))
    if lines:
        pytest.fail("\n".join(lines), pytrace=False)


@pytest.fixture(scope="module")
def run(binary, tmp_path_factory):
    with running(binary, tmp_path_factory.mktemp("authorization")) as run:
        yield run


@pytest.fixture(scope="module")
def outcomes(run):
    return run.outcomes()


def test_the_table_has_every_api(run):
    # The table is compared with Kafka, so the core's tests check the rules of Highwater's own APIs.
    served = {row["api_key"] for row in run.call("ApiVersions", 0)["api_keys"]}
    assert {api(row.api).key for row in ROWS} == served - set(OWN_KEYS.values())


def test_outcomes_equal_kafkas(outcomes):
    assert_recorded(outcomes[0])


def test_a_pattern_matches_only_topics_that_the_member_may_describe(run, outcomes):
    run.call("CreateAcls", creations=[acl("nobody", "Read Group:pattern")])
    await_metadata(run.admin)
    assert run.await_assignment("nobody", "pattern", subscribed_topic_regex=".*") == [run.topic_ids["public"]]


def test_refused_requests_change_nothing(outcomes):
    _, before, after = outcomes
    assert after == before


@pytest.mark.long
def test_the_recorded_outcomes_are_kafkas(tmp_path):
    with running(None, tmp_path) as run:
        text, before, after = run.outcomes()
    if os.environ.get("UPDATE"):
        RECORDED.write_text(text)
    assert_recorded(text)
    assert after == before
