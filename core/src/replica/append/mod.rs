//! Appends batches to a log. The core assigns offsets and file positions, and the driver writes the bytes.

mod markers;
mod mirror;
mod pipelines;
mod unknown_producers;
mod validation;
mod verification;

pub(super) use pipelines::Pipelines;
pub use unknown_producers::Strangers;
pub(crate) use validation::{Accepted, Acks, Rejected};
pub use verification::Admissions;

use core::ops::Range;

use super::partition::Partition;
use crate::effect::{Append, Effect, SegmentOp};
use crate::ids::{Epoch, Offset};
use crate::log::{Arrival, Placement};
use crate::mutant;
use crate::names::TRANSACTIONS_TOPIC;
use crate::records::Batch;
use crate::turn::Turn;

/// Appends to one replica's log.
pub(crate) struct Appender<'a> {
    partition: &'a mut Partition,
}

impl<'a> Appender<'a> {
    pub(super) fn new(partition: &'a mut Partition) -> Self {
        Self { partition }
    }

    /// Appends a batch without validation, and returns its offsets. Returns `None` if this broker is not the leader.
    pub(crate) fn append(&mut self, turn: &mut Turn<'_>, batch: Batch) -> Option<Range<Offset>> {
        let (leader, _) = self.partition.leading()?;
        let (epoch, roll) = (leader.epoch, self.partition.settings.roll());
        let log = self.partition.log_mut()?;
        let placement = log.append(&batch, epoch, roll);
        log.segments.on_arrival(Arrival(turn.arrival_time().0));
        let offsets = placement.base_offset..log.end();
        self.write(turn, epoch, placement, batch);
        Some(offsets)
    }

    /// Appends a batch from the leader, which must start at the end of the open log.
    pub(super) fn append_as_follower(
        &mut self,
        turn: &mut Turn<'_>,
        batch: Batch,
        arrival: Arrival,
    ) {
        let roll = self.partition.settings.roll();
        if let Some(log) = self.partition.log_mut() {
            let placement = log.take(&batch, roll);
            log.segments.on_arrival(arrival);
            self.write(turn, batch.header().leader_epoch, placement, batch);
        }
    }

    /// Has the driver write a batch that the log has placed.
    fn write(
        &mut self,
        turn: &mut Turn<'_>,
        leader_epoch: Epoch,
        placement: Placement,
        batch: Batch,
    ) {
        let partition = &mut *self.partition;
        partition.finish_epoch_check();
        partition
            .checkpoints_mut()
            .on_append(batch.len(), &placement);
        // Retention stops at the first open transaction, so a full disk may stay full until that ends.
        let urgent = batch.header().is_control() || partition.topic == TRANSACTIONS_TOPIC;
        mutant!(NoRoomForMarkers => urgent = false);
        if placement.rolled {
            turn.push(Effect::Segment(
                partition.id,
                SegmentOp::Roll(placement.segment),
            ));
        }
        turn.push(Effect::Append(Append {
            log: partition.id,
            generation: partition.generation(),
            segment: placement.segment,
            position: placement.position,
            base_offset: placement.base_offset,
            leader_epoch,
            batch,
            urgent,
        }));
    }
}
