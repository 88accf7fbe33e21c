//! Remembers where a producer's last commit went. A partition that knows only an earlier epoch of that producer was rolled back.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::hash::{Hash, Hasher};

use super::TopicPartition;
use super::transaction::{Phase, Transaction};

/// The producer id, the markers' epoch and the partitions.
type Commit = (i64, i16, Vec<TopicPartition>);

/// Only the health check uses it, and compaction removes it from the log, so it is no part of a transaction's identity.
#[derive(Clone, Debug, Default, Eq)]
pub(super) struct LastCommit(Option<Arc<Commit>>);

impl PartialEq for LastCommit {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Hash for LastCommit {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl Transaction {
    /// Follows a record of this state. A new epoch without a transaction forgets the commit, which lets an operator accept its loss.
    pub(super) fn track_commit(&mut self) {
        match self.phase {
            Phase::PrepareCommit => {
                let partitions = self.places.iter().cloned().collect();
                self.last_commit.0 = Some(Arc::new((self.producer, self.epoch, partitions)));
            }
            Phase::Empty => self.last_commit.0 = None,
            _ => {}
        }
    }

    /// Returns the last commit, once all of its markers are written.
    pub(crate) fn last_commit(&self) -> Option<&Commit> {
        (self.last_commit.0.as_deref()).filter(|_| self.phase != Phase::PrepareCommit)
    }
}
