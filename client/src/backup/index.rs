//! Indexes, which list each extent once.
//!
//! A manifest links each partition to the index with its newest extents, and that index links it to the one before. A reader follows
//! the links down to the partition's log start.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use futures_util::future::join_all;
use highwater_core::Offset;
use serde::{Deserialize, Serialize};

use super::archive::{Archive, INDEXES, PARALLEL};
use super::document::Document;
use super::manifest::{Extent, Link, Log, Manifest};
use crate::mirror::Result;

#[derive(Default, Serialize, Deserialize)]
struct Index {
    objects: Vec<String>,
    topics: BTreeMap<String, BTreeMap<usize, Entry>>,
}

impl Document for Index {
    const KIND: &str = "index";
}

#[derive(Serialize, Deserialize)]
struct Entry {
    previous: Option<Link>,
    /// The fields of each [`Extent`], with a position in `objects` for its object.
    extents: Vec<(usize, u64, u32, u32, Offset)>,
}

fn unindexed(log: &Log) -> &[Extent] {
    let indexed = log.newest.as_ref().map_or(0, |link| link.end);
    &log.extents[log.extents.partition_point(|extent| extent.end <= indexed)..]
}

/// Writes the extents that no index has yet, and links their partitions to it. `name` must sort after all earlier indexes.
pub(super) async fn write(archive: &Archive, name: &str, manifest: &mut Manifest) -> Result<()> {
    let (mut index, mut numbers) = (Index::default(), BTreeMap::new());
    for (place, log) in manifest
        .logs()
        .filter(|(_, log)| !unindexed(log).is_empty())
    {
        let extents = unindexed(log).iter().map(|extent| {
            let object = *numbers.entry(&extent.object).or_insert_with(|| {
                index.objects.push(extent.object.to_string());
                index.objects.len() - 1
            });
            (object, extent.position, extent.len, extent.crc, extent.end)
        });
        let entry = Entry {
            previous: log.newest.clone(),
            extents: extents.collect(),
        };
        index
            .topics
            .entry(place.0.to_string())
            .or_default()
            .insert(place.1 as usize, entry);
    }
    if index.topics.is_empty() {
        return Ok(());
    }
    archive
        .write(&format!("{INDEXES}{name}"), &index.encode())
        .await?;
    for log in manifest.logs_mut() {
        if let Some(last) = unindexed(log).last() {
            log.newest = Some(Link {
                index: name.to_owned(),
                end: last.end,
            });
        }
    }
    Ok(())
}

/// A partition whose links are being followed. Its extents are in reverse order meanwhile.
struct Walk<'a> {
    topic: &'a str,
    partition: usize,
    log: &'a mut Log,
    stop: Option<&'a Link>,
}

impl Walk<'_> {
    /// Queues the walk under the key of the link's index, or ends it.
    fn follow(self, link: Option<&Link>, waiting: &mut BTreeMap<String, Vec<Self>>) {
        match link.filter(|link| link.end > self.log.start && Some(*link) != self.stop) {
            Some(link) => waiting
                .entry(format!("{INDEXES}{}", link.index))
                .or_default()
                .push(self),
            None => self.log.extents.reverse(),
        }
    }
}

/// Gives a decoded manifest its extents, and returns the keys of their indexes.
///
/// It leaves out the indexed extents that the `earlier` cut has too, so that a pass over all cuts reads each index once.
pub(super) async fn load(
    archive: &Archive,
    manifest: &mut Manifest,
    earlier: Option<&Manifest>,
) -> Result<BTreeSet<String>> {
    let mut waiting = BTreeMap::new();
    for (topic, one) in &mut manifest.topics {
        for (partition, log) in one.partitions.iter_mut().enumerate() {
            let stop = earlier
                .and_then(|earlier| earlier.topics.get(topic)?.partitions.get(partition))
                .filter(|earlier| earlier.start <= log.start)
                .and_then(|earlier| earlier.newest.as_ref());
            if let Some(link) = log.newest.clone() {
                Walk {
                    topic,
                    partition,
                    log,
                    stop,
                }
                .follow(Some(&link), &mut waiting);
            }
        }
    }
    // A long chain would take one round trip for each link, so the preceding indexes are read ahead.
    let listed = match earlier {
        None => archive.list(INDEXES).await?,
        Some(_) => Vec::new(),
    };
    let (mut read, mut used) = (BTreeMap::new(), BTreeSet::new());
    while let Some((key, walks)) = waiting.pop_last() {
        if !read.contains_key(&key) {
            let before = listed[..listed.partition_point(|one| one.key < key)]
                .iter()
                .rev();
            let keys = before.take(PARALLEL - 1).map(|one| &one.key).chain([&key]);
            let reads = keys.map(async |key| (key.clone(), archive.document::<Index>(key).await));
            read = BTreeMap::from_iter(join_all(reads).await);
        }
        let index = read.remove(&key).expect("it was just read")?;
        let objects = Vec::from_iter(index.objects.into_iter().map(Rc::<str>::from));
        let malformed = || archive.failure(&key, "the index does not match the manifest");
        for walk in walks {
            let entry = (index.topics.get(walk.topic))
                .and_then(|topic| topic.get(&walk.partition))
                .filter(|entry| {
                    entry
                        .previous
                        .as_ref()
                        .is_none_or(|link| *link.index < key[INDEXES.len()..])
                })
                .ok_or_else(malformed)?;
            for &(object, position, len, crc, end) in entry.extents.iter().rev() {
                if end > walk.log.start {
                    let object = Rc::clone(objects.get(object).ok_or_else(malformed)?);
                    walk.log.extents.push(Extent {
                        object,
                        position,
                        len,
                        crc,
                        end,
                    });
                }
            }
            walk.follow(entry.previous.as_ref(), &mut waiting);
        }
        used.insert(key);
    }
    Ok(used)
}
