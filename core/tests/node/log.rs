//! A log without a node around it: what it keeps in mind, how it is read, and when it wants to be compacted.

use highwater_core::log::{Aborted, Log, PassOver, Roll, Rules, Segment, txn_index};
use highwater_core::records::build::{
    EMPTY, NewRecord, Producer, hole, transactional, with_header,
};
use highwater_core::records::{Header, Marker, Step, Walk};
use highwater_core::recovery::Recovered;
use highwater_core::{Gen, LogId, Offset, SegmentId, Wall};

use crate::alone::{by, one_batch};

const ABORT: Marker = Marker {
    committed: false,
    coordinator_epoch: 0,
};

const RULES: Rules = Rules {
    dirty_millionths: 500_000,
    min_lag_ms: 0,
    max_lag_ms: 1000,
    delete_retention_ms: 0,
    segment_bytes: 1,
};

/// A log of so many batches, all of one size, and the file of its only segment.
pub(crate) fn plain(count: Offset) -> (Log, Vec<u8>) {
    let (mut log, mut file) = (Recovered::empty().into_log(), Vec::new());
    let batch = one_batch(Producer::NONE);
    for offset in 0..count {
        log.append(&batch, 0, Roll::at(u32::MAX));
        file.extend(batch.placed(offset, 0));
    }
    log.on_written(count, Gen(0));
    log.on_flushed(count, Gen(0));
    (log, file)
}

/// A log of so many aborted transactions, each a record and a marker, in segments of this size.
pub(crate) fn aborted(count: usize, segment_bytes: u32) -> Log {
    let mut log = Recovered::empty().into_log();
    let record = transactional(&[NewRecord::default()], by(0));
    let marker = ABORT.batch(by(0).id, 0, Wall(0));
    for batch in [&record, &marker].repeat(count) {
        log.append(batch, 0, Roll::at(segment_bytes));
    }
    log.on_written(log.end(), Gen(0));
    log.on_flushed(log.end(), Gen(0));
    log
}

/// The first transaction comes to stand in an index: of which segment, and what is in it.
pub(crate) fn index_first(log: &mut Log) -> (SegmentId, Vec<Aborted>) {
    let (id, indexed) = log.unindexed(2).expect("its segment is safe");
    log.on_indexed(id, txn_index(id, &indexed).1);
    (id, indexed)
}

/// Where those begin that memory holds.
fn in_mind(log: &Log) -> Vec<Offset> {
    let all = log.transactions.aborted(0, log.end());
    all.iter().map(|one| one.first).collect()
}

/// A segment of this revision, in which nothing is left of these offsets.
fn emptied(revision: u32, base: Offset, last: Offset) -> Segment {
    let mut segment = Segment::of(SegmentId { base, revision });
    segment.push(hole(base, last, 0).header());
    segment
}

#[test]
fn what_was_aborted_is_forgotten_with_its_records() {
    let mut log = aborted(3, 1);
    index_first(&mut log);
    log.begin_at(2);
    assert_eq!(log.transactions.indexed(0, 6), []);
    assert_eq!(in_mind(&log), [2, 4]);
    assert!(log.compaction(&RULES, 4, Wall(0), true).is_some());
    log.on_compacted(4);
    assert_eq!(in_mind(&log), [4]);
}

/// Memory holds them until it does.
#[test]
fn a_segment_ends_once_very_many_transactions_were_aborted_in_it() {
    assert_eq!(aborted(70_000, u32::MAX).segments.iter().count(), 2);
}

#[test]
fn compaction_loses_nothing_that_only_an_index_knew() {
    let mut log = aborted(3, 1);
    let all = log.transactions.aborted(0, 4);
    let (id, indexed) = index_first(&mut log);
    let mut plan = log
        .compaction(&RULES, 4, Wall(0), true)
        .expect("all is new");
    plan.know(&indexed);
    assert_eq!(plan.aborted, all);
    assert!(log.replace(&[id], &emptied(plan.revision, 1, 1), &indexed));
    assert_eq!(in_mind(&log), [0, 2, 4]);
    assert_eq!(log.transactions.indexed(0, 6), []);
}

/// A record that was to go is still there, and so must be what deletes it.
#[test]
fn nothing_is_replaced_after_a_segment_that_could_not_be() {
    let mut log = aborted(2, 1);
    let plan = log
        .compaction(&RULES, 4, Wall(0), true)
        .expect("all is new");
    log.begin_at(1);
    let ids = [0, 1, 2].map(SegmentId::new);
    assert!(!log.replace(&ids[..2], &emptied(plan.revision, 0, 1), &[]));
    assert!(!log.replace(&ids[2..], &emptied(plan.revision, 2, 2), &[]));
}

/// KIP-58, KIP-354.
#[test]
fn a_log_is_compacted_if_enough_is_new_or_has_waited_too_long() {
    for (clean, min_lag_ms, now, is_due) in [
        (1, 0, 0, true),
        (2, 0, 1000, false),
        (2, 0, 1001, true),
        (4, 0, 1001, false),
        (0, 10, 9, false),
        (0, 10, 10, true),
    ] {
        let rules = Rules {
            min_lag_ms,
            ..RULES
        };
        let mut log = aborted(3, 1).compacted_to(clean);
        let plan = log.compaction(&rules, 4, Wall(now), true);
        assert_eq!(plan.is_some(), is_due, "{clean} of 4 at {now}");
    }
}

#[test]
fn a_sync_counts_for_nothing_if_it_is_overtaken_or_from_before_a_cut() {
    let mut log = aborted(1, 1).of_generation(Gen(1));
    log.append(&one_batch(Producer::NONE), 0, Roll::at(1));
    log.on_written(3, Gen(1));
    assert!(!log.on_flushed(3, Gen(0)) && !log.on_flushed(1, Gen(1)));
    assert_eq!(log.flushed(), 2);
}

#[test]
fn what_is_deleted_does_not_come_back() {
    let mut log = aborted(1, u32::MAX);
    log.begin_at(2);
    log.begin_at(1);
    assert_eq!((log.start(), log.last_epoch()), (2, None));
}

/// What follows may be half written.
#[test]
fn a_segment_is_checked_no_further_than_is_safe() {
    let (log, mut file) = plain(2);
    let mut scrub = log.scrub(0, 1).expect("one is safe");
    let second = file.len() / 2;
    file[second..].fill(0);
    assert_eq!((scrub.feed(&file), scrub.position()), (Ok(()), None));
}

#[test]
fn a_segment_is_known_by_one_name() {
    let found = |end: &str| SegmentId::from_file_name(&format!("{:020}{end}", 7));
    assert_eq!(found(".log"), Some(SegmentId::new(7)));
    assert_eq!([".0.log", ".index"].map(found), [None, None]);
}

#[test]
fn an_index_with_a_flipped_bit_is_not_believed() {
    let (id, indexed) = index_first(&mut aborted(2, 1));
    let (bytes, pieces) = txn_index(id, &indexed);
    let mut bytes = bytes.to_vec();
    bytes[9] ^= 1;
    assert_eq!(pieces[0].read(bytes.into()), None);
}

/// Its marker may be gone, and nothing behind it would ever be certain.
#[test]
fn a_batch_that_compaction_has_emptied_begins_no_transaction() {
    let mut log = Recovered::empty().into_log();
    let header = *transactional(&[NewRecord::default()], by(0)).header();
    log.append(
        &with_header(&Header { count: 0, ..header }, &[]),
        0,
        Roll::at(1),
    );
    assert_eq!(log.transactions.stable(1), 1);
}

#[test]
fn a_transaction_that_is_aborted_within_another_is_passed_over_as_well() {
    let mut log = Recovered::empty().into_log();
    let record = |id| transactional(&[NewRecord::default()], Producer { id, ..by(0) });
    let marker = |id| ABORT.batch(id, 0, Wall(0));
    let batches = [record(1), record(2), marker(2), marker(1)];
    for batch in &batches {
        log.append(batch, 0, Roll::at(1));
    }
    let mut over = PassOver::new(log.transactions.aborted(0, 4));
    for (base_offset, batch) in (0..).zip(batches) {
        let header = Header {
            base_offset,
            ..*batch.header()
        };
        assert_eq!(over.is_aborted(&header), !header.is_control());
        assert_eq!(over.is_marker(&header), header.is_control());
    }
}

/// KIP-74: other partitions may have used up the room that was planned with.
#[test]
fn a_read_takes_the_batches_that_there_is_room_for() {
    let (log, file) = plain(3);
    let len = file.len() as u32 / 3;
    for (room, at_least_one, batches) in [
        (0, true, 1),
        (0, false, 0),
        (len - 1, false, 0),
        (len, false, 1),
        (2 * len, false, 2),
    ] {
        let mut plan = log.plan(LogId(0), 0, 3, u32::MAX).expect("records");
        plan.at_least_one = at_least_one;
        let mut walk = Walk::new(plan, room);
        walk.feed(&file);
        let Step::Done(range) = walk.step() else {
            panic!("that was all of it");
        };
        assert_eq!(range.len(), u64::from(batches * len), "{room}");
        assert_eq!((range.is_empty(), walk.is_lost()), (batches == 0, false));
    }
}

#[test]
fn a_read_ends_where_a_file_is_damaged() {
    const LENGTH_AT: usize = 8;
    let (log, mut long) = plain(1);
    long[LENGTH_AT] = 1;
    for file in [&[][..], &[0; 100], &long] {
        let plan = log.plan(LogId(0), 0, 1, 1000).expect("a record");
        let mut walk = Walk::new(plan, u32::MAX);
        walk.feed(file);
        assert!(walk.is_lost(), "{file:?}");
    }
}

#[test]
fn memory_holds_nothing_of_each_batch_or_of_each_transaction_that_is_settled() {
    let held = |count| {
        let mut log = aborted(count, u32::MAX);
        log.transactions.settle(log.end(), log.end());
        log.on_indexed(SegmentId::new(0), Vec::new());
        format!("{log:?}").len()
    };
    // The sparse index grows, by far less than an entry for each.
    assert!(held(4000) < held(2000) + 2000 * 8);
}

#[test]
fn records_without_a_time_are_never_overdue() {
    let mut log = Recovered::empty().into_log();
    log.append(
        &with_header(&Header { count: 1, ..EMPTY }, &[]),
        0,
        Roll::at(1),
    );
    log.seal_overdue(&RULES, Wall(5000));
    assert_eq!(log.segments.iter().count(), 1);
}

#[test]
fn who_is_fenced_by_a_marker_is_no_stranger() {
    let mut log = Recovered::empty().into_log();
    log.append(&ABORT.batch(by(0).id, 1, Wall(0)), 0, Roll::at(1));
    assert!(!log.producers.is_strange(one_batch(by(5)).header()));
}

/// No search for a time would find a record there, and retention would wait for none.
#[test]
fn a_batch_that_compaction_has_emptied_is_of_no_time() {
    let mut segment = Segment::of(SegmentId::new(0));
    segment.push(&Header {
        max_timestamp: 5,
        ..*hole(0, 0, 0).header()
    });
    assert_eq!(segment.max_timestamp, -1);
}

#[test]
fn memory_holds_little_of_a_segment_that_is_sealed_or_compacted() {
    let (mut log, _) = plain(200);
    let held = |log: &Log| format!("{:?}", log.segments).len();
    let (mut copy, before) = (log.segments.active().clone(), held(&log));
    log.seal();
    assert!(held(&log) < before / 2);
    copy.revision = 1;
    assert!(log.replace(&[SegmentId::new(0)], &copy, &[]));
    assert!(held(&log) < before / 2);
}
