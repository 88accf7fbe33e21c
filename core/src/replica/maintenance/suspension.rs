//! When retention and compaction must wait, because the cluster went back in time or was recovered.

use crate::replica::partition::Partition;
use crate::turn::Turn;

/// How long a recovered leader keeps its records for followers. One that has failed must not fill the leader's disk.
const COMPARISON_TIMEOUT_MS: u64 = 30_000;

impl Partition {
    /// Returns true if neither retention nor compaction may delete this replica's records now.
    pub(in crate::replica) fn is_cleanup_suspended(&self, turn: &Turn<'_>) -> bool {
        // The later metadata may have other configs, and a recovery from it leaves out this cluster's objects.
        turn.is_metadata_outdated() || turn.image.has_recovery_point() && self.awaits_replicas(turn)
    }

    /// Before a recovered partition's first election, another replica may still report later metadata. After it, a follower needs the
    /// leader's records to compare its log, which it would otherwise quarantine.
    fn awaits_replicas(&self, turn: &Turn<'_>) -> bool {
        let is_recent = (turn.evidence.last_unclean_election)
            .is_some_and(|at| turn.now.wall.0.abs_diff(at.0) < COMPARISON_TIMEOUT_MS);
        (turn.image.partition(self.topic_id, self.number)).is_some_and(|placed| {
            placed.isr.is_empty() || is_recent && placed.isr.len() < placed.replicas.len()
        })
    }
}
