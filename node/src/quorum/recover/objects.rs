//! Compares the metadata that is to be recovered with the object store, which may know of a later history.

use std::collections::BTreeSet;
use std::io;

use highwater_core::metadata::Image;
use highwater_core::mirror;
use highwater_core::remote::{
    Fork, ObjectIndex, ObjectName, TopicDirectory, marker_directory, successor_in, successor_marker,
};
use highwater_core::wire::Uuid;

use super::{Recovered, refuse};
use crate::config::settings::Settings;
use crate::io::store::Store;
use crate::tiering::read_index;

/// How an operator recovers without the object store.
const WITHOUT_STORE: &str =
    "with --override remote.log.storage.url= the objects that the metadata lacks stay unlisted";

pub(super) fn store_error(error: io::Error) -> io::Error {
    io::Error::other(format!(
        "cannot use the object store: {error}; {WITHOUT_STORE}"
    ))
}

pub(super) fn has_tiered_topic(image: &Image) -> bool {
    (image.topics.values()).any(|topic| image.remote_log(topic.id, 0).is_some())
}

/// Returns the cluster's object store, if one is set. Even without a tiered topic, it may know of an earlier recovery.
pub(super) async fn find_store(settings: &Settings, image: &Image) -> io::Result<Option<Store>> {
    if !settings.config.has_remote_storage {
        if has_tiered_topic(image) && !settings.config.has_turned_store_off {
            refuse(&format!(
                "the metadata has tiered topics: set remote.log.storage.url as on the brokers; {WITHOUT_STORE}"
            ))?;
        }
        return Ok(None);
    }
    let store = settings.open_store().map_err(store_error)?;
    if let Some(marker) = image.store_marker() {
        let listed = store.list(marker.trim_end_matches(|c| c != '/')).await;
        if !listed
            .map_err(store_error)?
            .iter()
            .any(|entry| entry.key == marker)
        {
            refuse(&format!(
                "the object store is not this cluster's, because it lacks {marker}: correct remote.log.storage.url, or mount its volume; {WITHOUT_STORE}"
            ))?;
        }
    } else {
        let directory = marker_directory(image.cluster_id.unwrap_or_default());
        store.list(&directory).await.map_err(store_error)?;
    }
    Ok(Some(store))
}

/// Returns a text for each kind of object that the recovered cluster would leave out. `contested` is the result of
/// [`adopt_later_objects`], and `late` has the directories with objects that an earlier recovery has missed.
///
/// # Errors
/// If the store fails, or an earlier recovery has objects.
pub(super) async fn left_out(
    store: &Store,
    image: &Image,
    contested: Option<Contested>,
    late: &[String],
) -> io::Result<Vec<String>> {
    check_successors(store, image.cluster_id.unwrap_or_default()).await?;
    let contested = contested.map(|Contested { fork, partitions }| {
        let own = fork.own_markers.iter().map(|key| format!("{key} (this metadata's)"));
        format!(
            "the unlisted objects of {} may be of another history than the replicas, because the store has the history markers {} \
             (see docs/internals/recovery.md#two-histories-in-the-store)",
            partitions.join(", "),
            Vec::from_iter(own.chain(fork.other_markers)).join(", ")
        )
    });
    let late = (!late.is_empty()).then(|| {
        let directories = late.join(", ");
        format!("an earlier recovery has not seen the objects in {directories} (see docs/troubleshooting.md#unrecovered-objects)")
    });
    Ok(contested
        .into_iter()
        .chain(late)
        .chain(objects_of_source(store, image).await?)
        .chain(unknown_objects(store, image).await?)
        .collect())
}

/// Describes the objects of the node's present cluster, if that has another id than `image`. A recovery with `--new-cluster` leaves no
/// successor marker, but may have uploaded the only copy of earlier records.
pub(super) fn objects_of_other_cluster(own: &Image, image: &Image) -> Option<String> {
    let id = own.cluster_id?;
    (own.public_cluster_id() != image.public_cluster_id() && own.has_own_objects())
        .then(|| format!("this node's present cluster has objects in {id}/, which can have the only copy of earlier records too"))
}

/// Describes the objects that `--new-cluster` has not looked at. A recovery that follows it at once is probably meant to correct it.
async fn objects_of_source(store: &Store, image: &Image) -> io::Result<Option<String>> {
    let Some(id) = image.source_of_new_cluster() else {
        return Ok(None);
    };
    let entries = store.list(&format!("{id}/")).await.map_err(store_error)?;
    let has_objects = entries
        .iter()
        .any(|entry| TopicDirectory::parse(&entry.key).is_some());
    Ok(has_objects.then(|| format!("this metadata is the result of --new-cluster, so it lacks any later objects in {id}/ (to undo that, name its former.* directory with --from)")))
}

/// Refuses if an earlier recovery has continued this cluster, and has uploaded records that this one would leave out.
async fn check_successors(store: &Store, cluster_id: Uuid) -> io::Result<()> {
    let (mut pending, mut seen) = (vec![cluster_id], BTreeSet::new());
    while let Some(former) = pending.pop() {
        let directory = marker_directory(former);
        for marker in store.list(&directory).await.map_err(store_error)? {
            let Some(id) = successor_in(&marker.key).filter(|id| seen.insert(*id)) else {
                continue;
            };
            let entries = store.list(&format!("{id}/")).await.map_err(store_error)?;
            let topics = entries
                .iter()
                .filter_map(|entry| TopicDirectory::parse(&entry.key));
            let topics = Vec::from_iter(topics.map(|topic| topic.name));
            if !topics.is_empty() {
                refuse(&format!(
                    "an earlier recovery has continued this metadata as the cluster with the internal id {id}, whose objects of {} \
                     would be left out, although they can have the only copy of earlier records too: recover that cluster's metadata \
                     instead, or delete {} from the store to go on without them",
                    topics.join(", "),
                    marker.key
                ))?;
            }
            pending.push(id);
        }
    }
    Ok(())
}

/// Describes the objects of topics or partitions that were created, or first tiered, after the metadata, if the store has any.
async fn unknown_objects(store: &Store, image: &Image) -> io::Result<Option<String>> {
    let cluster = format!("{}/", image.cluster_id.unwrap_or_default());
    let mut unknown = Vec::new();
    for entry in store.list(&cluster).await.map_err(store_error)? {
        let Some(TopicDirectory { name, topic_id, .. }) = TopicDirectory::parse(&entry.key) else {
            continue;
        };
        if image.is_unknown_directory(&entry.key) {
            unknown.push(name);
        } else if image.remote_log(topic_id, 0).is_some() {
            for partition in store.list(&entry.key).await.map_err(store_error)? {
                let number = (partition.key.strip_prefix(&entry.key))
                    .and_then(|rest| rest.strip_suffix('/')?.parse().ok())
                    .filter(|number| image.partition(topic_id, *number).is_none());
                unknown.extend(number.map(|number| format!("{name}-{number}")));
            }
        }
    }
    let names = unknown.join(", ");
    Ok((!unknown.is_empty())
        .then(|| format!("the metadata does not know the objects of {names} in {cluster}")))
}

/// Returns true if a joining node's store has objects of its `former` cluster, and no trace of the recovery that has made `joined`.
pub(super) async fn has_ignored_store(
    settings: &Settings,
    former: &Image,
    joined: Uuid,
) -> io::Result<bool> {
    // Before feature level 3, a recovery leaves no trace.
    let is_checked = settings.config.has_remote_storage && former.bookmark().is_some();
    let Some(former) = former.cluster_id.filter(|id| is_checked && *id != joined) else {
        return Ok(false);
    };
    let store = settings.open_store()?;
    let (entries, successor) = (
        store.list(&format!("{former}/")).await?,
        successor_marker(former, joined),
    );
    Ok(
        (entries.iter()).any(|entry| TopicDirectory::parse(&entry.key).is_some())
            && (store.list(&marker_directory(former)).await?.iter())
                .all(|entry| entry.key != successor)
            && store.list(&format!("{joined}/")).await?.is_empty(),
    )
}

/// The partitions with unlisted objects that may be of either history of a fork.
pub(super) struct Contested {
    fork: Fork,
    partitions: Vec<String>,
}

/// Lists the objects that continue the remote logs. The replicas may have deleted their local copies of those records.
///
/// Two histories use the same offsets and leader epochs, so no replica would notice the other one's records. Returns the partitions that
/// are left as they are for that reason.
pub(super) async fn adopt_later_objects(
    image: &mut Image,
    store: &Store,
    found: &mut Recovered,
) -> io::Result<Option<Contested>> {
    let markers = store
        .list(&marker_directory(image.cluster_id.unwrap_or_default()))
        .await?;
    let fork = image.fork_among(markers.iter().map(|marker| marker.key.as_str()));
    let mut partitions = Vec::new();
    let topics = Vec::from_iter(
        image
            .topics
            .values()
            .map(|topic| (topic.id, topic.partitions.len() as i32)),
    );
    for (topic, number) in topics
        .into_iter()
        .flat_map(|(id, count)| (0..count).map(move |number| (id, number)))
    {
        let (Some(directory), Some(log)) = (
            image.remote_directory(topic, number),
            image.remote_log(topic, number),
        ) else {
            continue;
        };
        let (mut objects, mut has_unlisted) = (Vec::new(), false);
        for entry in store.list(&directory).await? {
            let name = entry
                .key
                .strip_prefix(&directory)
                .and_then(ObjectName::parse);
            has_unlisted |= name.is_some_and(|name| log.omits(name));
            if let Some(name) =
                name.filter(|name| log.segments().is_empty() || name.base >= log.end())
            {
                let index = read_index(store, &entry).await;
                let index = index.map_err(|error| io::Error::other(error.message))?;
                if index.fields().end_offset > log.end() {
                    found
                        .later_configs
                        .extend(differing_cleanup(image, topic, &index));
                }
                objects.push((name.base, index.segment(name.upload)));
            }
        }
        let name = image.topic_by_id(topic).map_or("", |(name, _)| name);
        let partition = format!("{name}-{number}");
        if has_unlisted && fork.is_some() {
            partitions.push(partition);
            continue;
        }
        let (count, gaps) = image.adopt_across_gaps(topic, number, objects);
        found.later_objects += count;
        (found.gaps).extend(gaps.into_iter().map(|gap| (partition.clone(), gap)));
    }
    let fork = fork.filter(|_| !partitions.is_empty());
    Ok(fork.map(|fork| Contested { fork, partitions }))
}

/// Describes the retention, cleanup and mirror configs with which an object was uploaded, where the metadata has others.
fn differing_cleanup(image: &Image, topic_id: Uuid, object: &ObjectIndex) -> Vec<String> {
    let describe = |key: &str| {
        let (name, topic) = image.topic_by_id(topic_id)?;
        let later = object
            .fields()
            .configs
            .iter()
            .find(|it| &*it.name == key)
            .map(|it| &it.value);
        (later != topic.configs.get(key)).then(|| match later {
            Some(value) => format!("topic {name} {key}={value}"),
            None => format!("topic {name} {key} unset"),
        })
    };
    [
        "retention.ms",
        "retention.bytes",
        "cleanup.policy",
        "min.compaction.lag.ms",
        "delete.retention.ms",
        mirror::SOURCE,
        mirror::WAY_BACK,
    ]
    .into_iter()
    .filter_map(describe)
    .collect()
}
