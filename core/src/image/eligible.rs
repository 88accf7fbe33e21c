//! Eligible leader replicas (ELR, KIP-966): replicas outside the ISR that still have every committed record.
//!
//! The high watermark does not advance while the ISR is smaller than `min.insync.replicas`. So a replica that leaves such an ISR misses
//! nothing until the ISR has grown again. No record names the set: every node derives it from the ISR changes.
//!
//! After a crash such a replica may have lost its tail, or be a restored snapshot. It is then only a last known ELR, which can lead once
//! its log has been compared with the others.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use super::state::Image;
use crate::command::{RECOVERY_METADATA_VERSION, TAGGED_FIELDS_METADATA_VERSION};
use crate::config::Config;
use crate::ids::BrokerId;
use crate::mutant;
use crate::wire::Uuid;

/// The feature level from which eligible leader replicas are tracked. A replay of older commands must not add any.
const ELR_METADATA_VERSION: i16 = 2;

/// A topic id and a partition number.
type Key = (Uuid, i32);

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Eligible {
    /// Only partitions that have eligible replicas.
    pub(super) replicas: BTreeMap<Key, Vec<BrokerId>>,
    /// The replicas that had every committed record when their brokers crashed. Only partitions that have any.
    pub(super) last_known: BTreeMap<Key, Vec<BrokerId>>,
    /// `min.insync.replicas` in the properties file of each broker that has more than 1.
    pub(super) static_min_isr: BTreeMap<BrokerId, i32>,
    /// The brokers whose registration followed a controlled shutdown.
    pub(super) clean_starts: BTreeSet<BrokerId>,
}

/// What a broker's registration says about its logs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Logs {
    /// It follows a controlled shutdown.
    Intact,
    /// It follows a crash.
    Unverified,
    /// The broker has another directory or an old copy, or is unregistered.
    Lost,
}

impl Image {
    /// Returns a partition's eligible leader replicas.
    pub fn eligible_leaders(&self, topic: Uuid, number: i32) -> &[BrokerId] {
        self.eligible
            .replicas
            .get(&(topic, number))
            .map_or(&[], Vec::as_slice)
    }

    /// Returns the replicas of a partition that were eligible, or its last ISR member, until they crashed.
    pub(crate) fn last_known_elr(&self, key: Key) -> &[BrokerId] {
        self.eligible
            .last_known
            .get(&key)
            .map_or(&[], Vec::as_slice)
    }

    /// Returns the replicas outside the ISR that should have every committed record.
    pub(crate) fn complete_outside_isr(&self, key: Key) -> impl Iterator<Item = BrokerId> + '_ {
        let isr = self.partition(key.0, key.1).map_or(&[][..], |one| &one.isr);
        let all = (self.eligible_leaders(key.0, key.1).iter()).chain(self.last_known_elr(key));
        all.copied().filter(move |id| !isr.contains(id))
    }

    /// Returns the replicas whose logs are compared with that of a last ISR member that has crashed: the complete ones, or all others
    /// if none is complete.
    pub(crate) fn compared_after_crash(&self, key: Key) -> Vec<BrokerId> {
        let mut ids = Vec::from_iter(self.complete_outside_isr(key));
        if ids.is_empty()
            && let Some(partition) = self.partition(key.0, key.1)
        {
            let is_other =
                |id: &&BrokerId| !partition.isr.contains(id) && !self.is_adding(key.0, key.1, **id);
            ids.extend(partition.replicas.iter().filter(is_other));
        }
        ids
    }

    /// Returns a partition's last ISR member, if it has crashed and must not lead before its log is compared with others.
    pub(crate) fn unverified_member(&self, key: Key) -> Option<BrokerId> {
        let last_known = self.eligible.last_known.get(&key)?;
        let partition = self.partition(key.0, key.1)?;
        match partition.isr[..] {
            [last] if partition.leader.is_none() && last_known.contains(&last) => Some(last),
            _ => None,
        }
    }

    /// Returns each partition that has an [unverified member](Self::unverified_member), with that member.
    pub(crate) fn unverified_members(&self) -> impl Iterator<Item = (Key, BrokerId)> + '_ {
        let keys = self.eligible.last_known.keys();
        keys.filter_map(|key| Some((*key, self.unverified_member(*key)?)))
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
        if !config.is_min_isr_unset() {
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
                .unwrap_or_else(|| self.default_min_isr(*id, topic, number));
            partition.isr.len() < min.max(1) as usize
        };
        partition.isr.len() < self.replication_factor(topic, number)
            && partition.replicas.iter().all(needs_more)
    }

    /// A partition's ISR has changed from `before`. After an unclean election, no other replica has the new leader's log.
    pub(super) fn update_eligible(&mut self, key: Key, before: &[BrokerId], is_unclean: bool) {
        let mut ids = self.eligible.replicas.remove(&key).unwrap_or_default();
        if is_unclean {
            self.eligible.last_known.remove(&key);
        }
        self.prune_last_known(key);
        let is_frozen = self.is_under_min_isr(key);
        mutant!(EligibleAtFullIsr => is_frozen = true);
        let Some(partition) = self
            .partition(key.0, key.1)
            .filter(|_| is_frozen && !is_unclean)
        else {
            return;
        };
        ids.extend(
            before
                .iter()
                .filter(|id| !self.last_known_elr(key).contains(id)),
        );
        ids.retain(|id| !partition.isr.contains(id) && partition.replicas.contains(id));
        if !ids.is_empty() && self.metadata_version() >= ELR_METADATA_VERSION {
            self.eligible.replicas.insert(key, ids);
        }
    }

    /// Returns true if the controller took a broker's registration for a restart after a controlled shutdown.
    pub(crate) fn has_started_cleanly(&self, broker: BrokerId) -> bool {
        self.eligible.clean_starts.contains(&broker)
    }

    /// A broker has registered or is unregistered.
    pub(super) fn reset_eligible_broker(
        &mut self,
        broker: BrokerId,
        static_min_isr: i32,
        logs: Logs,
    ) {
        match logs {
            Logs::Intact => self.eligible.clean_starts.insert(broker),
            _ => self.eligible.clean_starts.remove(&broker),
        };
        self.set_static_min_isr(broker, static_min_isr);
        match static_min_isr {
            ..=1 => self.eligible.static_min_isr.remove(&broker),
            min => self.eligible.static_min_isr.insert(broker, min),
        };
        match logs {
            Logs::Unverified if self.metadata_version() >= RECOVERY_METADATA_VERSION => {
                self.add_last_known(broker)
            }
            Logs::Lost => remove_everywhere(&mut self.eligible.last_known, broker),
            _ => {}
        }
        let may_have_lost_records = logs != Logs::Intact;
        mutant!(EligibleAfterRestart => may_have_lost_records = false);
        if may_have_lost_records {
            remove_everywhere(&mut self.eligible.replicas, broker);
        }
        self.prune_eligible();
    }

    /// Makes a crashed broker a last known ELR where it was eligible, and where it is the last ISR member and was not elected again.
    fn add_last_known(&mut self, broker: BrokerId) {
        let is_last_member = |key: &Key| {
            let partition = self.partition(key.0, key.1);
            partition
                .is_some_and(|partition| partition.leader.is_none() && partition.isr == [broker])
        };
        let known = (self.eligible.replicas.keys()).chain(self.eligible.last_known.keys());
        let topics = (self.topics.values())
            .filter(|_| self.metadata_version() >= TAGGED_FIELDS_METADATA_VERSION);
        let leaderless = topics.flat_map(|topic| {
            let partitions = (0..).zip(&topic.partitions);
            partitions
                .filter(|(_, one)| one.leader.is_none())
                .map(|(number, _)| (topic.id, number))
        });
        let keys = Vec::from_iter(
            known
                .copied()
                .chain(leaderless)
                .filter(is_last_member)
                .chain(self.eligible_for(broker)),
        );
        for key in keys {
            let ids = self.eligible.last_known.entry(key).or_default();
            if !ids.contains(&broker) {
                ids.push(broker);
            }
        }
    }

    /// Forgets the last known ELR of a partition that have been elected, have caught up or were removed, and all once records can be
    /// committed again.
    pub(super) fn prune_last_known(&mut self, key: Key) {
        let Some(mut ids) = self.eligible.last_known.remove(&key) else {
            return;
        };
        let Some(partition) = self.partition(key.0, key.1) else {
            return;
        };
        let is_verified = |id: &BrokerId| partition.leader.is_some() && partition.isr.contains(id);
        ids.retain(|id| partition.replicas.contains(id) && !is_verified(id));
        // The last member stays, because it is elected only through this set.
        if !self.is_under_min_isr(key) {
            ids.retain(|id| partition.isr.contains(id));
        }
        if !ids.is_empty() {
            self.eligible.last_known.insert(key, ids);
        }
    }

    /// Forgets the sets of partitions that are deleted, or whose high watermark may advance again.
    pub(super) fn prune_eligible(&mut self) {
        let mut all = core::mem::take(&mut self.eligible.replicas);
        all.retain(|key, ids| !ids.is_empty() && self.is_under_min_isr(*key));
        self.eligible.replicas = all;
        for key in Vec::from_iter(self.eligible.last_known.keys().copied()) {
            self.prune_last_known(key);
        }
    }
}

fn remove_everywhere(sets: &mut BTreeMap<Key, Vec<BrokerId>>, broker: BrokerId) {
    for ids in sets.values_mut() {
        ids.retain(|id| *id != broker);
    }
}
