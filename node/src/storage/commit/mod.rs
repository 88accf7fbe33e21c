//! The commit pipeline, which makes written appends durable.
//!
//! It has two independent lanes. Logs with small writes share one fsync of the [journal](super::journal), and the others are fsynced
//! directly. A log has at most one commit in flight, so its commits end in order, and the journal never has bytes whose predecessors could
//! still be lost. Writes that arrive meanwhile join the log's next commit.

mod direct;
mod job;
mod pacer;
mod progress;

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use highwater_core::mutant;
use highwater_core::{FlushPolicy, Gen, LogId, Offset};

use super::Completion;
use super::journal::{self, Journal};
use super::log_files::LogFiles;
use super::table::{LogTable, OpenLog};
use crate::io::{clock, task};
use crate::runtime::Sender;
use crate::telemetry::counts::Times;
use direct::DirectLane;
pub(super) use job::{Job, Uncommitted, Written};
use job::{Lane, Status};
pub(super) use pacer::INTERVAL;
use pacer::Pacer;
pub(super) use progress::Progress;
use progress::Watch;

/// With `flush=os`, a log is fsynced once it has this many new bytes.
const OS_FLUSH_BYTES: u64 = 64 << 20;

/// With `flush=os`, a log is fsynced at the latest after this time, because only fsynced records are deleted or compacted.
const OS_FLUSH_AGE: Duration = Duration::from_secs(30);

/// For each log, the end up to which it is durable.
type Results = Vec<(LogId, io::Result<(Offset, Gen)>)>;

/// The end of an fsync.
#[derive(Debug)]
pub(crate) struct FlushDone(Done);

#[derive(Debug)]
enum Done {
    /// The thread that is free again, and its results.
    Direct(usize, Results),
    Journaled {
        results: Results,
        /// These must be fsynced directly.
        rejected: Vec<Job>,
        took: Duration,
        /// The journal's next commit may begin. Otherwise `JournalReady` or `PauseEnded` says when, or has said so.
        is_ready: bool,
    },
    /// The next commit may overlap with those in flight.
    JournalReady,
    PauseEnded,
    /// The write or fsync of a segment has failed in the background.
    Failed(Arc<LogFiles>, io::Error),
    JournalClosed,
}

impl FlushDone {
    pub(super) fn journaled(
        committed: &[Job],
        rejected: Vec<Job>,
        took: Duration,
        is_ready: bool,
    ) -> Self {
        let result = |job: &Job| (job.files().log, Ok(job.end));
        Self(Done::Journaled {
            results: committed.iter().map(result).collect(),
            rejected,
            took,
            is_ready,
        })
    }

    pub(super) fn journal_ready() -> Self {
        Self(Done::JournalReady)
    }

    pub(super) fn pause_ended() -> Self {
        Self(Done::PauseEnded)
    }

    pub(super) fn failed(files: Arc<LogFiles>, error: io::Error) -> Self {
        Self(Done::Failed(files, error))
    }

    pub(super) fn journal_closed() -> Self {
        Self(Done::JournalClosed)
    }
}

#[derive(Debug)]
enum JournalState {
    /// The flush policy needs no journal, or the journal was closed.
    Off,
    NotStarted(journal::Threads),
    Running(Journal),
    Closing,
}

#[derive(Debug)]
pub(super) struct Commits {
    policy: FlushPolicy,
    journal: JournalState,
    /// The logs that wait in each lane. An entry counts only while its log's [`Status`] agrees.
    for_journal: Vec<LogId>,
    for_fsync: Vec<LogId>,
    /// The logs whose writes are left to the operating system for now.
    deferred: BTreeSet<LogId>,
    /// The journal takes no further commit yet.
    is_journal_busy: bool,
    journal_commits: usize,
    pacer: Pacer,
    direct: DirectLane,
    watch: Watch,
    times: Arc<Times>,
    completions: Sender<Completion>,
}

impl Commits {
    pub(super) fn new(policy: FlushPolicy, completions: Sender<Completion>) -> Self {
        Self {
            policy,
            journal: match policy {
                FlushPolicy::Sync => JournalState::NotStarted(journal::Threads::start()),
                FlushPolicy::Os => JournalState::Off,
            },
            for_journal: Vec::new(),
            for_fsync: Vec::new(),
            deferred: BTreeSet::new(),
            is_journal_busy: false,
            journal_commits: 0,
            pacer: Pacer::default(),
            direct: DirectLane::start(),
            watch: Watch::default(),
            times: Arc::default(),
            completions,
        }
    }

    pub(super) fn start_journal(&mut self, data: &Path, bytes: u64) {
        if let (JournalState::NotStarted(threads), 1..) = (&self.journal, bytes) {
            let completions = self.completions.clone();
            let journal = Journal::start(data, bytes, threads.clone(), completions);
            self.journal = JournalState::Running(journal);
        }
    }

    fn journal(&self) -> Option<&Journal> {
        match &self.journal {
            JournalState::Running(journal) => Some(journal),
            _ => None,
        }
    }

    pub(super) fn times(&self) -> Arc<Times> {
        Arc::clone(&self.times)
    }

    pub(super) fn is_idle(&self) -> bool {
        let is_closing = matches!(self.journal, JournalState::Closing);
        self.direct.is_idle() && !self.is_journal_busy && self.journal_commits == 0 && !is_closing
    }

    /// Returns true if no commit in flight has stalled since this last returned true.
    pub(super) fn are_all_progressing(&self) -> bool {
        self.watch.are_all_progressing()
    }

    /// Returns true if there is a journal, and the log's uncommitted writes stay small enough for it with `bytes` more.
    pub(super) fn is_small(&self, log: &OpenLog, bytes: u64) -> bool {
        self.journal().is_some() && log.uncommitted.bytes + bytes <= journal::MAX_LOG_BYTES
    }

    /// Records a write, and schedules its commit: at once, or later if the policy leaves it to the operating system.
    pub(super) fn on_written(&mut self, log: &mut OpenLog, written: Written) {
        log.uncommitted.add(written, &log.files, self.journal());
        if log.uncommitted.can_use_journal(&log.files) {
            self.pacer.on_append(clock::mono());
        }
        let is_urgent = log.is_hurried || log.uncommitted.bytes >= OS_FLUSH_BYTES;
        if self.policy == FlushPolicy::Sync || is_urgent {
            return self.schedule(log);
        }
        if self.deferred.is_empty() {
            let completions = self.completions.clone();
            task::spawn(async move {
                clock::sleep(OS_FLUSH_AGE).await;
                let _ = completions.send(Completion::FlushDue);
            });
        }
        self.deferred.insert(log.files.log);
    }

    /// Schedules a log's commit now, if it was deferred.
    pub(super) fn hurry(&mut self, log: &mut OpenLog) {
        if self.deferred.contains(&log.files.log) {
            self.schedule(log);
        }
    }

    pub(super) fn schedule_deferred(&mut self, logs: &mut LogTable) {
        for id in std::mem::take(&mut self.deferred) {
            if let Some(log) = logs.get_mut(id) {
                self.schedule(log);
            }
        }
    }

    /// Schedules all commits, and closes the journal.
    pub(super) fn stop(&mut self, logs: &mut LogTable) {
        self.schedule_deferred(logs);
        if let JournalState::Running(journal) = &self.journal {
            journal.close();
            self.journal = JournalState::Closing;
        }
    }

    fn schedule(&mut self, log: &mut OpenLog) {
        let uncommitted = &mut log.uncommitted;
        let (lane, queue) = if uncommitted.can_use_journal(&log.files) {
            (Lane::Journal, &mut self.for_journal)
        } else {
            (Lane::Direct, &mut self.for_fsync)
        };
        uncommitted.status = match uncommitted.status {
            Status::InFlight { .. } => Status::InFlight { has_next: true },
            status => {
                if status != Status::Waiting(lane) {
                    queue.push(log.files.log);
                }
                Status::Waiting(lane)
            }
        };
    }

    /// Starts the commits for which their lane is free.
    pub(super) fn dispatch(&mut self, logs: &mut LogTable) {
        let has_journal = self.journal().is_some();
        let mut take = |queue: &mut Vec<LogId>, lane| -> Vec<Job> {
            let job = |id| Job::take(logs.get_mut(id)?, lane, has_journal);
            queue.drain(..).filter_map(job).collect()
        };
        let mut direct = take(&mut self.for_fsync, Lane::Direct);
        if !self.is_journal_busy {
            let mut jobs = take(&mut self.for_journal, Lane::Journal);
            if !has_journal {
                direct.append(&mut jobs);
            }
            if let (JournalState::Running(journal), Some(first)) = (&self.journal, jobs.first()) {
                let progress = self.watch.begin(&self.completions, first.scheduled_at);
                journal.commit(jobs, progress, self.pacer.on_commit(clock::mono()));
                self.is_journal_busy = true;
                self.journal_commits += 1;
            }
        }
        if let Some(journal) = self.journal()
            && direct.iter().any(|job| job.needs_id_file)
        {
            // The next commit of such a log can use the journal.
            journal.prepare();
        }
        self.direct.extend(direct);
        self.direct
            .dispatch(&mut self.watch, &self.times, &self.completions);
    }

    /// Frees the lane of a commit that has ended, schedules the next commits of its logs, and returns its results.
    pub(super) fn finish(&mut self, done: FlushDone, logs: &mut LogTable) -> Results {
        let mut results = match done.0 {
            Done::Direct(thread, results) => {
                self.direct.on_finished(thread);
                results
            }
            Done::Journaled {
                results,
                rejected,
                took,
                is_ready,
            } => {
                if !results.is_empty() {
                    self.times.note(took);
                }
                self.pacer.on_commit_ended(clock::mono());
                self.is_journal_busy &= !is_ready;
                self.journal_commits -= 1;
                self.direct.extend(rejected);
                results
            }
            Done::JournalReady => {
                self.is_journal_busy = false;
                return Vec::new();
            }
            Done::PauseEnded => {
                self.pacer.on_pause_ended(clock::mono());
                self.is_journal_busy = false;
                return Vec::new();
            }
            Done::Failed(files, error) => {
                // A log that is being truncated finds the failure by itself.
                let log = logs.get(files.log);
                let is_open = log.is_some_and(|log| Arc::ptr_eq(&log.files, &files));
                return Vec::from_iter(is_open.then_some((files.log, Err(error))));
            }
            Done::JournalClosed => {
                self.journal = JournalState::Off;
                return Vec::new();
            }
        };
        for (id, result) in &mut results {
            // After a failure the log gets no further commit, which would cover the failed one. It is closed or truncated.
            let (Some(log), Ok(end)) = (logs.get_mut(*id), result) else {
                continue;
            };
            mutant!(FlushCoversLaterWrites => *end = log.uncommitted.end.unwrap_or(*end));
            if std::mem::take(&mut log.uncommitted.status) == (Status::InFlight { has_next: true })
            {
                self.schedule(log);
            }
        }
        results
    }
}

#[cfg(all(test, simulated))]
mod rig;
