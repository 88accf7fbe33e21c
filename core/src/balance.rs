//! Plans the reassignments that balance a cluster, or empty a broker. A pure function of the brokers and the partitions.
//!
//! The goals, in order of priority:
//!
//! 1. No replica is on a broker that is being drained.
//! 2. A partition's replicas are spread over the racks as evenly as possible.
//! 3. Replica counts differ by at most one within a rack, and between racks as far as goal 2 allows.
//! 4. The counts of preferred leaders are as even as the replicas allow, first within each topic and then over all topics. This only
//!    reorders replicas, and copies nothing.
//!
//! A replica moves only if one of these goals requires it. Of the replicas that could move, the one whose size best evens out the two
//! brokers' bytes is chosen.

mod additions;
mod leaders;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;
use core::num::NonZeroUsize;
use core::ops::Range;

pub use additions::{Additions, DiskSpace};

/// What a plan may do with a broker.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Usage {
    /// It can gain and lose replicas.
    Balance,
    /// It keeps its replicas and gains none, because it is down or cordoned.
    Keep,
    /// All of its replicas move away.
    Drain,
}

/// A broker.
#[derive(Clone, Debug)]
pub struct Broker {
    /// `node.id`.
    pub id: i32,
    /// `broker.rack`. Brokers without one count as one rack.
    pub rack: Option<String>,
    /// What the plan may do with it.
    pub usage: Usage,
}

/// A partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Partition {
    /// Its brokers, with the preferred leader first. One that is not listed in the plan's brokers is treated as [`Usage::Keep`].
    pub replicas: Vec<i32>,
    /// The size of one replica.
    pub bytes: u64,
}

/// A partition has a replica on a drained broker, and already has one on every broker that could take it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TooFewBrokers {
    /// The partition's index.
    pub partition: usize,
}

/// Returns the target replicas of each partition, as if all were of one topic. With `only_drain`, it pursues only the first goal.
///
/// # Errors
/// If a broker cannot be drained.
pub fn plan(
    brokers: &[Broker],
    partitions: &[Partition],
    only_drain: bool,
) -> Result<Vec<Vec<i32>>, TooFewBrokers> {
    plan_topics(brokers, partitions, &[partitions.len()], only_drain)
}

/// Like [`plan`], for partitions that are ordered by topic. `topic_sizes` has the number of partitions of each topic.
///
/// # Errors
/// If a broker cannot be drained.
pub fn plan_topics(
    brokers: &[Broker],
    partitions: &[Partition],
    topic_sizes: &[usize],
    only_drain: bool,
) -> Result<Vec<Vec<i32>>, TooFewBrokers> {
    let mut planner = Planner::new(brokers, partitions);
    planner.drain()?;
    if !only_drain {
        planner.spread_over_racks();
        planner.even_out();
        leaders::even_out(&planner.nodes, &mut planner.targets, topic_sizes);
    }
    Ok(planner.target_ids())
}

/// Returns the target replicas of each partition, with `factor` replicas for those in `chosen`. The others stay as they are.
///
/// # Errors
/// If too few brokers can get replicas.
pub fn plan_replication_factor(
    brokers: &[Broker],
    partitions: &[Partition],
    chosen: Range<usize>,
    factor: NonZeroUsize,
) -> Result<Vec<Vec<i32>>, TooFewBrokers> {
    let mut planner = Planner::new(brokers, partitions);
    for partition in chosen.take_while(|partition| *partition < partitions.len()) {
        planner.resize(partition, factor.get())?;
    }
    Ok(planner.target_ids())
}

/// Returns true if some of the brokers that can get replicas have a rack, and others have none. Those would count as one rack, which
/// is seldom what the operator means.
pub fn has_mixed_racks(brokers: &[Broker]) -> bool {
    let usable = brokers
        .iter()
        .filter(|broker| broker.usage == Usage::Balance);
    BTreeSet::from_iter(usable.map(|broker| broker.rack.is_some())).len() > 1
}

struct Node {
    id: i32,
    rack: usize,
    usage: Usage,
    /// The indexes of its partitions.
    partitions: BTreeSet<usize>,
    bytes: u128,
}

struct Planner<'a> {
    partitions: &'a [Partition],
    nodes: Vec<Node>,
    /// The replicas of each partition, as indexes into `nodes`.
    targets: Vec<Vec<usize>>,
}

impl<'a> Planner<'a> {
    fn new(brokers: &[Broker], partitions: &'a [Partition]) -> Self {
        let mut racks = BTreeMap::new();
        let mut nodes = Vec::new();
        let node = |id, rack, usage| Node {
            id,
            rack,
            usage,
            partitions: BTreeSet::new(),
            bytes: 0,
        };
        for broker in brokers {
            let next = racks.len();
            nodes.push(node(
                broker.id,
                *racks.entry(&broker.rack).or_insert(next),
                broker.usage,
            ));
        }
        let mut index_of: BTreeMap<i32, usize> = brokers
            .iter()
            .enumerate()
            .map(|(index, broker)| (broker.id, index))
            .collect();
        let mut targets = Vec::new();
        for (number, partition) in partitions.iter().enumerate() {
            let mut target = Vec::new();
            for id in &partition.replicas {
                let index = *index_of.entry(*id).or_insert_with(|| {
                    // Its rack is unknown, so it gets one of its own.
                    nodes.push(node(*id, usize::MAX - nodes.len(), Usage::Keep));
                    nodes.len() - 1
                });
                nodes[index].partitions.insert(number);
                nodes[index].bytes += u128::from(partition.bytes);
                target.push(index);
            }
            targets.push(target);
        }
        Self {
            partitions,
            nodes,
            targets,
        }
    }

    fn target_ids(&self) -> Vec<Vec<i32>> {
        let ids = |target: &Vec<usize>| target.iter().map(|node| self.nodes[*node].id).collect();
        self.targets.iter().map(ids).collect()
    }

    /// Adds or removes replicas of a partition. It removes those on unusable brokers first, and the preferred leader last.
    fn resize(&mut self, partition: usize, factor: usize) -> Result<(), TooFewBrokers> {
        let bytes = u128::from(self.partitions[partition].bytes);
        while self.targets[partition].len() < factor {
            let to = self
                .best_receiver(partition, usize::MAX)
                .ok_or(TooFewBrokers { partition })?;
            self.targets[partition].push(to);
            self.nodes[to].partitions.insert(partition);
            self.nodes[to].bytes += bytes;
        }
        while self.targets[partition].len() > factor {
            let replicas = self.targets[partition].iter().copied().enumerate();
            let (position, from) = replicas
                .max_by_key(|&(position, node)| {
                    let is_unusable = self.nodes[node].usage != Usage::Balance;
                    (
                        is_unusable,
                        position > 0,
                        self.in_rack(partition, node, node),
                        self.count(node),
                    )
                })
                .expect("it has more replicas than the factor");
            self.targets[partition].remove(position);
            self.nodes[from].partitions.remove(&partition);
            self.nodes[from].bytes -= bytes;
        }
        Ok(())
    }

    fn usable(&self) -> impl Iterator<Item = usize> + '_ {
        (0..self.nodes.len()).filter(|node| self.nodes[*node].usage == Usage::Balance)
    }

    fn count(&self, node: usize) -> usize {
        self.nodes[node].partitions.len()
    }

    /// Counts the partition's replicas in the rack of `node`, except the one on `leaving`.
    fn in_rack(&self, partition: usize, node: usize, leaving: usize) -> usize {
        let others = self.targets[partition]
            .iter()
            .filter(|other| **other != leaving);
        others
            .filter(|other| self.nodes[**other].rack == self.nodes[node].rack)
            .count()
    }

    fn best_receiver(&self, partition: usize, from: usize) -> Option<usize> {
        let candidates = self
            .usable()
            .filter(|node| !self.targets[partition].contains(node));
        candidates.min_by_key(|node| {
            (
                self.in_rack(partition, *node, from),
                self.count(*node),
                self.nodes[*node].bytes,
            )
        })
    }

    fn move_replica(&mut self, partition: usize, from: usize, to: usize) {
        let bytes = u128::from(self.partitions[partition].bytes);
        self.nodes[from].partitions.remove(&partition);
        self.nodes[from].bytes -= bytes;
        self.nodes[to].partitions.insert(partition);
        self.nodes[to].bytes += bytes;
        self.targets[partition]
            .iter_mut()
            .filter(|node| **node == from)
            .for_each(|node| *node = to);
    }

    fn drain(&mut self) -> Result<(), TooFewBrokers> {
        for from in 0..self.nodes.len() {
            if self.nodes[from].usage != Usage::Drain {
                continue;
            }
            // Large partitions first, so that the small ones can even out the rest.
            let mut partitions = Vec::from_iter(self.nodes[from].partitions.iter().copied());
            partitions
                .sort_by_key(|partition| core::cmp::Reverse(self.partitions[*partition].bytes));
            for partition in partitions {
                let to = self
                    .best_receiver(partition, from)
                    .ok_or(TooFewBrokers { partition })?;
                self.move_replica(partition, from, to);
            }
        }
        Ok(())
    }

    fn spread_over_racks(&mut self) {
        for partition in 0..self.targets.len() {
            loop {
                let movable = self.targets[partition]
                    .iter()
                    .copied()
                    .filter(|node| self.nodes[*node].usage == Usage::Balance);
                let crowded = movable
                    .max_by_key(|node| (self.in_rack(partition, *node, *node), self.count(*node)));
                let improves = |(from, to): &(usize, usize)| {
                    self.in_rack(partition, *to, *from) < self.in_rack(partition, *from, *from)
                };
                let Some((from, to)) = crowded
                    .and_then(|from| Some((from, self.best_receiver(partition, from)?)))
                    .filter(improves)
                else {
                    break;
                };
                self.move_replica(partition, from, to);
            }
        }
    }

    /// Moves replicas from the fullest brokers to the emptiest. Each move lowers the sum of the squared counts, so this ends.
    fn even_out(&mut self) {
        // Pairs of brokers between which no replica can move. A later move can unblock one, so they are forgotten in the end.
        let (mut blocked, mut has_moved) = (BTreeSet::new(), false);
        loop {
            let mut nodes = Vec::from_iter(self.usable());
            nodes.sort_by_key(|node| (self.count(*node), self.nodes[*node].bytes));
            let pairs = nodes.iter().rev().flat_map(|from| {
                let emptier = nodes
                    .iter()
                    .take_while(|to| self.count(**to) + 2 <= self.count(*from));
                emptier.map(|to| (*from, *to))
            });
            match pairs.into_iter().find(|pair| !blocked.contains(pair)) {
                Some((from, to)) => match self.best_replica(from, to) {
                    Some(partition) => {
                        self.move_replica(partition, from, to);
                        has_moved = true;
                    }
                    None => drop(blocked.insert((from, to))),
                },
                None if core::mem::take(&mut has_moved) => blocked.clear(),
                None => return,
            }
        }
    }

    fn best_replica(&self, from: usize, to: usize) -> Option<usize> {
        let (source, sink) = (&self.nodes[from], &self.nodes[to]);
        let ideal_bytes =
            source.bytes.saturating_sub(sink.bytes) / (self.count(from) - self.count(to)) as u128;
        let candidates = source.partitions.iter().copied().filter(|partition| {
            !self.targets[*partition].contains(&to)
                && self.in_rack(*partition, to, from) <= self.in_rack(*partition, from, from)
        });
        candidates.min_by_key(|partition| {
            let Partition { replicas, bytes } = &self.partitions[*partition];
            // A replica that is already planned to move, or that returns to its broker, costs no further copy.
            let copies =
                i8::from(!replicas.contains(&sink.id)) - i8::from(!replicas.contains(&source.id));
            (copies, u128::from(*bytes).abs_diff(ideal_bytes))
        })
    }
}
