//! Copies a part of a disk together with its changes that are not fsynced.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex};

use super::{Change, Dir, FileRef, Pending, ROOT, Target, Tree, lock, names};
use crate::shadow::{Size, Survivors};

struct Copier<'a> {
    original: &'a Tree,
    /// The directory of which only some entries are copied.
    selection: (Option<u64>, &'a [&'a str]),
    keeps_pending: bool,
    /// The directory and the file whose changes all count as durable.
    persisted: (Option<u64>, Option<FileRef>),
    dirs: BTreeMap<u64, Dir>,
    /// By inode, because a file that is being renamed has two names.
    files: BTreeMap<u64, FileRef>,
    size: Size,
}

impl Tree {
    /// Returns a disk with these entries of `directory`, on which only [`Self::crash`] may be called next.
    pub(crate) fn excerpt(
        &self,
        directory: &Path,
        entries: &[&str],
        survivors: Survivors<'_>,
    ) -> (Self, Size) {
        let persisted = match survivors {
            Survivors::Of(path) => (
                self.place(path).ok().map(|place| place.dir),
                self.find_file(path).ok(),
            ),
            Survivors::None | Survivors::Random => (None, None),
        };
        let mut copier = Copier {
            original: self,
            selection: (self.find_dir(directory).ok(), entries),
            keeps_pending: matches!(survivors, Survivors::Random),
            persisted,
            dirs: BTreeMap::new(),
            files: BTreeMap::new(),
            size: Size::default(),
        };
        copier.copy_dir(ROOT);
        let (dirs, next_id) = (copier.dirs, self.next_id);
        (Self { dirs, next_id }, copier.size)
    }

    /// Returns the file that `path` names if only the fsynced entries of each directory count.
    pub(crate) fn find_durable(&self, path: &Path) -> Option<FileRef> {
        let step = |at, name: String| match at {
            Target::Dir(dir) => self.dir(dir).durable.get(&name).cloned(),
            Target::File(_) => None,
        };
        match (names(path).ok()?.into_iter()).try_fold(Target::Dir(ROOT), step)? {
            Target::File(file) => Some(file),
            Target::Dir(_) => None,
        }
    }
}

impl Copier<'_> {
    fn copy_dir(&mut self, id: u64) {
        let (dir, (selected, names)) = (self.original.dir(id), self.selection);
        let is_wanted = |name: &String| selected != Some(id) || names.contains(&name.as_str());
        let entries = match self.persisted.0 == Some(id) {
            true => &dir.seen,
            false => &dir.durable,
        };
        let mut copy = Dir::default();
        for (name, target) in entries.iter().filter(|(name, _)| is_wanted(name)) {
            copy.durable.insert(name.clone(), self.copy(target));
        }
        let keeps_pending = self.keeps_pending;
        for Pending { number, change } in dir.pending.iter().filter(|_| keeps_pending) {
            let change = match change {
                Change::Link(name, target) if is_wanted(name) => {
                    Change::Link(name.clone(), self.copy(target))
                }
                Change::Rename { from, to, target } if is_wanted(to) => Change::Rename {
                    from: from.clone(),
                    to: to.clone(),
                    target: self.copy(target),
                },
                Change::Link(name, _)
                | Change::Unlink(name)
                | Change::Rename { from: name, .. } => Change::Unlink(name.clone()),
            };
            copy.pending.push(Pending {
                number: *number,
                change,
            });
        }
        self.dirs.insert(id, copy);
    }

    fn copy(&mut self, target: &Target) -> Target {
        let file = match target {
            Target::Dir(id) => {
                self.copy_dir(*id);
                return Target::Dir(*id);
            }
            Target::File(file) => file,
        };
        let is_persisted = (self.persisted.1.as_ref()).is_some_and(|it| Arc::ptr_eq(it, file));
        let inode = lock(file);
        let copy = self.files.entry(inode.id).or_insert_with(|| {
            self.size.files += 1;
            self.size.bytes += inode.len();
            let mut copy = inode.excerpt(self.keeps_pending || is_persisted);
            if is_persisted {
                copy.synced(u64::MAX);
            }
            Arc::new(Mutex::new(copy))
        });
        Target::File(Arc::clone(copy))
    }
}
