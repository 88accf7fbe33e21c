//! Consumers find out whether the log that they read was cut, or is another one.

use highwater_core::Offset;
use highwater_core::api::{Body, Reply, Response};
use highwater_core::log::Log;
use highwater_core::records::build::NewRecord;
use highwater_core::replica::{diverging, parting};
use highwater_core::wire::generated::OffsetForLeaderEpochRequest;
use highwater_core::wire::generated::offset_for_leader_epoch_request::{
    OffsetForLeaderPartition, OffsetForLeaderTopic,
};

use crate::alone::{Alone, delete_below, produce_of};

/// The epoch that is told to who asks for `leader_epoch`, and its end.
fn end_of(alone: &mut Alone, leader_epoch: i32) -> (i32, Offset) {
    let partition = OffsetForLeaderPartition {
        leader_epoch,
        ..OffsetForLeaderPartition::default()
    };
    let request = OffsetForLeaderEpochRequest {
        replica_id: -2,
        topics: vec![OffsetForLeaderTopic {
            topic: "t".into(),
            partitions: vec![partition],
            ..OffsetForLeaderTopic::default()
        }],
        ..OffsetForLeaderEpochRequest::default()
    };
    match alone.ask(4, Body::OffsetForLeaderEpoch(request)) {
        Reply::Body(Response::OffsetForLeaderEpoch(answer)) => {
            let row = &answer.topics[0].partitions[0];
            assert_eq!(row.error_code, 0);
            (row.leader_epoch, row.end_offset)
        }
        other => panic!("an answer of the same kind, not {other:?}"),
    }
}

#[test]
fn an_epoch_that_has_not_come_yet_is_that_of_another_log() {
    let mut alone = Alone::new();
    alone.ask(9, produce_of(NewRecord::default(), -1, 1000, &[("t", 0)]));
    assert_eq!(end_of(&mut alone, 0), (0, 1));
    assert_eq!(end_of(&mut alone, 1), (-1, -1));
    assert_eq!(end_of(&mut alone, -1), (-1, -1));
}

#[test]
fn an_epoch_of_which_nothing_is_left_ended_where_the_log_begins() {
    let mut alone = Alone::new().restart();
    alone.ask(9, produce_of(NewRecord::default(), -1, 1000, &[("t", 0)]));
    assert_eq!(end_of(&mut alone, 1), (1, 1));
    assert_eq!(end_of(&mut alone, 0), (0, 0));
}

fn log(alone: &Alone) -> &Log {
    let mut partitions = alone.node.partitions();
    let topic = partitions.find(|partition| &*partition.topic == "t");
    let log = topic.and_then(|partition| partition.log());
    log.expect("it is here")
}

/// A record of the epoch 0, and one of the epoch 2: nobody led in between.
fn write_in_two_epochs(alone: &mut Alone) {
    let written = || produce_of(NewRecord::default(), -1, 1000, &[("t", 0)]);
    alone.ask(9, written());
    alone.makeshift = true;
    for leader in [-1, 1] {
        alone.elect("t", leader);
    }
    alone.ask(9, written());
}

/// KIP-279: what was written in an epoch that the leader never saw was written by another, from another log.
#[test]
fn a_follower_parts_from_its_leader_where_an_epoch_begins_that_only_it_saw() {
    let mut alone = Alone::new();
    write_in_two_epochs(&mut alone);
    assert_eq!(diverging(log(&alone), 1, 2), Some((0, 1)));
    assert_eq!(diverging(log(&alone), 2, 2), None);
}

#[test]
fn a_follower_that_ends_where_its_leader_begins_goes_on_there() {
    let mut alone = Alone::with(|config| config.segment_bytes = 1);
    write_in_two_epochs(&mut alone);
    alone.ask(2, delete_below("t", 0, 1));
    let log = log(&alone);
    assert_eq!((log.oldest(), log.end()), (1, 2));
    assert_eq!(diverging(log, 0, 1), None);
    assert!(diverging(log, 0, 2).is_some());
}

/// The first epoch is one as any other, and does not say that the leader has deleted what they had in common.
#[test]
fn a_follower_shares_nothing_with_a_leader_whose_records_are_of_an_earlier_epoch() {
    let mut alone = Alone::new().restart();
    alone.ask(9, produce_of(NewRecord::default(), -1, 1000, &[("t", 0)]));
    assert_eq!(parting(log(&alone), 1, 0, 1), 0);
    assert_eq!(parting(log(&alone), 1, -1, 1), 1);
}

#[test]
fn an_epoch_in_which_nothing_is_written_yet_ends_where_the_log_does() {
    let mut alone = Alone::new();
    alone.ask(9, produce_of(NewRecord::default(), -1, 1000, &[("t", 0)]));
    for epoch in 1..3 {
        alone.elect("t", 1);
        assert_eq!(end_of(&mut alone, epoch), (epoch, 1));
    }
    assert_eq!(end_of(&mut alone, 1), (0, 1), "nothing ever was");
}
