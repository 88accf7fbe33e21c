//! The controller's periodic check. It returns leadership to preferred replicas (`auto.leader.rebalance.enable`), and completes
//! reassignments that became complete without a change of their ISR, for example after `min.insync.replicas` was lowered.
//!
//! The timer runs only while there is something to check, so a balanced cluster costs nothing.

use alloc::vec::Vec;
use core::time::Duration;

use super::{Controller, elect_preferred};
use crate::command::Record;
use crate::ids::BrokerId;
use crate::image::Image;
use crate::time::TimerId;
use crate::turn::Turn;
use crate::wire::Uuid;

/// Each election makes clients refresh their metadata, so they are spread over several checks. Kafka has the same limit.
const MAX_CHANGES: usize = 1_000;

/// The pause before the next check, if this one reached [`MAX_CHANGES`].
const NEXT_BATCH: Duration = Duration::from_millis(500);

fn partitions(image: &Image) -> impl Iterator<Item = (Uuid, i32)> + '_ {
    image
        .topics
        .values()
        .flat_map(|topic| (0..topic.partitions.len() as i32).map(|number| (topic.id, number)))
}

/// Schedules a check if one of the `changed` partitions needs it.
pub(crate) fn watch_balance(turn: &mut Turn<'_>, mut changed: impl Iterator<Item = (Uuid, i32)>) {
    let (image, config) = (turn.image, turn.config);
    let needs_check = |(topic, number)| {
        image.reassignment(topic, number).is_some()
            || config.auto_leader_rebalance && elect_preferred(image, topic, number).is_ok()
    };
    if turn.is_controller() && !turn.timers.is_armed(&TimerId::Balance) && changed.any(needs_check)
    {
        turn.arm(
            TimerId::Balance,
            Duration::from_millis(config.leader_imbalance_check_ms),
        );
    }
}

/// Like [`watch_balance`], for all partitions.
pub(super) fn watch_all(turn: &mut Turn<'_>) {
    let image = turn.image;
    watch_balance(turn, partitions(image));
}

/// A replica that has given up leadership this often stays a follower until its broker restarts. A corrupt replica that cannot be replaced
/// rejoins the ISR, and would otherwise be elected and step down for ever.
const MAX_STEP_DOWNS: u8 = 3;

impl Controller {
    /// Counts the elections among `records` that take leadership from `broker` because its logs are offline.
    pub(super) fn note_step_downs(&mut self, broker: BrokerId, records: &[Record]) {
        for record in records {
            if let Record::PartitionChange(change) = record
                && change.new_leader
            {
                let count = self
                    .step_downs
                    .entry(broker)
                    .or_default()
                    .entry((change.topic_id, change.partition))
                    .or_default();
                *count = count.saturating_add(1);
            }
        }
    }

    pub(super) fn is_trusted(&self, broker: BrokerId, topic: Uuid, number: i32) -> bool {
        let step_downs = self
            .step_downs
            .get(&broker)
            .and_then(|counts| counts.get(&(topic, number)));
        !self.is_offline(broker, topic, number)
            && !self.is_corrupt(broker, (topic, number))
            && step_downs.is_none_or(|count| *count < MAX_STEP_DOWNS)
    }

    pub(crate) fn on_balance_check(&mut self, turn: &mut Turn<'_>) {
        if !turn.is_controller() {
            return;
        }
        let (image, config) = (self.planned(turn.image), turn.config);
        let mut records = Vec::new();
        for (topic, number) in partitions(image) {
            if records.len() >= MAX_CHANGES {
                turn.arm(TimerId::Balance, NEXT_BATCH);
                break;
            }
            let partition = image.partition(topic, number).expect("it was just listed");
            if image.reassignment(topic, number).is_some() {
                records.extend(self.complete_reassignment(
                    (image, config),
                    (topic, number),
                    &partition.isr,
                ));
            } else if config.auto_leader_rebalance
                && self.is_trusted(partition.replicas[0], topic, number)
                && !(partition.leader)
                    .is_some_and(|id| self.can_restore_object(image, (topic, number), id))
            {
                records.extend(elect_preferred(image, topic, number));
            }
        }
        self.maybe_propose(turn, records);
        // The proposal can fail, so the timer stops only once the committed image needs no check.
        watch_all(turn);
    }
}
