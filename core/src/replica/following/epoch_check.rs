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
//! The check is due after a restart, and when a replica outside the ISR gets a new leader, whose own epoch may be the corrupt one. A log
//! that may have been restored also probes a last batch that is committed: see `hosting/forks.rs`.

use super::truncation::{NextStep, parting, truncate_to};
use crate::error::{ErrorCode, Fault};
use crate::ids::Offset;
use crate::log::{LastBatch, Log};
use crate::mutant;
use crate::probe;
use crate::protocol::FetchedPartition;
use crate::records::Batch;
use crate::replica::partition::Partition;
use crate::turn::Turn;

/// A replica's progress with the check.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(in crate::replica) struct EpochCheck {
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
    /// Records that recovery has read the epochs from `covered` on from batch headers.
    pub(in crate::replica) fn on_recovered(&mut self, covered: Offset) {
        self.unchecked_from = Some(covered);
    }

    /// Starts the check from the beginning if it is unfinished, or if `is_due`.
    pub(in crate::replica) fn restart(&mut self, is_due: bool) {
        if is_due || self.step != Step::Done {
            self.step = Step::Due;
        }
    }

    /// Returns the offset of the next batch to probe, if there is one. With `is_last_due`, the last one is probed even if it is committed.
    fn next_probe(&self, log: &Log, hw: Offset, is_last_due: bool) -> Option<Offset> {
        mutant!(LastBatchUncompared => return None);
        let from = match self.step {
            Step::Done => return None,
            Step::Due => log.start(),
            Step::Probing(from) => from.max(log.start()),
        };
        let last = log.segments.last_batch().map(|last| last.base_offset);
        let last = last.filter(|offset| *offset >= from && (*offset >= hw || is_last_due));
        self.epoch_start(log, from).into_iter().chain(last).min()
    }

    /// Returns the first unchecked start of an epoch at or after `from`. A flipped bit cannot have raised an epoch to 0.
    fn epoch_start(&self, log: &Log, from: Offset) -> Option<Offset> {
        let unchecked = self.unchecked_from?.max(from)..log.end();
        let mut starts = log.epochs.iter().filter(|(epoch, _)| *epoch > 0);
        starts.find_map(|(_, start)| unchecked.contains(&start).then_some(start))
    }

    /// Returns true if a checkpoint must wait, because it would vouch for an epoch's start that is yet to be probed.
    pub(in crate::replica) fn delays_checkpoint(&self, log: &Log) -> bool {
        self.epoch_start(log, log.start()).is_some()
    }

    /// Returns true if the follower fetches its next probe, and not from its log end.
    pub(in crate::replica) fn is_probing(&self) -> bool {
        matches!(self.step, Step::Probing(_))
    }
}

impl Partition {
    /// Ends the check. A replica that appends needs none: it leads, or it had nothing to probe.
    pub(in crate::replica) fn finish_epoch_check(&mut self) {
        (self.epoch_check.step, self.epoch_check.unchecked_from) = (Step::Done, None);
        self.provenance.on_compared();
    }

    /// Returns the offset of the next batch to probe, if there is one.
    pub(super) fn next_probe(&self) -> Option<Offset> {
        let is_last_due = self.provenance.must_compare_last_batch();
        (self.epoch_check).next_probe(self.log()?, self.hw(), is_last_due)
    }

    /// Goes on to the next probe, if one is in progress.
    pub(in crate::replica) fn end_probe(&mut self) {
        if let Some(offset) = self.next_probe().filter(|_| self.epoch_check.is_probing()) {
            self.epoch_check.step = Step::Probing(offset + 1);
            if self.next_probe().is_none() {
                self.finish_epoch_check();
            }
        }
    }
}

/// Advances the check with a Fetch response. Returns `None` if the response does not concern the check.
///
/// # Errors
/// The fault with which the replica must fail.
pub(super) fn check_epochs(
    turn: &mut Turn<'_>,
    partition: &mut Partition,
    part: &FetchedPartition,
) -> Result<Option<NextStep>, Fault> {
    let (check, hw) = (partition.epoch_check, partition.hw());
    let Some((log, offset)) = partition.log().zip(partition.next_probe()) else {
        return Ok(None);
    };
    let is_error = part.error_code != ErrorCode::None.code();
    if !check.is_probing() && (is_error || part.diverging.is_some()) {
        return Ok(None);
    }
    if partition.is_suspended() {
        // A follower with a full disk fetches only to learn what it may delete.
        return Ok(Some(NextStep::DeleteBelow(part.log_start.min(offset))));
    }
    if !check.is_probing() {
        partition.epoch_check.step = Step::Probing(offset);
        return Ok(Some(NextStep::Fetch));
    }
    let is_electable = is_electable(turn, partition);
    let mut headers = part.batches.iter().map(Batch::header);
    let probed = headers.find(|one| (one.base_offset..one.end_offset()).contains(&offset));
    let mut may_be_fork = false;
    let differs_from = match (part.diverging, probed) {
        (Some((epoch, end)), _) => Some(parting(log, hw, epoch, end).min(offset)),
        (None, Some(leaders)) => {
            // A replica that can be elected has every committed batch, so only compaction can have changed one.
            let may_differ = offset < hw || is_electable && offset < part.high_watermark;
            let last = log
                .segments
                .last_batch()
                .filter(|last| last.base_offset == offset);
            let differs = last.is_some_and(|last| last != LastBatch::of(leaders));
            let has_other_records = differs && !may_differ;
            let has_other_epoch = log.epochs.at(offset) != Some(leaders.leader_epoch);
            if last.is_some_and(|last| last.contradicts(leaders)) {
                may_be_fork = partition.check_contradicted_batch(turn, offset)?;
            }
            (has_other_records || has_other_epoch).then_some(offset)
        }
        // The leader has uploaded all of this log, and the restart compares its last batch with the object's.
        (None, None)
            if part.error_code == ErrorCode::OffsetMovedToTieredStorage.code()
                && partition.provenance.must_compare_last_batch()
                && log.end() <= part.log_start
                && !partition.continues_remote_at(turn.image, part.log_start) =>
        {
            return Ok(Some(NextStep::RestartAfterRemote));
        }
        // The leader has deleted the batch, or its copy is corrupt.
        (None, None) if is_error || part.damaged => None,
        // This is the response to an earlier Fetch.
        (None, None) => return Ok(Some(NextStep::Fetch)),
    };
    probe!(EpochCheckDiffers if differs_from.is_some());
    match differs_from {
        None => partition.end_probe(),
        Some(to) if to >= hw && !is_electable => {
            if may_be_fork {
                partition.epoch_check.restart(true);
            } else if to == offset {
                // The leader has accepted the batches before it, which it may have compacted too.
                partition.end_probe();
            }
            truncate_to(turn, partition, to)?;
        }
        // The records may be committed, so the log is kept until the ISR can do without it.
        Some(at) => {
            if let Some((segment, position)) = partition.log().map(|log| log.position_near(at)) {
                return Err(Fault::Damaged { segment, position });
            }
        }
    }
    Ok(Some(NextStep::Fetch))
}

/// Returns true if this broker's replica is in the ISR, or an eligible leader replica.
fn is_electable(turn: &Turn<'_>, partition: &Partition) -> bool {
    let (topic, number, me) = (partition.topic_id, partition.number, turn.me());
    let placed = turn.image.partition(topic, number);
    placed.is_some_and(|placed| placed.isr.contains(&me))
        || turn.image.eligible_leaders(topic, number).contains(&me)
}
