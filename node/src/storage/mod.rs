//! The storage engine. It knows files and positions, and leaves the meaning of records to the core.
//!
//! [`Storage`] takes the core's commands. Work that may wait for the disk runs on other threads, and ends with a [`Completion`]. The
//! caller passes that to [`Storage::complete`], and gets the [`Outcome`]s for the core.
//!
//! - `lifecycle` has the states of a log.
//! - `write` puts appends into a log's `tail` in memory, or into its segment.
//! - `directory` owns what the logs share: the `commit` pipeline with its `journal`, and the `free_space`.

mod assignment;
#[cfg(simulated)]
pub(crate) mod audit;
mod backlog;
mod blocked_tail;
pub(crate) mod bookmark;
pub(crate) mod cache;
mod checkpoint;
pub(crate) mod claim;
mod closed_range;
mod commit;
mod compact;
mod completion;
pub(crate) mod data_format;
mod directory;
mod exhaustion;
mod files;
pub(crate) mod findings;
mod folders;
mod free_space;
mod history;
pub(crate) mod incarnations;
mod journal;
mod lifecycle;
mod log_files;
mod offset_index;
mod open;
mod open_segment;
mod overlay;
mod parallel;
mod quarantined;
pub(crate) mod ranges;
mod read;
mod reader;
mod recent;
mod recover;
mod removal;
mod reservation;
mod resync;
mod rollback;
mod rolling;
mod scrub;
mod start_file;
mod sync_state;
mod table;
mod tail;
#[cfg(test)]
pub(crate) mod tests;
mod trim;
mod trimmed;
mod txn_index;
mod unrecovered;
mod write;
mod write_behind;

use std::collections::BTreeSet;
use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use highwater_core::mutant;
use highwater_core::{Epoch, FlushPolicy, LogEvent, LogId, Offset, SegmentOp};
use tokio::sync::{Notify, Semaphore};

use crate::config::settings::Settings;
use crate::io::disk::{self, File, Open};
use crate::runtime::{Pool, Sender};
use crate::telemetry::counts::Times;
pub(crate) use assignment::Assignment;
use checkpoint::Checkpoints;
pub(crate) use completion::{Completion, Outcome};
use directory::DataDirectory;
pub(crate) use exhaustion::lack;
pub(crate) use files::LazyFile;
use files::OpenFiles;
pub(crate) use folders::{HELD, holds_logs};
pub use journal::Journaled;
pub(crate) use log_files::{InUse, truncation_waits_for};
pub(crate) use offset_index::IndexFile;
use offset_index::IndexFiles;
use open::Opener;
pub(crate) use open_segment::OpenSegment;
pub(crate) use reader::SegmentSource;
use table::LogTable;
pub(crate) use txn_index::Indexes;
use write::Writer;

/// The settings of the storage engine.
#[derive(Clone, Debug)]
pub(crate) struct Options {
    pub(crate) data: PathBuf,
    pub(crate) flush: FlushPolicy,
    /// The most segment files that are kept open.
    pub(crate) open_files: usize,
    /// With 0, the caller's thread writes the segments.
    pub(crate) io_threads: usize,
    /// With `flush=os`, the fewest queued bytes that are worth the switch to an I/O thread.
    pub(crate) io_thread_min_bytes: u64,
    pub(crate) recovery_piece_bytes: u32,
    /// The memory for the keys of a log that is being compacted.
    pub(crate) compaction_key_bytes: usize,
    pub(crate) scrub_bytes_per_second: u32,
    pub(crate) max_decompressed_bytes: usize,
}

impl Options {
    pub(crate) fn new(settings: &Settings, open_files: usize) -> Self {
        let io_threads = match (settings.config.flush, settings.io_threads) {
            // A write to the page cache is all that a response waits for, and takes less time than two thread switches.
            (FlushPolicy::Os, 0 | 1) => 0,
            (_, threads) => threads.max(1),
        };
        Self {
            data: settings.data.clone(),
            flush: settings.config.flush,
            open_files,
            io_threads,
            io_thread_min_bytes: settings.io_thread_min_bytes,
            recovery_piece_bytes: settings.recovery_piece_bytes,
            compaction_key_bytes: settings.compaction_key_bytes,
            scrub_bytes_per_second: settings.scrub_bytes_per_second,
            max_decompressed_bytes: settings.config.max_decompressed_batch_bytes,
        }
    }
}

/// All logs of the node.
#[derive(Debug)]
pub(crate) struct Storage {
    options: Options,
    logs: LogTable,
    directory: DataDirectory,
    writer: Writer,
    files: OpenFiles,
    index_files: Arc<IndexFiles>,
    opener: Opener,
    checkpoints: Checkpoints,
    /// Lets one read at a time decompress, because a small batch can expand to a large one.
    decompression: Arc<Semaphore>,
    completions: Sender<Completion>,
}

impl Storage {
    /// Starts the engine's threads. It touches no file yet.
    pub(crate) fn new(options: Options, completions: Sender<Completion>) -> Self {
        // Opening, renaming and removing thousands of files would delay heartbeats on the caller's thread.
        let background = Pool::for_disk("folders", 1);
        let io_threads = Pool::for_disk("io", options.io_threads);
        let (data, piece) = (&options.data, options.recovery_piece_bytes);
        let opener = Opener::new(data, piece, background.clone(), completions.clone());
        Self {
            logs: LogTable::new(data),
            directory: DataDirectory::new(&options, &background, &completions),
            writer: Writer::new(io_threads, options.open_files, &completions),
            files: OpenFiles::new(options.open_files),
            index_files: IndexFiles::new(data, &opener),
            checkpoints: Checkpoints::start(background, opener.history.clone()),
            opener,
            decompression: Arc::new(Semaphore::new(1)),
            completions,
            options,
        }
    }

    /// Records a log's commit point, with the leader epoch of the record before it.
    pub(crate) fn mark(&self, id: LogId, offset: Offset, epoch: Option<Epoch>) {
        if let Some(log) = self.logs.get(id) {
            self.checkpoints
                .mark(&log.files, rollback::CommitPoint { offset, epoch });
        }
    }

    pub(crate) fn history(&self) -> &history::History {
        &self.opener.history
    }

    /// Replays the journal that an earlier run has left. Must be called before a log is opened.
    ///
    /// # Errors
    /// If the journal cannot be read.
    pub(crate) async fn replay_journal(&mut self) -> io::Result<()> {
        self.opener.unreplayed =
            journal::replay(&self.options.data, self.options.recovery_piece_bytes).await?;
        Ok(())
    }

    /// Starts to use a journal of `bytes`, unless there is one or the flush policy needs none.
    pub(crate) fn start_journal(&mut self, bytes: u64) {
        self.directory.start_journal(bytes);
    }

    /// Records the directories that exist at the start, and prepares to open their logs.
    pub(crate) fn set_found(&mut self, found: BTreeSet<String>) {
        self.opener.set_found(found, self.files.capacity());
    }

    /// Quarantines the directories that no log has claimed. Must be called only after all logs of the node were opened, or refused.
    pub(crate) fn quarantine_strays(&mut self, former_bookmarks: Vec<String>) {
        self.opener.finish_startup(former_bookmarks);
    }

    /// Stores a finding for the health check. Later work on its log's directory waits for that.
    pub(crate) fn store(&self, finding: highwater_core::finding::Finding) {
        self.opener.store(finding);
    }

    /// Records that a log has committed records which its leader lacks.
    pub(crate) fn store_divergence(&self, folder: String) {
        self.opener.store_divergence(folder);
    }

    /// Deletes a report or a quarantined directory.
    pub(crate) fn discard(&self, name: String) {
        self.opener.discard(name);
    }

    pub(crate) fn set_compaction_key_bytes(&mut self, bytes: usize) {
        self.options.compaction_key_bytes = bytes;
    }

    /// Starts an operation on a log's files. Returns its result if that is known at once.
    pub(crate) fn segment(&mut self, id: LogId, op: SegmentOp) -> Option<LogEvent> {
        match op {
            SegmentOp::Open { folder, topic_id } => self.open(id, folder, topic_id),
            SegmentOp::Refill {
                folder,
                topic_id,
                overruled,
            } => self.replace_log(id, folder, topic_id, overruled),
            SegmentOp::Remove { folder, topic_id } => self.remove(id, folder, topic_id),
            // The append that follows creates the file.
            SegmentOp::Roll(_) => {}
            SegmentOp::Checkpoint(bytes) => self.checkpoint(id, bytes, Vec::new(), None),
            SegmentOp::Trim { checkpoint, gone } => self.queue_trim(id, checkpoint, gone, None),
            SegmentOp::Compact(plan) => return self.compact(id, plan, None),
            SegmentOp::Index {
                generation,
                segment,
                aborted,
            } => return self.write_index(id, generation, segment, aborted),
            SegmentOp::Scrub(scrub) => return self.scrub(id, scrub),
            SegmentOp::Mark(committed) => self.mark(id, committed, None),
            SegmentOp::Hurry => {
                self.opener.backlog.hurry(id);
                if let Some(log) = self.logs.get_mut(id) {
                    log.is_hurried = log.has_unwritten_appends();
                    self.directory.commits.hurry(log);
                }
            }
        }
        None
    }

    /// Starts the commits that are due. A node that `is_stopping` fsyncs everything, whatever the policy, and empties the journal.
    pub(crate) fn flush(&mut self, is_stopping: bool) {
        if is_stopping {
            self.checkpoints.hurry();
            self.directory.commits.stop(&mut self.logs);
        }
        self.directory.commits.dispatch(&mut self.logs);
    }

    /// Returns the histogram of the fsyncs that commits waited for.
    pub(crate) fn sync_times(&self) -> Arc<Times> {
        self.directory.commits.times()
    }

    /// Returns the size and the free space of the disk.
    ///
    /// # Errors
    /// If the file system cannot tell.
    pub(crate) fn disk_space(&self) -> impl Future<Output = io::Result<disk::Room>> + use<> {
        let data = self.options.data.clone();
        async move { disk::room(&data).await }
    }

    /// Returns what is notified when the last checkpoint is written.
    pub(crate) fn checkpoints_idle(&self) -> Arc<Notify> {
        self.checkpoints.idle()
    }

    /// Returns true if no commit, checkpoint or commit point is being written.
    pub(crate) fn is_idle(&self) -> bool {
        self.directory.commits.is_idle() && self.checkpoints.is_idle()
    }
}

/// Replaces the file at `path` in one step: a crash leaves the old content or the new.
pub(crate) async fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    replace_through(&path.with_extension("new"), path, bytes).await
}

/// As [`replace`], with the name of the temporary file.
async fn replace_through(new: &Path, path: &Path, bytes: &[u8]) -> io::Result<()> {
    let file = File::open(new, Open::Create).await?;
    file.set_len(0).await?;
    file.write_at(0, &[IoSlice::new(bytes)]).await?;
    file.sync().await?;
    disk::rename(new, path).await?;
    let directory = path
        .parent()
        .ok_or_else(|| io::Error::from(io::ErrorKind::InvalidInput))?;
    mutant!(L06NoDirectorySync => return Ok(()));
    disk::sync_dir(directory).await
}
