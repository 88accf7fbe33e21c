//! Marks a new segment until the log is committed up to it.
//!
//! 1. A log rolls at offset 100, while offsets 90 to 99 are not fsynced yet.
//! 2. The power fails. The new segment has reached the disk, but the end of the former one has not.
//!
//! Recovery finds a gap. An old backup that was copied over the log leaves the same gap, and has lost acknowledged records. The marker
//! tells the two apart: a marked segment is only an incomplete write.
//!
//! The marker needs no fsync, because journaling file systems persist a directory's changes in order. If it is missing, the gap is reported.

use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use highwater_core::Offset;

use crate::io::disk::{self, Entry, File, Open};

const PREFIX: &str = "highwater.rolling.";

fn path(directory: &Path, base: Offset) -> PathBuf {
    directory.join(format!("{PREFIX}{base}"))
}

pub(super) fn is_file_name(name: &str) -> bool {
    name.starts_with(PREFIX)
}

pub(super) fn is_marked(entries: &[Entry], base: Offset) -> bool {
    let name = format!("{PREFIX}{base}");
    entries.iter().any(|entry| entry.name == name)
}

/// The base offsets of a log's marked segments.
#[derive(Debug, Default)]
pub(super) struct Rolling(Mutex<Vec<Offset>>);

impl Rolling {
    fn bases(&self) -> MutexGuard<'_, Vec<Offset>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Marks a segment that is about to be created.
    pub(super) async fn mark(&self, directory: &Path, base: Offset) {
        if base > 0
            && File::open_in_background(&path(directory, base), Open::Create)
                .await
                .is_ok()
        {
            self.bases().push(base);
        }
    }

    /// Removes the markers of the segments before which the log is committed and fsynced. Recovery removes those that this leaves.
    pub(super) async fn on_commit_point(&self, directory: &Path, committed: Offset) {
        let bases = Vec::from_iter(self.bases().extract_if(.., |base| *base <= committed));
        for base in bases {
            let _ = disk::remove_file(&path(directory, base)).await;
        }
    }
}
