//! Listing, deleting and configuring consumer groups.

use highwater_core::wire::generated::leave_group_request::MemberIdentity;
use highwater_core::wire::generated::{
    DeleteGroupsRequest, DescribeGroupsRequest, LeaveGroupRequest, ListGroupsRequest,
};

use super::offsets::{commit, fetch};
use super::*;
use crate::configs::alter;

/// Returns the type and the state of each listed group.
pub(super) fn list(alone: &mut Alone, types: &[&str], states: &[&str]) -> Vec<String> {
    let request = ListGroupsRequest {
        types_filter: types.iter().copied().map(Str::from).collect(),
        states_filter: states.iter().copied().map(Str::from).collect(),
    };
    let groups = call!(alone, ListGroups, 5, request).groups.into_iter();
    groups
        .map(|group| format!("{} {}", group.group_type, group.group_state))
        .collect()
}

#[test]
fn a_consumer_group_is_listed_once_and_is_not_a_classic_group() {
    let alone = &mut coordinator();
    Member::new("a").beat(alone);
    assert_eq!(commit(alone, ("a", 1), (TOPIC, 0)), ErrorCode::None);
    assert_eq!(list(alone, &[], &[]), ["consumer Stable"]);
    assert_eq!(list(alone, &["Consumer"], &["stable"]), ["consumer Stable"]);
    assert_eq!(list(alone, &["classic"], &[]), [""; 0]);
    assert_eq!(list(alone, &[], &["Empty"]), [""; 0]);
    for (version, expected) in [(5, ErrorCode::None), (6, ErrorCode::GroupIdNotFound)] {
        let request = DescribeGroupsRequest {
            groups: vec![GROUP],
            ..DescribeGroupsRequest::default()
        };
        let group = call!(alone, DescribeGroups, version, request)
            .groups
            .remove(0);
        assert_eq!(
            (code(group.error_code), &*group.group_state),
            (expected, "Dead")
        );
    }
}

#[test]
fn a_group_can_be_deleted_once_its_members_are_removed() {
    let alone = &mut coordinator();
    let delete = |alone: &mut Alone| {
        let groups_names = vec![GROUP];
        code(
            call!(alone, DeleteGroups, 2, DeleteGroupsRequest { groups_names }).results[0]
                .error_code,
        )
    };
    Member::new("a")
        .with(|request| request.instance_id = Some("i".into()))
        .beat(alone);
    assert_eq!(commit(alone, ("a", 1), (TOPIC, 0)), ErrorCode::None);
    assert_eq!(delete(alone), ErrorCode::NonEmptyGroup);
    let request = LeaveGroupRequest {
        group_id: GROUP,
        members: vec![MemberIdentity {
            group_instance_id: Some("i".into()),
            ..MemberIdentity::default()
        }],
        ..LeaveGroupRequest::default()
    };
    assert_eq!(
        call!(alone, LeaveGroup, 5, request).members[0].error_code,
        0
    );
    assert_eq!(delete(alone), ErrorCode::None);
    reload(alone);
    assert_eq!(fetch(alone, None, -1), Ok(vec![]));
    assert_eq!(delete(alone), ErrorCode::GroupIdNotFound);
}

#[test]
fn group_configs_override_the_brokers_timeouts_within_its_bounds() {
    let alone = &mut coordinator();
    let mut set = |key, value| code(alter(alone, (32, "g"), 0, key, value));
    assert_eq!(
        set("consumer.session.timeout.ms", "60001"),
        ErrorCode::InvalidConfig
    );
    assert_eq!(
        set("consumer.heartbeat.interval.ms", "4999"),
        ErrorCode::InvalidConfig
    );
    assert_eq!(set("consumer.session.timeout.ms", "60000"), ErrorCode::None);
    assert_eq!(
        set("consumer.heartbeat.interval.ms", "7000"),
        ErrorCode::None
    );
    assert_eq!(Member::new("a").send(alone).heartbeat_interval_ms, 7_000);
    wait(alone, 59);
    assert_eq!(describe(alone).members.len(), 1);
    wait(alone, 1);
    assert_eq!(describe(alone).members.len(), 0);
}

#[test]
fn a_listing_fails_while_a_coordinator_is_suspended() {
    use highwater_core::{Event, Lack, LogEvent};

    let alone = &mut coordinator();
    Member::new("a").beat(alone);
    let log = (alone.node.partitions())
        .find(|one| &*one.topic == "__consumer_offsets")
        .unwrap()
        .id;
    alone.lack = Some(Lack::Room);
    alone.take(Event::Log(log, LogEvent::Unwritten(Lack::Room)));
    let listed = call!(alone, ListGroups, 4, Default::default());
    assert_eq!(
        code(listed.error_code),
        ErrorCode::CoordinatorLoadInProgress
    );
}
