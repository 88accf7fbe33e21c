//! Gives the batches behind a rejected batch the same retriable error, and not `OUT_OF_ORDER_SEQUENCE_NUMBER`.
//!
//! A client can learn of a new leader before that broker does. Suppose that it sends batches 1 and 2. The broker rejects batch 1, becomes
//! the leader, and finds a gap before batch 2. librdkafka reacts to a gap by raising its producer epoch for all partitions. It then sends
//! again the batches that a deposed leader had already replicated, and under the new epoch they are duplicates.
//!
//! Batch 1 may also have gone to the previous leader. librdkafka counts a rejected batch as done before it queues the retry, so its thread
//! for the new leader can send batch 2 first.

use crate::error::ErrorCode;
use crate::lazy_map::LazyMap;
use crate::mutant;

/// A producer has at most five batches in flight. A gap that persists beyond them is real, and the producer must learn of it.
const BATCHES_BEHIND: u8 = 4;

/// Bounds the state that clients can create.
const MAX_PRODUCERS: usize = 1_000;

/// By producer id and epoch: the last retriable error, and how many more batches may get it.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(in crate::replica) struct Pipelines(LazyMap<(i64, i16), (ErrorCode, u8)>);

impl Pipelines {
    /// A producer's first batch for this leader leaves a gap: assumes that the previous leader has rejected the missing batches.
    pub(super) fn on_handover_gap(&mut self, producer: (i64, i16)) {
        if !self.0.contains_key(&producer) {
            self.insert(producer, ErrorCode::NotLeaderOrFollower);
        }
    }

    fn insert(&mut self, producer: (i64, i16), code: ErrorCode) {
        if self.0.len() >= MAX_PRODUCERS {
            self.0.pop_first();
        }
        self.0.insert(producer, (code, BATCHES_BEHIND));
    }

    /// Takes the error for a producer's batch, if there is one, and returns the error to send.
    pub(super) fn on_batch(
        &mut self,
        producer: (i64, i16),
        error: Option<ErrorCode>,
    ) -> Option<ErrorCode> {
        match error {
            Some(
                code @ (ErrorCode::NotLeaderOrFollower
                | ErrorCode::NotEnoughReplicas
                | ErrorCode::KafkaStorageError),
            ) if producer.0 >= 0 => {
                self.insert(producer, code);
            }
            Some(ErrorCode::OutOfOrderSequenceNumber) => {
                mutant!(PipelinedBatchOutOfOrder => self.0.remove(&producer));
                if let Some((code, left @ 1..)) = self.0.get_mut(&producer) {
                    *left -= 1;
                    return Some(*code);
                }
            }
            _ => drop(self.0.remove(&producer)),
        }
        error
    }
}
