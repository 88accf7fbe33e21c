//! Moves replicas when a broker joins or stays dead (`auto.replica.rebalance.enable`).
//!
//! The controller uses the planner of `highwater cluster rebalance`, but knows no partition sizes. It stores no plan: it starts a batch of
//! moves, and plans again from the metadata until nothing is left to move.

use alloc::string::ToString;
use alloc::vec::Vec;
use core::time::Duration;

use super::Controller;
use crate::balance;
use crate::balance::{Broker, Partition, Usage};
use crate::ids::BrokerId;
use crate::time::TimerId;
use crate::turn::Turn;

/// Limits the partitions that move at once, per broker that can receive replicas.
const MOVES_PER_BROKER: usize = 20;

/// The pause between two batches.
const NEXT_BATCH: Duration = Duration::from_secs(1);

/// A broker has registered, or was fenced or unfenced.
pub(crate) fn watch_broker(turn: &mut Turn<'_>, id: BrokerId) {
    if !turn.config.auto_replica_rebalance {
        return;
    }
    turn.timers.disarm(&TimerId::DeadBroker(id));
    if !turn.is_controller() {
        return;
    }
    if turn.image.is_alive(id) {
        // Brokers that start together get one plan.
        turn.arm(
            TimerId::ReplicaBalance,
            Duration::from_millis(turn.config.leader_imbalance_check_ms),
        );
    } else {
        turn.arm(
            TimerId::DeadBroker(id),
            Duration::from_millis(turn.config.dead_broker_ms.into()),
        );
    }
}

/// A new controller does not know how long a broker has been fenced, so the wait starts again.
pub(super) fn watch_all(turn: &mut Turn<'_>) {
    let image = turn.image;
    image.brokers.keys().for_each(|id| watch_broker(turn, *id));
}

impl Controller {
    pub(crate) fn move_replicas(&mut self, turn: &mut Turn<'_>) {
        let image = self.planned(turn.image);
        if !turn.is_controller() {
            return;
        }
        let brokers = Vec::from_iter(image.brokers.iter().map(|(&id, broker)| Broker {
            id: id.0,
            rack: broker.rack.as_ref().map(ToString::to_string),
            usage: match broker.fenced {
                true if !turn.image.is_alive(id)
                    && !turn.timers.is_armed(&TimerId::DeadBroker(id)) =>
                {
                    Usage::Drain
                }
                false if !image.is_cordoned(id) => Usage::Balance,
                _ => Usage::Keep,
            },
        }));
        // Balancing around a broker that may return would copy replicas that then have to move back.
        let is_undecided = image
            .brokers
            .keys()
            .any(|id| turn.timers.is_armed(&TimerId::DeadBroker(*id)));
        let usable = brokers
            .iter()
            .filter(|broker| broker.usage == Usage::Balance)
            .count();
        let (mut keys, mut partitions, mut moving) = (Vec::new(), Vec::new(), 0);
        for topic in image.topics.values() {
            for (number, partition) in (0..).zip(&topic.partitions) {
                let target = image
                    .reassignment(topic.id, number)
                    .map(|moving| &moving.target);
                // A move that waits for a dead broker must not hold up the others.
                moving += usize::from(
                    target.is_some_and(|target| target.iter().all(|id| image.is_alive(*id))),
                );
                let replicas =
                    Vec::from_iter(target.unwrap_or(&partition.replicas).iter().map(|id| id.0));
                if partition.leader.is_some() && replicas.len() <= usable {
                    keys.push((topic.id, number));
                    partitions.push(Partition { replicas, bytes: 1 });
                }
            }
        }
        let limit = usable * MOVES_PER_BROKER;
        if moving > limit / 2 {
            return turn.arm(TimerId::ReplicaBalance, NEXT_BATCH);
        }
        let topic_sizes =
            Vec::from_iter(keys.chunk_by(|one, next| one.0 == next.0).map(<[_]>::len));
        let has_mixed_racks = balance::has_mixed_racks(&brokers);
        if has_mixed_racks {
            turn.notice(crate::notice::Notice::MixedRacks);
        }
        let only_drain = is_undecided || has_mixed_racks;
        let targets = balance::plan_topics(&brokers, &partitions, &topic_sizes, only_drain)
            .unwrap_or_default();
        let changed = keys
            .into_iter()
            .zip(&partitions)
            .zip(&targets)
            .filter(|((_, partition), target)| partition.replicas != **target);
        let moves = changed.filter_map(|((key, _), target)| {
            self.plan_reassignment((image, turn.config), key, target, false)
                .ok()
        });
        let records = moves.take(limit - moving).flatten().collect();
        if self.maybe_propose(turn, records).is_some() {
            turn.arm(TimerId::ReplicaBalance, NEXT_BATCH);
        }
    }
}
