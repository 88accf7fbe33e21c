//! A partition's leader appends the marker that ends a transaction there.

use super::Appender;
use crate::error::ErrorCode;
use crate::ids::Offset;
use crate::mutant;
use crate::records::Marker;
use crate::turn::Turn;

impl Appender<'_> {
    /// Appends a coordinator's marker, and returns the offset after it. The coordinator repeats a marker whose response was lost.
    /// `is_epoch_bumped` says that `epoch` is later than the transaction's (KIP-890).
    ///
    /// # Errors
    /// The error code for the WriteTxnMarkers response.
    pub(crate) fn append_marker(
        &mut self,
        turn: &mut Turn<'_>,
        (producer, epoch, is_epoch_bumped): (i64, i16, bool),
        marker: Marker,
    ) -> Result<Offset, ErrorCode> {
        let partition = &mut *self.partition;
        if turn.is_stopping() {
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        let (_, log) = partition.serving().ok_or_else(|| partition.unavailable())?;
        if turn.image.is_mirror(&partition.topic) {
            // The transaction has written nothing here, and its marker would take an offset of the source.
            return Ok(log.end());
        }
        // On a full disk, a marker may use the reserved space.
        if !partition.takes_urgent() {
            return Err(ErrorCode::KafkaStorageError);
        }
        if partition.is_under_min_isr() {
            return Err(ErrorCode::NotEnoughReplicas);
        }
        let last = log.producers.marked(producer);
        let is_fenced = last.is_some_and(|last| last.coordinator_epoch > marker.coordinator_epoch);
        mutant!(FormerCoordinatorMarks => is_fenced = false);
        if is_fenced {
            return Err(ErrorCode::TransactionCoordinatorFenced);
        }
        // A transaction that is open in a bumped epoch is the next one, so this marker is late or repeated.
        let is_late = is_epoch_bumped && log.transactions.is_open(producer);
        mutant!(MarkerEndsNext => is_late = false);
        let known = log.producers.epoch(producer);
        if known.is_some_and(|known| known > epoch || known == epoch && is_late) {
            return Err(ErrorCode::InvalidProducerEpoch);
        }
        let batch = marker.batch(producer, epoch, turn.now.wall);
        if let Some(leader) = partition.leader_mut() {
            leader.admissions.on_transaction_ended(producer);
        }
        let offsets = self.append(turn, batch);
        Ok(offsets.ok_or(ErrorCode::NotLeaderOrFollower)?.end)
    }
}
