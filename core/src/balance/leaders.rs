//! Evens out the preferred leaders by reordering replicas.

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::vec::Vec;

use super::{Node, Usage};

/// Shifts leadership along chains of partitions from a busy broker to one with at least two fewer, until no such chain exists.
pub(super) fn even_out(nodes: &[Node], targets: &mut [Vec<usize>]) {
    let mut led = alloc::vec![BTreeSet::new(); nodes.len()];
    for (partition, target) in targets.iter().enumerate() {
        if let Some(leader) = target.first() {
            led[*leader].insert(partition);
        }
    }
    let usable =
        Vec::from_iter((0..nodes.len()).filter(|node| nodes[*node].usage == Usage::Balance));
    // A broker from which no chain leads is finished: later chains start at brokers that lead no more than it does.
    let mut unfinished = BTreeSet::from_iter(usable.iter().copied());
    while let Some(from) = unfinished
        .iter()
        .copied()
        .max_by_key(|node| led[*node].len())
    {
        let Some(chain) = find_chain(nodes, targets, &led, from) else {
            unfinished.remove(&from);
            continue;
        };
        for (partition, to) in chain {
            let target = &mut targets[partition];
            led[target[0]].remove(&partition);
            led[to].insert(partition);
            let position = target
                .iter()
                .position(|node| *node == to)
                .expect("it is a replica");
            target[..=position].rotate_right(1);
        }
    }
}

/// Returns the partitions of the shortest chain, each with its new leader.
fn find_chain(
    nodes: &[Node],
    targets: &[Vec<usize>],
    led: &[BTreeSet<usize>],
    from: usize,
) -> Option<Vec<(usize, usize)>> {
    let mut reached_by = BTreeMap::new();
    let mut queue = VecDeque::from([from]);
    while let Some(node) = queue.pop_front() {
        for partition in &led[node] {
            for &next in &targets[*partition] {
                if next != from
                    && nodes[next].usage == Usage::Balance
                    && !reached_by.contains_key(&next)
                {
                    reached_by.insert(next, *partition);
                    queue.push_back(next);
                }
            }
        }
        let Some(mut end) = reached_by
            .keys()
            .copied()
            .min_by_key(|node| led[*node].len())
        else {
            continue;
        };
        if led[end].len() + 2 <= led[from].len() {
            let mut chain = Vec::new();
            while let Some(&partition) = reached_by.get(&end) {
                chain.push((partition, end));
                end = targets[partition][0];
            }
            return Some(chain);
        }
    }
    None
}
