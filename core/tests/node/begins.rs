//! A log that ends before it begins: a start, or a cut, must not end the whole node.

use highwater_core::api::{Reply, Response};
use highwater_core::log::Roll;
use highwater_core::metadata::Record;
use highwater_core::records::build::{NewRecord, Producer, batch, transactional};
use highwater_core::records::{Marker, check_stored};
use highwater_core::recovery::{self, Recovered, Recovery, SegmentFile, Step};
use highwater_core::wire::generated::PartitionChangeRecord;
use highwater_core::{
    BrokerId, Cut, Event, Fault, FetchedPartition, FlushPolicy, LogEvent, SegmentId, TimerId, Wall,
};

use crate::alone::{Alone, delete_below, one_batch, produce_batch};

/// Records are written all the time, so that the checkpoint in which the start stands vouches for less. Then the power goes, and with it the latest
/// note of what is committed, which is not synced. A batch is damaged that was.
#[test]
fn a_log_that_is_damaged_below_its_start_is_refused() {
    let mut log = Recovered::empty().into_log();
    let mut bytes = Vec::new();
    for offset in 0..4 {
        let batch = one_batch(Producer::NONE);
        log.append(&batch, 0, Roll::at(u32::MAX));
        bytes.extend_from_slice(&batch.placed(offset, 0));
    }
    log.on_written(4, log.generation());
    log.on_flushed(3, log.generation());
    log.begin_at(2);
    let checkpoint = recovery::checkpoint(&log);
    let second = bytes.len() / 4;
    bytes[second + 65] ^= 1;
    let file = SegmentFile::new(SegmentId::new(0), bytes.len() as u64);
    let mut start = Recovery::new(vec![file], Some(checkpoint)).noted(Some(1));
    start.feed(&bytes);
    let step = start.step();
    assert!(
        matches!(step, Step::Refused(Fault::Damaged { .. })),
        "{step:?}"
    );
}

/// Under `flush = os` a leader that lost power may lack what was committed, and its follower is cut. Its log begins within a batch.
#[test]
fn a_log_that_begins_within_a_batch_can_be_cut_there() {
    let mut alone = Alone::with(|config| {
        config.flush = FlushPolicy::Os;
        config.min_insync_replicas = 1;
    });
    // From level 4 on, such a log is quarantined.
    alone.set_feature_level(3);
    alone.register(BrokerId(2));
    alone.create_topic("t2", 1, 2);
    alone.makeshift = true;
    let three = vec![NewRecord::default(); 3];
    let three = batch(&three, Producer::NONE);
    let bytes = three.placed(0, 1);
    // This broker leads, alone in sync.
    let lead = |alone: &mut Alone, leader: i32| {
        let change = PartitionChangeRecord {
            topic_id: alone.node.image().topics["t2"].id,
            isr: Some(vec![leader]),
            new_leader: true,
            leader,
            ..PartitionChangeRecord::default()
        };
        alone.learn_of(Record::PartitionChange(change));
    };
    lead(&mut alone, 1);
    let mut produce = produce_batch(three);
    if let highwater_core::api::Body::Produce(produce) = &mut produce {
        produce.topics[0].name = "t2".into();
    }
    let Reply::Body(Response::Produce(answer)) = alone.ask(9, produce) else {
        panic!("an answer of the same kind");
    };
    assert_eq!(answer.responses[0].partition_responses[0].error_code, 0);
    alone.ask(2, delete_below("t2", 0, 1));
    // The other leads by now. It lost power, and what it had not synced.
    lead(&mut alone, 2);
    let image = alone.node.image().topics["t2"].partitions[0].clone();
    let parts = FetchedPartition {
        topic_id: alone.node.image().topics["t2"].id,
        partition: 0,
        error_code: 0,
        epoch: image.leader_epoch,
        high_watermark: 0,
        log_start: 0,
        diverging: Some((-1, 0)),
        damaged: false,
        batches: vec![],
    };
    alone.fire(TimerId::Fetch(BrokerId(2)));
    alone.answer_fetch(BrokerId(2), parts);
    let (log, _, to) = alone.cuts.pop().expect("it is cut");
    let Cut::To(to) = to else {
        panic!("its end is: {to:?}");
    };
    // What the driver does then (`logs/open.rs`).
    let file = SegmentFile::new(SegmentId::new(0), bytes.len() as u64);
    let mut cut = Recovery::cut(vec![file], alone.checkpoint.clone(), to);
    while let Step::Read { position, len, .. } = cut.step() {
        let from = position as usize;
        cut.feed(&bytes[from..from + len]);
    }
    let Step::Done(recovered) = cut.step() else {
        panic!("nothing is damaged");
    };
    alone.take(Event::Log(log, LogEvent::Opened(recovered)));
}

/// A log whose transaction index is lost is read from its beginning, which may take minutes. Others are in sync.
#[test]
fn others_lead_while_a_whole_log_is_read_again() {
    let mut alone = Alone::with(|config| config.segment_bytes = 1);
    alone.register(BrokerId(2));
    alone.create_topic("t2", 1, 2);
    alone.makeshift = true;
    let lead = |alone: &mut Alone, leader: i32| {
        let change = PartitionChangeRecord {
            topic_id: alone.node.image().topics["t2"].id,
            isr: Some(vec![1, 2]),
            new_leader: true,
            leader,
            ..PartitionChangeRecord::default()
        };
        alone.learn_of(Record::PartitionChange(change));
    };
    lead(&mut alone, 2);
    let by = Producer {
        id: 7,
        epoch: 0,
        sequence: 0,
    };
    let abort = Marker {
        committed: false,
        coordinator_epoch: 0,
    };
    let written = [
        transactional(&[NewRecord::default()], by),
        abort.batch(7, 0, Wall(0)),
        one_batch(Producer::NONE),
        one_batch(Producer::NONE),
    ];
    let epoch = alone.node.image().topics["t2"].partitions[0].leader_epoch;
    let placed = (0..).zip(&written);
    let placed = placed.map(|(at, batch)| check_stored(&batch.placed(at, epoch)).expect("whole"));
    let part = FetchedPartition {
        topic_id: alone.node.image().topics["t2"].id,
        partition: 0,
        error_code: 0,
        epoch,
        high_watermark: 4,
        log_start: 0,
        diverging: None,
        damaged: false,
        batches: placed.collect(),
    };
    alone.answer_fetch(BrokerId(2), part);
    let (&(log, segment), _) = alone.indexes.first_key_value().expect("an index");
    lead(&mut alone, 1);
    alone.take(Event::Log(log, LogEvent::IndexLost(segment)));
    assert_eq!(alone.cuts.len(), 1, "it is being read");
    alone.fire(TimerId::Heartbeat);
    let leader = alone.node.image().topics["t2"].partitions[0].leader;
    assert_eq!(leader, Some(BrokerId(2)));
}
