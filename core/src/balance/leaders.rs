//! Evens out the preferred leaders by reordering replicas.

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::vec::Vec;

use super::{Node, Usage};

/// Evens out each topic, and then the sums as far as no topic becomes less even. Otherwise the leaders of a busy topic could all stay on
/// one broker, while those of idle topics even out the counts.
pub(super) fn even_out(nodes: &[Node], targets: &mut [Vec<usize>], topic_sizes: &[usize]) {
    let (mut topics, mut rest) = (Vec::new(), &mut *targets);
    for (number, size) in topic_sizes.iter().enumerate() {
        let (topic, later) = rest.split_at_mut(rest.len().min(*size));
        shift(nodes, topic, &[]);
        topics.resize(topics.len() + topic.len(), number);
        rest = later;
    }
    while topic_sizes.len() > 1 && shift(nodes, targets, &topics) {}
}

/// Shifts leadership along chains of partitions from a busy broker to one with at least two fewer. Returns true if it found a chain.
///
/// A partition that has an entry in `topics` moves only to a broker that leads fewer partitions of that topic.
fn shift(nodes: &[Node], targets: &mut [Vec<usize>], topics: &[usize]) -> bool {
    let mut by_topic: BTreeMap<(usize, usize), usize> = BTreeMap::new();
    for (topic, target) in topics.iter().zip(&*targets) {
        if let Some(leader) = target.first() {
            *by_topic.entry((*topic, *leader)).or_default() += 1;
        }
    }
    let mut has_shifted = false;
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
        let may_move = |partition: usize, to: usize| {
            topics.get(partition).is_none_or(|topic| {
                let count = |node: usize| by_topic.get(&(*topic, node)).copied().unwrap_or(0);
                count(targets[partition][0]) > count(to)
            })
        };
        let Some(chain) = find_chain(nodes, targets, &led, from, may_move) else {
            unfinished.remove(&from);
            continue;
        };
        for (partition, to) in chain {
            let target = &mut targets[partition];
            if let Some(topic) = topics.get(partition) {
                *by_topic.entry((*topic, target[0])).or_default() -= 1;
                *by_topic.entry((*topic, to)).or_default() += 1;
            }
            has_shifted = true;
            led[target[0]].remove(&partition);
            led[to].insert(partition);
            let position = target
                .iter()
                .position(|node| *node == to)
                .expect("it is a replica");
            target[..=position].rotate_right(1);
        }
    }
    has_shifted
}

/// Returns the partitions of the shortest chain, each with its new leader.
fn find_chain(
    nodes: &[Node],
    targets: &[Vec<usize>],
    led: &[BTreeSet<usize>],
    from: usize,
    may_move: impl Fn(usize, usize) -> bool,
) -> Option<Vec<(usize, usize)>> {
    let mut reached_by = BTreeMap::new();
    let mut queue = VecDeque::from([from]);
    while let Some(node) = queue.pop_front() {
        for partition in &led[node] {
            for &next in &targets[*partition] {
                if next != from
                    && nodes[next].usage == Usage::Balance
                    && !reached_by.contains_key(&next)
                    && may_move(*partition, next)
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
