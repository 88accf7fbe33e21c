//! Compares histories of the metadata. [`Image::place`] is the one comparison, and every predicate here builds on it.
//!
//! A history is a sequence of *runs*. A run is the consecutive commands of one controller process, which has a random boot id and numbers
//! its proposals. The image remembers the last command of each of its latest [`MAX_RUNS`] runs. A [`Point`] is text only in files and in
//! the object store, as a bookmark or a marker's key.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::{String, ToString};
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::lineage::{CommandId, Lineage, MAX_RUNS};
use super::state::Image;
use crate::ids::{BrokerId, MetaIndex};
use crate::remote::{Fork, Marker, Position};
use crate::wire::Uuid;

/// More controller processes than these do not run at the same time.
const MAX_CONCURRENT_CONTROLLERS: usize = 16;

/// A position in the history of a certain cluster.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Point {
    pub(crate) cluster_id: Uuid,
    pub(crate) at: Position,
}

impl Point {
    /// Parses a history marker's key. Also returns its writer, if it names one.
    pub(crate) fn of_marker(key: &str) -> Option<(Self, Option<BrokerId>)> {
        let Marker::History(at, writer) = Marker::parse(key)? else {
            return None;
        };
        let cluster_id = Uuid::parse(key.split_once('/')?.0)?;
        Some((Self { cluster_id, at }, writer))
    }

    /// Returns true if the image's latest controller process has proposed this point's command. Two histories never continue one run, so
    /// the image is there or will get there.
    pub(crate) fn is_in_latest_run_of(self, image: &Image) -> bool {
        image.position().is_some_and(|own| own.boot == self.at.boot)
    }

    fn of_bookmark(bookmark: &str) -> Option<Self> {
        Some(Self::of_marker(bookmark)?.0)
    }
}

/// Where a [`Point`] is, as an image sees it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Place {
    /// This cluster has passed it.
    Own,
    /// A cluster that this one was recovered from had passed it by then.
    Inherited,
    /// It may precede the runs that the image remembers. That is no evidence of another history, and no proof of this one.
    Forgotten,
    /// This history has not passed it. It is of another history, or ahead of this image.
    Foreign,
}

/// Points, and their place.
impl Image {
    /// Returns the present position, from the feature level on that tracks it.
    pub(crate) fn position(&self) -> Option<Position> {
        let (boot, sequence) = self.lineage.latest?;
        Some(Position {
            index: self.index,
            boot,
            sequence,
        })
    }

    fn point(&self) -> Option<Point> {
        let (cluster_id, at) = (self.cluster_id.unwrap_or_default(), self.position()?);
        Some(Point { cluster_id, at })
    }

    /// Returns a text that names the present point of this cluster's history, for [`Self::lacks_bookmark`].
    pub fn bookmark(&self) -> Option<String> {
        Some(Marker::History(self.position()?, None).key(self.cluster_id?))
    }

    /// Returns an image with only what bookmarks need.
    pub fn history(&self) -> Self {
        let (latest, earlier) = (self.lineage.latest, Arc::clone(&self.lineage.earlier));
        Self {
            cluster_id: self.cluster_id,
            index: self.index,
            lineage: Lineage {
                latest,
                earlier,
                recovery_point: self.lineage.recovery_point.clone(),
                ..Lineage::default()
            },
            ..Self::default()
        }
    }

    /// Places a point relative to this image's history.
    pub(crate) fn place(&self, Point { cluster_id, at }: Point) -> Place {
        let lineage = &self.lineage;
        let own = || lineage.earlier.iter().chain(&lineage.latest);
        let inherited = || lineage.recovery_point.iter().flat_map(|it| &*it.runs);
        let has_passed = |&(boot, last): &CommandId| boot == at.boot && at.sequence <= last;
        if own().any(has_passed) {
            return Place::Own;
        }
        if inherited().any(has_passed) {
            return Place::Inherited;
        }
        // The forgotten runs of a remembered process have lower sequence numbers.
        if own().chain(inherited()).any(|run| run.0 == at.boot) {
            return Place::Foreign;
        }
        let forgotten_until = match &lineage.recovery_point {
            _ if self.cluster_id == Some(cluster_id) => {
                (lineage.earlier.len() >= MAX_RUNS).then(|| last_forgotten_index(own(), self.index))
            }
            Some(point) if point.runs.len() >= MAX_RUNS => {
                Some(last_forgotten_index(inherited(), point.index))
            }
            _ => None,
        };
        match Some(at.index) <= forgotten_until {
            true => Place::Forgotten,
            false => Place::Foreign,
        }
    }
}

/// Returns the greatest index that may precede the remembered `runs`, which end at `end`.
///
/// The image does not store where they begin. One command for each run is a safe bound, but too weak alone:
///
/// 1. A cluster has had 1,000 controller runs over the years, and is at index 9,000,000.
/// 2. Its metadata is restored from a backup, while broker 3 stays down with a bookmark of index 9,000,500.
/// 3. Broker 3 returns at index 9,002,000. Its bookmark is over 1,000 commands old, but must not pass for a forgotten one.
///
/// So the sequence numbers count too. They can overstate the runs. A process may have had forgotten runs as well, so the busiest processes
/// are left out. And a refused proposal has a number but no index, so only half of the rest counts.
fn last_forgotten_index<'a>(
    runs: impl Iterator<Item = &'a CommandId>,
    end: MetaIndex,
) -> MetaIndex {
    let last_of_process: BTreeMap<u64, u64> = runs.copied().collect();
    let mut proposals = Vec::from_iter(last_of_process.into_values());
    proposals.sort_unstable();
    proposals.truncate(proposals.len().saturating_sub(MAX_CONCURRENT_CONTROLLERS));
    let commands = proposals.into_iter().fold(0, u64::saturating_add) / 2;
    MetaIndex(end.0.saturating_sub(commands.max(MAX_RUNS as u64)))
}

/// What bookmarks show.
impl Image {
    /// Returns true if a [`Self::bookmark`] is of this cluster, but not of this image's history.
    pub fn lacks_bookmark(&self, bookmark: &str) -> bool {
        Point::of_bookmark(bookmark).is_some_and(|point| {
            self.cluster_id == Some(point.cluster_id)
                && matches!(self.place(point), Place::Inherited | Place::Foreign)
        })
    }

    /// Returns true if a data directory with these bookmarks has been used with metadata that this cluster lacks.
    pub fn lacks_any_bookmark(&self, bookmarks: &[impl AsRef<str>]) -> bool {
        bookmarks.iter().any(|it| self.lacks_bookmark(it.as_ref()))
    }

    /// Returns true if neither this cluster nor one that it was recovered from has passed a [bookmark](Self::bookmark).
    pub fn has_never_passed(&self, bookmark: &str) -> bool {
        Point::of_bookmark(bookmark).is_some_and(|point| self.place(point) == Place::Foreign)
    }

    /// As [`Self::has_never_passed`], but false for another cluster's bookmark unless the image has a recovery point. A recovery below
    /// feature level 4 keeps none, so that cluster may be an ancestor.
    pub fn is_foreign_bookmark(&self, bookmark: &str) -> bool {
        Point::of_bookmark(bookmark).is_some_and(|point| {
            (self.has_recovery_point() || self.cluster_id == Some(point.cluster_id))
                && self.place(point) == Place::Foreign
        })
    }

    /// Returns the index that a directory with these [bookmarks](Self::bookmark) has reached, if they show that.
    ///
    /// A foreign bookmark counts too. A directory that is behind an index of this history is outdated in any history.
    pub(crate) fn index_of_bookmarks(&self, bookmarks: &[impl AsRef<str>]) -> Option<MetaIndex> {
        let latest_of = |cluster_id: Option<Uuid>| {
            let points = bookmarks
                .iter()
                .filter_map(|it| Point::of_bookmark(it.as_ref()));
            let points = points.filter(|point| cluster_id.is_none_or(|id| id == point.cluster_id));
            points.map(|point| point.at.index).max()
        };
        latest_of(Some(self.cluster_id?)).or_else(|| {
            // A recovered cluster continues the indexes of its ancestors, up to this point.
            let point = self.lineage.recovery_point.as_ref()?;
            let index = latest_of(Some(point.cluster_id)).or_else(|| latest_of(None))?;
            Some(index.min(point.index))
        })
    }

    /// Returns true if a broker has run on another directory since it wrote these bookmarks, and has reported none since.
    pub fn has_run_elsewhere(&self, broker: BrokerId, bookmarks: &[String]) -> bool {
        self.index_of_bookmarks(bookmarks)
            .and_then(|found| self.bookmark_after(broker, found))
            .is_some_and(|expected| expected.is_replaced)
    }
}

/// What other images and the object store's markers show.
impl Image {
    /// Returns true if this image is known to continue the history of `earlier`.
    pub(crate) fn descends_from(&self, earlier: &Self) -> bool {
        (earlier.point()).is_some_and(|point| self.place(point) == Place::Own)
    }

    /// Returns the history markers among these keys, unless they and this image can all belong to one history.
    pub fn fork_among<'a>(&self, keys: impl Iterator<Item = &'a str>) -> Option<Fork> {
        let markers = keys.filter_map(|key| {
            let (point, writer) = Point::of_marker(key)?;
            Some((self.place(point), (point.at, writer.is_some(), key)))
        });
        let (mut own, mut others) = (Vec::new(), Vec::new());
        for (place, marker) in markers {
            match place {
                Place::Own | Place::Forgotten => own.push(marker),
                Place::Inherited | Place::Foreign => others.push(marker),
            }
        }
        // A history deletes its earlier markers of each form, but may have stopped just before. Two histories never continue one
        // controller's run.
        let has_several_runs = [false, true].into_iter().any(|has_writer| {
            let is_of_form = |marker: &&(Position, bool, &str)| marker.1 == has_writer;
            let latest = own
                .iter()
                .filter(is_of_form)
                .max_by_key(|(at, ..)| at.index);
            let markers = others.iter().filter(is_of_form).chain(latest);
            BTreeSet::from_iter(markers.map(|(at, ..)| at.boot)).len() > 1
        });
        let names = |markers: &[(Position, bool, &str)]| {
            markers.iter().map(|(.., key)| key.to_string()).collect()
        };
        let has_passed_other = others.iter().any(|(at, ..)| at.index <= self.index);
        (has_several_runs || has_passed_other).then(|| Fork {
            own_markers: names(&own),
            other_markers: names(&others),
        })
    }

    /// Returns true if this cluster lacks a part of `former`'s history, and that may have lost records.
    ///
    /// Nodes that stop one after another always differ by their last entries, so those alone do not count.
    pub fn lacks_history_of(&self, former: &Self) -> bool {
        if (former.point()).is_some_and(|point| self.place(point) != Place::Foreign) {
            return false;
        }
        let Some(shared) = former.last_index_within(&self.all_runs()) else {
            // A recovery of metadata below feature level 4 keeps no history, but the level never falls.
            return former.metadata_version() > self.metadata_version()
                || former.cluster_id != self.cluster_id && self.lacks_partitions_of(former);
        };
        // The first write after that point has a bookmark of that very index.
        let before = MetaIndex(shared.0.saturating_sub(1));
        let has_run_since = former.brokers.iter().any(|(&id, broker)| {
            broker.epoch > shared.0 as i64 || former.bookmark_after(id, before).is_some()
        });
        let has_other_configs = match &self.lineage.recovery_point {
            Some(point) if former.cluster_id == Some(point.cluster_id) => {
                former.configs_crc() != point.configs_crc
            }
            _ => !self.differing_configs(former).is_empty(),
        };
        shared < former.index
            && (has_run_since || has_other_configs || self.lacks_partitions_of(former))
    }

    /// Returns the index up to which this history is that of `runs`, unless they share nothing. A refused proposal has used a sequence
    /// number too, so the result can be somewhat early.
    fn last_index_within(&self, runs: &[CommandId]) -> Option<MetaIndex> {
        let mut index = self.index.0;
        for (boot, last) in self.all_runs().into_iter().rev() {
            match runs.iter().rfind(|run| run.0 == boot) {
                Some(&(_, shared)) => {
                    return Some(MetaIndex(index.saturating_sub(last.saturating_sub(shared))));
                }
                None => index = index.saturating_sub(last),
            }
        }
        None
    }

    fn lacks_partitions_of(&self, other: &Self) -> bool {
        other.topics.values().any(|topic| {
            self.topic_by_id(topic.id)
                .is_none_or(|(_, own)| own.partitions.len() < topic.partitions.len())
        })
    }
}

#[cfg(test)]
mod tests;
