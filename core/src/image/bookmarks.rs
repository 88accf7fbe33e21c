//! How recent each broker's data directory must be.
//!
//! A snapshot of a running node's volume looks like a crash. So a broker that writes records keeps storing a bookmark, the index of its
//! metadata, and the controller records it once it is durable. A directory with an earlier bookmark is an old copy.

use super::state::Image;
use crate::ids::{BrokerId, MetaIndex};
use crate::wire::Uuid;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Bookmark {
    pub(crate) index: MetaIndex,
    /// The broker has registered with another directory or an old copy at `index`, and has reported no bookmark since.
    pub(crate) is_replaced: bool,
}

/// The metadata from which a cluster was recovered.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct RecoveryPoint {
    pub(super) cluster_id: Uuid,
    pub(super) index: MetaIndex,
    pub(super) founder: BrokerId,
}

impl Image {
    /// Returns a broker's bookmark, if it is later than `index`.
    pub(crate) fn bookmark_after(&self, broker: BrokerId, index: MetaIndex) -> Option<Bookmark> {
        let bookmark = self.lineage.bookmarks.get(&broker);
        bookmark.copied().filter(|bookmark| bookmark.index > index)
    }

    /// Returns true if a broker's bookmark of `index` has yet to be recorded.
    pub(crate) fn is_new_bookmark(&self, broker: BrokerId, index: MetaIndex) -> bool {
        self.metadata_version() >= crate::command::TAGGED_FIELDS_METADATA_VERSION
            && (1..=self.index.0).contains(&index.0)
            && (self.lineage.bookmarks.get(&broker))
                .is_none_or(|known| known.is_replaced || known.index < index)
    }

    /// Returns true if this cluster was recovered from an earlier point of `former`'s history, and that may have lost records.
    ///
    /// Nodes that stop one after another always differ by their last entries, so those alone do not count. Unstable.
    #[doc(hidden)]
    pub fn was_recovered_before(&self, former: &Image) -> bool {
        let point = self.lineage.recovery_point;
        let Some(point) = point.filter(|point| {
            Some(point.cluster_id) == former.cluster_id && point.index < former.index
        }) else {
            return false;
        };
        let has_later_run = former.brokers.iter().any(|(&id, broker)| {
            let counts = id == point.founder || !former.brokers.contains_key(&point.founder);
            broker.epoch > point.index.0 as i64
                || counts && former.bookmark_after(id, point.index).is_some()
        });
        has_later_run
            || former.topics.values().any(|later| {
                self.topic_by_id(later.id).is_none_or(|(_, topic)| {
                    topic.partitions.len() < later.partitions.len()
                        || topic.configs != later.configs
                })
            })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::{LATEST_METADATA_VERSION, METADATA_VERSION, Record};
    use crate::image::Delta;
    use crate::wire::live::{BookmarkRecord, BrokerRecord, TopicRecord};
    use crate::{Config, Wall};

    fn apply(image: &mut Image, record: &Record) {
        image.index.0 += 1;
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
        for (record, counts) in [
            (bookmark(1, 3), false),
            (bookmark(1, 4), true),
            (bookmark(2, 4), false),
            (start(2), true),
            (Record::Topic(TopicRecord::default()), true),
        ] {
            let mut former = backup.clone();
            apply(&mut former, &record);
            assert_eq!(
                recovered.was_recovered_before(&former),
                counts,
                "{record:?}"
            );
        }
    }
}
