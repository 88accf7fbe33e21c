//! Tells whether `highwater recover` has left out a part of some node's former metadata.

use alloc::sync::Arc;
use alloc::vec::Vec;

use super::lineage::{CommandId, MAX_RUNS};
use super::state::Image;
use crate::command::TAGGED_FIELDS_METADATA_VERSION;
use crate::ids::MetaIndex;
use crate::wire::Uuid;

/// The metadata from which a cluster was recovered.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct RecoveryPoint {
    pub(super) cluster_id: Uuid,
    pub(super) index: MetaIndex,
    /// The last command of each of its runs, also from before earlier recoveries, oldest first.
    pub(super) runs: Arc<[CommandId]>,
    /// The cluster of an earlier attempt that this recovery corrects, or zero.
    pub(super) abandoned: Uuid,
}

impl Image {
    pub(super) fn as_recovery_point(&self) -> Option<RecoveryPoint> {
        let runs = self.all_runs();
        (self.metadata_version() >= TAGGED_FIELDS_METADATA_VERSION).then_some(RecoveryPoint {
            cluster_id: self.cluster_id?,
            index: self.index,
            runs: runs[runs.len().saturating_sub(MAX_RUNS)..].into(),
            abandoned: Uuid::ZERO,
        })
    }

    fn all_runs(&self) -> Vec<CommandId> {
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

    /// Names the cluster to which the founder belonged until this recovery. Unstable.
    #[doc(hidden)]
    pub fn abandon(&mut self, cluster_id: Uuid) {
        if let Some(point) =
            (self.lineage.recovery_point.as_mut()).filter(|point| point.cluster_id != cluster_id)
        {
            point.abandoned = cluster_id;
        }
    }

    /// Returns true if this cluster was recovered without a part of `former`'s history, and that may have lost records.
    ///
    /// Nodes that stop one after another always differ by their last entries, so those alone do not count. Unstable.
    #[doc(hidden)]
    pub fn was_recovered_before(&self, former: &Self) -> bool {
        let Some(point) = &self.lineage.recovery_point else {
            return false;
        };
        let Some(shared) = former.last_index_within(&self.all_runs()) else {
            return self.lacks_partitions_of(former);
        };
        let has_run_since = match &former.lineage.recovery_point {
            // Its brokers bring their logs along.
            Some(earlier) if former.cluster_id == Some(point.abandoned) => {
                earlier.index > point.index
            }
            _ => {
                former.brokers.iter().any(|(&id, broker)| {
                    broker.epoch > shared.0 as i64 || former.bookmark_after(id, shared).is_some()
                }) || self.lacks_configs_of(former)
            }
        };
        shared < former.index && (has_run_since || self.lacks_partitions_of(former))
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

    /// Compares the configs that can delete records.
    fn lacks_configs_of(&self, other: &Self) -> bool {
        let [own, others] = [self, other].map(|image| {
            image
                .configs
                .values()
                .flatten()
                .filter(|(key, _)| key.starts_with("log."))
        });
        own.ne(others)
            || other.topics.values().any(|topic| {
                self.topic_by_id(topic.id)
                    .is_some_and(|(_, own)| own.configs != topic.configs)
            })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::{LATEST_METADATA_VERSION, METADATA_VERSION, Record};
    use crate::ids::{BrokerId, ProposalId};
    use crate::image::Delta;
    use crate::remote::Marker;
    use crate::wire::live::{BookmarkRecord, BrokerRecord, TopicRecord};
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
        assert_eq!(
            Image::decode(recovered.encode().unwrap()).unwrap().lineage,
            recovered.lineage
        );
        let mut earlier_recovery = Image {
            cluster_id: Some(Uuid([3; 16])),
            ..recovered.clone()
        };
        assert!(!recovered.was_recovered_before(&earlier_recovery));
        apply(&mut earlier_recovery, &start(2));
        assert!(recovered.was_recovered_before(&earlier_recovery));
        recovered.abandon(Uuid([3; 16]));
        assert!(!recovered.was_recovered_before(&earlier_recovery));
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
        for (record, counts) in [
            (bookmark(1, 3), false),
            (bookmark(1, 4), true),
            (bookmark(2, 4), true),
            (start(2), true),
            (Record::Topic(TopicRecord::default()), true),
        ] {
            let mut former = backup.clone();
            apply(&mut former, &record);
            assert_eq!(fork.was_recovered_before(&former), counts, "{record:?}");
            assert_eq!(
                recovered.was_recovered_before(&former),
                counts,
                "{record:?}"
            );
        }
    }
}
