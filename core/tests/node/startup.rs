//! A broker with many logs serves while it opens them.

use highwater_core::api::{Reply, Response};
use highwater_core::log::Roll;
use highwater_core::records::build::Producer;
use highwater_core::recovery::Recovered;
use highwater_core::{Effect, Event, LogEvent, LogId, SegmentOp, TimerId};

use crate::alone::{Alone, by, one_batch, one_record};
use crate::producers::without_transactions;

/// A restarted node with the topics `t` and `other`, whose logs are not open yet.
fn starting(other: &str) -> Alone {
    let mut first = Alone::new();
    first.create_topic(other, 1, 1);
    first.restart_lazily()
}

fn log_of(alone: &Alone, topic: &str) -> LogId {
    let mut partitions = alone.node.partitions();
    partitions
        .find(|one| *one.topic == *topic)
        .expect("it is here")
        .id
}

fn open(alone: &mut Alone, topic: &str, recovered: Recovered) {
    alone.take(Event::Log(
        log_of(alone, topic),
        LogEvent::Opened(Box::new(recovered)),
    ));
}

fn hurried(alone: &Alone) -> Vec<LogId> {
    let hurry = |output: &Effect| match output {
        Effect::Segment(log, SegmentOp::Hurry) => Some(*log),
        _ => None,
    };
    alone.diary.iter().flatten().filter_map(hurry).collect()
}

#[test]
fn a_produce_has_its_log_opened_first_and_waits_only_for_that_log() {
    let mut alone = starting("other");
    assert!(alone.node.is_serving());
    alone.send(9, one_record(by(0)));
    assert_eq!(hurried(&alone), [log_of(&alone, "t")]);
    assert!(alone.replies.is_empty());

    open(&mut alone, "t", Recovered::empty());
    assert_eq!((alone.replies.len(), alone.appended.len()), (1, 1));
    assert!(!alone.node.has_opened_logs());
    open(&mut alone, "other", Recovered::empty());
    assert!(alone.node.has_opened_logs());
}

#[test]
fn the_logs_of_a_start_have_no_creation_timeout() {
    let alone = starting("other");
    let mut timers = alone.node.armed();
    assert!(!timers.any(|timer| matches!(timer, TimerId::Flush(_))));
}

#[test]
fn a_new_topic_does_not_wait_for_the_older_logs() {
    let mut alone = starting("other");
    alone.unread = false;
    alone.create_topic("new", 1, 1);
    assert_eq!(hurried(&alone), [log_of(&alone, "new")]);
}

#[test]
fn the_logs_of_coordinators_open_before_the_broker_serves() {
    let mut alone = starting("__consumer_offsets");
    assert_eq!(hurried(&alone), [log_of(&alone, "__consumer_offsets")]);
    assert!(!alone.node.is_serving());
    open(&mut alone, "__consumer_offsets", Recovered::empty());
    assert!(alone.node.is_serving());
}

/// The metadata may have been restored from an old copy, and any log may know the ids of the next block.
#[test]
fn a_producer_id_is_given_out_only_once_all_logs_are_open() {
    let mut alone = starting("other");
    alone.send(4, without_transactions());
    open(&mut alone, "t", Recovered::empty());
    assert!(alone.replies.is_empty());

    let mut log = Recovered::empty().into_log();
    log.append(
        &one_batch(Producer { id: 7, ..by(0) }),
        0,
        Roll::at(u32::MAX),
    );
    let recovered = Recovered {
        epochs: log.epochs,
        producers: log.producers,
        segments: log.segments,
        ..Recovered::empty()
    };
    open(&mut alone, "other", recovered);
    let Some((_, Reply::Body(Response::InitProducerId(response)))) = alone.replies.pop() else {
        panic!("the request is answered");
    };
    assert_eq!((response.error_code, response.producer_id), (0, 8));
}
