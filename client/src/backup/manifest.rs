//! The manifest of a cut. It is stored data: every later release must read each released version.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use highwater_core::Offset;
use serde::{Deserialize, Deserializer, Serialize};

use super::access::{Acl, Quota};
use super::document::Document;
use crate::mirror::{Configs, Durability, Groups, Place};

/// With its indexes, all that a restore needs. It refers to no other manifest.
#[derive(Default, Debug, Serialize, Deserialize)]
pub struct Manifest {
    pub(super) cluster_id: String,
    /// When the cut was taken, in milliseconds since the Unix epoch.
    pub time_ms: i64,
    pub topics: BTreeMap<String, Topic>,
    /// `None` if they were left out.
    pub(super) acls: Option<BTreeSet<Acl>>,
    pub(super) quotas: Option<Vec<Quota>>,
    /// The own configs of each share group, or `None` if the run could not read them. Its offsets are among those of the other groups.
    #[serde(default)]
    pub share_groups: BTreeMap<String, Option<Configs>>,
    /// False in formats 1 and 2, whose cuts can have a part of a transaction.
    #[serde(default)]
    pub(super) has_decided_commits: bool,
    pub warnings: BTreeSet<String>,
    /// Set in a checkpoint.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) unfinished: Option<Unfinished>,
}

impl Document for Manifest {
    const KIND: &str = "manifest";
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Unfinished {
    /// The name of the previous cut.
    pub(super) after: Option<String>,
    pub(super) is_full: bool,
}

#[derive(Default, Debug, Serialize, Deserialize)]
pub struct Topic {
    pub id: String,
    pub(super) configs: Configs,
    /// The topic's own configs that describe replicas and disks, or that Highwater lacks.
    pub(super) other_configs: Configs,
    /// Format 1 has neither of these.
    pub(super) replicas: Option<i16>,
    pub(super) min_insync_replicas: Option<i16>,
    pub partitions: Vec<Log>,
}

#[derive(Default, Debug, Serialize, Deserialize)]
pub struct Log {
    pub start: Offset,
    pub end: Offset,
    /// The leader epoch and the end of the last batch.
    pub(super) last: Option<(i32, Offset)>,
    /// A hash of that batch's header.
    pub(super) fingerprint: Option<u32>,
    /// The first offset of each open transaction, by producer id with bit 62 set.
    pub open: BTreeMap<i64, Offset>,
    /// The transactions that this cut aborts although it has their commit markers, in the order of those.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub excluded: Vec<Excluded>,
    /// From this offset on, the cut has only the records of transactions. The others may result from an excluded one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub plain_end: Option<Offset>,
    /// The size of the last full copy.
    pub(super) full_bytes: u64,
    /// Set while the partition is being copied from its start.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) full_copy: Option<FullCopy>,
    /// The size of all extents.
    #[serde(default)]
    pub bytes: u64,
    pub(super) newest: Option<Link>,
    /// Format 1 stores them here. For format 2, `index::load` reads them.
    #[serde(default, skip_serializing)]
    pub(super) extents: Vec<Extent>,
    /// Each group's committed offset and metadata.
    pub groups: BTreeMap<String, (Offset, String)>,
}

/// A transaction that was committed just after the cut, which may lack its other partitions. Later cuts have it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Excluded {
    pub marker: Offset,
    pub first: Offset,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct FullCopy {
    /// The records below this offset are in an earlier copy, or were deleted before the backup's first run.
    pub(super) expected_from: Offset,
    /// The time and the leader epoch of the first fetch.
    pub(super) began: Option<(i64, Option<i32>)>,
}

/// Names the index that has a partition's extents up to offset `end`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Link {
    pub(super) index: String,
    pub(super) end: Offset,
}

/// A range of an object, with whole record batches of one partition.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Deserialize)]
pub(super) struct Extent {
    #[serde(deserialize_with = "shared")]
    pub(super) object: Rc<str>,
    pub(super) position: u64,
    pub(super) len: u32,
    /// The CRC-32C of the range. A batch's own does not cover its offset.
    pub(super) crc: u32,
    /// The offset after its last batch.
    pub(super) end: Offset,
}

fn shared<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Rc<str>, D::Error> {
    String::deserialize(deserializer).map(Rc::from)
}

pub(super) fn total_len<'a>(extents: impl IntoIterator<Item = &'a Extent>) -> u64 {
    extents
        .into_iter()
        .map(|extent| u64::from(extent.len))
        .sum()
}

impl Log {
    /// Returns the empty log with which a full copy begins.
    pub(super) fn new(expected_from: Offset) -> Self {
        Self {
            full_bytes: u64::MAX,
            full_copy: Some(FullCopy {
                expected_from,
                began: None,
            }),
            ..Self::default()
        }
    }

    /// Returns the offset below which a restore has every committed record.
    pub fn stable(&self) -> Offset {
        let excluded = self.excluded.iter().map(|it| it.first);
        let first = self
            .open
            .values()
            .copied()
            .chain(excluded)
            .chain(self.plain_end)
            .min();
        first.map_or(self.end, |first| first.max(self.start))
    }

    pub(super) fn restart(&mut self) {
        *self = Self::new(self.expected_from());
    }

    /// Returns the first offset whose deletion in the cluster would leave its record uncopied.
    pub(super) fn expected_from(&self) -> Offset {
        self.full_copy
            .map_or(self.end, |copy| copy.expected_from.max(self.end))
    }

    /// Advances the log start, and drops the extents below it.
    pub(super) fn advance_start(&mut self, start: Offset) {
        self.start = self.start.max(start).min(self.end);
        let deleted = self
            .extents
            .partition_point(|extent| extent.end <= self.start);
        self.bytes = self
            .bytes
            .saturating_sub(total_len(&self.extents[..deleted]));
        self.extents.drain(..deleted);
    }
}

impl Topic {
    pub(super) fn durability(&self) -> Option<Durability> {
        Some(Durability {
            replicas: self.replicas?,
            min_isr: self.min_insync_replicas?,
        })
    }

    pub(super) fn has_policy(&self, policy: &str) -> bool {
        self.configs
            .get("cleanup.policy")
            .is_some_and(|list| list.contains(policy))
    }
}

impl Manifest {
    pub(super) fn log_mut(&mut self, place: &Place) -> Option<&mut Log> {
        let topic = self.topics.get_mut(place.0.as_str())?;
        topic.partitions.get_mut(place.1 as usize)
    }

    /// Returns the offsets of all groups.
    pub fn groups(&self) -> Groups {
        let mut groups = Groups::new();
        for (place, log) in self.logs() {
            for (group, (offset, metadata)) in &log.groups {
                let offsets = groups.entry(group.as_str().into()).or_default();
                offsets.insert(place.clone(), (*offset, metadata.as_str().into()));
            }
        }
        groups
    }

    pub(super) fn logs_mut(&mut self) -> impl Iterator<Item = &mut Log> {
        self.topics
            .values_mut()
            .flat_map(|topic| &mut topic.partitions)
    }

    pub fn logs(&self) -> impl Iterator<Item = (Place, &Log)> {
        (self.topics.iter()).flat_map(|(name, topic)| {
            (0..)
                .zip(&topic.partitions)
                .map(|(index, log)| (Place(name.as_str().into(), index), log))
        })
    }

    pub(super) fn extents(&self) -> impl Iterator<Item = &Extent> {
        self.logs().flat_map(|(_, log)| &log.extents)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_manifest_with_any_changed_or_missing_byte_is_rejected() {
        let bytes = Manifest::default().encode();
        assert!(Manifest::decode(&bytes).is_ok());
        for at in 0..bytes.len() {
            let mut changed = bytes.clone();
            changed[at] ^= 1;
            assert!(
                Manifest::decode(&changed).is_err() && Manifest::decode(&bytes[..at]).is_err(),
                "{at}"
            );
        }
        assert!(
            Manifest::decode(b"highwater-backup 4\n")
                .unwrap_err()
                .contains("later release")
        );
    }
}
