//! A replica deletes the local copy of an uploaded segment only after it has found the object in its own store.
//!
//! It first waits for a check of the store, and then reads the index of each object in turn. That shows that the object is complete and
//! has the expected key. A leader uploads a lost object again from its local copy (`upload.rs`).

use core::time::Duration;

use super::{Tier, Tiering, unexpected};
use crate::effect::Effect;
use crate::ids::{LogId, Offset};
use crate::image::Image;
use crate::mutant;
use crate::probe;
use crate::remote::{Cause, RemoteDone, RemoteId, RemoteOp, RemoteResult, UploadId};
use crate::replica::Partition;
use crate::replica::table::ReplicaTable;
use crate::time::TimerId;
use crate::turn::Turn;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) enum Verification {
    #[default]
    Idle,
    AwaitsCheck,
    /// The object is being read. The last check of the store covers the objects below `upto`.
    Reading {
        object: UploadId,
        upto: Offset,
    },
    /// The next attempt waits for the timer.
    Failed,
}

impl Partition {
    /// Returns the first offset that is neither deleted locally nor about to be.
    fn kept_from(&self) -> Option<Offset> {
        Some(self.log()?.start().max(self.requested_log_start))
    }

    /// Returns true if this replica has records of an object that it has found missing or corrupt.
    pub(in crate::replica) fn has_last_copy(&self, image: &Image) -> bool {
        let (Some(log), Some(remote)) = (self.log(), image.remote_log(self.topic_id, self.number))
        else {
            return false;
        };
        (self.lost_objects(image)).any(|at| remote.segments()[at].end > log.start())
    }

    /// Returns the indexes of the segments whose objects this broker has found missing or corrupt.
    pub(super) fn lost_objects<'a>(&'a self, image: &'a Image) -> impl Iterator<Item = usize> + 'a {
        let remote = image.remote_log(self.topic_id, self.number);
        let tier = (self.tier.as_ref())
            .filter(|tier| !tier.missing.is_empty() || tier.unreadable.is_some());
        tier.zip(remote).into_iter().flat_map(|(tier, remote)| {
            let uploads = remote.segments().iter().map(|segment| segment.upload);
            let is_lost = |id| tier.missing.contains(&id) || tier.unreadable == Some(id);
            (uploads.enumerate()).filter_map(move |(at, id)| is_lost(id).then_some(at))
        })
    }
}

impl Tiering {
    /// Returns the tiered replicas that know of a missing or corrupt object, or of records that no listed object has.
    pub(crate) fn with_lost_objects<'a>(
        table: &'a ReplicaTable,
        image: &'a Image,
    ) -> impl Iterator<Item = &'a Partition> + 'a {
        table.iter().filter(|partition| {
            partition.lost_objects(image).next().is_some()
                || partition.read_failure() == Some(Cause::Corrupt)
                || partition.leading().is_some() && partition.has_gap()
        })
    }

    /// Returns the replicas that have failed to read an object, and could upload it again as leaders.
    pub(crate) fn last_copies<'a>(
        &'a self,
        table: &'a ReplicaTable,
        image: &'a Image,
    ) -> impl Iterator<Item = &'a Partition> {
        let found = self.once_unreadable.iter().filter_map(|id| table.get(*id));
        found.filter(|partition| {
            let tier = (partition.tier.as_ref()).filter(|tier| tier.unreadable.is_some());
            // A leader stays until it has read the replacement, because the store may lose that too.
            let verifies = |tier: &Tier| tier.verification != Verification::Idle;
            tier.is_some_and(|tier| {
                partition.repairable(image).is_some()
                    || partition.leading().is_some() && verifies(tier)
            })
        })
    }

    /// Requests that the local log starts at `start`. Records that the partition still has are deleted once their objects are verified.
    pub(in crate::replica) fn delete_local(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        id: LogId,
        start: Offset,
    ) {
        let partition = table.partition_mut(id);
        let is_tiered = (partition.tier.as_ref()).is_some_and(|tier| tier.end.is_some());
        mutant!(ObjectNotVerified => is_tiered = false);
        match &mut partition.tier {
            Some(tier) if is_tiered => {
                tier.local_start = tier.local_start.max(start);
                self.request_verification(turn, table, id);
                self.start_store_check(turn);
            }
            _ => partition.doom(start),
        }
    }

    /// Starts to verify objects if local records wait for that.
    pub(super) fn request_verification(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        id: LogId,
    ) {
        let partition = table.partition_mut(id);
        let Some(tier) = &partition.tier else {
            return;
        };
        let (deleted, upto) = (
            tier.local_start.min(tier.start),
            tier.local_start.min(tier.end.unwrap_or(0)),
        );
        let is_idle = tier.verification == Verification::Idle;
        partition.doom(deleted);
        if !is_idle || partition.kept_from().is_none_or(|from| from >= upto) {
            return;
        }
        set(partition, Verification::AwaitsCheck);
        if turn.config.has_remote_storage {
            self.check.waiting.trims.insert(id, upto);
        } else {
            self.verify_objects(turn, table, id, upto);
        }
    }

    /// Reads the first object below `upto` that still has a local copy.
    pub(super) fn verify_objects(
        &self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        id: LogId,
        upto: Offset,
    ) {
        // The topic may be gone, or the leader epoch over.
        let is_waiting = |partition: &Partition| {
            let tier = partition.tier.as_ref();
            tier.is_some_and(|tier| tier.verification == Verification::AwaitsCheck)
        };
        if !table.get(id).is_some_and(is_waiting) {
            return;
        }
        let (image, partition) = (turn.image, table.partition_mut(id));
        let (topic_id, number) = (partition.topic_id, partition.number);
        // The local retention may have been raised meanwhile.
        let upto = upto.min(partition.tier.as_ref().map_or(0, |tier| tier.local_start));
        let next = || {
            let remote = image.remote_log(topic_id, number)?;
            let from = partition.kept_from()?.max(remote.start());
            let at = Some(remote.find(from)).filter(|_| from < upto)?;
            let object = image.remote_object(topic_id, number, at)?;
            Some((remote.segments()[at].upload, object))
        };
        match next() {
            Some((object, stored)) => {
                set(partition, Verification::Reading { object, upto });
                turn.push(Effect::Remote(
                    RemoteId::Verify(id, object),
                    RemoteOp::ReadCheckpoint(stored),
                ));
            }
            None => set(partition, Verification::Idle),
        }
    }

    /// Deletes the local copy of an object that was read, and goes on with the next.
    pub(in crate::replica) fn on_verified(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        id: LogId,
        read: UploadId,
        result: RemoteResult,
    ) {
        let Some(partition) = table.get_mut(id) else {
            return;
        };
        let from = partition.kept_from();
        let (Some(tier), Some(remote)) = (
            &mut partition.tier,
            turn.image.remote_log(partition.topic_id, partition.number),
        ) else {
            return;
        };
        let upto = match tier.verification {
            Verification::Reading { object, upto } if object == read => upto,
            _ => return,
        };
        // Retention or a repair may have replaced the object meanwhile.
        let first = from.and_then(|from| remote.segments().get(remote.find(from)));
        match (first.filter(|first| first.upload == read), result) {
            (None, _) => tier.verification = Verification::Idle,
            (Some(segment), Ok(RemoteDone::Checkpoint(_))) => {
                tier.missing.remove(&read);
                // The replacement may cover only the start of the lost object.
                let is_listed = |id| remote.segments().iter().any(|one| one.upload == id);
                let replaced = tier.unreadable.take_if(|id| *id == read || !is_listed(*id));
                // The store keeps objects again, so the repair of the next lost one need not wait long.
                if replaced.is_some() {
                    self.backoff_ms = 0;
                }
                tier.verification = Verification::AwaitsCheck;
                let start = segment.end.min(upto).min(tier.local_start);
                table.files(id).delete_below(turn, start);
                self.verify_objects(turn, table, id, upto);
            }
            (Some(_), failed) => {
                let error = failed.err().unwrap_or_else(unexpected);
                if matches!(error.cause, Cause::Missing | Cause::Corrupt) {
                    probe!(ObjectMissing);
                    let is_new = tier.unreadable.replace(read).is_none();
                    self.once_unreadable.insert(id);
                    if is_new || !turn.timers.is_armed(&TimerId::Heartbeat) {
                        // The controller must know before it removes this replica.
                        turn.arm(TimerId::Heartbeat, Duration::ZERO);
                    }
                }
                tier.verification = Verification::Failed;
                self.on_remote_failure(turn, table, "verify", Some(id), error);
            }
        }
        self.advance(turn, table, id);
    }
}

fn set(partition: &mut Partition, verification: Verification) {
    if let Some(tier) = &mut partition.tier {
        tier.verification = verification;
    }
}
