//! Writes the entries of the journal to their segments again, at a start.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use highwater_core::mutant::{self, Mutant};

use super::DIRECTORY;
use super::format::{self, Entry, FRAME_HEADER_LEN};
use crate::io::disk::{self, File, Open};
use crate::logs::beside::beside;

/// The entries that could not be replayed, by the directory of their log. Such a log must not open before they are.
#[derive(Clone, Debug, Default)]
pub(in crate::logs) struct Unreplayed(Arc<Mutex<BTreeMap<PathBuf, Vec<Entry>>>>);

impl Unreplayed {
    /// Replays the entries of the log in `directory`, if it has any left.
    pub(in crate::logs) async fn retry(&self, directory: &Path) -> io::Result<()> {
        self.replay(directory, Vec::new()).await
    }

    /// Replays the log's earlier entries and then `new`. Keeps all of them if that fails.
    async fn replay(&self, directory: &Path, new: Vec<Entry>) -> io::Result<()> {
        let mut entries = self.logs().remove(directory).unwrap_or_default();
        entries.extend(new);
        let written = write(directory, &entries).await;
        if written.is_err() && !mutant::is(Mutant::FailedReplayForgotten) {
            self.logs().insert(directory.to_path_buf(), entries);
        }
        written
    }

    fn logs(&self) -> MutexGuard<'_, BTreeMap<PathBuf, Vec<Entry>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Replays the journal of a data directory, and removes each file whose entries are then durable in their segments.
///
/// # Errors
/// If the journal cannot be read. An error in a log's directory affects only that log.
pub(in crate::logs) async fn replay(data: &Path) -> io::Result<Unreplayed> {
    let unreplayed = Unreplayed::default();
    for path in files_in_order(&data.join(DIRECTORY)).await? {
        let mut logs: BTreeMap<Bytes, Vec<Entry>> = BTreeMap::new();
        for entry in format::entries(disk::read_file(&path).await?) {
            logs.entry(entry.directory.clone()).or_default().push(entry);
        }
        let count = logs.len();
        let replay_log = |(name, entries): (Bytes, Vec<Entry>)| {
            let directory = data.join(&*String::from_utf8_lossy(&name));
            let unreplayed = unreplayed.clone();
            async move { unreplayed.replay(&directory, entries).await }
        };
        if let Err(error) = beside(logs.into_iter().map(replay_log).collect()).await {
            tracing::warn!(event = "write_journal_replay_failed", file = %path.display(), %error, "cannot replay the journal for some partitions; each will retry before it opens");
            continue;
        }
        if count > 0 {
            tracing::info!(event = "write_journal_replayed", file = %path.display(), partitions = count, "replayed the journal");
        }
        // The removal need not succeed or be durable: a log that opens invalidates its entries.
        let _ = disk::remove_file(&path).await;
    }
    Ok(unreplayed)
}

/// Returns the journal's files, the oldest first. Files of different runs have no id in common, so their order does not matter.
async fn files_in_order(directory: &Path) -> io::Result<Vec<PathBuf>> {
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
async fn write(directory: &Path, entries: &[Entry]) -> io::Result<()> {
    for entries in entries.chunk_by(|a, b| (a.id, a.segment) == (b.id, b.segment)) {
        let Entry { id, segment, .. } = entries[0];
        if !disk::exists(&id.path(directory)).await? && !mutant::is(Mutant::ReplayIgnoresJournalId)
        {
            continue;
        }
        let file = match File::open(&directory.join(segment.to_string()), Open::Write).await {
            // Retention or compaction has deleted it. If the log still needs it, recovery reports that.
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            opened => opened?,
        };
        for run in entries.chunk_by(|a, b| a.position + a.bytes.len() as u64 == b.position) {
            // A hole of zeros would hide from recovery that the segment has lost data.
            if run[0].position > file.len()? {
                break;
            }
            let parts = Vec::from_iter(run.iter().map(|entry| IoSlice::new(&entry.bytes)));
            file.write_at(run[0].position, &parts).await?;
        }
        file.sync().await?;
    }
    Ok(())
}
