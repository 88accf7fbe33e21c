//! Joining, reconciling, leaving and timing out.

use highwater_core::wire::generated::streams_group_heartbeat_request::{Endpoint, TaskOffset};

use super::*;

#[test]
fn an_active_task_moves_only_after_its_owner_has_revoked_it() {
    let alone = &mut ready(0);
    let (mut a, mut b) = (Thread::new("a"), Thread::new("b"));
    assert_eq!((a.active(alone), a.epoch()), (vec![0, 1, 2, 3], 1));
    assert_eq!((b.active(alone), b.epoch()), (vec![], 2));
    assert_eq!(b.send(alone).heartbeat_interval_ms, 500);
    assert_eq!((a.active(alone), a.epoch()), (vec![0, 1], 1));
    let silent = a.clone().with(|request| {
        (request.active_tasks, request.standby_tasks) = (None, None);
        request.warmup_tasks = None;
    });
    assert_eq!(silent.send(alone).member_epoch, 1, "it confirms nothing");
    reload(alone);
    assert_eq!(b.active(alone), []);
    assert_eq!(described(alone).group_state, "Reconciling");
    assert_eq!((a.active(alone), a.epoch()), (vec![0, 1], 2));
    assert_eq!(b.active(alone), [2, 3]);
    assert_eq!(b.send(alone).heartbeat_interval_ms, 5_000);
    assert_eq!(described(alone).group_state, "Stable");
    reload(alone);
    let batches = alone.appended.len();
    assert_eq!((a.active(alone), b.active(alone)), (vec![0, 1], vec![2, 3]));
    assert_eq!(alone.appended.len(), batches, "a stable group is silent");
}

#[test]
fn a_task_changes_its_role_in_place() {
    let alone = &mut ready(1);
    let (mut a, mut b) = (Thread::new("a"), Thread::new("b"));
    assert_eq!(a.beat(alone), (vec![0, 1, 2, 3], vec![]));
    assert_eq!(b.beat(alone), (vec![], vec![0, 1]));
    assert_eq!(a.beat(alone), (vec![0, 1], vec![2, 3]));
    assert_eq!(b.beat(alone), (vec![], vec![0, 1]));
    a.beat(alone);
    assert_eq!(b.beat(alone), (vec![2, 3], vec![0, 1]));
    a.leave(alone, -1);
    assert_eq!(b.beat(alone), (vec![0, 1, 2, 3], vec![]));
}

#[test]
fn a_process_never_has_a_task_on_two_threads() {
    let alone = &mut ready(1);
    let (a, mut b1) = two(alone, Thread::new("a"), Thread::new("b1"));
    a.leave(alone, -1);
    let mut b2 = Thread::new("b2");
    assert_eq!(b2.beat(alone), (vec![], vec![]), "b1 has the standbys");
    assert_eq!(b1.beat(alone), (vec![2, 3], vec![]));
    assert_eq!(b2.beat(alone), (vec![], vec![]), "b1 has not confirmed");
    b1.beat(alone);
    assert_eq!(b2.beat(alone), (vec![0, 1], vec![]));
}

#[test]
fn a_response_waits_until_the_assignment_is_committed() {
    let alone = &mut ready(0);
    alone.slow = true;
    // The second request writes nothing, and still reports what the first has written.
    for _ in 0..2 {
        let request = Thread::new("a").request;
        alone.send(1, Body::StreamsGroupHeartbeat(request.into()));
    }
    assert_eq!(alone.replies, []);
    alone.flush();
    assert_eq!(alone.replies.len(), 2);
}

#[test]
fn a_member_that_is_silent_or_does_not_revoke_is_removed() {
    for reloads in [false, true] {
        let alone = &mut ready(0);
        let (mut a, b) = two(alone, Thread::new("a"), Thread::new("b"));
        if reloads {
            reload(alone);
        }
        wait(alone, 44);
        assert_eq!(a.active(alone), [0, 1]);
        wait(alone, 1);
        assert_eq!(a.active(alone), [0, 1, 2, 3]);
        assert_eq!(b.error(alone), ErrorCode::UnknownMemberId);
        let mut c = Thread::new("c");
        c.beat(alone);
        a.send(alone);
        if reloads {
            reload(alone);
        }
        wait(alone, 9);
        assert_eq!((a.error(alone), c.active(alone)), (ErrorCode::None, vec![]));
        wait(alone, 1);
        assert_eq!(a.error(alone), ErrorCode::UnknownMemberId);
        assert_eq!(c.active(alone), [0, 1, 2, 3]);
    }
}

#[test]
fn a_lost_response_is_sent_again_and_any_other_epoch_is_fenced() {
    let alone = &mut ready(1);
    let (mut a, b) = two(alone, Thread::new("a"), Thread::new("b"));
    b.leave(alone, -1);
    assert_eq!(a.send(alone).member_epoch, 3);
    assert_eq!((a.active(alone), a.epoch()), (vec![0, 1, 2, 3], 3));
    for epoch in [1, 4] {
        let other = a.clone().with(|request| request.member_epoch = epoch);
        assert_eq!(other.error(alone), ErrorCode::FencedMemberEpoch);
    }
    assert_eq!(Thread::new("a").active(alone), [0, 1, 2, 3]);
}

#[test]
fn a_static_member_gets_its_tasks_back() {
    let alone = &mut ready(1);
    let named = |id| Thread::new(id).with(|request| request.instance_id = Some("i".into()));
    let (old, mut b) = two(alone, named("a1"), Thread::new("b"));
    let mut new = named("a2");
    assert_eq!(new.error(alone), ErrorCode::UnreleasedInstanceId);
    old.clone().leave(alone, -2);
    assert_eq!(b.beat(alone), (vec![2, 3], vec![0, 1]));
    assert_eq!(new.beat(alone), (vec![0, 1], vec![2, 3]));
    assert_eq!(b.beat(alone), (vec![2, 3], vec![0, 1]));
    assert_eq!(old.error(alone), ErrorCode::FencedInstanceId);
    new.leave(alone, -2);
    wait(alone, 44);
    b.beat(alone);
    wait(alone, 1);
    assert_eq!(b.active(alone), [0, 1, 2, 3]);
}

#[test]
fn the_first_assignment_waits_for_more_members_and_follows_their_state() {
    let alone = &mut coordinator();
    alone.create_topic(CHANGELOG, 4, 1);
    let on_disk = [0, 2].map(|partition| TaskOffset {
        subtopology_id: "0".into(),
        partition,
        offset: 7,
    });
    let mut a = Thread::new("a");
    let mut b = Thread::new("b").with(|request| request.task_offsets = Some(on_disk.into()));
    assert_eq!(a.statuses(alone), [5]);
    wait(alone, 2);
    assert_eq!(b.exchange(alone).heartbeat_interval_ms, 1_000);
    assert_eq!(a.active(alone), []);
    let group = described(alone);
    assert_eq!(group.group_state, "Assigning");
    assert_eq!(group.members[1].task_offsets.len(), 2);
    wait(alone, 1);
    assert_eq!((a.active(alone), b.active(alone)), (vec![1, 3], vec![0, 2]));
    assert_eq!(a.statuses(alone), []);
}

#[test]
fn a_shutdown_request_reaches_all_members_until_the_last_has_left() {
    let alone = &mut ready(0);
    let (a, mut b) = two(alone, Thread::new("a"), Thread::new("b"));
    a.with(|request| request.shutdown_application = true)
        .leave(alone, -1);
    assert_eq!(b.statuses(alone), [4]);
    b.leave(alone, -1);
    assert_eq!(Thread::new("c").statuses(alone), []);
}

#[test]
fn members_learn_which_endpoint_has_which_partitions() {
    let alone = &mut ready(0);
    let at = |id, port| {
        let host = "host".into();
        Thread::new(id).with(|request| request.user_endpoint = Some(Endpoint { host, port }))
    };
    let endpoints = |thread: &mut Thread, alone: &mut Alone| {
        let rows = thread.exchange(alone).partitions_by_user_endpoint?;
        let rows = rows.into_iter().map(|row| {
            let topics = row.active_partitions.into_iter();
            let numbers = topics.flat_map(|topic| topic.partitions);
            (row.user_endpoint.port, Vec::from_iter(numbers))
        });
        Some(Vec::from_iter(rows))
    };
    let (mut a1, a2) = two(alone, at("a1", 1), at("a2", 1));
    let threads_together = Some(vec![(1, vec![0, 1, 2, 3])]);
    assert_eq!(endpoints(&mut a1, alone), threads_together);
    assert_eq!(endpoints(&mut a1, alone), None);
    a2.leave(alone, -1);
    at("b", 2).beat(alone);
    reload(alone);
    let apart = Some(vec![(1, vec![0, 1]), (2, vec![2, 3])]);
    assert_eq!(endpoints(&mut a1, alone), apart);
}

#[test]
fn a_malformed_or_oversized_request_changes_nothing() {
    let alone = &mut coordinator_with(|config| config.streams_groups.max_size = 1);
    let faults: [fn(&mut StreamsGroupHeartbeatRequest); 7] = [
        |request| request.member_id = " ".into(),
        |request| request.member_epoch = 1,
        |request| request.topology = None,
        |request| request.rebalance_timeout_ms = -1,
        |request| request.warmup_tasks = None,
        |request| request.active_tasks = Some(vec![TaskIds::default()]),
        |request| request.task_offsets = Some(vec![TaskOffset::default(); 65_537]),
    ];
    for fault in faults {
        let error = Thread::new("a").with(fault).error(alone);
        assert_eq!(error, ErrorCode::InvalidRequest);
    }
    let huge = Thread::new("a").with_topology(|topology| {
        topology.subtopologies[0].source_topics = vec!["t".repeat(200).into(); 6_000];
    });
    assert_eq!(huge.error(alone), ErrorCode::UnknownServerError);
    assert_eq!(
        code(described(alone).error_code),
        ErrorCode::GroupIdNotFound
    );
    Thread::new("a").beat(alone);
    let error = Thread::new("b").error(alone);
    assert_eq!(error, ErrorCode::GroupMaxSizeReached);
}
