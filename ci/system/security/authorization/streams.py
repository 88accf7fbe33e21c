"""The rows for Streams groups. `topic` stands for a source topic that exists."""

from collections.abc import Iterator

from support.protocol import Message

from .row import Row


def join(*changelogs: str) -> Message:
    subtopology = {"subtopology_id": "0", "source_topics": ["topic"], "state_changelog_topics": [{"name": name} for name in changelogs]}
    member = {"group_id": "streams-group", "member_id": "member", "process_id": "process", "rebalance_timeout_ms": 30_000}
    return member | {"active_tasks": [], "standby_tasks": [], "warmup_tasks": [], "topology": {"subtopologies": [subtopology]}}


def rows() -> Iterator[Row]:
    """These rows come last, so that the group is in no listing. The member may not create its changelog topic."""
    topics = "Describe Topic:topic, Describe Topic:changelog"
    yield Row("StreamsGroupHeartbeat", join("changelog"), needs=f"Read Group:streams-group, {topics}")
    body = {"group_ids": ["streams-group", "group", "secret-group"], "include_authorized_operations": True}
    yield Row("StreamsGroupDescribe", body, given=f"Read Group:streams-group, Describe Group:group, {topics}")
    yield Row("StreamsGroupDescribe hidden topic", body, given="Describe Group:streams-group, Describe Topic:topic")
