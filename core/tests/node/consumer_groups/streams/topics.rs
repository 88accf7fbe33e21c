//! The topology, its topics, and the creation of internal topics.

use highwater_core::security::{
    Acl, Authorizer, Identity, Operation, Pattern, Permission, Resource,
};
use highwater_core::wire::generated::streams_group_heartbeat_request::KeyValue;

use super::*;
use crate::alone::delete;

fn without_delay(config: &mut Config) {
    config.streams_groups.initial_rebalance_delay_ms = 0;
}

fn detail(thread: &mut Thread, alone: &mut Alone) -> String {
    let statuses = thread.exchange(alone).status.into_iter().flatten();
    statuses.map(|one| one.status_detail.to_string()).collect()
}

#[test]
fn the_group_follows_its_topics_and_creates_the_internal_ones() {
    let alone = &mut coordinator_with(without_delay);
    let mut a = Thread::new("a").with_topology(|topology| {
        let one = &mut topology.subtopologies[0];
        one.source_topics = vec!["later".into()];
        one.state_changelog_topics[0].topic_configs = vec![KeyValue {
            key: "cleanup.policy".into(),
            value: "compact".into(),
        }];
    });
    assert_eq!(a.statuses(alone), [1]);
    assert_eq!(described(alone).group_state, "NotReady");
    alone.create_topic("later", 3, 1);
    assert_eq!(a.statuses(alone), [3]);
    let changelog = alone.node.image().topics[CHANGELOG].clone();
    assert_eq!(changelog.partitions.len(), 3);
    assert_eq!(changelog.configs["cleanup.policy"], "compact");
    assert_eq!(a.active(alone), [0, 1, 2]);
    assert_eq!(a.statuses(alone), []);
    let topology = described(alone).topology.and_then(|one| one.subtopologies);
    let subtopologies = topology.expect("a topology");
    assert_eq!(subtopologies[0].state_changelog_topics[0].partitions, 3);
    alone.ask(5, delete("later"));
    alone.create_topic("later", 2, 1);
    reload(alone);
    assert_eq!((a.statuses(alone), a.active(alone)), (vec![2], vec![]));
    alone.ask(5, delete(CHANGELOG));
    assert_eq!((a.statuses(alone), a.active(alone)), (vec![3], vec![0, 1]));
}

#[test]
fn members_are_told_why_an_internal_topic_cannot_be_created() {
    let alone = &mut coordinator_with(without_delay);
    let mut a = Thread::new("a").with_topology(|topology| {
        topology.subtopologies[0].state_changelog_topics[0].replication_factor = 3;
    });
    assert_eq!(a.exchange(alone).heartbeat_interval_ms, 500);
    let why = detail(&mut a, alone);
    assert!(why.contains("g-changelog: error 38"), "{why}");
    assert_eq!(a.exchange(alone).heartbeat_interval_ms, 5_000);
}

#[test]
fn a_member_needs_describe_on_all_topics_and_create_on_missing_ones() {
    let alone = &mut coordinator_with(|config| {
        without_delay(config);
        config.authorizer = Some(Authorizer {
            super_users: ["User:ANONYMOUS".into()].into(),
            allows_if_no_acl: false,
        });
    });
    alone.identity = Identity {
        principal: "User:alice".into(),
        ..Identity::default()
    };
    let allow = |alone: &mut Alone, operation, resource, name: &str| {
        let acl = Acl {
            resource,
            pattern: Pattern::Literal,
            name: name.into(),
            principal: "User:alice".into(),
            host: "*".into(),
            operation,
            permission: Permission::Allow,
        };
        alone.learn_of(acl.to_record(false));
    };
    let mut a = Thread::new("a");
    assert_eq!(a.error(alone), ErrorCode::GroupAuthorizationFailed);
    allow(alone, Operation::Read, Resource::Group, "g");
    allow(alone, Operation::Describe, Resource::Topic, TOPIC);
    assert_eq!(a.error(alone), ErrorCode::TopicAuthorizationFailed);
    allow(alone, Operation::Describe, Resource::Topic, CHANGELOG);
    a.beat(alone);
    let why = detail(&mut a, alone);
    assert!(
        why.contains("no Create permission for g-changelog"),
        "{why}"
    );
    allow(alone, Operation::Create, Resource::Topic, CHANGELOG);
    assert_eq!(a.statuses(alone), [3]);
    assert_eq!(a.active(alone), [0, 1, 2, 3]);
}

#[test]
fn the_topology_changes_only_while_the_group_is_empty() {
    let alone = &mut ready(0);
    let stateless = |id, epoch| {
        Thread::new(id).with_topology(|topology| {
            topology.epoch = epoch;
            topology.subtopologies[0].state_changelog_topics.clear();
        })
    };
    let mut a = Thread::new("a").with_topology(|topology| topology.epoch = 1);
    a.beat(alone);
    for epoch in [1, 2] {
        let error = stateless("b", epoch).error(alone);
        assert_eq!(error, ErrorCode::InvalidRequest);
    }
    let mut stale = stateless("b", 0);
    assert_eq!(stale.statuses(alone), [0]);
    a.leave(alone, -1);
    stale.leave(alone, -1);
    assert_eq!(stateless("c", 2).active(alone), [0, 1, 2, 3]);
    assert_eq!(described(alone).topology.map(|one| one.epoch), Some(2));
}
