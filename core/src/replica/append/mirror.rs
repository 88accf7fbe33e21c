//! A leader appends copied batches to a mirror, and aborts their open transactions after the promotion.

use alloc::vec::Vec;

use bytes::Bytes;

use super::Appender;
use crate::error::ErrorCode;
use crate::ids::Offset;
use crate::mirror::{COPIED_PRODUCER, adopt};
use crate::mutant;
use crate::records::Marker;
use crate::turn::Turn;

impl Appender<'_> {
    /// Appends all of `batches` if the log ends at `expected_end`, and returns the new end. Without an expected end it appends nothing.
    ///
    /// # Errors
    /// The error code for the MirrorAppend response. Nothing was appended.
    pub(crate) fn append_copied(
        &mut self,
        turn: &mut Turn<'_>,
        expected_end: Option<Offset>,
        batches: Bytes,
    ) -> Result<Offset, ErrorCode> {
        let partition = &*self.partition;
        if turn.is_stopping() {
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        let (_, log) = partition.serving().ok_or_else(|| partition.unavailable())?;
        if !turn.image.is_mirror(&partition.topic) {
            return Err(ErrorCode::PolicyViolation);
        }
        let mut end = log.end();
        if partition.is_suspended() && !(batches.is_empty() && partition.hw() == end) {
            return Err(ErrorCode::KafkaStorageError);
        }
        if partition.is_under_min_isr() {
            return Err(ErrorCode::NotEnoughReplicas);
        }
        match expected_end {
            None if batches.is_empty() => return Ok(end),
            expected if expected != Some(end) => return Err(ErrorCode::OffsetOutOfRange),
            _ => {}
        }
        for batch in adopt(batches, end)? {
            end = self
                .append(turn, batch)
                .ok_or(ErrorCode::NotLeaderOrFollower)?
                .end;
        }
        Ok(end)
    }

    /// Aborts the copied transactions that are open in a promoted topic, because no coordinator here knows them.
    ///
    /// Every leader does this whenever it begins to serve, so the rule needs no stored state.
    pub(crate) fn abort_copied_transactions(&mut self, turn: &mut Turn<'_>) {
        mutant!(PromotionLeavesTransactionsOpen => return);
        let partition = &*self.partition;
        let Some((_, log)) = partition.serving() else {
            return;
        };
        let copied = log
            .transactions
            .open()
            .filter(|(id, _)| *id >= COPIED_PRODUCER);
        let copied =
            Vec::from_iter(copied.map(|(id, _)| (id, log.producers.epoch(id).unwrap_or(0))));
        if copied.is_empty()
            || turn.is_stopping()
            || !partition.takes_urgent()
            || turn.image.is_mirror(&partition.topic)
        {
            return;
        }
        let abort = Marker {
            committed: false,
            coordinator_epoch: 0,
        };
        for (id, epoch) in copied {
            self.append(turn, abort.batch(id, epoch, turn.now.wall));
        }
    }
}
