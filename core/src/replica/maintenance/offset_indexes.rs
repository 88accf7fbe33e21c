//! Moves the offset indexes of sealed segments to files, so that memory and checkpoints do not grow with the stored bytes.
//!
//! A log writes one file at a time. The index stays in memory and in the checkpoint until its file is durable, so this also migrates the
//! checkpoint of an older release, without a read of the segments.

use super::files::LogFiles;
use crate::command::INDEX_FILES_METADATA_VERSION;
use crate::effect::Effect;
use crate::ids::{Gen, LogId, SegmentId};
use crate::log::{OffsetIndex, Segment};
use crate::replica::partition::Partition;
use crate::replica::table::ReplicaTable;
use crate::turn::Turn;

/// The logs that begin to write index files in one sweep. After an upgrade, all of them have some to write.
const LOGS_PER_SWEEP: usize = 256;

/// Returns the next segment of a log whose index file is to be written now.
fn due<'a>(turn: &Turn<'_>, partition: &'a Partition) -> Option<&'a Segment> {
    // By default 256 KiB. A smaller segment has at most four entries.
    let min_bytes = (turn.config.checkpoint_bytes / 256).max(256);
    let segments = &partition.log()?.segments;
    segments
        .without_index_file(partition.safe(), min_bytes)
        .filter(|_| {
            !partition.checkpoints().is_writing_index
                && !partition.is_suspended()
                && !turn.is_stopping()
                && turn.image.metadata_version() >= INDEX_FILES_METADATA_VERSION
        })
}

/// Starts the writes that no checkpoint has started: after an upgrade, a restart, a compaction or a failed write.
pub(super) fn sweep(turn: &mut Turn<'_>, table: &mut ReplicaTable) {
    let logs = table.select(|partition| due(turn, partition).is_some());
    for id in logs.into_iter().take(LOGS_PER_SWEEP) {
        table.files(id).maybe_write_offset_index(turn);
    }
}

impl LogFiles<'_> {
    pub(super) fn maybe_write_offset_index(&mut self, turn: &mut Turn<'_>) {
        if let Some(segment) = due(turn, self.partition) {
            turn.push(Effect::WriteOffsetIndex {
                log: self.partition.id,
                generation: self.partition.generation(),
                segment: segment.id(),
                bytes: OffsetIndex(segment.index().copied().collect()).encode(segment),
            });
            self.partition.checkpoints_mut().is_writing_index = true;
        }
    }
}

impl ReplicaTable {
    /// Handles the end of an index file's write. `written` is `None` if it has failed.
    pub(crate) fn on_offset_index_written(
        &mut self,
        turn: &mut Turn<'_>,
        id: LogId,
        generation: Gen,
        written: Option<SegmentId>,
    ) {
        let Some(partition) = self.get_mut(id).filter(|it| it.generation() == generation) else {
            return;
        };
        partition.checkpoints_mut().is_writing_index = false;
        let Some((written, log)) = written.zip(partition.log_mut()) else {
            return;
        };
        if let Some(segment) = log.segments.get_mut(written) {
            segment.on_index_file_written();
            partition.checkpoints_mut().on_index_file_written();
        }
        LogFiles::new(partition).maybe_write_offset_index(turn);
        let state = partition.checkpoints();
        // The entries of a single segment can wait for the next checkpoint.
        if !state.is_writing_index && state.new_index_files > 1 && !turn.is_stopping() {
            LogFiles::new(partition).take_due_checkpoint(turn);
        }
    }
}
