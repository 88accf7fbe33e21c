//! Retires a journal file: writes and fsyncs every segment that it has entries for, so that it can be reused.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use highwater_core::mutant;
use highwater_core::probe;

use super::JournalId;
use super::file::JournalFile;
use super::presence::Presence;
use super::signals::Signals;
use super::sizing::{IDLE_TIME, Sizing, max_age};
use crate::io::{buggify_delay, clock};
use crate::runtime::Sender;
use crate::storage::commit::FlushDone;
use crate::storage::exhaustion::RETRY_BACKOFF;
use crate::storage::log_files::LogFiles;
use crate::storage::parallel::in_parallel;
use crate::storage::sync_state::Fsync;
use crate::storage::{Completion, lack};

/// The longest pause between two fsyncs of a retirement.
const MAX_PAUSE: Duration = Duration::from_millis(50);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// A retirement aims to end when the other file is this full.
const DONE_BY_PERCENT: u64 = 60;

/// The file that takes new entries, and the logs that rely on it.
#[derive(Debug)]
pub(super) struct Active {
    pub(super) file: JournalFile,
    pub(super) logs: BTreeMap<JournalId, Arc<LogFiles>>,
    pub(super) presence: Presence,
    pub(super) sizing: Sizing,
    pub(super) entries: u64,
    pub(super) first_entry_at: Duration,
    pub(super) last_entry_at: Duration,
    /// A write or an fsync of the file has failed.
    pub(super) is_broken: bool,
}

#[derive(Debug)]
pub(super) enum Retired {
    Reusable(JournalFile),
    Removed,
    /// A segment could not be made durable, so the file has the only copy of acknowledged records. The next start replays it.
    Kept,
}

impl Active {
    pub(super) fn new(file: JournalFile, sizing: Sizing) -> Self {
        Self {
            file,
            logs: BTreeMap::new(),
            presence: Presence::new(),
            sizing,
            entries: 0,
            first_entry_at: clock::mono(),
            last_entry_at: clock::mono(),
            is_broken: false,
        }
    }

    /// Returns the time at which the file is retired even if it is not full.
    pub(super) fn due_at(&self) -> Duration {
        (self.first_entry_at + max_age(self.logs.len())).min(self.last_entry_at + IDLE_TIME)
    }

    /// Retires the file. Its fsyncs keep pace with the filling of the other file, whose commits would queue behind a burst of them. Once
    /// the file is urgently needed, the rest run in parallel.
    pub(super) async fn retire(
        mut self,
        signals: &Arc<Signals>,
        completions: &Sender<Completion>,
    ) -> Retired {
        let is_old = self.due_at() <= clock::mono();
        // The other file needs the watches.
        drop(self.presence);
        buggify_delay("late-journal-retirement").await;
        mutant!(JournalReusedBeforeSegmentSync => self.logs.clear());
        let sync = |log, how| sync(log, how, Arc::clone(signals), completions.clone());
        let count = self.logs.len() as u64;
        // The other file cannot be retired meanwhile, so even an idle node must not take long.
        let pause = MAX_PAUSE.min(IDLE_TIME / 2 / count.max(1) as u32);
        let (mut logs, mut synced, began) = (self.logs.into_values(), Ok(()), clock::mono());
        while !signals.is_urgent()
            && let Some(log) = logs.next()
        {
            synced = synced.and(sync(log, Fsync::Blocking).await);
            let done = count - logs.len() as u64;
            let until = (began + pause * done as u32).min(clock::mono() + pause);
            let is_ahead = || done * DONE_BY_PERCENT > count * signals.fill_percent();
            while done < count && is_ahead() && !signals.is_closing() && clock::mono() < until {
                clock::sleep(POLL_INTERVAL).await;
            }
        }
        let rest = logs.map(|log| sync(log, Fsync::Pooled));
        let synced = synced.and(in_parallel(rest.collect()).await);
        let has_failed = synced.is_err();
        mutant!(JournalReusedAfterFailedSync => has_failed = false);
        if has_failed {
            probe!(JournalFileKept);
            return Retired::Kept;
        }
        // A busy node soon overwrites the file.
        let is_idle = is_old && !signals.is_urgent();
        let has_successor = signals.fill_percent() > 0;
        let needed = if is_idle && !has_successor {
            0
        } else {
            self.file.position()
        };
        if self.is_broken
            || self.file.rewind().await.is_err()
            || self
                .file
                .shrink(self.sizing.kept_len(needed))
                .await
                .is_err()
            || is_idle && self.file.erase(signals).await.is_err()
        {
            self.file.remove().await;
            return Retired::Removed;
        }
        probe!(JournalFileReused);
        Retired::Reusable(self.file)
    }
}

/// Makes a log's segments durable. Waits for disk space or a file descriptor, unless the node is stopping.
async fn sync(
    log: Arc<LogFiles>,
    how: Fsync,
    signals: Arc<Signals>,
    completions: Sender<Completion>,
) -> io::Result<()> {
    loop {
        let Err(error) = Box::pin(log.sync(how, || ())).await else {
            return Ok(());
        };
        if lack(&error).is_none() {
            let kind = error.kind();
            let _ = completions.send(Completion::FlushDone(FlushDone::failed(log, error)));
            return Err(kind.into());
        }
        if signals.is_closing() {
            return Err(error);
        }
        clock::sleep(RETRY_BACKOFF).await;
    }
}
