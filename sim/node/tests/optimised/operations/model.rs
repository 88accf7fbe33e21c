//! A log as a list of records, and what a read of it must return.

use std::collections::BTreeMap;

use bytes::Bytes;

/// A key and a value. `None` is a tombstone.
pub(super) type Row = (Bytes, Option<Bytes>);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Outcome {
    Committed,
    Aborted,
    /// In the open transaction of this producer.
    Open(usize),
}

#[derive(Debug, Default)]
pub(super) struct Model {
    pub(super) records: BTreeMap<i64, (Row, Outcome)>,
    pub(super) start: i64,
    pub(super) end: i64,
    /// Set once the topic was compacted, or had a retention limit, at any time.
    pub(super) may_compact: bool,
    pub(super) may_expire: bool,
}

impl Model {
    /// Returns the offset of the first record of the producer's open transaction, or of any producer's.
    pub(super) fn first_open(&self, producer: Option<usize>) -> Option<i64> {
        let is_open = |outcome| matches!(outcome, Outcome::Open(by) if producer.is_none_or(|producer| producer == by));
        let first = self
            .records
            .iter()
            .find(|(_, (_, outcome))| is_open(*outcome));
        first.map(|(offset, _)| *offset)
    }

    pub(super) fn last_stable(&self) -> i64 {
        self.first_open(None).unwrap_or(self.end).max(self.start)
    }

    pub(super) fn end_transaction(&mut self, producer: usize, commit: bool) {
        for (_, outcome) in self.records.values_mut() {
            if *outcome == Outcome::Open(producer) {
                *outcome = if commit {
                    Outcome::Committed
                } else {
                    Outcome::Aborted
                };
            }
        }
        // The marker.
        self.end += 1;
    }

    /// Checks the rows that a consumer read from `from` to the end.
    pub(super) fn check(&self, from: i64, is_committed: bool, read: &BTreeMap<i64, Row>) {
        let end = if is_committed {
            self.last_stable().max(from)
        } else {
            self.end
        };
        for (offset, row) in read {
            let (written, outcome) = &self.records[offset];
            assert_eq!(row, written, "at {offset}");
            assert!(
                *offset < end && (!is_committed || *outcome == Outcome::Committed),
                "{outcome:?} at {offset}"
            );
        }
        for (&offset, ((key, value), outcome)) in self.records.range(from..end) {
            if read.contains_key(&offset) || is_committed && *outcome == Outcome::Aborted {
                continue;
            }
            let mut later = self.records.range(offset + 1..).map(|(_, record)| record);
            let is_superseded =
                later.any(|((other, _), outcome)| other == key && *outcome == Outcome::Committed);
            let is_removable = match outcome {
                Outcome::Committed => is_superseded || value.is_none(),
                Outcome::Aborted => true,
                Outcome::Open(_) => false,
            };
            assert!(
                self.may_compact && is_removable,
                "a read from {from} lacks offset {offset}"
            );
        }
    }

    /// Returns a key that a read from the log start shows with a value, although its last record is a tombstone.
    pub(super) fn resurrected(&self, read: &BTreeMap<i64, Row>) -> Option<Bytes> {
        let stable = self
            .records
            .range(self.start..self.last_stable())
            .map(|(_, record)| record);
        let committed = stable.filter(|(_, outcome)| *outcome == Outcome::Committed);
        let expected: BTreeMap<Bytes, Option<Bytes>> =
            committed.map(|(row, _)| row.clone()).collect();
        let table: BTreeMap<Bytes, Option<Bytes>> = read.values().cloned().collect();
        let mut keys = table.into_iter();
        keys.find(|(key, value)| value.is_some() && expected[key].is_none())
            .map(|(key, _)| key)
    }
}
