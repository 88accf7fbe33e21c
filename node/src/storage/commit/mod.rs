//! The commit pipeline, which makes written appends durable.
//!
//! It has two independent lanes. Logs with small writes share one fsync of the [journal](super::journal), and the others are fsynced
//! directly. A log can have [several commits](in_flight) in flight, in either lane. Writes that arrive while a lane is busy join the log's
//! next commit.

mod backlog;
mod direct;
mod fsync_time;
mod in_flight;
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
use backlog::Backlog;
use direct::{DirectLane, Finished};
pub(super) use fsync_time::FsyncTime;
pub(super) use in_flight::InFlight;
pub(super) use job::{Job, Uncommitted, Written};
use job::{Queue, Status};
pub(super) use pacer::INTERVAL;
use pacer::Pacer;
pub(super) use progress::Progress;
use progress::Watch;

/// With `flush=os`, a log is fsynced once it has this many new bytes.
const OS_FLUSH_BYTES: u64 = 64 << 20;

/// With `flush=os`, a log is fsynced at the latest after this time, because only fsynced records are deleted or compacted.
const OS_FLUSH_AGE: Duration = Duration::from_secs(30);

/// The most commits of one log in the direct lane. A producer has five requests in flight.
const MAX_DIRECT_COMMITS: usize = 6;

/// For each log, the end up to which it is durable.
type Results = Vec<(LogId, io::Result<(Offset, Gen)>)>;

/// The end of an fsync.
#[derive(Debug)]
pub(crate) struct FlushDone(Done);

#[derive(Debug)]
enum Done {
    Direct(Finished, Results),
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
    /// The logs of [`Queue::Journal`].
    for_journal: Vec<LogId>,
    /// The logs whose writes are left to the operating system for now.
    deferred: BTreeSet<LogId>,
    /// The journal takes no further commit yet.
    is_journal_busy: bool,
    journal_commits: usize,
    pacer: Pacer,
    pub(super) backlog: Backlog,
    direct: DirectLane,
    watch: Watch,
    times: Arc<Times>,
    completions: Sender<Completion>,
}

impl Commits {
    pub(super) fn new(policy: FlushPolicy, completions: Sender<Completion>) -> Self {
        let times = Arc::default();
        Self {
            policy,
            journal: match policy {
                FlushPolicy::Sync => JournalState::NotStarted(journal::Threads::start()),
                FlushPolicy::Os => JournalState::Off,
            },
            for_journal: Vec::new(),
            deferred: BTreeSet::new(),
            is_journal_busy: false,
            journal_commits: 0,
            pacer: Pacer::default(),
            backlog: Backlog::default(),
            direct: DirectLane::start(Arc::clone(&times), completions.clone()),
            watch: Watch::default(),
            times,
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

    /// Returns true if a log's next write is to open a descriptor, so that its fsync need not wait for an earlier one.
    pub(super) fn may_overlap(&self, log: &OpenLog) -> bool {
        let has_earlier = log.in_flight.direct() > 0 || log.uncommitted.bytes > 0;
        self.policy == FlushPolicy::Sync && has_earlier && self.direct.wants_overlap()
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
        let (id, uncommitted) = (log.files.log, &mut log.uncommitted);
        let is_journaled = self.journal().is_some() && uncommitted.can_use_journal(&log.files);
        let queue = match log.in_flight.direct() {
            _ if is_journaled => Queue::Journal,
            0 => Queue::Direct,
            ..MAX_DIRECT_COMMITS if uncommitted.descriptor.is_some() => Queue::Overlap,
            _ => {
                uncommitted.status = Status::Blocked;
                return;
            }
        };
        let status = Status::Waiting(queue);
        if std::mem::replace(&mut uncommitted.status, status) == status {
            return;
        }
        if is_journaled {
            self.for_journal.push(id);
        } else {
            // Other logs may need its share of the next frame.
            uncommitted.entry = None;
            self.direct.enqueue(id, queue);
        }
    }

    /// Starts the commits for which their lane is free.
    pub(super) fn dispatch(&mut self, logs: &mut LogTable) {
        if !self.is_journal_busy && !self.for_journal.is_empty() {
            self.dispatch_journal(logs);
        }
        if self.direct.dispatch(logs, &mut self.watch)
            && let Some(journal) = self.journal()
        {
            // The next commit of such a log can use the journal.
            journal.prepare();
        }
    }

    fn dispatch_journal(&mut self, logs: &mut LogTable) {
        let now = clock::mono();
        let mut jobs = Vec::with_capacity(self.for_journal.len());
        let job = |id| Job::take(logs.get_mut(id)?, Queue::Journal, now);
        jobs.extend(self.for_journal.drain(..).filter_map(job));
        let JournalState::Running(journal) = &self.journal else {
            return self.direct.add_rejected(jobs);
        };
        if !jobs.is_empty() {
            let progress = self.watch.begin(&self.completions, now);
            journal.commit(jobs, progress, self.pacer.on_commit(now));
            self.is_journal_busy = true;
            self.journal_commits += 1;
        }
    }

    /// Frees the lane of a commit that has ended, schedules the next commits of its logs, and returns the results that are due.
    pub(super) fn finish(&mut self, done: FlushDone, logs: &mut LogTable) -> Results {
        let mut results = match done.0 {
            Done::Direct(finished, results) => {
                self.direct.on_finished(&finished);
                self.backlog.on_commit(finished.mean_time);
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
                    self.backlog.on_commit(took);
                }
                self.pacer.on_commit_ended(clock::mono());
                self.is_journal_busy &= !is_ready;
                self.journal_commits -= 1;
                self.direct.add_rejected(rejected);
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
        results.retain_mut(|(id, result)| {
            let Ok(end) = result else {
                return true;
            };
            let durable = logs.get_mut(*id).and_then(|log| self.on_durable(log, *end));
            durable.map(|durable| *end = durable).is_some()
        });
        results
    }

    /// Handles a log's successful commit. Returns the end up to which the log is durable, if that has advanced.
    fn on_durable(&mut self, log: &mut OpenLog, end: (Offset, Gen)) -> Option<(Offset, Gen)> {
        let durable = log.in_flight.on_durable(end);
        mutant!(FlushCoversLaterWrites => durable = durable.and(log.uncommitted.end));
        if log.uncommitted.status != Status::Idle {
            self.schedule(log);
        }
        durable
    }
}

#[cfg(all(test, simulated))]
mod rig;
