//! Keeps the clusters whose objects this one reads from deleting them, with a [`Marker::Reader`] in their directories.
//!
//! The marker has one key for the whole cluster. Every broker that reads the directory looks for it, and one of them writes it.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;

use super::{Tiering, report_failure, unexpected};
use crate::effect::Effect;
use crate::ids::{BrokerId, LogId};
use crate::image::Image;
use crate::remote::{Marker, RemoteDone, RemoteId, RemoteOp, RemoteResult};
use crate::replica::table::ReplicaTable;
use crate::time::Wall;
use crate::turn::Turn;
use crate::wire::Uuid;

/// After this many listings without the marker, any broker writes it, because its writer may have the wrong store.
const MAX_MISSES: u8 = 3;

/// The state of the markers, by the id of the source cluster.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Pins {
    /// The marker exists, or an operation on it is running.
    pinned: BTreeSet<Uuid>,
    /// The consecutive listings that lacked the marker.
    misses: BTreeMap<Uuid, u8>,
    /// When the cluster stopped reading a source. Its backups need the objects for another `remote.log.delete.delay.ms`.
    unused_since: BTreeMap<Uuid, Wall>,
}

/// Returns the clusters whose objects are in use, each with its marker's writer: the first leader of a partition that reads them.
fn writers(image: &Image) -> BTreeMap<Uuid, Option<BrokerId>> {
    let mut writers = BTreeMap::new();
    for topic in image.topics.values() {
        for (number, partition) in (0..).zip(&topic.partitions) {
            for source in image.remote_sources(topic.id, number) {
                let writer = writers.entry(source).or_insert(None);
                *writer = writer.or(partition.leader);
            }
        }
    }
    writers
}

fn list_markers(source: Uuid) -> Effect {
    Effect::Remote(
        RemoteId::Pin(source),
        RemoteOp::List(Marker::directory(source)),
    )
}

impl Tiering {
    /// Looks for the markers that a partition needs.
    pub(super) fn pin_sources(&mut self, turn: &mut Turn<'_>, table: &ReplicaTable, id: LogId) {
        let (image, partition) = (turn.image, table.partition(id));
        for source in image.remote_sources(partition.topic_id, partition.number) {
            self.check.pins.unused_since.remove(&source);
            if self.check.pins.pinned.insert(source) {
                turn.push(list_markers(source));
            }
        }
    }

    /// Removes this cluster's markers from the directories that it no longer reads, and looks for the others again.
    pub(super) fn renew_pins(&mut self, turn: &mut Turn<'_>) {
        // A copy of the cluster shares the marker, and may still read the objects.
        let may_remove = self.check.is_only_history();
        let (image, now, pins) = (turn.image, turn.now.wall, &mut self.check.pins);
        let Some(reader) = image.cluster_id.filter(|_| !pins.pinned.is_empty()) else {
            return;
        };
        let used = writers(image);
        pins.pinned.retain(|source| {
            if used.contains_key(source) {
                pins.unused_since.remove(source);
                turn.push(list_markers(*source));
                return true;
            }
            let since = pins.unused_since.entry(*source).or_insert(now);
            let is_due =
                may_remove && now.0.saturating_sub(since.0) >= turn.config.remote_delete_delay_ms;
            if is_due {
                let key = Marker::Reader(reader).key(*source);
                turn.push(Effect::Remote(
                    RemoteId::Prune,
                    RemoteOp::Delete(Vec::from([key])),
                ));
            }
            !is_due
        });
    }

    /// Handles a listing of a source's markers. The timer looks again if it has failed, or another broker has yet to write.
    pub(in crate::replica) fn on_pinned(
        &mut self,
        turn: &mut Turn<'_>,
        source: Uuid,
        result: RemoteResult,
    ) {
        let pins = &mut self.check.pins;
        let Ok(RemoteDone::Listed(keys)) = result else {
            pins.pinned.remove(&source);
            return report_failure(
                turn,
                "pin",
                String::new(),
                result.err().unwrap_or_else(unexpected),
            );
        };
        let key = Marker::Reader(turn.image.cluster_id.unwrap_or_default()).key(source);
        if keys.contains(&key) {
            pins.misses.remove(&source);
            return;
        }
        let must_write = writers(turn.image).get(&source).is_some_and(|writer| {
            let misses = pins.misses.entry(source).or_default();
            *misses = misses.saturating_add(1);
            *writer == Some(turn.me()) || *misses >= MAX_MISSES
        });
        if must_write {
            turn.push(Effect::CreateMarker(RemoteId::Pin(source), key));
        } else {
            pins.pinned.remove(&source);
        }
    }
}
