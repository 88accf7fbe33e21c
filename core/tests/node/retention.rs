//! What is too old, or too much, goes; and what somebody asks to be deleted.

use bytes::Bytes;
use highwater_core::api::{Body, Reply, Response};
use highwater_core::records::build::{NewRecord, Producer, batch};
use highwater_core::wire::generated::FetchRequest;
use highwater_core::wire::generated::fetch_request::{FetchPartition, FetchTopic};
use highwater_core::{
    BrokerId, Effect, ErrorCode, Event, FlushPolicy, Offset, SegmentOp, Sign, TimerId,
};

use crate::alone::{Alone, create_with, delete_below, produce_batch, produce_of};

/// Writes a record of so many bytes and this time.
fn produce(alone: &mut Alone, size: usize, timestamp: i64) {
    let record = NewRecord {
        value: Some(Bytes::from(vec![1; size])),
        timestamp,
        ..NewRecord::default()
    };
    let produce = produce_of(record, -1, 1000, &[("t", 0)]);
    let Reply::Body(Response::Produce(answer)) = alone.ask(9, produce) else {
        panic!("an answer of the same kind");
    };
    assert_eq!(answer.responses[0].partition_responses[0].error_code, 0);
}

/// Where the log begins, and where it ends.
fn bounds(alone: &Alone) -> (Offset, Offset) {
    bounds_of(alone, "t")
}

fn bounds_of(alone: &Alone, topic: &str) -> (Offset, Offset) {
    let mut partitions = alone.node.partitions();
    let topic = partitions.find(|partition| &*partition.topic == topic);
    let log = topic.and_then(|partition| partition.log());
    log.map_or((-1, -1), |log| (log.start(), log.end()))
}

fn delete(alone: &mut Alone, offset: Offset) -> (i16, Offset) {
    delete_in(alone, "t", offset)
}

fn delete_in(alone: &mut Alone, topic: &str, offset: Offset) -> (i16, Offset) {
    let Reply::Body(Response::DeleteRecords(answer)) = alone.ask(2, delete_below(topic, 0, offset))
    else {
        panic!("an answer of the same kind");
    };
    let row = &answer.topics[0].partitions[0];
    (row.error_code, row.low_watermark)
}

/// Each record has a segment of its own.
fn small() -> Alone {
    Alone::with(|config| {
        config.segment_bytes = 100;
        config.retention_ms = -1;
    })
}

#[test]
fn what_is_too_old_goes() {
    let mut alone = Alone::with(|config| {
        config.segment_bytes = 100;
        config.retention_ms = 1_000;
    });
    alone.pass_until(8_500);
    // The first has no time, and goes by when it came.
    for timestamp in [-1, 5_000, 8_000, 9_500] {
        produce(&mut alone, 50, timestamp);
    }
    alone.pass_until(9_400);
    alone.fire(TimerId::Retention);
    assert_eq!(bounds(&alone), (0, 4));
    alone.pass_until(10_000);
    alone.fire(TimerId::Retention);
    assert_eq!(bounds(&alone), (3, 4));
    assert_eq!(alone.trimmed.len(), 3, "with their files");
}

#[test]
fn what_has_no_time_is_not_kept_for_ever() {
    let mut alone = Alone::with(|config| {
        config.segment_bytes = 100;
        config.retention_ms = 1_000;
    });
    for wall in [5_000, 5_500] {
        alone.pass_until(wall);
        produce(&mut alone, 50, -1);
    }
    for (wall, start) in [(6_000, 0), (6_200, 1), (7_000, 2)] {
        alone.pass_until(wall);
        alone.fire(TimerId::Retention);
        assert_eq!(bounds(&alone), (start, 2), "at {wall}");
    }
}

#[test]
fn what_is_too_much_goes() {
    let mut alone = small();
    for _ in 0..5 {
        produce(&mut alone, 50, 0);
    }
    let size = alone.appended.last().expect("it was appended").1;
    alone.fire(TimerId::Retention);
    assert_eq!(bounds(&alone), (0, 5));
    let mut alone = Alone::with(|config| {
        config.segment_bytes = 100;
        config.retention_bytes = 2 * i64::from(size);
    });
    for _ in 0..5 {
        produce(&mut alone, 50, 0);
    }
    alone.fire(TimerId::Retention);
    assert_eq!(bounds(&alone), (3, 5), "no less is left than may be kept");
}

#[test]
fn what_is_not_committed_stays_though_it_is_too_much() {
    let mut alone = Alone::with(|config| {
        config.segment_bytes = 100;
        config.retention_bytes = 1;
    });
    // It is in sync, and fetches nothing.
    alone.register(BrokerId(2));
    alone.create_topic("both", 1, 2);
    alone.elect("both", 1);
    for _ in 0..3 {
        alone.ask(9, produce_of(NewRecord::default(), 1, 1000, &[("both", 0)]));
    }
    alone.fire(TimerId::Retention);
    assert_eq!(bounds_of(&alone, "both"), (0, 3));
}

#[test]
fn who_asks_deletes() {
    let mut alone = small();
    for _ in 0..5 {
        produce(&mut alone, 50, 0);
    }
    assert_eq!(delete(&mut alone, 2), (0, 2));
    assert_eq!(bounds(&alone), (2, 5));
    assert_eq!(delete(&mut alone, 1), (0, 2), "that is gone already");
    let beyond = ErrorCode::OffsetOutOfRange.code();
    assert_eq!(delete(&mut alone, 6), (beyond, -1));
    assert_eq!(delete(&mut alone, -1), (0, 5), "everything");
    assert_eq!(bounds(&alone), (5, 5));
    produce(&mut alone, 50, 0);
    assert_eq!(bounds(&alone), (5, 6));
}

#[test]
fn the_room_of_all_that_was_deleted_is_given_back() {
    let mut alone = Alone::new();
    produce(&mut alone, 50, 1);
    assert_eq!(delete(&mut alone, -1), (0, 1));
    alone.fire(TimerId::Retention);
    assert_eq!(alone.trimmed.len(), 1);
    produce(&mut alone, 50, 1);
    assert_eq!(bounds(&alone), (1, 2));
}

#[test]
fn who_deletes_does_not_wait_for_the_operating_system() {
    let mut alone = Alone::with(|config| config.flush = FlushPolicy::Os);
    alone.slow = true;
    produce(&mut alone, 50, 1);
    alone.diary = Some(Vec::new());
    alone.send(2, delete_below("t", 0, 1));
    let done = alone.diary.take().unwrap_or_default();
    let hurries = |output: &Effect| matches!(output, Effect::Segment(_, SegmentOp::Hurry));
    assert!(done.iter().any(hurries));
    assert_eq!(bounds(&alone), (0, 1));
    alone.flush();
    assert_eq!(bounds(&alone), (1, 1));
}

/// What is compacted is not told by its offset; where neither policy holds, nothing else would ever make room.
#[test]
fn only_what_is_merely_compacted_cannot_be_deleted() {
    let mut alone = Alone::new();
    let refused = (ErrorCode::PolicyViolation.code(), -1);
    let cases = [
        ("", (0, 0)),
        ("delete", (0, 0)),
        ("compact,delete", (0, 0)),
        ("compact", refused),
    ];
    for (number, (policy, told)) in cases.into_iter().enumerate() {
        let topic = format!("topic-{number}");
        let configs = [("cleanup.policy", policy)];
        alone.ask(7, create_with(&topic, 1, 1, &configs));
        assert_eq!(delete_in(&mut alone, &topic, 0), told, "{policy}");
    }
}

#[test]
fn what_is_deleted_is_not_read_though_its_segment_stays() {
    let mut alone = Alone::new();
    for _ in 0..3 {
        produce(&mut alone, 50, 0);
    }
    assert_eq!(delete(&mut alone, 2), (0, 2));
    assert!(alone.trimmed.is_empty());
    for (offset, code) in [(1, ErrorCode::OffsetOutOfRange), (2, ErrorCode::None)] {
        let partition = FetchPartition {
            fetch_offset: offset,
            partition_max_bytes: 1 << 20,
            ..FetchPartition::default()
        };
        let request = FetchRequest {
            topics: vec![FetchTopic {
                topic: "t".into(),
                partitions: vec![partition],
                ..FetchTopic::default()
            }],
            ..FetchRequest::default()
        };
        let Reply::Fetch(answer) = alone.ask(11, Body::Fetch(request)) else {
            panic!("an answer of the same kind");
        };
        let row = &answer.response.responses[0].partitions[0];
        assert_eq!(row.error_code, code.code(), "{offset}");
    }
}

#[test]
fn what_is_compacted_and_nothing_else_is_kept() {
    let mut alone = small();
    let configs = [
        ("cleanup.policy", "compact"),
        ("retention.ms", "1000"),
        ("retention.bytes", "0"),
    ];
    alone.ask(7, create_with("compacted", 1, 1, &configs));
    for key in [b"a", b"b", b"c"] {
        let record = NewRecord {
            key: Some(Bytes::from_static(key)),
            value: Some(Bytes::from(vec![1; 50])),
            timestamp: 0,
        };
        alone.ask(9, produce_of(record, -1, 1000, &[("compacted", 0)]));
    }
    alone.pass_until(10_000);
    alone.fire(TimerId::Retention);
    assert_eq!(bounds_of(&alone, "compacted"), (0, 3));
}

/// Who begins a replica anew begins there.
#[test]
fn what_is_left_of_a_log_for_followers_begins_with_a_batch() {
    let mut alone = Alone::new();
    let two = [NewRecord::default(), NewRecord::default()];
    alone.ask(9, produce_batch(batch(&two, Producer::NONE)));
    assert_eq!(delete(&mut alone, 1), (0, 1));
    let partition = alone.node.partitions().next().expect("there is one");
    let log = partition.log().expect("it is open");
    assert_eq!((log.oldest(), log.start()), (0, 1));
}

#[test]
fn a_limit_of_nothing_is_a_limit() {
    let mut alone = Alone::with(|config| config.retention_ms = 0);
    produce(&mut alone, 50, 0);
    alone.pass_until(1);
    alone.fire(TimerId::Retention);
    assert_eq!(bounds(&alone), (1, 1));
}

#[test]
fn a_segment_is_kept_as_long_as_its_last_record() {
    let mut alone = Alone::with(|config| config.retention_ms = 1_000);
    for now in [0, 900, 1_800] {
        alone.pass_until(now);
        produce(&mut alone, 50, now);
        alone.fire(TimerId::Retention);
    }
    assert_eq!(bounds(&alone), (0, 3));
}

#[test]
fn retention_stops_if_the_metadata_is_older_than_the_logs() {
    let mut alone = Alone::with(|config| config.retention_ms = 1_000);
    produce(&mut alone, 50, 0);
    alone.take(Event::Found(Sign::NewerLogs));
    alone.pass_until(10_000);
    alone.fire(TimerId::Retention);
    assert_eq!(bounds(&alone), (0, 1));
}

#[test]
fn retention_waits_until_the_loss_of_later_metadata_is_accepted() {
    let mut alone = Alone::with(|config| config.retention_ms = 1_000);
    produce(&mut alone, 50, 0);
    alone.pass_until(10_000);
    for (is_reported, start) in [(true, 0), (false, 1)] {
        alone.take(Event::Found(Sign::LaterMetadata(is_reported)));
        assert_eq!(
            alone.node.image().later_metadata_nodes().len(),
            usize::from(is_reported)
        );
        alone.fire(TimerId::Retention);
        assert_eq!(bounds(&alone), (start, 1));
    }
}
