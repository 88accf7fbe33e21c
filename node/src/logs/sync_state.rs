//! The fsyncs of one log's segments. A group commit, the journal and a truncation may each ask for one.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use highwater_core::SegmentId;
use highwater_core::mutant::{self, Mutant};

use super::beside::{self, beside};
use crate::io::disk::File;
use crate::io::task;

/// The segments of a log that need an fsync.
#[derive(Debug, Default)]
pub(super) struct SyncState {
    files: Mutex<BTreeMap<SegmentId, File>>,
    /// Held during an fsync. Linux reports a write-back error to only one of two concurrent fsyncs, and to no later one.
    has_failed: tokio::sync::Mutex<bool>,
}

impl SyncState {
    /// Adds segments that were written to.
    pub(super) fn add(&self, written: &BTreeMap<SegmentId, File>) {
        let mut files = self.files();
        for (segment, file) in written {
            // The older descriptor stays, because a newer one may miss an error from before it was opened.
            files.entry(*segment).or_insert_with(|| file.clone());
        }
    }

    /// Makes all segments durable that were added before this call. Calls `progress` between the steps.
    ///
    /// # Errors
    /// If an fsync fails, now or earlier. The state of the segments on disk is then unknown.
    pub(super) async fn sync(&self, mut progress: impl FnMut()) -> io::Result<()> {
        let mut has_failed = self.has_failed.lock().await;
        // The wait for the lock may have lasted a whole fsync.
        progress();
        if *has_failed && !mutant::is(Mutant::FailedSyncForgotten) {
            return Err(io::Error::other("an earlier fsync of this log failed"));
        }
        let files = Vec::from_iter(std::mem::take(&mut *self.files()).into_values());
        for files in files.chunks(beside::PARALLEL) {
            let synced = beside(files.iter().cloned().map(sync_file).collect()).await;
            *has_failed = synced.is_err();
            synced?;
            progress();
        }
        Ok(())
    }

    /// Fsyncs and closes the segments in the background, because the space of a deleted file is freed only once it is closed.
    pub(super) fn release(self: &Arc<Self>) {
        if !self.files().is_empty() {
            let this = Arc::clone(self);
            // The next fsync of the log reports a failure.
            task::spawn(async move { _ = this.sync(|| ()).await });
        }
    }

    fn files(&self) -> MutexGuard<'_, BTreeMap<SegmentId, File>> {
        self.files.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn sync_file(file: File) -> io::Result<()> {
    let mut synced = file.sync().await;
    while synced.is_err() && mutant::is(Mutant::L09RetryFailedSync) {
        synced = file.sync().await;
    }
    synced
}
