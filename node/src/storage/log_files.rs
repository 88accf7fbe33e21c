//! The files of an open log, as the threads that work on them share them.

use std::io;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::sync::{Arc, PoisonError};
use std::time::Duration;

use highwater_core::LogId;
use highwater_core::mutant;
use tokio::sync::{Mutex, MutexGuard, OwnedRwLockReadGuard, RwLock};

use super::commit::FlushDone;
use super::journal::IdFile;
use super::rollback::CommitPoint;
use super::sync_state::{DescriptorBudget, Fsync, SyncState};
use super::tail::Tail;
use super::write_behind::Scheduled;
use super::{Completion, lack};
use crate::io::clock;
use crate::runtime::{Pool, Sender};

/// How long a truncation waits for a broker that is still reading the log.
const READER_GRACE: Duration = Duration::from_millis(500);

/// A truncated log gets a new one.
#[derive(Debug)]
pub(super) struct LogFiles {
    pub(super) log: LogId,
    pub(super) directory: PathBuf,
    /// Its file in `highwater.held`, once a commit point has been written.
    pub(super) held: std::sync::OnceLock<PathBuf>,
    /// Set while the commit point waits to be written. Every commit replaces it, without a look-up of the directory.
    commit_point: std::sync::Mutex<Option<CommitPoint>>,
    pub(super) id_file: IdFile,
    pub(super) tail: Arc<Tail>,
    pub(super) scheduled: Scheduled,
    pub(super) unsynced: SyncState,
    /// The next checkpoint first [keeps](super::trimmed) the segments that start below this offset.
    pub(super) keep_below: AtomicI64,
    is_closed: AtomicBool,
    users: Arc<RwLock<()>>,
    naming: Mutex<()>,
}

/// Delays the truncation of a log: for a commit, a checkpoint, or a read that may reach above the high watermark. Consumers need none,
/// because committed records are never truncated.
#[derive(Debug)]
pub(crate) struct InUse {
    _guard: OwnedRwLockReadGuard<()>,
    pub(super) files: Arc<LogFiles>,
}

impl LogFiles {
    pub(super) fn new(log: LogId, directory: PathBuf) -> Self {
        Self {
            log,
            id_file: IdFile::new(&directory),
            directory,
            held: std::sync::OnceLock::new(),
            commit_point: std::sync::Mutex::default(),
            tail: Arc::default(),
            scheduled: Scheduled::default(),
            unsynced: SyncState::default(),
            keep_below: AtomicI64::new(0),
            is_closed: AtomicBool::new(false),
            users: Arc::default(),
            naming: Mutex::default(),
        }
    }

    /// Replaces the commit point that waits to be written, and returns the former one.
    pub(super) fn replace_commit_point(&self, point: Option<CommitPoint>) -> Option<CommitPoint> {
        let mut waiting = self
            .commit_point
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        std::mem::replace(&mut waiting, point)
    }

    pub(super) fn set_closed(&self) {
        self.is_closed.store(true, Ordering::Release);
    }

    /// Returns true if the node itself may have removed or renamed the directory.
    pub(super) fn is_closed(&self) -> bool {
        self.is_closed.load(Ordering::Acquire)
    }

    /// Must be called only while the log is open.
    pub(super) fn hold(self: &Arc<Self>) -> InUse {
        let guard = Arc::clone(&self.users).try_read_owned();
        InUse {
            _guard: guard.expect("an open log is not being truncated"),
            files: Arc::clone(self),
        }
    }

    /// Waits until no [`InUse`] is left.
    pub(super) async fn wait_until_unused(&self) {
        let _ = self.users.write().await;
    }

    /// Returns the lock that a task must hold to give a file the name of a new segment.
    pub(super) async fn naming(&self) -> MutexGuard<'_, ()> {
        self.naming.lock().await
    }

    /// Writes the tail to its segment. A task that opens a segment by its path must call this first.
    ///
    /// # Errors
    /// If the write fails. The tail then keeps its bytes, so the call can be repeated.
    pub(super) async fn write_tail(&self) -> io::Result<()> {
        self.tail.write(&self.unsynced).await
    }

    /// Makes the tail and the `unsynced` segments durable. Calls `progress` between the steps.
    ///
    /// # Errors
    /// If the tail cannot be written, or an fsync fails, now or earlier.
    pub(super) async fn sync(&self, how: Fsync, progress: impl FnMut()) -> io::Result<()> {
        self.write_tail().await?;
        self.unsynced
            .sync(how, |range, how| range.sync(self, how), progress)
            .await
    }

    /// Fsyncs and closes the segments in the background. The space of a deleted file is freed only once it is closed.
    pub(super) fn release(
        self: &Arc<Self>,
        threads: &Pool,
        budget: &DescriptorBudget,
        completions: &Sender<Completion>,
    ) {
        if !self.unsynced.is_empty() || !self.tail.is_empty() {
            let (this, completions) = (Arc::clone(self), completions.clone());
            let reopens = Arc::clone(&budget.reopens);
            threads.spawn(async move {
                let _permit = reopens
                    .acquire_many(this.unsynced.has_closed().into())
                    .await;
                // The log's next fsync would fail too, but an idle log would look healthy until then.
                if let Err(error) = this.sync(Fsync::Pooled, || ()).await
                    && lack(&error).is_none()
                {
                    let _ = completions.send(Completion::FlushDone(FlushDone::failed(this, error)));
                }
            });
        }
    }
}

/// Resolves once the truncation of one of these logs has waited for a while. The reader is a broker that takes this one for its leader, and
/// could otherwise keep the log closed for as long as it likes.
pub(crate) async fn truncation_waits_for(in_use: &[InUse]) {
    // A waiting writer goes before new readers.
    let is_waiting = |one: &InUse| one.files.users.try_read().is_err();
    let is_unused = in_use.is_empty();
    mutant!(ReadersKeepTheLog => is_unused = true);
    if is_unused {
        return std::future::pending().await;
    }
    loop {
        clock::sleep(READER_GRACE).await;
        if in_use.iter().any(is_waiting) {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::process;

    #[test]
    fn a_truncation_does_not_wait_for_a_slow_reader() {
        process::run(async {
            let logs = [0, 1].map(|id| Arc::new(LogFiles::new(LogId(id), PathBuf::new())));
            let reads: Vec<InUse> = logs.iter().map(LogFiles::hold).collect();
            tokio::select! {
                biased;
                () = truncation_waits_for(&reads) => panic!("no truncation waits"),
                () = clock::sleep(READER_GRACE * 3) => {}
            }
            let read = async {
                truncation_waits_for(&reads).await;
                drop(reads);
            };
            tokio::select! {
                biased;
                _ = async { tokio::join!(logs[1].wait_until_unused(), read) } => {}
                () = clock::sleep(READER_GRACE * 3) => panic!("the reader keeps the log"),
            }
        });
    }
}
