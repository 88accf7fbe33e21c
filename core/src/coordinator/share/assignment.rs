//! The `simple` assignor of share groups.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::ShareGroup;
use crate::image::Image;
use crate::names::partition_of;
use crate::wire::{Str, Uuid};

impl ShareGroup {
    /// Returns a member's partitions by topic.
    ///
    /// Every subscriber of a topic gets at least one of its partitions, and every partition at least one subscriber.
    pub(super) fn assignment(
        &self,
        image: &Image,
        id: &Str,
        assigns_all: bool,
    ) -> Vec<(Uuid, Vec<i32>)> {
        let topics = self
            .members
            .get(id)
            .into_iter()
            .flat_map(|member| &member.topics);
        let assigned = topics.filter_map(|name| {
            let (topic, subscribers) = image.topics.get(name).zip(self.subscribers.get(name))?;
            let count = if assigns_all { 1 } else { subscribers.len() };
            // Each topic starts at another member, so that the remainders do not all go to the first ones.
            let rank =
                (subscribers.binary_search(id).ok()? + partition_of(name, count) as usize) % count;
            Some((topic.id, share_of(rank, count, topic.partitions.len())))
        });
        assigned.collect()
    }

    /// Updates the index of subscribers, before a member's subscription becomes `topics`.
    pub(super) fn subscribe(&mut self, id: &Str, topics: &BTreeSet<Str>) {
        let old = self
            .members
            .get(id)
            .into_iter()
            .flat_map(|old| old.topics.difference(topics));
        for name in old {
            let ids = self.subscribers.entry(name.clone()).or_default();
            _ = ids.binary_search(id).map(|at| ids.remove(at));
            if ids.is_empty() {
                self.subscribers.remove(name);
            }
        }
        for name in topics {
            let ids = self.subscribers.entry(name.clone()).or_default();
            if let Err(at) = ids.binary_search(id) {
                ids.insert(at, id.clone());
            }
        }
    }

    /// Returns all partitions of the topics that have a state or a subscriber.
    pub(crate) fn known_partitions(&self, image: &Image) -> BTreeSet<(Uuid, i32)> {
        let stored = BTreeSet::from_iter(self.partitions.keys().map(|(topic, _)| *topic));
        let names = stored.iter().filter_map(|id| image.names.get(id));
        let topics =
            (names.chain(self.subscribers.keys())).filter_map(|name| image.topics.get(name));
        topics
            .flat_map(|topic| (0..topic.partitions.len() as i32).map(|number| (topic.id, number)))
            .collect()
    }

    /// Returns true if a partition was added after the group began to consume its topic, and no leader has loaded it yet.
    pub(crate) fn is_added(&self, image: &Image, topic: Uuid, number: i32) -> bool {
        let last = self
            .partitions
            .range((topic, 0)..=(topic, i32::MAX))
            .next_back();
        last.is_some_and(|((_, last), _)| *last < number)
            && image.partition(topic, number).is_some()
    }
}

fn share_of(rank: usize, members: usize, partitions: usize) -> Vec<i32> {
    (rank % partitions.max(1)..partitions)
        .step_by(members)
        .map(|number| number as i32)
        .collect()
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::share_of;

    #[test]
    fn members_and_partitions_are_all_used_and_balanced() {
        for (members, partitions) in
            (1..8).flat_map(|members| (1..8).map(move |partitions| (members, partitions)))
        {
            let shares =
                Vec::from_iter((0..members).map(|rank| share_of(rank, members, partitions)));
            let readers = (0..partitions as i32).map(|number| {
                shares
                    .iter()
                    .filter(|share| share.contains(&number))
                    .count()
            });
            for counts in [
                Vec::from_iter(shares.iter().map(Vec::len)),
                readers.collect(),
            ] {
                let (min, max) = (counts.iter().min().unwrap(), counts.iter().max().unwrap());
                assert!(
                    *min >= 1 && max - min <= 1,
                    "{members} members, {partitions} partitions: {shares:?}"
                );
            }
        }
    }
}
