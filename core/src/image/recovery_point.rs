//! What `highwater recover` has started from, and how a node's former metadata differs from the cluster's.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::lineage::{CommandId, MAX_RUNS};
use super::state::Image;
use crate::command::TAGGED_FIELDS_METADATA_VERSION;
use crate::ids::{BrokerId, MetaIndex};
use crate::wire::generated::LaterMetadataRecord;
use crate::wire::{Str, Uuid};

/// The metadata from which a cluster was recovered.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct RecoveryPoint {
    pub(super) cluster_id: Uuid,
    pub(super) index: MetaIndex,
    /// The last command of each of its runs, also from before earlier recoveries, oldest first.
    pub(super) runs: Arc<[CommandId]>,
    /// Shows that the cluster has run with other configs than later metadata, even if an operator has corrected them since.
    pub(super) configs_crc: u32,
}

impl Image {
    pub(super) fn as_recovery_point(&self) -> Option<RecoveryPoint> {
        let runs = self.all_runs();
        (self.metadata_version() >= TAGGED_FIELDS_METADATA_VERSION).then_some(RecoveryPoint {
            cluster_id: self.cluster_id?,
            index: self.index,
            configs_crc: self.configs_crc(),
            runs: runs[runs.len().saturating_sub(MAX_RUNS)..].into(),
        })
    }

    /// Covers the same configs as [`Self::differing_configs`].
    pub(super) fn configs_crc(&self) -> u32 {
        let topics = self
            .topics
            .iter()
            .map(|(name, topic)| (name, &topic.configs, ""));
        let brokers = self
            .configs
            .iter()
            .map(|((_, name), configs)| (name, configs, "log."));
        let mut crc = 0;
        for (name, configs, prefix) in topics.chain(brokers) {
            for (key, value) in configs.iter().filter(|(key, _)| key.starts_with(prefix)) {
                crc = crc32c::crc32c_append(crc, format!("{name} {key}={value}\n").as_bytes());
            }
        }
        crc
    }

    pub(super) fn all_runs(&self) -> Vec<CommandId> {
        let inherited = self
            .lineage
            .recovery_point
            .iter()
            .flat_map(|point| &*point.runs);
        inherited
            .chain(&*self.lineage.earlier)
            .chain(&self.lineage.latest)
            .copied()
            .collect()
    }

    /// Returns true if the cluster was recovered at feature level 4 or later.
    pub fn has_recovery_point(&self) -> bool {
        self.lineage.recovery_point.is_some()
    }

    /// Returns the cluster that a recovery has made a new cluster of, until that first runs.
    pub fn source_of_new_cluster(&self) -> Option<Uuid> {
        let source = self.lineage.recovery_point.as_ref()?.cluster_id;
        (self.lineage.latest.is_none() && self.predecessors().all(|id| id != source))
            .then_some(source)
    }

    pub(super) fn apply_later_metadata(&mut self, record: &LaterMetadataRecord) {
        let (nodes, id) = (&mut self.lineage.later_metadata, BrokerId(record.node_id));
        nodes.remove(&id);
        nodes.extend(record.is_reported.then_some(id));
    }

    /// Returns the nodes whose evidence of later metadata the controller has recorded.
    pub fn later_metadata_nodes(&self) -> &BTreeSet<BrokerId> {
        &self.lineage.later_metadata
    }

    /// Returns true if the controller has yet to record whether a node has evidence of later metadata.
    pub(crate) fn is_later_metadata_unrecorded(&self, node: BrokerId, is_reported: bool) -> bool {
        self.lineage.later_metadata.contains(&node) != is_reported
    }

    /// Returns true if `other` lists objects in its own directory that this cluster may not list.
    pub fn may_lack_objects_of(&self, other: &Self) -> bool {
        let is_ahead = |topic_id, number| {
            let [own, others] =
                [self, other].map(|it| it.remote_log(topic_id, number).map_or(0, |log| log.end()));
            own < others
        };
        other.has_own_objects()
            && (self.predecessors().all(|id| Some(id) != other.cluster_id)
                || other.topics.values().any(|topic| {
                    (0..topic.partitions.len() as i32).any(|number| is_ahead(topic.id, number))
                }))
    }

    /// Describes `other`'s values of the topic configs and the brokers' `log.*` configs in which it differs.
    pub fn differing_configs(&self, other: &Self) -> Vec<String> {
        let (mut found, empty) = (Vec::new(), BTreeMap::new());
        for resource in BTreeSet::from_iter(self.configs.keys().chain(other.configs.keys())) {
            let [own, others] = [self, other].map(|it| it.configs.get(resource).unwrap_or(&empty));
            let name = if resource.1.is_empty() {
                "all"
            } else {
                &resource.1
            };
            let changes = differences(own, others).filter(|it| it.starts_with("log."));
            found.extend(changes.map(|it| format!("broker {name} {it}")));
        }
        for topic in other.topics.values() {
            if let Some((name, own)) = self.topic_by_id(topic.id) {
                found.extend(
                    differences(&own.configs, &topic.configs)
                        .map(|it| format!("topic {name} {it}")),
                );
            }
        }
        found
    }
}

fn differences(
    own: &BTreeMap<Str, Str>,
    other: &BTreeMap<Str, Str>,
) -> impl Iterator<Item = String> {
    let set = other
        .iter()
        .filter(|(key, value)| own.get(*key) != Some(value));
    let unset = own.keys().filter(|key| !other.contains_key(*key));
    (set.map(|(key, value)| format!("{key}={value}")))
        .chain(unset.map(|key| format!("{key} unset")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::{LATEST_METADATA_VERSION, METADATA_VERSION, Record};
    use crate::ids::ProposalId;
    use crate::image::Delta;
    use crate::remote::Marker;
    use crate::wire::generated::{BookmarkRecord, BrokerRecord, TopicRecord};
    use crate::{Config, Wall};

    fn apply(image: &mut Image, record: &Record) {
        image.index.0 += 1;
        let (boot, last) = image.lineage.latest.unwrap_or((image.index.0, 0));
        image.lineage.on_applied(ProposalId {
            broker: BrokerId(1),
            boot,
            seq: last + 1,
        });
        image.apply_record(record, &mut Delta::default());
    }

    #[test]
    fn differing_configs_are_described_with_the_other_metadatas_values() {
        let image = |configs: [(&'static str, &'static str); 3]| {
            let (mut image, resource) = (
                Image::default(),
                (crate::image::configs::ResourceType::Broker, "".into()),
            );
            image.configs.insert(
                resource,
                configs
                    .map(|(key, value)| (key.into(), value.into()))
                    .into(),
            );
            image
        };
        let own = image([("log.a", "1"), ("log.b", "1"), ("log.c", "1")]);
        let other = image([("log.a", "1"), ("log.b", "2"), ("ssl.c", "1")]);
        assert_eq!(
            own.differing_configs(&other),
            ["broker all log.b=2", "broker all log.c unset"]
        );
    }

    #[test]
    fn later_metadata_counts_if_it_may_stand_for_lost_records() {
        let start = |broker_id| {
            Record::Broker(BrokerRecord {
                broker_id,
                ..Default::default()
            })
        };
        let bookmark = |broker_id, index| Record::Bookmark(BookmarkRecord { broker_id, index });
        let mut backup = Image {
            cluster_id: Some(Uuid([1; 16])),
            ..Image::default()
        };
        (backup.features).insert(METADATA_VERSION.into(), LATEST_METADATA_VERSION);
        [start(1), start(2), bookmark(1, 2)]
            .iter()
            .for_each(|record| apply(&mut backup, record));
        let mut recovered = backup.clone();
        recovered.recover(
            Uuid([2; 16]),
            true,
            &Config::new(BrokerId(1), "h", 1),
            Wall(0),
        );
        assert!(
            recovered
                .bookmark_after(BrokerId(1), MetaIndex(1))
                .is_some()
        );
        recovered.lineage.later_metadata.insert(BrokerId(2));
        assert_eq!(
            Image::decode(recovered.encode().unwrap()).unwrap().lineage,
            recovered.lineage
        );
        let mut earlier_recovery = Image {
            cluster_id: Some(Uuid([3; 16])),
            ..recovered.clone()
        };
        assert!(!recovered.lacks_history_of(&earlier_recovery));
        apply(&mut earlier_recovery, &start(2));
        assert!(recovered.lacks_history_of(&earlier_recovery));
        assert!(backup.lacks_history_of(&earlier_recovery));
        assert!(
            Image::default().lacks_history_of(&backup)
                && !backup.lacks_history_of(&Image::default())
        );
        // The backup has run for longer than its original, and was then recovered twice.
        let mut fork = backup.clone();
        fork.lineage.on_applied(ProposalId {
            broker: BrokerId(1),
            boot: 99,
            seq: 9,
        });
        fork.index.0 += 9;
        for id in [4, 5] {
            fork.recover(
                Uuid([id; 16]),
                true,
                &Config::new(BrokerId(1), "h", 1),
                Wall(0),
            );
        }
        let found = [(1, 72), (2, 7)].map(|(cluster, index)| {
            let at = crate::remote::Position {
                index: MetaIndex(index),
                boot: 1,
                sequence: 1,
            };
            Marker::History(at, None).key(Uuid([cluster; 16]))
        });
        assert_eq!(recovered.index_of_bookmarks(&found), Some(MetaIndex(7)));
        assert_eq!(
            recovered.index_of_bookmarks(&found[..1]),
            Some(backup.index)
        );
        assert_eq!(fork.index_of_bookmarks(&found[1..]), Some(MetaIndex(7)));
        let (mut former, mut corrected) = (backup.clone(), recovered.clone());
        apply(&mut former, &bookmark(2, 2));
        former.configs.insert(
            (crate::image::configs::ResourceType::Broker, "".into()),
            [("log.retention.ms".into(), "-1".into())].into(),
        );
        corrected.configs.clone_from(&former.configs);
        assert!(corrected.lacks_history_of(&former));
        for (record, counts) in [
            (bookmark(2, 2), false),
            (bookmark(1, 3), true),
            (bookmark(2, 4), true),
            (start(2), true),
            (Record::Topic(TopicRecord::default()), true),
        ] {
            let mut former = backup.clone();
            assert!(!fork.has_never_passed(&former.bookmark().unwrap()));
            apply(&mut former, &record);
            assert!(fork.has_never_passed(&former.bookmark().unwrap()));
            assert_eq!(fork.lacks_history_of(&former), counts, "{record:?}");
            assert_eq!(recovered.lacks_history_of(&former), counts, "{record:?}");
        }
    }
}
