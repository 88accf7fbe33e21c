//! Reads of local logs wait for a slot, so that their batches are not all in memory at once.

use std::ops::Range;

use highwater_core::api::{Body, Reply, Response};
use highwater_core::records::build::NewRecord;
use highwater_core::wire::generated::ListOffsetsRequest;
use highwater_core::wire::generated::list_offsets_request::{
    ListOffsetsPartition, ListOffsetsTopic,
};
use highwater_core::{ConnId, Event, Lost, Offset, ReqId};

use crate::alone::{Alone, delete_below, produce_of};

const SLOTS: usize = 16;
const PARTITIONS: i32 = 50;
const MAX_TIMESTAMP: i64 = -3;

/// Returns a node with one record in each partition of `wide`, whose reads complete only when the test says so.
fn node() -> Alone {
    let mut alone = Alone::new();
    alone.create_topic("wide", PARTITIONS, 1);
    let record = NewRecord {
        timestamp: 10,
        ..NewRecord::default()
    };
    let all = Vec::from_iter((0..PARTITIONS).map(|number| ("wide", number)));
    alone.ask(9, produce_of(record, -1, 1000, &all));
    (alone.searches, alone.reads_late) = (true, true);
    alone
}

fn search(alone: &mut Alone, partitions: Range<i32>, timestamp: i64) -> ReqId {
    let partitions = partitions.map(|partition_index| ListOffsetsPartition {
        partition_index,
        timestamp,
        ..ListOffsetsPartition::default()
    });
    let request = ListOffsetsRequest {
        replica_id: -1,
        topics: vec![ListOffsetsTopic {
            name: "wide".into(),
            partitions: partitions.collect(),
            ..ListOffsetsTopic::default()
        }],
        ..ListOffsetsRequest::default()
    };
    alone.send(7, Body::ListOffsets(request))
}

/// Completes reads until a request is answered. Returns its id, and the error code and the offset of each row.
fn next_response(alone: &mut Alone) -> (ReqId, Vec<(i16, Offset)>) {
    while alone.replies.is_empty() {
        assert!((1..=SLOTS).contains(&alone.read.len()));
        let read = alone.read.remove(0);
        alone.take(read);
    }
    let (id, Reply::Body(Response::ListOffsets(response))) = alone.replies.remove(0) else {
        panic!("only ListOffsets is pending");
    };
    let rows = response.topics[0].partitions.iter();
    (id, rows.map(|row| (row.error_code, row.offset)).collect())
}

#[test]
fn searches_take_turns_and_all_end() {
    for timestamp in [5, MAX_TIMESTAMP] {
        let mut alone = node();
        search(&mut alone, 0..PARTITIONS, timestamp);
        assert_eq!(alone.read.len(), SLOTS);
        assert_eq!(next_response(&mut alone).1, [(0, 0); PARTITIONS as usize]);
    }
}

#[test]
fn a_small_search_does_not_wait_for_a_large_one() {
    let mut alone = node();
    let large = search(&mut alone, 0..PARTITIONS, 5);
    alone.conn = ConnId(large.conn.0 + 1);
    let small = search(&mut alone, 0..1, 5);
    assert_eq!(next_response(&mut alone).0, small);
    assert_eq!(next_response(&mut alone).0, large);
}

#[test]
fn the_reads_of_a_closed_connection_keep_their_slots_until_they_complete() {
    let mut alone = node();
    let gone = search(&mut alone, 0..PARTITIONS, 5);
    alone.take(Event::Lost(Lost::Connection(gone.conn)));
    alone.conn = ConnId(gone.conn.0 + 1);
    let next = search(&mut alone, 0..1, 5);
    assert_eq!(alone.read.len(), SLOTS);
    assert_eq!(next_response(&mut alone), (next, vec![(0, 0)]));
    assert!(alone.read.is_empty());
}

#[test]
fn a_queued_search_whose_records_are_deleted_finds_nothing() {
    let mut alone = node();
    search(&mut alone, 0..PARTITIONS, 5);
    alone.ask(2, delete_below("wide", PARTITIONS - 1, 1));
    assert_eq!(next_response(&mut alone).1.last(), Some(&(0, -1)));
}
