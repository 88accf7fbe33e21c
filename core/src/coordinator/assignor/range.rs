//! The `range` assignor. A member's ranges depend only on its position among a topic's subscribers.

use alloc::collections::BTreeSet;
use alloc::vec;
use alloc::vec::Vec;

use super::{Input, Partition};

pub(super) fn assign(input: &Input) -> Vec<BTreeSet<Partition>> {
    let mut subscribers_left = vec![0; input.partition_counts.len()];
    for member in &input.members {
        for &topic in &input.subscriptions[member.subscription] {
            subscribers_left[topic] += 1;
        }
    }
    let mut next = vec![0; input.partition_counts.len()];
    let mut result = Vec::with_capacity(input.members.len());
    for member in &input.members {
        let mut partitions = BTreeSet::new();
        for &topic in &input.subscriptions[member.subscription] {
            let (start, left) = (next[topic], input.partition_counts[topic] - next[topic]);
            next[topic] += left.unsigned_abs().div_ceil(subscribers_left[topic]) as i32;
            subscribers_left[topic] -= 1;
            partitions.extend((start..next[topic]).map(|number| (topic, number)));
        }
        result.push(partitions);
    }
    result
}
