//! A replica that lacks uploaded records does not download them. It drops its log, and continues after them.
//!
//! A follower continues where its leader's local log starts, so that every ISR member has the leader's local records. Otherwise turning
//! tiering off would lose them at the next election. A leader continues at the remote log's end after a restore, an unclean election or
//! the loss of its disk, because it would otherwise give the remote log's offsets to other records.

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

/// How far a replica is with reading the checkpoint that it restarts with.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) enum Restart {
    #[default]
    Idle,
    Reading,
    /// The next attempt waits for the timer.
    Failed,
}

impl Partition {
    /// Ends the backoff after a failed read of the checkpoint. Returns true if there was one.
    pub(in crate::replica) fn retry_restart(&mut self) -> bool {
        let failed = (self.tier.as_mut()).filter(|tier| tier.restart == Restart::Failed);
        failed.map(|tier| tier.restart = Restart::Idle).is_some()
    }

    /// Drops the log if the remote log has all of its offsets. It may have grown, or begun to lead, while the checkpoint was read.
    fn restart(&mut self, turn: &mut Turn<'_>, start: Offset, checkpoint: Bytes) {
        let is_uploaded = |log: &&Log| log.end() <= start && log.oldest() < start;
        if let Some(log) = self.log().filter(is_uploaded)
            && self.leading().is_none()
        {
            turn.note(Note::RestartedAtRemoteEnd {
                folder: self.folder(),
                from: log.end(),
                to: start,
            });
            LogFiles::new(self).restart(turn, checkpoint);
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
        let Some((tier, remote)) = partition
            .tier
            .as_mut()
            .filter(|tier| tier.restart == Restart::Idle)
            .zip(image.remote_log(topic_id, number))
        else {
            return;
        };
        let start = start.unwrap_or_else(|| remote.end());
        // The producer ids of a restored segment are another cluster's.
        let last = Some(remote.find(start - 1))
            .filter(|last| *last < remote.segments().len() && !remote.is_restored(*last));
        mutant!(RemoteProducersNotLoaded => last = None);
        match last.and_then(|last| image.remote_object(topic_id, number, last)) {
            Some(object) => {
                tier.restart = Restart::Reading;
                turn.push(Effect::Remote(
                    RemoteId::Start(id, start),
                    RemoteOp::ReadCheckpoint(object),
                ));
            }
            None => partition.restart(turn, start, recovery::beginning_at(start)),
        }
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
        let Some(tier) = tier.filter(|tier| tier.restart == Restart::Reading) else {
            return false;
        };
        tier.restart = if checkpoint.is_some() {
            Restart::Idle
        } else {
            Restart::Failed
        };
        let Some(checkpoint) = checkpoint else {
            return false;
        };
        table.partition_mut(id).restart(turn, start, checkpoint);
        true
    }
}
