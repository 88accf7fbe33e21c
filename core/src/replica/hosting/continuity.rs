//! Tells from the metadata whether a partition's leader must have every committed record of this broker's replica.
//!
//! It must if each leader since the replica was last in the ISR has taken over while it was running. Otherwise a restarted broker has
//! become the leader, whose disk may have been rolled back. Only a Fetch would show that, and a replica that has moved away sends none.

use alloc::collections::BTreeMap;
use core::hash::{Hash, Hasher};

use crate::ids::{BrokerId, Epoch};
use crate::image::PartitionImage;
use crate::wire::Uuid;

/// A topic id and a partition number.
type Key = (Uuid, i32);

/// The partitions of which this broker has a replica, or had one in the metadata that it replays at its start.
///
/// Equality and hash ignore them. They decide whether a log is quarantined and whether a rollback is reported, so a model may
/// explore only one of those outcomes.
#[derive(Clone, Debug, Default)]
pub(super) struct Continuity(BTreeMap<Key, Leadership>);

#[derive(Clone, Copy, Debug)]
struct Leadership {
    leader: Option<BrokerId>,
    epoch: Epoch,
    /// The term of the controller that has removed this broker's replica.
    removed_in: Option<u64>,
    is_interrupted: bool,
    /// The last leader epoch in which the replica was in the ISR.
    isr_epoch: Option<Epoch>,
}

impl Continuity {
    /// Follows a partition's metadata, until the broker has removed its replica. A replay may go on long after the reassignment.
    pub(super) fn observe(
        &mut self,
        (me, term): (BrokerId, u64),
        key: Key,
        placed: &PartitionImage,
        is_adding: bool,
    ) {
        let (leader, epoch) = (placed.leader, placed.leader_epoch);
        let has_replica = placed.replicas.contains(&me);
        let before = self.0.get(&key);
        let removed_in =
            (!has_replica).then(|| before.and_then(|one| one.removed_in).unwrap_or(term));
        let is_interrupted = match before {
            None if !has_replica => return,
            _ if leader.is_none() => true,
            // A later controller may have yet to find that the leader is down, and about to restart.
            _ if removed_in.is_some_and(|removal| removal != term) => true,
            _ if placed.isr.contains(&me) => false,
            // The replica has left the ISR before the snapshot with which the replay begins.
            None => !is_adding,
            Some(before) => {
                // The removal of a replica raises the epoch too.
                let is_removal = before.removed_in.is_none() && !has_replica;
                let has_restarted = !is_removal && leader == before.leader && epoch > before.epoch;
                // A snapshot can skip epochs.
                before.is_interrupted || has_restarted || epoch - 1 > before.epoch
            }
        };
        let leadership = Leadership {
            leader,
            epoch,
            removed_in,
            is_interrupted,
            isr_epoch: (placed.isr.contains(&me).then_some(epoch)).or_else(|| before?.isr_epoch),
        };
        self.0.insert(key, leadership);
    }

    /// The broker has run on another directory since it last ran on this one, so the ISR's history is not that of its logs.
    pub(super) fn on_directory_replaced(&mut self) {
        self.0
            .values_mut()
            .for_each(|last| last.is_interrupted = true);
    }

    pub(super) fn partitions(&self) -> impl Iterator<Item = Key> + '_ {
        self.0.keys().copied()
    }

    /// Returns true if a partition's leader may lack committed records of this broker's replica.
    pub(super) fn is_interrupted(&self, key: Key) -> bool {
        self.0.get(&key).is_some_and(|last| last.is_interrupted)
    }

    /// Returns true if this broker's replica has been in the ISR in this leader epoch, or a later one.
    pub(super) fn was_in_isr_since(&self, key: Key, epoch: Epoch) -> bool {
        self.0
            .get(&key)
            .is_some_and(|last| last.isr_epoch >= Some(epoch))
    }

    /// Forgets a partition. Returns [`Self::is_interrupted`].
    pub(super) fn remove(&mut self, key: Key) -> bool {
        self.0.remove(&key).is_some_and(|last| last.is_interrupted)
    }
}

impl PartialEq for Continuity {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Continuity {}

impl Hash for Continuity {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: Key = (Uuid([1; 16]), 0);

    /// Each step has a leader or -1, its epoch, and whether broker 3 is in the `isr`, only a `replica`, `gone`, or gone after a controller's `failover`.
    fn is_interrupted(steps: &[(i32, Epoch, &str)]) -> bool {
        let mut continuity = Continuity::default();
        for &(leader, leader_epoch, state) in steps {
            let brokers = |has_third: bool| (1..=2 + i32::from(has_third)).map(BrokerId).collect();
            let placed = PartitionImage {
                replicas: brokers(["isr", "replica"].contains(&state)),
                isr: brokers(state == "isr"),
                leader: (leader >= 0).then_some(BrokerId(leader)),
                leader_epoch,
                partition_epoch: 0,
                unclean_epoch: 0,
                last_in_sync: None,
            };
            continuity.observe(
                (BrokerId(3), u64::from(state == "failover")),
                KEY,
                &placed,
                false,
            );
        }
        continuity.remove(KEY)
    }

    #[test]
    fn running_leaders_pass_all_records_on() {
        for steps in [
            &[(1, 0, "isr"), (1, 1, "gone")][..],
            &[
                (3, 0, "isr"),
                (1, 1, "replica"),
                (2, 2, "replica"),
                (2, 3, "gone"),
            ],
            &[
                (1, 0, "isr"),
                (1, 1, "gone"),
                (2, 2, "gone"),
                (1, 3, "gone"),
            ],
            &[
                (1, 0, "replica"),
                (1, 1, "replica"),
                (1, 1, "isr"),
                (1, 2, "gone"),
            ],
        ] {
            assert!(!is_interrupted(steps), "{steps:?}");
        }
    }

    #[test]
    fn a_restart_or_an_unknown_history_may_lose_records() {
        for steps in [
            &[
                (1, 0, "isr"),
                (1, 1, "replica"),
                (2, 2, "replica"),
                (2, 3, "gone"),
            ][..],
            &[
                (1, 0, "isr"),
                (-1, 1, "replica"),
                (2, 2, "replica"),
                (2, 3, "gone"),
            ],
            &[(1, 0, "replica"), (1, 1, "gone")],
            &[(1, 0, "isr"), (1, 1, "gone"), (1, 2, "gone")],
            &[
                (1, 0, "isr"),
                (1, 1, "gone"),
                (-1, 2, "gone"),
                (1, 3, "gone"),
            ],
            &[(1, 0, "isr"), (2, 5, "gone")],
            &[(1, 0, "isr"), (1, 1, "gone"), (1, 1, "failover")],
        ] {
            assert!(is_interrupted(steps), "{steps:?}");
        }
    }
}
