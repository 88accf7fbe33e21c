//! A producer's next transaction is recorded while the markers of its commit are being written.

use super::markers::{mark_numbered, phase};
use super::*;

const LOG: &str = "__transaction_state";

fn is_answered(alone: &Alone, id: ReqId) -> bool {
    alone.replies.iter().any(|(replied, _)| *replied == id)
}

/// Returns the fsyncs in series that a request waits for, and its response.
fn timed(alone: &mut Alone, version: i16, request: Body) -> (usize, Reply) {
    let id = alone.send(version, request);
    for fsyncs in 0..5 {
        if let Some(at) = alone.replies.iter().position(|(it, _)| *it == id) {
            return (fsyncs, alone.replies.remove(at).1);
        }
        alone.flush();
    }
    panic!("no response");
}

/// Completes the fsyncs of one log.
fn flush(alone: &mut Alone, topic: &str) {
    let log = partition(alone, topic).id;
    for (log, event) in Vec::from_iter(alone.undone.extract_if(.., |(of, _)| *of == log)) {
        alone.take(Event::Log(log, event));
    }
}

/// Returns a node whose producer has committed, with the marker not yet fsynced, and that producer's next batch.
fn committed(level: i16) -> (Alone, Producer) {
    let mut alone = node();
    alone.set_feature_level(level);
    let by = writer(&mut alone);
    alone.slow = true;
    assert_eq!(timed(&mut alone, 2, end_request(by, true)).0, 1);
    (alone, Producer { sequence: 1, ..by })
}

#[test]
fn a_transaction_waits_for_three_fsyncs_from_level_6_on() {
    for (level, expected) in [(5, [2, 1, 1]), (6, [1, 1, 1])] {
        let (mut alone, by) = committed(level);
        let requests = [
            (2, add_request(by, &[("t", 0)])),
            (9, request(by, Some(ID))),
            (2, end_request(by, true)),
        ];
        let fsyncs = requests.map(|(version, request)| timed(&mut alone, version, request).0);
        assert_eq!(fsyncs, expected);
        alone.slow = false;
        alone.flush();
        assert_eq!(read(&mut alone), (4, vec![]));
    }
}

#[test]
fn so_does_one_whose_producer_bumps_its_epoch() {
    let mut alone = node();
    let (_, by) = init(&mut alone);
    assert_eq!(write(&mut alone, by), 0);
    alone.slow = true;
    assert_eq!(timed(&mut alone, 5, end_request(by, true)).0, 1);
    let epoch = by.epoch + 1;
    let next = request(Producer { epoch, ..by }, Some(ID));
    assert_eq!(timed(&mut alone, 12, next).0, 2);
    assert_eq!(partition(&alone, "t").hw(), 3);
}

#[test]
fn the_next_transaction_needs_both_the_marker_and_its_record() {
    for [first, second] in [["t", LOG], [LOG, "t"]] {
        let (mut alone, by) = committed(6);
        let id = alone.send(2, add_request(by, &[("t", 0)]));
        flush(&mut alone, first);
        assert!(!is_answered(&alone, id));
        flush(&mut alone, second);
        assert!(is_answered(&alone, id));
        // A deposed coordinator would take a request of a later transaction for this one.
        let repeated = alone.send(2, add_request(by, &[("t", 0)]));
        assert!(!is_answered(&alone, repeated));
    }
}

#[test]
fn a_new_coordinator_begins_the_recorded_transaction() {
    let (mut alone, by) = committed(6);
    alone.send(2, add_request(by, &[("t", 0)]));
    flush(&mut alone, LOG);
    alone.makeshift = true;
    alone.elect(LOG, -1);
    alone.elect(LOG, 1);
    // It waits, because it may be the end of the next transaction.
    let abort = alone.send(2, end_request(by, false));
    assert!(!is_answered(&alone, abort));
    alone.slow = false;
    alone.flush();
    fire_if_armed(&mut alone);
    assert_eq!(&*phase(&mut alone), "CompleteAbort");
    assert_eq!(read(&mut alone).1, []);
    let log = partition(&alone, "t").log().expect("it is open");
    assert!(!log.transactions.is_open(by.id));
}

#[test]
fn a_producer_that_bumps_its_epoch_can_abort_it_on_a_new_coordinator() {
    let mut alone = node();
    let (_, by) = init(&mut alone);
    assert_eq!(write(&mut alone, by), 0);
    alone.slow = true;
    assert_eq!(timed(&mut alone, 5, end_request(by, true)).0, 1);
    let next = Producer {
        epoch: by.epoch + 1,
        ..by
    };
    alone.send(12, request(next, Some(ID)));
    flush(&mut alone, LOG);
    alone.makeshift = true;
    alone.elect(LOG, -1);
    alone.elect(LOG, 1);
    let abort = alone.send(5, end_request(next, false));
    assert!(!is_answered(&alone, abort));
    alone.slow = false;
    alone.flush();
    fire_if_armed(&mut alone);
    assert_eq!(&*phase(&mut alone), "CompleteAbort");
}

/// The first coordinator's request may still be in flight, and the new one then retries.
fn fire_if_armed(alone: &mut Alone) {
    let is_retry = |timer: &TimerId| matches!(timer, TimerId::Markers { .. });
    if alone.node.armed().any(|timer| is_retry(&timer)) {
        fire(alone, is_retry);
    }
}

#[test]
fn a_repeated_commit_marker_does_not_end_the_next_transaction() {
    let mut alone = node();
    let by = writer(&mut alone);
    assert_eq!(mark_numbered(&mut alone, by, (0, 0), (7, false)), 0);
    let next = Producer { sequence: 1, ..by };
    assert_eq!(produce(&mut alone, next, Some(ID)), 0);
    assert_eq!(mark_numbered(&mut alone, by, (1, 0), (7, true)), 0);
    assert_eq!(read(&mut alone).0, 2);
    // After a rollback of the coordinator's log, another commit can have the same number.
    for later in [(9, true), (7, false)] {
        let mut alone = alone.clone();
        assert_eq!(mark_numbered(&mut alone, by, (1, 0), later), 0);
        assert_eq!(read(&mut alone).0, 4);
    }
}

/// An operator's tool would otherwise take the next transaction for a hanging one, and abort it there.
#[test]
fn a_description_has_the_partitions_of_the_next_transaction() {
    let mut alone = node();
    alone.create_topic("next", 1, 1);
    let by = writer(&mut alone);
    alone.makeshift = true;
    alone.elect("t", -1);
    assert_eq!(end(&mut alone, by, true), 0);
    alone.send(2, add_request(by, &[("next", 0)]));
    let topics = described(&mut alone).topics;
    assert_eq!(
        Vec::from_iter(topics.iter().map(|it| &*it.topic)),
        ["next", "t"]
    );
}
