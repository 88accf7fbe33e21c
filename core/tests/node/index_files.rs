//! Sealed segments whose offset indexes move to files.

use bytes::Bytes;
use highwater_core::log::{Log, OffsetIndex, Segment};
use highwater_core::records::build::{NewRecord, Producer, batch, transactional};
use highwater_core::recovery::{Recovery, SegmentFile, Step};
use highwater_core::{Effect, Event, LogId, SegmentId, TimerId};

use crate::alone::{Alone, by, produce_batch};

fn record() -> NewRecord {
    NewRecord {
        value: Some(Bytes::from(vec![1; 20_000])),
        ..NewRecord::default()
    }
}

/// Returns a node at this feature level, with three sealed segments of 19 batches.
fn with_sealed_segments(level: i16) -> Alone {
    let mut alone = Alone::with(|config| config.segment_bytes = 400_000);
    alone.set_feature_level(level);
    alone.diary = Some(Vec::new());
    for _ in 0..60 {
        alone.ask(9, produce_batch(batch(&[record()], Producer::NONE)));
    }
    alone.fire(TimerId::Compaction);
    alone
}

fn log(alone: &Alone) -> (LogId, &Log) {
    let partition = alone
        .node
        .partitions()
        .find(|it| it.hw() == 60)
        .expect("the partition");
    (partition.id, partition.log().expect("an open log"))
}

/// Completes the write that is in flight, if there is one.
fn complete(alone: &mut Alone, succeeds: bool) -> Option<(SegmentId, Bytes)> {
    let mut effects = alone.diary.replace(Vec::new()).into_iter().flatten();
    effects.find_map(|effect| {
        let Effect::WriteOffsetIndex {
            log,
            generation,
            segment,
            bytes,
        } = effect
        else {
            return None;
        };
        alone.take(Event::OffsetIndexWritten(
            log,
            generation,
            succeeds.then_some(segment),
        ));
        Some((segment, bytes))
    })
}

#[test]
fn indexes_move_to_files_only_after_the_upgrade_and_survive_a_failed_write() {
    let mut alone = with_sealed_segments(4);
    assert_eq!(complete(&mut alone, true), None);
    let (before, long) = (log(&alone).1.clone(), alone.checkpoint.clone().unwrap());

    alone.set_feature_level(5);
    alone.fire(TimerId::Compaction);
    assert!(complete(&mut alone, false).is_some());
    assert_eq!(*log(&alone).1, before);

    alone.fire(TimerId::Compaction);
    for segment in before.segments.iter().take(3) {
        let (id, file) = complete(&mut alone, true).expect("a write");
        let index = OffsetIndex::decode(&file, log(&alone).1.segments.get(id).unwrap()).unwrap();
        assert!(index.0.len() > 1 && index.0.iter().eq(segment.index()));
        assert_eq!(OffsetIndex::decode(&file, before.segments.active()), None);
    }
    assert_eq!(complete(&mut alone, true), None);

    let short = alone.checkpoint.clone().unwrap();
    assert!(
        short.len() < long.len() - 250,
        "{} of {}",
        short.len(),
        long.len()
    );
    let files = before
        .segments
        .iter()
        .map(|it| SegmentFile::new(it.id(), it.size));
    let mut recovery = Recovery::new(files.collect(), Some(short));
    recovery.feed(&[]);
    let Step::Done(recovered) = recovery.step() else {
        panic!("the checkpoint covers the log");
    };
    let state = |it: &Segment| (it.has_index_file(), it.index().count(), it.size);
    assert!(
        recovered
            .segments
            .iter()
            .map(state)
            .eq(log(&alone).1.segments.iter().map(state))
    );
    assert_eq!(
        recovered
            .segments
            .iter()
            .filter(|it| it.has_index_file())
            .count(),
        3
    );
}

/// A response lists the aborted transactions that begin below the reach.
#[test]
fn a_consumer_reads_no_further_than_the_estimated_reach() {
    let mut alone = with_sealed_segments(5);
    while complete(&mut alone, true).is_some() {}
    let (id, mut log) = (log(&alone).0, log(&alone).1.clone());
    log.append(
        &transactional(&[record()], by(0)),
        0,
        highwater_core::log::Roll::at(u32::MAX),
    );
    for (from, max_bytes, limit) in [
        (3, 0, 4),
        (3, 50_000, 8),
        (17, 50_000, 19),
        (20, u32::MAX, 38),
    ] {
        let plan = log
            .plan_for_consumer(id, from, 60, max_bytes)
            .expect("records");
        assert_eq!(
            (plan.limit, log.segments.reach(from, max_bytes)),
            (limit, limit)
        );
    }
}
