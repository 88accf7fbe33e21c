//! The defaults of replication that the metadata records from level 6 on, so that leader, controller and replay use the same values.
//!
//! - A topic that was created without a replication factor gets more replicas as brokers join.
//! - An unset `min.insync.replicas` is 2 once a partition has had three in-sync replicas.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use super::state::{Delta, Image, Topic};
use crate::command::SAFE_DEFAULTS_METADATA_VERSION;
use crate::ids::BrokerId;
use crate::wire::Uuid;
use crate::wire::generated::WantedReplicasRecord;

/// The default of `default.replication.factor`. With so many replicas, a minimum of 2 still allows a restart.
pub const DEFAULT_REPLICAS: i16 = 3;

/// What a registration has in place of `min.insync.replicas` if the broker's file does not set it.
pub(crate) const UNSET_MIN_ISR: i32 = 0;

/// Limits the growing partitions in one heartbeat, and in one batch of additions.
pub(crate) const MAX_GROWING_PARTITIONS: usize = 500;

/// A topic id and a partition number.
type Key = (Uuid, i32);

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Replication {
    /// The number of replicas that a topic is to reach. Its entry ends once all of its partitions have them.
    pub(super) wanted: BTreeMap<Uuid, i16>,
    /// The brokers whose files do not set `min.insync.replicas`.
    pub(super) unset_min_isr: BTreeSet<BrokerId>,
    /// The partitions with three or more replicas that have never had three in sync.
    pub(super) never_in_sync: BTreeSet<Key>,
}

impl Image {
    /// Returns true from the feature level that has these defaults, and that serves `acks=1` as `acks=all`.
    pub(crate) fn has_safe_defaults(&self) -> bool {
        self.metadata_version() >= SAFE_DEFAULTS_METADATA_VERSION
    }

    /// Returns a partition's `min.insync.replicas` on `broker`, if nothing sets it.
    pub(crate) fn default_min_isr(&self, broker: BrokerId, topic: &Topic, number: i32) -> i32 {
        let is_raised = self.replication.unset_min_isr.contains(&broker)
            && self.has_three_replicas(topic, number)
            && !self.replication.never_in_sync.contains(&(topic.id, number));
        if is_raised { 2 } else { 1 }
    }

    /// Returns the number of replicas that the controller is to give a topic, unless it has them or its factor was chosen.
    pub fn wanted_replicas(&self, topic: Uuid) -> Option<i16> {
        self.replication.wanted.get(&topic).copied()
    }

    /// Returns the partitions that are to get a replica on a broker which is up, with the number that each is to have.
    pub(crate) fn growing_partitions(&self) -> impl Iterator<Item = (Key, usize)> + '_ {
        let usable = self.alive().map(|(id, _)| id);
        let usable = match self.replication.wanted.is_empty() || self.brokers.len() < 2 {
            true => Vec::new(),
            false => Vec::from_iter(usable.filter(|id| !self.is_cordoned(*id))),
        };
        let count = if usable.is_empty() { 0 } else { usize::MAX };
        (self.replication.wanted.iter().take(count))
            .filter_map(|(id, wanted)| Some((self.topic_by_id(*id)?.1, *wanted as usize)))
            .flat_map(|(topic, wanted)| {
                let partitions = (0..).zip(&topic.partitions);
                partitions.map(move |(number, it)| ((topic.id, number), &it.replicas, wanted))
            })
            .filter(move |(_, replicas, wanted)| {
                replicas.len() < *wanted && usable.iter().any(|id| !replicas.contains(id))
            })
            .map(|(key, _, wanted)| (key, wanted))
    }

    fn has_three_replicas(&self, topic: &Topic, number: i32) -> bool {
        self.replication_factor(topic, number) >= DEFAULT_REPLICAS as usize
    }

    /// Returns true if the partition has three replicas, not counting those that are being added.
    pub(super) fn is_replicated(&self, key: Key) -> bool {
        (self.topic_by_id(key.0)).is_some_and(|(_, topic)| self.has_three_replicas(topic, key.1))
    }

    /// A partition was created, or its ISR or replicas have changed. `was_replicated` is [`Self::is_replicated`] before that.
    pub(super) fn update_default_min_isr(&mut self, key: Key, was_replicated: bool) {
        let in_sync = self.partition(key.0, key.1).map_or(0, |it| it.isr.len());
        if in_sync >= DEFAULT_REPLICAS as usize || !self.is_replicated(key) {
            self.replication.never_in_sync.remove(&key);
        } else if !was_replicated && self.has_safe_defaults() {
            self.replication.never_in_sync.insert(key);
        }
    }

    /// The feature level has reached the one with these defaults. The metadata does not say which ISRs were larger before.
    pub(super) fn start_safe_defaults(&mut self, unset_min_isr: &[i32], delta: &mut Delta) {
        self.replication.unset_min_isr = unset_min_isr.iter().copied().map(BrokerId).collect();
        let keys = (self.topics.values())
            .flat_map(|topic| (0..topic.partitions.len() as i32).map(|number| (topic.id, number)));
        for key in Vec::from_iter(keys) {
            self.update_default_min_isr(key, false);
        }
        delta.broker_configured |= !unset_min_isr.is_empty();
    }

    /// A broker has registered or is unregistered. Below level 6, a node of 0.5.0 would drop what this records.
    pub(super) fn set_static_min_isr(&mut self, broker: BrokerId, min_isr: i32) {
        match min_isr == UNSET_MIN_ISR && self.has_safe_defaults() {
            true => self.replication.unset_min_isr.insert(broker),
            false => self.replication.unset_min_isr.remove(&broker),
        };
    }

    pub(super) fn apply_wanted_replicas(
        &mut self,
        record: &WantedReplicasRecord,
        delta: &mut Delta,
    ) {
        self.replication
            .wanted
            .insert(record.topic_id, record.replicas);
        self.prune_wanted_replicas(record.topic_id);
        delta.has_wanted_replicas = true;
    }

    /// Forgets what a topic is to reach once it has reached it.
    pub(super) fn prune_wanted_replicas(&mut self, id: Uuid) {
        let Some(wanted) = self.wanted_replicas(id) else {
            return;
        };
        let is_short = self.topic_by_id(id).is_some_and(|(_, topic)| {
            // The first partitions tend to be complete first.
            let mut numbers = (0..topic.partitions.len() as i32).rev();
            numbers.any(|number| (self.replication_factor(topic, number) as i64) < wanted.into())
        });
        if !is_short {
            self.replication.wanted.remove(&id);
        }
    }

    pub(super) fn forget_replication(&mut self, topic: Uuid) {
        self.replication.wanted.remove(&topic);
        self.replication.never_in_sync.retain(|key| key.0 != topic);
    }
}
