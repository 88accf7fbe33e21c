//! The outcomes of the transactions that may span the end of an object.
//!
//! Only decided transactions are uploaded, but their markers may follow the last object. If no replica has those, the next leader writes
//! them again. Consumers do not need that, because the objects list what was aborted. Mirrors and backups do.
//!
//! A marker that ends no transaction is harmless. So a producer that may have had one counts as committed, and no log needs to remember
//! where its committed transactions started.

use alloc::collections::BTreeMap;

use super::Log;
use crate::ids::Offset;
use crate::wire::generated::log_checkpoint::CheckpointOutcome;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Outcome {
    is_committed: bool,
    /// The producer's first batch in the local log. That is the marker, or opens a transaction that its coordinator ends.
    next: Option<Offset>,
}

/// The outcome of each producer id.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Outcomes(BTreeMap<i64, Outcome>);

impl Outcomes {
    pub(super) const EMPTY: Self = Self(BTreeMap::new());

    /// Returns the transactions that may be open at `end`, before the object's own batches and aborts are considered.
    pub(crate) fn spanning(log: &Log, end: Offset) -> Self {
        let mut all = Self::default();
        for (id, ..) in log.producers.iter() {
            if log.producers.marked(id).is_some_and(|it| it.offset >= end) {
                all.insert(id, true);
            }
        }
        // This log has no record of these transactions, so it does not list them as aborted.
        for (id, is_committed) in log.transactions.outcomes().at(end).unmarked() {
            all.insert(id, is_committed);
        }
        all
    }

    pub(crate) fn insert(&mut self, producer: i64, is_committed: bool) {
        let next = None;
        self.0.insert(producer, Outcome { is_committed, next });
    }

    pub(crate) fn remove(&mut self, producer: i64) {
        self.0.remove(&producer);
    }

    /// Returns the producers without a batch in the local log, each with true for a commit.
    pub(crate) fn unmarked(&self) -> impl Iterator<Item = (i64, bool)> {
        let unmarked = self.0.iter().filter(|(_, it)| it.next.is_none());
        unmarked.map(|(&id, it)| (id, it.is_committed))
    }

    pub(super) fn on_batch(&mut self, producer: i64, offset: Offset) {
        if let Some(outcome) = self.0.get_mut(&producer) {
            outcome.next.get_or_insert(offset);
        }
    }

    pub(super) fn forget_below(&mut self, start: Offset) {
        self.0
            .retain(|_, it| it.next.is_none_or(|next| next >= start));
    }

    /// Returns the state when the log ended at `end`.
    pub(super) fn at(&self, end: Offset) -> Self {
        let mut earlier = self.clone();
        for outcome in earlier.0.values_mut() {
            outcome.next.take_if(|next| *next >= end);
        }
        earlier
    }

    pub(crate) fn rows(&self) -> impl Iterator<Item = CheckpointOutcome> {
        self.0.iter().map(|(&producer_id, it)| CheckpointOutcome {
            producer_id,
            committed: it.is_committed,
            next_offset: it.next.unwrap_or(-1),
            ..CheckpointOutcome::default()
        })
    }

    pub(crate) fn from_rows(rows: &[CheckpointOutcome]) -> Self {
        let entry = |row: &CheckpointOutcome| {
            let (is_committed, next) = (
                row.committed,
                (row.next_offset >= 0).then_some(row.next_offset),
            );
            (row.producer_id, Outcome { is_committed, next })
        };
        Self(rows.iter().map(entry).collect())
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::*;
    use crate::checkpoint::Checkpoint;
    use crate::log::Roll;
    use crate::records::Marker;
    use crate::recovery::Recovered;
    use crate::time::Wall;

    #[test]
    fn an_outcome_lasts_until_its_marker_is_safe_and_uploaded() {
        let mut outcomes = Outcomes::default();
        outcomes.insert(1, true);
        outcomes.insert(2, false);
        let checkpoint = Checkpoint::nothing(10).with_outcomes(outcomes).to_bytes();
        let mut log = Recovered::from_checkpoint(checkpoint).unwrap().into_log();
        for (id, committed) in [(1, true), (2, false), (3, true)] {
            let marker = Marker {
                committed,
                coordinator_epoch: 0,
            };
            log.append(&marker.batch(id, 0, Wall(0)), 0, Roll::at(0));
        }
        let unmarked = |outcomes: &Outcomes| Vec::from_iter(outcomes.unmarked());
        assert_eq!(unmarked(log.transactions.outcomes()), []);
        let stored = Checkpoint::decode(Checkpoint::encode(&log, 11)).unwrap();
        assert_eq!(unmarked(stored.transactions.outcomes()), [(2, false)]);
        assert_eq!(
            unmarked(&Outcomes::spanning(&log, 11)),
            [(2, false), (3, true)]
        );
        assert_eq!(unmarked(&Outcomes::spanning(&log, 13)), []);
    }
}
