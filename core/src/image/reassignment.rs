//! Reassignments in the image (KIP-455). While a partition moves, its replicas are its target replicas followed by all that it had.

use alloc::vec::Vec;

use super::state::{Delta, Image, Topic, partition_mut};
use crate::config::Config;
use crate::ids::{BrokerId, Epoch};
use crate::wire::Uuid;
use crate::wire::generated::ReassignmentRecord;

/// A reassignment in progress.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Reassignment {
    /// The replicas before it began. Cancelling it restores them.
    pub original: Vec<BrokerId>,
    /// The replicas once it is complete.
    pub target: Vec<BrokerId>,
    /// The leader epoch when it began. Removing a replica raises the epoch, so this tells two additions of one broker apart.
    pub leader_epoch: Epoch,
}

impl Image {
    /// Returns a partition's reassignment, if one is in progress.
    pub fn reassignment(&self, topic: Uuid, number: i32) -> Option<&Reassignment> {
        self.reassignments.get(&(topic, number))
    }

    /// Returns all reassignments in progress, by topic id and partition number.
    pub fn reassignments(&self) -> impl Iterator<Item = ((Uuid, i32), &Reassignment)> {
        self.reassignments
            .iter()
            .map(|(key, reassignment)| (*key, reassignment))
    }

    /// Returns true if `broker` has a replica of the partition only because of a reassignment in progress.
    pub fn is_adding(&self, topic: Uuid, number: i32, broker: BrokerId) -> bool {
        self.reassignment(topic, number)
            .is_some_and(|moving| !moving.original.contains(&broker))
            && self
                .partition(topic, number)
                .is_some_and(|partition| partition.replicas.contains(&broker))
    }

    /// Returns a partition's number of replicas, without those that are being added.
    pub fn replication_factor(&self, topic: &Topic, number: i32) -> usize {
        match self.reassignment(topic.id, number) {
            Some(moving) => moving.original.len(),
            None => topic
                .partitions
                .get(number as usize)
                .map_or(1, |partition| partition.replicas.len()),
        }
    }

    /// Returns a partition's number of replicas once its reassignment, if it has one, is complete.
    pub(crate) fn target_replication_factor(&self, topic: &Topic, number: i32) -> usize {
        self.reassignment(topic.id, number).map_or_else(
            || self.replication_factor(topic, number),
            |moving| moving.target.len(),
        )
    }

    /// Returns a partition's `min.insync.replicas`, which may exceed its replication factor.
    pub(crate) fn min_insync_replicas(&self, topic: &Topic, number: i32, config: &Config) -> usize {
        let value = self.dynamic(config.broker, &topic.configs, "min.insync.replicas");
        let default = || self.default_min_isr(config.broker, topic, number);
        value
            .and_then(|value| value.parse().ok())
            .or_else(|| self.inherited_min_isr(config))
            .unwrap_or_else(|| config.min_insync_replicas.max(default()))
            .max(1) as usize
    }

    /// Returns true if `broker` must not get new replicas (KIP-1066). A broker has one log directory, so any value cordons it.
    pub fn is_cordoned(&self, broker: BrokerId) -> bool {
        self.dynamic_of_broker(broker, "cordoned.log.dirs")
            .is_some_and(|directories| !directories.is_empty())
    }

    pub(super) fn apply_reassignment(&mut self, record: &ReassignmentRecord, delta: &mut Delta) {
        let key = (record.topic_id, record.partition);
        let Some(partition) = partition_mut(&self.names, &mut self.topics, key.0, key.1) else {
            return;
        };
        let target: Vec<BrokerId> = record.target.iter().copied().map(BrokerId).collect();
        let before = core::mem::replace(&mut partition.replicas, target.clone());
        if record.done {
            self.reassignments.remove(&key);
        } else {
            partition
                .replicas
                .extend(before.iter().filter(|id| !target.contains(id)));
            let begun = Reassignment {
                original: before,
                target: Vec::new(),
                leader_epoch: partition.leader_epoch,
            };
            self.reassignments.entry(key).or_insert(begun).target = target;
        }
        delta.partitions.insert(key);
        delta.reassigned.insert(key);
    }
}
