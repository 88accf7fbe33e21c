//! A node has its logs compacted, and takes in what comes of it.

use std::time::Duration;

use bytes::Bytes;
use highwater_core::api::{Body, Reply, Response};
use highwater_core::log::{Compaction, Log, Segment};
use highwater_core::metadata::Record;
use highwater_core::records::Header;
use highwater_core::records::build::{EMPTY, NewRecord, hole};
use highwater_core::recovery::{Recovered, Recovery, SegmentFile, Step};
use highwater_core::replica::Partition;
use highwater_core::wire::generated::PartitionChangeRecord;
use highwater_core::{
    BrokerId, Effect, ErrorCode, Event, Lack, LogEvent, LogId, Offset, SegmentId, SegmentOp,
    TimerId,
};

use crate::alone::{Alone, create_with, delete_below, produce_of};
use crate::configs::{BROKER, SET, alter};
use crate::diaries::Diary;
use crate::fetch::{fetch, follow};

/// A node whose topic is compacted. Each record has a segment of its own.
fn compacting() -> Alone {
    Alone::with(|config| {
        config.segment_bytes = 100;
        config.cleanup_policy = "compact".into();
    })
}

/// The same, and it leads topic `both`, whose other replica is not in sync.
fn with_one_that_lags() -> Alone {
    let mut alone = compacting();
    alone.register(BrokerId(2));
    alone.create_topic("both", 1, 2);
    let change = PartitionChangeRecord {
        topic_id: alone.node.image().topics["both"].id,
        isr: Some(vec![1]),
        new_leader: true,
        leader: 1,
        ..PartitionChangeRecord::default()
    };
    alone.learn_of(Record::PartitionChange(change));
    alone
}

/// Writes a record of this time.
fn produce(alone: &mut Alone, timestamp: i64) {
    assert_eq!(send(alone, timestamp), 0);
}

/// Sends a record of this time; the answer's code.
fn send(alone: &mut Alone, timestamp: i64) -> i16 {
    send_to(alone, "t", timestamp)
}

fn send_to(alone: &mut Alone, topic: &str, timestamp: i64) -> i16 {
    let record = NewRecord {
        key: Some(Bytes::from_static(b"k")),
        value: Some(Bytes::from_static(&[1; 50])),
        timestamp,
    };
    let produce = produce_of(record, -1, 1000, &[(topic, 0)]);
    let Reply::Body(Response::Produce(answer)) = alone.ask(9, produce) else {
        panic!("an answer of the same kind");
    };
    answer.responses[0].partition_responses[0].error_code
}

/// The log of topic `t`.
fn log(alone: &Alone) -> &Log {
    let mut partitions = alone.node.partitions();
    let topic = partitions.find(|partition| &*partition.topic == "t");
    topic.and_then(Partition::log).expect("it is open")
}

/// These segments are rewritten to one, as this compaction wants it: a batch is left, with this header.
fn rewrite(alone: &mut Alone, log: LogId, plan: &Compaction, gone: &[SegmentId], left: &Header) {
    let mut segment = Segment::of(SegmentId {
        revision: plan.revision,
        ..gone[0]
    });
    segment.push(left);
    let rewritten = LogEvent::Rewritten {
        generation: plan.generation,
        gone: gone.to_vec(),
        segment: Box::new(segment),
        aborted: Vec::new(),
    };
    alone.take(Event::Log(log, rewritten));
}

/// Compacts the log: of each old segment one batch is left, with this header.
fn compact(alone: &mut Alone, left: impl Fn(Offset) -> Header) {
    alone.fire(TimerId::Compaction);
    let (log, plan) = alone.compactions.pop().expect("something is to be done");
    let generation = plan.generation;
    for source in &plan.sources {
        rewrite(alone, log, &plan, &[source.id], &left(source.id.base));
    }
    let upto = plan.sources.last().map(|source| source.end);
    alone.take(Event::Log(log, LogEvent::Compacted { generation, upto }));
}

#[test]
fn who_has_read_so_far_finds_its_place_though_nothing_is_left_there() {
    let mut alone = compacting();
    for _ in 0..3 {
        produce(&mut alone, 5);
    }
    compact(&mut alone, |base| *hole(base, base, 0).header());
    alone.fire(TimerId::Retention);
    assert_eq!(log(&alone).start(), 0);
}

#[test]
fn a_consumer_is_led_past_segments_in_which_nothing_is_left() {
    let mut alone = compacting();
    for _ in 0..3 {
        produce(&mut alone, 5);
    }
    compact(&mut alone, |base| *hole(base, base, 0).header());
    let Reply::Fetch(reply) = alone.ask(12, Body::Fetch(fetch("t", 0, 0, 1))) else {
        panic!("an answer of the same kind");
    };
    assert_eq!(reply.plans[0].segment, SegmentId::new(2));
}

/// Its log would have a gap.
#[test]
fn a_follower_is_led_past_nothing() {
    let mut alone = with_one_that_lags();
    for _ in 0..3 {
        assert_eq!(send_to(&mut alone, "both", 5), 0);
    }
    compact(&mut alone, |base| *hole(base, base, 0).header());
    let mut request = follow(&alone, 0, 0);
    request.topics[0].partitions[0].current_leader_epoch = 1;
    let Reply::Fetch(reply) = alone.ask_as_broker(18, Body::Fetch(request)) else {
        panic!("an answer of the same kind");
    };
    let plan = &reply.plans[0];
    assert_eq!((plan.from, plan.segment.revision), (0, 1));
    assert!(!plan.skips_holes);
}

#[test]
fn a_start_need_not_compact_again() {
    let mut alone = compacting();
    for _ in 0..3 {
        produce(&mut alone, 5);
    }
    compact(&mut alone, |base| *hole(base, base, 0).header());
    let files = log(&alone).segments.iter();
    let files = files.map(|segment| SegmentFile::new(segment.id(), segment.size));
    let mut next = Recovery::new(files.collect(), alone.checkpoint);
    next.feed(&[]);
    let Step::Done(found) = next.step() else {
        panic!("there is nothing to read");
    };
    assert_eq!(found.compacted, 2);
}

#[test]
fn a_full_disk_is_no_reason_to_keep_what_is_superseded() {
    let mut alone = compacting();
    for _ in 0..3 {
        produce(&mut alone, 5);
    }
    let written = log(&alone).clone();
    alone.lack = Some(Lack::Room);
    // The second comes while the log is cut back to what was written.
    for _ in 0..2 {
        assert_eq!(send(&mut alone, 5), ErrorCode::KafkaStorageError as i16);
    }
    let (id, ..) = alone.cuts.pop().expect("it goes back to what was written");
    let recovered = Recovered {
        segments: written.segments,
        epochs: written.epochs,
        ..Recovered::empty()
    };
    alone.take(Event::Log(id, LogEvent::Opened(Box::new(recovered))));
    alone.fire(TimerId::Compaction);
    assert_eq!(alone.compactions.len(), 1);
}

/// A replica that is not in sync may hold what a deletion is about, and would never hear of it.
#[test]
fn deletions_are_kept_for_replicas_that_lag() {
    for (topic, forgets_deletions) in [("t", true), ("both", false)] {
        let mut alone = with_one_that_lags();
        for _ in 0..3 {
            assert_eq!(send_to(&mut alone, topic, 5), 0);
        }
        alone.confirm_clock(BrokerId(2));
        alone.fire(TimerId::Compaction);
        let (_, plan) = alone.compactions.pop().expect("something is to be done");
        assert_eq!(plan.forgets_deletions, forgets_deletions, "{topic}");
    }
}

/// A full disk has had the log cut meanwhile, and opened again without what no checkpoint named.
#[test]
fn what_was_rewritten_of_the_log_before_is_not_of_this_one() {
    let mut alone = compacting();
    for _ in 0..3 {
        produce(&mut alone, 5);
    }
    compact(&mut alone, |base| *hole(base, base, 0).header());
    for _ in 0..3 {
        produce(&mut alone, 5);
    }
    let written = log(&alone).clone();
    alone.fire(TimerId::Compaction);
    let (id, plan) = alone.compactions.pop().expect("something is to be done");
    alone.lack = Some(Lack::Room);
    assert_eq!(send(&mut alone, 5), ErrorCode::KafkaStorageError as i16);
    let recovered = Recovered {
        segments: written.segments,
        epochs: written.epochs,
        ..Recovered::empty()
    };
    alone.take(Event::Log(id, LogEvent::Opened(Box::new(recovered))));
    let before = log(&alone).segments.clone();
    let first = plan.sources[0].id;
    let left = hole(first.base, first.base, 0);
    rewrite(&mut alone, id, &plan, &[first], left.header());
    assert_eq!(log(&alone).segments, before);
    // It would forget which of the records that are still there were aborted.
    let (generation, upto) = (plan.generation, Some(2));
    alone.take(Event::Log(id, LogEvent::Compacted { generation, upto }));
    assert_eq!(log(&alone).compacted(), 0);
}

#[test]
fn what_is_left_stays_though_it_has_no_time() {
    let mut alone = compacting();
    for _ in 0..3 {
        produce(&mut alone, -1);
    }
    compact(&mut alone, |base_offset| Header {
        base_offset,
        len: 120,
        count: 1,
        ..EMPTY
    });
    alone.fire(TimerId::Retention);
    assert_eq!(log(&alone).start(), 0, "records are gone");
}

#[test]
fn emptied_segments_go_with_what_follows_them() {
    let mut alone = Alone::with(|config| {
        config.segment_bytes = 100;
        config.cleanup_policy = "compact,delete".into();
        config.retention_ms = 1_000;
    });
    for _ in 0..3 {
        produce(&mut alone, 5);
    }
    compact(&mut alone, |base| *hole(base, base, 0).header());
    alone.pass_until(10_000);
    alone.fire(TimerId::Retention);
    assert_eq!(log(&alone).start(), 3);
}

/// Written down: see [`crate::diaries`].
#[test]
fn logs_and_their_compaction() {
    let mut alone = Alone::with(|config| {
        config.segment_bytes = 100;
        config.cleanup_policy = "compact,delete".into();
    });
    let lags = [
        ("min.compaction.lag.ms", "1000"),
        ("max.compaction.lag.ms", "5000"),
    ];
    alone.ask(7, create_with("patient", 1, 1, &lags));
    let mut plans = Vec::new();
    let mut diary = Diary::of(alone);
    diary.page("nothing is there", |alone| alone.fire(TimerId::Compaction));
    diary.page("records of one key", |alone| {
        (0..4).for_each(|time| produce(alone, time));
    });
    diary.page("they are old enough for this topic", |alone| {
        alone.fire(TimerId::Compaction);
    });
    diary.page("one log at a time", |alone| {
        alone.fire(TimerId::Compaction);
        plans.append(&mut alone.compactions);
    });
    let (log, plan) = plans.pop().expect("it is to be done");
    let of = |at: usize| plan.sources[at].id;
    let header = |at: usize| *hole(of(at).base, of(at).base, 0).header();
    diary.page("a segment is rewritten", |alone| {
        rewrite(alone, log, &plan, &[of(0)], &header(0));
    });
    diary.page("an administrator deletes what comes next", |alone| {
        alone.ask(2, delete_below("t", 0, 2));
    });
    diary.page("that was rewritten meanwhile", |alone| {
        rewrite(alone, log, &plan, &[of(1)], &header(1));
    });
    diary.page("and so was what follows", |alone| {
        rewrite(alone, log, &plan, &[of(2)], &header(2));
    });
    let generation = plan.generation;
    diary.page("it has ended", |alone| {
        let upto = plan.sources.last().map(|source| source.end);
        alone.take(Event::Log(log, LogEvent::Compacted { generation, upto }));
    });
    diary.page("it could not be done", |alone| {
        alone.fire(TimerId::Compaction);
        let upto = None;
        alone.take(Event::Log(log, LogEvent::Compacted { generation, upto }));
        alone.compactions.clear();
    });
    diary.page("more records, which are to be put together", |alone| {
        (4..8).for_each(|time| produce(alone, time));
        alone.fire(TimerId::Compaction);
        plans.append(&mut alone.compactions);
    });
    let (_, plan) = plans.pop().expect("it is to be done");
    diary.page("the first of them are deleted before that", |alone| {
        let [first, second, ..] = plan.sources[..] else {
            panic!("there are many");
        };
        alone.ask(2, delete_below("t", 0, first.end));
        let left = hole(first.id.base, second.end - 1, 0);
        rewrite(alone, log, &plan, &[first.id, second.id], left.header());
    });
    diary.page("it has ended, and is of no use", |alone| {
        let upto = plan.sources.last().map(|source| source.end);
        alone.take(Event::Log(log, LogEvent::Compacted { generation, upto }));
    });
    diary.page("records of another topic, which are left alone", |alone| {
        let now = alone.now.wall.0;
        for _ in 0..3 {
            send_to(alone, "patient", now);
        }
        alone.fire(TimerId::Compaction);
    });
    diary.page("a second has passed", |alone| {
        alone.pass(Duration::from_secs(2));
        alone.fire(TimerId::Compaction);
    });
    diary.page("its last segment has waited too long", |alone| {
        for (log, plan) in alone.compactions.split_off(0) {
            let (generation, upto) = (plan.generation, None);
            alone.take(Event::Log(log, LogEvent::Compacted { generation, upto }));
        }
        alone.pass(Duration::from_secs(5));
        alone.fire(TimerId::Compaction);
    });
    diary.end("compaction");
}

/// Each of its segments is rewritten, and each checkpoint tells of all segments.
#[test]
fn what_a_compaction_writes_down_grows_no_faster_than_the_log() {
    let written = |count: usize| {
        let mut alone = compacting();
        for _ in 0..count {
            produce(&mut alone, 5);
        }
        alone.diary = Some(Vec::new());
        compact(&mut alone, |base| *hole(base, base, 0).header());
        let done = alone.diary.take().unwrap_or_default().into_iter();
        let written = done.filter_map(|output| match output {
            Effect::Segment(_, SegmentOp::Trim { checkpoint, .. }) => Some(checkpoint.len()),
            _ => None,
        });
        written.sum::<usize>()
    };
    let (first, second) = (written(300), written(600));
    assert!(first > 0 && second < 3 * first, "{first}, then {second}");
}

/// KIP-354: what is in the active segment is not compacted.
#[test]
fn a_segment_is_active_no_longer_than_compaction_may_lag() {
    let mut alone = Alone::with(|config| {
        config.cleanup_policy = "compact".into();
        config.max_compaction_lag_ms = 1_000;
    });
    for (timestamp, active) in [(0, 0), (1_000, 0), (1_001, 2)] {
        produce(&mut alone, timestamp);
        assert_eq!(log(&alone).segments.active().base, active);
    }
}

#[test]
fn nothing_is_compacted_where_that_is_turned_off() {
    let mut alone = Alone::with(|config| {
        (config.segment_bytes, config.compaction) = (100, false);
        config.cleanup_policy = "compact".into();
    });
    for _ in 0..3 {
        produce(&mut alone, 5);
    }
    alone.fire(TimerId::Compaction);
    assert!(alone.compactions.is_empty());
}

#[test]
fn what_compaction_has_left_goes_with_what_follows_unless_it_is_too_young() {
    let mut alone = Alone::with(|config| {
        (config.segment_bytes, config.retention_ms) = (100, 1_000);
        config.cleanup_policy = "compact,delete".into();
    });
    for timestamp in [5_000, 5] {
        produce(&mut alone, timestamp);
    }
    alone.pass_until(5_000);
    let young = *alone
        .stored
        .values()
        .flatten()
        .next()
        .expect("the first")
        .batch
        .header();
    let timeless = Header {
        max_timestamp: -1,
        ..young
    };
    let emptied = Header {
        max_timestamp: 5_000,
        ..*hole(0, 0, 0).header()
    };
    for (left, start) in [(young, 0), (timeless, 2), (emptied, 2)] {
        let mut alone = alone.clone();
        compact(&mut alone, |_| left);
        alone.fire(TimerId::Retention);
        assert_eq!(log(&alone).start(), start, "{left:?}");
    }
}

#[test]
fn a_shorter_pause_between_compactions_holds_at_once() {
    let mut alone = compacting();
    for _ in 0..3 {
        produce(&mut alone, 5);
    }
    alter(
        &mut alone,
        (BROKER, ""),
        SET,
        "log.cleaner.backoff.ms",
        "100",
    );
    alone.pass(Duration::from_millis(100));
    alone.expire();
    assert_eq!(alone.compactions.len(), 1);
}

#[test]
fn only_a_follower_is_told_how_far_superseded_records_are_removed() {
    let mut alone = with_one_that_lags();
    for _ in 0..3 {
        assert_eq!(send_to(&mut alone, "both", 5), 0);
    }
    let told = |alone: &mut Alone, is_follower| {
        let mut request = follow(alone, 0, 0);
        request.topics[0].partitions[0].current_leader_epoch = -1;
        let reply = if is_follower {
            alone.ask_as_broker(18, Body::Fetch(request))
        } else {
            request.replica_state.replica_id = -1;
            alone.ask(18, Body::Fetch(request))
        };
        let Reply::Fetch(reply) = reply else {
            panic!("{reply:?}");
        };
        // Only a follower's response continues into the next segments.
        assert_eq!(reply.plans.len() > 1, is_follower);
        reply.response.responses[0].partitions[0].compacted_to
    };
    assert_eq!(told(&mut alone, true), -1);
    compact(&mut alone, |base| *hole(base, base, 1).header());
    assert_eq!((told(&mut alone, true), told(&mut alone, false)), (2, -1));
    // A batch that compaction could not decode may have a deleted value.
    let both = alone.node.partitions().find(|one| &*one.topic == "both");
    alone.take(Event::Log(both.unwrap().id, LogEvent::Undecoded));
    assert_eq!(told(&mut alone, true), -1);
}
