//! Members of a group, and all that they and others are told.

use bytes::Bytes;
use highwater_core::TimerId;
use highwater_core::api::{Body, Reply, Response};
use highwater_core::wire::Str;
use highwater_core::wire::generated::join_group_request::JoinGroupRequestProtocol;
use highwater_core::wire::generated::leave_group_request::MemberIdentity;
use highwater_core::wire::generated::sync_group_request::SyncGroupRequestAssignment;
use highwater_core::wire::generated::{
    DeleteGroupsRequest, DescribeGroupsRequest, FindCoordinatorRequest, HeartbeatRequest,
    JoinGroupRequest, LeaveGroupRequest, ListGroupsRequest, SyncGroupRequest,
};

use super::Asked;
use crate::alone::Alone;

const GROUP: Str = Str::from_static("g");

fn join(member_id: &Str, instance: Option<&str>, protocols: &[&str]) -> JoinGroupRequest {
    let protocol = |name: &&str| JoinGroupRequestProtocol {
        name: (*name).into(),
        metadata: Bytes::from_static(b"metadata"),
    };
    JoinGroupRequest {
        group_id: GROUP,
        session_timeout_ms: 10_000,
        rebalance_timeout_ms: 60_000,
        member_id: member_id.clone(),
        group_instance_id: instance.map(Str::from),
        protocol_type: "consumer".into(),
        protocols: protocols.iter().map(protocol).collect(),
        ..JoinGroupRequest::default()
    }
}

/// The first member joins: who it is then, and in which generation.
fn joined(asked: &mut Asked, request: JoinGroupRequest) -> (Str, i32) {
    let told = asked.alone.ask(9, Body::JoinGroup(request));
    asked.note("the first member", &told);
    match told {
        Reply::Body(Response::JoinGroup(answer)) => (answer.member_id, answer.generation_id),
        other => panic!("an answer of the same kind, not {other:?}"),
    }
}

#[test]
fn members_are_told_all_that_they_need() {
    let mut asked = Asked::new(Alone::with(|config| {
        config.offsets_partitions = 1;
        config.group_initial_rebalance_delay_ms = 0;
    }));
    asked.ask(
        "a coordinator",
        3,
        of!(FindCoordinatorRequest { key: GROUP }),
    );
    let nobody = Str::default();
    asked.ask(
        "a session that is too short",
        9,
        of!(JoinGroupRequest {
            group_id: GROUP,
            session_timeout_ms: 1
        }),
    );
    asked.ask(
        "a member without protocols",
        9,
        join(&nobody, Some("i"), &[]),
    );
    asked.ask(
        "who comes first needs an id",
        9,
        join(&nobody, None, &["range"]),
    );
    let (member, generation) = joined(&mut asked, join(&nobody, Some("i"), &["range", "sticky"]));
    asked.ask(
        "another with nothing in common",
        9,
        join(&nobody, Some("j"), &["other"]),
    );
    asked.ask("who nobody knows", 9, join(&"x".into(), None, &["range"]));

    let sync = |member_id: &Str, generation_id, protocol: &str, instance: &str| {
        let given = SyncGroupRequestAssignment {
            member_id: member_id.clone(),
            assignment: Bytes::from_static(b"assignment"),
        };
        SyncGroupRequest {
            group_id: GROUP,
            generation_id,
            member_id: member_id.clone(),
            group_instance_id: Some(instance.into()),
            protocol_type: Some("consumer".into()),
            protocol_name: Some(protocol.into()),
            assignments: vec![given],
        }
    };
    let beat = |generation_id, instance: &str| HeartbeatRequest {
        group_id: GROUP,
        generation_id,
        member_id: member.clone(),
        group_instance_id: Some(instance.into()),
    };
    let listed = || ListGroupsRequest::default();
    let described = || {
        of!(DescribeGroupsRequest {
            groups: vec![GROUP],
            include_authorized_operations: true
        })
    };
    asked.ask("before it is said what is whose", 5, described());
    asked.ask(
        "of an earlier generation",
        5,
        sync(&member, generation - 1, "range", "i"),
    );
    asked.ask(
        "by another protocol",
        5,
        sync(&member, generation, "sticky", "i"),
    );
    asked.ask(
        "as another process of it",
        5,
        sync(&"x".into(), generation, "range", "i"),
    );
    asked.ask("what is whose", 5, sync(&member, generation, "range", "i"));
    asked.ask(
        "it is told again",
        5,
        sync(&member, generation, "range", "i"),
    );
    asked.ask("it is there", 4, beat(generation, "i"));
    asked.ask(
        "it is there, in an earlier generation",
        4,
        beat(generation - 1, "i"),
    );
    asked.ask("it is there, as another", 4, beat(generation, "k"));
    asked.ask("the group", 5, described());
    asked.ask("all groups", 5, listed());
    asked.ask(
        "it has members",
        2,
        of!(DeleteGroupsRequest {
            groups_names: vec![GROUP]
        }),
    );

    // Another joins, and waits for the first.
    let other = join(&nobody, Some("j"), &["range"]);
    let waits = asked.alone.send(9, Body::JoinGroup(other));
    asked.ask("it is to join again", 4, beat(generation, "i"));
    asked.ask("while they join", 5, described());
    asked.ask(
        "while they join",
        5,
        sync(&member, generation, "range", "i"),
    );
    let is_rebalance = |timer: &TimerId| matches!(timer, TimerId::Rebalance { .. });
    let rebalance = asked.alone.node.armed().find(is_rebalance);
    asked.alone.fire(rebalance.expect("it is waited for"));
    let (id, told) = asked.alone.replies.pop().expect("the other is told");
    assert_eq!(id, waits);
    asked.note("the other", &told);
    asked.ask("who is static stays", 5, described());
    let leaves = |member_id: &Str, instance: Option<&str>| MemberIdentity {
        member_id: member_id.clone(),
        group_instance_id: instance.map(Str::from),
        reason: None,
    };
    let members = vec![
        leaves(&nobody, Some("i")),
        leaves(&"x".into(), Some("j")),
        leaves(&nobody, Some("none")),
        leaves(&"x".into(), None),
    ];
    asked.ask(
        "some leave",
        5,
        of!(LeaveGroupRequest {
            group_id: GROUP,
            members: members
        }),
    );
    asked.ask("who is left", 5, described());
    let gone = || {
        of!(DeleteGroupsRequest {
            groups_names: vec![GROUP]
        })
    };
    asked.ask("the last is there", 2, gone());
    let last = of!(LeaveGroupRequest {
        group_id: GROUP,
        members: vec![leaves(&nobody, Some("j"))]
    });
    asked.ask("the last leaves", 5, last);
    // Who was only given an id does not come.
    let is_session = |timer: &TimerId| matches!(timer, TimerId::Session { .. });
    let sessions: Vec<TimerId> = asked.alone.node.armed().filter(is_session).collect();
    sessions
        .into_iter()
        .for_each(|timer| asked.alone.fire(timer));
    asked.ask("the group goes", 2, gone());
    asked.ask("nothing is left", 5, described());
    asked.compare("members");
}
