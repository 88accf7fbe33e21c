use alloc::vec::Vec;

use bytes::Bytes;
use proptest::prelude::*;

use super::*;
use crate::error::ErrorCode;
use crate::ids::LogId;
use crate::records::build::{NewRecord, Producer, batch};
use crate::records::{Batch, Range, Step, Walk};
use crate::recovery::Recovered;

fn one(size: usize, producer: Producer) -> Batch {
    let value = Some(Bytes::from(alloc::vec![1; size]));
    batch(
        &[NewRecord {
            value,
            ..NewRecord::default()
        }],
        producer,
    )
}

/// Bytes between two index entries.
const INTERVAL: u64 = 4096;

fn walk(plan: ReadPlan, max_bytes: u32, file: &[u8]) -> Range {
    let mut walk = Walk::new(plan, max_bytes);
    loop {
        assert!(!walk.is_lost());
        match walk.step() {
            Step::Done(range) => return range,
            Step::Read { position, len } => {
                let from = (position as usize).min(file.len());
                walk.feed(&file[from..(from + len).min(file.len())]);
            }
        }
    }
}

proptest! {
    /// Near the end it is known exactly how much there is to read: `fetch.min.bytes` is kept by it.
    #[test]
    fn the_bytes_near_the_end_are_known_exactly(
        sizes in prop::collection::vec(0usize..2000, 1..60), from in any::<prop::sample::Index>(),
        limit in any::<prop::sample::Index>(), roll in prop::sample::select(&[10_000, u32::MAX][..]),
    ) {
        let mut log = Recovered::empty().into_log();
        let lens: Vec<u64> = sizes
            .iter()
            .map(|&size| {
                let batch = one(size, Producer::NONE);
                log.append(&batch, 0, Roll::at(roll));
                u64::from(batch.len())
            })
            .collect();
        let (from, limit) = (from.index(sizes.len()), limit.index(sizes.len() + 1));
        let right: u64 = lens.get(from..limit).map_or(0, |between| between.iter().sum());
        let told = |most| log.segments.bytes_between(from as Offset, limit as Offset, most);
        let (most, told) = (told(5000), told(u64::MAX));
        prop_assert_eq!(most, told.min(5000));
        prop_assert_eq!(told == 0, right == 0);
        let to_end: u64 = lens[from..].iter().sum();
        let sealed = log.segments.active().base > from as Offset;
        if to_end <= INTERVAL && !sealed {
            prop_assert_eq!(told, right);
        } else if !sealed {
            prop_assert!(told.abs_diff(right) <= INTERVAL + 2100, "{} for {}", told, right);
        }
    }

    /// A plan's range is what a scan of the whole file would give: from the batch that holds the offset, to the
    /// last that the limits allow, and never an empty one where something could be read.
    #[test]
    fn a_walk_finds_what_a_scan_finds(
        sizes in prop::collection::vec(0usize..9000, 1..40),
        from in any::<prop::sample::Index>(), limit in any::<prop::sample::Index>(), max_bytes in 0u32..60_000,
    ) {
        let mut log = Recovered::empty().into_log();
        let (mut file, mut starts) = (Vec::new(), Vec::new());
        for &size in &sizes {
            let batch = one(size, Producer::NONE);
            let placed = log.append(&batch, 0, Roll::at(u32::MAX));
            starts.push(file.len() as u64);
            file.extend_from_slice(&batch.placed(placed.base_offset, 0));
        }
        log.on_written(log.end(), log.generation());
        let (from, limit) = (from.index(sizes.len()), limit.index(sizes.len() + 1));
        let plan = log.plan(LogId(0), from as Offset, limit as Offset, max_bytes);
        prop_assert_eq!(plan.is_some(), from < limit);
        let Some(plan) = plan else { return Ok(()) };
        let end_of = |batch: usize| starts.get(batch + 1).copied().unwrap_or(file.len() as u64);
        let fits = |batch: &usize| end_of(*batch) - starts[from] <= u64::from(max_bytes);
        let last = (from..limit).take_while(fits).last().unwrap_or(from);
        let range = walk(plan, max_bytes, &file);
        prop_assert_eq!(range, Range { start: starts[from], end: end_of(last) });
    }
}

fn judge(log: &Log, sequence: i32, epoch: i16) -> Verdict {
    log.producers.judge(
        one(
            0,
            Producer {
                id: 1,
                epoch,
                sequence,
            },
        )
        .header(),
    )
}

fn append(log: &mut Log, sequence: i32, epoch: i16) {
    log.append(
        &one(
            0,
            Producer {
                id: 1,
                epoch,
                sequence,
            },
        ),
        0,
        Roll::at(u32::MAX),
    );
}

#[test]
fn a_retry_is_recognised_and_a_gap_is_refused() {
    let mut log = Recovered::empty().into_log();
    assert_eq!(
        judge(&log, 1, 0),
        Verdict::Refused(ErrorCode::OutOfOrderSequenceNumber)
    );
    for sequence in 0..5 {
        assert_eq!(judge(&log, sequence, 0), Verdict::New);
        append(&mut log, sequence, 0);
    }
    for sequence in 0..5 {
        let Verdict::Duplicate(seen) = judge(&log, sequence, 0) else {
            panic!("{sequence} was written");
        };
        assert_eq!(seen.base_offset, Offset::from(sequence));
    }
    assert_eq!(
        judge(&log, 6, 0),
        Verdict::Refused(ErrorCode::OutOfOrderSequenceNumber)
    );
    assert_eq!(judge(&log, 5, 0), Verdict::New);
    // Of no more than the last six it is known where they are.
    append(&mut log, 5, 0);
    append(&mut log, 6, 0);
    assert!(matches!(judge(&log, 1, 0), Verdict::Duplicate(_)));
    assert_eq!(
        judge(&log, 0, 0),
        Verdict::Refused(ErrorCode::OutOfOrderSequenceNumber)
    );
}

#[test]
fn another_batch_with_the_sequence_of_an_ended_transaction_is_refused() {
    let (mut log, roll) = (Recovered::empty().into_log(), Roll::at(u32::MAX));
    let [first, other] = [1, 2].map(|timestamp| {
        let record = NewRecord {
            timestamp,
            ..NewRecord::default()
        };
        let producer = Producer {
            id: 1,
            epoch: 0,
            sequence: 0,
        };
        crate::records::build::transactional(&[record], producer)
    });
    log.append(&first, 0, roll);
    let judge = |log: &Log, batch: &Batch| log.producers.judge(batch.header());
    // Some clients stamp a retry again.
    assert!(matches!(judge(&log, &other), Verdict::Duplicate(_)));
    let marker = crate::records::Marker {
        committed: true,
        coordinator_epoch: 0,
    };
    log.append(&marker.batch(1, 0, crate::time::Wall(1)), 0, roll);
    assert!(matches!(judge(&log, &first), Verdict::Duplicate(_)));
    let refused = Verdict::Refused(ErrorCode::OutOfOrderSequenceNumber);
    assert_eq!(judge(&log, &other), refused);
}

#[test]
fn a_part_of_a_batch_is_no_retry_of_it() {
    let mut log = Recovered::empty().into_log();
    let by = Producer {
        id: 1,
        epoch: 0,
        sequence: 0,
    };
    let two = batch(&[NewRecord::default(), NewRecord::default()], by);
    log.append(&two, 0, Roll::at(u32::MAX));
    for sequence in [0, 1] {
        assert_eq!(
            judge(&log, sequence, 0),
            Verdict::Refused(ErrorCode::OutOfOrderSequenceNumber)
        );
    }
    assert!(matches!(
        log.producers.judge(two.header()),
        Verdict::Duplicate(_)
    ));
}

#[test]
fn an_old_epoch_is_fenced_and_a_new_one_begins_at_zero() {
    let mut log = Recovered::empty().into_log();
    append(&mut log, 0, 3);
    assert_eq!(
        judge(&log, 1, 2),
        Verdict::Refused(ErrorCode::InvalidProducerEpoch)
    );
    assert_eq!(
        judge(&log, 1, 4),
        Verdict::Refused(ErrorCode::OutOfOrderSequenceNumber)
    );
    assert_eq!(judge(&log, 0, 4), Verdict::New);
    // What was written under an epoch is no retry of what comes under the next.
    append(&mut log, 1, 3);
    append(&mut log, 0, 4);
    assert_eq!(judge(&log, 1, 4), Verdict::New);
}

#[test]
fn sequence_numbers_wrap() {
    let mut log = Recovered::empty().into_log();
    log.producers.restore(
        1,
        0,
        alloc::vec![Sequenced {
            first: i32::MAX,
            last: i32::MAX,
            base_offset: 0,
            last_offset: 0,
            timestamp: 0
        }],
        None,
    );
    assert_eq!(judge(&log, 0, 0), Verdict::New);
    append(&mut log, 0, 0);
    assert_eq!(judge(&log, 1, 0), Verdict::New);
}

#[test]
fn producers_are_known_though_their_records_are_deleted() {
    let mut log = Recovered::empty().into_log();
    append(&mut log, 0, 0);
    log.on_written(1, Gen(0));
    log.on_flushed(1, Gen(0));
    log.begin_at(1);
    assert!(matches!(judge(&log, 0, 0), Verdict::Duplicate(_)));
    assert_eq!(judge(&log, 1, 0), Verdict::New);
}

#[test]
fn a_late_completion_is_void() {
    let mut log = Recovered::empty().into_log();
    append(&mut log, 0, 0);
    assert!(!log.on_written(1, Gen(7)));
    assert!(log.on_written(1, Gen(0)));
    assert!(!log.on_written(1, Gen(0)));
    assert!(log.on_flushed(1, Gen(0)));
    assert_eq!((log.written(), log.flushed()), (1, 1));
}

#[test]
fn an_epoch_ends_where_the_next_begins() {
    let mut epochs = Epochs::default();
    epochs.assign(0, 0);
    epochs.assign(2, 5);
    epochs.assign(2, 7);
    epochs.assign(4, 9);
    // KIP-279: for an epoch that nobody led in, the largest one below.
    assert_eq!(epochs.end_of(3, 12), Some((2, 9)));
    assert_eq!(epochs.end_of(4, 12), Some((4, 12)));
    assert_eq!(epochs.end_of(0, 12), Some((0, 5)));
    assert_eq!(
        (epochs.at(4), epochs.at(5), epochs.at(11)),
        (Some(0), Some(2), Some(4))
    );
    // A leader that wrote nothing gives way (KAFKA-10706).
    epochs.assign(5, 9);
    assert_eq!(epochs.iter().collect::<Vec<_>>(), [(0, 0), (2, 5), (5, 9)]);
    epochs.truncate(5);
    assert_eq!(epochs.latest(), Some(0));
}

#[test]
fn a_segment_ends_once_its_first_record_is_old() {
    let mut log = Recovered::empty().into_log();
    let roll = Roll {
        bytes: u32::MAX,
        age_ms: 10,
    };
    let segments = [1, 4, 8, 11, 12, 14].map(|timestamp| {
        let record = NewRecord {
            timestamp,
            ..NewRecord::default()
        };
        let placed = log.append(&batch(&[record], Producer::NONE), 0, roll);
        placed.segment.base
    });
    assert_eq!(segments, [0, 0, 0, 0, 4, 4]);
}

#[test]
fn a_segment_is_as_large_as_it_may_be() {
    let mut log = Recovered::empty().into_log();
    let batch = one(10, Producer::NONE);
    let roll = Roll::at(2 * batch.len());
    let segments = [(); 3].map(|()| log.append(&batch, 0, roll).segment.base);
    assert_eq!(segments, [0, 0, 2]);
}

/// Positions at least so far apart, the first among them.
fn apart(positions: impl Iterator<Item = u64>, interval: u64) -> Vec<u64> {
    let mut kept: Vec<u64> = Vec::new();
    for position in positions {
        if kept.last().is_none_or(|last| position - last >= interval) {
            kept.push(position);
        }
    }
    kept
}

#[test]
fn an_index_has_a_place_in_every_interval() {
    let mut log = Recovered::empty().into_log();
    let batch = one(1000, Producer::NONE);
    let len = u64::from(batch.len());
    let count = 200;
    for _ in 0..count {
        log.append(&batch, 0, Roll::at(u32::MAX));
    }
    let entries = |segment: &Segment| -> Vec<(Offset, u64)> {
        let entries = segment.index();
        entries
            .map(|entry| (entry.offset, entry.position))
            .collect()
    };
    let placed = |positions: Vec<u64>| -> Vec<(Offset, u64)> {
        let place = |at: u64| ((at / len) as Offset, at);
        positions.into_iter().map(place).collect()
    };
    let all = placed(apart((0..count).map(|number| number * len), INTERVAL));
    assert_eq!(entries(log.segments.active()), all);
    // What a checkpoint may vouch for ends at such a place, or where the segment does.
    for flushed in 0..=log.end() {
        let known = all.iter().rev().find(|(offset, _)| *offset <= flushed);
        let end = if flushed == log.end() {
            (flushed, count * len)
        } else {
            *known.expect("the first is one")
        };
        let (point, kept) = log.segments.up_to(flushed, usize::MAX);
        assert_eq!((point, kept[0].size), end, "synced up to {flushed}");
    }
    log.seal();
    let sealed = log.segments.iter().next().expect("it was sealed");
    let positions = all.into_iter().map(|(_, position)| position);
    assert_eq!(entries(sealed), placed(apart(positions, 64 * 1024)));
}

/// It is in memory.
#[test]
fn the_index_of_a_large_segment_has_a_bound() {
    let mut segment = Segment::new(0);
    let mut header = *one(100, Producer::NONE).header();
    let count = (1 << 30) / i64::from(header.len);
    for offset in 0..count {
        header.base_offset = offset;
        segment.push(&header);
    }
    let places: Vec<u64> = segment.index().map(|entry| entry.position).collect();
    assert!(places.len() <= 8192);
    let gaps = places.windows(2).map(|pair| pair[1] - pair[0]);
    let at_the_end = gaps.clone().rev().take(200).max();
    assert!(
        at_the_end < Some(8192),
        "`fetch.min.bytes` is counted by them"
    );
    assert!(
        gaps.max() < Some(1 << 19),
        "what is read is not far from one"
    );
}
