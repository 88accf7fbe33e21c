//! The rules by which a leader accepts or rejects a batch from a producer.
//!
//! The first rule that a batch breaks decides the error code:
//!
//! | Rule | Error |
//! | --- | --- |
//! | The broker is not shutting down. | `NOT_LEADER_OR_FOLLOWER` |
//! | The topic is not internal. | `INVALID_TOPIC_EXCEPTION` |
//! | The replica is a leader that serves clients. | See [`Partition::unavailable`]. |
//! | The topic is not a mirror. | `POLICY_VIOLATION` |
//! | The replica is not suspended. | `KAFKA_STORAGE_ERROR` |
//! | The batch fits `max.message.bytes`. | `MESSAGE_TOO_LARGE` |
//! | The records meet the topic's key and timestamp rules. | See [`Settings::refusal`](crate::replica::Settings::refusal). |
//! | With `acks=all`, the ISR has `min.insync.replicas` members. | `NOT_ENOUGH_REPLICAS` |
//! | The batch agrees with the producer's transaction (KIP-890). | See [`Appender::check_transaction`]. |
//! | An unknown producer has resent its earliest batch. | `NOT_LEADER_OR_FOLLOWER`, so that it retries |
//! | The log knows the producer, or is below its limit of producers. | `KAFKA_STORAGE_ERROR`, so that it retries |
//! | The producer's epoch and sequence number are the expected ones. | See [`Verdict`], and `pipelines.rs`. |

use alloc::vec::Vec;

use super::Appender;
use crate::error::ErrorCode;
use crate::ids::Offset;
use crate::log::{Log, Verdict};
use crate::mutant;
use crate::names::is_internal;
use crate::notice::Notice;
use crate::records::Batch;
use crate::replica::partition::Partition;
use crate::time::Wall;
use crate::turn::{Mark, MarkKind, Turn};

/// The acknowledgement that a producer asks for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Acks {
    /// `acks=0`: no response.
    None,
    /// `acks=1`: a response once the leader has stored the batch.
    Leader,
    /// `acks=all`: a response once the batch is committed.
    All,
}

impl Acks {
    /// Parses the `acks` field of a Produce request. Returns `None` for an invalid value.
    pub(crate) fn parse(acks: i16) -> Option<Self> {
        match acks {
            0 => Some(Self::None),
            1 => Some(Self::Leader),
            -1 => Some(Self::All),
            _ => None,
        }
    }
}

/// A batch that is in the log, either newly appended or from an earlier attempt of the producer.
pub(crate) struct Accepted {
    /// The offset of the batch's first record.
    pub(crate) base_offset: Offset,
    /// The log start offset.
    pub(crate) log_start: Offset,
    /// The batch's timestamp in milliseconds if the topic uses `LogAppendTime`, and -1 otherwise.
    pub(crate) append_time: i64,
    /// The offset that the response must wait for, if any.
    pub(crate) wait_for: Option<Mark>,
}

/// Why a batch was not appended.
pub(crate) struct Rejected {
    pub(crate) code: ErrorCode,
    /// The indexes of the invalid records, if single records caused the error. The producer may resend the others (KIP-467).
    pub(crate) records: Vec<i32>,
}

impl From<ErrorCode> for Rejected {
    fn from(code: ErrorCode) -> Self {
        Self {
            code,
            records: Vec::new(),
        }
    }
}

impl Appender<'_> {
    /// Validates a producer's batch, and appends it unless it is a duplicate.
    ///
    /// `is_transaction_v2` says that a transactional producer gets a new epoch for each transaction (KIP-890).
    ///
    /// # Errors
    /// The first rule of this module that the batch breaks.
    pub(crate) fn append_from_client(
        &mut self,
        turn: &mut Turn<'_>,
        batch: Batch,
        acks: Acks,
        is_transaction_v2: bool,
    ) -> Result<Accepted, Rejected> {
        let producer = (batch.header().producer_id, batch.header().producer_epoch);
        let mut result = self.try_append(turn, batch, acks, is_transaction_v2);
        let error = result.as_ref().err().map(|rejected| rejected.code);
        if error == Some(ErrorCode::OutOfOrderSequenceNumber)
            && self.is_new_to_leader(turn, producer.0)
        {
            self.partition.pipelines.on_handover_gap(producer);
        }
        if let (Some(code), Err(rejected)) = (
            self.partition.pipelines.on_batch(producer, error),
            &mut result,
        ) {
            rejected.code = code;
        }
        result
    }

    /// Returns true if the producer has not written in this leader epoch, and another broker may have led before.
    fn is_new_to_leader(&self, turn: &Turn<'_>, producer_id: i64) -> bool {
        let partition = &*self.partition;
        let placed = turn.image.partition(partition.topic_id, partition.number);
        placed.is_some_and(|placed| placed.replicas.len() > 1)
            && partition.leading().is_some_and(|(leader, log)| {
                leader.epoch > 0
                    && log
                        .producers
                        .last_offset(producer_id)
                        .is_none_or(|last| last < leader.start)
            })
    }

    fn try_append(
        &mut self,
        turn: &mut Turn<'_>,
        batch: Batch,
        acks: Acks,
        is_transaction_v2: bool,
    ) -> Result<Accepted, Rejected> {
        let mut batch = repair_max_timestamp(batch, turn.now.wall);
        let header = batch.header();
        // These two checks update the leader's state, so they run even for a batch that `validate` rejects.
        let bumps_epoch = is_transaction_v2 && header.is_transactional();
        let unknown_may_start = self.check_unknown_producer(header, bumps_epoch);
        let producer = (header.producer_id, header.producer_epoch);
        let verification = self.check_transaction(producer, header.is_transactional());

        let partition = &*self.partition;
        let log = validate(turn, partition, &batch, acks)?;
        verification?;
        if unknown_may_start == Some(false) {
            // The producer retries in order, starting with any earlier batch that was rejected.
            return Err(ErrorCode::NotLeaderOrFollower.into());
        }
        if log.producers.is_full_for(batch.header()) {
            let partition = partition.folder().into();
            turn.notice(Notice::ProducerLimitReached { partition });
            return Err(ErrorCode::KafkaStorageError.into());
        }
        let log_start = partition.start();
        let append_time = if partition.settings.log_append_time {
            let time = turn.write_time().0;
            batch = batch.appended_at(time);
            time
        } else {
            -1
        };
        let awaits_commit = acks == Acks::All;
        mutant!(AckAtLeader => awaits_commit = false);
        let (kind, reached) = if awaits_commit {
            (MarkKind::Committed, partition.hw())
        } else {
            (MarkKind::Stored, partition.stored())
        };
        let id = partition.id;
        let wait_for = |end: Offset| (acks != Acks::None).then_some(Mark { log: id, kind, end });
        match log.producers.judge(batch.header()) {
            Verdict::Refused(_) if unknown_may_start == Some(true) => {}
            Verdict::Refused(code) => return Err(code.into()),
            Verdict::Duplicate(original) => {
                let pending = wait_for(original.last_offset + 1).filter(|mark| mark.end > reached);
                mutant!(DuplicateAckedAtOnce => pending = None);
                // Report the time that consumers see, not the time of the retry.
                let timestamp = original.timestamp;
                return Ok(Accepted {
                    base_offset: original.base_offset,
                    log_start,
                    append_time: if append_time < 0 { -1 } else { timestamp },
                    wait_for: pending,
                });
            }
            Verdict::New => {}
        }
        if unknown_may_start.is_some() {
            self.on_producer_known(batch.header());
        }
        let offsets = self
            .append(turn, batch)
            .ok_or(ErrorCode::NotLeaderOrFollower)?;
        Ok(Accepted {
            base_offset: offsets.start,
            log_start,
            append_time,
            wait_for: wait_for(offsets.end),
        })
    }
}

/// Applies the rules that do not depend on the producer's state. Returns the log if the batch meets them.
fn validate<'a>(
    turn: &Turn<'_>,
    partition: &'a Partition,
    batch: &Batch,
    acks: Acks,
) -> Result<&'a Log, Rejected> {
    if turn.is_stopping() {
        // A controlled shutdown waits until every append is fsynced, so more appends could delay it for ever.
        // The client retries with the next leader, or with this broker after its restart.
        return Err(ErrorCode::NotLeaderOrFollower.into());
    }
    let settings = partition.settings;
    if is_internal(&partition.topic) {
        // Only coordinators write to internal topics.
        return Err(ErrorCode::InvalidTopic.into());
    }
    let (_, log) = partition.serving().ok_or_else(|| partition.unavailable())?;
    if turn.image.is_mirror(&partition.topic) {
        return Err(ErrorCode::PolicyViolation.into());
    }
    if partition.is_suspended() {
        return Err(ErrorCode::KafkaStorageError.into());
    }
    if batch.len() > settings.max_message_bytes {
        return Err(ErrorCode::MessageTooLarge.into());
    }
    if let Some(code) = settings.refusal(batch, turn.now.wall) {
        let records = settings.at_fault(batch, turn.now.wall);
        return Err(Rejected { code, records });
    }
    if acks == Acks::All && partition.is_under_min_isr() {
        return Err(ErrorCode::NotEnoughReplicas.into());
    }
    Ok(log)
}

/// Gives the batch a max timestamp if its header lacks a valid one.
///
/// Sarama up to 1.45 left the field out of compressed batches, and a search by timestamp would skip such a batch. A batch
/// whose records have no timestamps gets one too, because retention would otherwise keep it for ever. The records do not change.
fn repair_max_timestamp(batch: Batch, wall: Wall) -> Batch {
    let (base, max) = (batch.header().base_timestamp, batch.header().max_timestamp);
    let is_valid = max >= base.max(0);
    mutant!(MaxTimestampBelieved => is_valid = true);
    if is_valid {
        return batch;
    }
    batch.with_max_timestamp(base.max(wall.0))
}
