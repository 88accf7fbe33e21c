//! A replica that lacks uploaded records does not download them. It drops its log, and continues after them.
//!
//! A follower continues where its leader's local log starts, so that every ISR member has the leader's local records. Otherwise turning
//! tiering off would lose them at the next election. A leader continues at the remote log's end after a restore, an unclean election or
//! the loss of its disk, because it would otherwise give the remote log's offsets to other records.

use super::unexpected;
use crate::checkpoint::Checkpoint;
use crate::ids::{LogId, Offset};
use crate::metadata::{Image, PartitionImage};
use crate::mutant::{self, Bug, Mutant};
use crate::output::{Cut, Note, Output};
use crate::recovery::{self, Recovered};
use crate::remote::{Cause, RemoteDone, RemoteId, RemoteOp, RemoteResult};
use crate::replica::{Partition, Replicas};
use crate::turn::Turn;
use bytes::Bytes;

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

impl Replicas {
    /// Restarts the log of an elected leader for which [`Partition::lacks_remote_records`] is true.
    pub(in crate::replica) fn restart_as_leader(&mut self, turn: &mut Turn<'_>, id: LogId) {
        let partition = self.partition(id);
        match partition
            .log()
            .filter(|log| partition.remote_end().is_some_and(|end| log.end() >= end))
        {
            // No segment may be left at the offset where the log restarts. The log is looked at again once it is open.
            Some(log) => {
                let (from, to) = (log.end(), log.oldest());
                turn.note(Note::LogTruncated {
                    log: id,
                    folder: partition.folder(),
                    from,
                    to,
                });
                self.cut(turn, id, Cut::To(to));
            }
            None => self.read_remote_checkpoint(turn, id, None),
        }
    }

    /// Restarts a follower whose leader's local log starts at `leader_start`, once this broker's metadata has the uploads up to there.
    pub(in crate::replica) fn restart_as_follower(
        &mut self,
        turn: &mut Turn<'_>,
        id: LogId,
        leader_start: Offset,
    ) {
        if self.partition(id).remote_end() >= Some(leader_start) {
            let start = (!Bug::FollowerSkipsLocalRange.is_enabled()).then_some(leader_start);
            self.read_remote_checkpoint(turn, id, start);
        }
    }

    /// Reads the producer state for a log that restarts at `start`, or else at the remote log's end.
    fn read_remote_checkpoint(&mut self, turn: &mut Turn<'_>, id: LogId, start: Option<Offset>) {
        let (image, partition) = (turn.image, self.partition_mut(id));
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
        let last = Some(remote.find(start - 1)).filter(|last| {
            *last < remote.segments().len()
                && !remote.is_restored(*last)
                && !mutant::is(Mutant::RemoteProducersNotLoaded)
        });
        match last.and_then(|last| image.remote_object(topic_id, number, last)) {
            Some(object) => {
                tier.restart = Restart::Reading;
                turn.push(Output::Remote(
                    RemoteId::Start(id, start),
                    RemoteOp::ReadCheckpoint(object),
                ));
            }
            None => self.restart(turn, id, start, recovery::beginning_at(start)),
        }
    }

    /// Restarts a log at `start` with the checkpoint that was read.
    pub(crate) fn on_remote_checkpoint(
        &mut self,
        turn: &mut Turn<'_>,
        id: LogId,
        start: Offset,
        result: RemoteResult,
    ) {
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
                let is_follower = self.get(id).and_then(Partition::following).is_some();
                let is_lost =
                    matches!(error.cause, Cause::Missing | Cause::Corrupt) && !is_follower;
                self.on_remote_failure(turn, "read", Some(id), error);
                is_lost.then(|| recovery::beginning_at(start))
            }
        };
        let tier = self.partitions[id.index()]
            .as_mut()
            .and_then(|partition| partition.tier.as_mut());
        let Some(tier) = tier.filter(|tier| tier.restart == Restart::Reading) else {
            return;
        };
        tier.restart = if checkpoint.is_some() {
            Restart::Idle
        } else {
            Restart::Failed
        };
        if let Some(checkpoint) = checkpoint {
            self.restart(turn, id, start, checkpoint);
            self.reconsider(turn, id);
        }
    }

    pub(super) fn retry_restart(&mut self, turn: &mut Turn<'_>, id: LogId) {
        if let Some(tier) = self
            .partition_mut(id)
            .tier
            .as_mut()
            .filter(|tier| tier.restart == Restart::Failed)
        {
            tier.restart = Restart::Idle;
            self.reconsider(turn, id);
        }
    }

    /// Lets an elected leader that waits for its restart try again. A follower tries with its next fetch.
    fn reconsider(&mut self, turn: &mut Turn<'_>, id: LogId) {
        let partition = self.partition(id);
        if partition.log().is_some() && partition.role().epoch().is_none() {
            self.on_partition(turn, partition.topic_id, partition.number);
        }
    }

    /// Drops the log if the remote log has all of its offsets. It may have grown, or begun to lead, while the checkpoint was read.
    fn restart(&mut self, turn: &mut Turn<'_>, id: LogId, start: Offset, checkpoint: Bytes) {
        let partition = self.partition_mut(id);
        let Some(log) = partition.log().filter(|log| {
            log.end() <= start && log.oldest() < start && partition.leading().is_none()
        }) else {
            return;
        };
        turn.note(Note::RestartedAtRemoteEnd {
            folder: partition.folder(),
            from: log.end(),
            to: start,
        });
        let generation = partition.close_for_truncation();
        self.await_truncation(turn, id);
        turn.push(Output::Restart {
            log: id,
            generation,
            checkpoint,
        });
    }
}
