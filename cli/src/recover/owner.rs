//! Gives the files that root has created to the user who runs the node.

use std::os::unix::fs::{MetadataExt, lchown};
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};
use std::{fs, io};

/// File systems take their timestamps from a coarse clock.
const CLOCK_TOLERANCE_SECONDS: u64 = 2;

/// Gives root's files below `directory` that have changed `since` then to the directory's owner.
pub(super) fn restore(directory: &Path, since: SystemTime) -> io::Result<()> {
    let owner = fs::metadata(directory).ok();
    let Some(owner) = owner.filter(|owner| owner.uid() != 0) else {
        return Ok(());
    };
    let since = since.duration_since(UNIX_EPOCH).unwrap_or_default();
    let since = since.as_secs().saturating_sub(CLOCK_TOLERANCE_SECONDS) as i64;
    let mut directories = vec![directory.to_path_buf()];
    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(directory)? {
            let entry = entry?;
            let metadata = entry.metadata()?;
            if metadata.ctime() < since {
                continue;
            }
            if metadata.uid() == 0 {
                lchown(entry.path(), Some(owner.uid()), Some(owner.gid()))?;
            }
            if metadata.is_dir() {
                directories.push(entry.path());
            }
        }
    }
    Ok(())
}
