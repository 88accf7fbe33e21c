//! Writes the entries of the journal to their segments again, at a start.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use highwater_core::mutant;
use highwater_core::probe;

use super::DIRECTORY;
use super::format::{self, FRAME_HEADER_LEN};
use super::index::{SegmentEntries, Source};
use super::stale::has_other_batches;
use crate::io::disk::{self, File, Open};
use crate::storage::parallel::in_parallel;
use crate::telemetry::events::{NodeEvent, report};

/// The entries that could not be replayed. Their log must not open before they are.
#[derive(Clone, Debug, Default)]
pub(in crate::storage) struct Unreplayed(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    /// By the directory of their log.
    entries: BTreeMap<PathBuf, Vec<SegmentEntries>>,
    /// Those directories that do not exist. Their topic was deleted, or an operator may still bring them back.
    missing: BTreeSet<PathBuf>,
    /// The files that are kept only for `missing`.
    files: Vec<PathBuf>,
    /// The node has a replica whose entries could not be replayed when it was opened.
    needs_files: bool,
}

impl Unreplayed {
    /// Replays the entries of the log in `directory`, if it has any left.
    pub(in crate::storage) async fn retry(&self, directory: &Path) -> io::Result<()> {
        let replayed = self.replay(directory, Vec::new()).await;
        let mut state = self.state();
        state.needs_files |= state.entries.contains_key(directory);
        replayed
    }

    /// Drops the entries of deleted topics. Must be called only after all logs of the node were opened, or refused.
    pub(in crate::storage) async fn drop_unneeded(self) {
        let files = {
            let mut state = self.state();
            if state.needs_files {
                return;
            }
            for directory in std::mem::take(&mut state.missing) {
                state.entries.remove(&directory);
            }
            std::mem::take(&mut state.files)
        };
        for file in files {
            let _ = disk::remove_file(&file).await;
        }
    }

    /// Replays the log's earlier entries and then `new`. Keeps all of them if that fails, or if the directory is missing.
    async fn replay(&self, directory: &Path, new: Vec<SegmentEntries>) -> io::Result<()> {
        let mut entries = self.state().entries.remove(directory).unwrap_or_default();
        entries.extend(new);
        if entries.is_empty() {
            return Ok(());
        }
        let found = match disk::exists(directory).await {
            Ok(true) => write(directory, &entries).await.map(|()| true),
            other => other,
        };
        let mut state = self.state();
        state.missing.remove(directory);
        let is_kept = match found {
            Ok(true) => false,
            Ok(false) => state.missing.insert(directory.to_path_buf()),
            Err(_) => {
                probe!(JournalReplayFailed);
                mutant!(FailedReplayForgotten => return found.map(drop));
                true
            }
        };
        if is_kept {
            state.entries.insert(directory.to_path_buf(), entries);
        }
        found.map(drop)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Replays the journal of a data directory, and removes each file whose entries are then durable in their segments. It reads
/// `piece_bytes` at a time for each log that it works on.
///
/// # Errors
/// If the journal cannot be read. An error in a log's directory affects only that log.
pub(in crate::storage) async fn replay(data: &Path, piece_bytes: u32) -> io::Result<Unreplayed> {
    let unreplayed = Unreplayed::default();
    for path in files_in_order(&data.join(DIRECTORY)).await? {
        let index = Source::open(&path, piece_bytes as usize)
            .await?
            .index()
            .await?;
        let directory = |name: &[u8]| data.join(&*String::from_utf8_lossy(name));
        let logs = BTreeMap::from_iter(
            index
                .into_iter()
                .map(|(name, entries)| (directory(&name), entries)),
        );
        let directories = BTreeSet::from_iter(logs.keys().cloned());
        let replay_log = |(directory, entries): (PathBuf, Vec<SegmentEntries>)| {
            let unreplayed = unreplayed.clone();
            // Boxed, so that the logs that wait take little memory.
            async move { Box::pin(unreplayed.replay(&directory, entries)).await }
        };
        if let Err(error) = in_parallel(logs.into_iter().map(replay_log).collect()).await {
            tracing::warn!(event = "write_journal_replay_failed", file = %path.display(), %error, "cannot replay the journal for some partitions; each will retry before it opens");
            continue;
        }
        let count = directories.difference(&unreplayed.state().missing).count();
        if count > 0 {
            report(NodeEvent::JournalReplayed {
                file: &path,
                partitions: count,
            });
        }
        if count < directories.len() {
            unreplayed.state().files.push(path);
            continue;
        }
        // The removal need not succeed or be durable: a log that opens invalidates its entries.
        let _ = disk::remove_file(&path).await;
    }
    Ok(unreplayed)
}

/// Returns the journal's files, the oldest first. Files of different runs have no id in common, so their order does not matter.
pub(super) async fn files_in_order(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let listed = match disk::list(directory).await {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        listed => listed?,
    };
    let mut files = Vec::new();
    for entry in listed.iter().filter(|entry| entry.name.ends_with(".wal")) {
        let path = directory.join(&entry.name);
        let file = File::open(&path, Open::Read).await?;
        let header = file.read_at(0, FRAME_HEADER_LEN).await?;
        files.push((format::first_sequence(&header), path));
    }
    files.sort();
    Ok(files.into_iter().map(|(_, path)| path).collect())
}

/// Writes the valid entries of one log, and fsyncs their segments.
async fn write(directory: &Path, entries: &[SegmentEntries]) -> io::Result<()> {
    for entries in entries.chunk_by(|a, b| a.id == b.id) {
        let id_file = entries[0].id.path(directory);
        let is_other_log = !disk::exists(&id_file).await?;
        mutant!(ReplayIgnoresJournalId => is_other_log = false);
        if is_other_log {
            continue;
        }
        if is_stale(directory, entries).await? {
            tracing::warn!(event = "write_journal_stale", directory = %directory.display(), "the journal is older than this log, and is not replayed into it; see docs/cluster-changes.md#move-a-data-directory");
            // The journal's other file may have further entries with this id.
            disk::remove_file(&id_file).await?;
            continue;
        }
        write_segments(directory, entries).await?;
    }
    Ok(())
}

/// Returns true if a segment has other batches where these entries belong.
async fn is_stale(directory: &Path, entries: &[SegmentEntries]) -> io::Result<bool> {
    for entries in entries {
        if let Some(file) = open_segment(directory, entries).await?
            && has_other_batches(&file, entries).await?
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns `None` if retention or compaction has deleted the segment. If the log still needs it, recovery reports that.
async fn open_segment(directory: &Path, entries: &SegmentEntries) -> io::Result<Option<File>> {
    match File::open(&directory.join(entries.segment.to_string()), Open::Write).await {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        opened => opened.map(Some),
    }
}

async fn write_segments(directory: &Path, entries: &[SegmentEntries]) -> io::Result<()> {
    for entries in entries {
        let Some(file) = open_segment(directory, entries).await? else {
            continue;
        };
        let mut next = 0;
        'segment: while let Some(piece) = entries.read(&mut next).await? {
            for run in piece.chunk_by(|a, b| a.end() == b.position) {
                // A hole of zeros would hide from recovery that the segment has lost data.
                if run[0].position > file.len()? {
                    break 'segment;
                }
                let parts = Vec::from_iter(run.iter().map(|entry| IoSlice::new(&entry.bytes)));
                file.write_at(run[0].position, &parts).await?;
            }
        }
        file.sync().await?;
    }
    Ok(())
}
