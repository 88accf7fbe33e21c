//! The end of a transaction is written where it wrote, by whoever leads there.

use super::replicas::Replicas;
use crate::error::ErrorCode;
use crate::ids::{LogId, Offset};
use crate::mutant::{self, Mutant};
use crate::records::Marker;
use crate::turn::Turn;

impl Replicas {
    /// Writes how the transaction of a producer has ended, as its coordinator says. It may say so again, for it cannot know what became of its first
    /// word. `bumped`: the epoch is a later one than that of the transaction. The offset after the marker.
    ///
    /// # Errors
    /// Why that cannot be written here, or now.
    pub(crate) fn write_marker(
        &mut self,
        turn: &mut Turn<'_>,
        id: LogId,
        (producer, epoch, bumped): (i64, i16, bool),
        marker: Marker,
    ) -> Result<Offset, ErrorCode> {
        let partition = self.partition_mut(id);
        if turn.is_stopping() {
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        let (_, log) = partition.serving().ok_or_else(|| partition.unavailable())?;
        // On a full disk a marker finds room that is kept for what may make some.
        if !partition.takes_urgent() {
            return Err(ErrorCode::KafkaStorageError);
        }
        if partition.is_under_min_isr() {
            return Err(ErrorCode::NotEnoughReplicas);
        }
        let last = log.producers.marked(producer);
        if last.is_some_and(|last| last.coordinator_epoch > marker.coordinator_epoch)
            && !mutant::is(Mutant::FormerCoordinatorMarks)
        {
            return Err(ErrorCode::TransactionCoordinatorFenced);
        }
        // What is open in the epoch of a marker that has a later one than its transaction is the next: the marker comes late, or again.
        let known = log.producers.epoch(producer);
        let is_open = log.transactions.is_open(producer);
        let comes_late = bumped && is_open && !mutant::is(Mutant::MarkerEndsNext);
        if known.is_some_and(|known| known > epoch || known == epoch && comes_late) {
            return Err(ErrorCode::InvalidProducerEpoch);
        }
        let batch = marker.batch(producer, epoch, turn.now.wall);
        if let Some(leader) = partition.leader_mut() {
            leader.admissions.end(producer);
        }
        let appended = self.append(turn, id, batch);
        let end = appended.map(|appended| appended.end);
        end.ok_or(ErrorCode::NotLeaderOrFollower)
    }
}
