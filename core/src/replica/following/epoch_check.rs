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
    /// The log may be of another history, which has used the same epochs.
    pub(in crate::replica) may_have_forked: bool,
    /// The log has no batch left to compare, and its leader may have been rolled back to before its start.
    pub(in crate::replica) may_be_overtaken: bool,
    /// The log has been in the ISR since the last unclean election, so that election explains no difference.
    pub(in crate::replica) has_rejoined: bool,
    /// The broker has run on another directory since this log was written, so a tail that the leader lacks may be acknowledged.
    pub(in crate::replica) was_put_back: bool,
    /// An earlier process has written the log, so an operator may have replaced it.
    pub(in crate::replica) predates_start: bool,
    /// `highwater recover` may have run since this log was written, whatever its epochs suggest.
    pub(in crate::replica) predates_join: bool,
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
    /// Ends the check. A replica that appends needs none: it leads, or it had nothing to probe.
    pub(in crate::replica) fn finish(&mut self) {
        (self.step, self.unchecked_from, self.may_have_forked) = (Step::Done, None, false);
        (self.was_put_back, self.predates_start, self.predates_join) = (false, false, false);
    }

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

    /// Returns the offset of the next batch to probe, if there is one.
    pub(in crate::replica) fn next_probe(&self, log: &Log, hw: Offset) -> Option<Offset> {
        mutant!(LastBatchUncompared => return None);
        let from = match self.step {
            Step::Done => return None,
            Step::Due => log.start(),
            Step::Probing(from) => from.max(log.start()),
        };
        let last = log.segments.last_batch().map(|last| last.base_offset);
        let last = last.filter(|offset| *offset >= from && (*offset >= hw || self.may_have_forked));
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
    /// Goes on to the next probe, if one is in progress.
    pub(in crate::replica) fn end_probe(&mut self) {
        let next_probe =
            |partition: &Self| (partition.epoch_check).next_probe(partition.log()?, partition.hw());
        if let Some(offset) = next_probe(self).filter(|_| self.epoch_check.is_probing()) {
            self.epoch_check.step = Step::Probing(offset + 1);
            if next_probe(self).is_none() {
                self.epoch_check.finish();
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
    let probe = (partition.log()).and_then(|log| Some((log, check.next_probe(log, hw)?)));
    let Some((log, offset)) = probe else {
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
            let is_recovered = (turn.image.partition(part.topic_id, part.partition))
                .is_some_and(|placed| placed.was_recovered_since(0));
            let may_be_corrupt_tail = !is_recovered
                && offset >= hw
                && log.epochs.iter().any(|(_, start)| start == offset);
            may_be_fork =
                check.may_have_forked && last.is_some_and(|last| last.contradicts(leaders));
            if may_be_fork && !may_be_corrupt_tail {
                let (leader_end, end) = (offset, log.end());
                return Err(Fault::Overruled { leader_end, end });
            }
            let has_other_records = differs && !may_differ;
            let has_other_epoch = log.epochs.at(offset) != Some(leaders.leader_epoch);
            (has_other_records || has_other_epoch).then_some(offset)
        }
        // The leader has uploaded all of this log, and the restart compares its last batch with the object's.
        (None, None)
            if part.error_code == ErrorCode::OffsetMovedToTieredStorage.code()
                && check.may_have_forked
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
            let (segment, position) = log.position_near(at);
            return Err(Fault::Damaged { segment, position });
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
