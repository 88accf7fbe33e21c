//! Reads chunks from the object store, through a cache and with read-ahead.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use highwater_batches::{any_compressed, uncompressed};
use highwater_core::records::Header;
use highwater_core::remote::{
    Cause, FOOTER_LEN, ObjectIndex, RemoteError, RemoteObject, RemoteRead, RemoteRecords, index_len,
};
use tokio::sync::Semaphore;

use super::convert;
use crate::io::store::{Entry, Store};
use crate::io::{clock, task};
use crate::storage::cache;

/// The downloads that run at a time. Each has a connection.
const MAX_DOWNLOADS: usize = 16;

/// A longer index is corrupt.
const MAX_INDEX_BYTES: u64 = 256 << 20;

/// What a cache entry costs beyond its content, roughly.
const ENTRY_BYTES: u64 = 512;

/// The chunks that were read ahead in an object stop counting against the budget once no consumer has read the object for this long.
const MAX_IDLE: Duration = Duration::from_secs(20);

type ChunkKey = (Arc<str>, usize);
type Cache<K, V> = cache::Cache<K, Result<V, RemoteError>>;
type Slot<V> = cache::Slot<Result<V, RemoteError>>;

#[derive(Debug)]
pub(super) struct Reader {
    store: Store,
    downloads: Semaphore,
    /// A small batch may decompress to very much, so searches take turns.
    decompression: Semaphore,
    max_decompressed_bytes: usize,
    /// The bytes that all consumers together may have read ahead. One download takes half of them, so that two can run.
    max_ahead: u64,
    indexes: Mutex<Cache<Arc<str>, Arc<ObjectIndex>>>,
    chunks: Mutex<Cache<ChunkKey, Bytes>>,
    /// When each object with read-ahead was last read.
    last_used: Mutex<BTreeMap<Arc<str>, Duration>>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Reader {
    pub(super) fn new(store: Store, cache_bytes: u64, max_decompressed_bytes: usize) -> Arc<Self> {
        Arc::new(Self {
            store,
            downloads: Semaphore::new(MAX_DOWNLOADS),
            decompression: Semaphore::new(1),
            max_decompressed_bytes,
            max_ahead: cache_bytes / 4 * 3,
            indexes: Mutex::new(Cache::new(cache_bytes / 4)),
            chunks: Mutex::new(Cache::new(cache_bytes)),
            last_used: Mutex::default(),
        })
    }

    pub(super) async fn read(
        self: &Arc<Self>,
        read: RemoteRead,
    ) -> Result<RemoteRecords, RemoteError> {
        let index = self.index(&read.object).await?;
        let number = match index.find(&read) {
            Ok(number) => number,
            Err(nothing) => return Ok(nothing),
        };
        let key = (Arc::from(&*read.object.key), number);
        let slot = self.chunk(&index, &key);
        if read.min_timestamp.is_none() {
            self.read_ahead(&index, (key.0, number + 1), read.next);
        }
        let mut records = index.records(number, slot.wait().await.clone()?, read.from);
        if read.min_timestamp.is_some() && any_compressed(&records.batches) {
            let (_turn, batches) = (self.decompression.acquire().await, records.batches);
            let limit = self.max_decompressed_bytes;
            records.batches = task::compute(move || uncompressed(batches, limit)).await;
        }
        Ok(records)
    }

    /// Reads the batch with an offset, without read-ahead. Returns a placeholder if compaction has removed it.
    pub(super) async fn read_for_comparison(
        self: &Arc<Self>,
        read: &RemoteRead,
    ) -> Result<RemoteRecords, RemoteError> {
        let index = self.index(&read.object).await?;
        if let Ok(number) = index.find(read) {
            let slot = self.chunk(&index, &(Arc::from(&*read.object.key), number));
            let records = index.records(number, slot.wait().await.clone()?, read.from);
            if Header::parse(&records.batches).is_some_and(|it| it.base_offset <= read.from) {
                return Ok(records);
            }
        }
        Ok(index.placeholder(read.from))
    }

    fn chunk(self: &Arc<Self>, index: &Arc<ObjectIndex>, key: &ChunkKey) -> Slot<Bytes> {
        let cached = lock(&self.chunks).read(key);
        cached.unwrap_or_else(|| {
            self.load(index, key.clone(), 0);
            lock(&self.chunks).read(key).expect("it was just added")
        })
    }

    async fn index(&self, object: &RemoteObject) -> Result<Arc<ObjectIndex>, RemoteError> {
        let key = Arc::from(&*object.key);
        let cached = lock(&self.indexes).read(&key);
        if let Some(slot) = cached {
            return slot.wait().await.clone();
        }
        let slot = Slot::default();
        lock(&self.indexes).insert(Arc::clone(&key), Arc::clone(&slot), ENTRY_BYTES);
        let _download = self.downloads.acquire().await;
        let result = download_index(&self.store, &object.key, object.size.into()).await;
        match &result {
            // Decoded, an index takes about twice its bytes.
            Ok((_, len)) => {
                lock(&self.indexes).insert(key, Arc::clone(&slot), ENTRY_BYTES + 2 * len)
            }
            Err(_) => lock(&self.indexes).remove(&key),
        }
        let _ = slot.set(result.map(|(index, _)| Arc::new(index)));
        slot.wait().await.clone()
    }

    /// Reads an object's index from the store, whatever the cache has, and returns its checkpoint.
    pub(super) async fn verify(&self, object: &RemoteObject) -> Result<Bytes, RemoteError> {
        let _download = self.downloads.acquire().await;
        let (index, _) = download_index(&self.store, &object.key, object.size.into()).await?;
        Ok(index.fields().checkpoint.clone())
    }

    /// Starts one download of the chunks from `first` on that nobody has loaded, once there is budget for several.
    fn read_ahead(
        self: &Arc<Self>,
        index: &Arc<ObjectIndex>,
        (key, first): ChunkKey,
        next: Option<RemoteObject>,
    ) {
        let (now, mut chunks, mut last_used) =
            (clock::mono(), lock(&self.chunks), lock(&self.last_used));
        last_used.insert(Arc::clone(&key), now);
        for (idle, _) in last_used.extract_if(.., |_, at| *at + MAX_IDLE < now) {
            chunks.abandon((Arc::clone(&idle), 0)..(idle, usize::MAX));
        }
        drop(last_used);
        let budget = self.max_ahead.saturating_sub(chunks.unread_bytes());
        let missing = (first..)
            .find(|number| !chunks.contains(&(Arc::clone(&key), *number)))
            .expect("the cache is finite");
        drop(chunks);
        if budget < self.max_ahead / 2 {
            return;
        }
        if index.chunk(missing).is_some() {
            self.load(index, (key, missing), self.max_ahead / 2);
        } else if let Some(next) = next {
            let this = Arc::clone(self);
            task::spawn(async move {
                // A failure shows when a consumer gets there.
                if let Ok(index) = this.index(&next).await {
                    this.read_ahead(&index, (next.key.into(), 0), None);
                }
            });
        }
    }

    /// Starts to download a chunk, with those after it that are not cached and fit into `max_bytes`.
    fn load(self: &Arc<Self>, index: &Arc<ObjectIndex>, (key, first): ChunkKey, max_bytes: u64) {
        let (mut cache, mut run, mut bytes) = (lock(&self.chunks), Vec::new(), 0);
        for (number, chunk) in (first..).map_while(|number| Some((number, index.chunk(number)?))) {
            let (entry, slot) = ((Arc::clone(&key), number), Slot::default());
            if number > first
                && (bytes + u64::from(chunk.size) > max_bytes || cache.contains(&entry))
            {
                break;
            }
            bytes += u64::from(chunk.size);
            cache.insert(
                entry,
                Arc::clone(&slot),
                ENTRY_BYTES + u64::from(chunk.size),
            );
            run.push((number, chunk, slot));
        }
        let (this, index, start) = (Arc::clone(self), Arc::clone(index), run[0].1.position);
        task::spawn(async move {
            let _download = this.downloads.acquire().await;
            let mut download = this
                .store
                .download(&key, start..start + bytes)
                .await
                .map_err(|error| convert(&error));
            for (number, chunk, slot) in run {
                let read = match &mut download {
                    Ok(download) => download
                        .read(chunk.size as usize)
                        .await
                        .map_err(|error| convert(&error)),
                    Err(error) => Err(error.clone()),
                };
                if let Err(error) = &read {
                    download = Err(error.clone());
                }
                let result = read.and_then(|bytes| index.verify(number, &bytes).map(|()| bytes));
                if result.is_err() {
                    lock(&this.chunks).remove(&(Arc::clone(&key), number));
                }
                let _ = slot.set(result);
            }
        });
    }
}

/// Returns the index that starts at `position` of an object, and its length.
async fn download_index(
    store: &Store,
    key: &str,
    position: u64,
) -> Result<(ObjectIndex, u64), RemoteError> {
    let read = async {
        let mut download = store.download(key, position..u64::MAX).await?;
        download
            .read(download.left().min(MAX_INDEX_BYTES) as usize)
            .await
    };
    let bytes = read.await.map_err(|error| convert(&error))?;
    Ok((ObjectIndex::decode(key, &bytes)?, bytes.len() as u64))
}

/// Reads the index of an object that no metadata lists.
///
/// # Errors
/// If the store fails, or the object is corrupt.
pub async fn read_index(store: &Store, object: &Entry) -> Result<ObjectIndex, RemoteError> {
    let footer_at = object.len.saturating_sub(FOOTER_LEN as u64);
    let footer: io::Result<Bytes> = async {
        store
            .download(&object.key, footer_at..object.len.max(1))
            .await?
            .read(FOOTER_LEN)
            .await
    }
    .await;
    let position = index_len(&footer.map_err(|error| convert(&error))?)
        .and_then(|len| footer_at.checked_sub(len.into()));
    let position = position.ok_or_else(|| {
        RemoteError::new(
            Cause::Corrupt,
            format!("{} has no valid footer", object.key),
        )
    })?;
    Ok(download_index(store, &object.key, position).await?.0)
}
