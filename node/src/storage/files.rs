//! The cache of segment files. It keeps the most recently used ones open, because file descriptors are limited.
//!
//! The shard only takes a handle from the cache. The task that reads or writes opens the file, so the shard does not wait for the disk.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use highwater_core::mutant;
use highwater_core::{LogId, Offset, SegmentId};
use tokio::sync::{OnceCell, Semaphore};

use super::open_segment::OpenSegment;
use super::table::OpenLog;
use super::tail::Tail;
use crate::io::disk::{self, File, Lack, Open};

/// The most opens at a time. Each takes a thread.
const PARALLEL: usize = 8;

type Key = (LogId, SegmentId);

/// A segment's file, which is opened at its first use. It stays open while a handle exists, even if the cache evicts it.
#[derive(Debug)]
pub(crate) struct LazyFile {
    file: OnceCell<OpenSegment>,
    id: SegmentId,
    tail: Arc<Tail>,
    path: PathBuf,
    owns_path: Weak<()>,
    /// The responses that are being sent from the file.
    pins: AtomicUsize,
    cache: Weak<Cache>,
}

impl LazyFile {
    /// Returns the file if it is open.
    pub(crate) fn get(&self) -> Option<&OpenSegment> {
        self.file.get()
    }

    /// Returns the file, which must exist.
    ///
    /// # Errors
    /// `NotFound` also if the log is being truncated, has failed or was removed.
    pub(crate) async fn open(&self) -> io::Result<&OpenSegment> {
        let open = || Box::pin(self.open_as(Open::Write));
        self.file.get_or_try_init(open).await
    }

    /// Returns the file for the segment's first batch. Recovery or a full disk may have left an empty one.
    pub(super) async fn create(&self) -> io::Result<&OpenSegment> {
        let create = async || match self.open_as(Open::CreateNew).await {
            Err(exists) if exists.kind() == ErrorKind::AlreadyExists => {
                let file = self.open_as(Open::Write).await?;
                file.file().is_empty()?.then_some(file).ok_or(exists)
            }
            created => created,
        };
        self.file.get_or_try_init(create).await
    }

    async fn open_as(&self, how: Open) -> io::Result<OpenSegment> {
        let cache = self.cache.upgrade().ok_or(ErrorKind::NotFound)?;
        let _permit = cache.opens.acquire().await;
        let mut opened = File::open_in_background(&self.path, how).await;
        if opened.as_ref().err().and_then(disk::lack) == Some(Lack::Descriptors)
            && cache.entries().evict_half()
        {
            opened = File::open_in_background(&self.path, how).await;
        }
        // By now the path may belong to a new topic of the same name.
        let is_closed = self.owns_path.strong_count() == 0;
        mutant!(LateOpenUsed => is_closed = false);
        if is_closed {
            return Err(ErrorKind::NotFound.into());
        }
        opened.map(|file| OpenSegment::new(self.id, file, Arc::clone(&self.tail)))
    }

    pub(crate) fn is_pinned(&self) -> bool {
        self.pins.load(Ordering::Relaxed) > 0
    }

    /// Counts a response that keeps the file open. Returns true for the first one.
    pub(crate) fn pin(&self) -> bool {
        self.pins.fetch_add(1, Ordering::AcqRel) == 0
    }

    /// Reverts [`Self::pin`]. Returns true for the last response.
    pub(crate) fn unpin(&self) -> bool {
        self.pins.fetch_sub(1, Ordering::AcqRel) == 1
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
    /// By [`Entry::indexed_use`]. Only an eviction brings it up to date, because uses are far more frequent.
    by_last_use: BTreeMap<u64, Key>,
    uses: u64,
}

#[derive(Debug)]
struct Entry {
    file: Arc<LazyFile>,
    last_use: u64,
    indexed_use: u64,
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
        entries.uses += 1;
        let entry = entries.by_key.entry(key).or_insert_with(|| {
            entries.by_last_use.insert(entries.uses, key);
            Entry {
                file: Arc::new(self.handle(key.1, log)),
                last_use: 0,
                indexed_use: entries.uses,
            }
        });
        entry.last_use = entries.uses;
        let file = Arc::clone(&entry.file);
        entries.shrink_to(self.capacity);
        file
    }

    fn handle(&self, id: SegmentId, log: &OpenLog) -> LazyFile {
        let tail = &log.files.tail;
        // Only the descriptor that was written to is sure to report a write-back error.
        let written = log
            .uncommitted
            .files
            .get(id)
            .cloned()
            .or_else(|| tail.file(id))
            .or_else(|| log.files.unsynced.file(id));
        let segment = |file| OpenSegment::new(id, file, Arc::clone(tail));
        LazyFile {
            file: OnceCell::new_with(written.map(segment)),
            id,
            tail: Arc::clone(tail),
            path: log.files.directory.join(id.to_string()),
            owns_path: Arc::downgrade(&log.owns_paths),
            pins: AtomicUsize::new(0),
            cache: Arc::downgrade(&self.cache),
        }
    }

    /// Returns true if responses are being sent from a segment's file.
    pub(super) fn is_pinned(&self, key: Key) -> bool {
        let entries = self.cache.entries();
        entries
            .by_key
            .get(&key)
            .is_some_and(|entry| entry.file.is_pinned())
    }

    /// Returns the most files that are kept open.
    pub(super) fn capacity(&self) -> usize {
        self.capacity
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
            self.by_last_use.remove(&entry.indexed_use);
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
            match self.by_key.get_mut(&key) {
                Some(entry) if entry.indexed_use < entry.last_use => {
                    entry.indexed_use = entry.last_use;
                    self.by_last_use.insert(entry.last_use, key);
                }
                _ => _ = self.by_key.remove(&key),
            }
        }
    }
}

#[cfg(test)]
mod rig;
