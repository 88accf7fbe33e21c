//! Group commit: one flush is in flight; what arrives meanwhile rides the next. No timer.

use std::io;
use std::time::Duration;

use highwater_core::mutant::{self, Mutant};
use highwater_core::{FlushPolicy, Gen, Lack, LogEvent, LogId, Offset};

use super::beside::{self, beside};
use super::lack::lack;
use super::{InUse, Logs, OS_FLUSH_BYTES};
use crate::io::disk::{self, File};
use crate::io::{clock, task};
use crate::shell::Event;

/// Flushes of one round that run beside each other.
const PARALLEL: usize = 8;

/// A round of fsyncs reports its progress at most this often. Most rounds end sooner, and report none.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(100);

/// What one log has to sync.
#[derive(Debug)]
struct Job {
    log: LogId,
    /// Until the shell has been told: what it hears of the log after a cut must not be of before.
    _in_use: InUse,
    files: Vec<File>,
    folder: std::path::PathBuf,
    /// Files were created in the folder.
    new_entries: bool,
    upto: Offset,
    generation: Gen,
}

/// The outcome of a part of a round.
#[derive(Debug)]
pub(crate) struct FlushDone {
    results: Vec<(LogId, io::Result<(Offset, Gen)>)>,
}

impl Logs {
    /// So many bytes of a log are not synced. They are with the next round, unless the policy leaves them to the operating system for a while.
    pub(super) fn await_flush(&mut self, id: LogId, unsynced: u64) {
        if self.policy == FlushPolicy::Sync || unsynced >= OS_FLUSH_BYTES {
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

    /// What was left to the operating system has waited long enough.
    pub(crate) fn flush_due(&mut self) {
        self.dirty.append(&mut self.lazy);
    }

    /// Begins a round of syncs, unless one is in flight. `all` overrules a policy that leaves it to the
    /// operating system.
    pub(crate) fn flush(&mut self, all: bool) {
        if all {
            self.checkpoints.hurry();
            self.flush_due();
        }
        if self.flushes_in_flight > 0 || self.dirty.is_empty() {
            return;
        }
        let mut jobs = Vec::new();
        for id in std::mem::take(&mut self.dirty) {
            jobs.extend(self.job(id));
        }
        let share = jobs.len().div_ceil(PARALLEL).max(1);
        while !jobs.is_empty() {
            let part: Vec<Job> = jobs.drain(..share.min(jobs.len())).collect();
            self.flushes_in_flight += 1;
            let shell = self.shell.clone();
            let times = self.sync_times();
            task::spawn(async move {
                let mut results = Vec::with_capacity(part.len());
                let mut reported = clock::mono();
                for job in &part {
                    let mut progress = || {
                        if clock::mono() - reported >= PROGRESS_INTERVAL {
                            reported = clock::mono();
                            let _ = shell.send(Event::Log(job.log, LogEvent::FsyncProgress));
                        }
                    };
                    let began = clock::mono();
                    let result = sync(job, &mut progress).await;
                    let result = result.map(|()| (job.upto, job.generation));
                    progress();
                    times.note(clock::mono() - began);
                    results.push((job.log, result));
                }
                let _ = shell.send(Event::FlushDone(FlushDone { results }));
                drop(part);
            });
        }
    }

    fn job(&mut self, id: LogId) -> Option<Job> {
        let log = self.open.get_mut(&id)?;
        let (upto, generation) = log.written?;
        let unsynced = std::mem::take(&mut log.unsynced);
        let files = unsynced.into_values().collect();
        let new_entries = std::mem::take(&mut log.new_entries);
        log.unsynced_bytes = 0;
        Some(Job {
            log: id,
            _in_use: log.uses.begin(),
            files,
            folder: log.folder.clone(),
            new_entries,
            upto,
            generation,
        })
    }

    /// Takes in the outcome of a part of a round.
    pub(crate) fn flush_done(&mut self, done: FlushDone) -> Vec<(LogId, LogEvent)> {
        self.flushes_in_flight -= 1;
        let event = |(id, result)| match result {
            Ok(synced) => {
                let (upto, generation) = self.covered(id, synced);
                Some((id, LogEvent::Flushed { upto, generation }))
            }
            // It was removed, and its files with it, or it has failed already: the core knows.
            Err(_) if !self.open.contains_key(&id) && !self.cuts.contains_key(&id) => None,
            // Its folder could not be opened to be synced: the bytes are where they belong, and opening the log syncs both.
            Err(error) if lack(&error) == Some(Lack::Descriptors) => {
                Some((id, self.unwritten(id, Lack::Descriptors, &error)))
            }
            // What the failed sync left on disk is unknown, and another over the same pages would prove
            // nothing (fsyncgate): the log is out of use until it is recovered.
            Err(error) => Some((id, self.fail(id, &error))),
        };
        done.results.into_iter().filter_map(event).collect()
    }

    /// What a sync has made durable: what was written when it began.
    fn covered(&self, id: LogId, synced: (Offset, Gen)) -> (Offset, Gen) {
        let log = self.open.get(&id);
        let by_now = log.filter(|_| mutant::is(Mutant::FlushCoversLaterWrites));
        by_now.and_then(|log| log.written).unwrap_or(synced)
    }
}

/// Fsyncs the files in parallel, then the directory that names them. Calls `progress` between the steps.
async fn sync(job: &Job, progress: &mut impl FnMut()) -> io::Result<()> {
    for files in job.files.chunks(beside::PARALLEL) {
        beside(files.iter().cloned().map(sync_file).collect()).await?;
        progress();
    }
    // Somebody may have deleted them, or cleared the folder away: what is synced then goes with the process. Retention deletes no file that is
    // yet to be synced.
    for file in &job.files {
        if file.is_unlinked()? && !mutant::is(Mutant::SyncOfWhatIsGone) {
            return gone(job, "a segment file was deleted from");
        }
    }
    if job.new_entries && !mutant::is(Mutant::L06NoDirectorySync) {
        return disk::sync_dir(&job.folder).await;
    }
    if disk::exists(&job.folder).await? {
        return Ok(());
    }
    // The files are in another place now, where no start finds them.
    gone(job, "the log directory is missing:")
}

fn gone(job: &Job, what: &str) -> io::Result<()> {
    let text = format!("{what} {}", job.folder.display());
    Err(io::Error::new(io::ErrorKind::NotFound, text))
}

async fn sync_file(file: File) -> io::Result<()> {
    let mut synced = file.sync().await;
    while synced.is_err() && mutant::is(Mutant::L09RetryFailedSync) {
        synced = file.sync().await;
    }
    synced
}
