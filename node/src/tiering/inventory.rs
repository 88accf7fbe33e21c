//! Records which objects `highwater recover` has seen, so that those which reach the store later fail the health check.
//!
//! That happens if the store was still being copied, or the former cluster was still running. A store without an inventory is one that the
//! recovery has not seen, so all of its objects count. docs/internals/tiering.md has the format.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};
use std::sync::Weak;
use std::time::Duration;

use highwater_core::metadata::Image;
use highwater_core::remote::{
    ObjectName, TopicDirectory, marker_directory, successor_in, successor_marker,
};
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
    /// The first and the last object in each partition's directory. One that was missing between them counts as lost.
    partitions: BTreeMap<String, (ObjectName, ObjectName)>,
}

fn key(cluster: Uuid) -> String {
    marker_directory(cluster) + "inventory"
}

impl Inventory {
    /// Lists the objects of a cluster and its predecessors. Also returns the directories with objects that its own recovery has missed.
    pub(crate) async fn take(store: &Store, image: &Image) -> io::Result<(Self, Vec<String>)> {
        let cluster = image.cluster_id.unwrap_or_default();
        let (mut present, late) =
            Self::compare(store, cluster, image.predecessors().collect()).await?;
        present.add_cluster(store, cluster).await?;
        // The recovered cluster reads these as soon as they arrive.
        for topic in image.topics.values() {
            for number in 0..topic.partitions.len() as i32 {
                for object in (0..).map_while(|at| image.remote_object(topic.id, number, at)) {
                    present.add(&object.key);
                }
            }
        }
        Ok((present, late))
    }

    /// Lists the objects of a cluster's predecessors and of their other successors, and the directories that its inventory does not cover.
    async fn compare(
        store: &Store,
        cluster: Uuid,
        mut pending: Vec<Uuid>,
    ) -> io::Result<(Self, Vec<String>)> {
        let (mut present, mut seen) = (Self::default(), BTreeSet::from([cluster]));
        while let Some(other) = pending.pop() {
            if seen.insert(other) {
                let markers = store.list(&marker_directory(other)).await?;
                pending.extend(markers.iter().filter_map(|it| successor_in(&it.key)));
                present.add_cluster(store, other).await?;
            }
        }
        let late = match present.partitions.is_empty() {
            true => Vec::new(),
            false => Self::read(store, cluster).await?.missed(&present),
        };
        Ok((present, late))
    }

    async fn add_cluster(&mut self, store: &Store, cluster: Uuid) -> io::Result<()> {
        let mut topics = store.list(&format!("{cluster}/")).await?;
        topics.retain(|entry| TopicDirectory::parse(&entry.key).is_some());
        for topic in topics {
            let partitions = store.list(&topic.key).await?;
            for partition in partitions.iter().filter(|it| it.key.ends_with('/')) {
                for object in store.list(&partition.key).await? {
                    self.add(&object.key);
                }
            }
        }
        Ok(())
    }

    fn add(&mut self, key: &str) {
        let directory = key.trim_end_matches(|c| c != '/');
        if let Some(name) = ObjectName::parse(&key[directory.len()..]) {
            let range = self
                .partitions
                .entry(directory.to_owned())
                .or_insert((name, name));
            *range = (range.0.min(name), range.1.max(name));
        }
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

    /// A missing or corrupt inventory covers nothing.
    async fn read(store: &Store, cluster: Uuid) -> io::Result<Self> {
        let mut download = match store.download(&key(cluster), 0..u64::MAX).await {
            Err(error)
                if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::UnexpectedEof) =>
            {
                return Ok(Self::default());
            }
            download => download?,
        };
        let bytes = download
            .read(download.left().min(MAX_BYTES) as usize)
            .await?;
        Ok(str::from_utf8(&bytes)
            .ok()
            .and_then(Self::decode)
            .unwrap_or_default())
    }

    fn encode(&self) -> String {
        let lines = (self.partitions.iter())
            .map(|(directory, (first, last))| format!("{first} {last} {directory}\n"));
        [HEADER, &String::from_iter(lines), TRAILER].concat()
    }

    fn decode(text: &str) -> Option<Self> {
        let lines = text.strip_prefix(HEADER)?.strip_suffix(TRAILER)?.lines();
        let partitions = lines.map(|line| {
            let [first, last, directory] = Vec::from_iter(line.splitn(3, ' ')).try_into().ok()?;
            Some((
                directory.to_owned(),
                (ObjectName::parse(first)?, ObjectName::parse(last)?),
            ))
        });
        Some(Self {
            partitions: partitions.collect::<Option<_>>()?,
        })
    }
}

/// Writes the markers that a recovery without the store has left out. They keep a later restore from ignoring this cluster's objects.
pub(super) async fn mark_successors(store: &Store, lineage: &[Uuid]) -> io::Result<()> {
    for pair in lineage.windows(2) {
        let (key, markers) = (
            successor_marker(pair[0], pair[1]),
            store.list(&marker_directory(pair[0])).await?,
        );
        if markers.iter().all(|it| it.key != key) {
            store.upload(&key).finish().await?;
        }
    }
    Ok(())
}

/// Compares the store with a cluster's inventory while `is_wanted` lives. The wait doubles from `min_wait` to `max_wait`.
pub(super) async fn watch(
    store: Store,
    (cluster, predecessors): (Uuid, Vec<Uuid>),
    (min_wait, max_wait): (Duration, Duration),
    is_wanted: Weak<()>,
    events: Sender<Event>,
) {
    let mut wait = min_wait;
    while is_wanted.strong_count() > 0 {
        let _ = events.send(
            match Inventory::compare(&store, cluster, predecessors.clone()).await {
                Ok((_, late)) => Event::Unrecovered(late),
                Err(error) => {
                    wait = min_wait;
                    Event::CheckFailed(super::convert(&error))
                }
            },
        );
        clock::sleep(wait).await;
        wait = (2 * wait).min(max_wait);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn version_1(first: u8, last: u8, directory: &str) -> String {
        format!(
            "highwater inventory 1\n{first:020}-1-7.segment {last:020}-1-7.segment {directory}\nend\n"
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
