//! Offsets, listing, deletion, configs, and groups of other types with the same id.

use highwater_core::wire::generated::join_group_request::JoinGroupRequestProtocol;
use highwater_core::wire::generated::offset_delete_request::{
    OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use highwater_core::wire::generated::{
    ApiVersionsRequest, DeleteGroupsRequest, JoinGroupRequest, LeaveGroupRequest,
    OffsetDeleteRequest,
};

use super::*;
use crate::configs::alter;
use crate::consumer_groups::admin::list;
use crate::consumer_groups::offsets::{commit, fetch};

const DAY: u64 = 86_400;

#[test]
fn an_older_epoch_commits_only_for_tasks_that_have_been_active_since() {
    let alone = &mut ready(1);
    let (mut a, b) = two(alone, Thread::new("a"), Thread::new("b"));
    let stale = ErrorCode::StaleMemberEpoch;
    assert_eq!(commit(alone, ("a", 1), (TOPIC, 0)), ErrorCode::None);
    assert_eq!(commit(alone, ("a", 1), (TOPIC, 3)), stale, "a standby");
    assert_eq!(commit(alone, ("a", 3), (TOPIC, 0)), stale);
    b.leave(alone, -1);
    assert_eq!((a.active(alone), a.epoch()), (vec![0, 1, 2, 3], 3));
    reload(alone);
    assert_eq!(commit(alone, ("a", 1), (TOPIC, 0)), ErrorCode::None);
    assert_eq!(commit(alone, ("a", 1), (TOPIC, 3)), stale, "b had it");
    assert_eq!(commit(alone, ("a", 3), (TOPIC, 3)), ErrorCode::None);
    for by in [("b", 2), ("", -1)] {
        assert_eq!(commit(alone, by, (TOPIC, 3)), ErrorCode::UnknownMemberId);
    }
    assert_eq!(fetch(alone, Some("a"), 2), Err(stale));
    assert_eq!(fetch(alone, Some("a"), 3), Ok(vec![TOPIC.into()]));
}

#[test]
fn a_group_and_its_offsets_can_be_deleted_only_while_it_is_empty() {
    let alone = &mut ready(0);
    let delete = |alone: &mut Alone| {
        let groups_names = vec![GROUP];
        let response = call!(alone, DeleteGroups, 2, DeleteGroupsRequest { groups_names });
        code(response.results[0].error_code)
    };
    let delete_offset = |alone: &mut Alone| {
        let request = OffsetDeleteRequest {
            group_id: GROUP,
            topics: vec![OffsetDeleteRequestTopic {
                name: TOPIC.into(),
                partitions: vec![OffsetDeleteRequestPartition::default()],
            }],
        };
        code(call!(alone, OffsetDelete, 0, request).topics[0].partitions[0].error_code)
    };
    let mut a = Thread::new("a");
    a.beat(alone);
    for partition in [0, 1] {
        assert_eq!(commit(alone, ("a", 1), (TOPIC, partition)), ErrorCode::None);
    }
    assert_eq!(list(alone, &[], &[]), ["streams Stable"]);
    assert_eq!(list(alone, &["Streams"], &["stable"]), ["streams Stable"]);
    assert_eq!(list(alone, &["classic", "consumer"], &[]), [""; 0]);
    assert_eq!(delete(alone), ErrorCode::NonEmptyGroup);
    assert_eq!(delete_offset(alone), ErrorCode::GroupSubscribedToTopic);
    a.leave(alone, -1);
    assert_eq!(delete_offset(alone), ErrorCode::None);
    assert_eq!(delete(alone), ErrorCode::None);
    reload(alone);
    assert_eq!(fetch(alone, None, -1), Ok(vec![]));
    assert_eq!(delete(alone), ErrorCode::GroupIdNotFound);
}

#[test]
fn offsets_expire_when_their_topic_is_not_read_or_the_group_has_been_empty_for_long() {
    let alone = &mut ready(0);
    let mut a = Thread::new("a");
    a.beat(alone);
    for topic in [TOPIC, CHANGELOG] {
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
    assert_eq!(list(alone, &[], &[]), [""; 0]);
}

#[test]
fn an_empty_group_changes_between_classic_and_streams_and_keeps_its_offsets() {
    let alone = &mut ready(0);
    let join = |alone: &mut Alone| {
        let request = JoinGroupRequest {
            group_id: GROUP,
            session_timeout_ms: 10_000,
            rebalance_timeout_ms: 10_000,
            protocol_type: "consumer".into(),
            protocols: vec![JoinGroupRequestProtocol::default()],
            ..JoinGroupRequest::default()
        };
        call!(alone, JoinGroup, 3, request)
    };
    let mut a = Thread::new("a");
    a.beat(alone);
    assert_eq!(commit(alone, ("a", 1), (TOPIC, 0)), ErrorCode::None);
    let error = code(join(alone).error_code);
    assert_eq!(error, ErrorCode::InconsistentGroupProtocol);
    a.leave(alone, -1);
    assert_eq!(Member::new("c").error(alone), ErrorCode::GroupIdNotFound);
    let member_id = join(alone).member_id;
    assert_eq!(list(alone, &[], &[]), ["classic CompletingRebalance"]);
    assert_eq!(Thread::new("b").error(alone), ErrorCode::GroupIdNotFound);
    let leave = LeaveGroupRequest {
        group_id: GROUP,
        member_id,
        ..LeaveGroupRequest::default()
    };
    assert_eq!(call!(alone, LeaveGroup, 2, leave).error_code, 0);
    assert_eq!(Thread::new("b").active(alone), [0, 1, 2, 3]);
    reload(alone);
    assert_eq!(list(alone, &[], &[]), ["streams Stable"]);
    assert_eq!(fetch(alone, None, -1), Ok(vec![TOPIC.into()]));
}

#[test]
fn a_consumer_group_keeps_its_id() {
    let alone = &mut ready(0);
    Member::new("a").beat(alone);
    assert_eq!(Thread::new("b").error(alone), ErrorCode::GroupIdNotFound);
}

#[test]
fn group_configs_take_effect_within_the_brokers_bounds() {
    let alone = &mut ready(0);
    let (mut a, _) = two(alone, Thread::new("a"), Thread::new("b"));
    for (key, invalid, valid) in [
        ("streams.num.standby.replicas", "3", "1"),
        ("streams.heartbeat.interval.ms", "4999", "7000"),
        ("streams.session.timeout.ms", "60001", "60000"),
        ("streams.task.offset.interval.ms", "14999", "20000"),
    ] {
        let codes = [invalid, valid].map(|value| code(alter(alone, (32, "g"), 0, key, value)));
        assert_eq!(codes, [ErrorCode::InvalidConfig, ErrorCode::None], "{key}");
    }
    assert_eq!(a.beat(alone), (vec![0, 1], vec![2, 3]));
    let response = a.send(alone);
    assert_eq!(response.heartbeat_interval_ms, 7_000);
    assert_eq!(response.task_offset_interval_ms, 20_000);
    wait(alone, 59);
    assert_eq!(described(alone).members.len(), 1);
    wait(alone, 1);
    assert_eq!(described(alone).members.len(), 0);
}

#[test]
fn the_protocol_is_listed_only_where_it_is_served() {
    for is_served in [false, true] {
        let alone = &mut coordinator_with(|config| config.streams_groups.is_enabled = is_served);
        let apis = call!(alone, ApiVersions, 0, ApiVersionsRequest::default()).api_keys;
        let listed = apis.iter().filter(|api| [88, 89].contains(&api.api_key));
        assert_eq!(listed.count(), 2 * usize::from(is_served));
        let is_refused = Thread::new("a").error(alone) == ErrorCode::UnsupportedVersion;
        assert_eq!(is_refused, !is_served);
    }
}
