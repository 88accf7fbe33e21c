//! The task that writes the journal, and retires its files.
//!
//! A file is retired by fsyncing every segment that it has entries for. Meanwhile a second file takes new entries. If neither can, the
//! commit is handed back, and each of its logs is fsynced directly.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use highwater_core::mutant::{self, Mutant};
use highwater_core::{LogId, Time};
use tokio::sync::mpsc;

use super::JournalId;
use super::file::JournalFile;
use super::format::Frame;
use crate::instant::{Alarm, mono};
use crate::io::{buggify, buggify_delay, clock, task};
use crate::logs::beside::beside;
use crate::logs::flush::{FlushDone, Job, Progress};
use crate::logs::sync_state::SyncState;
use crate::logs::works::Works;
use crate::shell::Event;

/// A file is retired this long after its first entry, so that an idle node has nothing to replay and holds no descriptors.
const MAX_AGE: Duration = Duration::from_secs(30);

/// How long the journal is not used after a failed write or fsync.
const RETRY_AFTER: Duration = Duration::from_secs(30);

/// Where the journal's work runs.
#[derive(Clone, Debug)]
pub(in crate::logs) struct Threads {
    /// Has no other work, because a commit blocks it.
    pub(in crate::logs) commits: Works,
    pub(in crate::logs) retirements: Works,
}

#[derive(Debug)]
pub(super) enum Command {
    /// There is at least one job.
    Commit(Frame, Vec<Job>),
    Close,
}

/// The file that takes new entries, and the logs that rely on it.
#[derive(Debug)]
struct Active {
    file: JournalFile,
    logs: BTreeMap<JournalId, (LogId, Arc<SyncState>)>,
    retire_at: Time,
    /// A write or an fsync of the file has failed.
    is_broken: bool,
}

/// The result of retiring a file.
#[derive(Debug)]
enum Retired {
    Reusable(JournalFile),
    Removed,
    /// The fsync of a segment failed, so the file has the only durable copy of acknowledged records. The next start replays it.
    Kept,
}

#[derive(Debug)]
pub(super) struct Writer {
    data: PathBuf,
    file_bytes: u64,
    max_logs: usize,
    retirements: Works,
    shell: mpsc::UnboundedSender<Event>,
    sequence: u64,
    active: Option<Active>,
    spare: Option<JournalFile>,
    is_retiring: bool,
    /// The file that is retiring will be needed soon.
    is_urgent: Arc<AtomicBool>,
    retired: mpsc::UnboundedSender<Retired>,
    paused_until: Option<Time>,
    /// A file was kept. More files would exceed the journal's size, which bounds the time of a replay.
    is_disabled: bool,
}

impl Writer {
    pub(super) fn start(
        data: &Path,
        file_bytes: u64,
        max_logs: usize,
        threads: Threads,
        shell: mpsc::UnboundedSender<Event>,
    ) -> mpsc::UnboundedSender<Command> {
        let (sender, commands) = mpsc::unbounded_channel();
        let (retired, results) = mpsc::unbounded_channel();
        let writer = Self {
            data: data.to_path_buf(),
            file_bytes,
            max_logs,
            retirements: threads.retirements,
            shell,
            sequence: 0,
            active: None,
            spare: None,
            is_retiring: false,
            is_urgent: Arc::default(),
            retired,
            paused_until: None,
            is_disabled: false,
        };
        threads.commits.spawn(writer.run(commands, results));
        sender
    }

    async fn run(
        mut self,
        mut commands: mpsc::UnboundedReceiver<Command>,
        mut results: mpsc::UnboundedReceiver<Retired>,
    ) {
        let mut alarm = Alarm::default();
        loop {
            let active = self.active.as_ref().filter(|_| !self.is_retiring);
            tokio::select! {
                biased;
                Some(retired) = results.recv() => self.on_retired(retired),
                () = alarm.by(active.map(|active| active.retire_at)) => self.retire_if_due(),
                command = commands.recv() => match command {
                    Some(Command::Commit(frame, jobs)) => self.commit(frame, jobs).await,
                    Some(Command::Close) => return self.close(results).await,
                    None => return,
                },
            }
        }
    }

    async fn commit(&mut self, frame: Frame, jobs: Vec<Job>) {
        let began = clock::mono();
        let mut progress = Progress::new(self.shell.clone());
        let mut progress = || progress.on_step(jobs[0].log);
        let is_durable = match self.append(frame, &jobs, &mut progress).await {
            Ok(is_durable) => is_durable,
            Err(error) => {
                tracing::warn!(event = "write_journal_failed", %error, "cannot write the journal; fsyncing each partition instead, which is slower; will retry");
                self.paused_until = Some(mono().after(RETRY_AFTER));
                if let Some(active) = &mut self.active {
                    (active.is_broken, active.retire_at) = (true, mono());
                }
                mutant::is(Mutant::JournalErrorIgnored)
            }
        };
        progress();
        let took = clock::mono() - began;
        let (mut committed, mut rejected) = (Vec::new(), Vec::new());
        for job in jobs {
            if is_durable && job.is_replayable().await {
                committed.push(job);
            } else {
                rejected.push(job);
            }
        }
        let done = FlushDone::journaled(&committed, rejected, took);
        let _ = self.shell.send(Event::FlushDone(done));
    }

    /// Makes the frame durable. Returns false if no file can take it now.
    async fn append(
        &mut self,
        frame: Frame,
        jobs: &[Job],
        progress: &mut impl FnMut(),
    ) -> io::Result<bool> {
        if self.is_disabled
            || self.paused_until.is_some_and(|until| !is_past(until))
            || buggify("journal-commit-refused")
        {
            return Ok(false);
        }
        if let Some(active) = &self.active {
            let is_new = |job: &&Job| !active.logs.contains_key(&job.id_file.id);
            let logs = active.logs.len() + jobs.iter().filter(is_new).count();
            let is_filling = logs > self.max_logs / 2
                || !active
                    .file
                    .fits((self.file_bytes / 4 * 3) as usize + frame.len());
            self.is_urgent
                .store(self.is_retiring && is_filling, Ordering::Relaxed);
            if active.is_broken || logs > self.max_logs || !active.file.fits(frame.len()) {
                if self.is_retiring {
                    return Ok(false);
                }
                self.retire();
            }
        }
        let active = match &mut self.active {
            Some(active) => active,
            none => none.insert(Active {
                file: match self.spare.take() {
                    Some(file) => file,
                    None => JournalFile::create(&self.data, self.file_bytes, progress).await?,
                },
                logs: BTreeMap::new(),
                retire_at: mono().after(MAX_AGE),
                is_broken: false,
            }),
        };
        for job in jobs {
            let log = active.logs.entry(job.id_file.id);
            log.or_insert_with(|| (job.log, Arc::clone(&job.segments)));
        }
        self.sequence += 1;
        active.file.append(&frame.finish(self.sequence)).await?;
        Ok(true)
    }

    fn retire_if_due(&mut self) {
        let active = self.active.as_ref();
        if active.is_some_and(|active| is_past(active.retire_at)) {
            self.retire();
        }
    }

    /// Begins to retire the active file. No other may be retiring.
    fn retire(&mut self) {
        if let Some(active) = self.active.take() {
            self.is_retiring = true;
            let (shell, retired) = (self.shell.clone(), self.retired.clone());
            let is_urgent = Arc::clone(&self.is_urgent);
            self.retirements
                .spawn(async move { _ = retired.send(active.retire(shell, &is_urgent).await) });
        }
    }

    fn on_retired(&mut self, retired: Retired) {
        self.is_retiring = false;
        match retired {
            Retired::Reusable(file) => {
                // Both files are free once the node is idle.
                if let Some(surplus) = self.spare.replace(file) {
                    task::spawn(surplus.remove());
                }
            }
            Retired::Removed => {}
            Retired::Kept if self.is_disabled => {}
            Retired::Kept => {
                tracing::warn!(
                    event = "write_journal_disabled",
                    "the journal has records whose segment could not be fsynced; fsyncing each partition until the node restarts, which is slower"
                );
                self.is_disabled = true;
            }
        }
    }

    async fn close(mut self, mut results: mpsc::UnboundedReceiver<Retired>) {
        self.is_urgent.store(true, Ordering::Relaxed);
        let mut retired = Vec::from_iter(self.spare.take().map(Retired::Reusable));
        if self.is_retiring {
            retired.extend(results.recv().await);
        }
        if let Some(active) = self.active.take() {
            retired.push(active.retire(self.shell.clone(), &self.is_urgent).await);
        }
        for retired in retired {
            if let Retired::Reusable(file) = retired {
                file.remove().await;
            }
        }
        let _ = self
            .shell
            .send(Event::FlushDone(FlushDone::journal_closed()));
    }
}

impl Active {
    /// Fsyncs one log at a time until `is_urgent` is set, because commits to the other file would queue behind a burst of fsyncs.
    async fn retire(
        mut self,
        shell: mpsc::UnboundedSender<Event>,
        is_urgent: &AtomicBool,
    ) -> Retired {
        let sync = |(log, segments): (LogId, Arc<SyncState>)| {
            let shell = shell.clone();
            async move {
                segments.sync(|| ()).await.map_err(|error| {
                    let kind = error.kind();
                    let _ = shell.send(Event::FlushDone(FlushDone::failed(log, segments, error)));
                    kind.into()
                })
            }
        };
        buggify_delay("late-journal-retirement").await;
        if mutant::is(Mutant::JournalReusedBeforeSegmentSync) {
            self.logs.clear();
        }
        let (mut syncs, mut synced) = (self.logs.into_values().map(sync), Ok(()));
        while !is_urgent.load(Ordering::Relaxed)
            && let Some(sync) = syncs.next()
        {
            synced = synced.and(sync.await);
        }
        let synced = synced.and(beside(syncs.collect()).await);
        if synced.is_err() && !mutant::is(Mutant::JournalReusedAfterFailedSync) {
            return Retired::Kept;
        }
        // A busy node soon overwrites the file.
        let is_idle = is_past(self.retire_at) && !is_urgent.load(Ordering::Relaxed);
        if self.is_broken || self.file.rewind(is_idle).await.is_err() {
            self.file.remove().await;
            return Retired::Removed;
        }
        Retired::Reusable(self.file)
    }
}

fn is_past(time: Time) -> bool {
    time.as_micros() <= mono().as_micros()
}
