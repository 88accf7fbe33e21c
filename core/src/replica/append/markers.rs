//! A partition's leader appends the marker that ends a transaction there.

use alloc::vec::Vec;

use super::Appender;
use crate::error::ErrorCode;
use crate::ids::Offset;
use crate::image::Image;
use crate::mirror::COPIED_PRODUCER;
use crate::mutant;
use crate::records::{CommitNumber, Marker};
use crate::replica::Partition;
use crate::turn::Turn;

impl Partition {
    /// Returns true for a leader that has yet to write the lost marker of an uploaded transaction.
    pub fn has_markers_to_restore(&self, image: &Image) -> bool {
        self.leading()
            .is_some_and(|(_, log)| log.transactions.outcomes().unmarked().next().is_some())
            && !image.is_mirror(&self.topic)
    }
}

impl Appender<'_> {
    /// Appends a coordinator's marker, and returns the offset after it, or `None` if the log needs none. The coordinator repeats a marker whose response was lost.
    /// `is_epoch_bumped` says that `epoch` is later than the transaction's (KIP-890). `next_may_be_open` says that an earlier coordinator may have
    /// begun the producer's next transaction.
    ///
    /// # Errors
    /// The error code for the WriteTxnMarkers response.
    pub(crate) fn append_marker(
        &mut self,
        turn: &mut Turn<'_>,
        (producer, epoch, is_epoch_bumped): (i64, i16, bool),
        marker: Marker,
        (number, next_may_be_open): (Option<CommitNumber>, bool),
    ) -> Result<Option<Offset>, ErrorCode> {
        let partition = &mut *self.partition;
        if turn.is_stopping() {
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        let (_, log) = partition.serving().ok_or_else(|| partition.unavailable())?;
        // Restored metadata can make a promoted topic a mirror again.
        let has_written = producer < COPIED_PRODUCER && log.transactions.is_open(producer);
        if turn.image.is_mirror(&partition.topic) && !has_written {
            // The transaction has written nothing here, and its marker would take an offset of the source.
            return Ok(None);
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
        // The commit has its marker, so the open transaction is the next one. The number alone is no proof, because a rollback of the
        // coordinator's log repeats it.
        let is_repeated =
            next_may_be_open && number.is_some() && last.is_some_and(|last| last.number == number);
        mutant!(RepeatedCommitEndsNext => is_repeated = false);
        if is_repeated && log.transactions.is_open(producer) {
            return Ok(None);
        }
        // The transaction's records may be in a replica that only the later metadata lists. The coordinator keeps the outcome, and retries.
        if known.is_none() && turn.is_metadata_outdated() {
            return Err(ErrorCode::KafkaStorageError);
        }
        let batch = marker.numbered_batch(producer, epoch, number, turn.now.wall);
        if let Some(leader) = partition.leader_mut() {
            leader.admissions.on_transaction_ended(producer);
        }
        let offsets = self.append(turn, batch);
        Ok(Some(offsets.ok_or(ErrorCode::NotLeaderOrFollower)?.end))
    }

    /// Ends the transactions that no coordinator will end. It aborts the copied ones of a promoted mirror, and repeats the
    /// [outcomes](crate::log::Outcomes) of uploaded ones whose markers are lost.
    ///
    /// Every leader does this whenever it begins to serve, so one that crashes leaves the rest to the next.
    pub(crate) fn end_orphaned_transactions(&mut self, turn: &mut Turn<'_>) {
        let partition = &*self.partition;
        let Some((_, log)) = partition.serving() else {
            return;
        };
        let copied = log
            .transactions
            .open()
            .filter(|(id, _)| *id >= COPIED_PRODUCER);
        // The known epochs fence neither a producer nor a coordinator.
        let batch = |(id, committed)| {
            let coordinator_epoch = log
                .producers
                .marked(id)
                .map_or(0, |it| it.coordinator_epoch);
            let marker = Marker {
                committed,
                coordinator_epoch,
            };
            marker.batch(id, log.producers.epoch(id).unwrap_or(0), turn.now.wall)
        };
        let orphaned = copied
            .map(|(id, _)| (id, false))
            .chain(log.transactions.outcomes().unmarked());
        let markers = Vec::from_iter(orphaned.map(batch));
        mutant!(PromotionLeavesTransactionsOpen => markers = log.transactions.outcomes().unmarked().map(batch).collect());
        if markers.is_empty()
            || turn.is_stopping()
            || !partition.takes_urgent()
            || turn.image.is_mirror(&partition.topic)
        {
            return;
        }
        for marker in markers {
            self.append(turn, marker);
        }
    }
}
