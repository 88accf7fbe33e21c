//! Carries out the core's operations on the object store, on a thread of their own so that a slow store delays nothing else.

mod inventory;
mod markers;
mod read;
mod upload;

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::time::Duration;

use highwater_core::metadata::Image;
use highwater_core::remote::{Cause, RemoteDone, RemoteError, RemoteId, RemoteOp, RemoteResult};
use highwater_core::{BrokerId, Config, Node, Notice};

pub(crate) use inventory::Inventory;
pub use read::read_index;

use crate::config::settings::RemoteSettings;
use crate::io::clock;
use crate::io::store::Store;
use crate::runtime::Pool;
use crate::runtime::Sender;
use crate::storage::Storage;
use crate::telemetry::events::{self, NodeEvent};
use markers::MarkerWriter;
use read::Reader;
use upload::UploadSource;

/// Failures of one operation and cause are logged at most this often. A failed check of the store is repeated as often.
const REPORT_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub(crate) enum Event {
    Done(RemoteId, RemoteResult),
    /// The keys of a listing, with their lengths.
    Listed(RemoteId, Vec<(String, u64)>),
    /// The object store has failed the check at the start.
    CheckFailed(RemoteError),
    /// The directories with objects that the recovery of this cluster has missed.
    Unrecovered(Vec<String>),
}

/// The shard's end of the object store.
#[derive(Debug)]
pub(crate) struct Remote {
    connection: Option<(Store, Arc<Reader>, Pool)>,
    chunk_bytes: u32,
    markers: Arc<MarkerWriter>,
    events: Sender<Event>,
    reported: BTreeMap<(&'static str, Cause), Duration>,
    /// Replacing it ends [`inventory::watch`].
    inventory_watch: Arc<()>,
}

impl Remote {
    pub(crate) fn new(
        store: Option<Store>,
        settings: &RemoteSettings,
        max_decompressed_bytes: usize,
        events: Sender<Event>,
    ) -> Self {
        let connect = |store: Store| {
            (
                store.clone(),
                Reader::new(store, settings.cache_bytes.into(), max_decompressed_bytes),
                Pool::start("remote", 1),
            )
        };
        Self {
            connection: store.map(connect),
            chunk_bytes: settings.chunk_bytes,
            markers: Arc::default(),
            events,
            reported: BTreeMap::new(),
            inventory_watch: Arc::default(),
        }
    }

    /// Writes, reads, lists and deletes an object until that works. The node serves meanwhile, as it would if the store failed later.
    pub(crate) fn check(&self, node: BrokerId) {
        let Some((store, _, works)) = &self.connection else {
            return;
        };
        let (store, events) = (store.clone(), self.events.clone());
        works.spawn(async move {
            while let Err(error) = check(&store, node).await {
                let _ = events.send(Event::CheckFailed(convert(&error)));
                clock::sleep(REPORT_INTERVAL).await;
            }
            tracing::info!(
                event = "remote_store_ready",
                "the object store accepts writes, reads and deletions"
            );
        });
    }

    /// Starts to look for objects that a recovery has missed.
    pub(crate) fn watch_inventory(&self, image: &Image, config: &Config) {
        if let (Some((store, _, works)), Some(id)) = (&self.connection, image.cluster_id)
            && image.predecessors().next().is_some()
        {
            let waits = [
                config.remote_task_interval_ms,
                config.remote_sweep_interval_ms,
            ]
            .map(|ms| Duration::from_millis(ms.into()));
            // Only the live broker with the lowest id writes, because some stores limit the writes to one key.
            if (image.brokers.iter()).all(|(id, broker)| broker.fenced || *id >= config.broker) {
                let (store, lineage) = (
                    store.clone(),
                    Vec::from_iter(image.predecessors().chain([id])),
                );
                works.spawn(async move {
                    while inventory::mark_successors(&store, &lineage).await.is_err() {
                        clock::sleep(REPORT_INTERVAL).await;
                    }
                });
            }
            works.spawn(inventory::watch(
                store.clone(),
                (id, image.predecessors().collect()),
                waits.into(),
                Arc::downgrade(&self.inventory_watch),
                self.events.clone(),
            ));
        }
    }

    /// Logs the result of a comparison with the inventory, unless the operator has ended that check.
    pub(crate) fn on_unrecovered(&mut self, image: &Image, directories: &[String]) {
        if image.predecessors().next().is_none() {
            self.inventory_watch = Arc::default();
        } else if let Some(directory) = directories.first() {
            tracing::error!(
                event = "remote_objects_unrecovered",
                directory,
                "the store has objects that the recovery has not seen; see docs/troubleshooting.md#unrecovered-objects"
            );
        }
    }

    /// Starts an operation. One [`Event`] follows.
    pub(crate) fn start(&self, id: RemoteId, op: RemoteOp, storage: &Storage, node: &Node) {
        let chunk_bytes = self.chunk_bytes;
        let source = match &op {
            RemoteOp::Upload(upload) => UploadSource::new(storage, node, upload),
            _ => None,
        };
        self.spawn(id, move |store, reader| async move {
            let done = match op {
                RemoteOp::Upload(plan) => upload::upload(&store, &plan, source, chunk_bytes)
                    .await
                    .map(RemoteDone::Uploaded),
                RemoteOp::Read(read) if matches!(id, RemoteId::Start(..)) => reader
                    .read_for_comparison(&read)
                    .await
                    .map(RemoteDone::Records),
                RemoteOp::Read(read) => reader.read(*read).await.map(RemoteDone::Records),
                // Not from the cache, because the core takes a result for proof that the object exists.
                RemoteOp::ReadCheckpoint(object) => {
                    reader.verify(&object).await.map(RemoteDone::Checkpoint)
                }
                RemoteOp::List(directory) => return list(&store, id, &directory).await,
                RemoteOp::Delete(keys) => store
                    .delete(&keys)
                    .await
                    .map(|()| RemoteDone::Deleted)
                    .map_err(|error| convert(&error)),
            };
            Ok(Event::Done(id, done))
        });
    }

    /// Creates an empty object, and then lists its directory. One [`Event`] follows.
    pub(crate) fn create_marker(&self, id: RemoteId, key: String) {
        let markers = Arc::clone(&self.markers);
        self.spawn(id, move |store, _| async move {
            let created = markers.write(&store, &key).await;
            created.map_err(|error| convert(&error))?;
            list(&store, id, key.trim_end_matches(|c| c != '/')).await
        });
    }

    fn spawn<F>(&self, id: RemoteId, operation: impl FnOnce(Store, Arc<Reader>) -> F)
    where
        F: Future<Output = Result<Event, RemoteError>> + Send + 'static,
    {
        let events = self.events.clone();
        let Some((store, reader, works)) = &self.connection else {
            let error = RemoteError::new(
                Cause::Unavailable,
                "this node has no remote.log.storage.url",
            );
            let _ = events.send(Event::Done(id, Err(error)));
            return;
        };
        let operation = operation(store.clone(), Arc::clone(reader));
        works.spawn(async move {
            let _ =
                events.send((operation.await).unwrap_or_else(|error| Event::Done(id, Err(error))));
        });
    }

    /// Logs a [`Notice::RemoteFailed`], unless one like it was logged a moment ago.
    pub(crate) fn report(&mut self, note: &Notice) {
        if let Notice::RemoteFailed {
            operation, error, ..
        } = note
        {
            let next = self.reported.entry((operation, error.cause)).or_default();
            if clock::mono() >= *next {
                *next = clock::mono() + REPORT_INTERVAL;
                events::report(NodeEvent::Core(note));
            }
        }
    }
}

async fn list(store: &Store, id: RemoteId, directory: &str) -> Result<Event, RemoteError> {
    let entries = store
        .list(directory)
        .await
        .map_err(|error| convert(&error))?;
    let listing = entries.into_iter().map(|entry| (entry.key, entry.len));
    Ok(Event::Listed(id, listing.collect()))
}

async fn check(store: &Store, node: BrokerId) -> io::Result<()> {
    let key = format!("check/{node}");
    let mut upload = store.upload(&key);
    upload.write(b"highwater").await?;
    upload.finish().await?;
    store.download(&key, 0..u64::MAX).await?;
    store.list("check/").await?;
    store.delete(&[key]).await
}

/// Classifies an error of the store.
fn convert(error: &io::Error) -> RemoteError {
    let cause = match error.kind() {
        ErrorKind::NotFound => Cause::Missing,
        ErrorKind::PermissionDenied => Cause::Denied,
        ErrorKind::StorageFull => Cause::Full,
        ErrorKind::ResourceBusy => Cause::Archived,
        ErrorKind::UnexpectedEof => Cause::Corrupt,
        _ => Cause::Unavailable,
    };
    RemoteError::new(cause, error.to_string())
}
