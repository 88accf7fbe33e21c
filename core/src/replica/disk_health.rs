//! The replicas that the controller cannot count on, and the timeouts of fsyncs.
//!
//! A log is suspended while it lacks disk space or file descriptors, or while an fsync hangs. It can still be read, and appends get a
//! retriable error. Heartbeats report it as offline, like a failed log, so that another replica leads and no leader waits for this one.

use alloc::collections::BTreeSet;
use core::time::Duration;

use super::following::Following;
use super::maintenance::fsync_timeout;
use super::partition::Partition;
use super::table::ReplicaTable;
use crate::effect::Effect;
use crate::error::Lack;
use crate::ids::{LogId, SegmentId};
use crate::log::Log;
use crate::mutant;
use crate::notice::Notice;
use crate::time::TimerId;
use crate::turn::{Change, Turn};

/// The creation of a log needs this many fsyncs in series, and reports no progress between them.
const FSYNCS_OF_CREATION: u32 = 4;

/// What is wrong with this broker's disk and logs.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct DiskHealth {
    /// The logs that have failed, are suspended or step down.
    offline: BTreeSet<LogId>,
    /// The logs in which corruption was found. Some may have been repaired or deleted since.
    once_corrupt: BTreeSet<LogId>,
    /// The logs that were quarantined, and have not caught up since. Their leaders may not know that, so heartbeats report them.
    rebuilding: BTreeSet<LogId>,
    /// No fsync has completed in time, so all logs are suspended until one does.
    is_hanging: bool,
}

/// What heartbeats and metrics report.
impl DiskHealth {
    pub(crate) fn offline<'a>(
        &'a self,
        table: &'a ReplicaTable,
    ) -> impl Iterator<Item = &'a Partition> {
        self.offline.iter().filter_map(|id| table.get(*id))
    }

    pub(crate) fn is_offline(&self, id: LogId) -> bool {
        self.offline.contains(&id)
    }

    /// Returns the followers that were quarantined, and have not caught up since.
    pub(crate) fn rebuilding<'a>(
        &'a self,
        table: &'a ReplicaTable,
    ) -> impl Iterator<Item = &'a Partition> {
        let rebuilding = self.rebuilding.iter().filter_map(|id| table.get(*id));
        rebuilding.filter(|partition| partition.leading().is_none())
    }

    /// Returns the replicas that are online with known corruption.
    pub(crate) fn corrupt<'a>(
        &'a self,
        table: &'a ReplicaTable,
    ) -> impl Iterator<Item = &'a Partition> {
        let found = self.once_corrupt.iter().filter_map(|id| table.get(*id));
        found.filter(|partition| partition.is_corrupt())
    }

    /// Reports a replica to the controller at once.
    pub(super) fn report_offline(&mut self, turn: &mut Turn<'_>, id: LogId) {
        self.offline.insert(id);
        turn.arm(TimerId::Heartbeat, Duration::ZERO);
    }

    /// Stops reporting a replica, unless it is offline for another reason.
    pub(super) fn maybe_online(&mut self, partition: &Partition) {
        if !partition.is_offline() {
            self.offline.remove(&partition.id);
        }
    }

    /// Stops reporting a failed replica that is opened again.
    pub(super) fn on_reopening(&mut self, id: LogId) {
        self.offline.remove(&id);
    }

    pub(super) fn on_removed(&mut self, id: LogId) {
        self.offline.remove(&id);
        self.rebuilding.remove(&id);
    }
}

/// Corruption.
impl DiskHealth {
    /// Records corruption in a segment of a log that stays in use.
    pub(super) fn mark_corrupt(
        &mut self,
        turn: &mut Turn<'_>,
        partition: &mut Partition,
        segment: SegmentId,
        position: u64,
    ) {
        partition.mark_corrupt(segment);
        self.once_corrupt.insert(partition.id);
        // The controller must know before it removes another replica.
        turn.arm(TimerId::Heartbeat, Duration::ZERO);
        turn.notice(Notice::LogRotten {
            folder: partition.folder(),
            segment: segment.base,
            position,
        });
    }

    /// Quarantines a failed log, and starts to replicate it again, once this broker has left the ISR and another leads. From then on the
    /// replica is like one on a replaced disk.
    pub(super) fn maybe_quarantine(&mut self, turn: &mut Turn<'_>, partition: &mut Partition) {
        if partition.quarantine_if_dispensable(turn) {
            self.offline.remove(&partition.id);
            self.rebuilding.insert(partition.id);
            mutant!(AnewCountsAsBefore => self.rebuilding.remove(&partition.id));
        }
    }

    /// Records that a follower has reached its leader's high watermark.
    pub(super) fn on_caught_up(&mut self, partition: &mut Partition) {
        partition.on_caught_up();
        self.rebuilding.remove(&partition.id);
    }
}

/// Suspension.
impl DiskHealth {
    pub(super) fn suspend(&mut self, turn: &mut Turn<'_>, partition: &mut Partition, lack: Lack) {
        if partition.suspend(lack) && lack != Lack::Sync {
            turn.notice(Notice::LogSuspended {
                log: partition.id,
                folder: partition.folder(),
                lack,
            });
        }
        turn.tell(partition.id, Change::Suspended);
        self.report_offline(turn, partition.id);
    }

    /// Lets a suspended log accept appends again.
    pub(super) fn resume(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        following: &mut Following,
        id: LogId,
    ) {
        let partition = table.partition_mut(id);
        let Some(lack) = partition.resume() else {
            return;
        };
        if lack != Lack::Sync {
            turn.notice(Notice::LogResumed {
                log: id,
                folder: partition.folder(),
            });
        }
        self.maybe_online(partition);
        mutant!(OfflineStays => self.offline.insert(id));
        // An urgent append may have been written while the log was suspended, when no fsync has a timeout.
        Self::await_fsync(turn, partition);
        if partition.is_opening() {
            self.await_creation(turn, table, id);
        }
        let partition = table.partition(id);
        if let Some((follower, _)) = partition.following() {
            following.add(turn, partition, follower.leader);
        } else if partition.leading().is_some() {
            turn.tell(id, Change::Serves);
        }
    }
}

/// The timeouts of fsyncs: `TimerId::Flush` for one log, and `TimerId::Syncs` for the whole disk.
impl DiskHealth {
    /// Starts the timeout of a log that has written more than it has fsynced.
    pub(super) fn await_fsync(turn: &mut Turn<'_>, partition: &Partition) {
        mutant!(SyncHasNoDeadline => return);
        let timer = TimerId::Flush(partition.id);
        if partition.awaits_sync() && !partition.is_suspended() && !turn.timers.is_armed(&timer) {
            if !turn.timers.is_any_flush_armed() {
                // It may still run for a log that has since been opened, truncated or removed.
                turn.timers.disarm(&TimerId::Syncs);
            }
            turn.arm(timer, fsync_timeout(turn));
            await_any_fsync(turn);
        }
    }

    /// Starts the timeout of a new log. The logs of a startup have none, because their recovery may read much.
    pub(super) fn await_creation(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        id: LogId,
    ) {
        if self.is_hanging {
            self.suspend(turn, table.partition_mut(id), Lack::Sync);
        } else if table.has_started() {
            turn.arm(TimerId::Flush(id), FSYNCS_OF_CREATION * fsync_timeout(turn));
        }
    }

    /// Handles a log's completed fsync.
    pub(super) fn on_fsynced(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        following: &mut Following,
        id: LogId,
    ) {
        turn.timers.disarm(&TimerId::Flush(id));
        match turn.timers.is_any_flush_armed() {
            true => turn.arm(TimerId::Syncs, fsync_timeout(turn)),
            false => _ = turn.timers.disarm(&TimerId::Syncs),
        }
        self.end_hang(turn, table, following);
        if table.partition(id).suspension() == Some(Lack::Sync) {
            let folder = table.partition(id).folder();
            turn.notice(Notice::LogResumed { log: id, folder });
            self.resume(turn, table, following, id);
        }
        Self::await_fsync(turn, table.partition(id));
        await_any_fsync(turn);
    }

    /// Restarts the timeouts. They limit one fsync, and a log may wait for many: its own and those ahead of it.
    pub(super) fn on_fsync_progress(turn: &mut Turn<'_>) {
        mutant!(SlowDiskCountsAsHung => return);
        let deadline = turn.now.mono.after(fsync_timeout(turn));
        turn.timers.postpone_fsync_timeouts(deadline);
    }

    /// Suspends a log whose fsync has timed out.
    pub(super) fn on_log_timeout(&mut self, turn: &mut Turn<'_>, partition: &mut Partition) {
        // Its truncation waits for disk space or file descriptors.
        if partition.is_opening() && partition.is_suspended() {
            return;
        }
        let lack = Lack::Sync;
        turn.notice(Notice::LogSuspended {
            log: partition.id,
            folder: partition.folder(),
            lack,
        });
        self.suspend(turn, partition, lack);
    }

    /// Suspends all logs because no fsync has completed, also those that await none: their next append would hang too. The node also gives
    /// up being the active controller.
    pub(super) fn on_disk_timeout(&mut self, turn: &mut Turn<'_>, table: &mut ReplicaTable) {
        // The log that started the timeout may have been removed or truncated.
        if !table.iter().any(Partition::awaits_sync) {
            return;
        }
        // A startup must still wait for its logs.
        let is_starting = table.is_starting();
        let logs = table.select(|partition| {
            (partition.log().is_some() || partition.is_opening() && !is_starting)
                && !partition.is_suspended()
        });
        turn.notice(Notice::DiskHangs { logs: logs.len() });
        self.is_hanging = true;
        for id in logs {
            turn.timers.disarm(&TimerId::Flush(id));
            self.suspend(turn, table.partition_mut(id), Lack::Sync);
        }
        turn.push(Effect::Yield);
    }

    /// Must be called when a log is removed, fails or is reopened, and so reports no more fsyncs. If it was the last one that awaited an
    /// fsync, nothing else would end the hang, because suspended logs are not written.
    pub(super) fn maybe_end_hang(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        following: &mut Following,
    ) {
        let awaits_fsync = |partition: &Partition| {
            let is_flushed = |log: &Log| log.flushed() == log.end();
            partition.suspension() == Some(Lack::Sync) && !partition.log().is_some_and(is_flushed)
        };
        if self.is_hanging && !table.iter().any(awaits_fsync) {
            self.end_hang(turn, table, following);
        }
    }

    fn end_hang(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        following: &mut Following,
    ) {
        if !core::mem::take(&mut self.is_hanging) {
            return;
        }
        turn.notice(Notice::DiskGoesOn);
        for id in table.select(|partition| partition.suspension() == Some(Lack::Sync)) {
            self.resume(turn, table, following, id);
        }
    }
}

/// Starts the disk's timeout, if any log awaits an fsync.
fn await_any_fsync(turn: &mut Turn<'_>) {
    if !turn.timers.is_armed(&TimerId::Syncs) && turn.timers.is_any_flush_armed() {
        turn.arm(TimerId::Syncs, fsync_timeout(turn));
    }
}
