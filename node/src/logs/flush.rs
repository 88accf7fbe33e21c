//! Group commit: one round of fsyncs is in flight, and writes that arrive meanwhile join the next. There is no timer.
//!
//! Logs with small writes share one fsync of the [journal](super::journal). The others are fsynced directly.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use highwater_core::mutant::{self, Mutant};
use highwater_core::{FlushPolicy, Gen, Lack, LogEvent, LogId, Offset, SegmentId};
use tokio::sync::mpsc;

use super::journal::{self, IdFile, Journal};
use super::lack::lack;
use super::sync_state::SyncState;
use super::{InUse, Logs};
use crate::io::disk::{self, File};
use crate::io::{buggify_delay, clock, task};
use crate::shell::Event;

/// The number of logs that a round fsyncs in parallel.
const PARALLEL: usize = 8;

/// A round of fsyncs reports its progress at most this often. Most rounds end sooner, and report none.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(100);

/// Tells the core that fsyncs complete, so that it does not take several slow ones for one that hangs.
#[derive(Debug)]
pub(super) struct Progress {
    shell: mpsc::UnboundedSender<Event>,
    reported: Duration,
}

impl Progress {
    pub(super) fn new(shell: mpsc::UnboundedSender<Event>) -> Self {
        let reported = clock::mono();
        Self { shell, reported }
    }

    /// Must be called between any two fsyncs that a commit waits for.
    pub(super) fn on_step(&mut self, log: LogId) {
        if clock::mono() - self.reported >= PROGRESS_INTERVAL {
            self.reported = clock::mono();
            let _ = self.shell.send(Event::Log(log, LogEvent::FsyncProgress));
        }
    }
}

/// The writes of one log that a round makes durable.
#[derive(Debug)]
pub(super) struct Job {
    pub(super) log: LogId,
    pub(super) segments: Arc<SyncState>,
    pub(super) id_file: Arc<IdFile>,
    /// Held until the result is sent, so that it cannot arrive after a truncation.
    _in_use: InUse,
    files: BTreeMap<SegmentId, File>,
    directory: PathBuf,
    has_new_files: bool,
    /// The journal has a copy of all these writes.
    is_journaled: bool,
    /// The log could have used the journal, if it had its id file.
    needs_id_file: bool,
    upto: Offset,
    generation: Gen,
}

type Results = Vec<(LogId, io::Result<(Offset, Gen)>)>;

/// The end of an fsync.
#[derive(Debug)]
pub(crate) struct FlushDone(Outcome);

#[derive(Debug)]
enum Outcome {
    /// A part of a round was fsynced directly.
    Direct(Results),
    Journaled {
        results: Results,
        /// These must be fsynced directly.
        rejected: Vec<Job>,
        took: Duration,
    },
    /// The fsync of segments failed whose writes the journal had already committed.
    Failed(LogId, Arc<SyncState>, io::Error),
    JournalClosed,
}

impl FlushDone {
    pub(super) fn journaled(committed: &[Job], rejected: Vec<Job>, took: Duration) -> Self {
        let result = |job: &Job| (job.log, Ok((job.upto, job.generation)));
        Self(Outcome::Journaled {
            results: committed.iter().map(result).collect(),
            rejected,
            took,
        })
    }

    pub(super) fn failed(log: LogId, segments: Arc<SyncState>, error: io::Error) -> Self {
        Self(Outcome::Failed(log, segments, error))
    }

    pub(super) fn journal_closed() -> Self {
        Self(Outcome::JournalClosed)
    }
}

impl Logs {
    /// Replays the journal that an earlier run has left. Must be called before a log is opened.
    ///
    /// # Errors
    /// If the journal cannot be read.
    pub(crate) async fn replay_journal(&mut self) -> io::Result<()> {
        self.opener.unreplayed = journal::replay(&self.data).await?;
        Ok(())
    }

    /// Starts to use a journal of `bytes`, unless there is one or the flush policy needs none.
    pub(crate) fn start_journal(&mut self, bytes: u64) {
        if self.journal.is_none()
            && bytes > 0
            && let Some(threads) = self.journal_threads.clone()
        {
            let (open_files, shell) = (self.files.capacity(), self.shell.clone());
            self.journal = Some(Journal::start(
                &self.data, bytes, open_files, threads, shell,
            ));
        }
    }

    /// Schedules the fsync of a log that was written to: for the next round, or later if the policy leaves it to the operating system.
    pub(super) fn await_flush(&mut self, id: LogId, is_urgent: bool) {
        if self.policy == FlushPolicy::Sync || is_urgent {
            self.dirty.insert(id);
            return;
        }
        if self.lazy.is_empty() {
            let (shell, age) = (self.shell.clone(), self.lazy_for);
            task::spawn(async move {
                clock::sleep(age).await;
                let _ = shell.send(Event::FlushDue);
            });
        }
        self.lazy.insert(id);
    }

    /// Moves the logs that were left to the operating system into the next round.
    pub(crate) fn flush_due(&mut self) {
        self.dirty.append(&mut self.lazy);
    }

    /// Begins a round, unless one is in flight. A node that `is_stopping` fsyncs everything, whatever the policy, and empties the journal.
    pub(crate) fn flush(&mut self, is_stopping: bool) {
        if is_stopping {
            self.checkpoints.hurry();
            self.flush_due();
            if let Some(journal) = self.journal.take() {
                self.is_closing_journal = true;
                journal.close();
            }
        }
        if self.flushes_in_flight > 0 || self.dirty.is_empty() {
            return;
        }
        let max_logs = self.journal.as_ref().map_or(0, |journal| journal.max_logs);
        let (mut journaled, mut direct) = (Vec::with_capacity(self.dirty.len()), Vec::new());
        for id in std::mem::take(&mut self.dirty) {
            match self.job(id) {
                Some(job) if job.is_journaled && journaled.len() < max_logs => journaled.push(job),
                job => direct.extend(job),
            }
        }
        if let Some(journal) = &mut self.journal {
            self.flushes_in_flight += usize::from(!journaled.is_empty());
            journal.commit(journaled);
        }
        self.sync_directly(direct);
    }

    fn sync_directly(&mut self, mut jobs: Vec<Job>) {
        let share = jobs.len().div_ceil(PARALLEL).max(1);
        while !jobs.is_empty() {
            let part: Vec<Job> = jobs.drain(..share.min(jobs.len())).collect();
            self.flushes_in_flight += 1;
            let shell = self.shell.clone();
            let times = self.sync_times();
            self.io_threads.spawn(async move {
                let mut results = Vec::with_capacity(part.len());
                let mut progress = Progress::new(shell.clone());
                for job in &part {
                    let began = clock::mono();
                    let result = job.sync(&mut || progress.on_step(job.log)).await;
                    let result = result.map(|()| (job.upto, job.generation));
                    progress.on_step(job.log);
                    times.note(clock::mono() - began);
                    results.push((job.log, result));
                }
                buggify_delay("late-fsync-completion").await;
                let _ = shell.send(Event::FlushDone(FlushDone(Outcome::Direct(results))));
                drop(part);
            });
        }
    }

    fn job(&mut self, id: LogId) -> Option<Job> {
        let log = self.open.get_mut(&id)?;
        let (upto, generation) = log.written?;
        let files = std::mem::take(&mut log.unsynced);
        log.uses.segments.add(&files);
        let has_new_files = std::mem::take(&mut log.new_entries);
        let bytes = std::mem::take(&mut log.unsynced_bytes);
        let journaled_bytes = std::mem::take(&mut log.journaled_bytes);
        let could_journal = self.journal.is_some() && bytes <= journal::MAX_LOG_BYTES;
        Some(Job {
            log: id,
            segments: Arc::clone(&log.uses.segments),
            id_file: Arc::clone(&log.id_file),
            _in_use: log.uses.begin(),
            files,
            directory: log.folder.clone(),
            has_new_files,
            // A replay creates no file, so the name of a new segment needs an fsync of the directory.
            is_journaled: bytes > 0 && journaled_bytes == bytes && !has_new_files,
            needs_id_file: could_journal && !log.id_file.is_durable(),
            upto,
            generation,
        })
    }

    /// Handles the end of an fsync. Returns the events for the core.
    pub(crate) fn flush_done(&mut self, done: FlushDone) -> Vec<(LogId, LogEvent)> {
        let results = match done.0 {
            Outcome::Direct(results) => results,
            Outcome::Journaled {
                results,
                rejected,
                took,
            } => {
                if !results.is_empty() {
                    self.sync_times.note(took);
                }
                self.sync_directly(rejected);
                results
            }
            Outcome::Failed(id, segments, error) => {
                // A log that is being truncated finds the failure by itself.
                let open = self.open.get(&id);
                let is_open = open.is_some_and(|log| Arc::ptr_eq(&log.uses.segments, &segments));
                return Vec::from_iter(is_open.then(|| (id, self.fail(id, &error))));
            }
            Outcome::JournalClosed => {
                self.is_closing_journal = false;
                return Vec::new();
            }
        };
        self.flushes_in_flight -= 1;
        let event = |(id, result)| match result {
            Ok(synced) => {
                let (upto, generation) = self.covered(id, synced);
                Some((id, LogEvent::Flushed { upto, generation }))
            }
            // The log was removed, or has failed already, and the core knows that.
            Err(_) if !self.open.contains_key(&id) && !self.cuts.contains_key(&id) => None,
            // The directory could not be opened for its fsync. The bytes are in place, and reopening the log fsyncs both.
            Err(error) if lack(&error) == Some(Lack::Descriptors) => {
                Some((id, self.unwritten(id, Lack::Descriptors, &error)))
            }
            // The state on disk is unknown, and another fsync would prove nothing (fsyncgate). The log is offline until it is recovered.
            Err(error) => Some((id, self.fail(id, &error))),
        };
        results.into_iter().filter_map(event).collect()
    }

    /// Returns what an fsync has made durable: what was written when it began.
    fn covered(&self, id: LogId, synced: (Offset, Gen)) -> (Offset, Gen) {
        let log = self.open.get(&id);
        let by_now = log.filter(|_| mutant::is(Mutant::FlushCoversLaterWrites));
        by_now.and_then(|log| log.written).unwrap_or(synced)
    }
}

impl Job {
    /// Fsyncs the segments, then the directory that names them. Calls `progress` between the steps.
    async fn sync(&self, progress: &mut impl FnMut()) -> io::Result<()> {
        // Without the file the log only stays slower, so a failure is no error.
        let has_new_id = self.needs_id_file && self.id_file.create().await.is_ok();
        progress();
        self.segments.sync(progress).await?;
        if self.has_unlinked_file()? {
            return self.missing("a segment file was deleted from");
        }
        if has_new_id || self.has_new_files && !mutant::is(Mutant::L06NoDirectorySync) {
            match disk::sync_dir(&self.directory).await {
                Ok(()) if has_new_id => self.id_file.on_directory_synced(),
                Err(error) if !self.has_new_files && lack(&error).is_some() => {}
                synced => synced?,
            }
            return Ok(());
        }
        if disk::exists(&self.directory).await? {
            return Ok(());
        }
        // The files were moved to where no start finds them.
        self.missing("the log directory is missing:")
    }

    /// Returns true if a replay would find the files that this job's journal entries need.
    pub(super) async fn is_replayable(&self) -> bool {
        matches!(self.has_unlinked_file(), Ok(false))
            && matches!(disk::exists(&self.id_file.path).await, Ok(true))
    }

    /// An operator may have deleted a segment, whose records would then vanish with the process. Retention deletes only durable records.
    fn has_unlinked_file(&self) -> io::Result<bool> {
        for file in self.files.values() {
            if file.is_unlinked()? && !mutant::is(Mutant::SyncOfWhatIsGone) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn missing(&self, what: &str) -> io::Result<()> {
        let text = format!("{what} {}", self.directory.display());
        Err(io::Error::new(io::ErrorKind::NotFound, text))
    }
}
