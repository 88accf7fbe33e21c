//! Eligible leader replicas (ELR, KIP-966): replicas outside the ISR that still have every committed record.
//!
//! The high watermark does not advance while the ISR is smaller than `min.insync.replicas`. So a replica that leaves such an ISR misses
//! nothing until the ISR has grown again. No record names the set: every node derives it from the ISR changes.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use super::features::{ELR_METADATA_VERSION, RECOVERY_METADATA_VERSION};
use super::image::Image;
use crate::config::Config;
use crate::ids::BrokerId;
use crate::mutant::{self, Mutant};
use crate::wire::Uuid;

/// A topic id and a partition number.
type Key = (Uuid, i32);

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Eligible {
    /// Only partitions that have eligible replicas.
    pub(super) replicas: BTreeMap<Key, Vec<BrokerId>>,
    /// `min.insync.replicas` in the properties file of each broker that has more than 1.
    pub(super) static_min_isr: BTreeMap<BrokerId, i32>,
    /// The brokers whose registration followed a controlled shutdown.
    pub(super) clean_starts: BTreeSet<BrokerId>,
}

impl Image {
    /// Returns a partition's eligible leader replicas.
    pub fn eligible_leaders(&self, topic: Uuid, number: i32) -> &[BrokerId] {
        self.eligible
            .replicas
            .get(&(topic, number))
            .map_or(&[], Vec::as_slice)
    }

    /// Returns the partitions for which `broker` is an eligible leader replica.
    pub(crate) fn eligible_for(&self, broker: BrokerId) -> impl Iterator<Item = Key> + '_ {
        self.eligible
            .replicas
            .iter()
            .filter(move |(_, ids)| ids.contains(&broker))
            .map(|(key, _)| *key)
    }

    /// Returns the highest `min.insync.replicas` above 1 in the files of the other brokers, if this node's file does not set it.
    /// Otherwise a broker that is added without the key would acknowledge records with fewer copies than the rest.
    pub(crate) fn inherited_min_isr(&self, config: &Config) -> Option<i32> {
        if config.min_insync_replicas != 1
            || self.eligible.static_min_isr.is_empty()
            || config.setting("min.insync.replicas")?.value.is_some()
        {
            return None;
        }
        let others = self
            .eligible
            .static_min_isr
            .iter()
            .filter(|(id, _)| **id != config.broker);
        others.map(|(_, min)| *min).max()
    }

    /// Returns true if no replica would advance the high watermark with the present ISR. Brokers may differ in their settings.
    fn is_under_min_isr(&self, (topic_id, number): Key) -> bool {
        let (Some((_, topic)), Some(partition)) =
            (self.topic_by_id(topic_id), self.partition(topic_id, number))
        else {
            return false;
        };
        let needs_more = |id: &BrokerId| {
            let dynamic = self
                .dynamic(*id, &topic.configs, "min.insync.replicas")
                .and_then(|value| value.parse().ok());
            let min = dynamic
                .or_else(|| self.eligible.static_min_isr.get(id).copied())
                .unwrap_or(1);
            partition.isr.len() < min.max(1) as usize
        };
        partition.isr.len() < self.replication_factor(topic, number)
            && partition.replicas.iter().all(needs_more)
    }

    /// A partition's ISR has changed from `before`. After an unclean election, no other replica has the new leader's log.
    pub(super) fn update_eligible(&mut self, key: Key, before: &[BrokerId], is_unclean: bool) {
        let mut ids = self.eligible.replicas.remove(&key).unwrap_or_default();
        let is_frozen = self.is_under_min_isr(key) || mutant::is(Mutant::EligibleAtFullIsr);
        let Some(partition) = self
            .partition(key.0, key.1)
            .filter(|_| is_frozen && !is_unclean)
        else {
            return;
        };
        ids.extend(before);
        ids.retain(|id| !partition.isr.contains(id) && partition.replicas.contains(id));
        if !ids.is_empty() && self.metadata_version() >= ELR_METADATA_VERSION {
            self.eligible.replicas.insert(key, ids);
        }
    }

    /// Returns false if the controller did not take a broker's registration for a restart after a controlled shutdown.
    pub(crate) fn may_have_started_cleanly(&self, broker: BrokerId) -> bool {
        self.metadata_version() < RECOVERY_METADATA_VERSION
            || self.eligible.clean_starts.contains(&broker)
    }

    /// A broker has registered or is unregistered. Unless it `is_clean` after a controlled shutdown, its logs may have lost their tails.
    pub(super) fn reset_eligible_broker(
        &mut self,
        broker: BrokerId,
        static_min_isr: i32,
        is_clean: bool,
    ) {
        match is_clean {
            true => self.eligible.clean_starts.insert(broker),
            false => self.eligible.clean_starts.remove(&broker),
        };
        match static_min_isr {
            ..=1 => self.eligible.static_min_isr.remove(&broker),
            min => self.eligible.static_min_isr.insert(broker, min),
        };
        if !is_clean && !mutant::is(Mutant::EligibleAfterRestart) {
            self.eligible
                .replicas
                .values_mut()
                .for_each(|ids| ids.retain(|id| *id != broker));
        }
        self.prune_eligible();
    }

    /// Forgets the sets of partitions that are deleted, or whose high watermark may advance again.
    pub(super) fn prune_eligible(&mut self) {
        let mut all = core::mem::take(&mut self.eligible.replicas);
        all.retain(|key, ids| !ids.is_empty() && self.is_under_min_isr(*key));
        self.eligible.replicas = all;
    }
}
