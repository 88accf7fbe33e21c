//! A follower compares its last batch with the leader's, because no CRC covers a batch's leader epoch.
//!
//! Leader epochs alone find every divergence, unless one of them is corrupt:
//!
//! 1. Broker 1 leads in epoch 0, appends batches at offsets 5 and 6 that no follower fetches, and crashes.
//! 2. Broker 2 leads in epoch 1, and appends other records at offsets 5 and 6.
//! 3. A bit flips on broker 1's disk, and its batch at offset 6 now has epoch 1.
//! 4. Broker 1 fetches from offset 7 with last epoch 1. Broker 2 sees no divergence.
//!
//! So a follower fetches its last batch again, with the epoch of the batch before it. The leader's usual check then covers the earlier
//! records, and the batch's CRC covers the rest. Until then the follower appends nothing, and does not report the batch as fsynced.
//!
//! The check is due after a restart, and when a replica outside the ISR gets a new leader, whose own epoch may be the corrupt one. A last
//! batch below the follower's high watermark is committed, and needs none.

use super::partition::Partition;
use super::replicas::Replicas;
use crate::calls::FetchedPartition;
use crate::error::ErrorCode;
use crate::ids::{LogId, Offset};
use crate::log::LastBatch;
use crate::mutant::Bug;
use crate::turn::Turn;

/// How far a follower is with comparing its last batch.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum LastBatchCheck {
    /// The follower fetches from its log end first. That finds an ordinary divergence, and shows an unverified leader that it has less.
    Due,
    /// The leader has records up to the follower's log end, and the follower fetches its last batch.
    Fetching,
    Done,
}

impl Partition {
    /// Returns the log's last batch if it has yet to be compared with the leader's.
    pub(super) fn unchecked_batch(&self) -> Option<LastBatch> {
        let last = self.log()?.segments.last_batch()?;
        let is_unchecked = self.last_batch_check != LastBatchCheck::Done;
        let is_unchecked = is_unchecked && !Bug::LastBatchUncompared.is_enabled();
        (is_unchecked && last.base_offset >= self.hw()).then_some(last)
    }

    /// Returns the offset of the batch that the follower fetches again, if there is one.
    pub(super) fn refetched_offset(&self) -> Option<Offset> {
        let last = self.unchecked_batch()?;
        (self.last_batch_check == LastBatchCheck::Fetching).then_some(last.base_offset)
    }

    /// Starts the check from the beginning if it is unfinished, or if `is_due`.
    pub(super) fn restart_last_batch_check(&mut self, is_due: bool) {
        if is_due || self.last_batch_check == LastBatchCheck::Fetching {
            self.last_batch_check = LastBatchCheck::Due;
        }
    }

    /// Ends a check that the leader cannot take part in, because it cannot read its own batch. The follower may have the only good copy.
    pub(super) fn on_leader_unreadable(&mut self) {
        if self.last_batch_check == LastBatchCheck::Fetching {
            self.last_batch_check = LastBatchCheck::Done;
        }
    }
}

impl Replicas {
    /// Advances the check with a Fetch response. Returns true if the check has consumed the response.
    pub(super) fn check_last_batch(
        &mut self,
        turn: &mut Turn<'_>,
        id: LogId,
        part: &FetchedPartition,
    ) -> bool {
        let partition = self.partition_mut(id);
        let Some(last) = partition.unchecked_batch() else {
            return false;
        };
        if part.diverging.is_some() {
            return false;
        }
        let is_error = part.error_code != ErrorCode::None.code();
        if partition.is_suspended() && !is_error {
            // A follower with a full disk fetches only to learn what it may delete.
            self.delete_local(turn, id, part.log_start.min(last.base_offset));
            self.trim(turn, id);
            return true;
        }
        if partition.last_batch_check == LastBatchCheck::Due {
            if !is_error {
                partition.last_batch_check = LastBatchCheck::Fetching;
            }
            return !is_error;
        }
        // The leader has deleted the batch, or its copy is corrupt.
        if is_error || part.damaged {
            partition.last_batch_check = LastBatchCheck::Done;
            return true;
        }
        let mut headers = part.batches.iter().map(|batch| batch.header());
        let offset = last.base_offset;
        let Some(leaders) =
            headers.find(|header| header.base_offset <= offset && offset < header.end_offset())
        else {
            // This is the response to an earlier Fetch.
            return true;
        };
        partition.last_batch_check = LastBatchCheck::Done;
        let epoch = partition.log().and_then(|log| log.epochs.at(offset));
        let is_same = LastBatch::of(leaders) == last && epoch == Some(leaders.leader_epoch);
        // A replica that can be elected has every committed batch, so the leader has compacted its own.
        let is_compacted = offset < part.high_watermark && is_electable(turn, partition);
        if !is_same && !is_compacted {
            self.cut_to(turn, id, offset);
        }
        true
    }
}

/// Returns true if this broker's replica is in the ISR, or an eligible leader replica.
fn is_electable(turn: &Turn<'_>, partition: &Partition) -> bool {
    let (topic, number, me) = (partition.topic_id, partition.number, turn.me());
    let placed = turn.image.partition(topic, number);
    placed.is_some_and(|placed| placed.isr.contains(&me))
        || turn.image.eligible_leaders(topic, number).contains(&me)
}
