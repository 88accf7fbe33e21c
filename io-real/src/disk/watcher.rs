//! Reports the directories in which a file may have lost its path.

use super::File;
use crate::platform::Watches;

/// Watches any number of directories with one file descriptor (inotify(7)). Dropping it may block for some milliseconds.
#[derive(Debug)]
pub struct Watcher(Watches);

impl Watcher {
    /// Returns `None` if the system cannot watch directories, or has reached a limit.
    pub fn open() -> Option<Self> {
        Watches::open().map(Self)
    }

    /// Watches the directory in which `file` was opened, and returns a number for that directory.
    ///
    /// Returns `None` if the file no longer has its path, or if a change could go unreported: behind a symbolic link, on a network file
    /// system, or beyond the limit of watches.
    pub fn watch(&mut self, file: &File) -> Option<u64> {
        self.0.add(file)
    }

    /// Returns the directories that were moved, or in which a name was removed or replaced, since the last call. It may return others
    /// too. A move of a directory further up is not reported. `None` means that any directory may have changed.
    pub fn changes(&mut self) -> Option<Vec<u64>> {
        self.0.changes()
    }
}
