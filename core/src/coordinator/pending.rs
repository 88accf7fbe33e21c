//! Offsets that were committed in transactions (KIP-98, KIP-447). They count once those do, unless something was written of the same partition
//! since: the latest record counts, however long its transaction took, as it would after the log was compacted (KAFKA-5247).

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use super::offsets::Committed;
use crate::ids::Offset;
use crate::mutant;
use crate::wire::{Str, Uuid};

/// A group, and a partition of a topic.
pub(super) type OffsetKey = (Str, Str, i32);

/// Offsets whose transactions are open.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Pending {
    /// By producer: where its record lies, and what it says.
    places: BTreeMap<OffsetKey, BTreeMap<i64, (Offset, Committed)>>,
    producers: BTreeMap<i64, BTreeSet<OffsetKey>>,
}

impl Pending {
    /// Returns the highest offset that an open transaction would commit, for each group, topic and partition.
    pub(crate) fn highest(&self) -> impl Iterator<Item = (&OffsetKey, Offset)> {
        (self.places.iter())
            .filter_map(|(key, all)| Some((key, all.values().map(|(_, it)| it.offset).max()?)))
    }

    /// A producer has committed an offset in its transaction: `at` is where that is written.
    pub(super) fn add(
        &mut self,
        producer: i64,
        place: OffsetKey,
        at: Offset,
        committed: Committed,
    ) {
        let places = self.producers.entry(producer).or_default();
        places.insert(place.clone());
        let of_place = self.places.entry(place).or_default();
        of_place.insert(producer, (at, committed));
    }

    /// Something was written of a partition at `at`: what was written before will never count.
    pub(super) fn supersede(&mut self, place: &OffsetKey, at: Offset) {
        mutant!(T14PendingWins => return);
        let Some(of_place) = self.places.get_mut(place) else {
            return;
        };
        let producers = &mut self.producers;
        of_place.retain(|producer, (written, _)| {
            let stays = *written > at;
            if !stays && let Some(places) = producers.get_mut(producer) {
                places.remove(place);
                if places.is_empty() {
                    producers.remove(producer);
                }
            }
            stays
        });
        if of_place.is_empty() {
            self.places.remove(place);
        }
    }

    /// The transaction of a producer has ended: what it committed, and where that is written.
    pub(super) fn end(&mut self, producer: i64) -> Vec<(OffsetKey, Offset, Committed)> {
        let places = self.producers.remove(&producer).unwrap_or_default();
        let take = |place: OffsetKey| {
            let of_place = self.places.get_mut(&place)?;
            let (at, committed) = of_place.remove(&producer)?;
            if of_place.is_empty() {
                self.places.remove(&place);
            }
            Some((place, at, committed))
        };
        places.into_iter().filter_map(take).collect()
    }

    /// True if it is open where a group is in a partition.
    pub(crate) fn has(&self, group: &Str, topic: &Str, partition: i32) -> bool {
        let place = (group.clone(), topic.clone(), partition);
        !self.places.is_empty() && self.places.contains_key(&place)
    }

    /// Groups of which it is open where they are, some more than once.
    pub(crate) fn groups(&self) -> impl Iterator<Item = &Str> + '_ {
        self.places.keys().map(|(group, ..)| group)
    }

    /// True if it is open where a group is in some partition.
    pub(super) fn has_group(&self, group: &Str) -> bool {
        let first = (group.clone(), Str::default(), i32::MIN);
        let next = self.places.range(first..).next();
        next.is_some_and(|((of, _, _), _)| of == group)
    }

    /// The places in topics of which `is_gone` is true.
    pub(super) fn in_topics(&self, is_gone: impl Fn(&Uuid) -> bool) -> Vec<OffsetKey> {
        let gone = self.places.iter().filter(|(_, of_place)| {
            let mut all = of_place.values();
            all.any(|(_, committed)| is_gone(&committed.topic_id))
        });
        gone.map(|(place, _)| place.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Config;
    use crate::coordinator::{Effects, Groups, Machine};
    use crate::error::ErrorCode;
    use crate::ids::{BrokerId, LogId};
    use crate::records::Marker;
    use crate::records::build::Producer;
    use crate::time::Wall;

    static GROUP: Str = Str::from_static("g");

    fn effects(end: Offset, wall: i64) -> Effects {
        Effects::new(LogId(0), Wall(wall), end, 1 << 20)
    }

    /// A producer commits an offset in its transaction, which is written at `at`.
    fn commit(groups: &mut Groups, id: i64, at: Offset, offset: i64) {
        let by = Producer {
            id,
            epoch: 0,
            sequence: -1,
        };
        let committed = Committed {
            topic_id: Uuid::ZERO,
            offset,
            leader_epoch: -1,
            metadata: Str::default(),
            timestamp: 0,
            expires_at: None,
        };
        let offsets = [(("t".into(), 0), committed)].into();
        assert!(groups.commit_in(by, &GROUP, offsets, &mut effects(at, 0)));
    }

    fn end(groups: &mut Groups, producer: i64) {
        let marker = Marker {
            committed: true,
            coordinator_epoch: 0,
        };
        groups.on_marker(producer, marker);
    }

    fn offset(groups: &Groups) -> Option<i64> {
        let of_group = groups.offsets.get(&GROUP)?;
        of_group.get(&("t".into(), 0)).map(|known| known.offset)
    }

    #[test]
    fn what_was_written_last_counts_whichever_transaction_ends_last() {
        for ends in [[1, 2], [2, 1]] {
            let mut groups = Groups::default();
            commit(&mut groups, 1, 5, 10);
            commit(&mut groups, 2, 6, 20);
            for producer in ends {
                end(&mut groups, producer);
            }
            assert_eq!(offset(&groups), Some(20));
        }
    }

    #[test]
    fn a_group_stays_while_a_transaction_moves_it() {
        let mut groups = Groups::default();
        commit(&mut groups, 1, 5, 10);
        end(&mut groups, 1);
        commit(&mut groups, 1, 7, 20);
        let config = Config {
            keeps_offsets: false,
            ..Config::new(BrokerId(1), "h", 1)
        };
        let later = &mut effects(8, 2 * config.offsets_retention_ms);
        groups.expire(&config, later);
        assert_eq!(offset(&groups), Some(10));
        assert_eq!(groups.delete(&GROUP, later), ErrorCode::NonEmptyGroup);
        end(&mut groups, 1);
        assert_eq!(offset(&groups), Some(20));
        groups.expire(&config, later);
        assert_eq!(offset(&groups), None);
    }
}
