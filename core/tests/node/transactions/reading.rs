//! What is read of transactions.

use highwater_core::log::{Aborted, txn_index};
use highwater_core::wire::generated::ListOffsetsRequest;
use highwater_core::wire::generated::list_offsets_request::{
    ListOffsetsPartition, ListOffsetsTopic,
};
use highwater_core::{LogEvent, SegmentId};

use super::*;
use crate::alone::delete_below;

#[test]
fn what_a_transaction_writes_is_read_once_it_is_committed() {
    let mut alone = node();
    let by = writer(&mut alone);
    assert_eq!(read(&mut alone), (0, vec![]));
    assert_eq!(end(&mut alone, by, true), 0);
    // With the marker.
    assert_eq!(read(&mut alone), (2, vec![]));
    // It has not heard the answer.
    assert_eq!(end(&mut alone, by, true), 0);
    let not_so = ErrorCode::InvalidTxnState.code();
    assert_eq!(end(&mut alone, by, false), not_so);
}

#[test]
fn what_is_aborted_is_passed_over() {
    let mut alone = node();
    let by = writer(&mut alone);
    assert_eq!(end(&mut alone, by, false), 0);
    assert_eq!(read(&mut alone), (2, vec![(by.id, 0)]));
    // Who has room for nothing is given the first batch all the same.
    let mut request = crate::fetch::fetch("t", 0, 0, 0);
    request.isolation_level = 1;
    request.topics[0].partitions[0].partition_max_bytes = 0;
    let Reply::Fetch(reply) = alone.ask(11, Body::Fetch(request)) else {
        panic!("records");
    };
    assert_eq!(reply.plans.len(), 1);
    assert_eq!(readable(&reply.response), (2, vec![(by.id, 0)]));
}

#[test]
fn what_was_aborted_long_ago_stands_in_an_index() {
    // A segment for each batch.
    let mut alone = node_with(|config| config.segment_bytes = 1);
    let by = writer(&mut alone);
    assert_eq!(end(&mut alone, by, false), 0);
    // That of the marker's segment is written once another follows.
    assert_eq!(alone.indexes.len(), 0);
    writer(&mut alone);
    assert_eq!(alone.indexes.len(), 1);
    assert_eq!(read(&mut alone), (2, vec![(by.id, 0)]));
    // It is damaged: the log is opened again, and has the same in it.
    let (&(log, segment), _) = alone.indexes.first_key_value().expect("an index");
    for (lost, cuts) in [(SegmentId::new(99), 0), (segment, 1)] {
        alone.take(Event::Log(log, LogEvent::IndexLost(lost)));
        assert_eq!(alone.cuts.len(), cuts);
    }
}

#[test]
fn what_is_certain_does_not_end_before_the_log_begins() {
    let mut alone = node();
    writer(&mut alone);
    alone.ask(2, delete_below("t", 0, 1));
    assert_eq!(partition(&alone, "t").stable(), 1);
}

#[test]
fn who_waits_is_told_what_was_aborted() {
    let mut alone = node();
    let by = writer(&mut alone);
    let waits = alone.send(11, fetch_request(1));
    assert!(alone.replies.is_empty());
    let ends = alone.send(2, end_request(by, false));
    let replies: Vec<ReqId> = alone.replies.iter().map(|(id, _)| *id).collect();
    assert!(replies.contains(&waits) && replies.contains(&ends));
    let fetched = alone.replies.iter().find(|(id, _)| *id == waits);
    let Some((_, Reply::Fetch(reply))) = fetched else {
        panic!("records");
    };
    assert_eq!(readable(&reply.response), (2, vec![(by.id, 0)]));
}

#[test]
fn the_end_of_a_log_is_what_is_certain_for_who_wants_that() {
    let mut alone = node();
    writer(&mut alone);
    for (isolation_level, timestamp, offset) in [(0, -1, 1), (1, -1, 0), (1, 0, -1)] {
        let request = ListOffsetsRequest {
            replica_id: -1,
            isolation_level,
            topics: vec![ListOffsetsTopic {
                name: "t".into(),
                partitions: vec![ListOffsetsPartition {
                    timestamp,
                    current_leader_epoch: -1,
                    ..ListOffsetsPartition::default()
                }],
                ..ListOffsetsTopic::default()
            }],
            ..ListOffsetsRequest::default()
        };
        alone.searches = true;
        let Reply::Body(Response::ListOffsets(answer)) = alone.ask(7, Body::ListOffsets(request))
        else {
            panic!("an answer of the same kind");
        };
        assert_eq!(answer.topics[0].partitions[0].offset, offset);
    }
}

/// One that began before another may end after it.
#[test]
fn a_piece_of_an_index_begins_with_its_earliest_transaction() {
    let aborted = |producer, first, last| Aborted {
        producer,
        first,
        last,
        stable: first,
    };
    let both = [aborted(1, 5, 6), aborted(2, 3, 8)];
    let (_, pieces) = txn_index(SegmentId::new(0), &both);
    assert_eq!((pieces[0].first, pieces[0].last), (3, 8));
}

#[test]
fn one_index_is_written_after_the_other() {
    let mut alone = node_with(|config| config.segment_bytes = 1);
    for indexes in 0..3 {
        let by = writer(&mut alone);
        assert_eq!(alone.indexes.len(), indexes);
        assert_eq!(end(&mut alone, by, false), 0);
    }
}

#[test]
fn who_reads_what_is_not_certain_is_woken_within_a_transaction() {
    let mut alone = node();
    let by = writer(&mut alone);
    let waits = alone.send(11, Body::Fetch(crate::fetch::fetch("t", 0, 1, 1)));
    alone.send(9, request(Producer { sequence: 1, ..by }, Some(ID)));
    assert!(alone.replies.iter().any(|(id, _)| *id == waits));
}
