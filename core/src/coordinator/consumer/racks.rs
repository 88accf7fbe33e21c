//! Collects the racks of a group's members and of its partitions' replicas for the assignor.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use super::group::{ConsumerGroup, Subscription};
use crate::coordinator::assignor::RackSet;
use crate::image::{Image, PartitionImage};
use crate::wire::Str;

/// The racks that have both members and brokers, each with its bit. Racks beyond the eighth are ignored.
pub(super) struct RackBits(BTreeMap<Str, RackSet>);

impl RackBits {
    pub(super) fn of(group: &ConsumerGroup, image: &Image) -> Self {
        let members = group.members().values();
        let of_members = BTreeSet::from_iter(members.filter_map(|one| one.rack.as_ref()));
        let brokers = image.brokers.values();
        let of_brokers = BTreeSet::from_iter(brokers.filter_map(|one| one.rack.as_ref()));
        let both = of_members.intersection(&of_brokers).zip(0..RackSet::BITS);
        Self(both.map(|(&rack, bit)| (rack.clone(), 1 << bit)).collect())
    }

    pub(super) fn of_member(&self, member: &Subscription) -> RackSet {
        self.bit(member.rack.as_ref())
    }

    /// Returns the racks of each partition of each subscribed topic that exists. It is empty if racks make no difference.
    ///
    /// All assigned replicas count, so that a broker's restart causes no rebalance.
    pub(super) fn of_replicas(&self, group: &ConsumerGroup, image: &Image) -> Vec<Vec<RackSet>> {
        let racks = |partition: &PartitionImage| {
            let brokers = partition.replicas.iter();
            let brokers = brokers.filter_map(|id| image.brokers.get(id));
            brokers.fold(0, |all, broker| all | self.bit(broker.rack.as_ref()))
        };
        let names = group.subscribed_topics().filter(|_| !self.0.is_empty());
        let topics = names.filter_map(|name| image.topics.get(name));
        topics
            .map(|topic| topic.partitions.iter().map(racks).collect())
            .collect()
    }

    fn bit(&self, rack: Option<&Str>) -> RackSet {
        let bit = rack.and_then(|rack| self.0.get(rack));
        bit.copied().unwrap_or(0)
    }
}
