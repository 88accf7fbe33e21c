//! Detects a log whose directory was replaced with an older copy, while the rest of the data directory was kept.
//!
//! Such a copy is consistent in itself. So the log's file in `highwater.held` repeats its commit point, outside the directory.

use std::io;
use std::path::{Path, PathBuf};

use highwater_core::Offset;
use highwater_core::wire::Uuid;

use super::checkpoint::{read_mark_file, write_mark};
use super::folders::{Owner, held, owner};
use super::history::History;
use super::log_files::LogFiles;
use super::unrecovered::Loss;
use crate::io::disk::Open;

/// Repeats a log's commit point, and records its history the first time. After a failure the earlier one is still true.
pub(super) async fn on_commit_point(log: &LogFiles, committed: Offset, history: &History) {
    if log.held.get().is_none()
        && let Some(path) = held_file(&log.directory).await
    {
        let _ = log.held.set(path);
        history.record(&log.directory).await;
    }
    if let Some(path) = log.held.get() {
        let _ = write_mark(path, Open::Write, committed).await;
    }
}

/// Lowers the repeated commit point, before a log is truncated below it. A failure can only cause a false report.
pub(super) async fn lower(directory: &Path, end: Offset) {
    if let Some(path) = held_file(directory).await
        && let Ok(Some(committed)) = read_mark_file(&path).await
        && committed > end
        && let Ok(file) = write_mark(&path, Open::Write, end).await
    {
        let _ = file.sync().await;
    }
}

/// Reports a log that has been committed beyond the end with which it opens. Fails if the marker could not be written.
pub(super) async fn check(data: &Path, name: &str, topic_id: Uuid, end: Offset) -> io::Result<()> {
    if let Ok(Some(committed)) = read_mark_file(&held(data, name, topic_id)).await
        && committed > end
    {
        report(data, name, end, committed).await?;
        lower(&data.join(name), end).await;
    }
    Ok(())
}

/// Reports a segment that begins at `next`, beyond the log's end. A backup may have been copied over the data directory, with its commit
/// points. A power loss just after a segment was rolled looks the same. Fails if the marker could not be written.
pub(super) async fn on_gap(directory: &Path, end: Offset, next: Offset) -> io::Result<()> {
    let (data, name) = split(directory).ok_or(io::ErrorKind::InvalidFilename)?;
    report(data, name, end, next).await
}

async fn report(data: &Path, folder: &str, end: Offset, former_end: Offset) -> io::Result<()> {
    tracing::error!(
        event = "log_directory_outdated",
        folder,
        end,
        former_end,
        "the partition's log ends before records that it has had, as on an old copy; see docs/operations.md#rolled-back-logs"
    );
    Loss::RolledBack.mark(data, folder).await
}

async fn held_file(directory: &Path) -> Option<PathBuf> {
    let (data, name) = split(directory)?;
    match owner(directory).await {
        Ok(Owner::Topic(topic_id)) => Some(held(data, name, topic_id)),
        _ => None,
    }
}

fn split(directory: &Path) -> Option<(&Path, &str)> {
    Some((directory.parent()?, directory.file_name()?.to_str()?))
}
