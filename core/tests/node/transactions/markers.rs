//! How transactions end: by whom their markers are written, and what they end.

use highwater_core::log::{Log, txn_index};
use highwater_core::metadata::Record;
use highwater_core::recovery::Recovered;
use highwater_core::wire::Request as _;
use highwater_core::wire::generated::add_partitions_to_txn_request::AddPartitionsToTxnTransaction;
use highwater_core::wire::generated::write_txn_markers_request::{
    WritableTxnMarker, WritableTxnMarkerTopic,
};
use highwater_core::wire::generated::write_txn_markers_response::{
    WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopicResult,
};
use highwater_core::wire::generated::{
    PartitionChangeRecord, WriteTxnMarkersRequest, WriteTxnMarkersResponse,
};
use highwater_core::{CallId, Cut, Lack, LogEvent, Lost, Peer};

use super::*;
use crate::alone::create_with;

/// A coordinator of this epoch has it written to the first partition of `t` that a transaction is committed. In version 2 the producer's epoch is
/// the next one.
pub(super) fn mark(
    alone: &mut Alone,
    by: Producer,
    coordinator_epoch: i32,
    transaction_version: i8,
) -> i16 {
    mark_numbered(
        alone,
        by,
        (coordinator_epoch, transaction_version),
        (-1, false),
    )
}

/// As [`mark`], with a commit number.
pub(super) fn mark_numbered(
    alone: &mut Alone,
    by: Producer,
    (coordinator_epoch, transaction_version): (i32, i8),
    (commit_number, next_may_be_open): (i32, bool),
) -> i16 {
    let marker = WritableTxnMarker {
        commit_number,
        next_may_be_open,
        producer_id: by.id,
        producer_epoch: by.epoch,
        transaction_result: true,
        coordinator_epoch,
        transaction_version,
        topics: vec![WritableTxnMarkerTopic {
            name: "t".into(),
            partition_indexes: vec![0],
            ..WritableTxnMarkerTopic::default()
        }],
        ..WritableTxnMarker::default()
    };
    let request = WriteTxnMarkersRequest {
        markers: vec![marker],
        ..WriteTxnMarkersRequest::default()
    };
    let answer = alone.ask_as_broker(2, Body::WriteTxnMarkers(request));
    let Reply::Body(Response::WriteTxnMarkers(answer)) = answer else {
        panic!("an answer of the same kind");
    };
    answer.markers[0].topics[0].partitions[0].error_code
}

#[test]
fn a_marker_that_comes_again_does_not_end_the_next_transaction() {
    let mut alone = node();
    let (_, first) = init(&mut alone);
    assert_eq!(write(&mut alone, first), 0);
    let (_, second) = end_and_go_on(&mut alone, first, true);
    assert_eq!(
        mark(&mut alone.clone(), second, 0, 2),
        0,
        "none is open yet"
    );
    assert_eq!(write(&mut alone, second), 0);
    let code = mark(&mut alone, second, 0, 2);
    assert_eq!(code, ErrorCode::InvalidProducerEpoch.code());
    assert_eq!(read(&mut alone).0, 2);
}

/// A log that was cut back to what was written is open again.
fn reopen(alone: &mut Alone, log: &Log) {
    let (id, _, to) = alone.cuts.pop().expect("it is cut");
    assert_eq!(to, Cut::To(log.end()));
    let log = log.clone();
    let recovered = Recovered {
        committed: log.end(),
        epochs: log.epochs,
        producers: log.producers,
        transactions: log.transactions,
        segments: log.segments,
        ..Recovered::empty()
    };
    alone.take(Event::Log(id, LogEvent::Opened(Box::new(recovered))));
}

#[test]
fn a_disk_without_any_room_is_not_asked_for_it_all_the_time() {
    let mut alone = node();
    let by = writer(&mut alone);
    let log = partition(&alone, "t").log().expect("it is open").clone();
    let id = partition(&alone, "t").id;
    for _ in 0..2 {
        alone.take(Event::Log(id, LogEvent::Unwritten(Lack::Room)));
        reopen(&mut alone, &log);
    }
    let refused = ErrorCode::KafkaStorageError.code();
    assert_eq!(mark(&mut alone, by, 0, 0), refused);
    let mut freed = alone.clone();
    freed.take(Event::Log(id, LogEvent::Writable));
    assert_eq!(mark(&mut freed, by, 0, 0), 0);
    // Others may have left some by then.
    alone.fire(TimerId::Retention);
    assert_eq!(mark(&mut alone, by, 0, 0), 0);
}

#[test]
fn a_coordinator_that_found_no_room_at_all_is_back_once_it_may_look_again() {
    let mut alone = node();
    let id = partition(&alone, "__transaction_state").id;
    for _ in 0..2 {
        alone.take(Event::Log(id, LogEvent::Unwritten(Lack::Room)));
    }
    assert_eq!(init(&mut alone).0, ErrorCode::NotCoordinator.code());
    alone.fire(TimerId::Retention);
    assert_eq!(init(&mut alone).0, 0);
}

#[test]
fn a_log_that_has_lost_an_index_is_written_to_once_it_has_been_read() {
    let mut alone = node_with(|config| config.segment_bytes = 1);
    let by = writer(&mut alone);
    assert_eq!(end(&mut alone, by, false), 0);
    assert_eq!(produce(&mut alone, Producer::NONE, None), 0);
    let log = partition(&alone, "t").log().expect("it is open").clone();
    let (&(id, segment), _) = alone.indexes.first_key_value().expect("an index");
    alone.send(11, fetch_request(1000));
    alone.take(Event::Log(id, LogEvent::IndexLost(segment)));
    assert!(alone.replies.pop().is_some(), "nobody waits for that");
    reopen(&mut alone, &log);
    assert_eq!(produce(&mut alone, Producer::NONE, None), 0);
}

#[test]
fn a_coordinator_goes_with_its_log() {
    const LOG: &str = "__transaction_state";
    let mut deposed = node();
    let by = writer(&mut deposed);
    (deposed.slow, deposed.makeshift) = (true, true);
    deposed.send(2, end_request(by, true));
    let mut hanging = deposed.clone();
    deposed.elect(LOG, -1);
    hanging.fire(TimerId::Flush(partition(&hanging, LOG).id));
    for mut alone in [deposed, hanging] {
        assert_ne!(described(&mut alone).error_code, 0);
    }
}

#[test]
fn who_stops_leaves_markers_to_the_next_leader() {
    let mut alone = node();
    let by = writer(&mut alone);
    alone.take(Event::Stop);
    assert_eq!(
        mark(&mut alone, by, 0, 0),
        ErrorCode::NotLeaderOrFollower.code()
    );
}

/// Nothing is deleted behind the first open transaction: it may be all that keeps the disk full.
#[test]
fn a_transaction_ends_though_the_disk_is_full() {
    let mut alone = node();
    let by = writer(&mut alone);
    alone.lack = Some(Lack::Room);
    let log = partition(&alone, "t").log().expect("it is open").clone();
    assert_eq!(
        produce(&mut alone, Producer::NONE, None),
        ErrorCode::KafkaStorageError.code()
    );
    reopen(&mut alone, &log);
    assert_eq!(end(&mut alone, by, true), 0);
    assert_eq!(read(&mut alone), (2, vec![]));
}

#[test]
fn a_transaction_that_takes_too_long_is_aborted() {
    let mut alone = node();
    let by = writer(&mut alone);
    fire(&mut alone, |timer| {
        matches!(timer, TimerId::Transaction { .. })
    });
    assert_eq!(read(&mut alone), (2, vec![(by.id, 0)]));
    assert_eq!(end(&mut alone, by, true), ErrorCode::ProducerFenced.code());
}

#[test]
fn a_later_coordinator_carries_on_what_was_decided() {
    let mut alone = node();
    let by = writer(&mut alone);
    // The decision is stored, and not committed before the coordinator moves on.
    alone.slow = true;
    alone.makeshift = true;
    alone.send(2, end_request(by, true));
    assert!(alone.replies.is_empty());
    alone.elect("__transaction_state", -1);
    assert_eq!(
        code!(alone.replies.pop().expect("it is told").1, EndTxn),
        ErrorCode::NotCoordinator.code()
    );
    alone.slow = false;
    alone.flush();
    assert_eq!(read(&mut alone).0, 0);
    alone.elect("__transaction_state", 1);
    assert_eq!(read(&mut alone), (2, vec![]));
}

#[test]
fn another_broker_does_not_wait_long_for_the_end_of_a_transaction() {
    let mut alone = node();
    let by = writer(&mut alone);
    alone.makeshift = true;
    // Nobody can write its marker.
    alone.elect("t", -1);
    assert_eq!(end(&mut alone, by, true), 0);
    let one = AddPartitionsToTxnTransaction {
        transactional_id: ID,
        producer_id: by.id,
        producer_epoch: by.epoch,
        topics: vec![AddPartitionsToTxnTopic {
            name: "t".into(),
            partitions: vec![0],
            ..AddPartitionsToTxnTopic::default()
        }],
        ..AddPartitionsToTxnTransaction::default()
    };
    let request = AddPartitionsToTxnRequest {
        transactions: vec![one],
        ..AddPartitionsToTxnRequest::default()
    };
    let id = alone.send_as_broker(5, Body::AddPartitionsToTxn(request));
    assert!(alone.replies.is_empty());
    // What it asks for others comes behind this answer.
    alone.now.mono = Time::from_micros(100_000);
    alone.expire();
    assert!(alone.replies.iter().any(|(replied, _)| *replied == id));
}

/// How far the coordinator is with the transaction.
pub(super) fn phase(alone: &mut Alone) -> Str {
    described(alone).transaction_state
}

#[test]
fn a_transaction_has_ended_once_each_leader_has_written_its_marker() {
    let mut alone = node();
    alone.register(OTHER);
    alone.create_topic("both", 1, 2);
    let (_, by) = init(&mut alone);
    assert_eq!(add_to(&mut alone, by, &[("t", 0), ("both", 0)]), [0, 0]);
    alone.makeshift = true;
    alone.elect("both", OTHER.0);
    assert_eq!(end(&mut alone, by, true), 0);
    for code in [Some(ErrorCode::NotLeaderOrFollower), None] {
        let (peer, call) = alone.take_call::<WriteTxnMarkersRequest>();
        alone.take(match code {
            Some(code) => marked(peer, call, code),
            None => Event::Lost(Lost::Call(peer, call)),
        });
        assert_eq!(&*phase(&mut alone), "PrepareCommit");
        fire(&mut alone, |timer| matches!(timer, TimerId::Markers { .. }));
    }
    let (peer, call) = alone.take_call::<WriteTxnMarkersRequest>();
    // Where its producer has a later epoch, it has ended long since.
    for code in [ErrorCode::None, ErrorCode::InvalidProducerEpoch] {
        let mut alone = alone.clone();
        alone.take(marked(peer, call, code));
        assert_eq!(&*phase(&mut alone), "CompleteCommit");
    }
}

#[test]
fn a_marker_does_not_wait_for_a_fenced_broker() {
    let mut alone = node();
    alone.register(OTHER);
    alone.create_topic("both", 1, 2);
    let (_, by) = init(&mut alone);
    assert_eq!(add_to(&mut alone, by, &[("both", 0)]), [0]);
    alone.makeshift = true;
    alone.elect("both", OTHER.0);
    assert_eq!(end(&mut alone, by, true), 0);
    // The other broker is frozen: it neither responds nor closes the connection.
    let (peer, call) = alone.take_call::<WriteTxnMarkersRequest>();
    alone.fire(TimerId::BrokerSession(OTHER));
    fire(&mut alone, |timer| matches!(timer, TimerId::Markers { .. }));
    assert_eq!(&*phase(&mut alone), "CompleteCommit");
    alone.take(marked(peer, call, ErrorCode::None));
    assert_eq!(&*phase(&mut alone), "CompleteCommit");
}

/// Another controller decides who is in sync.
pub(super) fn in_sync(alone: &mut Alone, topic: &str, isr: &[i32]) {
    let change = PartitionChangeRecord {
        topic_id: partition(alone, topic).topic_id,
        isr: Some(isr.to_vec()),
        ..PartitionChangeRecord::default()
    };
    alone.learn_of(Record::PartitionChange(change));
}

/// While one coordinator waits for markers, another ends the transaction, and may decide on the next. Then the first is back.
#[test]
fn what_was_answered_to_a_former_coordinator_ends_nothing() {
    const LOG: &str = "__transaction_state";
    let mut alone = Alone::with(|config| {
        (config.offsets_partitions, config.transactions_partitions) = (1, 1);
        config.transactions_replication_factor = 2;
    });
    alone.register(OTHER);
    find(&mut alone);
    alone.create_topic("both", 1, 2);
    in_sync(&mut alone, LOG, &[1]);
    let (_, by) = init(&mut alone);
    assert_eq!(add_to(&mut alone, by, &[("both", 0)]), [0]);
    alone.makeshift = true;
    alone.elect("both", OTHER.0);
    assert_eq!(end(&mut alone, by, true), 0);
    let (peer, call) = alone.take_call::<WriteTxnMarkersRequest>();
    let known = partition(&alone, LOG).log().expect("it is open").end();

    let mut later = alone.clone();
    later.elect(LOG, -1);
    later.elect(LOG, 1);
    later.take(marked(peer, call, ErrorCode::NotLeaderOrFollower));
    fire(&mut later, |timer| matches!(timer, TimerId::Markers { .. }));
    let (again, repeated) = later.take_call::<WriteTxnMarkersRequest>();
    later.take(marked(again, repeated, ErrorCode::None));
    assert_eq!(&*phase(&mut later), "CompleteCommit");
    let ended = later.clone();
    assert_eq!(add_to(&mut later, by, &[("both", 0)]), [0]);
    assert_eq!(end(&mut later, by, true), 0);

    in_sync(&mut alone, LOG, &[1, OTHER.0]);
    // It takes nothing of a later epoch than it follows in.
    alone.elect(LOG, -1);
    alone.elect(LOG, OTHER.0);
    for (later, now) in [(ended, "CompleteCommit"), (later, "PrepareCommit")] {
        let mut alone = alone.clone();
        copy(&mut alone, LOG, later.batches(LOG, known).into_iter());
        alone.elect(LOG, 1);
        assert_eq!(&*phase(&mut alone), now);
        alone.take(marked(peer, call, ErrorCode::None));
        assert_eq!(&*phase(&mut alone), now);
    }
}

/// What another broker says of a marker in the first partition of `both`.
pub(super) fn marked(peer: Peer, call: CallId, code: ErrorCode) -> Event {
    let row = WritableTxnMarkerPartitionResult {
        error_code: code.code(),
        ..WritableTxnMarkerPartitionResult::default()
    };
    let topic = WritableTxnMarkerTopicResult {
        name: "both".into(),
        partitions: vec![row],
        ..WritableTxnMarkerTopicResult::default()
    };
    let marker = WritableTxnMarkerResult {
        topics: vec![topic],
        ..WritableTxnMarkerResult::default()
    };
    let response = WriteTxnMarkersResponse {
        markers: vec![marker],
        ..WriteTxnMarkersResponse::default()
    };
    let answer = Answer::Body(Response::WriteTxnMarkers(response));
    Event::Answered(peer, call, answer)
}

#[test]
fn a_later_coordinator_gives_a_transaction_no_more_time() {
    let mut alone = node();
    alone.create_topic("later", 1, 1);
    let by = writer(&mut alone);
    alone.now = at(600);
    // It began with its first partition.
    assert_eq!(add_to(&mut alone, by, &[("later", 0)]), [0]);
    alone.makeshift = true;
    for leader in [-1, 1] {
        alone.elect("__transaction_state", leader);
    }
    alone.now = at(1000);
    alone.expire();
    assert_eq!(read(&mut alone), (2, vec![(by.id, 0)]));
}

#[test]
fn markers_of_former_coordinators_and_epochs_end_nothing() {
    let mut alone = node();
    let before = writer(&mut alone);
    let (_, by) = init(&mut alone);
    assert_eq!(add(&mut alone, by), 0);
    assert_eq!(produce(&mut alone, by, Some(ID)), 0);
    let former = ErrorCode::InvalidProducerEpoch.code();
    assert_eq!(mark(&mut alone, before, 9, 0), former);
    assert_eq!(read(&mut alone).0, 2);
    assert_eq!(mark(&mut alone, by, 9, 0), 0);
    assert_eq!(read(&mut alone).0, 4);
    let next = Producer { sequence: 1, ..by };
    assert_eq!(produce(&mut alone, next, Some(ID)), 0);
    let fenced = ErrorCode::TransactionCoordinatorFenced.code();
    assert_eq!(mark(&mut alone, by, 8, 0), fenced);
    assert_eq!(read(&mut alone).0, 4);
}

#[test]
fn who_cannot_write_its_markers_is_left_alone_for_longer_and_longer() {
    let mut alone = node();
    alone.register(OTHER);
    alone.create_topic("both", 1, 2);
    alone.now.wall.0 = 5000;
    let (_, by) = init(&mut alone);
    assert_eq!(add_to(&mut alone, by, &[("both", 0)]), [0]);
    alone.makeshift = true;
    alone.elect("both", OTHER.0);
    assert_eq!(end(&mut alone, by, true), 0);
    let mut told = 0;
    for ms in (0..2000_u32).step_by(10) {
        alone.now = at(ms);
        alone.now.wall.0 += 5000;
        alone.expire();
        if let Some((peer, call)) = alone.called.remove(&WriteTxnMarkersRequest::API_KEY) {
            told += 1;
            alone.take(marked(peer, call, ErrorCode::NotLeaderOrFollower));
        }
    }
    // There may be thousands of transactions that wait for the same.
    assert!((10..20).contains(&told), "{told}");
}

#[test]
fn a_transaction_ends_though_a_topic_that_it_wrote_to_is_gone() {
    let mut alone = node();
    alone.create_topic("gone", 1, 1);
    let (_, by) = init(&mut alone);
    assert_eq!(add_to(&mut alone, by, &[("t", 0), ("gone", 0)]), [0, 0]);
    alone.ask(5, delete("gone"));
    assert_eq!(end(&mut alone, by, true), 0);
    assert_eq!(&*phase(&mut alone), "CompleteCommit");
}

#[test]
fn no_marker_is_written_while_a_disk_hangs() {
    let mut alone = node();
    let by = writer(&mut alone);
    alone.slow = true;
    alone.send(9, request(Producer::NONE, None));
    alone.fire(TimerId::Syncs);
    let refused = ErrorCode::KafkaStorageError.code();
    assert_eq!(mark(&mut alone, by, 0, 0), refused);
}

#[test]
fn no_marker_is_written_while_too_few_are_in_sync() {
    let mut alone = node();
    let (_, by) = init(&mut alone);
    alone.register(OTHER);
    alone.fire(TimerId::BrokerSession(OTHER));
    alone.ask(5, delete("t"));
    alone.ask(7, create_with("t", 1, 2, &[("min.insync.replicas", "2")]));
    let refused = ErrorCode::NotEnoughReplicas.code();
    assert_eq!(mark(&mut alone, by, 0, 0), refused);
}

#[test]
fn a_marker_that_is_cut_off_is_forgotten() {
    let mut alone = node();
    let by = writer(&mut alone);
    assert_eq!(end(&mut alone, by, true), 0);
    let log = partition(&alone, "t").log().expect("it is open");
    let mut producers = log.producers.clone();
    for (end, marked) in [(2, Some(1)), (1, None)] {
        producers.truncate(end);
        assert_eq!(producers.marked(by.id).map(|one| one.offset), marked);
    }
    producers.truncate(0);
    assert_eq!(producers.iter().count(), 0, "nothing is left of it");
}

/// Its file went when the log was opened, for no checkpoint named it.
#[test]
fn an_index_that_was_asked_for_before_a_cut_is_not_read() {
    let mut alone = node();
    let by = writer(&mut alone);
    assert_eq!(end(&mut alone, by, false), 0);
    let before = partition(&alone, "t").clone();
    let log = before.log().expect("it is open");
    alone.take(Event::Log(before.id, LogEvent::Unwritten(Lack::Room)));
    reopen(&mut alone, log);
    let segment = log.segments.active().id();
    let (_, pieces) = txn_index(segment, &log.transactions.aborted(0, 2));
    let late = LogEvent::Indexed {
        generation: before.generation(),
        segment,
        pieces: Some(pieces),
    };
    alone.take(Event::Log(before.id, late));
    assert_eq!(read(&mut alone), (2, vec![(by.id, 0)]));
}

#[test]
fn no_marker_is_written_to_a_topic_that_is_gone() {
    let mut alone = node();
    let by = writer(&mut alone);
    alone.ask(5, delete("t"));
    let unknown = ErrorCode::UnknownTopicOrPartition.code();
    assert_eq!(mark(&mut alone, by, 0, 0), unknown);
}
