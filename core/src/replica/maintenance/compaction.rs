//! Schedules log compaction, and applies its results.
//!
//! A broker compacts one log at a time. Every replica compacts its own log: the rules for which records may be removed are
//! the same on all of them, but the timing is not coordinated.

use alloc::vec::Vec;
use core::time::Duration;

use super::files::LogFiles;
use super::{Maintenance, dynamic_duration};
use crate::effect::{Effect, SegmentOp};
use crate::error::Lack;
use crate::ids::{Gen, LogId, Offset, SegmentId};
use crate::log::{Aborted, Compaction, Segment};
use crate::mirror::WAY_BACK;
use crate::mutant;
use crate::notice::Notice;
use crate::probe;
use crate::replica::following::Following;
use crate::replica::partition::Partition;
use crate::replica::table::ReplicaTable;
use crate::time::TimerId;
use crate::turn::Turn;

/// Returns how often the broker looks for a log to compact.
pub(super) fn compaction_interval(turn: &Turn<'_>) -> Duration {
    let at_startup = turn.config.compaction_check_interval_ms;
    dynamic_duration(turn, "log.cleaner.backoff.ms", at_startup)
}

/// Decides which log is compacted next, in round-robin order.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct CompactionScheduler {
    /// A compaction is in progress.
    is_running: bool,
    /// The slot at which the search for the next log begins.
    next_slot: usize,
}

impl CompactionScheduler {
    /// Starts to compact the next log that is due, unless a compaction is in progress.
    ///
    /// A follower that is behind needs the disk for its copy, and gets records that its leader has mostly compacted already.
    fn start_next(&mut self, turn: &mut Turn<'_>, table: &mut ReplicaTable, following: &Following) {
        if self.is_running || !turn.config.compaction || turn.is_stopping() {
            return;
        }
        for slot in (self.next_slot..table.slot_count()).chain(0..self.next_slot) {
            let Some(partition) =
                (table.get_mut(LogId(slot as u32))).filter(|it| !following.is_behind(it.id))
            else {
                continue;
            };
            if let Some(compaction) = due(turn, partition) {
                self.is_running = true;
                self.next_slot = slot + 1;
                let op = SegmentOp::Compact(compaction);
                turn.push(Effect::Segment(partition.id, op));
                return;
            }
        }
    }

    /// Records that the compaction in progress has ended, successfully or not.
    fn on_finished(&mut self) {
        self.is_running = false;
    }
}

impl Maintenance {
    /// Looks for a log to compact and for checkpoints that are due, and schedules the next check.
    pub(in crate::replica) fn on_compaction_timer(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        following: &Following,
    ) {
        turn.arm(TimerId::Compaction, compaction_interval(turn));
        super::checkpoints::sweep(turn, table);
        super::offset_indexes::sweep(turn, table);
        self.compaction.start_next(turn, table, following);
    }

    /// Handles the end of a compaction. `upto` is the offset that it reached, or `None` if it did not complete.
    pub(in crate::replica) fn on_compacted(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        following: &Following,
        id: LogId,
        generation: Gen,
        upto: Option<Offset>,
    ) {
        self.compaction.on_finished();
        let partition = table.get_mut(id);
        let Some(partition) = partition.filter(|one| one.generation() == generation) else {
            return;
        };
        partition.checkpoints_mut().on_compacted(upto.is_some());
        let compacted = upto.and_then(|upto| {
            let log = partition.log_mut()?;
            let has_advanced = log.on_compacted(upto);
            let sealed = log.segments.iter().filter(|segment| segment.end <= upto);
            has_advanced.then(|| (upto, sealed.map(|segment| segment.size).sum()))
        });
        if let Some((upto, bytes)) = compacted {
            turn.notice(Notice::LogCompacted {
                log: id,
                folder: partition.folder(),
                upto,
                bytes,
            });
        }
        if compacted.is_some() || partition.checkpoints().has_replaced() {
            // Without a checkpoint, the broker would repeat the compaction after a restart.
            LogFiles::new(partition).checkpoint(turn);
        }
        if compacted.is_some() {
            self.compaction.start_next(turn, table, following);
        }
    }
}

impl LogFiles<'_> {
    /// Replaces the segments in `obsolete` with the rewritten `segment`. Their files are deleted once a checkpoint names the
    /// new segment. If the log start offset has advanced in the meantime, the new segment is deleted instead.
    pub(in crate::replica) fn on_rewritten(
        &mut self,
        turn: &mut Turn<'_>,
        generation: Gen,
        mut obsolete: Vec<SegmentId>,
        (segment, aborted): (&Segment, &[Aborted]),
    ) {
        let partition = &mut *self.partition;
        if partition.generation() != generation {
            // The log was reopened, and recovery deleted the files that no checkpoint names.
            return;
        }
        let Some(log) = partition.log_mut() else {
            return;
        };
        if !log.replace(&obsolete, segment, aborted) {
            probe!(CompactionDiscarded);
            obsolete = [segment.id()].into();
        }
        let segment_count = log.segments.iter().count();
        if partition
            .checkpoints_mut()
            .on_replaced(obsolete, segment_count)
        {
            self.checkpoint(turn);
        }
    }
}

/// Returns the compaction that is due for this log, if any.
fn due(turn: &Turn<'_>, partition: &mut Partition) -> Option<Compaction> {
    let mut rules = partition.settings.compaction?;
    if partition.is_cleanup_suspended(turn) {
        return None;
    }
    // The way back would need a transaction for each offset that compaction removes.
    if turn
        .image
        .topics
        .get(&partition.topic)?
        .configs
        .contains_key(WAY_BACK)
    {
        return None;
    }
    // A log on a full disk is still compacted, because that may free space.
    if partition.indexing || !matches!(partition.suspension(), None | Some(Lack::Room)) {
        return None;
    }
    let image = turn.image.partition(partition.topic_id, partition.number)?;
    let all_in_sync = image.isr.len() == image.replicas.len();
    // Objects are never rewritten, so one may still have the value that a tombstone deletes.
    let drops_tombstones = all_in_sync && partition.tier.is_none();
    mutant!(TieredTombstoneDropped => drops_tombstones = all_in_sync);
    mutant!(ForgetDeletionsEarly => drops_tombstones = true);
    // A clock that is ahead must not end `delete.retention.ms` or `min.compaction.lag.ms` early.
    let drops_tombstones = drops_tombstones && !turn.is_expiry_delayed();
    if rules.min_lag_ms > 0 {
        rules.min_lag_ms = rules.min_lag_ms.saturating_add(turn.clock_lead_ms());
    }
    let (safe, wall) = (partition.safe(), turn.write_time());
    let stable = safe.min(partition.stable());
    let log = partition.log_mut()?;
    if log.end() <= safe {
        log.seal_overdue(&rules, wall);
    }
    log.compaction(&rules, stable, wall, drops_tombstones)
}
