//! The `range` assignor. Topics with the same size and the same subscribers are co-partitioned: one member gets partition `n` of all of them.
//!
//! A new group gets contiguous ranges. Later a member keeps its partition numbers as far as the balance allows.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec;
use alloc::vec::Vec;

use super::{Event, Partition, Racks};

/// Topics that are co-partitioned.
#[derive(Default)]
struct Family {
    topics: Vec<usize>,
    /// For each partition number, a subscriber that had it in one of the topics.
    previous: Vec<Option<usize>>,
}

pub(super) fn assign(input: &Event, racks: &Racks) -> Vec<BTreeSet<Partition>> {
    let by_topic = input.subscriptions_by_topic();
    let key = |topic: usize| (input.partition_counts[topic], &by_topic[topic]);
    let mut indexes = BTreeMap::new();
    let mut families: Vec<Family> = Vec::new();
    let mut family_of = Vec::with_capacity(by_topic.len());
    for topic in 0..by_topic.len() {
        let index = *indexes.entry(key(topic)).or_insert(families.len());
        if index == families.len() {
            families.push(Family {
                previous: vec![None; input.partition_counts[topic] as usize],
                ..Family::default()
            });
        }
        families[index].topics.push(topic);
        family_of.push(index);
    }
    let mut members_by_subscription = vec![Vec::new(); input.subscriptions.len()];
    for (index, member) in input.members.iter().enumerate() {
        members_by_subscription[member.subscription].push(index);
        let topics = &input.subscriptions[member.subscription];
        for &(topic, number) in member.previous.iter().filter(|one| topics.contains(&one.0)) {
            if let Some(owner) = families[family_of[topic]].previous.get_mut(number as usize) {
                owner.get_or_insert(index);
            }
        }
    }
    let mut result = vec![BTreeSet::new(); input.members.len()];
    for family in families {
        let subscriptions = by_topic[family.topics[0]].iter();
        let subscribers = subscriptions.flat_map(|&one| &members_by_subscription[one]);
        let mut owners = distribute(family.previous, subscribers.copied());
        let partitions = |number| family.topics.iter().map(move |&topic| (topic, number));
        // A number is local to a rack if all its partitions are.
        let common = |number| partitions(number).fold(!0, |all, one| all & racks.of(one));
        let local = Vec::from_iter((0..owners.len() as i32).map(common));
        racks.localize(&mut owners, &local);
        for (number, owner) in (0..).zip(owners) {
            result[owner].extend(partitions(number));
        }
    }
    result
}

/// Returns the owner of each partition number, or nothing if there is no subscriber.
fn distribute(
    mut owners: Vec<Option<usize>>,
    subscribers: impl Iterator<Item = usize>,
) -> Vec<usize> {
    let mut loads = BTreeMap::from_iter(subscribers.map(|member| (member, 0)));
    let Some(base) = owners.len().checked_div(loads.len()) else {
        return Vec::new();
    };
    // Each member gets `base` numbers, and `spare` members get one more.
    let mut spare = owners.len() % loads.len();
    let mut take = |load: &mut usize| {
        let is_within_quota = *load < base + usize::from(spare > 0);
        if is_within_quota {
            spare -= usize::from(*load == base);
            *load += 1;
        }
        is_within_quota
    };
    for owner in &mut owners {
        *owner = owner.filter(|member| loads.get_mut(member).is_some_and(&mut take));
    }
    let mut free = owners.iter_mut().filter(|owner| owner.is_none());
    for (&member, load) in &mut loads {
        while take(load)
            && let Some(owner) = free.next()
        {
            *owner = Some(member);
        }
    }
    owners.into_iter().flatten().collect()
}
