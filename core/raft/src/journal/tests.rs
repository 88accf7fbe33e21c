use std::sync::Arc;

use highwater_core::metadata::Image;
use proptest::collection::vec;
use proptest::prelude::*;

use super::*;
use crate::types::{SnapshotMeta, StoredMembership};

/// A journal, and the latest term in it.
#[derive(Default)]
struct Voter {
    saved: Saved,
    term: u64,
}

impl Voter {
    /// What the voter stores next: of which kind, and some number for what is open in it. What a snapshot holds is committed,
    /// and stays.
    fn next(&mut self, kind: u8, number: u64) -> Record {
        let after = |id: Option<LogId>| id.map_or(0, |id| id.index + 1);
        let end = after(self.saved.last());
        let snapshot = self.saved.snapshot.as_ref();
        let committed = after(snapshot.and_then(|snapshot| snapshot.meta.last_log_id));
        match kind {
            0 => {
                self.term += 1;
                Record::Vote(Vote::new(self.term, number as _))
            }
            1 => Record::Truncate(end - number.min(end - committed)),
            2 => {
                let last = LogId::new_term_index(self.term, committed + number);
                let held = self.saved.log.get(&last.index).map(|entry| entry.log_id);
                Record::Snapshot(snapshot_at(
                    held.filter(|_| number.is_multiple_of(2)).unwrap_or(last),
                ))
            }
            3 => match self.saved.log.range(..committed).nth(number as usize) {
                Some((_, entry)) => Record::Purge(entry.log_id),
                None => Record::Promise(Promise::Nothing),
            },
            4 => Record::Promise(Promise::Beyond {
                term: self.term,
                last: self.saved.last(),
            }),
            _ => Record::Entry(blank(self.term, end)),
        }
    }
}

pub(crate) fn blank(term: u64, index: u64) -> Entry {
    Entry {
        log_id: LogId::new_term_index(term, index),
        payload: EntryPayload::Blank,
    }
}

pub(crate) fn id(term: u64, index: u64) -> Option<LogId> {
    Some(LogId::new_term_index(term, index))
}

pub(crate) fn snapshot_at(last: LogId) -> Snapshot {
    let meta = SnapshotMeta {
        last_log_id: Some(last),
        last_membership: StoredMembership::default(),
    };
    let image = Arc::new(Image::default());
    Snapshot { meta, image }
}

fn replay(records: &[Record]) -> Saved {
    let mut saved = Saved::default();
    let bytes = encode(records).expect("every field fits");
    saved.replay(bytes).expect("it is what a voter writes");
    saved
}

/// What the simulation judges voters at rest by.
#[test]
fn journals_of_other_histories_do_not_agree() {
    let of_terms = |terms: &[u64]| {
        let entry = |(term, index): (&u64, u64)| Record::Entry(blank(*term, index));
        replay(&terms.iter().zip(0..).map(entry).collect::<Vec<_>>())
    };
    let whole = of_terms(&[1, 1, 3]);
    let both_ways = |other: &Saved| [whole.agrees_with(other), other.agrees_with(&whole)];
    for terms in [&[][..], &[1, 1], &[1, 1, 2], &[1, 2, 3], &[1, 1, 3, 3]] {
        assert_eq!(both_ways(&of_terms(terms)), [false; 2], "{terms:?}");
    }
    let mut purged = of_terms(&[1, 1, 3]);
    for (term, index) in [(1, 0), (3, 2)] {
        purged.apply(Record::Purge(LogId::new_term_index(term, index)));
        assert_eq!(both_ways(&purged), [true; 2]);
    }
}

#[test]
fn a_journal_with_a_gap_is_refused() {
    let bytes = encode(&[0, 2].map(|index| Record::Entry(blank(1, index))));
    let read = Saved::default().replay(bytes.expect("every field fits"));
    assert_eq!(read, Err(Malformed::Nonsense("the metadata log has a gap")));
}

/// The voter may have acknowledged what follows it.
#[test]
fn a_snapshot_of_a_part_of_the_log_leaves_the_rest() {
    let mut records = Vec::from_iter((0..4).map(|index| Record::Entry(blank(1, index))));
    records.push(Record::Purge(LogId::new_term_index(1, 1)));
    for index in [1, 2] {
        records.push(Record::Snapshot(snapshot_at(LogId::new_term_index(
            1, index,
        ))));
        assert_eq!(replay(&records).last(), id(1, 3));
    }
}

proptest! {
    /// Whatever a voter has stored: it reads the same from its journal, and from a shorter one.
    #[test]
    fn a_journal_says_what_was_stored_and_so_does_a_new_one(steps in vec((0u8..12, 0u64..6), 0..40)) {
        let mut voter = Voter::default();
        let mut records = Vec::new();
        for (kind, number) in steps {
            let record = voter.next(kind, number);
            voter.saved.apply(record.clone());
            records.push(record);
            let log: Vec<LogId> = voter.saved.log.values().map(|entry| entry.log_id).collect();
            let before = voter.saved.purged.into_iter().chain(log.iter().copied());
            let follows = |(one, next): (LogId, &LogId)| {
                one.index + 1 == next.index && one.leader_id <= next.leader_id
            };
            let skipped = usize::from(voter.saved.purged.is_none());
            prop_assert!(before.zip(log.iter().skip(skipped)).all(follows), "{log:?}");
        }
        prop_assert_eq!(&replay(&records), &voter.saved);
        prop_assert_eq!(&replay(&voter.saved.rewritten()), &voter.saved);
    }
}
