//! The `uniform` assignor. Members keep their partitions, free partitions go to the least loaded subscriber, and then
//! partitions move until no member has one that a subscriber with at least two fewer could take.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec;
use alloc::vec::Vec;

use super::{Event, Partition, Racks};

/// A member's partition count, and its index.
type Load = (usize, usize);

struct Distribution<'a> {
    input: &'a Event,
    held: Vec<BTreeSet<Partition>>,
    /// The members of each subscription, the least loaded first.
    loads: Vec<BTreeSet<Load>>,
}

pub(super) fn assign(input: &Event) -> Vec<BTreeSet<Partition>> {
    let counts = input.partition_counts.iter();
    let mut is_taken = Vec::from_iter(counts.map(|&count| vec![false; count as usize]));
    let mut distribution = Distribution {
        input,
        held: Vec::with_capacity(input.members.len()),
        loads: vec![BTreeSet::new(); input.subscriptions.len()],
    };
    for (index, member) in input.members.iter().enumerate() {
        let topics = &input.subscriptions[member.subscription];
        let kept = member.previous.iter().filter(|(topic, number)| {
            topics.contains(topic)
                && is_taken[*topic]
                    .get_mut(*number as usize)
                    .is_some_and(|is_taken| !core::mem::replace(is_taken, true))
        });
        let kept = BTreeSet::from_iter(kept.copied());
        distribution.loads[member.subscription].insert((kept.len(), index));
        distribution.held.push(kept);
    }
    distribution.place_free(&is_taken);
    // Each move lowers the sum of the squared loads, so this ends.
    while distribution.balance() {}
    distribution.held
}

/// Returns an assignment with the balance of `held`, in which more partitions have a replica in their owner's rack.
pub(super) fn localize(
    input: &Event,
    racks: &Racks,
    held: &[BTreeSet<Partition>],
) -> Vec<BTreeSet<Partition>> {
    // Members can exchange partitions of topics that have the same subscribers.
    let by_topic = input.subscriptions_by_topic();
    let mut pools: BTreeMap<&[usize], (Vec<usize>, Vec<Partition>)> = BTreeMap::new();
    for (member, partitions) in held.iter().enumerate() {
        for &partition in partitions {
            let (owners, pool) = pools.entry(&by_topic[partition.0]).or_default();
            owners.push(member);
            pool.push(partition);
        }
    }
    let mut result = vec![BTreeSet::new(); held.len()];
    for (mut owners, pool) in pools.into_values() {
        let local = Vec::from_iter(pool.iter().map(|&partition| racks.of(partition)));
        racks.localize(&mut owners, &local);
        for (owner, partition) in owners.into_iter().zip(pool) {
            result[owner].insert(partition);
        }
    }
    result
}

impl Distribution<'_> {
    fn load(&self, member: usize) -> Load {
        (self.held[member].len(), member)
    }

    fn change(&mut self, member: usize, change: impl FnOnce(&mut BTreeSet<Partition>) -> bool) {
        let subscription = self.input.members[member].subscription;
        let before = self.load(member);
        change(&mut self.held[member]);
        let after = self.load(member);
        self.loads[subscription].remove(&before);
        self.loads[subscription].insert(after);
    }

    fn place_free(&mut self, is_taken: &[Vec<bool>]) {
        let mut topics =
            Vec::from_iter(self.input.subscriptions_by_topic().into_iter().enumerate());
        // Topics with few possible owners go first, so that the others can fill the gaps.
        topics.sort_by_key(|(_, subscriptions)| subscriptions.len());
        for (topic, subscriptions) in topics {
            let numbers = (0..).zip(&is_taken[topic]);
            for (number, _) in numbers.filter(|(_, is_taken)| !**is_taken) {
                let least = subscriptions
                    .iter()
                    .filter_map(|&one| self.loads[one].first());
                if let Some(&(_, member)) = least.min() {
                    self.change(member, |held| held.insert((topic, number)));
                }
            }
        }
    }

    /// Moves partitions away from the most loaded members. Returns true if any moved.
    fn balance(&mut self) -> bool {
        let mut givers = BTreeSet::from_iter(self.loads.iter().flatten().copied());
        let mut has_moved = false;
        while let Some((_, giver)) = givers.pop_last() {
            let Some((receiver, partition)) = self.best_move(giver) else {
                continue;
            };
            givers.remove(&self.load(receiver));
            self.change(giver, |held| held.remove(&partition));
            self.change(receiver, |held| held.insert(partition));
            givers.extend([self.load(giver), self.load(receiver)]);
            has_moved = true;
        }
        has_moved
    }

    /// Returns the least loaded member that can take a partition from `giver` and improve the balance, and that partition.
    fn best_move(&self, giver: usize) -> Option<(usize, Partition)> {
        let held = &self.held[giver];
        let mut best: Option<(Load, Partition)> = None;
        for (topics, members) in self.input.subscriptions.iter().zip(&self.loads) {
            let is_better = |load: &&Load| {
                load.0 + 1 < held.len() && best.is_none_or(|(best, _)| **load < best)
            };
            if let Some(&load) = members.first().filter(is_better)
                && let Some(partition) = last_in_topics(held, topics)
            {
                best = Some((load, partition));
            }
        }
        best.map(|((_, receiver), partition)| (receiver, partition))
    }
}

/// Returns the last of `held` that is in one of `topics`. It skips whole topics, because a member can hold many partitions of each.
fn last_in_topics(held: &BTreeSet<Partition>, topics: &BTreeSet<usize>) -> Option<Partition> {
    let mut candidate = *held.last()?;
    while !topics.contains(&candidate.0) {
        let topic = *topics.range(..candidate.0).next_back()?;
        candidate = *held.range(..=(topic, i32::MAX)).next_back()?;
    }
    Some(candidate)
}
