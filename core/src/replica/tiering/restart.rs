//! A replica that lacks uploaded records does not download them. It drops its log, and continues after them.
//!
//! A follower continues where its leader's local log starts, so that every ISR member has the leader's local records. Otherwise turning
//! tiering off would lose them at the next election. A leader continues at the remote log's end after a restore, an unclean election or
//! the loss of its disk, because it would otherwise give the remote log's offsets to other records.
//!
//! The replica first looks for the objects of the records that it drops. If one is lost, it quarantines its log instead. So
//! does a leader whose records differ from the uploaded ones. A follower whose committed records differ fails, as it does without tiering.
//! `history/tiered.rs` decides the quarantines.

use bytes::Bytes;

use super::{Tiering, unexpected};
use crate::checkpoint::Checkpoint;
use crate::config::FlushPolicy;
use crate::effect::Effect;
use crate::ids::{LogId, Offset};
use crate::image::{Image, PartitionImage};
use crate::log::{LastBatch, Log};
use crate::notice::Notice;
use crate::records::Header;
use crate::recovery::Recovered;
use crate::remote::{Cause, RemoteDone, RemoteId, RemoteOp, RemoteRead, RemoteResult};
use crate::replica::Partition;
use crate::replica::history::ObjectEvidence;
use crate::replica::maintenance::LogFiles;
use crate::replica::table::ReplicaTable;
use crate::turn::Turn;
use crate::{mutant, recovery};

/// A replica's progress towards a restart.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Restart {
    phase: Phase,
    /// The local records below this offset have had their objects looked for.
    checked_end: Offset,
    evidence: ObjectEvidence,
    /// The committed local records below this offset have been compared with the uploaded ones.
    compared_end: Offset,
    /// The last batch of a log that may be of another history has been compared too.
    is_last_batch_compared: bool,
    /// A compared batch differs from the uploaded one, even if that is only an uncommitted tail.
    differs: bool,
    /// A leader that lacked some of them has uploaded others in their place.
    has_diverged: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
enum Phase {
    #[default]
    Idle,
    /// The uploaded batch with this offset is being read, to compare its leader epoch.
    Comparing(Offset),
    /// The same, to compare it with the log's last batch.
    ComparingLast(LastBatch),
    /// The object that ends at this offset is being read, because the log has some of its records.
    Verifying(Offset),
    /// The checkpoint to restart with is being read.
    Reading { is_own: bool },
    /// The next attempt waits for the timer.
    Failed,
}

impl Partition {
    /// Ends the backoff after a failed read of the checkpoint. Returns true if there was one.
    pub(in crate::replica) fn retry_restart(&mut self) -> bool {
        let failed = (self.tier.as_mut()).filter(|tier| tier.restart.phase == Phase::Failed);
        failed
            .map(|tier| tier.restart.phase = Phase::Idle)
            .is_some()
    }

    /// Returns the last committed offset if the remote log has another record there, of a later leader.
    pub(in crate::replica) fn diverged_from_remote(&self) -> Option<Offset> {
        let restart = self.tier.as_ref()?.restart;
        // With `flush=os`, a power failure can take committed records from the leader.
        let must_fail = restart.has_diverged && self.settings.flush == FlushPolicy::Sync;
        // The log that was compared may have been replaced since.
        let (log, last) = (self.log()?, restart.compared_end - 1);
        (must_fail && (log.start()..log.end()).contains(&last)).then_some(last)
    }

    /// Returns true if the log ends at `leader_start`, and the comparison with the objects has found no difference. Such a follower keeps
    /// its log, from which it can replace a lost object.
    pub(in crate::replica) fn continues_remote_at(
        &self,
        image: &Image,
        leader_start: Offset,
    ) -> bool {
        self.log().is_some_and(|log| log.end() == leader_start)
            && self.remote_end() >= Some(leader_start)
            && (self.tier.as_ref())
                .is_some_and(|tier| tier.restart.phase == Phase::Idle && !tier.restart.differs)
            && self.next_comparison(image).is_none()
    }

    /// Returns the read that shows whether the last committed record was uploaded, unless the metadata does. If it was, so were all
    /// before it. Another history can have the same epochs, so the last batch of a log that may have forked is compared too.
    fn next_comparison(&self, image: &Image) -> Option<(Phase, RemoteRead)> {
        let (log, remote) = (self.log()?, image.remote_log(self.topic_id, self.number)?);
        let (restart, start) = (self.tier.as_ref()?.restart, log.start().max(remote.start()));
        if let Some(last) = log.segments.last_batch()
            && self.provenance.must_compare_last_batch()
            && !restart.is_last_batch_compared
            && (start..remote.end()).contains(&last.base_offset)
        {
            return Some((
                Phase::ComparingLast(last),
                self.plan_read_of_object(image, last.base_offset)?,
            ));
        }
        let last = self.hw().min(log.end()).min(remote.end()) - 1;
        let is_due = last >= start.max(restart.compared_end)
            && log.epochs.at(last)? != remote.segments().get(remote.find(last))?.last_epoch;
        let read = is_due.then(|| self.plan_read_of_object(image, last))??;
        Some((Phase::Comparing(last), read))
    }

    /// Returns the read of the uploaded batch with this offset, even if the local log has it.
    pub(in crate::replica) fn plan_read_of_object(
        &self,
        image: &Image,
        offset: Offset,
    ) -> Option<RemoteRead> {
        let at = image.remote_log(self.topic_id, self.number)?.find(offset);
        Some(RemoteRead {
            object: image.remote_object(self.topic_id, self.number, at)?,
            next: None,
            from: offset,
            min_timestamp: None,
        })
    }

    /// Drops the log if the remote log has all of its offsets. It may have grown, or begun to lead, while the checkpoint was read.
    fn restart(&mut self, turn: &mut Turn<'_>, start: Offset, checkpoint: Bytes) {
        let progress = (self.tier.as_mut()).map(|tier| core::mem::take(&mut tier.restart));
        let is_uploaded = |log: &&Log| log.end() <= start && log.oldest() < start;
        if let Some(log) = self.log().filter(is_uploaded)
            && self.leading().is_none()
        {
            let evidence = progress.unwrap_or_default().evidence;
            let kept_for = self.check_restart(turn, start, evidence);
            turn.notice(Notice::RestartedAtRemoteEnd {
                folder: self.folder(),
                from: log.end(),
                to: start,
            });
            self.tier.iter_mut().for_each(|tier| tier.unreadable = None);
            match kept_for {
                Some(cause) => self.quarantine_and_restart(turn, cause, checkpoint),
                None => LogFiles::new(self).restart(turn, checkpoint),
            }
        }
    }

    /// Returns true if the log must not lead, because it does not have the remote log's last record.
    pub(in crate::replica) fn lacks_remote_records(
        &self,
        image: &Image,
        placed: &PartitionImage,
    ) -> bool {
        let Some((log, remote)) = self.log().zip(image.remote_log(self.topic_id, self.number))
        else {
            return false;
        };
        // An unclean election makes a leader of a log whose records were never committed.
        let is_unclean = log
            .last_epoch()
            .is_some_and(|epoch| epoch < placed.unclean_epoch);
        let differs = remote.segments().last().is_some_and(|last| {
            log.oldest() < last.end && log.epochs.at(last.end - 1) != Some(last.last_epoch)
        });
        // An old copy can still have a tail that a later leader has replaced, and uploaded.
        let is_outdated = (log.last_epoch().zip(remote.segments().last()))
            .is_some_and(|(own, last)| own < last.last_epoch);
        log.end() < remote.end() || (is_unclean || is_outdated) && differs
    }
}

impl Tiering {
    /// Restarts the log of an elected leader for which [`Partition::lacks_remote_records`] is true.
    pub(in crate::replica) fn restart_as_leader(
        &self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        id: LogId,
    ) {
        let partition = table.partition(id);
        match partition
            .log()
            .filter(|log| partition.remote_end().is_some_and(|end| log.end() >= end))
        {
            // The log is looked at again once it is open.
            Some(_) => {
                table.partition_mut(id).on_leader_differs_from_objects(turn);
            }
            None => self.read_remote_checkpoint(turn, table, id, None),
        }
    }

    /// Restarts a follower whose leader's local log starts at `leader_start`, once this broker's metadata has the uploads up to there.
    pub(in crate::replica) fn restart_as_follower(
        &self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        id: LogId,
        leader_start: Offset,
    ) {
        if table.partition(id).remote_end() >= Some(leader_start) {
            let start = Some(leader_start);
            mutant!(FollowerSkipsLocalRange => start = None);
            self.read_remote_checkpoint(turn, table, id, start);
        }
    }

    /// Reads the producer state for a log that restarts at `start`, or else at the remote log's end.
    fn read_remote_checkpoint(
        &self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        id: LogId,
        start: Option<Offset>,
    ) {
        let (image, partition) = (turn.image, table.partition_mut(id));
        let (topic_id, number) = (partition.topic_id, partition.number);
        // The next Fetch response ends the probe.
        if partition.following().is_some()
            && partition.epoch_check.is_probing()
            && start.is_some_and(|start| partition.continues_remote_at(image, start))
        {
            return;
        }
        let comparison = partition.next_comparison(image);
        mutant!(DroppedObjectsUnchecked => comparison = None);
        let local = partition.log().map_or(0..0, |log| log.start()..log.end());
        mutant!(DroppedObjectsUnchecked => local = 0..0);
        let Some((tier, remote)) = partition
            .tier
            .as_mut()
            .filter(|tier| tier.restart.phase == Phase::Idle)
            .zip(image.remote_log(topic_id, number))
        else {
            return;
        };
        let start = start.unwrap_or_else(|| remote.end());
        if let Some((phase, read)) = comparison {
            tier.restart.phase = phase;
            let read = RemoteOp::Read(read.into());
            return turn.push(Effect::Remote(RemoteId::Start(id, start), read));
        }
        let from = (local.start.max(remote.start())).max(tier.restart.checked_end);
        let unchecked = Some(remote.find(from)).filter(|_| from < local.end);
        if let Some(at) = unchecked
            && let Some(object) = image.remote_object(topic_id, number, at)
        {
            tier.restart.phase = Phase::Verifying(remote.segments()[at].end);
            let read = RemoteOp::ReadCheckpoint(object);
            return turn.push(Effect::Remote(RemoteId::Start(id, start), read));
        }
        let at = remote.find(start - 1);
        let last = Some(at).filter(|at| *at < remote.segments().len());
        mutant!(RemoteProducersNotLoaded => last = None);
        match last.and_then(|last| image.remote_object(topic_id, number, last)) {
            Some(object) => {
                tier.restart.phase = Phase::Reading {
                    is_own: remote.is_own(at),
                };
                turn.push(Effect::Remote(
                    RemoteId::Start(id, start),
                    RemoteOp::ReadCheckpoint(object),
                ));
            }
            None => partition.restart(turn, start, recovery::beginning_at(start)),
        }
    }

    /// Handles the read of a [`Phase::Comparing`] or a [`Phase::Verifying`], and starts the next. Returns false if the replica must wait.
    fn on_dropped_object(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        (id, start): (LogId, Offset),
        result: RemoteResult,
    ) -> bool {
        let partition = table.partition_mut(id);
        let Some(mut restart) = partition.tier.as_ref().map(|tier| tier.restart) else {
            return false;
        };
        let cause = result.as_ref().err().map(|error| error.cause);
        let is_lost = matches!(cause, Some(Cause::Missing | Cause::Corrupt));
        let mut failure = None;
        match (core::mem::take(&mut restart.phase), result) {
            (_, Err(error)) if !is_lost => (restart.phase, failure) = (Phase::Failed, Some(error)),
            (Phase::Comparing(offset), result) => {
                let own = partition.log().and_then(|log| log.epochs.at(offset));
                let uploaded = uploaded_batch(result, offset);
                let epochs = own.zip(uploaded.map(|it| it.leader_epoch));
                restart.compared_end = offset + 1;
                let differs = epochs.is_some_and(|(own, uploaded)| own != uploaded);
                restart.differs |= differs;
                restart.evidence.has_other_records |=
                    differs && !uploaded.is_some_and(|it| partition.has_corrupt_epoch_of(&it));
                restart.evidence.has_lost_object |= is_lost && partition.start() <= offset;
                // Only corruption can make the local epoch the later one.
                restart.has_diverged = epochs.is_some_and(|(own, uploaded)| own < uploaded);
            }
            (Phase::ComparingLast(last), result) => {
                let epoch = partition.log().and_then(Log::last_epoch);
                restart.is_last_batch_compared = true;
                if let Some(uploaded) = uploaded_batch(result, last.base_offset) {
                    let is_same_epoch = Some(uploaded.leader_epoch) == epoch;
                    let differs = !is_same_epoch || last.contradicts(&uploaded);
                    restart.differs |= differs;
                    restart.evidence.has_other_records |=
                        differs && partition.keeps_differing_batch(is_same_epoch);
                }
            }
            (Phase::Verifying(end), _) => {
                restart.checked_end = end;
                restart.evidence.has_lost_object |= is_lost && partition.start() < end;
            }
            (Phase::Idle | Phase::Reading { .. } | Phase::Failed, _) => return false,
        }
        (partition.tier.iter_mut()).for_each(|tier| tier.restart = restart);
        if let Some(error) = failure {
            self.on_remote_failure(turn, table, "verify", Some(id), error);
            return false;
        }
        // The next Fetch response makes this follower fail.
        if partition.following().is_some() && partition.diverged_from_remote().is_some() {
            return false;
        }
        self.read_remote_checkpoint(turn, table, id, Some(start));
        (table.partition(id).tier.as_ref()).is_some_and(|tier| tier.restart.phase == Phase::Idle)
    }

    /// Restarts a log at `start` with the checkpoint that was read. Returns false if the replica must wait.
    pub(in crate::replica) fn on_remote_checkpoint(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        id: LogId,
        start: Offset,
        result: RemoteResult,
    ) -> bool {
        let tier = table.get(id).and_then(|partition| partition.tier.as_ref());
        if let Some(Phase::Comparing(_) | Phase::ComparingLast(_) | Phase::Verifying(_)) =
            tier.map(|tier| tier.restart.phase)
        {
            return self.on_dropped_object(turn, table, (id, start), result);
        }
        let is_foreign =
            tier.is_some_and(|tier| tier.restart.phase == Phase::Reading { is_own: false });
        let mut ends_in_transaction = true;
        let checkpoint = match result {
            // Another cluster's producer ids and epochs may be ahead of this one's coordinators, and would fence their producers.
            Ok(RemoteDone::Checkpoint(bytes)) if is_foreign => {
                let transactions = Checkpoint::decode(bytes)
                    .map(|it| it.transactions)
                    .unwrap_or_default();
                ends_in_transaction = transactions.open().next().is_some();
                Some(
                    Checkpoint::nothing(start)
                        .with_outcomes(transactions.outcomes().clone())
                        .to_bytes(),
                )
            }
            Ok(RemoteDone::Checkpoint(bytes))
                if let Some(later) = Recovered::from_checkpoint(bytes.clone())
                    && later.start >= start =>
            {
                let outcomes = later.transactions.outcomes().clone();
                Some(
                    Checkpoint::continuing(&later.into_log(), start)
                        .with_outcomes(outcomes)
                        .to_bytes(),
                )
            }
            failed => {
                let error = failed.err().unwrap_or_else(unexpected);
                let is_lost = matches!(error.cause, Cause::Missing | Cause::Corrupt);
                let goes_on = table
                    .get(id)
                    .is_some_and(|partition| match partition.following() {
                        // It may only have the wrong store, and the next upload replaces a lost object.
                        Some(_) => is_foreign,
                        // The producers then count as unknown, as after retention. A recovered partition has a report for that.
                        None => {
                            is_lost
                                || is_foreign
                                    && (!turn.config.has_remote_storage
                                        || partition.continues_inherited(turn, start))
                        }
                    });
                self.on_remote_failure(turn, table, "read", Some(id), error);
                goes_on.then(|| recovery::beginning_at(start))
            }
        };
        let tier = table
            .get_mut(id)
            .and_then(|partition| partition.tier.as_mut());
        let Some(tier) = tier.filter(|tier| matches!(tier.restart.phase, Phase::Reading { .. }))
        else {
            return false;
        };
        let Some(checkpoint) = checkpoint else {
            tier.restart.phase = Phase::Failed;
            return false;
        };
        tier.restart.evidence.ends_in_transaction = ends_in_transaction;
        table.partition_mut(id).restart(turn, start, checkpoint);
        true
    }
}

/// Returns the header of the batch with `offset`, which may be a [placeholder](crate::remote::ObjectIndex::placeholder).
fn uploaded_batch(result: RemoteResult, offset: Offset) -> Option<Header> {
    let Ok(RemoteDone::Records(records)) = result else {
        return None;
    };
    let mut bytes = &records.batches[..];
    loop {
        let header = Header::parse(bytes)?;
        if header.end_offset() > offset {
            return (header.base_offset <= offset).then_some(header);
        }
        bytes = bytes.get(header.len as usize..)?;
    }
}
