//! Remembers where a producer's last commit went. A partition that lacks its marker, or knows only an earlier epoch of that producer,
//! was rolled back.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::hash::{Hash, Hasher};

use super::TopicPartition;
use super::transaction::{Phase, Transaction};
use crate::wire::generated::WriteTxnMarkersResponse;
use crate::wire::generated::transaction_log_value::CommitMarker;

/// The markers of one commit whose positions are kept. Each adds 33 bytes to its `CompleteCommit` record.
const MAX_MARKERS: usize = 100;

/// The producer id, the markers' epoch and the partitions.
type Commit = (i64, i16, Vec<TopicPartition>);

/// Only the health check uses it, and compaction removes it from the log, so it is no part of a transaction's identity.
#[derive(Clone, Debug, Default, Eq)]
pub(super) struct LastCommit {
    commit: Option<Arc<Commit>>,
    pub(super) markers: Vec<CommitMarker>,
}

impl LastCommit {
    /// Keeps what the earlier records of its transactional id have shown.
    pub(super) fn inherit(&mut self, earlier: Self) {
        self.commit = earlier.commit;
        if self.markers.is_empty() {
            self.markers = earlier.markers;
        }
    }
}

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
                self.last_commit.commit = Some(Arc::new((self.producer, self.epoch, partitions)));
                self.last_commit.markers.clear();
            }
            Phase::Empty => self.last_commit = LastCommit::default(),
            _ => {}
        }
    }

    /// Records the positions of the markers that a leader has committed.
    pub(super) fn track_markers(&mut self, response: &WriteTxnMarkersResponse) {
        let topics = response.markers.iter().flat_map(|marker| &marker.topics);
        let rows = topics.flat_map(|topic| &topic.partitions);
        let written = rows.filter(|row| row.error_code == 0 && row.marker_offset >= 0);
        let markers = &mut self.last_commit.markers;
        markers.extend(
            written
                .take(MAX_MARKERS.saturating_sub(markers.len()))
                .map(|row| CommitMarker {
                    topic_id: row.topic_id,
                    partition: row.partition_index,
                    offset: row.marker_offset,
                    leader_epoch: row.leader_epoch,
                }),
        );
    }

    /// Returns all partitions of the commit that is being completed, also those that have their markers.
    pub(super) fn committing(&self) -> impl Iterator<Item = &TopicPartition> {
        self.last_commit.commit.iter().flat_map(|commit| &commit.2)
    }

    /// Returns the known positions of the last commit's markers.
    pub(crate) fn commit_markers(&self) -> &[CommitMarker] {
        &self.last_commit.markers
    }

    /// Returns the last commit, once all of its markers are written.
    pub(crate) fn last_commit(&self) -> Option<&Commit> {
        (self.last_commit.commit.as_deref()).filter(|_| self.phase != Phase::PrepareCommit)
    }
}
