//! A leader appends copied batches to a mirror.

use bytes::Bytes;

use super::Appender;
use crate::error::ErrorCode;
use crate::ids::Offset;
use crate::mirror::adopt;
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
            _ if turn.is_copy_suspended(&partition.topic) => {
                return Err(ErrorCode::KafkaStorageError);
            }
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
}
