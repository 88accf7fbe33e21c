//! What is made of a log's files when it is opened or cut.

use bytes::Bytes;
use highwater_core::SegmentId;
use highwater_core::recovery::{Recovered, Recovery, SegmentFile, Step, beginning_at, checkpoint};

use crate::alone::recovered;
use crate::log::{aborted, plain};

fn files(file: &[u8]) -> Vec<SegmentFile> {
    vec![SegmentFile::new(SegmentId::new(0), file.len() as u64)]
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
    let recovery = Recovery::cut(files(&file), Some(checkpoint(&log)), 1);
    let found = found(recovery.noted(Some(3)), &file);
    assert_eq!((found.committed, found.into_log().end()), (1, 1));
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
    let files = log
        .segments
        .iter()
        .map(|one| SegmentFile::new(one.id(), one.size));
    let recovery = Recovery::cut(files.collect(), Some(checkpoint(&log)), 3);
    assert_eq!(recovery.resumes_at(), (SegmentId::new(0), 0));
}
