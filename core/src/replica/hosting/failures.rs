//! Takes replicas out of service: for a while after a failed write, by stepping down, or for good.
//!
//! A replica steps down when another ISR member has a better log. It then neither leads nor follows until it has left the ISR, or is the
//! last member. Its log stays open meanwhile, because it may turn out to be the best one left, and recovery would reject a corrupt log.

use super::Replicas;
use crate::effect::Cut;
use crate::error::{ErrorCode, Fault, Lack};
use crate::ids::{LogId, Offset, SegmentId};
use crate::image::PartitionImage;
use crate::log::Log;
use crate::mutant;
use crate::notice::Notice;
use crate::replica::lifecycle::StepDown;
use crate::replica::maintenance::LogFiles;
use crate::replica::partition::Partition;
use crate::time::TimerId;
use crate::turn::{Change, Turn};

/// How many replicas must remain when one is quarantined. One is not enough: an ISR member may be dead, or corrupt as well.
const MIN_REMAINING_COPIES: usize = 2;

impl Replicas {
    /// Takes a log out of use, and fails the requests that wait for it.
    pub(crate) fn fail(&mut self, turn: &mut Turn<'_>, id: LogId, fault: Fault) {
        let partition = self.table.partition_mut(id);
        partition.fail(fault);
        turn.notice(Notice::LogFailed {
            log: id,
            folder: partition.folder(),
            fault,
        });
        turn.timers.disarm(&TimerId::Flush(id));
        self.disk_health.report_offline(turn, id);
        self.resign(turn, id, ErrorCode::KafkaStorageError);
        turn.tell(id, Change::Settled);
        (self.disk_health).maybe_quarantine(turn, self.table.partition_mut(id));
        self.maybe_end_hang(turn);
    }

    pub(super) fn maybe_end_hang(&mut self, turn: &mut Turn<'_>) {
        (self.disk_health).maybe_end_hang(turn, &mut self.table, &mut self.following);
    }

    /// Suspends a log, and truncates it to its last successful write. The later appends were neither acknowledged nor fetched.
    pub(super) fn on_write_failed(&mut self, turn: &mut Turn<'_>, id: LogId, lack: Lack) {
        mutant!(LackFailsLog => return self.fail(turn, id, Fault::Io));
        mutant!(GoOnAfterLack => return);
        let partition = self.table.partition_mut(id);
        if partition.is_failed() {
            return;
        }
        partition.on_write_failed();
        self.disk_health.suspend(turn, partition, lack);
        self.maybe_end_hang(turn);
        // Recovery truncates a log that is being opened.
        if let Some(to) = self.table.partition(id).log().map(Log::written) {
            self.table.files(id).truncate(turn, Cut::To(to));
            self.resign(turn, id, ErrorCode::KafkaStorageError);
        }
    }

    /// Suspends a log that cannot be truncated to its last successful write yet. It keeps its role, so that it can be read and trimmed.
    pub(crate) fn on_writes_blocked(&mut self, turn: &mut Turn<'_>, id: LogId, lack: Lack) {
        let Some(partition) = self.table.get_mut(id).filter(|it| it.log().is_some()) else {
            return;
        };
        if !partition.has_blocked_writes() || !partition.is_suspended() {
            self.disk_health.suspend(turn, partition, lack);
        }
        partition.block_writes();
        // The fsync waits for disk space, so the disk does not hang.
        turn.timers.disarm(&TimerId::Flush(id));
        if !turn.timers.is_any_flush_armed() {
            turn.timers.disarm(&TimerId::Syncs);
        }
        self.maybe_end_hang(turn);
    }

    /// Reopens a log that has lost a transaction index, so that recovery reads the aborted transactions from its segments.
    pub(super) fn on_txn_index_lost(&mut self, turn: &mut Turn<'_>, id: LogId, segment: SegmentId) {
        let partition = self.table.partition_mut(id);
        let has_index =
            |log: &&Log| (log.transactions.all_indexed()).any(|piece| piece.segment == segment);
        if let Some(end) = partition.log().filter(has_index).map(Log::end) {
            // That may take long, so another replica should lead.
            self.disk_health.suspend(turn, partition, Lack::Sync);
            LogFiles::new(partition).truncate(turn, Cut::To(end));
            self.resign(turn, id, ErrorCode::NotLeaderOrFollower);
        }
    }

    /// Handles corruption in a segment. The rest of the log is still good, so the replica steps down only if others can take over.
    /// `free_bytes` is the free disk space.
    pub(super) fn on_corruption(
        &mut self,
        turn: &mut Turn<'_>,
        id: LogId,
        (segment, position): (SegmentId, u64),
        free_bytes: u64,
    ) {
        let partition = self.table.partition_mut(id);
        if !partition.has_segment(segment) {
            return;
        }
        (self.disk_health).mark_corrupt(turn, partition, segment, position);
        let Some(placed) = turn.image.partition(partition.topic_id, partition.number) else {
            return;
        };
        if partition.step_down_reason() == Some(StepDown::ToQuarantine) {
            return;
        }
        let size = partition.log().map_or(0, |log| log.segments.size());
        if is_redundant(turn, partition, placed)
            && self.maintenance.reserve_for_copy(size, free_bytes)
        {
            self.step_down(turn, id, StepDown::ToQuarantine);
        } else if partition.leading().is_some() && placed.isr.len() > 1 {
            // Neither consumers nor lagging followers could read past the corruption.
            self.step_down(turn, id, StepDown::ToFollow);
        }
    }

    /// Makes a replica step down, and reports it to the controller as offline.
    pub(super) fn step_down(&mut self, turn: &mut Turn<'_>, id: LogId, reason: StepDown) {
        let partition = self.table.partition_mut(id);
        partition.step_down(reason);
        let (topic, number) = (partition.topic_id, partition.number);
        self.disk_health.report_offline(turn, id);
        self.resign(turn, id, ErrorCode::NotLeaderOrFollower);
        self.on_partition(turn, topic, number);
    }

    /// Completes a step-down if the metadata allows it. Returns true if the replica must not lead or follow for now.
    pub(super) fn continue_step_down(
        &mut self,
        turn: &mut Turn<'_>,
        id: LogId,
        placed: &PartitionImage,
    ) -> bool {
        let partition = self.table.partition_mut(id);
        let Some(reason) = partition.step_down_reason() else {
            return false;
        };
        let may_leave = placed.isr.len() > 1;
        mutant!(RotStopsTheLast => may_leave = true);
        if placed.isr.contains(&turn.me()) && may_leave {
            return true;
        }
        if reason == StepDown::ToQuarantine && is_redundant(turn, partition, placed) {
            self.fail(turn, id, Fault::Rotten);
            return true;
        }
        partition.end_step_down();
        self.disk_health.maybe_online(partition);
        mutant!(RotIsRecovered => LogFiles::new(partition).truncate(turn, Cut::To(Offset::MAX)));
        false
    }
}

/// Returns true if all other replicas are in the ISR, and there are enough of them to do without this one.
fn is_redundant(turn: &Turn<'_>, partition: &Partition, placed: &PartitionImage) -> bool {
    let others = placed.isr.iter().filter(|id| **id != turn.me()).count();
    let min_others = partition
        .settings
        .min_insync_replicas
        .max(MIN_REMAINING_COPIES);
    mutant!(RotLeavesOneCopy => min_others = partition.settings.min_insync_replicas);
    placed.leader.is_some() && others == placed.replicas.len() - 1 && others >= min_others
}
