//! The fsyncs of one log's segments. A commit, the journal and a truncation may each ask for one.

use std::io;
use std::sync::{Mutex, MutexGuard, PoisonError};

use highwater_core::SegmentId;
use highwater_core::mutant;

use super::parallel::{self, in_parallel};
use crate::io::disk::File;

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
pub(super) struct WrittenFiles(Vec<(SegmentId, File)>);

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

/// The segments of a log that need an fsync.
#[derive(Debug, Default)]
pub(super) struct SyncState {
    files: Mutex<WrittenFiles>,
    /// Held during an fsync. Linux reports a write-back error to only one of two concurrent fsyncs, and to no later one.
    has_failed: tokio::sync::Mutex<bool>,
}

impl SyncState {
    /// Adds a segment. Its write must have ended.
    pub(super) fn add(&self, segment: SegmentId, file: &File) {
        self.files().add(segment, file);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.files().0.is_empty()
    }

    /// Makes all segments durable that were added before this call. Calls `progress` between the steps.
    ///
    /// # Errors
    /// If an fsync fails, now or earlier. The state of the segments on disk is then unknown, and another fsync would prove nothing.
    pub(super) async fn sync(&self, how: Fsync, mut progress: impl FnMut()) -> io::Result<()> {
        let mut has_failed = self.has_failed.lock().await;
        // The wait for the lock may have lasted a whole fsync.
        progress();
        let is_poisoned = *has_failed;
        mutant!(FailedSyncForgotten => is_poisoned = false);
        if is_poisoned {
            return Err(io::Error::other("an earlier fsync of this log failed"));
        }
        let files = std::mem::take(&mut self.files().0);
        for files in files.chunks(parallel::LIMIT) {
            // Blocking fsyncs of several segments would run one after the other.
            let how = if files.len() > 1 { Fsync::Pooled } else { how };
            let syncs = files.iter().map(|(_, file)| sync_file(file.clone(), how));
            let synced = in_parallel(syncs.collect()).await;
            *has_failed = synced.is_err();
            // Without its errno, an ENOSPC does not count as a shortage that passes.
            synced.map_err(|error| io::Error::new(error.kind(), error.to_string()))?;
            progress();
        }
        Ok(())
    }

    fn files(&self) -> MutexGuard<'_, WrittenFiles> {
        self.files.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn sync_file(file: File, how: Fsync) -> io::Result<()> {
    loop {
        let synced = match how {
            Fsync::Pooled => file.sync().await,
            Fsync::Blocking => file.sync_blocking().await,
        };
        let is_final = true;
        mutant!(L09RetryFailedSync => is_final = synced.is_ok());
        if is_final {
            return synced;
        }
    }
}
