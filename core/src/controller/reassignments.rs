//! Starts, completes and cancels partition reassignments (KIP-455).
//!
//! A reassignment first only adds replicas. They join the ISR like any follower. One command then removes the replicas that are not in
//! the target, elects another leader if necessary, and raises the leader epoch.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::vec::Vec;

use super::Controller;
use super::elections::change;
use crate::command::Record;
use crate::config::Config;
use crate::error::{ErrorCode, Reject};
use crate::ids::BrokerId;
use crate::image::{Image, PartitionImage};
use crate::mutant;
use crate::wire::Uuid;
use crate::wire::generated::ReassignmentRecord;

/// A topic id and a partition number.
type Key = (Uuid, i32);

fn invalid(why: impl Into<alloc::string::String>) -> Reject {
    Reject::new(ErrorCode::InvalidReplicaAssignment, why)
}

impl Controller {
    /// Returns the records that start a reassignment, or change its target. It completes at once if it needs no new replica.
    pub(crate) fn plan_reassignment(
        &self,
        (image, config): (&Image, &Config),
        key: Key,
        target: &[i32],
        may_change_factor: bool,
    ) -> Result<Vec<Record>, Reject> {
        let partition = image
            .partition(key.0, key.1)
            .expect("the caller has found it");
        let moving = image.reassignment(key.0, key.1);
        let target = check_target(image, partition, target)?;
        let present = moving.map_or(&partition.replicas, |moving| &moving.target);
        if !may_change_factor && target.len() != present.len() {
            let why = format!(
                "the replication factor would change from {} to {}",
                present.len(),
                target.len()
            );
            return Err(Reject::new(ErrorCode::InvalidReplicationFactor, why));
        }
        let is_new = target != *present;
        let completed = (is_new || moving.is_some())
            .then(|| self.completion((image, config), key, &target, &partition.isr));
        Ok(completed
            .flatten()
            .unwrap_or_else(|| Vec::from_iter(is_new.then(|| record(key, &target, false)))))
    }

    /// Returns the records that restore the replicas from before the reassignment.
    pub(crate) fn plan_cancellation(
        &self,
        (image, config): (&Image, &Config),
        key: Key,
    ) -> Result<Vec<Record>, Reject> {
        let partition = image
            .partition(key.0, key.1)
            .expect("the caller has found it");
        let Some(moving) = image.reassignment(key.0, key.1) else {
            return Err(Reject::new(
                ErrorCode::NoReassignmentInProgress,
                "the partition is not being reassigned",
            ));
        };
        // Unlike a completion it may go ahead with a small ISR, as long as it does not make the ISR smaller.
        let is_safe = partition.isr.iter().all(|id| moving.original.contains(id))
            || self.has_minimum((image, config), key, &moving.original, &partition.isr);
        let records =
            is_safe.then(|| self.switch((image, config), key, &moving.original, &partition.isr));
        records.flatten().ok_or_else(|| {
            invalid("cannot cancel the reassignment now, because too few of the original replicas are up, intact and in the ISR")
        })
    }

    /// Returns the records that complete a partition's reassignment, if it has one and `isr` allows that.
    pub(super) fn complete_reassignment(
        &self,
        (image, config): (&Image, &Config),
        key: Key,
        isr: &[BrokerId],
    ) -> Vec<Record> {
        let (Some(moving), Some(partition)) = (
            image.reassignment(key.0, key.1),
            image.partition(key.0, key.1),
        ) else {
            return Vec::new();
        };
        // After an unclean election, a replica that is still away may have records that nobody else has. It quarantines them when it
        // returns. An operator who does not expect it back repeats the request.
        if partition.unclean_epoch > moving.leader_epoch && isr.len() < partition.replicas.len() {
            return Vec::new();
        }
        self.completion((image, config), key, &moving.target, isr)
            .unwrap_or_default()
    }

    /// A replica that stays need not be in the ISR: a dead one would block the reassignment for ever (KAFKA-19975).
    fn completion(
        &self,
        (image, config): (&Image, &Config),
        key: Key,
        target: &[BrokerId],
        isr: &[BrokerId],
    ) -> Option<Vec<Record>> {
        let replicas = &image.partition(key.0, key.1)?.replicas;
        let original = image
            .reassignment(key.0, key.1)
            .map_or(replicas, |moving| &moving.original);
        let has_caught_up = target
            .iter()
            .all(|id| original.contains(id) || isr.contains(id) && self.is_usable(image, key, *id));
        let removes_nothing = replicas.iter().all(|id| target.contains(id));
        mutant!(ReassignmentCompletesEarly => has_caught_up = true);
        let keeps_min_isr = removes_nothing || self.has_minimum((image, config), key, target, isr);
        mutant!(ReassignmentIgnoresMinIsr => keeps_min_isr = true);
        let may_complete = has_caught_up && keeps_min_isr;
        may_complete.then(|| self.switch((image, config), key, target, isr))?
    }

    /// Returns true if a partition with only `replicas` would accept `acks=all` writes (KAFKA-15665).
    fn has_minimum(
        &self,
        (image, config): (&Image, &Config),
        key: Key,
        replicas: &[BrokerId],
        isr: &[BrokerId],
    ) -> bool {
        let in_isr = replicas
            .iter()
            .filter(|id| isr.contains(id) && self.is_usable(image, key, **id))
            .count();
        image.topic_by_id(key.0).is_some_and(|(_, topic)| {
            // A controller-only node has no default of its own.
            let defaults = replicas
                .iter()
                .map(|id| image.default_min_isr(*id, topic, key.1) as usize);
            let min = defaults.fold(image.min_insync_replicas(topic, key.1, config), usize::max);
            in_isr >= min.min(replicas.len())
        })
    }

    pub(super) fn is_usable(&self, image: &Image, key: Key, id: BrokerId) -> bool {
        image.is_alive(id) && !self.is_offline(id, key.0, key.1)
    }

    /// Returns the records that leave a partition with exactly `replicas`. Returns `None` if that would delete a replica while none of
    /// the remaining ones can lead, while none of them is known to be intact, or before it has uploaded a lost object again.
    fn switch(
        &self,
        (image, config): (&Image, &Config),
        key: Key,
        replicas: &[BrokerId],
        isr: &[BrokerId],
    ) -> Option<Vec<Record>> {
        let partition = image.partition(key.0, key.1)?;
        let mut records = Vec::from([record(key, replicas, true)]);
        if partition.replicas.iter().all(|id| replicas.contains(id)) {
            return Some(records);
        }
        let kept: Vec<BrokerId> = isr
            .iter()
            .copied()
            .filter(|id| replicas.contains(id))
            .collect();
        let candidates = partition.leader.iter().chain(replicas).copied();
        let candidates =
            candidates.filter(|id| kept.contains(id) && self.is_usable(image, key, *id));
        // A new controller learns of corruption and of last copies with each broker's first heartbeat.
        let is_heard = |id: BrokerId| id == config.broker || self.heard.contains_key(&id);
        let is_intact = |id: BrokerId| !self.is_corrupt(id, key) && is_heard(id);
        let mut removed = partition
            .replicas
            .iter()
            .filter(|id| !replicas.contains(id));
        let has_objects =
            (image.remote_log(key.0, key.1)).is_some_and(|log| !log.segments().is_empty());
        let may_restore_object = |id: &BrokerId| {
            self.can_restore_object(image, key, *id) || image.is_alive(*id) && !is_heard(*id)
        };
        if has_objects && removed.clone().any(may_restore_object) {
            return None;
        }
        // A corrupt replica may have the only intact copy of another segment.
        let is_worthless = |id: &BrokerId| {
            !image.brokers.contains_key(id)
                || image.is_adding(key.0, key.1, *id)
                    && !isr.contains(id)
                    && !image.complete_outside_isr(key).any(|other| other == *id)
        };
        if !candidates.clone().any(is_intact) && !removed.all(is_worthless) {
            return None;
        }
        let leader = Some(candidates.min_by_key(|id| self.is_corrupt(*id, key))?);
        // A new epoch, even for the same leader. If a removed broker is added again with an empty log, the leader must not believe a
        // delayed fetch from its former replica.
        let new_leader = Some(leader);
        mutant!(RemovalKeepsEpoch => new_leader = new_leader.filter(|new| *new != partition.leader));
        records.push(change(
            key.0,
            key.1,
            (kept.len() < isr.len()).then_some(kept),
            new_leader,
        ));
        Some(records)
    }
}

fn check_target(
    image: &Image,
    partition: &PartitionImage,
    target: &[i32],
) -> Result<Vec<BrokerId>, Reject> {
    if target.is_empty() {
        return Err(invalid("the assignment has no replicas"));
    }
    let mut seen = BTreeSet::new();
    for id in target.iter().copied().map(BrokerId) {
        if !image.brokers.contains_key(&id) {
            return Err(invalid(format!("broker {id} is not registered")));
        }
        if !seen.insert(id) {
            return Err(invalid(format!("the assignment names broker {id} twice")));
        }
        if image.is_cordoned(id) && !partition.replicas.contains(&id) {
            return Err(invalid(format!(
                "broker {id} is cordoned: delete its config cordoned.log.dirs to give it new replicas"
            )));
        }
    }
    Ok(target.iter().copied().map(BrokerId).collect())
}

fn record((topic_id, partition): Key, target: &[BrokerId], done: bool) -> Record {
    let target = target.iter().map(|id| id.0).collect();
    Record::Reassignment(ReassignmentRecord {
        topic_id,
        partition,
        target,
        done,
        ..ReassignmentRecord::default()
    })
}
