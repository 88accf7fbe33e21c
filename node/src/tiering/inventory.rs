//! Records which objects `highwater recover` has seen, so that those which reach the store later fail the health check.
//!
//! That happens if the store was still being copied, or the former cluster was still running. docs/tiered-storage.md has the format.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};
use std::time::Duration;

use highwater_core::remote::{ObjectName, TopicDirectory, marker_directory};
use highwater_core::wire::Uuid;

use super::Event;
use crate::io::clock;
use crate::io::store::Store;
use crate::runtime::Sender;

const HEADER: &str = "highwater inventory 1\n";
const TRAILER: &str = "end\n";
const MAX_BYTES: u64 = 256 << 20;

#[derive(PartialEq, Eq, Debug, Default)]
pub(crate) struct Inventory {
    /// The clusters that the recovered one replaces.
    clusters: BTreeSet<Uuid>,
    /// The first and the last object in each partition's directory. One that was missing between them counts as lost.
    partitions: BTreeMap<String, (ObjectName, ObjectName)>,
}

fn key(cluster: Uuid) -> String {
    marker_directory(cluster) + "inventory"
}

impl Inventory {
    /// Lists the objects of a cluster and its predecessors. Also returns the directories with objects that its own recovery has missed.
    pub(crate) async fn take(store: &Store, cluster: Uuid) -> io::Result<(Self, Vec<String>)> {
        let earlier = Self::read(store, cluster).await?.unwrap_or_default();
        let mut present = Self::default();
        present.add(store, &earlier.clusters).await?;
        let late = earlier.missed(&present);
        present.add(store, &[cluster].into()).await?;
        Ok((present, late))
    }

    async fn add(&mut self, store: &Store, clusters: &BTreeSet<Uuid>) -> io::Result<()> {
        self.clusters.extend(clusters);
        for cluster in clusters {
            let mut topics = store.list(&format!("{cluster}/")).await?;
            topics.retain(|entry| TopicDirectory::parse(&entry.key).is_some());
            for topic in topics {
                let partitions = store.list(&topic.key).await?.into_iter();
                for directory in partitions.map(|it| it.key).filter(|key| key.ends_with('/')) {
                    let objects = store.list(&directory).await?;
                    let names = (objects.iter())
                        .filter_map(|it| ObjectName::parse(it.key.strip_prefix(&directory)?));
                    if let Some(range) = names.clone().min().zip(names.max()) {
                        self.partitions.insert(directory, range);
                    }
                }
            }
        }
        Ok(())
    }

    /// Returns the directories in which a later inventory has further objects.
    fn missed(&self, later: &Self) -> Vec<String> {
        let grown = later.partitions.iter().filter(|(directory, now)| {
            (self.partitions.get(*directory)).is_none_or(|then| now.0 < then.0 || now.1 > then.1)
        });
        grown.map(|(directory, _)| directory.clone()).collect()
    }

    pub(crate) async fn write(&self, store: &Store, cluster: Uuid) -> io::Result<()> {
        let mut upload = store.upload(&key(cluster));
        upload.write(self.encode().as_bytes()).await?;
        upload.finish().await
    }

    async fn read(store: &Store, cluster: Uuid) -> io::Result<Option<Self>> {
        let key = key(cluster);
        let bytes = match store.download(&key, 0..u64::MAX).await {
            Ok(mut download) => {
                download
                    .read(download.left().min(MAX_BYTES) as usize)
                    .await?
            }
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(error),
        };
        let corrupt = || io::Error::new(ErrorKind::UnexpectedEof, format!("{key} is corrupt"));
        let decoded = str::from_utf8(&bytes).ok().and_then(Self::decode);
        decoded.map(Some).ok_or_else(corrupt)
    }

    fn encode(&self) -> String {
        let clusters = self.clusters.iter().map(|id| format!("{id}\n"));
        let partitions = (self.partitions.iter())
            .map(|(directory, (first, last))| format!("{first} {last} {directory}\n"));
        [
            HEADER,
            &String::from_iter(clusters.chain(partitions)),
            TRAILER,
        ]
        .concat()
    }

    fn decode(text: &str) -> Option<Self> {
        let mut inventory = Self::default();
        for line in text.strip_prefix(HEADER)?.strip_suffix(TRAILER)?.lines() {
            if let [first, last, directory] = Vec::from_iter(line.splitn(3, ' '))[..] {
                let range = (ObjectName::parse(first)?, ObjectName::parse(last)?);
                inventory.partitions.insert(directory.to_owned(), range);
            } else {
                inventory.clusters.insert(Uuid::parse(line)?);
            }
        }
        Some(inventory)
    }
}

/// Compares the store with a cluster's inventory for as long as that exists. The wait doubles from `min_wait` to `max_wait` while they agree.
pub(super) async fn watch(
    store: Store,
    cluster: Uuid,
    (min_wait, max_wait): (Duration, Duration),
    events: Sender<Event>,
) {
    let (mut wait, mut reported) = (min_wait, Vec::new());
    loop {
        let (late, is_settled) = match late_directories(&store, cluster).await {
            Ok(None) => break,
            Ok(Some(late)) if late.is_empty() => (late, true),
            Ok(Some(late)) => (late, false),
            Err(error) => {
                let _ = events.send(Event::CheckFailed(super::convert(&error)));
                match error.kind() {
                    ErrorKind::UnexpectedEof => (vec![key(cluster)], false),
                    _ => (reported.clone(), false),
                }
            }
        };
        if late != reported {
            if let Some(directory) = late.first() {
                tracing::error!(
                    event = "remote_objects_unrecovered",
                    directory,
                    inventory = key(cluster),
                    "objects have reached the store after the recovery; see docs/operations.md#unrecovered-objects"
                );
            }
            let _ = events.send(Event::Unrecovered(late.clone()));
            reported = late;
        }
        clock::sleep(if is_settled { wait } else { min_wait }).await;
        wait = (2 * wait).min(max_wait);
    }
    let _ = events.send(Event::Unrecovered(Vec::new()));
}

/// Returns `None` if the cluster has no inventory.
async fn late_directories(store: &Store, cluster: Uuid) -> io::Result<Option<Vec<String>>> {
    let Some(recorded) = Inventory::read(store, cluster).await? else {
        return Ok(None);
    };
    let mut present = Inventory::default();
    present.add(store, &recorded.clusters).await?;
    Ok(Some(recorded.missed(&present)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn version_1(first: u8, last: u8, directory: &str) -> String {
        format!(
            "highwater inventory 1\nfYiG3K7IBfzUcScjT0f7RA\n{first:020}-1-7.segment {last:020}-1-7.segment {directory}\nend\n"
        )
    }

    #[test]
    fn only_objects_outside_the_recorded_ranges_were_missed() {
        let text = version_1(10, 20, "a/0/");
        let recorded = Inventory::decode(&text).unwrap();
        assert_eq!(recorded.encode(), text);
        assert!((0..text.len()).all(|len| Inventory::decode(&text[..len]).is_none()));
        for (first, last, directory, missed) in [
            (10, 20, "a/0/", 0),
            (20, 20, "a/0/", 0),
            (0, 20, "a/0/", 1),
            (10, 30, "a/0/", 1),
            (10, 20, "a/1/", 1),
        ] {
            let later = Inventory::decode(&version_1(first, last, directory)).unwrap();
            assert_eq!(recorded.missed(&later).len(), missed);
        }
    }
}
