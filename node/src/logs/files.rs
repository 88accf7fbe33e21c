//! The open files of segments. A descriptor is dear: of files that nothing is to be synced in, only those that were used
//! last are kept open.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::{Arc, Weak};

use highwater_core::{LogId, Offset, SegmentId};

use crate::io::disk::{self, File, Lack, Open};
use crate::unsent::Lent;

type Key = (LogId, SegmentId);

/// Open files of segments. Who goes on using one that is closed here has a clone of its own.
#[derive(Debug)]
pub(super) struct OpenFiles {
    /// At most so many.
    most: usize,
    files: BTreeMap<Key, Kept>,
    /// By when they were used last.
    used: BTreeMap<u64, Key>,
    uses: u64,
}

#[derive(Debug)]
struct Kept {
    file: File,
    /// When it was used last.
    at: u64,
    /// The same file, as long as answers are made from it.
    lent: Weak<Lent>,
}

impl OpenFiles {
    pub(super) fn new(most: usize) -> Self {
        Self {
            most: most.max(1),
            files: BTreeMap::new(),
            used: BTreeMap::new(),
            uses: 0,
        }
    }

    /// The file of a segment, if it is open.
    pub(super) fn get(&mut self, key: Key) -> Option<File> {
        let Kept { file, at, .. } = self.files.get_mut(&key)?;
        self.uses += 1;
        self.used.remove(at);
        *at = self.uses;
        self.used.insert(self.uses, key);
        Some(file.clone())
    }

    /// Opens the file of a segment in a log's folder. If no descriptor is left, those that are merely kept go first.
    pub(super) async fn open(&mut self, key: Key, folder: &Path, how: Open) -> io::Result<File> {
        let path = folder.join(key.1.to_string());
        let opened = File::open(&path, how).await;
        let file = match opened {
            Err(error)
                if disk::lack(&error) == Some(Lack::Descriptors) && !self.used.is_empty() =>
            {
                self.keep(self.used.len() / 2);
                File::open(&path, how).await?
            }
            opened => opened?,
        };
        self.keep(self.most - 1);
        self.uses += 1;
        let kept = Kept {
            file: file.clone(),
            at: self.uses,
            lent: Weak::new(),
        };
        self.files.insert(key, kept);
        self.used.insert(self.uses, key);
        Ok(file)
    }

    /// The file of a segment, if answers are being made from it.
    pub(super) fn lent(&self, key: Key) -> Option<Arc<Lent>> {
        self.files.get(&key)?.lent.upgrade()
    }

    /// Answers are made from the file of a segment.
    pub(super) fn note_lent(&mut self, key: Key, lent: &Arc<Lent>) {
        if let Some(kept) = self.files.get_mut(&key) {
            kept.lent = Arc::downgrade(lent);
        }
    }

    /// Returns the most files that are kept open.
    pub(super) fn capacity(&self) -> usize {
        self.most
    }

    /// How many are open.
    #[cfg(test)]
    pub(super) fn len(&self) -> usize {
        self.files.len()
    }

    /// Closes the files of segments that nobody is sent to any more.
    pub(super) fn forget(&mut self, log: LogId, segments: &[SegmentId]) {
        for &segment in segments {
            if let Some(Kept { at, .. }) = self.files.remove(&(log, segment)) {
                self.used.remove(&at);
            }
        }
    }

    /// Closes all files of a log.
    pub(super) fn close(&mut self, log: LogId) {
        let first = (log, SegmentId::new(Offset::MIN));
        let of_log = self
            .files
            .range(first..)
            .take_while(|(key, _)| key.0 == log);
        let keys: Vec<Key> = of_log.map(|(key, _)| *key).collect();
        for key in keys {
            if let Some(Kept { at, .. }) = self.files.remove(&key) {
                self.used.remove(&at);
            }
        }
    }

    /// Closes those that were used least lately, until so many are left.
    fn keep(&mut self, most: usize) {
        while self.used.len() > most
            && let Some((_, key)) = self.used.pop_first()
        {
            self.files.remove(&key);
        }
    }
}
