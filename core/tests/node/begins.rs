//! A log that ends before it begins: a start, or a cut, must not end the whole node.

use highwater_core::log::Roll;
use highwater_core::metadata::Record;
use highwater_core::records::build::{NewRecord, Producer, transactional};
use highwater_core::records::{Marker, check_stored};
use highwater_core::recovery::{self, Recovered, Recovery, SegmentFile, Step};
use highwater_core::wire::generated::PartitionChangeRecord;
use highwater_core::{
    BrokerId, Event, Fault, FetchedPartition, LogEvent, SegmentId, TimerId, Wall,
};

use crate::alone::{Alone, one_batch};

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
        compacted_to: None,
        arrivals: Vec::new(),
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
