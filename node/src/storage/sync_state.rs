//! The fsyncs of one log's segments. A commit, the journal and a truncation may each ask for one.

use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use highwater_core::SegmentId;
use highwater_core::mutant;
use smallvec::SmallVec;
use tokio::sync::Semaphore;

use super::closed_range::ClosedRange;
use super::lack;
use super::parallel::{self, in_parallel};
use super::reservation::{Counter, Reservation};
use crate::io::disk::{File, Open};

/// The most bytes that the node leaves to one fsync of its own accord. Commits queue behind that fsync, so on a slow disk a large one
/// would look like a hang.
pub(super) const MAX_DEFERRED_BYTES: u64 = 2 << 20;

/// Where an fsync runs.
#[derive(Clone, Copy, Debug)]
pub(super) enum Fsync {
    /// On the blocking pool.
    Pooled,
    /// On the calling thread, whose other tasks wait. That saves two thread switches.
    Blocking,
}

/// Segments that were written to, each with its oldest descriptor. A newer one may miss an error from before it was opened.
#[derive(Debug, Default)]
pub(super) struct WrittenFiles(SmallVec<[(SegmentId, File); 1]>);

impl WrittenFiles {
    pub(super) fn add(&mut self, segment: SegmentId, file: &File) {
        if self.get(segment).is_none() {
            self.0.push((segment, file.clone()));
        }
    }

    pub(super) fn get(&self, segment: SegmentId) -> Option<&File> {
        // The last segment is the likeliest.
        let mut files = self.0.iter().rev();
        files.find_map(|(id, file)| (*id == segment).then_some(file))
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &(SegmentId, File)> {
        self.0.iter()
    }
}

/// Limits the logs that keep a descriptor open while only the journal makes their writes durable.
#[derive(Clone, Debug)]
pub(super) struct DescriptorBudget {
    used: Counter,
    max: u64,
    /// For the closed segments that are fsynced in the background. The deletion of a topic would reopen all of them at once.
    pub(super) reopens: Arc<Semaphore>,
}

impl DescriptorBudget {
    pub(super) fn new(max: usize) -> Self {
        Self {
            used: Counter::default(),
            max: max as u64,
            reopens: Arc::new(Semaphore::new(parallel::LIMIT)),
        }
    }

    /// Threads that call this at the same time may each exceed the limit by one.
    fn take(&self) -> Option<Reservation> {
        (self.used.get() < self.max).then(|| self.used.reserve(1))
    }
}

/// A descriptor for one fsync that runs beside others of the same segment. Linux reports a write-back error once for each open file, and
/// only to those that were open before another has seen it.
#[derive(Debug)]
pub(super) struct OwnDescriptor {
    file: File,
    _permit: Reservation,
}

impl OwnDescriptor {
    /// Opens a segment again, if the budget allows. This must precede the writes that the fsync is for.
    pub(super) async fn open(segment: &File, budget: &DescriptorBudget) -> Option<Self> {
        let _permit = budget.take()?;
        let file = File::open(segment.path(), Open::Write).await.ok()?;
        mutant!(SegmentFsyncsShareDescriptor => file = segment.clone());
        Some(Self { file, _permit })
    }
}

#[derive(Debug, Default)]
struct Unsynced {
    open: WrittenFiles,
    /// The log's share of the [`DescriptorBudget`].
    permit: Option<Reservation>,
    closed: Vec<ClosedRange>,
}

/// The segments of a log that need an fsync.
#[derive(Debug, Default)]
pub(super) struct SyncState {
    files: Mutex<Unsynced>,
    /// Held during an fsync. Linux reports a write-back error to only one of two concurrent fsyncs, and to no later one.
    has_failed: tokio::sync::Mutex<bool>,
}

impl SyncState {
    /// Adds a segment. Its write must have ended.
    pub(super) fn add(&self, segment: SegmentId, file: &File) {
        self.files().open.add(segment, file);
    }

    /// Adds a segment if the budget lets its descriptor stay open until the next fsync. Returns false otherwise.
    pub(super) fn try_add(
        &self,
        segment: SegmentId,
        file: &File,
        budget: &DescriptorBudget,
    ) -> bool {
        let mut files = self.files();
        files.permit = files.permit.take().or_else(|| budget.take());
        if files.permit.is_some() {
            files.open.add(segment, file);
        }
        files.permit.is_some()
    }

    /// Adds a write without its descriptor. The write must have ended.
    pub(super) fn add_closed(&self, segment: SegmentId, position: u64, bytes: &[u8]) {
        ClosedRange::add(&mut self.files().closed, segment, position, bytes);
    }

    /// Returns the descriptor that is kept open for a segment.
    pub(super) fn file(&self, segment: SegmentId) -> Option<File> {
        self.files().open.get(segment).cloned()
    }

    pub(super) fn has_closed(&self) -> bool {
        !self.files().closed.is_empty()
    }

    pub(super) fn is_empty(&self) -> bool {
        let files = self.files();
        files.open.0.is_empty() && files.closed.is_empty()
    }

    /// Makes all segments durable that were added before this call. `sync_closed` is [`ClosedRange::sync`] for this log. Calls `progress`
    /// between the steps.
    ///
    /// # Errors
    /// If an fsync fails, now or earlier. The state of the segments on disk is then unknown, and another fsync would prove nothing.
    /// Only after EMFILE may the call be repeated.
    pub(super) async fn sync<F: Future<Output = io::Result<()>>>(
        &self,
        how: Fsync,
        sync_closed: impl Fn(ClosedRange, Option<Fsync>) -> F,
        mut progress: impl FnMut(),
    ) -> io::Result<()> {
        let mut has_failed = self.has_failed.lock().await;
        // The wait for the lock may have lasted a whole fsync.
        progress();
        let is_poisoned = *has_failed;
        mutant!(FailedSyncForgotten => is_poisoned = false);
        if is_poisoned {
            return Err(io::Error::other("an earlier fsync of this log failed"));
        }
        let unsynced = std::mem::take(&mut *self.files());
        for files in unsynced.open.0.chunks(parallel::LIMIT) {
            // Blocking fsyncs of several segments would run one after the other.
            let how = if files.len() > 1 { Fsync::Pooled } else { how };
            let syncs = files.iter().map(|(_, file)| sync_file(file.clone(), how));
            let synced = in_parallel(syncs.collect()).await;
            *has_failed = synced.is_err();
            synced?;
            progress();
        }
        for (at, range) in unsynced.closed.iter().enumerate() {
            let needs_fsync = unsynced.open.get(range.segment).is_none();
            if let Err(error) = Box::pin(sync_closed(*range, needs_fsync.then_some(how))).await {
                *has_failed = lack(&error).is_none();
                let rest = unsynced.closed[at..].iter().copied();
                self.files().closed.splice(..0, rest);
                return Err(error);
            }
            progress();
        }
        Ok(())
    }

    /// Fsyncs one segment without waiting for the log's other fsyncs.
    ///
    /// # Errors
    /// If the fsync fails. Every later [`Self::sync`] then fails too.
    pub(super) async fn sync_beside(&self, own: &OwnDescriptor, how: Fsync) -> io::Result<()> {
        let synced = sync_file(own.file.clone(), how).await;
        if synced.is_err() {
            *self.has_failed.lock().await = true;
        }
        synced
    }

    fn files(&self) -> MutexGuard<'_, Unsynced> {
        self.files.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

pub(super) async fn sync_file(file: File, how: Fsync) -> io::Result<()> {
    let synced = match how {
        Fsync::Pooled => file.sync().await,
        Fsync::Blocking => file.sync_blocking().await,
    };
    mutant!(L09RetryFailedSync => if synced.is_err() {
        loop {
            let retried = match how {
                Fsync::Pooled => file.sync().await,
                Fsync::Blocking => file.sync_blocking().await,
            };
            if retried.is_ok() {
                return Ok(());
            }
        }
    });
    // Without its errno, an ENOSPC does not count as a shortage that passes.
    synced.map_err(|error| io::Error::new(error.kind(), error.to_string()))
}
