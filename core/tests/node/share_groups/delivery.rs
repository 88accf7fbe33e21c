//! Sessions, locks and acknowledgements.

use highwater_core::metadata::Record;
use highwater_core::wire::generated::share_state_request::ShareStateWrite;
use highwater_core::wire::generated::{ScramCredentialRecord, ShareStateRequest};
use highwater_core::{ConnId, Event, Lost, Notice};

use super::*;
use crate::alone::delete_below;

#[test]
fn members_share_a_partition_and_hold_different_records() {
    let alone = &mut node_with(&[]);
    let (mut a, mut b) = (Member::join(alone, "a"), Member::join(alone, "b"));
    (0..2).for_each(|_| produce_plain(alone, 2));
    assert_eq!(
        a.fetch_with(alone, |request| request.max_records = 1),
        [(0, 1), (1, 1)],
        "a batch is completed"
    );
    assert_eq!(
        b.fetch_with(alone, |request| (
            request.max_records,
            request.share_acquire_mode
        ) = (1, 1)),
        [(2, 1)]
    );
    assert_eq!(
        b.ack(alone, 0, AckType::Accept),
        ErrorCode::InvalidRecordState
    );
    assert_eq!(
        [
            a.ack(alone, 0, AckType::Accept),
            a.ack(alone, 1, AckType::Release)
        ],
        [ErrorCode::None; 2]
    );
    assert_eq!(b.fetch(alone), [(1, 2), (3, 1)]);
    let row = described(alone);
    assert_eq!(
        (row.start_offset, row.lag, row.in_flight, row.redeliveries),
        (1, 3, 3, 1)
    );
}

#[test]
fn a_fetch_locks_only_the_batches_that_fit() {
    let alone = &mut node_with(&[]);
    (0..3).for_each(|_| produce_plain(alone, 1));
    let len = alone.batches("t", 0)[0].len() as i32;
    let mut a = Member::join(alone, "a");
    assert_eq!(a.fetch_with(alone, |request| request.max_bytes = 0), []);
    assert_eq!(
        a.fetch_with(alone, |request| request.max_bytes = 1),
        [(0, 1)]
    );
    assert_eq!(
        a.fetch_with(alone, |request| request.max_bytes = 2 * len - 1),
        [(1, 1)]
    );
}

#[test]
fn a_waiting_fetch_ends_when_a_credential_is_deleted() {
    let alone = &mut node_with(&[]);
    let mut member = Member::join(alone, "a");
    let waiting = member.send_fetch(alone, |request| request.max_wait_ms = 60_000);
    alone.learn_of(Record::ScramCredential(ScramCredentialRecord {
        user: "alice".into(),
        mechanism: 1,
        removed: true,
        ..Default::default()
    }));
    produce_plain(alone, 1);
    assert_eq!(take_reply(alone, waiting).map(acquired), Some(vec![]));
    assert_eq!(member.fetch(alone), [(0, 1)]);
}

#[test]
fn a_waiting_fetch_gets_new_records_and_those_whose_lock_expires() {
    let alone = &mut node_with(&[]);
    let (mut a, mut b) = (Member::join(alone, "a"), Member::join(alone, "b"));
    let first = a.send_fetch(alone, |request| request.max_wait_ms = 60_000);
    let second = b.send_fetch(alone, |request| request.max_wait_ms = 60_000);
    produce_plain(alone, 1);
    assert_eq!(take_reply(alone, first).map(acquired), Some(vec![(0, 1)]));
    wait(alone, 29_999);
    assert_eq!(take_reply(alone, second), None);
    wait(alone, 1);
    assert_eq!(take_reply(alone, second).map(acquired), Some(vec![(0, 2)]));
    assert_eq!(
        a.ack(alone, 0, AckType::Accept),
        ErrorCode::InvalidRecordState
    );
}

#[test]
fn a_closed_connection_releases_its_records() {
    let alone = &mut node_with(&[]);
    produce_plain(alone, 1);
    let mut a = Member::join(alone, "a");
    a.fetch(alone);
    alone.take(Event::Lost(Lost::Connection(ConnId(1))));
    assert_eq!(
        a.ack(alone, 0, AckType::Accept),
        ErrorCode::ShareSessionNotFound
    );
    assert_eq!(Member::join(alone, "b").fetch(alone), [(0, 2)]);
}

#[test]
fn a_request_out_of_order_changes_nothing() {
    let alone = &mut node_with(&[]);
    produce_plain(alone, 1);
    let mut a = Member::join(alone, "a");
    a.fetch(alone);
    a.epoch = 7;
    assert_eq!(
        a.ack(alone, 0, AckType::Accept),
        ErrorCode::InvalidShareSessionEpoch
    );
    a.epoch = 1;
    assert_eq!(a.ack(alone, -1, AckType::Accept), ErrorCode::InvalidRequest);
    assert_eq!(
        a.ack(alone, Offset::MAX, AckType::Accept),
        ErrorCode::InvalidRequest
    );
    assert_eq!(a.ack(alone, 0, AckType::Accept), ErrorCode::None);
}

#[test]
fn responses_wait_for_the_commit_and_an_acquisition_that_times_out_is_undone() {
    let alone = &mut node_with(&[]);
    produce_plain(alone, 2);
    let mut a = Member::join(alone, "a");
    a.fetch_with(alone, |request| {
        (request.max_records, request.share_acquire_mode) = (1, 1)
    });
    alone.slow = true;
    let (ack, fetch) = (
        a.send_ack(alone, 0, AckType::Accept),
        a.send_fetch(alone, |_| {}),
    );
    wait(alone, 4_999);
    assert_eq!(alone.replies, []);
    wait(alone, 1);
    assert_eq!(
        take_reply(alone, ack).map(ack_error),
        Some(ErrorCode::CoordinatorNotAvailable)
    );
    assert_eq!(take_reply(alone, fetch).map(acquired), Some(vec![]));
    alone.slow = false;
    alone.flush();
    wait(alone, 50);
    assert_eq!(a.fetch(alone), [(1, 1)]);
}

#[test]
fn accepts_and_delivery_counts_survive_a_failover() {
    let alone = &mut node_with(&[]);
    produce_plain(alone, 3);
    let mut a = Member::join(alone, "a");
    a.fetch(alone);
    a.ack(alone, 1, AckType::Accept);
    fail_over(alone);
    assert_eq!(
        a.ack(alone, 0, AckType::Accept),
        ErrorCode::InvalidRecordState
    );
    assert_eq!(a.fetch(alone), [(0, 2), (2, 2)]);
}

#[test]
fn a_leader_delivers_nothing_after_another_has_loaded_the_state() {
    let alone = &mut node_with(&[]);
    let mut a = Member::join(alone, "a");
    a.fetch(alone);
    let load = ShareStateWrite {
        topic_id: topic_id(alone),
        leader_epoch: 9,
        token: -1,
        ..Default::default()
    };
    alone.ask_as_broker(
        0,
        Body::ShareState(ShareStateRequest {
            group_id: GROUP,
            partitions: vec![load],
        }),
    );
    produce_plain(alone, 1);
    assert_eq!([a.fetch(alone), a.fetch(alone)], [[], []]);
}

#[test]
fn a_write_that_arrives_after_its_successor_is_rejected() {
    let alone = &mut node_with(&[]);
    Member::join(alone, "a");
    let mut write = |token, sequence| {
        let partitions = vec![ShareStateWrite {
            topic_id: topic_id(alone),
            token,
            sequence,
            ..Default::default()
        }];
        match alone.ask_as_broker(
            0,
            Body::ShareState(ShareStateRequest {
                group_id: GROUP,
                partitions,
            }),
        ) {
            Reply::Body(Response::ShareState(mut response)) => response.partitions.remove(0),
            other => panic!("{other:?}"),
        }
    };
    let token = write(-1, 0).token;
    assert_eq!(
        [2, 1].map(|sequence| code(write(token, sequence).error_code)),
        [ErrorCode::None, ErrorCode::FencedStateEpoch]
    );
}

#[test]
fn a_group_starts_where_its_config_says() {
    for (reset, first) in [
        ("earliest", 0),
        ("by_duration:PT15S", 1),
        ("by_duration:PT1S", 2),
        ("latest", 2),
    ] {
        let alone = &mut node_with(&[("share.auto.offset.reset", reset)]);
        for _ in 0..2 {
            produce_plain(alone, 1);
            wait(alone, 10_000);
        }
        Member::join(alone, "a").fetch(alone);
        assert_eq!(described(alone).start_offset, first, "{reset}");
    }
}

#[test]
fn deleted_records_are_skipped_with_a_warning() {
    let alone = &mut node_with(&[]);
    (0..3).for_each(|_| produce_plain(alone, 1));
    let mut a = Member::join(alone, "a");
    a.fetch_with(alone, |request| request.max_records = 1);
    alone.ask(2, delete_below("t", 0, 2));
    assert_eq!(a.ack(alone, 0, AckType::Release), ErrorCode::None);
    assert_eq!(a.fetch(alone), [(2, 1)]);
    // The held record counts once its member has released it.
    let deleted = alone.noted.iter().filter_map(|note| match note {
        Notice::ShareRecordsDeleted { records, .. } => Some(*records),
        _ => None,
    });
    assert_eq!(Vec::from_iter(deleted), [1, 1]);
}

#[test]
fn locks_outlast_a_new_epoch_of_the_same_leader() {
    let alone = &mut node_with(&[]);
    produce_plain(alone, 1);
    let (mut a, mut b) = (Member::join(alone, "a"), Member::join(alone, "b"));
    assert_eq!(a.fetch(alone), [(0, 1)]);
    alone.elect("t", 1);
    assert_eq!(b.fetch(alone), []);
    assert_eq!(a.ack(alone, 0, AckType::Accept), ErrorCode::None);
}

#[test]
fn a_last_delivery_is_alone_and_repeated_disconnects_back_off() {
    let alone = &mut node_with(&[("share.delivery.count.limit", "2")]);
    produce_plain(alone, 2);
    assert_eq!(Member::join(alone, "a").fetch(alone), [(0, 1), (1, 1)]);
    alone.take(Event::Lost(Lost::Connection(ConnId(1))));
    assert_eq!(Member::join(alone, "b").fetch(alone), [(0, 2)]);

    let alone = &mut node_with(&[("share.retry.backoff.ms", "1000")]);
    produce_plain(alone, 1);
    for (member, deliveries) in [("a", 1), ("b", 2)] {
        assert_eq!(Member::join(alone, member).fetch(alone), [(0, deliveries)]);
        alone.take(Event::Lost(Lost::Connection(ConnId(1))));
    }
    let mut c = Member::join(alone, "c");
    assert_eq!(c.fetch(alone), []);
    wait(alone, 2_000);
    assert_eq!(c.fetch(alone), [(0, 3)]);
}

#[test]
fn a_long_lock_ends_when_its_session_is_opened_again() {
    let alone = &mut node_with(&[("share.queue.job.timeout.ms", "3600000")]);
    produce_plain(alone, 1);
    let mut a = Member::join(alone, "a");
    assert_eq!(a.fetch(alone), [(0, 1)]);
    wait(alone, 61_000);
    assert_eq!(a.fetch(alone), []);
    a.epoch = 0;
    assert_eq!(a.fetch(alone), [(0, 2)]);
}

#[test]
fn a_load_that_arrives_after_its_retry_does_not_fence_the_leader() {
    let alone = &mut node_with(&[]);
    Member::join(alone, "a");
    let mut send = |leader_epoch, token, lost_loads| {
        let partitions = vec![ShareStateWrite {
            topic_id: topic_id(alone),
            leader_epoch,
            token,
            sequence: 1,
            lost_loads,
            ..Default::default()
        }];
        match alone.ask_as_broker(
            0,
            Body::ShareState(ShareStateRequest {
                group_id: GROUP,
                partitions,
            }),
        ) {
            Reply::Body(Response::ShareState(mut response)) => response.partitions.remove(0),
            other => panic!("{other:?}"),
        }
    };
    let token = send(0, -1, 1).token;
    assert_eq!(
        send(0, -1, 0).error_code,
        ErrorCode::FencedStateEpoch.code()
    );
    assert_eq!(send(0, token, 1).error_code, 0);
    assert_eq!(
        send(1, -1, 0).error_code,
        0,
        "another process has its own count"
    );
}
