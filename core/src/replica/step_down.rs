//! A replica steps down when another ISR member has a better log. It then neither leads nor follows until it has left the
//! ISR, or is the last member. Its log stays open meanwhile, because it may turn out to be the best one left, and recovery
//! would reject a corrupt log.

use super::lifecycle::StepDown;
use super::partition::Partition;
use super::replicas::Replicas;
use crate::error::ErrorCode;
use crate::ids::{LogId, Offset};
use crate::input::Fault;
use crate::metadata::PartitionImage;
use crate::mutant::{self, Mutant};
use crate::output::Cut;
use crate::turn::Turn;

/// How many replicas must remain when one is quarantined. One is not enough: an ISR member may be dead, or corrupt as well.
const MIN_REMAINING_COPIES: usize = 2;

impl Replicas {
    /// Makes a replica step down, and reports it to the controller as offline.
    pub(super) fn step_down(&mut self, turn: &mut Turn<'_>, id: LogId, reason: StepDown) {
        let partition = self.partition_mut(id);
        partition.step_down(reason);
        let (topic, number) = (partition.topic_id, partition.number);
        self.tell_offline(turn, id);
        self.resign(turn, id, ErrorCode::NotLeaderOrFollower);
        self.on_partition(turn, topic, number);
    }

    /// Completes a step-down if the metadata allows it. Returns true if the replica must not lead or follow for now.
    pub(super) fn continue_step_down(
        &mut self,
        turn: &mut Turn<'_>,
        id: LogId,
        image: &PartitionImage,
    ) -> bool {
        let partition = self.partition_mut(id);
        let Some(reason) = partition.step_down_reason() else {
            return false;
        };
        let may_leave = image.isr.len() > 1 || mutant::is(Mutant::RotStopsTheLast);
        if image.isr.contains(&turn.me()) && may_leave {
            return true;
        }
        if reason == StepDown::ToQuarantine && is_redundant(turn, partition, image) {
            self.fail(turn, id, Fault::Rotten);
            return true;
        }
        partition.end_step_down();
        self.maybe_online(id);
        if mutant::is(Mutant::RotIsRecovered) {
            self.cut(turn, id, Cut::To(Offset::MAX));
        }
        false
    }
}

/// Returns true if all other replicas are in the ISR, and there are enough of them to do without this one.
pub(super) fn is_redundant(turn: &Turn<'_>, partition: &Partition, image: &PartitionImage) -> bool {
    let others = image.isr.iter().filter(|id| **id != turn.me()).count();
    image.leader.is_some()
        && others == image.replicas.len() - 1
        && others >= partition.settings.min_insync_replicas
        && (others >= MIN_REMAINING_COPIES || mutant::is(Mutant::RotLeavesOneCopy))
}
