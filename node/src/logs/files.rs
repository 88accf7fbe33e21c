//! The cache of segment files. It keeps the most recently used ones open, because file descriptors are limited.
//!
//! The shard only takes a handle from the cache. The task that reads or writes opens the file, so the shard does not wait for the disk.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use highwater_core::mutant::{self, Mutant};
use highwater_core::{LogId, Offset, SegmentId};
use tokio::sync::{OnceCell, Semaphore};

use super::OpenLog;
use crate::io::disk::{self, File, Lack, Open};
use crate::unsent::Lent;

/// The most opens at a time. Each takes a thread.
const PARALLEL: usize = 8;

type Key = (LogId, SegmentId);

/// A segment's file, which is opened at its first use. It stays open while a handle exists, even if the cache evicts it.
#[derive(Debug)]
#[cfg_attr(test, derive(Default))]
pub(crate) struct LazyFile {
    file: OnceCell<File>,
    path: PathBuf,
    in_service: Weak<()>,
    cache: Weak<Cache>,
}

impl LazyFile {
    /// Returns the file if it is open.
    pub(crate) fn get(&self) -> Option<&File> {
        self.file.get()
    }

    /// Returns the file, which must exist.
    ///
    /// # Errors
    /// `NotFound` also if the log is being truncated, has failed or was removed.
    pub(crate) async fn open(&self) -> io::Result<&File> {
        let open = || Box::pin(self.open_as(Open::Write));
        self.file.get_or_try_init(open).await
    }

    /// Returns the file for the segment's first batch. Recovery or a full disk may have left an empty one.
    pub(super) async fn create(&self) -> io::Result<&File> {
        let create = async || match self.open_as(Open::CreateNew).await {
            Err(exists) if exists.kind() == ErrorKind::AlreadyExists => {
                let file = self.open_as(Open::Write).await?;
                file.is_empty()?.then_some(file).ok_or(exists)
            }
            created => created,
        };
        self.file.get_or_try_init(create).await
    }

    async fn open_as(&self, how: Open) -> io::Result<File> {
        let cache = self.cache.upgrade().ok_or(ErrorKind::NotFound)?;
        let _permit = cache.opens.acquire().await;
        let mut opened = File::open_in_background(&self.path, how).await;
        if opened.as_ref().err().and_then(disk::lack) == Some(Lack::Descriptors)
            && cache.entries().evict_half()
        {
            opened = File::open_in_background(&self.path, how).await;
        }
        // By now the path may belong to a new topic of the same name.
        if self.in_service.strong_count() == 0 && !mutant::is(Mutant::LateOpenUsed) {
            return Err(ErrorKind::NotFound.into());
        }
        opened
    }
}

#[cfg(test)]
impl From<File> for LazyFile {
    fn from(file: File) -> Self {
        Self {
            file: file.into(),
            ..Self::default()
        }
    }
}

#[derive(Debug)]
pub(super) struct OpenFiles {
    capacity: usize,
    cache: Arc<Cache>,
}

#[derive(Debug)]
struct Cache {
    entries: Mutex<Entries>,
    opens: Semaphore,
}

#[derive(Debug, Default)]
struct Entries {
    by_key: BTreeMap<Key, Entry>,
    by_last_use: BTreeMap<u64, Key>,
    uses: u64,
}

#[derive(Debug)]
struct Entry {
    file: Arc<LazyFile>,
    last_use: u64,
    /// The same file, while responses are sent from it.
    lent: Weak<Lent>,
}

impl OpenFiles {
    pub(super) fn new(capacity: usize) -> Self {
        let cache = Cache {
            entries: Mutex::default(),
            opens: Semaphore::new(PARALLEL),
        };
        Self {
            capacity: capacity.max(1),
            cache: Arc::new(cache),
        }
    }

    /// Returns the handle of a segment of `log`.
    pub(super) fn get(&self, key: Key, log: &OpenLog) -> Arc<LazyFile> {
        let entries = &mut *self.cache.entries();
        let entry = entries.by_key.entry(key).or_insert_with(|| Entry {
            file: Arc::new(LazyFile {
                // Only the descriptor that was written to is sure to report a write-back error.
                file: OnceCell::new_with(log.unsynced.get(&key.1).cloned()),
                path: log.folder.join(key.1.to_string()),
                in_service: Arc::downgrade(&log.in_service),
                cache: Arc::downgrade(&self.cache),
            }),
            last_use: 0,
            lent: Weak::new(),
        });
        entries.uses += 1;
        entries.by_last_use.insert(entries.uses, key);
        entries.by_last_use.remove(&entry.last_use);
        entry.last_use = entries.uses;
        let file = Arc::clone(&entry.file);
        entries.shrink_to(self.capacity);
        file
    }

    /// Returns the file of a segment, if responses are being sent from it.
    pub(super) fn lent(&self, key: Key) -> Option<Arc<Lent>> {
        self.cache.entries().by_key.get(&key)?.lent.upgrade()
    }

    /// Records that responses are being sent from the file of a segment.
    pub(super) fn note_lent(&self, key: Key, lent: &Arc<Lent>) {
        if let Some(entry) = self.cache.entries().by_key.get_mut(&key) {
            entry.lent = Arc::downgrade(lent);
        }
    }

    /// Returns the most files that are kept open.
    pub(super) fn capacity(&self) -> usize {
        self.capacity
    }

    #[cfg(test)]
    pub(super) fn len(&self) -> usize {
        self.cache.entries().by_key.len()
    }

    #[cfg(test)]
    pub(super) fn contains(&self, key: Key) -> bool {
        self.cache.entries().by_key.contains_key(&key)
    }

    /// Evicts segments that were deleted or replaced.
    pub(super) fn forget(&self, log: LogId, segments: &[SegmentId]) {
        let mut entries = self.cache.entries();
        for &segment in segments {
            entries.remove((log, segment));
        }
    }

    /// Evicts all segments of a log.
    pub(super) fn close(&self, log: LogId) {
        let mut entries = self.cache.entries();
        let first = (log, SegmentId::new(Offset::MIN));
        while let Some((&key, _)) = entries.by_key.range(first..).next()
            && key.0 == log
        {
            entries.remove(key);
        }
    }
}

impl Cache {
    fn entries(&self) -> MutexGuard<'_, Entries> {
        self.entries.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Entries {
    fn remove(&mut self, key: Key) {
        if let Some(entry) = self.by_key.remove(&key) {
            self.by_last_use.remove(&entry.last_use);
        }
    }

    /// Frees descriptors. Returns false if the cache has no file but the one that is being opened.
    fn evict_half(&mut self) -> bool {
        let len = self.by_key.len();
        self.shrink_to(len / 2);
        len > 1
    }

    fn shrink_to(&mut self, len: usize) {
        while self.by_last_use.len() > len
            && let Some((_, key)) = self.by_last_use.pop_first()
        {
            self.by_key.remove(&key);
        }
    }
}
