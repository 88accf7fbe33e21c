//! A log that takes in nothing for a while: its disk is full, descriptors are lacking, or a sync does not end.

use bytes::Bytes;
use highwater_core::api::{Body, Produce, ProducePartition, ProduceTopic, Reply, Response};
use highwater_core::finding::Kind;
use highwater_core::metadata::PartitionImage;
use highwater_core::records::build::{NewRecord, Producer, batch};
use highwater_core::records::{Batch, check_stored};
use highwater_core::recovery::Recovered;
use highwater_core::wire::generated::{DeleteTopicsRequest, FetchRequest};
use highwater_core::wire::{Request as _, Uuid};
use highwater_core::{
    BrokerId, Cut, ErrorCode, Event, Fault, FetchedPartition, FlushPolicy, Lack, LogEvent, LogId,
    Lost, Notice, Time, TimerId,
};

use crate::alone::{Alone, create, delete};
use crate::fetch::fetch;

const ME: BrokerId = BrokerId(1);
const OTHER: BrokerId = BrokerId(2);
const STORAGE: i16 = ErrorCode::KafkaStorageError as i16;

/// Sends a produce of one record, the producer's `sequence`th.
fn send(alone: &mut Alone, topic: &str, partition: i32, sequence: i32) {
    let record = NewRecord {
        value: Some(Bytes::from_static(b"v")),
        ..NewRecord::default()
    };
    let by = Producer {
        id: 7,
        epoch: 0,
        sequence,
    };
    let partition = ProducePartition {
        index: partition,
        batch: Ok(batch(&[record], by)),
    };
    let produce = Body::Produce(Produce {
        acks: -1,
        timeout_ms: 1000,
        transactional_id: None,
        topics: vec![ProduceTopic {
            name: topic.into(),
            id: Uuid::ZERO,
            partitions: vec![partition],
        }],
    });
    alone.send(9, produce);
}

/// The answer to the last produce, if there is one: its error code, and the offset of its record.
fn answer(alone: &mut Alone) -> Option<(i16, i64)> {
    let (_, reply) = alone.replies.pop()?;
    let Reply::Body(Response::Produce(response)) = reply else {
        panic!("a produce is answered by a produce response");
    };
    let row = &response.responses[0].partition_responses[0];
    Some((row.error_code, row.base_offset))
}

fn produce(alone: &mut Alone, sequence: i32) -> Option<(i16, i64)> {
    send(alone, "t", 0, sequence);
    answer(alone)
}

/// The log of topic `t`.
fn log(alone: &Alone) -> LogId {
    log_of(alone, "t")
}

fn log_of(alone: &Alone, topic: &str) -> LogId {
    let mut partitions = alone.node.partitions();
    partitions
        .find(|p| &*p.topic == topic)
        .expect("it is here")
        .id
}

#[test]
fn what_found_no_room_is_refused_and_taken_in_once_there_is_some() {
    let mut alone = Alone::new();
    for lack in [Lack::Room, Lack::Descriptors] {
        let id = log(&alone);
        alone.lack = Some(lack);
        assert_eq!(produce(&mut alone, 0), Some((STORAGE, -1)));
        assert_eq!(alone.cuts.pop().map(|(_, _, to)| to), Some(Cut::To(0)));
        // The disk is not asked again before there is reason to.
        alone.lack = None;
        assert_eq!(produce(&mut alone, 0), Some((STORAGE, -1)));
        assert!(alone.appended.is_empty());
        let lead = |alone: &Alone| alone.node.partitions().any(|p| p.leading().is_some());
        assert!(lead(&alone), "it can be read");
        alone.take(Event::Log(id, LogEvent::Writable));
        // The producer's number was not used up.
        assert_eq!(produce(&mut alone, 0), Some((0, 0)));
        alone = Alone::new();
    }
}

#[test]
fn a_log_is_a_finding_while_it_rejects_writes() {
    let findings = |alone: &Alone| {
        let (counts, _) = alone.node.finding_counts();
        Vec::from_iter(counts.into_iter().filter(|(_, count)| *count > 0))
    };
    let mut alone = Alone::new();
    alone.lack = Some(Lack::Room);
    assert_eq!(produce(&mut alone, 0), Some((STORAGE, -1)));
    assert_eq!(findings(&alone), [(Kind::SuspendedReplica, 1)]);
    alone.lack = None;
    alone.take(Event::Log(log(&alone), LogEvent::Writable));
    assert_eq!(findings(&alone), []);
}

#[test]
fn nobody_waits_for_a_log_that_cannot_be_opened_for_now() {
    let mut alone = Alone::new();
    alone.unread = true;
    alone.send(4, create("u", 1, 1));
    assert!(alone.replies.is_empty(), "its log may soon be open");
    assert!(!alone.node.is_serving());
    let id = log_of(&alone, "u");
    alone.take(Event::Log(id, LogEvent::Unwritten(Lack::Room)));
    assert!(alone.replies.pop().is_some(), "that may take for ever");
    assert!(alone.node.is_serving());
    send(&mut alone, "u", 0, 0);
    assert_eq!(answer(&mut alone), Some((STORAGE, -1)));
    let opened = LogEvent::Opened(Box::new(Recovered::beginning_at(0)));
    alone.take(Event::Log(id, opened));
    alone.take(Event::Log(id, LogEvent::Writable));
    send(&mut alone, "u", 0, 0);
    assert_eq!(answer(&mut alone), Some((0, 0)));
}

#[test]
fn a_full_disk_takes_nothing_of_what_it_has() {
    let mut alone = Alone::new();
    for sequence in 0..3 {
        assert_eq!(produce(&mut alone, sequence), Some((0, sequence.into())));
    }
    alone.lack = Some(Lack::Room);
    assert_eq!(produce(&mut alone, 3), Some((STORAGE, -1)));
    assert_eq!(alone.cuts.pop().map(|(_, _, to)| to), Some(Cut::To(3)));
}

#[test]
fn a_sync_that_does_not_end_is_noticed_and_forgiven() {
    let mut alone = Alone::new();
    let id = log(&alone);
    alone.slow = true;
    send(&mut alone, "t", 0, 0);
    assert_eq!(answer(&mut alone), None);
    alone.fire(TimerId::Flush(id));
    assert_eq!(answer(&mut alone), Some((STORAGE, -1)));
    assert_eq!(produce(&mut alone, 1), Some((STORAGE, -1)));
    alone.slow = false;
    alone.flush();
    // What was refused is there, as it may be after any error that says so little.
    assert_eq!(produce(&mut alone, 1), Some((0, 1)));
    let armed = alone.node.armed().any(|timer| timer == TimerId::Flush(id));
    assert!(!armed, "all is synced");
}

#[test]
fn a_disk_that_hangs_does_so_for_all_logs_on_it() {
    let mut alone = Alone::new();
    alone.create_topic("u", 1, 1);
    alone.slow = true;
    send(&mut alone, "t", 0, 0);
    alone.fire(TimerId::Syncs);
    answer(&mut alone).expect("it is refused");
    assert_eq!(alone.yields, 1, "nor can this broker decide for others");
    assert!(alone.noted.contains(&Notice::DiskHangs { logs: 2 }));
    // Whoever comes to another partition need not find it out again.
    send(&mut alone, "u", 0, 0);
    assert_eq!(answer(&mut alone), Some((STORAGE, -1)));
    alone.slow = false;
    alone.flush();
    assert!(alone.noted.contains(&Notice::DiskGoesOn));
    send(&mut alone, "u", 0, 0);
    assert_eq!(answer(&mut alone), Some((0, 0)));
}

#[test]
fn a_disk_goes_on_though_the_log_that_waited_for_it_is_gone() {
    let ends: [fn(&mut Alone, LogId); 4] = [
        |alone, id| alone.take(Event::Log(id, LogEvent::Failed(Fault::Io))),
        |alone, id| alone.take(Event::Log(id, LogEvent::Unwritten(Lack::Descriptors))),
        |alone, _| {
            let request = DeleteTopicsRequest {
                topic_names: vec!["t".into()],
                timeout_ms: 1000,
                ..DeleteTopicsRequest::default()
            };
            alone.ask(4, Body::from(request));
        },
        // No more than the log that the others waited for.
        |alone, _| alone.flush(),
    ];
    for (at, end) in ends.into_iter().enumerate() {
        let mut alone = Alone::new();
        alone.create_topic("u", 1, 1);
        let id = log(&alone);
        alone.slow = true;
        send(&mut alone, "t", 0, 0);
        alone.fire(TimerId::Syncs);
        answer(&mut alone).expect("it is refused");
        alone.slow = false;
        end(&mut alone, id);
        alone.flush();
        send(&mut alone, "u", 0, 0);
        assert_eq!(answer(&mut alone), Some((0, 0)), "case {at}");
    }
}

#[test]
fn a_disk_does_not_hang_that_nobody_waits_for() {
    let mut alone = Alone::new();
    alone.create_topic("u", 1, 1);
    let id = log(&alone);
    alone.slow = true;
    send(&mut alone, "t", 0, 0);
    alone.take(Event::Log(id, LogEvent::Failed(Fault::Io)));
    alone.slow = false;
    alone.fire(TimerId::Syncs);
    alone.replies.clear();
    send(&mut alone, "u", 0, 0);
    assert_eq!(answer(&mut alone), Some((0, 0)));
}

#[test]
fn one_log_that_is_slow_hangs_alone() {
    let mut alone = Alone::new();
    alone.create_topic("u", 1, 1);
    let id = log(&alone);
    alone.slow = true;
    send(&mut alone, "t", 0, 0);
    let due = alone.node.deadline();
    alone.slow = false;
    // A sync of another log ends meanwhile: the disk works.
    alone.now.mono = Time::from_micros(1_000);
    send(&mut alone, "u", 0, 0);
    assert_eq!(answer(&mut alone), Some((0, 0)));
    alone.now.mono = due.expect("it is waited for");
    alone.expire();
    assert_eq!(answer(&mut alone), Some((STORAGE, -1)));
    assert_eq!(alone.yields, 0);
    send(&mut alone, "u", 0, 1);
    assert_eq!(answer(&mut alone), Some((0, 1)));
    alone.flush();
    assert_eq!(produce(&mut alone, 1), Some((0, 1)));
    assert!(!alone.node.armed().any(|timer| timer == TimerId::Flush(id)));
}

#[test]
fn a_sync_that_ends_in_time_is_none_of_the_controllers_business() {
    let mut alone = Alone::new();
    let id = log(&alone);
    alone.slow = true;
    send(&mut alone, "t", 0, 0);
    let due = alone.node.deadline();
    send(&mut alone, "t", 0, 1);
    assert_eq!(alone.node.deadline(), due, "the first counts");
    alone.flush();
    assert!(!alone.node.armed().any(|timer| timer == TimerId::Flush(id)));
}

fn image(alone: &Alone, number: i32) -> PartitionImage {
    alone.node.image().topics["both"].partitions[number as usize].clone()
}

#[test]
fn others_lead_while_a_disk_hangs() {
    let mut alone = Alone::new();
    alone.register(OTHER);
    alone.create_topic("both", 2, 2);
    let mut partitions = alone.node.partitions();
    let led = partitions.find(|p| &*p.topic == "both" && p.leading().is_some());
    let (id, number) = led.map(|p| (p.id, p.number)).expect("one of two");
    drop(partitions);
    assert_eq!(image(&alone, number).isr, [ME, OTHER]);
    alone.slow = true;
    send(&mut alone, "both", number, 0);
    alone.fire(TimerId::Flush(id));
    alone.fire(TimerId::Heartbeat);
    let after = image(&alone, number);
    assert_eq!((after.leader, after.isr), (Some(OTHER), vec![OTHER]));
    alone.flush();
    let armed = alone
        .node
        .armed()
        .any(|timer| timer == TimerId::Fetch(OTHER));
    assert!(armed, "it catches up");
}

#[test]
fn a_follower_leaves_the_isr_if_its_truncation_hangs() {
    for does_disk_hang in [false, true] {
        let mut alone = Alone::new();
        alone.register(OTHER);
        alone.create_topic("both", 1, 2);
        alone.elect("both", ME.0);
        let id = log_of(&alone, "both");
        (0..2).for_each(|sequence| send(&mut alone, "both", 0, sequence));
        let epoch = image(&alone, 0).leader_epoch;
        alone.elect("both", OTHER.0);
        alone.slow = true;
        let diverging = FetchedPartition {
            topic_id: alone.node.image().topics["both"].id,
            partition: 0,
            error_code: 0,
            epoch: 0,
            high_watermark: 0,
            log_start: 0,
            diverging: Some((epoch, 1)),
            damaged: false,
            compacted_to: None,
            arrivals: Vec::new(),
            batches: vec![],
        };
        alone.answer_fetch(OTHER, diverging);
        assert!(alone.node.partition(id).unwrap().is_opening());
        if does_disk_hang {
            send(&mut alone, "t", 0, 0);
            alone.fire(TimerId::Syncs);
        } else {
            alone.fire(TimerId::Flush(id));
        }
        alone.fire(TimerId::Heartbeat);
        assert_eq!(image(&alone, 0).isr, [OTHER]);
        alone.take(Event::Log(
            id,
            LogEvent::Opened(Box::new(Recovered::beginning_at(1))),
        ));
        assert!(!alone.node.partition(id).unwrap().is_suspended());
    }
}

#[test]
fn a_new_replica_on_a_disk_that_hangs_leaves_the_isr() {
    for is_hang_known in [false, true] {
        let mut alone = Alone::new();
        alone.register(OTHER);
        (alone.slow, alone.unread) = (true, true);
        if is_hang_known {
            send(&mut alone, "t", 0, 0);
            alone.fire(TimerId::Syncs);
        }
        alone.send(7, create("both", 1, 2));
        if !is_hang_known {
            alone.fire(TimerId::Flush(log_of(&alone, "both")));
        }
        alone.fire(TimerId::Heartbeat);
        assert_eq!(image(&alone, 0).isr, [OTHER]);
    }
}

/// What was deleted elsewhere makes room here, though nothing can be fetched before.
#[test]
fn a_follower_without_room_hears_where_its_leader_begins() {
    let mut alone = Alone::with(|config| config.segment_bytes = 100);
    alone.register(OTHER);
    alone.create_topic("both", 2, 2);
    let mut partitions = alone.node.partitions();
    let follower = partitions.find(|partition| partition.following().is_some());
    let follower = follower.expect("each broker leads one of two");
    let (id, topic_id, partition) = (follower.id, follower.topic_id, follower.number);
    drop(partitions);
    let told = |alone: &mut Alone, log_start: i64, batches: Vec<Batch>| {
        let part = FetchedPartition {
            damaged: false,
            compacted_to: None,
            arrivals: Vec::new(),
            topic_id,
            partition,
            error_code: 0,
            epoch: 0,
            high_watermark: 3,
            log_start,
            diverging: None,
            batches,
        };
        alone.answer_fetch(OTHER, part);
    };
    let record = NewRecord {
        value: Some(Bytes::from_static(&[1; 50])),
        ..NewRecord::default()
    };
    let placed = |offset| {
        let batch = batch(std::slice::from_ref(&record), Producer::NONE);
        check_stored(&batch.placed(offset, 0)).expect("it is whole")
    };
    told(&mut alone, 0, (0..3).map(placed).collect());
    let mut partitions = alone.node.partitions();
    let log = partitions.find(|partition| partition.id == id);
    let log = log
        .and_then(|partition| partition.log())
        .expect("it is open");
    let written = Recovered {
        epochs: log.epochs.clone(),
        segments: log.segments.clone(),
        committed: 3,
        ..Recovered::empty()
    };
    drop(partitions);
    alone.take(Event::Log(id, LogEvent::Unwritten(Lack::Room)));
    assert!(
        alone.cuts.pop().is_some(),
        "it goes back to what was written"
    );
    alone.take(Event::Log(id, LogEvent::Opened(Box::new(written))));
    assert_eq!(alone.trimmed, []);
    // What it asked while it had room is not answered.
    if let Some((peer, call)) = alone.called.remove(&FetchRequest::API_KEY) {
        alone.take(Event::Lost(Lost::Call(peer, call)));
    }
    told(&mut alone, 2, Vec::new());
    assert_eq!(alone.trimmed, [(id, 0), (id, 1)]);
}

#[test]
fn a_sync_that_nobody_waits_for_may_take_its_time() {
    let mut alone = Alone::with(|config| config.flush = FlushPolicy::Os);
    alone.slow = true;
    assert_eq!(produce(&mut alone, 0), Some((0, 0)));
    alone.fire(TimerId::Syncs);
    assert_eq!(produce(&mut alone, 1), Some((0, 1)));
}

#[test]
fn more_records_give_a_sync_no_more_time() {
    let mut alone = Alone::new();
    alone.create_topic("u", 1, 1);
    alone.slow = true;
    send(&mut alone, "t", 0, 0);
    let due = alone.node.deadline().expect("it is waited for");
    alone.now.mono = Time::from_micros(1_000);
    send(&mut alone, "t", 0, 1);
    // The disk works, or it does not.
    for hangs in [false, true] {
        let mut alone = alone.clone();
        alone.slow = hangs;
        send(&mut alone, "u", 0, 0);
        alone.now.mono = due;
        alone.expire();
        assert_eq!((alone.replies.len(), alone.yields), (3, hangs.into()));
    }
}

#[test]
fn a_disk_hangs_on_though_another_log_is_gone() {
    let mut alone = Alone::new();
    alone.create_topic("u", 1, 1);
    alone.slow = true;
    send(&mut alone, "t", 0, 0);
    alone.fire(TimerId::Syncs);
    alone.ask(5, delete("u"));
    alone.replies.clear();
    assert_eq!(produce(&mut alone, 1), Some((STORAGE, -1)));
}

#[test]
fn no_sync_is_waited_for_of_a_topic_that_is_gone() {
    let mut alone = Alone::new();
    let id = log(&alone);
    alone.slow = true;
    send(&mut alone, "t", 0, 0);
    alone.send(5, delete("t"));
    assert!(!alone.node.armed().any(|timer| timer == TimerId::Flush(id)));
}

#[test]
fn who_waits_to_read_a_log_that_is_cut_back_is_told_at_once() {
    let mut alone = Alone::new();
    produce(&mut alone, 0);
    alone.send(11, Body::Fetch(fetch("t", 0, 1, 1)));
    alone.take(Event::Log(log(&alone), LogEvent::Unwritten(Lack::Room)));
    let Some((_, Reply::Fetch(reply))) = alone.replies.pop() else {
        panic!("it waits on");
    };
    assert_eq!(
        reply.response.responses[0].partitions[0].error_code,
        STORAGE
    );
}
