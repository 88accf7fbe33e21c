//! Keeps a replica from copying one part of a compacted log from one leader and the rest from another.
//!
//! Each replica compacts its own log. It drops a tombstone or a transaction marker only while all
//! replicas are in the ISR, and so have it. That is not enough for a replica that later loses its data:
//!
//! 1. Key `k` has a value at offset 0 and a tombstone at offset 9. Broker 2 has dropped both, and
//!    broker 1 has not compacted yet.
//! 2. Broker 3 gets an empty disk, and copies offsets 0 to 4 from broker 1.
//! 3. Broker 2 becomes leader. If broker 3 took the rest from there, it would have the value
//!    without the tombstone.
//!
//! Compaction therefore flags the offsets from which it drops a deletion
//! ([`DELETIONS_DROPPED`](crate::records::DELETIONS_DROPPED)). A follower appends a flagged batch
//! only if all of its log comes from the current leader. Otherwise it copies the log from the start.
//! A follower that has lost nothing is never sent a flagged batch, because it had those offsets
//! before they were flagged.

use super::follower::Follower;
use super::replicas::Replicas;
use crate::ids::LogId;
use crate::mutant::{self, Mutant};
use crate::output::{Cut, Note};
use crate::records::Batch;
use crate::turn::Turn;

impl super::Partition {
    /// Returns true if this follower has begun a copy of a compacted log with its present leader, and has nothing of it yet.
    pub(crate) fn is_starting_copy(&self) -> bool {
        self.following().is_some_and(|(follower, log)| {
            self.copied_in_epoch == Some(follower.epoch) && log.end() == log.oldest()
        })
    }
}

impl Replicas {
    /// Truncates the whole log if appending `batches` could bring back deleted records. Returns true if it did.
    pub(super) fn restart_mixed_copy(
        &mut self,
        turn: &mut Turn<'_>,
        id: LogId,
        follower: Follower,
        batches: &[Batch],
    ) -> bool {
        let partition = self.partition_mut(id);
        let Some((oldest, end)) = partition.log().map(|log| (log.oldest(), log.end())) else {
            return false;
        };
        let mut new_batches = batches
            .iter()
            .map(Batch::header)
            .filter(|header| header.end_offset() > end);
        let is_flagged = new_batches.any(|header| header.has_dropped_deletions());
        if oldest == end && (is_flagged || partition.settings.compaction.is_some()) {
            partition.copied_in_epoch = Some(follower.epoch);
        }
        if !is_flagged
            || partition.copied_in_epoch == Some(follower.epoch)
            || mutant::is(Mutant::CopyFromTwoLeaders)
        {
            return false;
        }
        // A member of the ISR may be elected at any moment, so it must keep its log. It lacks such
        // offsets only if it has lost committed data, which `flush=os` allows.
        let image = turn.image.partition(partition.topic_id, partition.number);
        if image.is_some_and(|image| image.isr.contains(&turn.me())) {
            return false;
        }
        partition.copied_in_epoch = Some(follower.epoch);
        turn.note(Note::CopyRestarted {
            folder: partition.folder(),
            end,
        });
        self.cut(turn, id, Cut::To(oldest));
        true
    }
}
