//! Tiered topics. The usual clients check what is read, and this module checks the object store.

use std::cell::Cell;
use std::collections::BTreeSet;

use highwater::Settings;
use highwater_core::Node;
use highwater_core::wire::Uuid;
use highwater_io_sim::store::{self, StoreKnobs};

use crate::inside;
use crate::library::cluster::Machine;
use crate::library::draw;
use crate::rest::comes_about_after_backlog;
use crate::world::World;

/// A segment is deleted locally as soon as it may be.
pub(crate) const CONFIGS: [(&str, &str); 2] = [
    ("local.retention.bytes", "0"),
    ("remote.storage.enable", "true"),
];

pub(crate) const DELETE_DELAY: &str = "remote.log.delete.delay.ms";

/// Draws a store that is slow, fails, times out after succeeding, and completes uploads after their leader was deposed.
pub(crate) fn draw_store() -> StoreKnobs {
    StoreKnobs {
        latency_ms: 0..draw::pick(&[5, 50, 500]),
        fail_per_million: draw::pick(&[20_000, 100_000, 400_000]),
        error: None,
        succeed_unseen_per_million: 700_000,
        late_ms: 0..draw::pick(&[1, 2_000, 20_000]),
    }
}

pub(crate) fn configure(settings: &mut Settings, cache_bytes: u32) {
    let config = &mut settings.config;
    (
        config.remote_task_interval_ms,
        config.remote_sweep_interval_ms,
    ) = (200, 2_000);
    config.remote_max_uploads = 2;
    (settings.remote.chunk_bytes, settings.remote.cache_bytes) = (600, cache_bytes);
}

/// Checks that the store comes to hold exactly the objects that the metadata lists. An orphan may stay until the periodic sweep.
/// So may the entry of an object that a fault has deleted, while a replica has all its records. No key may ever have had two contents.
pub(crate) async fn check_store(world: &World, nodes: &[&Machine], sweeps_soon: bool) {
    if let Some(key) = store::overwritten() {
        return world.violate("object-overwritten", format!("{key} was uploaded twice"));
    }
    let mut property = "orphan";
    // An upload is in the store before it is in the metadata, and a backlog of uploads can take minutes.
    let uploaded = Cell::new(0);
    let checked = comes_about_after_backlog(
        &world.time_limit,
        || uploaded.get(),
        async || {
            let seen = inside::look(nodes).await?;
            let image = seen[0].image();
            let partitions = image.topics.values().flat_map(|topic| {
                (0..topic.partitions.len() as i32).map(|number| (topic.id, number))
            });
            let logs = partitions
                .clone()
                .filter_map(|(topic, number)| image.remote_log(topic, number));
            uploaded.set(logs.map(|log| log.end() as u64).sum());
            let objects = partitions.flat_map(|(topic, number)| {
                (0..).map_while(move |at| {
                    Some((
                        image.remote_object(topic, number, at)?.key,
                        (topic, number, at),
                    ))
                })
            });
            let is_excused = |(key, (topic, number, at)): &(String, _)| {
                !sweeps_soon
                    && store::has_expired(key)
                    && has_local_copy(&seen, *topic, *number, *at)
            };
            let listed = BTreeSet::from_iter(
                objects
                    .filter(|object| !is_excused(object))
                    .map(|(key, _)| key),
            );
            // A check that was given up may have completed late. The node's next start deletes its object.
            let stored = BTreeSet::from_iter(
                store::objects()
                    .into_keys()
                    .filter(|key| !key.starts_with("check/") && !key.contains("/markers/"))
                    .filter(|key| !key.starts_with(super::backup::DIRECTORY)),
            );
            property = if listed.is_subset(&stored) {
                "orphan"
            } else {
                "object-lost"
            };
            match listed
                .symmetric_difference(&stored)
                .find(|key| sweeps_soon || listed.contains(*key))
            {
                Some(key) => Err(format!(
                    "{key} is not both in the metadata and in the store"
                )),
                None if markers() > 3 * nodes.len() + 8 => {
                    Err("the store has too many markers".to_owned())
                }
                None if store::has_pending_changes() => {
                    Err("a request has yet to complete".to_owned())
                }
                None => Ok(()),
            }
        },
    );
    if let Err(what) = checked.await {
        world.violate(property, what);
    }
}

/// Returns true if a replica has all records of the partition's object with the index `at`.
fn has_local_copy(nodes: &[Node], topic: Uuid, number: i32, at: usize) -> bool {
    let Some(remote) = nodes[0].image().remote_log(topic, number) else {
        return false;
    };
    let segments = remote.segments();
    let start = segments[..at]
        .last()
        .map_or_else(|| remote.start(), |before| before.end);
    let replicas = nodes.iter().flat_map(Node::partitions);
    replicas
        .filter(|replica| (replica.topic_id, replica.number) == (topic, number))
        .filter_map(|replica| replica.log())
        .any(|log| log.start() <= start && log.end() >= segments[at].end)
}

fn markers() -> usize {
    let keys = store::objects().into_keys();
    keys.filter(|key| key.contains("/markers/")).count()
}
