//! The `simple` assignor of share groups.

use alloc::vec::Vec;

use super::ShareGroup;
use crate::coordinator::partition_of;
use crate::metadata::Image;
use crate::wire::{Str, Uuid};

impl ShareGroup {
    /// Returns a member's partitions by topic.
    ///
    /// Every subscriber of a topic gets at least one of its partitions, and every partition at least one subscriber.
    pub(super) fn assignment(&self, image: &Image, id: &Str) -> Vec<(Uuid, Vec<i32>)> {
        let topics = self
            .members
            .get(id)
            .into_iter()
            .flat_map(|member| &member.topics);
        let assigned = topics.filter_map(|name| {
            let topic = image.topics.get(name)?;
            let subscribers = || {
                self.members
                    .iter()
                    .filter(|(_, member)| member.topics.contains(name))
            };
            let (rank, count) = (
                subscribers().position(|(other, _)| other == id)?,
                subscribers().count(),
            );
            // Each topic starts at another member, so that the remainders do not all go to the first ones.
            let rank = (rank + partition_of(name, count) as usize) % count;
            Some((topic.id, share_of(rank, count, topic.partitions.len())))
        });
        assigned.collect()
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
