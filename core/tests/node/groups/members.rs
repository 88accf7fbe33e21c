//! Members of groups: they join, are waited for, and must be heard of.

use highwater_core::wire::generated::HeartbeatRequest;

use super::*;
use crate::alone::subscription;

#[test]
fn the_first_member_waits_for_nobody_who_was_only_given_an_id() {
    let mut alone = coordinator();
    let id = alone.send(4, join_request("", 10, 10_000));
    let given = ErrorCode::MemberIdRequired.code();
    assert_eq!(joined(&mut alone, id).error_code, given);
    let id = join(&mut alone, "", 10);
    assert_eq!(joined(&mut alone, id).error_code, 0);
}

#[test]
fn a_group_that_no_batch_can_hold_is_told_and_called_together_again() {
    let mut alone = coordinator();
    let id = join(&mut alone, "", 900_000);
    let member = joined(&mut alone, id);
    let mut sync = |bytes: usize, generation: i32| {
        let given = SyncGroupRequestAssignment {
            member_id: member.member_id.clone(),
            assignment: Bytes::from(vec![2; bytes]),
            ..SyncGroupRequestAssignment::default()
        };
        let request = SyncGroupRequest {
            group_id: GROUP,
            generation_id: generation,
            member_id: member.member_id.clone(),
            assignments: vec![given],
            ..SyncGroupRequest::default()
        };
        match alone.ask(2, Body::SyncGroup(request)) {
            Reply::Body(Response::SyncGroup(response)) => {
                (response.error_code, response.assignment.len())
            }
            other => panic!("an answer of the same kind, not {other:?}"),
        }
    };
    let generation = member.generation_id;
    assert_eq!(
        sync(200_000, generation),
        (ErrorCode::UnknownServerError.code(), 0)
    );
    assert_eq!(
        sync(10, generation),
        (ErrorCode::RebalanceInProgress.code(), 0)
    );
    assert!(longest(&alone) < 1 << 20);
    let again = join(&mut alone, &member.member_id, 10);
    assert_eq!(joined(&mut alone, again).error_code, 0);
}

#[test]
fn a_join_that_another_overtakes_is_answered() {
    let mut alone = coordinator();
    let id = join(&mut alone, "", 10);
    let first = joined(&mut alone, id).member_id;
    // A second member: the group waits for the first to join again, and for the second, which asks twice.
    let once = join(&mut alone, "", 10);
    assert!(alone.replies.is_empty(), "the group waits");
    let is_rebalance = |timer: &TimerId| matches!(timer, TimerId::Rebalance { .. });
    let rebalance = alone.node.armed().find(is_rebalance);
    let rebalance = rebalance.expect("the group waits");
    alone.fire(rebalance);
    let second = joined(&mut alone, once).member_id;
    assert_ne!(first, second);

    let third = join(&mut alone, "", 10);
    let before = join(&mut alone, &second, 20);
    assert_eq!(joined(&mut alone, third).error_code, 0, "all are here");
    assert_eq!(joined(&mut alone, before).error_code, 0);
    let fourth = join(&mut alone, "", 10);
    let before = join(&mut alone, &second, 30);
    let after = join(&mut alone, &second, 40);
    let overtaken = joined(&mut alone, before).error_code;
    assert_eq!(overtaken, ErrorCode::RebalanceInProgress.code());
    assert!(alone.replies.is_empty(), "the third is waited for");
    let _ = (fourth, after);
}

/// A static member joins, or its next process.
fn as_static(alone: &mut Alone, member: &str, metadata: Bytes) -> ReqId {
    let Body::JoinGroup(mut request) = join_request(member, 0, 10_000) else {
        panic!("it joins");
    };
    request.group_instance_id = Some("i".into());
    request.protocols[0].metadata = metadata;
    alone.send(5, Body::JoinGroup(request))
}

/// Its id is written to the log, where no text is longer than its name may be.
#[test]
fn a_client_with_a_very_long_name_joins() {
    let mut alone = coordinator();
    alone.client = "n".repeat(i16::MAX as usize).as_str().into();
    for _ in 0..2 {
        let id = as_static(&mut alone, "", Bytes::new());
        let answer = joined(&mut alone, id);
        assert_eq!(answer.error_code, 0);
        assert!(answer.member_id.len() < 300);
    }
}

/// Its next process may be a later version of it, which assigns in another way.
#[test]
fn a_static_member_may_come_back_with_another_preference() {
    let mut alone = coordinator();
    let mut joins = |protocols: [&str; 2]| {
        let Body::JoinGroup(mut request) = join_request("", 0, 10_000) else {
            panic!("it joins");
        };
        request.group_instance_id = Some("i".into());
        let metadata = subscription("t", "");
        request.protocols = protocols
            .map(|name| JoinGroupRequestProtocol {
                name: name.into(),
                metadata: metadata.clone(),
            })
            .into();
        let id = alone.send(5, Body::JoinGroup(request));
        let answer = joined(&mut alone, id);
        let sync = SyncGroupRequest {
            group_id: GROUP,
            generation_id: answer.generation_id,
            member_id: answer.member_id,
            ..SyncGroupRequest::default()
        };
        alone.ask(2, Body::SyncGroup(sync));
        (answer.generation_id, answer.protocol_name)
    };
    assert_eq!(joins(["old", "new"]), (1, Some("old".into())));
    assert_eq!(joins(["old", "new"]), (1, Some("old".into())));
    assert_eq!(joins(["new", "old"]), (2, Some("new".into())));
}

/// What it reads has not changed, and would be no reason to call the group together.
#[test]
fn a_static_member_may_come_back_with_more_than_a_batch_can_hold() {
    let mut alone = coordinator();
    let first = as_static(&mut alone, "", subscription("wide", ""));
    let first = joined(&mut alone, first);
    let sync = SyncGroupRequest {
        group_id: GROUP,
        generation_id: first.generation_id,
        member_id: first.member_id,
        ..SyncGroupRequest::default()
    };
    alone.ask(2, Body::SyncGroup(sync));
    for (bytes, generation) in [(10, 1), (2 << 20, 2)] {
        let next = as_static(&mut alone, "", subscription("wide", &"d".repeat(bytes)));
        let next = joined(&mut alone, next);
        assert_eq!((next.error_code, next.generation_id), (0, generation));
    }
    assert!(longest(&alone) < 1 << 20);
}

#[test]
fn who_takes_the_place_of_a_static_member_has_it_told_so() {
    let mut alone = coordinator();
    let id = as_static(&mut alone, "", Bytes::from_static(&[1]));
    let before = joined(&mut alone, id).member_id;
    let other = join(&mut alone, "", 10);
    let id = as_static(&mut alone, &before, Bytes::from_static(&[1]));
    assert_eq!(joined(&mut alone, id).error_code, 0);
    assert_eq!(joined(&mut alone, other).error_code, 0);
    // Another member is waited for when a new process comes.
    let waits = as_static(&mut alone, &before, Bytes::from_static(&[2]));
    assert!(alone.replies.is_empty(), "the other has not come");
    as_static(&mut alone, "", Bytes::from_static(&[1]));
    let fenced = ErrorCode::FencedInstanceId.code();
    assert_eq!(joined(&mut alone, waits).error_code, fenced);
}

#[test]
fn a_rebalance_waits_for_its_most_patient_member() {
    let mut alone = coordinator();
    let hasty = join_within(&mut alone, "", 10, 1_000);
    assert_eq!(joined(&mut alone, hasty).error_code, 0);
    let patient = join_within(&mut alone, "", 10, 5_000);
    alone.now.mono = Time::from_micros(4_000_000);
    alone.expire();
    assert!(alone.replies.is_empty(), "the first may yet come");
    alone.now.mono = Time::from_micros(5_000_000);
    alone.expire();
    assert_eq!(joined(&mut alone, patient).error_code, 0);
}

/// KIP-134: who starts many members at once has one rebalance.
#[test]
fn a_first_rebalance_waits_on_while_members_come_and_no_longer_than_any_other() {
    for (rebalance_ms, ends_ms) in [(10_000, 6_000), (4_000, 4_000)] {
        let mut alone = coordinator_with(1_500);
        let mut joins = Vec::new();
        for now_ms in (0..ends_ms).step_by(500) {
            alone.now.mono = Time::from_micros(now_ms * 1000);
            alone.expire();
            assert!(alone.replies.is_empty(), "after {now_ms} ms");
            if now_ms < 4_000 && now_ms % 1000 == 0 {
                joins.push(join_within(&mut alone, "", 10, rebalance_ms));
            }
        }
        alone.now.mono = Time::from_micros(ends_ms * 1000);
        alone.expire();
        for id in joins {
            assert_eq!(joined(&mut alone, id).generation_id, 1);
        }
    }
}

/// A member cannot be heard of while it waits for an answer.
#[test]
fn no_session_ends_while_its_member_waits_for_what_it_is_to_read() {
    let mut alone = coordinator();
    let id = join(&mut alone, "", 10);
    let first = joined(&mut alone, id).member_id;
    let second = join(&mut alone, "", 10);
    let again = join(&mut alone, &first, 10);
    let second = joined(&mut alone, second);
    assert_eq!(joined(&mut alone, again).leader, first);
    let has_session = |alone: &Alone| {
        let mut armed = alone.node.armed();
        armed.any(
            |timer| matches!(timer, TimerId::Session { member, .. } if member == second.member_id),
        )
    };
    assert!(has_session(&alone));
    let sync = SyncGroupRequest {
        group_id: GROUP,
        generation_id: second.generation_id,
        member_id: second.member_id.clone(),
        ..SyncGroupRequest::default()
    };
    alone.send(2, Body::SyncGroup(sync));
    assert!(alone.replies.is_empty(), "its leader has said nothing yet");
    assert!(!has_session(&alone));
    let heartbeat = HeartbeatRequest {
        group_id: GROUP,
        generation_id: second.generation_id,
        member_id: second.member_id.clone(),
        ..HeartbeatRequest::default()
    };
    alone.ask(4, Body::Heartbeat(heartbeat));
    assert!(!has_session(&alone));
}

/// Who says that it is there need not do anything else.
#[test]
fn heartbeats_prolong_a_session() {
    let mut alone = coordinator();
    let id = join(&mut alone, "", 10);
    let member = joined(&mut alone, id);
    let sync = SyncGroupRequest {
        group_id: GROUP,
        generation_id: member.generation_id,
        member_id: member.member_id.clone(),
        ..SyncGroupRequest::default()
    };
    alone.ask(2, Body::SyncGroup(sync));
    let mut heard_at = |seconds: u64| {
        alone.now.mono = Time::from_micros(seconds * 1_000_000);
        alone.expire();
        let heartbeat = HeartbeatRequest {
            group_id: GROUP,
            generation_id: member.generation_id,
            member_id: member.member_id.clone(),
            ..HeartbeatRequest::default()
        };
        match alone.ask(3, Body::Heartbeat(heartbeat)) {
            Reply::Body(Response::Heartbeat(answer)) => answer.error_code,
            other => panic!("an answer of the same kind, not {other:?}"),
        }
    };
    assert_eq!([6, 12, 18].map(&mut heard_at), [0; 3]);
    assert_eq!(heard_at(29), ErrorCode::UnknownMemberId.code());
}

fn sync(alone: &mut Alone, member: &str, generation: i32) -> i16 {
    let request = SyncGroupRequest {
        group_id: GROUP,
        generation_id: generation,
        member_id: member.into(),
        ..SyncGroupRequest::default()
    };
    let id = alone.send(2, Body::SyncGroup(request));
    let at = alone.replies.iter().position(|(replied, _)| *replied == id);
    match at.map(|at| alone.replies.remove(at)) {
        Some((_, Reply::Body(Response::SyncGroup(answer)))) => answer.error_code,
        _ => -1,
    }
}

/// A client says how long a rebalance may wait for it: not at all.
#[test]
fn a_static_member_that_nobody_is_to_wait_for_stops_no_clock() {
    let mut alone = coordinator();
    let id = join(&mut alone, "", 10);
    let other = joined(&mut alone, id);
    assert_eq!(sync(&mut alone, &other.member_id, other.generation_id), 0);
    alone.expire();
    let Body::JoinGroup(mut request) = join_request("", 10, 0) else {
        panic!("it joins");
    };
    request.group_instance_id = Some("i".into());
    let id = alone.send(5, Body::JoinGroup(request));
    alone.expire();
    let again = join(&mut alone, &other.member_id, 10);
    let leader = joined(&mut alone, again);
    let fixed = joined(&mut alone, id);
    alone.expire();
    assert_eq!(sync(&mut alone, &leader.member_id, leader.generation_id), 0);
    assert_eq!(sync(&mut alone, &fixed.member_id, fixed.generation_id), 0);
    alone.expire();
    // The other leaves.
    let leave = LeaveGroupRequest {
        group_id: GROUP,
        member_id: other.member_id,
        ..LeaveGroupRequest::default()
    };
    alone.ask(1, Body::LeaveGroup(leave));
    alone.expire();
    let mut armed = alone.node.armed();
    let wait = armed.find(|timer| matches!(timer, TimerId::Rebalance { .. }));
    let due = wait.and_then(|timer| alone.node.due(&timer));
    let due = due.expect("it is waited for").as_micros();
    assert!(due > alone.now.mono.as_micros(), "it would fire for ever");
}

fn sync_of(member: &JoinGroupResponse) -> SyncGroupRequest {
    SyncGroupRequest {
        group_id: GROUP,
        generation_id: member.generation_id,
        member_id: member.member_id.clone(),
        ..SyncGroupRequest::default()
    }
}

#[test]
fn a_static_member_that_wants_the_same_calls_nobody_together_however_it_says_so() {
    // Version 99 begins as the last that is known: no partitions, generation 0, an empty rack.
    let later = |data| Bytes::from([&[0, 99], &subscription("t", data)[2..], &[0; 12]].concat());
    let opaque = Bytes::from_static(b"?");
    for said in [[opaque.clone(), opaque], [later("then"), later("now")]] {
        let mut alone = coordinator();
        for metadata in said {
            let id = as_static(&mut alone, "", metadata);
            let member = joined(&mut alone, id);
            assert_eq!(member.generation_id, 1);
            alone.ask(3, Body::SyncGroup(sync_of(&member)));
        }
    }
}

/// KIP-559.
#[test]
fn who_syncs_with_another_type_of_protocol_is_refused() {
    let mut alone = coordinator();
    let id = join(&mut alone, "", 10);
    let request = SyncGroupRequest {
        protocol_type: Some("connect".into()),
        ..sync_of(&joined(&mut alone, id))
    };
    let Reply::Body(Response::SyncGroup(answer)) = alone.ask(5, Body::SyncGroup(request)) else {
        panic!("an answer of the same kind");
    };
    assert_eq!(
        answer.error_code,
        ErrorCode::InconsistentGroupProtocol.code()
    );
}

#[test]
fn a_member_proposes_a_hundred_protocols_at_most() {
    let mut alone = coordinator();
    for (count, code) in [
        (101, ErrorCode::InconsistentGroupProtocol),
        (100, ErrorCode::MemberIdRequired),
    ] {
        let Body::JoinGroup(mut request) = join_request("", 0, 10_000) else {
            panic!("it joins");
        };
        request.protocols = vec![request.protocols[0].clone(); count];
        let id = alone.send(7, Body::JoinGroup(request));
        let answer = joined(&mut alone, id);
        assert_eq!(
            (answer.error_code, answer.protocol_name),
            (code.code(), None)
        );
    }
}

#[test]
fn a_static_member_that_says_something_else_in_unknown_words_calls_all_together() {
    let mut alone = coordinator();
    for (generation, said) in [(1, "?"), (2, "!")] {
        let id = as_static(&mut alone, "", said.into());
        let member = joined(&mut alone, id);
        assert_eq!(member.generation_id, generation);
        alone.ask(3, Body::SyncGroup(sync_of(&member)));
    }
}

#[test]
fn a_leader_is_told_what_members_say_for_the_protocol_that_is_chosen() {
    let mut alone = coordinator();
    let id = join(&mut alone, "", 10);
    let leader = joined(&mut alone, id).member_id;
    let Body::JoinGroup(mut second) = join_request("", 10, 10_000) else {
        panic!("it joins");
    };
    let preferred = JoinGroupRequestProtocol {
        name: "sticky".into(),
        metadata: Bytes::new(),
    };
    second.protocols.insert(0, preferred);
    alone.send(3, Body::JoinGroup(second));
    let id = join(&mut alone, &leader, 10);
    let members = joined(&mut alone, id).members;
    assert_eq!([0, 1].map(|at| members[at].metadata.len()), [10, 10]);
}
