//! The index files of sealed segments: writes them, loads them into a bounded cache, and rebuilds them.
//!
//! An index only shortens the search for a batch. A read verifies each entry that it uses, and without an index walks the segment from its
//! start, so no state of these files can lose or misplace a record.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use highwater_core::log::{IndexEntry, OffsetIndex, ReadPlan, Scrub, Segment, Source};
use highwater_core::records::{HEADER_LEN, Header};
use highwater_core::{Gen, LogId, Node, SegmentId};
use highwater_core::{mutant, probe};
use tokio::sync::{OnceCell, Semaphore};

use super::cache::{Cache, Slot};
use super::folders::Turns;
use super::open::Opener;
use super::{Completion, OpenSegment, SegmentSource, Storage, data_format, lack, replace};
use crate::io::disk::{self, File, Open};
use crate::io::{buggify, task};
use crate::runtime::Pool;

/// Not `.index`, because Kafka's files of that name have another format.
pub(super) const SUFFIX: &str = ".hwindex";

/// The indexes of over 300 segments of 1 GiB.
const CACHE_BYTES: u64 = 32 << 20;

/// What a cache entry costs beyond its content, roughly.
const ENTRY_BYTES: u64 = 512;

/// A longer file is corrupt.
const MAX_FILE_BYTES: u64 = 1 << 20;

/// The files that are written at a time, and the files that are rebuilt at a time. Both share the disk with the commits.
const PARALLEL: usize = 2;

/// A rebuilt index has about this many entries at most.
const REBUILT_ENTRIES: u64 = 4096;

/// The bytes that a rebuild reads at a time.
const READ_BYTES: usize = 256 << 10;

type Key = (LogId, Gen, SegmentId);

/// `None` if the index could be neither read nor rebuilt.
type Loaded = Option<OffsetIndex>;

pub(super) fn file_name(segment: SegmentId) -> String {
    segment.to_string().replace(".log", SUFFIX)
}

/// What the index files of all logs share.
#[derive(Debug)]
pub(super) struct IndexFiles {
    data: PathBuf,
    cache: Mutex<Cache<Key, Loaded>>,
    is_format_recorded: OnceCell<()>,
    writes: Semaphore,
    rebuilds: Semaphore,
    turns: Turns,
    background: Pool,
}

impl IndexFiles {
    pub(super) fn new(data: &Path, opener: &Opener) -> Arc<Self> {
        Arc::new(Self {
            data: data.to_path_buf(),
            cache: Mutex::new(Cache::new(CACHE_BYTES)),
            is_format_recorded: OnceCell::new(),
            writes: Semaphore::new(PARALLEL),
            rebuilds: Semaphore::new(PARALLEL),
            turns: opener.turns.clone(),
            background: opener.works.clone(),
        })
    }

    fn cache(&self) -> MutexGuard<'_, Cache<Key, Loaded>> {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns true if the file is durable, or its segment has been deleted.
    async fn write(&self, log: &SegmentSource, segment: SegmentId, bytes: &[u8]) -> bool {
        let directory = &log.files.directory;
        let name = directory.file_name().unwrap_or_default().to_string_lossy();
        // First the permit, because a truncation would otherwise wait for the writes of all other logs.
        let _permit = self.writes.acquire().await;
        let mut turn = self.turns.next(&name);
        turn.come().await;
        if log.in_service.strong_count() == 0 {
            return false;
        }
        let path = directory.join(file_name(segment));
        let written = async {
            let record = || data_format::record_index_files(&self.data);
            self.is_format_recorded.get_or_try_init(record).await?;
            replace(&path, bytes).await?;
            // Retention deletes a segment and then its index, and does not wait for the turn.
            if !disk::exists(&directory.join(segment.to_string())).await? {
                let _ = disk::remove_file(&path).await;
            }
            io::Result::Ok(())
        };
        let Err(error) = written.await else {
            return true;
        };
        tracing::warn!(event = "offset_index_write_failed", file = %path.display(), %error, "failed to write an offset index; no record is lost");
        let _ = disk::remove_file(&path.with_extension("new")).await;
        false
    }
}

impl Storage {
    /// Starts to write a segment's index file.
    pub(crate) fn write_offset_index(
        &self,
        id: LogId,
        generation: Gen,
        segment: SegmentId,
        bytes: Bytes,
    ) {
        let (log, files, completions) = (
            self.sealed_segments(id),
            Arc::clone(&self.index_files),
            self.completions(),
        );
        self.opener.works.spawn(async move {
            let written = match log {
                Some(log) => files.write(&log, segment, &bytes).await.then_some(segment),
                None => None,
            };
            let _ = completions.send(Completion::OffsetIndexWritten(id, generation, written));
        });
    }

    /// Returns `None` if the segment's index is in memory, or the log no longer has the segment.
    pub(crate) fn index_file(
        &self,
        id: LogId,
        segment: SegmentId,
        node: &Node,
    ) -> Option<IndexFile> {
        let partition = node.partition(id)?;
        let segment = partition.log()?.segments.get(segment)?;
        self.index_file_of(
            id,
            partition.generation(),
            Some(segment).filter(|it| it.has_index_file())?,
        )
    }

    pub(super) fn index_file_of(
        &self,
        id: LogId,
        generation: Gen,
        segment: &Segment,
    ) -> Option<IndexFile> {
        Some(IndexFile(Arc::new(Loader {
            key: (id, generation, segment.id()),
            segment: segment.clone(),
            log: self.sealed_segments(id)?,
            files: Arc::clone(&self.index_files),
        })))
    }
}

/// The index file of one segment, for any thread.
#[derive(Debug)]
pub(crate) struct IndexFile(Arc<Loader>);

impl IndexFile {
    /// Returns the index, or `None` if it can be neither read nor rebuilt now.
    pub(crate) async fn load(&self) -> Loaded {
        self.slot().wait().await.clone()
    }

    /// Moves the start of a plan and of its `check` near the first offset, and sets the plan's jump. With a `timestamp`, the plan also skips
    /// batches that are older.
    ///
    /// # Errors
    /// If the segment cannot be read.
    pub(super) async fn seek(
        &self,
        plan: &mut ReadPlan,
        timestamp: Option<i64>,
        check: Option<&mut Scrub>,
        file: &OpenSegment,
    ) -> io::Result<()> {
        let slot = self.slot();
        let Some(index) = slot.wait().await else {
            return Ok(());
        };
        // The best entry's batch may be corrupt.
        for entry in index.starts(plan, timestamp).take(2) {
            if is_boundary(file, entry).await? {
                probe!(OffsetIndexUsed);
                (plan.from, plan.near) = (plan.from.max(entry.offset), entry.position);
                if let Some(check) = check {
                    check.start_at_entry(entry);
                }
                break;
            }
        }
        if let Some(entry) = index.jump(plan)
            && is_boundary(file, entry).await?
        {
            plan.jump = entry.position;
        }
        Ok(())
    }

    /// Returns the cache's entry, and begins to load it if it is new.
    fn slot(&self) -> Slot<Loaded> {
        let (loader, mut cache) = (&self.0, self.0.files.cache());
        if buggify("offset-index-evicted") {
            cache.remove(&loader.key);
        }
        cache.read(&loader.key).unwrap_or_else(|| {
            let slot = Slot::default();
            cache.insert(loader.key, Arc::clone(&slot), ENTRY_BYTES);
            // In a task of its own, so that a rebuild outlasts the timeout of the request that needs it.
            task::spawn(Arc::clone(loader).load(Arc::clone(&slot)));
            slot
        })
    }
}

async fn is_boundary(file: &OpenSegment, entry: &IndexEntry) -> io::Result<bool> {
    mutant!(OffsetIndexUnverified => return Ok(true));
    let header = Header::parse(&file.read_at(entry.position, HEADER_LEN).await?);
    Ok(header.is_some_and(|header| header.base_offset == entry.offset))
}

#[derive(Debug)]
struct Loader {
    key: Key,
    segment: Segment,
    log: SegmentSource,
    files: Arc<IndexFiles>,
}

impl Loader {
    fn path(&self) -> PathBuf {
        self.log.files.directory.join(file_name(self.segment.id()))
    }

    async fn load(self: Arc<Self>, slot: Slot<Loaded>) {
        match self.read().await {
            Ok(index) => self.finish(&slot, Some(index)),
            Err(error) if lack(&error).is_some() => self.finish(&slot, None),
            Err(error) => {
                let background = self.files.background.clone();
                background.spawn(async move { self.rebuild(&slot, error).await });
            }
        }
    }

    fn finish(&self, slot: &Slot<Loaded>, index: Loaded) {
        let mut cache = self.files.cache();
        match &index {
            Some(index) => {
                let bytes = ENTRY_BYTES + size_of_val(&index.0[..]) as u64;
                cache.insert(self.key, Arc::clone(slot), bytes);
                // Entries that were never read would outlast those that are in use.
                cache.read(&self.key);
            }
            None => cache.remove(&self.key),
        }
        let _ = slot.set(index);
    }

    async fn read(&self) -> io::Result<OffsetIndex> {
        let file = File::open_in_background(&self.path(), Open::Read).await?;
        let bytes = file
            .read_at(0, file.len()?.min(MAX_FILE_BYTES) as usize)
            .await?;
        let index =
            OffsetIndex::decode(&bytes, &self.segment).filter(|_| !buggify("offset-index-corrupt"));
        index.ok_or_else(|| {
            io::Error::new(
                ErrorKind::InvalidData,
                "the file is corrupt, or belongs to another segment",
            )
        })
    }

    async fn rebuild(&self, slot: &Slot<Loaded>, cause: io::Error) {
        let permit = self.files.rebuilds.acquire().await;
        let mut index = OffsetIndex(Vec::new());
        let scanned = self.scan(&mut index.0, &cause).await;
        drop(permit);
        let bytes = scanned.is_ok().then(|| index.encode(&self.segment));
        // The entries before an unreadable part stay in the cache, or every fetch would repeat the scan. A read of that part reports it.
        let is_final =
            |error: io::Error| disk::has_failed(&error) || error.kind() == ErrorKind::UnexpectedEof;
        self.finish(slot, scanned.err().is_none_or(is_final).then_some(index));
        if let Some(bytes) = bytes {
            probe!(OffsetIndexRebuilt);
            self.files.write(&self.log, self.segment.id(), &bytes).await;
        }
    }

    /// Reads the whole segment, and indexes its intact batches.
    async fn scan(&self, entries: &mut Vec<IndexEntry>, cause: &io::Error) -> io::Result<()> {
        let segment = &self.segment;
        let source = Source {
            id: segment.id(),
            end: segment.end,
            size: segment.size,
        };
        let mut reader = self.log.open(&source, READ_BYTES).await?;
        tracing::warn!(event = "offset_index_rebuilding", file = %self.path().display(), %cause, "cannot read an offset index; rebuilding it from its segment");
        let known = Vec::from_iter(segment.index().copied());
        let (mut next_entry, mut max_timestamp) = (0, -1);
        loop {
            let position = reader.position();
            let header = match reader.next().await {
                Ok(Some(batch)) => *batch.header(),
                Ok(None) => return Ok(()),
                Err(error) if error.kind() == ErrorKind::InvalidData => {
                    reader.skip_corrupt(&known).await?;
                    // No read could reach the next batch from an earlier entry, and no search may skip the corrupt one.
                    (next_entry, max_timestamp) = (0, segment.max_timestamp);
                    continue;
                }
                Err(error) => return Err(error),
            };
            if position >= next_entry {
                entries.push(IndexEntry {
                    offset: header.base_offset,
                    position,
                    max_timestamp_before: max_timestamp,
                });
                next_entry = position + segment.size / REBUILT_ENTRIES;
                task::yield_now().await;
            }
            if header.count > 0 {
                max_timestamp = max_timestamp.max(header.max_timestamp);
            }
        }
    }
}
