//! Reports the directories in which a file may have lost its path.

use std::collections::BTreeMap;

use super::File;
use crate::machine;

/// Watches any number of directories.
#[derive(Debug)]
pub struct Watcher {
    /// The version of each directory when it was last reported.
    versions: BTreeMap<u64, Option<u64>>,
}

impl Watcher {
    /// Returns `None` if the node has no file descriptor left.
    pub fn open() -> Option<Self> {
        let versions = BTreeMap::new();
        machine::here(|machine| !machine.knobs.no_descriptors).then_some(Self { versions })
    }

    /// Watches the directory in which `file` was opened, and returns a number for that directory. Returns `None` if the file no longer
    /// has its path.
    pub fn watch(&mut self, file: &File) -> Option<u64> {
        machine::here(|machine| {
            let tree = &machine.tree;
            let dir = tree.find_dir(file.path().parent()?).ok()?;
            self.versions
                .entry(dir)
                .or_insert_with(|| tree.version(dir));
            file.is(&tree.find_file(file.path()).ok()?).then_some(dir)
        })
    }

    /// Returns the directories that were moved, or whose names have changed, since the last call. Only a real watcher can lose track,
    /// and return `None`.
    pub fn changes(&mut self) -> Option<Vec<u64>> {
        machine::here(|machine| {
            let changed = self.versions.iter_mut().filter_map(|(&dir, reported)| {
                let version = machine.tree.version(dir);
                (std::mem::replace(reported, version) != version).then_some(dir)
            });
            Some(changed.collect())
        })
    }
}
