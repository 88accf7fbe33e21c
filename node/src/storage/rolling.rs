//! Marks a new segment until the log is fsynced up to it, which precedes its first acknowledgement.
//!
//! 1. A log rolls at offset 100, while offsets 90 to 99 are not fsynced yet.
//! 2. The power fails. The new segment has reached the disk, but the end of the former one has not.
//!
//! Recovery finds a gap. An old backup that was copied over the log leaves the same gap, and has lost acknowledged records. The marker
//! tells the two apart: a marked segment is only an incomplete write.
//!
//! The marker needs no fsync, because journaling file systems persist a directory's changes in order.

use std::io;
use std::path::{Path, PathBuf};

use highwater_core::Offset;

use crate::io::disk::{self, Entry, File, Open};

const PREFIX: &str = "highwater.rolling.";

fn path(directory: &Path, base: Offset) -> PathBuf {
    directory.join(format!("{PREFIX}{base}"))
}

pub(super) fn is_marked(entries: &[Entry], base: Offset) -> bool {
    let name = format!("{PREFIX}{base}");
    entries.iter().any(|entry| entry.name == name)
}

/// Marks a segment that is about to be created.
pub(super) async fn mark(directory: &Path, base: Offset) -> io::Result<()> {
    if base > 0 {
        File::open_in_background(&path(directory, base), Open::Create).await?;
    }
    Ok(())
}

/// Removes the markers among a directory's entries. Call it once all segments are fsynced.
pub(super) async fn unmark_all(directory: &Path, entries: &[Entry]) -> io::Result<()> {
    for base in entries
        .iter()
        .filter_map(|it| it.name.strip_prefix(PREFIX)?.parse().ok())
    {
        unmark(directory, base).await?;
    }
    Ok(())
}

/// Removes a segment's marker, if it has one. Call it once the earlier segments are fsynced.
pub(super) async fn unmark(directory: &Path, base: Offset) -> io::Result<()> {
    match disk::remove_file(&path(directory, base)).await {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}
