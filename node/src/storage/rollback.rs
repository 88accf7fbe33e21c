//! Detects a log whose directory was replaced with an older copy, while the rest of the data directory was kept.
//!
//! Such a copy is consistent in itself. So the log's file in `highwater.held` repeats its commit point, outside the directory.

use std::io;
use std::path::{Path, PathBuf};

use bytes::Buf;
use highwater_core::finding::{Cause, Finding};
use highwater_core::recovery::Recovered;
use highwater_core::wire::Uuid;
use highwater_core::{Epoch, Offset};

use super::checkpoint::{read_checked, write_checked};
use super::findings::{loss, try_store_loss};
use super::folders::{Owner, held, owner};
use super::history::History;
use super::log_files::LogFiles;
use crate::io::disk::{File, Open};

/// The offset below which a log is committed and fsynced.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct CommitPoint {
    pub(super) offset: Offset,
    /// The leader epoch of the record before it, if that is known. A copy from before a restore can be the longer log.
    pub(super) epoch: Option<Epoch>,
}

impl CommitPoint {
    async fn write(self, path: &Path) -> io::Result<File> {
        let epoch = self.epoch.unwrap_or(-1).to_be_bytes();
        write_checked(
            path,
            Open::Write,
            &[&self.offset.to_be_bytes()[..], &epoch].concat(),
        )
        .await
    }

    async fn read(path: &Path) -> Option<Self> {
        let mut bytes = read_checked(path).await.ok()??;
        Some(Self {
            offset: bytes.try_get_i64().ok()?,
            epoch: bytes.try_get_i32().ok().filter(|epoch| *epoch >= 0),
        })
    }
}

/// Repeats a log's commit point, and records its history the first time. After a failure the earlier one is still true.
pub(super) async fn on_commit_point(log: &LogFiles, committed: CommitPoint, history: &History) {
    if log.held.get().is_none()
        && let Some(path) = held_file(&log.directory).await
    {
        let _ = log.held.set(path);
        history.record(&log.directory).await;
    }
    if let Some(path) = log.held.get() {
        let _ = committed.write(path).await;
    }
}

/// Lowers the repeated commit point, before a log is truncated below it. A failure can only cause a false report.
pub(super) async fn lower(directory: &Path, end: Offset) {
    if let Some(path) = held_file(directory).await
        && CommitPoint::read(&path)
            .await
            .is_some_and(|it| it.offset > end)
        && let Ok(file) = (CommitPoint {
            offset: end,
            epoch: None,
        })
        .write(&path)
        .await
    {
        let _ = file.sync().await;
    }
}

/// Reports a log that opens without the last record that it has committed. Returns the loss if it could not be stored.
pub(super) async fn check(
    data: &Path,
    name: &str,
    topic_id: Uuid,
    log: &Recovered,
) -> Result<(), Finding> {
    let Some(committed) = CommitPoint::read(&held(data, name, topic_id)).await else {
        return Ok(());
    };
    let (last, end) = (committed.offset - 1, log.segments.end());
    if last >= end
        || log
            .epochs
            .at(last)
            .is_some_and(|epoch| Some(epoch) < committed.epoch)
    {
        report(data, name, Cause::BehindCommitPoint, end, committed.offset).await?;
        lower(&data.join(name), end.min(last)).await;
    }
    Ok(())
}

/// Reports a segment that begins at `next`, beyond the log's end. A backup may have been copied over the data directory, with its commit
/// points. Returns the loss if it could not be stored.
pub(super) async fn on_gap(directory: &Path, end: Offset, next: Offset) -> Result<(), Finding> {
    let (data, name) = split(directory).expect("a log's directory is named after its partition");
    report(data, name, Cause::SegmentGap, end, next).await
}

async fn report(
    data: &Path,
    folder: &str,
    cause: Cause,
    end: Offset,
    former_end: Offset,
) -> Result<(), Finding> {
    tracing::error!(
        event = "log_directory_outdated",
        folder,
        end,
        former_end,
        "the partition's log lacks records that it has had, as on an old copy; see docs/troubleshooting.md#unrecovered-replicas"
    );
    try_store_loss(data, loss(folder, cause).at(end..former_end)).await
}

async fn held_file(directory: &Path) -> Option<PathBuf> {
    let (data, name) = split(directory)?;
    match owner(directory).await {
        Ok(Owner::Topic(topic_id)) => Some(held(data, name, topic_id)),
        _ => None,
    }
}

pub(super) fn split(directory: &Path) -> Option<(&Path, &str)> {
    Some((directory.parent()?, directory.file_name()?.to_str()?))
}
