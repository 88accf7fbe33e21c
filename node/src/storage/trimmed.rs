//! Keeps the segments of a log that was put back, before another history's log start deletes them.
//!
//! The log's later records stay in use, so its directory cannot be quarantined. Hard links need no space for a copy.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;

use highwater_core::finding::Cause;
use highwater_core::wire::Uuid;
use highwater_core::{LogId, Offset, SegmentId};

use super::Storage;
use super::findings::{loss, store_loss};
use super::log_files::LogFiles;
use super::rollback::split;
use crate::io::{disk, entropy};

const DIRECTORY: &str = "highwater.trimmed";

impl Storage {
    pub(crate) fn keep_segments(&self, id: LogId, below: Offset) {
        if let Some(log) = self.logs.get(id) {
            log.files.keep_below.fetch_max(below, Ordering::Relaxed);
        }
    }

    pub(super) fn has_segments_to_keep(&self) -> bool {
        (self.logs.used()).any(|log| log.files.keep_below.load(Ordering::Relaxed) > 0)
    }
}

/// Links the requested segments, if any. A failure does not stop the trim, because a full disk may need it.
pub(super) async fn keep(files: &LogFiles) {
    let below = files.keep_below.load(Ordering::Relaxed);
    if below == 0 {
        return;
    }
    // The shard writes this report too, and handles a failure, but possibly after the trim has removed the evidence.
    if let Some((data, name)) = split(&files.directory) {
        _ = store_loss(data, &loss(name, Cause::BelowLogStart)).await;
    }
    match link(&files.directory, below).await {
        Ok(kept) => {
            tracing::warn!(event = "segments_kept", directory = %kept.display(), below, "kept the records below the log start; see docs/troubleshooting.md#unrecovered-replicas")
        }
        Err(error) => {
            tracing::error!(event = "segments_not_kept", %error, below, "failed to keep the records below the log start; see docs/troubleshooting.md#unrecovered-replicas")
        }
    }
    // A later request stays for the next checkpoint.
    _ = (files.keep_below).compare_exchange(below, 0, Ordering::Relaxed, Ordering::Relaxed);
}

async fn link(log: &Path, below: Offset) -> io::Result<PathBuf> {
    let name = log.file_name().ok_or(io::ErrorKind::InvalidInput)?;
    let kept = log
        .with_file_name(DIRECTORY)
        .join(Uuid(entropy::bytes16()).to_string())
        .join(name);
    disk::create_dir_all(&kept).await?;
    for entry in disk::list(log).await? {
        if SegmentId::from_file_name(&entry.name).is_some_and(|id| id.base < below) {
            disk::hard_link(&log.join(&entry.name), &kept.join(&entry.name)).await?;
        }
    }
    // Up to the data directory.
    for directory in kept.ancestors().take(4) {
        disk::sync_dir(directory).await?;
    }
    Ok(kept)
}
