//! Operations on the files of one log: truncation, the log start offset, and transaction indexes. `checkpoints.rs` has the rest.

use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;

use crate::config::FlushPolicy;
use crate::effect::{Cut, Effect, SegmentOp};
use crate::ids::{Gen, Offset, SegmentId};
use crate::log::Log;
use crate::notice::Notice;
use crate::read_plan::IndexPiece;
use crate::replica::partition::Partition;
use crate::time::TimerId;
use crate::turn::{Change, Turn};

/// Changes one replica's log, and has the driver change its files to match.
pub(in crate::replica) struct LogFiles<'a> {
    pub(super) partition: &'a mut Partition,
}

/// Returns `log.flush.timeout.ms`.
pub(in crate::replica) fn fsync_timeout(turn: &Turn<'_>) -> Duration {
    Duration::from_millis(turn.config.log_flush_timeout_ms.into())
}

impl<'a> LogFiles<'a> {
    pub(in crate::replica) fn new(partition: &'a mut Partition) -> Self {
        Self { partition }
    }

    pub(super) fn push(&self, turn: &mut Turn<'_>, op: SegmentOp) {
        turn.push(Effect::Segment(self.partition.id, op));
    }
}

/// Truncation. The log is closed until the driver has recovered it again.
impl LogFiles<'_> {
    /// Truncates the log, whatever its state.
    pub(in crate::replica) fn truncate(&mut self, turn: &mut Turn<'_>, to: Cut) {
        let (log, generation) = (self.partition.id, self.close(turn));
        turn.push(Effect::Truncate {
            log,
            generation,
            to,
        });
    }

    /// As [`Self::truncate`], for a log that is open and loses records.
    pub(in crate::replica) fn truncate_and_log(&mut self, turn: &mut Turn<'_>, to: Cut) {
        let (Cut::To(end) | Cut::Anew(end)) = to;
        turn.notice(Notice::LogTruncated {
            log: self.partition.id,
            folder: self.partition.folder(),
            from: self.partition.log().map_or(0, Log::end),
            to: end,
        });
        self.truncate(turn, to);
    }

    /// Empties the log, and starts it where `checkpoint` does.
    pub(in crate::replica) fn restart(&mut self, turn: &mut Turn<'_>, checkpoint: Bytes) {
        let (log, generation) = (self.partition.id, self.close(turn));
        turn.push(Effect::Restart {
            log,
            generation,
            checkpoint,
        });
    }

    /// Closes the log, and starts the fsync timeout, because the replica fetches nothing meanwhile and may be in the ISR.
    pub(in crate::replica) fn close(&mut self, turn: &mut Turn<'_>) -> Gen {
        let timer = TimerId::Flush(self.partition.id);
        if self.partition.is_suspended() {
            turn.timers.disarm(&timer);
        } else {
            turn.arm(timer, fsync_timeout(turn));
        }
        // A follower keeps its role meanwhile, so no other change is reported.
        turn.notify_consumers(self.partition.id);
        self.partition.close_for_truncation()
    }
}

/// The log start offset.
impl LogFiles<'_> {
    /// Requests the deletion of the local records below `start`.
    pub(in crate::replica) fn delete_below(&mut self, turn: &mut Turn<'_>, start: Offset) {
        self.partition.doom(start);
        self.advance_log_start(turn);
    }

    /// Advances the log start offset to the requested one, as far as the log is committed and fsynced. The files are deleted once a
    /// checkpoint has the new offset.
    pub(in crate::replica) fn advance_log_start(&mut self, turn: &mut Turn<'_>) {
        let stored_start = self.partition.stored_start();
        let gone = self.partition.trim();
        let needs_fsync =
            self.partition.settings.flush == FlushPolicy::Os && self.partition.trims_once_synced();
        if needs_fsync {
            self.push(turn, SegmentOp::Hurry);
        }
        if let Some(gone) = gone {
            self.partition.checkpoints_mut().stored_start = Some(stored_start);
            self.checkpoint_and_delete(turn, gone);
            turn.tell(self.partition.id, Change::Trimmed);
        }
    }

    /// Handles a checkpoint with the log start offset `stored` that is on stable storage, or with `None` one that was not written. Returns
    /// true if the stored log start offset may have advanced.
    pub(in crate::replica) fn on_trim_ended(
        &mut self,
        turn: &mut Turn<'_>,
        stored: Option<Offset>,
    ) -> bool {
        let Some(start) = self.partition.log().map(Log::start) else {
            return false;
        };
        let Some(stored) = stored else {
            // Also if the log start has not moved: on a full disk, the driver may have removed the previous checkpoint.
            if !turn.is_stopping() {
                self.checkpoint_and_delete(turn, Vec::new());
            }
            return false;
        };
        let Some(before) = self.partition.checkpoints().stored_start else {
            return false;
        };
        let lagging = (stored < start).then(|| stored.max(before));
        self.partition.checkpoints_mut().stored_start = lagging;
        turn.tell(self.partition.id, Change::Trimmed);
        true
    }
}

/// Transaction indexes. Without them, memory and checkpoints would grow with every aborted transaction.
impl LogFiles<'_> {
    /// Writes the index of the next sealed segment that is committed and fsynced, unless one is being written. A compacted log keeps its
    /// aborted transactions in memory, until compaction removes them.
    pub(super) fn maybe_write_txn_index(&mut self, turn: &mut Turn<'_>) {
        if self.partition.indexing || self.partition.settings.compaction.is_some() {
            return;
        }
        let (safe, generation) = (self.partition.safe(), self.partition.generation());
        if let Some((segment, aborted)) = self.partition.log().and_then(|log| log.unindexed(safe)) {
            self.partition.indexing = true;
            self.push(
                turn,
                SegmentOp::Index {
                    generation,
                    segment,
                    aborted,
                },
            );
        }
    }

    /// Handles the end of an index's write. `pieces` is `None` if it failed, and the next checkpoint then retries it.
    pub(in crate::replica) fn on_txn_index_written(
        &mut self,
        turn: &mut Turn<'_>,
        generation: Gen,
        segment: SegmentId,
        pieces: Option<Vec<IndexPiece>>,
    ) {
        self.partition.indexing = false;
        if let Some(pieces) = pieces
            && self.partition.generation() == generation
            && let Some(log) = self.partition.log_mut()
        {
            log.on_indexed(segment, pieces);
            self.maybe_write_txn_index(turn);
        }
    }
}
