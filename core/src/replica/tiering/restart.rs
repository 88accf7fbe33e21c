//! A replica that lacks uploaded records does not download them. It drops its log, and continues after them.
//!
//! A follower continues where its leader's local log starts, so that every ISR member has the leader's local records. Otherwise turning
//! tiering off would lose them at the next election. A leader continues at the remote log's end after a restore, an unclean election or
//! the loss of its disk, because it would otherwise give the remote log's offsets to other records.
//!
//! The replica first looks for the objects of the records that it drops. If one is lost, it quarantines its log instead. So
//! does a leader whose records differ from the uploaded ones.

use bytes::Bytes;

use super::{Tiering, unexpected};
use crate::checkpoint::Checkpoint;
use crate::effect::{Cut, Effect};
use crate::ids::{LogId, Offset};
use crate::image::{Image, PartitionImage};
use crate::log::Log;
use crate::note::Note;
use crate::recovery::Recovered;
use crate::remote::{Cause, RemoteDone, RemoteId, RemoteOp, RemoteResult};
use crate::replica::Partition;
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
    /// One of those objects is missing or corrupt.
    has_last_copy: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
enum Phase {
    #[default]
    Idle,
    /// The object that ends at this offset is being read, because the log has some of its records.
    Verifying(Offset),
    /// The checkpoint to restart with is being read.
    Reading,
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

    /// Drops the log if the remote log has all of its offsets. It may have grown, or begun to lead, while the checkpoint was read.
    fn restart(&mut self, turn: &mut Turn<'_>, start: Offset, checkpoint: Bytes) {
        let progress = (self.tier.as_mut()).map(|tier| core::mem::take(&mut tier.restart));
        let is_uploaded = |log: &&Log| log.end() <= start && log.oldest() < start;
        if let Some(log) = self.log().filter(is_uploaded)
            && self.leading().is_none()
        {
            turn.note(Note::RestartedAtRemoteEnd {
                folder: self.folder(),
                from: log.end(),
                to: start,
            });
            self.tier.iter_mut().for_each(|tier| tier.unreadable = None);
            let has_last_copy = progress.is_some_and(|progress| progress.has_last_copy);
            LogFiles::new(self).restart(turn, checkpoint, has_last_copy);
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
        // Only an unclean election makes a leader of a log whose records were never committed.
        let is_unclean = log
            .last_epoch()
            .is_some_and(|epoch| epoch < placed.unclean_epoch);
        let differs = remote.segments().last().is_some_and(|last| {
            log.oldest() < last.end && log.epochs.at(last.end - 1) != Some(last.last_epoch)
        });
        log.end() < remote.end() || is_unclean && differs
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
            // No segment may be left at the offset where the log restarts. The log is looked at again once it is open.
            Some(log) if turn.can_quarantine() => {
                let empty = recovery::beginning_at(log.oldest());
                table.files(id).restart(turn, empty, true);
            }
            Some(log) => {
                let to = Cut::To(log.oldest());
                table.files(id).truncate_and_log(turn, to);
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
        let verifies = turn.can_quarantine();
        mutant!(DroppedObjectsUnchecked => verifies = false);
        let local =
            (partition.log().filter(|_| verifies)).map_or(0..0, |log| log.start()..log.end());
        let Some((tier, remote)) = partition
            .tier
            .as_mut()
            .filter(|tier| tier.restart.phase == Phase::Idle)
            .zip(image.remote_log(topic_id, number))
        else {
            return;
        };
        let start = start.unwrap_or_else(|| remote.end());
        let from = (local.start.max(remote.start())).max(tier.restart.checked_end);
        let unchecked = Some(remote.find(from)).filter(|_| from < local.end);
        if let Some(at) = unchecked
            && let Some(object) = image.remote_object(topic_id, number, at)
        {
            tier.restart.phase = Phase::Verifying(remote.segments()[at].end);
            let read = RemoteOp::ReadCheckpoint(object);
            return turn.push(Effect::Remote(RemoteId::Start(id, start), read));
        }
        // Another cluster's producer ids and epochs may be ahead of this one's coordinators, and would fence their producers.
        let last = Some(remote.find(start - 1))
            .filter(|last| *last < remote.segments().len() && remote.is_own(*last));
        mutant!(RemoteProducersNotLoaded => last = None);
        match last.and_then(|last| image.remote_object(topic_id, number, last)) {
            Some(object) => {
                tier.restart.phase = Phase::Reading;
                turn.push(Effect::Remote(
                    RemoteId::Start(id, start),
                    RemoteOp::ReadCheckpoint(object),
                ));
            }
            None => partition.restart(turn, start, recovery::beginning_at(start)),
        }
    }

    /// Goes on with the next object after the one that ends at `end`. Returns false if the replica must wait.
    fn on_dropped_object(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        (id, start): (LogId, Offset),
        end: Offset,
        result: RemoteResult,
    ) -> bool {
        let partition = table.partition_mut(id);
        let is_retained = partition.start() < end;
        let Some(restart) = partition.tier.as_mut().map(|tier| &mut tier.restart) else {
            return false;
        };
        let cause = result.as_ref().err().map(|error| error.cause);
        let is_lost = matches!(cause, Some(Cause::Missing | Cause::Corrupt));
        if let Some(error) = result.err().filter(|_| !is_lost) {
            restart.phase = Phase::Failed;
            self.on_remote_failure(turn, table, "verify", Some(id), error);
            return false;
        }
        (restart.phase, restart.checked_end) = (Phase::Idle, end);
        restart.has_last_copy |= is_lost && is_retained;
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
        if let Some(Phase::Verifying(end)) = tier.map(|tier| tier.restart.phase) {
            return self.on_dropped_object(turn, table, (id, start), end, result);
        }
        let checkpoint = match result {
            Ok(RemoteDone::Checkpoint(bytes))
                if let Some(later) = Recovered::from_checkpoint(bytes.clone())
                    && later.start >= start =>
            {
                Some(Checkpoint::continuing(&later.into_log(), start).to_bytes())
            }
            failed => {
                let error = failed.err().unwrap_or_else(unexpected);
                // A follower waits, because it may only have the wrong store, and the next upload replaces a lost object. An elected
                // leader goes on, and its producers then count as unknown, as after retention.
                let is_follower = table.get(id).and_then(Partition::following).is_some();
                let is_lost =
                    matches!(error.cause, Cause::Missing | Cause::Corrupt) && !is_follower;
                self.on_remote_failure(turn, table, "read", Some(id), error);
                is_lost.then(|| recovery::beginning_at(start))
            }
        };
        let tier = table
            .get_mut(id)
            .and_then(|partition| partition.tier.as_mut());
        let Some(tier) = tier.filter(|tier| tier.restart.phase == Phase::Reading) else {
            return false;
        };
        let Some(checkpoint) = checkpoint else {
            tier.restart.phase = Phase::Failed;
            return false;
        };
        table.partition_mut(id).restart(turn, start, checkpoint);
        true
    }
}
