//! A follower compares some of its batches with the leader's, because no CRC covers a batch's leader epoch.
//!
//! Leader epochs alone find every divergence, unless one of them is corrupt:
//!
//! 1. Broker 1 leads in epoch 0, appends batches at offsets 5 and 6 that no follower fetches, and crashes.
//! 2. Broker 2 leads in epoch 1, and appends other records at offsets 5 and 6.
//! 3. A bit flips on broker 1's disk, and its batch at offset 6 now has epoch 1.
//! 4. Broker 1 fetches from offset 7 with last epoch 1. Broker 2 sees no divergence.
//!
//! Recovery rejects an epoch that decreases, so a corrupt one can only be in the last batch, or next to the start of an epoch. The follower
//! therefore probes its last batch, unless that is committed, and the first batch of each epoch that no checkpoint covered. A probe fetches
//! the batch again, with the epoch of the batch before it. The leader's usual check then covers the earlier records, and the follower
//! compares the batch itself. Until the last probe it appends nothing, and reports none of these batches as fsynced.
//!
//! The check is due after a restart, and when a replica outside the ISR gets a new leader, whose own epoch may be the corrupt one.

use super::follower::parting;
use super::partition::Partition;
use super::replicas::Replicas;
use crate::calls::FetchedPartition;
use crate::error::ErrorCode;
use crate::ids::{LogId, Offset};
use crate::input::Fault;
use crate::log::{LastBatch, Log};
use crate::mutant::Bug;
use crate::turn::Turn;

/// A replica's progress with the check.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct EpochCheck {
    step: Step,
    /// Where the log's checkpoint ended when the broker started, until the check is done.
    unchecked_from: Option<Offset>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
enum Step {
    /// The follower fetches from its log end first. That finds an ordinary divergence, and shows an unverified leader that it has less.
    #[default]
    Due,
    /// The leader has the follower's last epoch up to its log end. The next probe is at or after this offset.
    Probing(Offset),
    Done,
}

impl EpochCheck {
    pub(super) const DONE: Self = Self {
        step: Step::Done,
        unchecked_from: None,
    };

    /// Records that recovery has read the epochs from `covered` on from batch headers.
    pub(super) fn on_recovered(&mut self, covered: Offset) {
        self.unchecked_from = Some(covered);
    }

    /// Starts the check from the beginning if it is unfinished, or if `is_due`.
    pub(super) fn restart(&mut self, is_due: bool) {
        if is_due || self.step != Step::Done {
            self.step = Step::Due;
        }
    }

    /// Returns the offset of the next batch to probe, if there is one.
    pub(super) fn next_probe(&self, log: &Log, hw: Offset) -> Option<Offset> {
        let from = match self.step {
            Step::Done => return None,
            _ if Bug::LastBatchUncompared.is_enabled() => return None,
            Step::Due => log.start(),
            Step::Probing(from) => from.max(log.start()),
        };
        let last = log.segments.last_batch().map(|last| last.base_offset);
        let last = last.filter(|offset| *offset >= from.max(hw));
        self.epoch_start(log, from).into_iter().chain(last).min()
    }

    /// Returns the first unchecked start of an epoch at or after `from`. A flipped bit cannot have raised an epoch to 0.
    fn epoch_start(&self, log: &Log, from: Offset) -> Option<Offset> {
        let unchecked = self.unchecked_from?.max(from)..log.end();
        let mut starts = log.epochs.iter().filter(|(epoch, _)| *epoch > 0);
        starts.find_map(|(_, start)| unchecked.contains(&start).then_some(start))
    }

    /// Returns true if a checkpoint must wait, because it would vouch for an epoch's start that is yet to be probed.
    pub(super) fn delays_checkpoint(&self, log: &Log) -> bool {
        self.epoch_start(log, log.start()).is_some()
    }

    /// Returns true if the follower fetches its next probe, and not from its log end.
    pub(super) fn is_probing(&self) -> bool {
        matches!(self.step, Step::Probing(_))
    }
}

impl Partition {
    /// Returns the offset of the next batch to probe, if there is one.
    pub(super) fn next_probe(&self) -> Option<Offset> {
        self.epoch_check.next_probe(self.log()?, self.hw())
    }

    /// Goes on to the next probe, if one is in progress.
    pub(super) fn end_probe(&mut self) {
        if let Some(offset) = self.next_probe().filter(|_| self.epoch_check.is_probing()) {
            self.epoch_check.step = Step::Probing(offset + 1);
            if self.next_probe().is_none() {
                self.epoch_check = EpochCheck::DONE;
            }
        }
    }
}

impl Replicas {
    /// Advances the check with a Fetch response. Returns true if the check has consumed the response.
    pub(super) fn check_epochs(
        &mut self,
        turn: &mut Turn<'_>,
        id: LogId,
        part: &FetchedPartition,
    ) -> bool {
        let partition = self.partition_mut(id);
        let Some((offset, log)) = partition.next_probe().zip(partition.log()) else {
            return false;
        };
        let is_error = part.error_code != ErrorCode::None.code();
        if !partition.epoch_check.is_probing() && (is_error || part.diverging.is_some()) {
            return false;
        }
        if partition.is_suspended() {
            // A follower with a full disk fetches only to learn what it may delete.
            self.delete_local(turn, id, part.log_start.min(offset));
            self.trim(turn, id);
            return true;
        }
        if !partition.epoch_check.is_probing() {
            partition.epoch_check.step = Step::Probing(offset);
            return true;
        }
        let (hw, is_electable) = (partition.hw(), is_electable(turn, partition));
        let mut headers = part.batches.iter().map(|batch| batch.header());
        let probed = headers.find(|one| (one.base_offset..one.end_offset()).contains(&offset));
        let differs_from = match (part.diverging, probed) {
            (Some((epoch, end)), _) => Some(parting(log, hw, epoch, end).min(offset)),
            (None, Some(leaders)) => {
                // A replica that can be elected has every committed batch, so only compaction can have changed one.
                let may_differ = offset < hw || is_electable && offset < part.high_watermark;
                let last = log.segments.last_batch();
                let has_other_records = !may_differ
                    && last.is_some_and(|last| {
                        last.base_offset == offset && last != LastBatch::of(leaders)
                    });
                let has_other_epoch = log.epochs.at(offset) != Some(leaders.leader_epoch);
                (has_other_records || has_other_epoch).then_some(offset)
            }
            // The leader has deleted the batch, or its copy is corrupt.
            (None, None) if is_error || part.damaged => None,
            // This is the response to an earlier Fetch.
            (None, None) => return true,
        };
        match differs_from {
            None => partition.end_probe(),
            Some(to) if to >= hw && !is_electable => {
                // The leader has accepted the batches before it, which it may have compacted too.
                if to == offset {
                    partition.end_probe();
                }
                self.cut_to(turn, id, to);
            }
            // The records may be committed, so the log is kept until the ISR can do without it.
            Some(at) => {
                let (segment, position) = log.position_near(at);
                self.fail(turn, id, Fault::Damaged { segment, position });
            }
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
