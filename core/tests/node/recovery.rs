//! What is made of a log's files when it is opened or cut.

use bytes::Bytes;
use highwater_core::log::{Log, Roll, txn_index};
use highwater_core::records::Marker;
use highwater_core::records::build::{NewRecord, transactional};
use highwater_core::recovery::{Recovered, Recovery, SegmentFile, Step, beginning_at, checkpoint};
use highwater_core::{Gen, SegmentId, Wall};

use crate::alone::{by, recovered};
use crate::log::{aborted, index_first, plain};

fn files(file: &[u8]) -> Vec<SegmentFile> {
    vec![SegmentFile::new(SegmentId::new(0), file.len() as u64)]
}

fn files_of(log: &Log) -> Vec<SegmentFile> {
    let all = log.segments.iter();
    all.map(|one| SegmentFile::new(one.id(), one.size))
        .collect()
}

/// What is found, if this is what the only file holds.
fn found(mut recovery: Recovery, file: &[u8]) -> Recovered {
    for _ in 0..10 {
        match recovery.step() {
            Step::Read { position, .. } => recovery.feed(&file[position as usize..]),
            Step::Done(found) => return found,
            Step::Refused(fault) => panic!("{fault:?}"),
        }
    }
    panic!("it reads for ever");
}

/// No checksum covers the offset.
#[test]
fn a_log_ends_before_a_batch_that_does_not_follow() {
    let (_, file) = plain(1);
    let found = recovered(&file.repeat(2).into());
    assert_eq!(found.cut_bytes, file.len() as u64);
}

#[test]
fn a_log_ends_with_its_file_though_that_seemed_longer() {
    let recovery = Recovery::new(files(&plain(2).1), None);
    assert_eq!(found(recovery, &plain(1).1).into_log().end(), 1);
}

#[test]
fn a_checkpoint_is_replaced_before_a_cut_only_if_it_is_in_the_way() {
    let (log, file) = plain(2);
    let damaged = Bytes::from_static(b"damaged");
    for (there, cut, is_replaced) in [
        (checkpoint(&log), 2, false),
        (checkpoint(&log), 1, true),
        (damaged, 2, true),
    ] {
        let recovery = Recovery::cut(files(&file), Some(there), cut);
        assert_eq!(recovery.replaced_checkpoint().is_some(), is_replaced);
    }
}

#[test]
fn what_is_cut_off_is_not_missed() {
    let (mut log, file) = plain(3);
    log.begin_at(2);
    // Whether it is still there or not.
    for file in [file, plain(1).1] {
        let recovery = Recovery::cut(files(&file), Some(checkpoint(&log)), 1);
        let found = found(recovery.noted(Some(3)), &file);
        assert_eq!((found.committed, found.into_log().end()), (1, 1));
    }
}

#[test]
fn a_log_that_has_lost_all_its_files_is_not_taken_for_empty() {
    let recovery = Recovery::new(Vec::new(), Some(checkpoint(&plain(1).0)));
    assert!(matches!(recovery.step(), Step::Refused(_)));
}

#[test]
fn a_log_that_is_read_from_its_beginning_may_begin_with_what_was_compacted() {
    let (_, file) = plain(1);
    let mut files = files(&file);
    files[0].id.revision = 1;
    let recovery = Recovery::new(files, Some(beginning_at(0)));
    assert_eq!(found(recovery, &file).into_log().end(), 1);
}

/// No checkpoint knows which were open at the cut.
#[test]
fn a_log_with_transactions_is_read_from_its_beginning_when_it_is_cut() {
    let log = aborted(2, 1);
    let recovery = Recovery::cut(files_of(&log), Some(checkpoint(&log)), 3);
    assert_eq!(recovery.resumes_at(), (SegmentId::new(0), 0));
}

#[test]
fn a_segment_that_begins_at_a_cut_goes_unread() {
    let (_, file) = plain(1);
    let mut files = files(&file);
    files.push(SegmentFile::new(SegmentId::new(1), 100));
    let mut recovery = Recovery::cut(files, None, 1);
    recovery.feed(&file);
    assert!(matches!(recovery.step(), Step::Done(found) if found.segments.iter().count() == 1));
}

#[test]
fn a_log_is_read_from_its_beginning_only_if_an_index_is_not_whole() {
    let mut log = aborted(2, 1);
    let (id, indexed) = index_first(&mut log);
    for (missing, from) in [(0, 3), (1, 0)] {
        let mut files = files_of(&log);
        files[1].index_len = txn_index(id, &indexed).0.len() as u64 - missing;
        let recovery = Recovery::new(files, Some(checkpoint(&log)));
        assert_eq!(recovery.resumes_at().0.base, from);
    }
}

/// A follower may hear that a marker is committed before it has synced it.
#[test]
fn a_transaction_is_open_again_only_if_its_marker_is_lost_in_a_crash() {
    for committed in [true, false] {
        let mut log = Recovered::empty().into_log();
        let record = transactional(&[NewRecord::default()], by(0));
        let marker = Marker {
            committed,
            coordinator_epoch: 0,
        };
        for batch in [&record, &marker.batch(by(0).id, 0, Wall(0))] {
            log.append(batch, 0, Roll::at(1));
        }
        log.on_written(2, Gen(0));
        log.on_flushed(1, Gen(0));
        log.transactions.settle(2, 1);
        let file = record.placed(0, 0);
        let found = found(Recovery::new(files(&file), Some(checkpoint(&log))), &file);
        assert_eq!(found.transactions.began(by(0).id), Some(0));
        log.on_flushed(2, Gen(0));
        let mut synced = Recovery::new(files_of(&log), Some(checkpoint(&log)));
        synced.feed(&[]);
        let Step::Done(synced) = synced.step() else {
            panic!("there is nothing to read");
        };
        assert_eq!(synced.transactions.began(by(0).id), None);
    }
}

/// The process died before compaction had removed the old file.
#[test]
fn a_log_goes_on_behind_two_files_for_the_same_offsets() {
    let (_, both) = plain(2);
    let (first, second) = both.split_at(both.len() / 2);
    let files = [(0, 0), (0, 1), (1, 0)]
        .map(|(base, revision)| SegmentFile::new(SegmentId { base, revision }, first.len() as u64));
    let mut recovery = Recovery::new(files.into(), None);
    recovery.feed(first);
    assert_eq!(found(recovery, second).into_log().end(), 2);
}

/// A crash has taken the first file, of which nothing was synced.
#[test]
fn a_log_does_not_begin_with_a_gap() {
    let (_, both) = plain(2);
    let second = &both[both.len() / 2..];
    let files = vec![SegmentFile::new(SegmentId::new(1), second.len() as u64)];
    let recovery = Recovery::new(files, Some(beginning_at(0)));
    assert_eq!(found(recovery, second).into_log().end(), 0);
}
