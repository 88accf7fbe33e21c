//! Commits, fetches, deletion and expiry of a consumer group's offsets.

use highwater_core::wire::generated::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use highwater_core::wire::generated::offset_delete_request::{
    OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use highwater_core::wire::generated::offset_fetch_request::OffsetFetchRequestGroup;
use highwater_core::wire::generated::{
    OffsetCommitRequest, OffsetDeleteRequest, OffsetFetchRequest,
};

use super::*;

const DAY: u64 = 86_400;

pub(super) fn commit(alone: &mut Alone, by: (&str, i32), partition: (&str, i32)) -> ErrorCode {
    commit_as(alone, 9, by, partition)
}

fn commit_as(
    alone: &mut Alone,
    version: i16,
    by: (&str, i32),
    partition: (&str, i32),
) -> ErrorCode {
    let topic = OffsetCommitRequestTopic {
        name: partition.0.into(),
        partitions: vec![OffsetCommitRequestPartition {
            partition_index: partition.1,
            ..OffsetCommitRequestPartition::default()
        }],
        ..OffsetCommitRequestTopic::default()
    };
    let request = OffsetCommitRequest {
        group_id: GROUP,
        member_id: by.0.into(),
        generation_id_or_member_epoch: by.1,
        topics: vec![topic],
        ..OffsetCommitRequest::default()
    };
    code(call!(alone, OffsetCommit, version, request).topics[0].partitions[0].error_code)
}

/// Returns the topics that have offsets.
pub(super) fn fetch(
    alone: &mut Alone,
    member: Option<&str>,
    epoch: i32,
) -> Result<Vec<Str>, ErrorCode> {
    let request = OffsetFetchRequest {
        groups: vec![OffsetFetchRequestGroup {
            group_id: GROUP,
            member_id: member.map(Str::from),
            member_epoch: epoch,
            topics: None,
        }],
        ..OffsetFetchRequest::default()
    };
    let group = call!(alone, OffsetFetch, 9, request).groups.remove(0);
    match code(group.error_code) {
        ErrorCode::None => Ok(group.topics.into_iter().map(|topic| topic.name).collect()),
        code => Err(code),
    }
}

/// KIP-1251.
#[test]
fn an_older_epoch_commits_only_what_the_member_has_owned_since() {
    let alone = &mut coordinator();
    let (mut a, b) = pair(alone, Member::new("a"));
    assert_eq!(commit(alone, ("a", 1), (TOPIC, 0)), ErrorCode::None);
    assert_eq!(
        commit(alone, ("a", 1), (TOPIC, 3)),
        ErrorCode::StaleMemberEpoch
    );
    assert_eq!(
        commit(alone, ("a", 3), (TOPIC, 0)),
        ErrorCode::StaleMemberEpoch
    );
    b.leave(alone, -1);
    alone.pass(Duration::from_millis(100));
    assert_eq!((a.beat(alone), a.epoch()), (vec![0, 1, 2, 3], 3));
    reload(alone);
    assert_eq!(commit(alone, ("a", 1), (TOPIC, 0)), ErrorCode::None);
    assert_eq!(
        commit(alone, ("a", 1), (TOPIC, 3)),
        ErrorCode::StaleMemberEpoch,
        "b had it in between"
    );
    assert_eq!(commit(alone, ("a", 3), (TOPIC, 3)), ErrorCode::None);
    assert_eq!(
        commit(alone, ("b", 2), (TOPIC, 3)),
        ErrorCode::UnknownMemberId
    );
    assert_eq!(
        commit_as(alone, 8, ("a", 3), (TOPIC, 3)),
        ErrorCode::UnsupportedVersion
    );
}

#[test]
fn an_administrator_commits_only_to_an_empty_group_and_always_fetches() {
    let alone = &mut coordinator();
    let mut a = Member::new("a");
    a.beat(alone);
    assert_eq!(
        commit(alone, ("", -1), (TOPIC, 0)),
        ErrorCode::UnknownMemberId
    );
    assert_eq!(fetch(alone, None, -1), Ok(vec![]));
    assert_eq!(fetch(alone, Some("a"), 1), Ok(vec![]));
    assert_eq!(fetch(alone, Some("a"), 2), Err(ErrorCode::StaleMemberEpoch));
    assert_eq!(fetch(alone, Some("b"), 1), Err(ErrorCode::UnknownMemberId));
    a.leave(alone, -1);
    assert_eq!(commit(alone, ("", -1), (TOPIC, 0)), ErrorCode::None);
}

#[test]
fn offsets_of_a_subscribed_topic_cannot_be_deleted() {
    let alone = &mut coordinator();
    let by_pattern = Member::new("a").with(|request| {
        (
            request.subscribed_topic_names,
            request.subscribed_topic_regex,
        ) = (None, Some("f.*".into()));
    });
    by_pattern.send(alone);
    for (topic, expected) in [
        (TOPIC, ErrorCode::GroupSubscribedToTopic),
        ("t", ErrorCode::None),
    ] {
        assert_eq!(commit(alone, ("a", 1), (topic, 0)), ErrorCode::None);
        let request = OffsetDeleteRequest {
            group_id: GROUP,
            topics: vec![OffsetDeleteRequestTopic {
                name: topic.into(),
                partitions: vec![OffsetDeleteRequestPartition::default()],
            }],
        };
        let response = call!(alone, OffsetDelete, 0, request);
        assert_eq!(code(response.topics[0].partitions[0].error_code), expected);
    }
    assert_eq!(fetch(alone, None, -1), Ok(vec![TOPIC.into()]));
}

#[test]
fn offsets_expire_when_their_topic_is_not_subscribed_or_the_group_has_been_empty_for_long() {
    let alone = &mut coordinator_with(|config| config.keeps_offsets = false);
    let mut a = Member::new("a");
    a.beat(alone);
    for topic in [TOPIC, "t"] {
        assert_eq!(commit(alone, ("a", 1), (topic, 0)), ErrorCode::None);
    }
    alone.pass(Duration::from_secs(8 * DAY));
    a.beat(alone);
    wait(alone, 0);
    assert_eq!(fetch(alone, None, -1), Ok(vec![TOPIC.into()]));
    a.leave(alone, -1);
    reload(alone);
    wait(alone, 6 * DAY);
    assert_eq!(fetch(alone, None, -1), Ok(vec![TOPIC.into()]));
    wait(alone, 2 * DAY);
    assert_eq!(fetch(alone, None, -1), Ok(vec![]));
    assert_eq!(code(describe(alone).error_code), ErrorCode::GroupIdNotFound);
}
