//! Makes an assignment rack-aware: members exchange partitions, so that more of them read from a replica in their own rack.
//!
//! An exchange keeps every member's count, so the balance comes first, then the racks, and then stickiness.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use super::Partition;

/// A set of racks, one bit for each.
pub(in crate::coordinator) type RackSet = u8;

/// Where the members and the replicas are. Racks without members are left out.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(in crate::coordinator) struct Racks {
    /// The rack of each member, or the empty set.
    pub(in crate::coordinator) members: Vec<RackSet>,
    /// By topic and partition number, the racks that have a replica.
    pub(in crate::coordinator) replicas: Vec<Vec<RackSet>>,
}

impl Racks {
    pub(super) fn of(&self, (topic, number): Partition) -> RackSet {
        let topic = self.replicas.get(topic);
        let racks = topic.and_then(|topic| topic.get(number as usize));
        racks.copied().unwrap_or(0)
    }

    /// Exchanges the owners of two items as long as that puts more items in their owner's rack. Item `i` has replicas in `racks[i]`.
    /// Every owner must be able to take every item.
    pub(super) fn localize(&self, owners: &mut [usize], racks: &[RackSet]) {
        // Items with the same owner's rack and the same replicas' racks are interchangeable, and there are few such kinds.
        let mut kinds: BTreeMap<(RackSet, RackSet), Vec<usize>> = BTreeMap::new();
        for (item, &owner) in owners.iter().enumerate() {
            let rack = self.members.get(owner).copied().unwrap_or(0);
            kinds.entry((rack, racks[item])).or_default().push(item);
        }
        let is_local = |rack: RackSet, replicas: RackSet| u8::from(rack & replicas != 0);
        let mut has_exchanged = true;
        while core::mem::take(&mut has_exchanged) {
            let all = Vec::from_iter(kinds.keys().copied());
            // Exchanges that help both items come first, because they need the fewest moves.
            for min_gain in [2, 1] {
                for &a in all.iter().filter(|a| a.0 & a.1 == 0) {
                    let helps = |b: &&(RackSet, RackSet)| {
                        is_local(a.0, b.1) + is_local(b.0, a.1) >= is_local(b.0, b.1) + min_gain
                    };
                    for &b in all.iter().filter(helps) {
                        while !kinds[&a].is_empty()
                            && let Some(second) = kinds.get_mut(&b).and_then(Vec::pop)
                            && let Some(first) = kinds.get_mut(&a).and_then(Vec::pop)
                        {
                            owners.swap(first, second);
                            kinds.entry((b.0, a.1)).or_default().push(first);
                            kinds.entry((a.0, b.1)).or_default().push(second);
                            has_exchanged = true;
                        }
                    }
                }
            }
        }
    }
}
