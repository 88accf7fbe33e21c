//! Chooses the brokers for further replicas, within the free space of their disks.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use super::{Broker, Partition, Usage};

/// The size of a broker's disk, in bytes.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct DiskSpace {
    /// What is not in use.
    pub free: u64,
    /// The whole file system.
    pub total: u64,
}

impl DiskSpace {
    /// Returns the bytes that one plan may add. A tenth of the disk stays free, except for partitions that are too small to matter.
    fn budget(self) -> u64 {
        (self.free.saturating_sub(self.total / 10)).max(self.free / 100)
    }
}

/// Adds replicas to partitions one by one.
#[derive(Debug)]
pub struct Additions<'a> {
    brokers: &'a [Broker],
    /// For each broker that can get replicas: the bytes that still fit, and its number of replicas.
    usable: BTreeMap<i32, (u64, usize)>,
}

impl<'a> Additions<'a> {
    /// `replicas` has a broker's id once for each of its replicas. A broker whose disk space is unknown gets none.
    pub fn new(
        brokers: &'a [Broker],
        disks: &BTreeMap<i32, DiskSpace>,
        replicas: impl Iterator<Item = i32>,
    ) -> Self {
        let open = brokers.iter().filter(|it| it.usage == Usage::Balance);
        let mut usable = BTreeMap::from_iter(
            open.filter_map(|it| Some((it.id, (disks.get(&it.id)?.budget(), 0)))),
        );
        for id in replicas {
            usable.entry(id).and_modify(|(_, count)| *count += 1);
        }
        Self { brokers, usable }
    }

    /// Returns the partition's replicas, followed by as many new ones as fit, up to `wanted`. They go to the racks with the fewest of
    /// its replicas, and there to the emptiest brokers.
    pub fn extend(&mut self, partition: &Partition, wanted: usize) -> Vec<i32> {
        let mut target = partition.replicas.clone();
        while target.len() < wanted {
            let holders = Vec::from_iter(self.brokers.iter().filter(|it| target.contains(&it.id)));
            let candidates = self.brokers.iter().filter_map(|broker| {
                let (budget, count) = *self.usable.get(&broker.id)?;
                let in_rack = holders.iter().filter(|it| it.rack == broker.rack).count();
                let fits = budget >= partition.bytes && !target.contains(&broker.id);
                fits.then_some((in_rack, count, broker.id, budget))
            });
            let Some((_, count, id, budget)) = candidates.min() else {
                break;
            };
            self.usable
                .insert(id, (budget - partition.bytes, count + 1));
            target.push(id);
        }
        target
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn extend(racks: &[&str], free: &[u64], sizes: &[u64]) -> Vec<Vec<i32>> {
        let brokers = Vec::from_iter((1..).zip(racks).map(|(id, rack)| Broker {
            id,
            rack: Some((*rack).into()),
            usage: Usage::Balance,
        }));
        let disks = (1..).zip(free.iter().map(|&free| DiskSpace { free, total: 1000 }));
        let mut additions = Additions::new(&brokers, &disks.collect(), core::iter::empty());
        let partition = |&bytes| Partition {
            replicas: Vec::from([1]),
            bytes,
        };
        Vec::from_iter(sizes.iter().map(|it| additions.extend(&partition(it), 3)))
    }

    #[test]
    fn replicas_go_to_other_racks_and_then_to_the_emptiest_brokers() {
        let targets = extend(&["a", "a", "b", "b", "c"], &[1000; 5], &[1, 1]);
        assert_eq!(targets, [[1, 3, 5], [1, 4, 5]]);
    }

    #[test]
    fn a_tenth_of_each_disk_stays_free() {
        let targets = extend(&["a"; 3], &[0, 1000, 500], &[400, 400, 400]);
        assert_eq!(targets, [&[1, 2, 3][..], &[1, 2], &[1]]);
    }

    #[test]
    fn a_nearly_full_disk_takes_only_small_partitions_and_an_unknown_one_none() {
        assert_eq!(extend(&["a"; 3], &[0, 100], &[2, 1]), [&[1][..], &[1, 2]]);
    }
}
