//! Decides when a log gets a checkpoint. [`crate::checkpoint`] has the file's format.
//!
//! A checkpoint summarizes a log up to the offset that is both committed and fsynced, so that recovery need not read that
//! part. It also names the log's segments, so the file of a removed segment may be deleted only after the next checkpoint.

use alloc::vec::Vec;
use core::cmp::Reverse;

use super::files::LogFiles;
use crate::checkpoint::Checkpoint;
use crate::effect::SegmentOp;
use crate::ids::{Epoch, Offset, SegmentId};
use crate::log::{Log, Placement};
use crate::replica::partition::Partition;
use crate::replica::table::ReplicaTable;
use crate::turn::Turn;

/// A checkpoint lists all segments. For every this many segments, more must have changed before one is worth writing.
const SEGMENTS_PER_STEP: usize = 64;

/// A node's recovery reads about this many times `checkpoint_bytes` at most, apart from what is too little for a checkpoint.
const LOGS_PER_NODE: u64 = 64;

/// A log that has had no append between two sweeps is idle.
const IDLE_SWEEPS: u8 = 2;

/// The driver writes checkpoints one at a time, and before any commit point, so a sweep must leave it time for those.
const CHECKPOINTS_PER_SWEEP: usize = 256;

/// Recovery reads a page as fast as a checkpoint, so fewer bytes never call for one.
const PAGE_BYTES: u64 = 4096;

/// What has changed in a log since its last checkpoint.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(in crate::replica) struct Checkpoints {
    /// Bytes appended since the last checkpoint.
    appended_bytes: u64,
    /// The sweeps since the last append, up to `IDLE_SWEEPS`.
    sweeps: u8,
    /// The log's end after a recovery that read records, until the next checkpoint.
    recovered_end: Option<Offset>,
    /// The last checkpoint covers the whole log, so recovery need not read any of it.
    covers_log: bool,
    /// The first offset at which a segment was rolled that no checkpoint covers yet.
    uncovered_roll: Option<Offset>,
    /// The last leader epoch whose first batch a checkpoint covers.
    covered_epoch: Epoch,
    /// The log's last epoch at recovery, if only batch headers showed it, which may be corrupt.
    unchecked_epoch: Option<Epoch>,
    /// Segments that compaction has replaced. Their files are deleted with the next checkpoint.
    replaced: Vec<SegmentId>,
    /// Delete replaced segments without waiting for more of them. Set when the last compaction did not complete, because
    /// the disk may have been too full for both the old and the new files.
    delete_replaced_now: bool,
    /// The offset that the log last recorded as committed and fsynced (`highwater.committed`).
    commit_point: Offset,
    /// The log start offset on stable storage, while the checkpoint with a later one has not been written.
    pub(super) stored_start: Option<Offset>,
    /// An index file is being written.
    pub(super) is_writing_index: bool,
    /// The index files that were written since the last checkpoint, which still has their entries.
    pub(super) new_index_files: u32,
}

impl Checkpoints {
    /// Starts from a recovered log, whose checkpoint reaches `covered` and whose commit point is `committed`.
    pub(in crate::replica) fn on_opened(&mut self, log: &Log, committed: Offset, covered: Offset) {
        self.covers_log = covered == log.end();
        let read_bytes = log.segments.bytes_between(covered, log.end(), u64::MAX);
        if read_bytes >= PAGE_BYTES {
            (self.appended_bytes, self.recovered_end) = (read_bytes, Some(log.end()));
        }
        self.stored_start = None;
        (self.is_writing_index, self.new_index_files) = (false, 0);
        self.covered_epoch = log.epochs.at(covered - 1).unwrap_or(0);
        self.unchecked_epoch = log.last_epoch().filter(|last| *last > self.covered_epoch);
        let active = log.segments.active().base;
        self.uncovered_roll = (covered < active).then_some(active);
        self.commit_point = self.commit_point.max(committed).min(log.end());
    }

    pub(in crate::replica) fn unchecked_epoch(&self) -> Option<Epoch> {
        self.unchecked_epoch
    }

    pub(in crate::replica) fn stored_start(&self) -> Option<Offset> {
        self.stored_start
    }

    /// Records that the log was closed. Recovery will delete the files that no checkpoint names.
    pub(in crate::replica) fn on_closed(&mut self) {
        self.uncovered_roll = None;
        self.recovered_end = None;
        self.stored_start = None;
        self.replaced.clear();
    }

    /// Records that the log was quarantined, and starts again empty.
    pub(in crate::replica) fn on_quarantined(&mut self) {
        self.on_closed();
        (self.commit_point, self.appended_bytes) = (0, 0);
    }

    /// Records an append of `bytes`.
    pub(in crate::replica) fn on_append(&mut self, bytes: u32, placement: &Placement) {
        self.appended_bytes += u64::from(bytes);
        self.sweeps = 0;
        self.covers_log = false;
        if placement.rolled {
            self.uncovered_roll.get_or_insert(placement.segment.base);
        }
    }

    /// Records that a checkpoint was taken, which reaches into `epoch`.
    pub(in crate::replica) fn on_taken(&mut self, covers_log: bool, epoch: Epoch) {
        self.covered_epoch = epoch;
        (self.covers_log, self.new_index_files) = (covers_log, 0);
        (self.appended_bytes, self.sweeps, self.recovered_end) = (0, 0, None);
    }

    /// Records that a segment's index has moved to its file. Recovery deletes that file unless a checkpoint relies on it.
    pub(super) fn on_index_file_written(&mut self) {
        self.new_index_files += 1;
        self.covers_log = false;
    }

    /// Returns true if a checkpoint would spare recovery some 50 times its own size, and at least 1 MiB by default.
    fn is_worth_writing_early(&self, turn: &Turn<'_>, log: &Log) -> bool {
        let interval = turn.config.checkpoint_bytes;
        self.appended_bytes >= PAGE_BYTES.max(interval / 64)
            && self.appended_bytes
                >= (interval / 256).saturating_mul(log.segments.iter().count() as u64)
    }

    /// Records that compaction replaced segments of a log that now has `segment_count`. Returns true if a checkpoint is due.
    pub(super) fn on_replaced(&mut self, segments: Vec<SegmentId>, segment_count: usize) -> bool {
        self.replaced.extend(segments);
        self.replaced.len() > segment_count / SEGMENTS_PER_STEP || self.delete_replaced_now
    }

    /// Records the end of a compaction.
    pub(super) fn on_compacted(&mut self, is_complete: bool) {
        self.delete_replaced_now = !is_complete;
    }

    /// Returns true if the files of replaced segments wait for a checkpoint.
    pub(super) fn has_replaced(&self) -> bool {
        !self.replaced.is_empty()
    }

    /// Advances the commit point to `safe`. Returns the new commit point if it moved.
    pub(in crate::replica) fn advance_commit_point(&mut self, safe: Offset) -> Option<Offset> {
        (safe > self.commit_point).then(|| {
            self.commit_point = safe;
            safe
        })
    }

    /// Returns true if a checkpoint is due for a log that is committed and fsynced up to `safe`. That is the case:
    ///
    /// - when `checkpoint_bytes` were appended since the last one;
    /// - when a rolled segment is safe, so that recovery never mistakes corruption in it for a torn write;
    /// - when it would reach into a new leader epoch, because no other checksum covers where an epoch starts;
    /// - when what recovery has read is safe, if that is worth a checkpoint;
    /// - at a controlled shutdown, once the whole log is fsynced.
    fn is_due(&self, turn: &Turn<'_>, log: &Log, safe: Offset) -> bool {
        let interval = turn.config.checkpoint_bytes;
        let is_roll_safe = self.uncovered_roll.is_some_and(|at| safe >= at);
        let is_final = turn.has_handed_over() && log.flushed() == log.end() && !self.covers_log;
        let steps = log.segments.iter().count() / SEGMENTS_PER_STEP;
        let is_worth_writing = self.appended_bytes >= steps as u64 * (interval / 32);
        is_final
            || self.recovered_end.is_some_and(|end| safe >= end)
                && self.is_worth_writing_early(turn, log)
            || log.last_epoch() > Some(self.covered_epoch)
                && log.epoch_of_checkpoint(safe) > self.covered_epoch
            || is_worth_writing && (is_roll_safe || self.appended_bytes >= interval)
    }
}

/// Takes the checkpoints of idle logs. If the node's logs together have too much beyond their checkpoints, it takes the largest ones' too.
pub(super) fn sweep(turn: &mut Turn<'_>, table: &mut ReplicaTable) {
    let uncovered = |partition: &Partition| partition.checkpoints().appended_bytes;
    let mut changed = table.select(|partition| uncovered(partition) >= PAGE_BYTES);
    let total: u64 = changed
        .iter()
        .map(|id| uncovered(table.partition(*id)))
        .sum();
    let limit = turn.config.checkpoint_bytes.saturating_mul(LOGS_PER_NODE);
    let share = limit / changed.len().max(1) as u64;
    changed.sort_by_key(|id| Reverse(uncovered(table.partition(*id))));
    let mut allowed = CHECKPOINTS_PER_SWEEP;
    for id in changed {
        let partition = table.partition_mut(id);
        let state = partition.checkpoints_mut();
        state.sweeps = IDLE_SWEEPS.min(state.sweeps + 1);
        let (state, Some(log)) = (partition.checkpoints(), partition.log()) else {
            continue;
        };
        let is_idle = state.sweeps == IDLE_SWEEPS && partition.safe() == log.end();
        let is_large = total > limit && state.appended_bytes > share;
        if allowed > 0 && (is_idle || is_large) && state.is_worth_writing_early(turn, log) {
            allowed -= 1;
            LogFiles::new(partition).take_due_checkpoint(turn);
        }
    }
}

impl LogFiles<'_> {
    /// Records a new commit point, deletes the segments that waited for it, and takes a checkpoint if one is due.
    pub(in crate::replica) fn maybe_checkpoint(&mut self, turn: &mut Turn<'_>) {
        if let Some(commit_point) = self.partition.take_mark() {
            self.push(turn, SegmentOp::Mark(commit_point));
        }
        self.advance_log_start(turn);
        let (state, safe) = (self.partition.checkpoints(), self.partition.safe());
        if self
            .partition
            .log()
            .is_some_and(|log| state.is_due(turn, log, safe))
        {
            self.take_due_checkpoint(turn);
        }
    }

    pub(super) fn take_due_checkpoint(&mut self, turn: &mut Turn<'_>) {
        if let Some(log) = self.partition.log()
            && !self.awaits_epoch_check()
        {
            let (safe, active) = (self.partition.safe(), log.segments.active().base);
            let uncovered_roll = (active > safe).then_some(active);
            self.partition.checkpoints_mut().uncovered_roll = uncovered_roll;
            self.checkpoint(turn);
            self.maybe_write_txn_index(turn);
            self.maybe_write_offset_index(turn);
        }
    }

    /// Takes a checkpoint unless the last one covers the log, so that the next startup need not read it.
    pub(in crate::replica) fn checkpoint_for_shutdown(&mut self, turn: &mut Turn<'_>) {
        if !self.partition.checkpoints().covers_log && !self.awaits_epoch_check() {
            self.checkpoint(turn);
        }
    }

    /// Returns true if a checkpoint would vouch for leader epochs that the replica has yet to compare with its leader's.
    fn awaits_epoch_check(&self) -> bool {
        let is_unchecked = |log| self.partition.epoch_check.delays_checkpoint(log);
        self.partition.leading().is_none() && self.partition.log().is_some_and(is_unchecked)
    }

    /// Takes a checkpoint, and then deletes the files of the segments that compaction has replaced.
    pub(super) fn checkpoint(&mut self, turn: &mut Turn<'_>) {
        if self.partition.checkpoints().has_replaced() {
            return self.checkpoint_and_delete(turn, Vec::new());
        }
        if let Some(log) = self.partition.log() {
            let bytes = Checkpoint::encode(log, self.partition.safe());
            self.push(turn, SegmentOp::Checkpoint(bytes));
            self.partition.cover();
        }
    }

    /// Takes a checkpoint, and then deletes the files of `gone` and of the segments that compaction has replaced.
    pub(super) fn checkpoint_and_delete(&mut self, turn: &mut Turn<'_>, mut gone: Vec<SegmentId>) {
        if let Some(log) = self.partition.log() {
            let checkpoint = Checkpoint::encode(log, self.partition.safe());
            gone.append(&mut self.partition.checkpoints_mut().replaced);
            self.push(turn, SegmentOp::Trim { checkpoint, gone });
            self.partition.cover();
        }
    }
}
