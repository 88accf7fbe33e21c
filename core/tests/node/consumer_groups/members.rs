//! Joining, reconciling, leaving and timing out.

use highwater_core::BrokerId;
use highwater_core::wire::generated::create_partitions_request::CreatePartitionsTopic;
use highwater_core::wire::generated::{ApiVersionsRequest, CreatePartitionsRequest};

use super::*;
use crate::alone::delete;

#[test]
fn a_partition_moves_only_after_its_owner_has_revoked_it() {
    let alone = &mut coordinator();
    let (mut a, mut b) = (Member::new("a"), Member::new("b"));
    assert_eq!((a.beat(alone), a.epoch()), (vec![0, 1, 2, 3], 1));
    assert_eq!((b.beat(alone), b.epoch()), (vec![], 2));
    assert_eq!(
        b.send(alone).heartbeat_interval_ms,
        100,
        "it waits for partitions"
    );
    assert_eq!((a.beat(alone), a.epoch()), (vec![0, 1], 1));
    assert_eq!(b.beat(alone), [], "the owner has not confirmed");
    let silent = a.clone().with(|request| request.topic_partitions = None);
    assert_eq!(
        silent.send(alone).member_epoch,
        1,
        "no list is no confirmation"
    );
    assert_eq!(describe(alone).group_state, "Reconciling");
    assert_eq!((a.beat(alone), a.epoch()), (vec![0, 1], 2));
    assert_eq!(b.beat(alone), [2, 3]);
    assert_eq!(b.send(alone).heartbeat_interval_ms, 500);
    assert_eq!(describe(alone).group_state, "Stable");
    a.leave(alone, -1);
    alone.pass(Duration::from_millis(100));
    assert_eq!(describe(alone).group_state, "Assigning");
    assert_eq!((b.beat(alone), b.epoch()), (vec![0, 1, 2, 3], 3));
}

#[test]
fn a_response_waits_until_the_assignment_is_committed() {
    let alone = &mut coordinator();
    alone.slow = true;
    // The second request writes nothing, and still reports what the first has written.
    for _ in 0..2 {
        alone.send(
            1,
            Body::ConsumerGroupHeartbeat(Member::new("a").request.into()),
        );
    }
    assert_eq!(alone.replies, []);
    alone.flush();
    assert_eq!(alone.replies.len(), 2);
}

#[test]
fn a_new_coordinator_continues_a_rebalance_and_writes_nothing_for_a_stable_group() {
    let alone = &mut coordinator();
    let (mut a, mut b) = (Member::new("a"), Member::new("b"));
    a.beat(alone);
    b.beat(alone);
    a.beat(alone);
    let before = describe(alone);
    reload(alone);
    assert_eq!(describe(alone), before);
    assert_eq!(b.beat(alone), []);
    assert_eq!((a.beat(alone), b.beat(alone)), (vec![0, 1], vec![2, 3]));
    reload(alone);
    let batches = alone.appended.len();
    assert_eq!((a.beat(alone), b.beat(alone)), (vec![0, 1], vec![2, 3]));
    assert_eq!(alone.appended.len(), batches);
}

#[test]
fn a_silent_member_is_removed_after_the_session_timeout() {
    for reloads in [false, true] {
        let alone = &mut coordinator();
        let (mut a, b) = pair(alone, Member::new("a"));
        if reloads {
            reload(alone);
        }
        wait(alone, 44);
        assert_eq!(a.beat(alone), [0, 1]);
        wait(alone, 1);
        assert_eq!(a.beat(alone), [0, 1, 2, 3]);
        assert_eq!(b.error(alone), ErrorCode::UnknownMemberId);
    }
}

#[test]
fn a_member_that_does_not_revoke_is_removed_after_its_rebalance_timeout() {
    for reloads in [false, true] {
        let alone = &mut coordinator();
        let (mut a, mut b) = (Member::new("a"), Member::new("b"));
        a.beat(alone);
        b.beat(alone);
        a.send(alone);
        if reloads {
            reload(alone);
        }
        wait(alone, 9);
        assert_eq!((a.error(alone), b.beat(alone)), (ErrorCode::None, vec![]));
        wait(alone, 1);
        assert_eq!(a.error(alone), ErrorCode::UnknownMemberId);
        assert_eq!(b.beat(alone), [0, 1, 2, 3]);
    }
}

#[test]
fn a_member_that_has_revoked_outlives_its_rebalance_timeout() {
    let alone = &mut coordinator();
    let (mut a, _) = pair(alone, Member::new("a"));
    wait(alone, 20);
    assert_eq!(a.beat(alone), [0, 1]);
}

#[test]
fn a_lost_response_is_sent_again() {
    let alone = &mut coordinator();
    let (mut a, b) = pair(alone, Member::new("a"));
    b.leave(alone, -1);
    alone.pass(Duration::from_millis(100));
    assert_eq!(a.send(alone).member_epoch, 3);
    assert_eq!((a.beat(alone), a.epoch()), (vec![0, 1, 2, 3], 3));
}

/// KAFKA-19233.
#[test]
fn a_fenced_member_joins_again_with_epoch_zero() {
    let alone = &mut coordinator();
    let (a, b) = pair(alone, Member::new("a"));
    let ahead = a.clone().with(|request| request.member_epoch = 3);
    assert_eq!(ahead.error(alone), ErrorCode::FencedMemberEpoch);
    let claims_too_much = a.with(|request| {
        (request.member_epoch, request.topic_partitions) = (1, b.request.topic_partitions);
    });
    assert_eq!(claims_too_much.error(alone), ErrorCode::FencedMemberEpoch);
    let mut again = Member::new("a");
    assert_eq!((again.beat(alone), again.epoch()), (vec![0, 1], 2));
}

#[test]
fn a_static_member_restarts_without_a_rebalance() {
    let alone = &mut coordinator();
    let process = |id| Member::new(id).with(|request| request.instance_id = Some("i".into()));
    let (a, mut b) = pair(alone, process("a"));
    assert_eq!(process("a2").error(alone), ErrorCode::UnreleasedInstanceId);
    a.clone().leave(alone, -2);
    assert_eq!(b.beat(alone), [2, 3]);
    reload(alone);
    let mut next = process("a2");
    assert_eq!((next.beat(alone), next.epoch()), (vec![0, 1], 2));
    assert_eq!(a.error(alone), ErrorCode::FencedInstanceId);
    next.leave(alone, -2);
    wait(alone, 44);
    assert_eq!(b.beat(alone), [2, 3]);
    wait(alone, 1);
    assert_eq!(b.beat(alone), [0, 1, 2, 3]);
}

#[test]
fn the_assignment_follows_the_topics() {
    let alone = &mut coordinator();
    let mut a =
        Member::new("a").with(|request| request.subscribed_topic_names = Some(vec!["late".into()]));
    assert_eq!(a.beat(alone), []);
    alone.create_topic("late", 1, 1);
    assert_eq!(a.beat(alone), [0]);
    let topic = CreatePartitionsTopic {
        name: "late".into(),
        count: 3,
        assignments: None,
    };
    let request = CreatePartitionsRequest {
        topics: vec![topic],
        timeout_ms: 1_000,
        ..CreatePartitionsRequest::default()
    };
    alone.ask(3, request.into());
    assert_eq!((a.beat(alone), a.epoch()), (vec![0, 1, 2], 3));
    alone.create_topic("unrelated", 1, 1);
    assert_eq!((a.beat(alone), a.epoch()), (vec![0, 1, 2], 3));
    alone.ask(5, delete("late"));
    alone.create_topic("late", 2, 1);
    assert_eq!(
        a.beat(alone),
        [],
        "it first revokes the partitions of the deleted topic"
    );
    assert_eq!(a.beat(alone), [0, 1]);
}

#[test]
fn a_pattern_matches_whole_names_and_new_topics() {
    let alone = &mut coordinator();
    let regex = |member: Member, regex: &str| {
        member.with(|request| request.subscribed_topic_regex = Some(regex.into()))
    };
    let mut a =
        regex(Member::new("a"), "log-[a-z]+").with(|request| request.subscribed_topic_names = None);
    alone.create_topic("log-a1", 3, 1);
    alone.create_topic("log-a", 1, 1);
    assert_eq!(a.beat(alone), [0]);
    reload(alone);
    alone.create_topic("log-b", 2, 1);
    assert_eq!(a.beat(alone), [0, 0, 1]);
    let before = describe(alone);
    for invalid in ["(", "a)|(b", "(x{1000}){1000}"] {
        assert_eq!(
            regex(a.clone(), invalid).error(alone),
            ErrorCode::InvalidRegularExpression
        );
    }
    assert_eq!(describe(alone), before);
    assert_eq!(regex(a, "").beat(alone), []);
}

#[test]
fn most_members_choose_the_assignor() {
    let alone = &mut coordinator();
    for (id, assignor, chosen) in [
        ("a", "range", "range"),
        ("b", "uniform", "uniform"),
        ("c", "range", "range"),
    ] {
        Member::new(id)
            .with(|request| request.server_assignor = Some(assignor.into()))
            .beat(alone);
        assert_eq!(describe(alone).assignor_name, chosen);
    }
}

#[test]
fn an_invalid_heartbeat_creates_no_group() {
    type Change = fn(&mut ConsumerGroupHeartbeatRequest);
    let alone = &mut coordinator_with(|config| config.max_message_bytes = 2_000);
    let cases: [(Change, _); 12] = [
        (
            |request| request.subscribed_topic_names = Some(vec![TOPIC.into(); 131_073]),
            ErrorCode::InvalidRequest,
        ),
        (
            |request| request.member_id = "".into(),
            ErrorCode::InvalidRequest,
        ),
        (
            |request| request.group_id = " ".into(),
            ErrorCode::InvalidRequest,
        ),
        (
            |request| request.instance_id = Some("".into()),
            ErrorCode::InvalidRequest,
        ),
        (
            |request| request.member_epoch = -2,
            ErrorCode::InvalidRequest,
        ),
        (
            |request| request.member_epoch = i32::MIN,
            ErrorCode::InvalidRequest,
        ),
        (
            |request| request.rebalance_timeout_ms = -1,
            ErrorCode::UnknownMemberId,
        ),
        (
            |request| request.subscribed_topic_names = None,
            ErrorCode::UnknownMemberId,
        ),
        (
            |request| request.member_epoch = 1,
            ErrorCode::UnknownMemberId,
        ),
        (
            |request| request.member_epoch = -1,
            ErrorCode::GroupIdNotFound,
        ),
        (
            |request| request.server_assignor = Some("x".repeat(32_767).into()),
            ErrorCode::UnsupportedAssignor,
        ),
        (
            |request| request.member_id = "x".repeat(32_767).into(),
            ErrorCode::UnknownServerError,
        ),
    ];
    for (change, expected) in cases {
        assert_eq!(Member::new("a").with(change).error(alone), expected);
        assert_eq!(code(describe(alone).error_code), ErrorCode::GroupIdNotFound);
    }
}

#[test]
fn a_join_may_omit_its_partitions_but_not_claim_any() {
    let alone = &mut coordinator();
    let mut a = Member::new("a");
    // The second join changes nothing, and must get the assignment all the same.
    for _ in 0..2 {
        a.request.topic_partitions = None;
        assert_eq!(a.beat(alone), [0, 1, 2, 3]);
        a.request.member_epoch = 0;
        assert_eq!(a.error(alone), ErrorCode::UnknownMemberId);
    }
}

#[test]
fn a_join_beyond_a_limit_changes_nothing() {
    let alone = &mut coordinator_with(|config| {
        config.max_message_bytes = 2_000;
        config.consumer_groups.max_size = 2;
    });
    alone.create_topic("wide", 300, 1);
    let (a, mut b) = pair(alone, Member::new("a"));
    let before = describe(alone);
    assert_eq!(
        Member::new("c").error(alone),
        ErrorCode::GroupMaxSizeReached
    );
    let greedy = a.with(|request| request.subscribed_topic_names = Some(vec!["wide".into()]));
    // Without its old partitions it would get all of the new ones at once, which no batch can hold.
    let greedy = greedy.with(|request| request.topic_partitions = Some(Vec::new()));
    assert_eq!(greedy.error(alone), ErrorCode::UnknownServerError);
    assert_eq!(b.beat(alone), [2, 3]);
    assert_eq!(describe(alone), before);
}

#[test]
fn version_zero_gets_its_member_id_from_the_coordinator() {
    let alone = &mut coordinator();
    let response = call!(
        alone,
        ConsumerGroupHeartbeat,
        0,
        Member::new("").request.into()
    );
    let id = response.member_id.expect("an id");
    assert_eq!((id.len(), &describe(alone).members[0].member_id), (22, &id));
}

#[test]
fn the_protocol_is_listed_only_where_it_is_served() {
    for (is_enabled, listed, expected) in [
        (false, 0, ErrorCode::UnsupportedVersion),
        (true, 2, ErrorCode::None),
    ] {
        let alone = &mut coordinator_with(|config| config.consumer_groups.is_enabled = is_enabled);
        let apis = call!(alone, ApiVersions, 0, ApiVersionsRequest::default()).api_keys;
        assert_eq!(
            apis.iter()
                .filter(|api| [68, 69].contains(&api.api_key))
                .count(),
            listed
        );
        assert_eq!(Member::new("a").error(alone), expected);
        assert_eq!(code(describe(alone).error_code), expected);
    }
}

#[test]
fn a_member_gets_the_partitions_in_its_rack() {
    let alone = &mut coordinator_with(|config| config.rack = Some("east".into()));
    alone.register_as(BrokerId(2), |request| request.rack = Some("west".into()));
    alone.create_topic("spread", 4, 1);
    let on_broker = |alone: &Alone, id| {
        let partitions = alone.node.image().topics["spread"].partitions.iter();
        let here = partitions
            .zip(0..)
            .filter(|(one, _)| one.replicas == [BrokerId(id)]);
        Vec::from_iter(here.map(|(_, number)| number))
    };
    let mut members = ["a", "b"].map(|id| {
        Member::new(id).with(|request| request.subscribed_topic_names = Some(vec!["spread".into()]))
    });
    for (racks, brokers) in [(["east", "west"], [1, 2]), (["west", "east"], [2, 1])] {
        for _ in 0..4 {
            for (member, rack) in members.iter_mut().zip(racks) {
                member.request.rack_id = Some(rack.into());
                member.beat(alone);
            }
        }
        let expected = brokers.map(|id| on_broker(alone, id));
        assert_eq!(members.each_ref().map(Member::owned), expected);
    }
}

#[test]
fn a_costly_pattern_is_matched_over_several_heartbeats() {
    let alone = &mut coordinator();
    // Each name takes the lazy DFA through states that it has not seen.
    for number in 0..100u64 {
        let bits = format!("{:064b}", number.wrapping_mul(0x9E37_79B9_7F4A_7C15));
        alone.create_topic(&format!("x{bits}"), 1, 1);
    }
    let mut a = Member::new("a").with(|request| {
        request.subscribed_topic_names = None;
        request.subscribed_topic_regex = Some("(.*0.{900}|x.*)".into());
    });
    assert_eq!(a.beat(alone), []);
    assert!((0..20).any(|_| a.beat(alone).len() == 100));
}

#[test]
fn a_departure_is_acted_on_after_a_pause_or_with_the_next_join() {
    for has_join in [false, true] {
        let alone = &mut coordinator();
        let (mut a, b) = pair(alone, Member::new("a"));
        b.leave(alone, -1);
        assert_eq!(a.beat(alone), [0, 1]);
        assert_eq!(a.send(alone).heartbeat_interval_ms, 100);
        if has_join {
            assert_eq!(Member::new("c").beat(alone), [2, 3]);
        } else {
            alone.pass(Duration::from_millis(100));
            assert_eq!(a.beat(alone), [0, 1, 2, 3]);
        }
        assert_eq!(a.send(alone).heartbeat_interval_ms, 500);
    }
}

#[test]
fn a_series_of_new_topics_causes_one_rebalance() {
    let alone = &mut coordinator();
    let mut a = Member::new("a").with(|request| {
        request.subscribed_topic_names = None;
        request.subscribed_topic_regex = Some("log-.".into());
    });
    a.beat(alone);
    let epoch = a.epoch();
    for name in ["log-a", "log-b"] {
        alone.create_topic(name, 1, 1);
        assert_eq!(a.beat(alone), []);
        alone.pass(Duration::from_millis(100));
    }
    assert_eq!((a.beat(alone), a.epoch()), (vec![0, 0], epoch + 1));
}
