//! The log writer: it keeps the order of appends, writes what is queued in one piece, and syncs in groups.
//! It knows files and positions; what is in them is the core's affair.

mod backlog;
mod beside;
mod checkpoint;
mod compact;
mod cut;
mod files;
mod flush;
mod folders;
mod journal;
mod lack;
mod lend;
mod open;
mod reader;
mod room;
mod scan;
mod scrub;
mod start_file;
mod sync_state;
mod table;
mod trim;
mod txn_index;
mod works;
mod write;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use highwater_batches::{UNPACKED, any_compressed, uncompressed};
use highwater_core::log::IndexPiece;
use highwater_core::mutant::{self, Mutant};
use highwater_core::records::Walk;
use highwater_core::wire::generated::DescribeLogDirsResponse;
use highwater_core::{
    Append, Fault, FlushPolicy, Gen, LogEvent, LogId, Offset, SegmentId, SegmentOp,
};
use tokio::sync::{Semaphore, mpsc};

use crate::counts::Times;
use crate::io::disk::{self, File, Open};
use crate::io::{clock, task};
use crate::remote::UploadSource;
use crate::shell::Event;
use crate::workers::Pool;

use backlog::Opening;
pub(crate) use checkpoint::Checkpoints;
use cut::{Cut, Uses};
pub(crate) use cut::{InUse, awaited};
pub(crate) use files::LazyFile;
use files::OpenFiles;
pub(crate) use flush::FlushDone;
pub(crate) use folders::{HELD, holds_logs};
use journal::{IdFile, Journal};
use lack::PATIENCE;
pub(crate) use lack::lack;
pub(crate) use lend::Files;
pub(crate) use open::OpenedFolder;
use open::Opener;
pub(crate) use reader::SegmentReader;
use room::Room;
use table::OpenLogs;
pub(crate) use trim::TrimEnded;
pub(crate) use txn_index::Indexes;
pub(crate) use works::Works;
use write::Offloaded;

/// Under `flush = os`: bytes that may be written to a log before it is synced all the same.
const OS_FLUSH_BYTES: u64 = 64 << 20;

/// The same: the longest that what is written waits for that. Nothing is deleted or compacted before. By then the kernel has written it by itself.
const OS_FLUSH_AGE: Duration = Duration::from_secs(30);

/// A start opens logs on one more thread for this many directories, up to `MAX_STARTUP_THREADS`.
const LOGS_PER_STARTUP_THREAD: usize = 1_000;
const MAX_STARTUP_THREADS: usize = 8;

/// All logs of the node.
#[derive(Debug)]
pub(crate) struct Logs {
    policy: FlushPolicy,
    data: PathBuf,
    opener: Opener,
    checkpoints: Checkpoints,
    /// Folders that were there at the start, and that no log was opened in.
    found: BTreeSet<String>,
    shell: mpsc::UnboundedSender<Event>,
    open: OpenLogs,
    files: OpenFiles,
    room: Room,
    /// Logs that were not written for want of something that may come back.
    lacking: BTreeSet<LogId>,
    cuts: BTreeMap<LogId, Cut>,
    /// Logs with queued appends.
    queued: BTreeSet<LogId>,
    /// Logs with bytes that are to be synced now.
    dirty: BTreeSet<LogId>,
    /// Logs with bytes that are left to the operating system for a while.
    lazy: BTreeSet<LogId>,
    /// For so long.
    lazy_for: Duration,
    flushes_in_flight: usize,
    journal: Option<Journal>,
    /// `None` if the flush policy needs no journal.
    journal_threads: Option<journal::Threads>,
    is_closing_journal: bool,
    io_threads: Pool,
    io_thread_min_bytes: u64,
    /// The logs that have an offloaded write, with the time at which it began.
    offloaded_at: BTreeMap<LogId, Duration>,
    /// Bytes that the keys of a log may take while it is compacted.
    pub(crate) key_bytes: usize,
    /// Bytes a second that are read once more.
    pub(crate) scrub_rate: u32,
    /// Whoever unpacks what the core reads back.
    unpacking: Arc<Semaphore>,
    sync_times: Arc<Times>,
}

/// A log whose folder is recovered.
#[derive(Debug)]
struct OpenLog {
    folder: PathBuf,
    uses: Uses,
    queue: Vec<Append>,
    /// The write that another task is doing. The queue waits for it.
    offloaded: Option<Offloaded>,
    /// The core waits for an fsync of appends that are not written yet.
    is_hurried: bool,
    /// It takes in nothing until it is cut.
    closed: bool,
    /// Segments with bytes that are not synced: by the very descriptor that they were written by, which is told if the
    /// device fails.
    unsynced: BTreeMap<SegmentId, File>,
    unsynced_bytes: u64,
    /// How many of those bytes, from the first on, the journal has a copy of.
    journaled_bytes: u64,
    id_file: Arc<IdFile>,
    /// A segment was created since the folder was last synced.
    new_entries: bool,
    written: Option<(Offset, Gen)>,
    /// Whoever works on the files beside everything else gives up once this is gone.
    in_service: Arc<()>,
    /// Replaced with each trim, so that only the failure of the latest one causes a retry.
    latest_trim: Option<Arc<()>>,
}

impl OpenLog {
    fn new(directory: &Path) -> Self {
        Self {
            id_file: Arc::new(IdFile::new(directory)),
            folder: directory.to_path_buf(),
            uses: Uses::default(),
            queue: Vec::new(),
            offloaded: None,
            is_hurried: false,
            closed: false,
            unsynced: BTreeMap::new(),
            unsynced_bytes: 0,
            journaled_bytes: 0,
            new_entries: false,
            written: None,
            in_service: Arc::default(),
            latest_trim: None,
        }
    }
}

impl Logs {
    pub(crate) fn new(
        data: &Path,
        policy: FlushPolicy,
        open_files: usize,
        recovery_piece: u32,
        key_bytes: usize,
        shell: mpsc::UnboundedSender<Event>,
    ) -> Self {
        let works = Works::start();
        Self {
            policy,
            data: data.to_path_buf(),
            files: OpenFiles::new(open_files),
            room: Room::default(),
            lacking: BTreeSet::new(),
            opener: Opener::new(data, recovery_piece, works.clone(), shell.clone()),
            journal_threads: (policy == FlushPolicy::Sync).then(|| journal::Threads {
                commits: Works::start_named("journal"),
                retirements: works.clone(),
            }),
            checkpoints: Checkpoints::start(works),
            found: BTreeSet::new(),
            shell,
            open: OpenLogs::new(data),
            cuts: BTreeMap::new(),
            queued: BTreeSet::new(),
            dirty: BTreeSet::new(),
            lazy: BTreeSet::new(),
            lazy_for: OS_FLUSH_AGE,
            flushes_in_flight: 0,
            journal: None,
            is_closing_journal: false,
            io_threads: Pool::default(),
            io_thread_min_bytes: 0,
            offloaded_at: BTreeMap::new(),
            key_bytes,
            scrub_rate: u32::MAX,
            unpacking: Arc::new(Semaphore::new(1)),
            sync_times: Arc::default(),
        }
    }

    /// How long it takes to sync what was written to a log, now and later.
    pub(crate) fn sync_times(&self) -> Arc<Times> {
        Arc::clone(&self.sync_times)
    }

    /// Queues an append.
    pub(crate) fn append(&mut self, append: Append) {
        // A log that failed or was removed has nothing to append to; the core has been told.
        if let Some(log) = self.open.get_mut(&append.log)
            && !log.closed
        {
            self.queued.insert(append.log);
            log.queue.push(append);
        }
    }

    /// Does the core's work on files, in order with appends.
    pub(crate) fn segment(&mut self, id: LogId, op: SegmentOp) -> Option<LogEvent> {
        match op {
            SegmentOp::Open { folder, topic_id } => {
                let opening = Opening {
                    was_found: self.found.remove(&folder),
                    directory: folder,
                    topic_id,
                };
                self.opener.open(id, opening);
            }
            SegmentOp::Refill {
                folder,
                topic_id,
                overruled,
            } => {
                self.found.remove(&folder);
                // It may be in use until now. Its files are set aside, and the next log is written to files of its own.
                let uses = self.open.get(&id).map(|log| log.uses.clone());
                self.failed(id);
                self.checkpoints.forget(&self.opener.path(&folder));
                let former = (uses.unwrap_or_default(), self.checkpoints.clone());
                let whose = (topic_id, overruled);
                self.opener.refill(id, folder, whose, former);
            }
            // The append that follows creates the file.
            SegmentOp::Roll(_) => {}
            SegmentOp::Checkpoint(bytes) => self.checkpoint(id, bytes, Vec::new(), None),
            SegmentOp::Trim { checkpoint, gone } => self.queue_trim(id, checkpoint, gone, None),
            SegmentOp::Compact(plan) => return self.compact(id, plan, None),
            SegmentOp::Index {
                generation,
                segment,
                aborted,
            } => {
                let Some(log) = self.open.get(&id) else {
                    let pieces = None;
                    return Some(LogEvent::Indexed {
                        generation,
                        segment,
                        pieces,
                    });
                };
                let work = txn_index::Work {
                    generation,
                    segment,
                    aborted,
                    in_service: Arc::downgrade(&log.in_service),
                };
                self.opener.index(id, log.folder.clone(), work);
            }
            SegmentOp::Scrub(scrub) => return self.scrub(id, scrub),
            SegmentOp::Mark(committed) => {
                if let Some(log) = self.open.get(&id) {
                    self.checkpoints
                        .mark(&log.folder, committed, log.uses.begin());
                }
            }
            SegmentOp::Hurry => {
                self.opener.backlog.hurry(id);
                if let Some(log) = self.open.get_mut(&id) {
                    log.is_hurried = log.offloaded.is_some() || !log.queue.is_empty();
                }
                if self.lazy.contains(&id) {
                    self.dirty.insert(id);
                }
            }
            SegmentOp::Remove { folder, topic_id } => {
                self.failed(id);
                if !mutant::is(Mutant::LateCheckpoint) {
                    self.checkpoints.forget(&self.opener.path(&folder));
                }
                let checkpoints = self.checkpoints.clone();
                self.opener.remove(id, folder, topic_id, checkpoints);
            }
        }
        None
    }

    /// Records the directories that exist at the start, and prepares to open their logs.
    pub(crate) fn set_found(&mut self, found: BTreeSet<String>) {
        // A thread takes four descriptors, so they stay below a tenth of the segments' share.
        let limit = MAX_STARTUP_THREADS.min(self.files.capacity() / 40);
        let threads = limit.min(found.len() / LOGS_PER_STARTUP_THREAD);
        self.opener.startup_threads = Pool::start("open", threads);
        self.found = found;
    }

    /// All logs of this run are open: what else was found is of topics that are gone.
    pub(crate) fn set_strays_aside(&mut self) {
        self.opener.startup_threads = Pool::default();
        self.opener
            .set_strays_aside(std::mem::take(&mut self.found));
        task::spawn(self.opener.unreplayed.clone().drop_unneeded());
    }

    /// A folder is recovered, or refused.
    pub(crate) fn opened(
        &mut self,
        id: LogId,
        opened: Result<OpenedFolder, Fault>,
    ) -> Option<LogEvent> {
        self.opener.free_slot(id);
        let failed = self.cuts.remove(&id).is_some_and(|cut| cut.failed);
        match opened {
            // Removed meanwhile, or failed while it was being cut.
            _ if failed || !self.opener.is_wanted(id) => None,
            Ok(mut opened) => {
                self.opener.on_opened(id);
                // The copy has no spare capacity, and reuses the memory that the backlog frees in this thread's malloc arena.
                opened.recovered.segments = opened.recovered.segments.clone();
                self.open
                    .insert(id, &opened.folder, opened.recovered.segments.end());
                Some(LogEvent::Opened(opened.recovered))
            }
            Err(fault) => Some(LogEvent::Failed(fault)),
        }
    }

    /// Restarts the timeouts of the logs that are still being truncated or created, now that one of them is done.
    pub(crate) fn report_opening_progress(&mut self, id: LogId) {
        self.opener.progress.on_step(id);
    }

    /// What was appended is not in the log's file: it may be later, or the log is out of use.
    fn not_written(&mut self, id: LogId, error: &io::Error) -> LogEvent {
        match lack(error) {
            Some(lack) => self.unwritten(id, lack, error),
            None => self.fail(id, error),
        }
    }

    /// Takes the log out of use.
    fn fail(&mut self, id: LogId, error: &io::Error) -> LogEvent {
        tracing::error!(event = "log_operation_failed", %error, log = id.0, "file operation failed; replica is offline; see docs/operations.md#failed-log");
        self.failed(id);
        LogEvent::Failed(Fault::Io)
    }

    /// Returns the handle of a segment that was written to. Fails with `NotFound` if the log is out of use.
    fn file(&self, id: LogId, segment: SegmentId) -> io::Result<Arc<LazyFile>> {
        let log = self.open.get(&id).ok_or(io::ErrorKind::NotFound)?;
        Ok(self.files.get((id, segment), log))
    }

    /// Carries out a read of the core, and reports its result to the shard.
    pub(crate) fn read(
        &self,
        read: highwater_core::ReadId,
        plan: highwater_core::log::ReadPlan,
        check: Option<highwater_core::log::Scrub>,
    ) {
        let id = plan.log;
        let shell = self.shell.clone();
        let file = self.file(id, plan.segment);
        let (in_use, unpacking) = (self.hold(id), self.unpacking.clone());
        let max_bytes = plan.max_bytes;
        task::spawn(async move {
            let bytes = async {
                let file = file?;
                let file = file.open().await?;
                let range =
                    crate::ranges::walk(&mut Walk::new(plan.clone(), max_bytes), file).await?;
                let range = crate::ranges::intact_part(range, check, file).await?;
                // Whole batches: what the plan allows, or the first, however large.
                let bytes = file.read_at(range.start, range.len() as usize).await?;
                if !any_compressed(&bytes) {
                    return Ok(bytes);
                }
                // One at a time: a small batch may unpack to very much.
                let _turn = unpacking.acquire().await;
                io::Result::Ok(task::compute(|| uncompressed(bytes, UNPACKED)).await)
            };
            let event = match bytes.await {
                Ok(bytes) => Event::Read(read, bytes),
                // The segment was replaced before it could be opened.
                Err(error) if error.kind() == io::ErrorKind::NotFound => {
                    Event::Read(read, Bytes::new())
                }
                Err(error) if lack(&error).is_some() => {
                    drop(in_use);
                    clock::sleep(PATIENCE).await;
                    let _ = shell.send(Event::ReadAgain(read, plan));
                    return;
                }
                Err(error) => {
                    tracing::error!(event = "log_read_failed", %error, log = id.0, "failed to read a log; see docs/operations.md#failed-log");
                    Event::Log(id, LogEvent::Failed(Fault::Io))
                }
            };
            let _ = shell.send(event);
            drop(in_use);
        });
    }

    /// Returns what an upload needs of its log, or `None` if the log is out of use.
    pub(crate) fn upload_source(&self, id: LogId, pieces: Vec<IndexPiece>) -> Option<UploadSource> {
        let log = self.open.get(&id)?;
        let indexes = Indexes {
            log: id,
            folder: log.folder.clone(),
            pieces,
            shell: self.shell.clone(),
        };
        Some(UploadSource {
            directory: log.folder.clone(),
            indexes,
            in_service: Arc::downgrade(&log.in_service),
        })
    }

    /// Says how much room there is where the logs are: what only the machine knows.
    pub(crate) async fn tell_room(&self, described: &mut DescribeLogDirsResponse) {
        let Ok(room) = disk::room(&self.data).await else {
            return;
        };
        for directory in &mut described.results {
            directory.total_bytes = room.all as i64;
            directory.usable_bytes = room.free as i64;
        }
    }

    /// Told when the last checkpoint is written.
    pub(crate) fn checkpoints_idle(&self) -> std::sync::Arc<tokio::sync::Notify> {
        self.checkpoints.idle()
    }

    /// True if nothing is under way: no flush, no checkpoint, no mark.
    pub(crate) fn is_idle(&self) -> bool {
        self.flushes_in_flight == 0 && !self.is_closing_journal && self.checkpoints.is_idle()
    }
}

/// Replaces the file at `path` in one step: a crash leaves the old content or the new.
pub(crate) async fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let new = path.with_extension("new");
    let file = File::open(&new, Open::Create).await?;
    file.set_len(0).await?;
    file.write_at(0, &[IoSlice::new(bytes)]).await?;
    file.sync().await?;
    disk::rename(&new, path).await?;
    let folder = path
        .parent()
        .ok_or_else(|| io::Error::from(io::ErrorKind::InvalidInput))?;
    if mutant::is(Mutant::L06NoDirectorySync) {
        return Ok(());
    }
    disk::sync_dir(folder).await
}

#[cfg(test)]
mod compact_tests;
#[cfg(all(test, simulated))]
mod crash_tests;
#[cfg(test)]
mod folder_tests;
#[cfg(all(test, simulated))]
mod journal_tests;
#[cfg(all(test, simulated))]
mod lack_tests;
#[cfg(test)]
mod lend_tests;
#[cfg(all(test, simulated))]
mod offload_tests;
#[cfg(test)]
pub(crate) mod owner;
#[cfg(test)]
mod tests;
