//! The task that appends to the journal, and decides when its files are created, grown and retired.
//!
//! That work runs on another thread, one file at a time, and no commit waits for it. If no file can take a commit, the commit is handed
//! back, and each of its logs is fsynced directly.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use highwater_core::Time;
use highwater_core::mutant;
use highwater_core::probe;
use tokio::sync::mpsc;

use super::file::JournalFile;
use super::format::{Frame, NewEntry};
use super::overlap::{Commit, Overlap};
use super::retire::{Active, Retired};
use super::signals::Signals;
use super::sizing::{Sizing, are_few};
use super::{Threads, directory_name};
use crate::io::disk::{self, File};
use crate::io::{buggify, clock};
use crate::runtime::time::Alarm;
use crate::runtime::{Pool, Sender};
use crate::storage::Completion;
use crate::storage::commit::{FlushDone, INTERVAL, Job, Progress};
use crate::storage::free_space::spare;

/// How long the journal is not used after a failed write or fsync.
const RETRY_AFTER: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub(super) enum Command {
    Prepare,
    Commit {
        /// There is at least one.
        jobs: Vec<Job>,
        progress: Progress,
        may_pause: bool,
    },
    Close,
}

/// What has become of a commit's frame.
enum Appended {
    /// No file can take it now.
    Refused,
    Synced,
    /// It needs an fsync through this descriptor.
    Written(File),
}

/// The result of background work on a file.
#[derive(Debug)]
enum Maintained {
    /// It was created, grown or erased.
    Prepared(io::Result<JournalFile>),
    Retired(Retired),
}

#[derive(Debug)]
pub(super) struct Writer {
    data: PathBuf,
    sizing: Sizing,
    sequence: u64,
    active: Option<Active>,
    /// The commits whose fsyncs are in flight. Their frames are in the active file.
    overlap: Overlap,
    /// The empty files, the longest last.
    spare: Vec<JournalFile>,
    /// A log is ready to use the journal.
    is_needed: bool,
    /// The entries have nearly outgrown a new file, so both files are extended.
    needs_growth: bool,
    suspended_until: Duration,
    /// A file was kept. More files would exceed the journal's size, which bounds the time of a replay.
    is_disabled: bool,
    maintenance: Maintenance,
    completions: Sender<Completion>,
}

/// Runs the background work.
#[derive(Debug)]
struct Maintenance {
    thread: Pool,
    is_busy: bool,
    signals: Arc<Signals>,
    results: mpsc::UnboundedSender<Maintained>,
}

impl Maintenance {
    fn start<F>(&mut self, work: impl FnOnce(Arc<Signals>) -> F)
    where
        F: Future<Output = Maintained> + Send + 'static,
    {
        self.is_busy = true;
        let (work, results) = (work(Arc::clone(&self.signals)), self.results.clone());
        self.thread
            .spawn(async move { _ = results.send(work.await) });
    }
}

impl Writer {
    pub(super) fn start(
        data: &Path,
        sizing: Sizing,
        threads: Threads,
        completions: Sender<Completion>,
    ) -> mpsc::UnboundedSender<Command> {
        let (sender, commands) = mpsc::unbounded_channel();
        let (results, maintained) = mpsc::unbounded_channel();
        let writer = Self {
            data: data.to_path_buf(),
            sizing,
            sequence: 0,
            active: None,
            overlap: Overlap::default(),
            spare: Vec::new(),
            is_needed: false,
            needs_growth: false,
            suspended_until: Duration::ZERO,
            is_disabled: false,
            maintenance: Maintenance {
                thread: threads.maintenance,
                is_busy: false,
                signals: Arc::default(),
                results,
            },
            completions,
        };
        // The thread ends with its last handle.
        let thread = threads.commits.clone();
        threads.commits.spawn(async move {
            writer.run(commands, maintained).await;
            drop(thread);
        });
        sender
    }

    async fn run(
        mut self,
        mut commands: mpsc::UnboundedReceiver<Command>,
        mut maintained: mpsc::UnboundedReceiver<Maintained>,
    ) {
        let mut alarm = Alarm::default();
        loop {
            let active = self.active.as_ref().filter(|_| !self.maintenance.is_busy);
            let due = active
                .map(Active::due_at)
                .into_iter()
                .chain(self.overlap.slot_at());
            let due = due
                .min()
                .map(|at| Time::from_micros(at.as_micros() as u64 + 1));
            tokio::select! {
                biased;
                Some(result) = maintained.recv() => self.on_maintained(result),
                Some((commit, synced)) = self.overlap.next() => self.on_synced(commit, synced).await,
                () = alarm.by(due) => {}
                command = commands.recv() => match command {
                    Some(Command::Prepare) => self.is_needed = true,
                    Some(Command::Commit { jobs, progress, may_pause }) => self.commit(jobs, progress, may_pause).await,
                    Some(Command::Close) => return self.close(maintained).await,
                    None => return,
                },
            }
            self.maintain().await;
            if self.overlap.take_slot() {
                self.report(FlushDone::journal_ready());
            }
        }
    }

    async fn commit(&mut self, jobs: Vec<Job>, progress: Progress, may_pause: bool) {
        let began = clock::mono();
        let mut commit = Commit {
            jobs,
            progress,
            began,
        };
        let is_durable = match self.append(&mut commit.jobs, &mut commit.progress).await {
            Ok(Appended::Written(file)) => return self.overlap.begin(commit, file),
            Ok(Appended::Refused) => false,
            Ok(Appended::Synced) => self.confirm(Ok(())).await,
            Err(error) => self.confirm(Err(error)).await,
        };
        let is_fast = clock::mono() - began < INTERVAL / 2;
        let pauses = may_pause && (is_fast || buggify("pause-after-slow-commit"));
        self.finish(commit, is_durable, !pauses).await;
        if pauses {
            clock::sleep_blocking((began + INTERVAL).saturating_sub(clock::mono())).await;
            self.report(FlushDone::pause_ended());
        }
    }

    async fn on_synced(&mut self, commit: Commit, synced: io::Result<()>) {
        let is_durable = self.confirm(synced).await;
        let is_ready = self.overlap.take_slot();
        self.finish(commit, is_durable, is_ready).await;
    }

    /// Waits for the commits in flight.
    async fn drain(&mut self) {
        while let Some((commit, synced)) = self.overlap.next().await {
            self.on_synced(commit, synced).await;
        }
    }

    /// Takes the result of a frame's write and fsync. Returns true if a replay would find the frame.
    async fn confirm(&mut self, synced: io::Result<()>) -> bool {
        let Some(active) = &mut self.active else {
            return false;
        };
        let result = match synced {
            Ok(()) => active.file.check_presence().await,
            failed => failed,
        };
        if let Err(error) = result {
            active.is_broken = true;
            self.suspend(&error);
            mutant!(JournalErrorIgnored => return true);
            return false;
        }
        active.presence.refresh();
        mutant!(JournalCommitOutlivesFailure => return true);
        // A replay would stop at an earlier frame that has failed.
        !active.is_broken
    }

    /// Reports the end of a commit. If the journal `is_ready`, the next one may begin.
    async fn finish(&self, mut commit: Commit, is_durable: bool, is_ready: bool) {
        commit.progress.on_step(commit.jobs[0].files().log);
        let took = clock::mono() - commit.began;
        let (mut committed, mut rejected) = (Vec::with_capacity(commit.jobs.len()), Vec::new());
        for job in commit.jobs {
            if is_durable
                && let Some(active) = &self.active
                && active.presence.is_replayable(&job).await
            {
                committed.push(job);
            } else {
                probe!(JournalCommitRejected);
                rejected.push(job);
            }
        }
        drop(commit.progress);
        self.report(FlushDone::journaled(&committed, rejected, took, is_ready));
    }

    fn report(&self, done: FlushDone) {
        let _ = self.completions.send(Completion::FlushDone(done));
    }

    fn suspend(&mut self, error: &io::Error) {
        tracing::warn!(event = "write_journal_failed", %error, "cannot write the journal; fsyncing each partition instead, which is slower; will retry");
        self.suspended_until = clock::mono() + RETRY_AFTER;
    }

    fn is_usable(&self) -> bool {
        !self.is_disabled && self.suspended_until <= clock::mono()
    }

    /// Writes a commit's frame, and fsyncs it unless that is to overlap with others.
    async fn append(&mut self, jobs: &mut [Job], progress: &mut Progress) -> io::Result<Appended> {
        self.is_needed = true;
        if !self.is_usable() || buggify("journal-commit-refused") {
            return Ok(Appended::Refused);
        }
        let had_earlier = !self.overlap.is_empty();
        let frame = Frame::new(jobs.iter().map(entry).collect());
        if !self.select_file(frame.len() as u64).await {
            return Ok(Appended::Refused);
        }
        let descriptor = match &self.active {
            Some(active) if self.overlap.is_wanted() => active.file.reopen().await.ok(),
            _ => None,
        };
        if descriptor.is_none() {
            self.drain().await;
        }
        if had_earlier && self.overlap.is_empty() {
            progress.on_step(jobs[0].files().log);
        }
        let Some(active) = self.active.as_mut().filter(|active| !active.is_broken) else {
            return Ok(Appended::Refused);
        };
        for job in &*jobs {
            let log = active.logs.entry(job.files().id_file.id);
            log.or_insert_with(|| Arc::clone(job.files()));
            active.presence.watch(job).await;
        }
        active.entries += jobs.len() as u64;
        active.last_entry_at = clock::mono();
        self.sequence += 1;
        active.file.append(&frame, self.sequence).await?;
        // No budget counts the entries any more.
        jobs.iter_mut().for_each(|job| job.entry = None);
        if let Some(file) = descriptor {
            return Ok(Appended::Written(file));
        }
        self.overlap.sync_alone(active.file.file()).await?;
        Ok(Appended::Synced)
    }

    /// Makes a file active that can take a frame of `len` bytes. Returns false if there is none.
    async fn select_file(&mut self, len: u64) -> bool {
        if let Some(active) = &self.active {
            let end = active.file.position() + len;
            self.needs_growth |= end > active.file.len() / 4 * 3;
            let logs = active.logs.len();
            let percent = active.sizing.fill_percent(end, active.entries, logs);
            self.maintenance.signals.set_fill(percent);
            let is_full = active.is_broken || percent > 100;
            // An append that extends the file is slower than one that overwrites the zeros of a longer file.
            let is_outgrown = are_few(logs)
                && end > active.file.len()
                && self.spare.last().is_some_and(|it| it.len() > end);
            if self.maintenance.is_busy {
                return !is_full;
            }
            if !is_full && !is_outgrown {
                return true;
            }
            self.retire().await;
        }
        let Some(file) = self.spare.pop() else {
            return false;
        };
        let mut sizing = self.sizing;
        if sizing.min < sizing.max {
            sizing = sizing.within(disk::room(&self.data).await.map_or(0, spare));
        }
        self.active = Some(Active::new(file, sizing));
        true
    }

    /// Starts the background work that is due, unless some is running.
    async fn maintain(&mut self) {
        if self.maintenance.is_busy {
            return;
        }
        let is_due = |it: &Active| it.is_broken || it.due_at() <= clock::mono();
        if self.active.as_ref().is_some_and(is_due) {
            return self.retire().await;
        }
        if !self.is_needed || !self.is_usable() {
            return;
        }
        let (data, min) = (&self.data, self.sizing.min);
        let may_grow = self.needs_growth && !self.maintenance.signals.is_urgent();
        let next_len = |it: &Active| it.sizing.next_len(it.file.position(), it.logs.len());
        let len = self
            .active
            .as_ref()
            .filter(|_| may_grow)
            .map_or(0, next_len);
        if self.spare.is_empty() {
            let data = data.clone();
            self.maintenance.start(|signals| async move {
                Maintained::Prepared(JournalFile::create(&data, min, &signals).await)
            });
        } else if let Some(mut file) = self.spare.pop_if(|file| file.len() < len) {
            self.maintenance.start(|signals| async move {
                let grown = file.grow(len, &signals).await;
                prepared(file, grown).await
            });
        } else if let [first, second] = &self.spare[..]
            && let Some(at) = [first, second]
                .iter()
                .position(|file| !file.is_erased() || file.is_longer_than(min))
        {
            // The node is idle, so no entry will overwrite the records in a file that was retired full.
            let mut file = self.spare.remove(at);
            self.maintenance.start(|signals| async move {
                let erased = async {
                    file.shrink(min).await?;
                    file.erase(&signals).await
                }
                .await;
                prepared(file, erased).await
            });
        }
    }

    /// Begins to retire the active file. No other background work may be running.
    async fn retire(&mut self) {
        self.drain().await;
        if let Some(active) = self.active.take() {
            self.maintenance.signals.set_fill(0);
            let completions = self.completions.clone();
            self.maintenance.start(|signals| async move {
                Maintained::Retired(active.retire(&signals, &completions).await)
            });
        }
    }

    fn on_maintained(&mut self, result: Maintained) {
        self.maintenance.is_busy = false;
        match result {
            Maintained::Prepared(Ok(file)) | Maintained::Retired(Retired::Reusable(file)) => {
                self.spare.push(file);
                self.spare.sort_by_key(JournalFile::len);
            }
            Maintained::Prepared(Err(error)) => self.suspend(&error),
            Maintained::Retired(Retired::Removed) => {}
            Maintained::Retired(Retired::Kept) if self.is_disabled => {}
            Maintained::Retired(Retired::Kept) => {
                tracing::warn!(
                    event = "write_journal_disabled",
                    "the journal has records whose segment could not be fsynced; fsyncing each partition until the node restarts, which is slower"
                );
                self.is_disabled = true;
            }
        }
    }

    async fn close(mut self, mut maintained: mpsc::UnboundedReceiver<Maintained>) {
        self.drain().await;
        let signals = Arc::clone(&self.maintenance.signals);
        signals.close();
        if self.maintenance.is_busy
            && let Some(result) = maintained.recv().await
        {
            self.on_maintained(result);
        }
        if let Some(active) = self.active.take() {
            let retired = active.retire(&signals, &self.completions).await;
            self.on_maintained(Maintained::Retired(retired));
        }
        for file in std::mem::take(&mut self.spare) {
            file.remove().await;
        }
        self.report(FlushDone::journal_closed());
    }
}

/// Returns a file that was worked on, or removes it if that has failed.
async fn prepared(file: JournalFile, result: io::Result<()>) -> Maintained {
    if let Err(error) = result {
        file.remove().await;
        return Maintained::Prepared(Err(error));
    }
    Maintained::Prepared(Ok(file))
}

fn entry(job: &Job) -> NewEntry<'_> {
    let pending = job
        .entry
        .as_ref()
        .expect("a job in the journal's lane has an entry");
    NewEntry {
        id: job.files().id_file.id,
        directory: directory_name(job.files()),
        segment: pending.segment,
        position: pending.position,
        parts: &pending.parts,
    }
}
