//! A batch of records, and the callers that wait for its outcome.

use std::sync::Arc;
use std::time::Duration;

use highwater_batches::Record;
use highwater_core::Offset;
use highwater_core::records::build::Producer as Stamp;
use tokio::sync::{OwnedSemaphorePermit, oneshot};

use super::record::RecordMetadata;
use crate::client::RETRIED;
use crate::error::Error;

/// Upper bounds on the bytes that encoding adds to a record and to a header.
const RECORD_OVERHEAD: usize = 32;
const HEADER_OVERHEAD: usize = 10;

/// Returns an upper bound on the uncompressed size of `records`.
pub(super) fn size_of_records(records: &[Record]) -> usize {
    let len = |bytes: &Option<bytes::Bytes>| bytes.as_ref().map_or(0, bytes::Bytes::len);
    let sizes = records.iter().map(|record| {
        let headers = record.headers.iter();
        let headers = headers.map(|one| HEADER_OVERHEAD + one.name.len() + len(&one.value));
        RECORD_OVERHEAD + len(&record.key) + len(&record.value) + headers.sum::<usize>()
    });
    sizes.sum()
}

/// The call that has submitted records.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Call {
    /// `send` or `send_record`.
    Send,
    /// `enqueue`. The caller may never look at the outcome, so `flush` reports a failure too.
    Enqueue,
    /// `send_batch`. The records share their batch with no others.
    SendBatch,
}

/// The records of one call.
pub(super) struct Submission {
    /// Counts the submissions of the producer.
    pub(super) number: u64,
    pub(super) time: Duration,
    pub(super) partition: Option<i32>,
    /// Never empty.
    pub(super) records: Vec<Record>,
    pub(super) size: usize,
    pub(super) caller: Caller,
}

pub(super) struct Caller {
    pub(super) call: Call,
    pub(super) reply: oneshot::Sender<Result<RecordMetadata, Error>>,
    /// The records' share of `buffer_memory`.
    pub(super) _memory: OwnedSemaphorePermit,
}

/// Reports failed records to their callers, and remembers them for `flush` and for the transaction.
#[derive(Default)]
pub(super) struct Failures {
    /// The number of enqueued records that have failed.
    pub(super) count: u64,
    /// The error of the last of them.
    pub(super) last: Option<Error>,
    /// The first error of any record since this was last taken.
    pub(super) unhandled: Option<Error>,
}

impl Failures {
    pub(super) fn fail(&mut self, caller: Caller, error: &Error) {
        if caller.call == Call::Enqueue {
            self.count += 1;
            self.last = Some(error.duplicate());
        }
        self.unhandled.get_or_insert_with(|| error.duplicate());
        // The caller may have stopped waiting.
        let _ = caller.reply.send(Err(error.duplicate()));
    }
}

pub(super) struct Batch {
    /// The number of its first submission.
    pub(super) number: u64,
    pub(super) created: Duration,
    /// Shared with the sender, which encodes and compresses them without holding the lock.
    pub(super) records: Arc<Vec<Record>>,
    /// One for each record, or a single one after `send_batch`.
    callers: Vec<Caller>,
    size: usize,
    is_sealed: bool,
    /// The producer ID, epoch and sequence number. Set at the first attempt.
    pub(super) stamp: Option<Stamp>,
    pub(super) attempts: u32,
    pub(super) is_in_flight: bool,
    /// True once an attempt has failed in a way that does not rule out a write.
    pub(super) may_be_written: bool,
    /// The error of the last attempt that got no response, or timed out on the broker.
    pub(super) unknown_outcome: Option<Error>,
}

impl Batch {
    pub(super) fn new(first: Submission) -> Self {
        Self {
            number: first.number,
            created: first.time,
            records: Arc::new(first.records),
            size: first.size,
            is_sealed: first.caller.call == Call::SendBatch,
            callers: vec![first.caller],
            stamp: None,
            attempts: 0,
            is_in_flight: false,
            may_be_written: false,
            unknown_outcome: None,
        }
    }

    pub(super) fn size(&self) -> usize {
        self.size
    }

    /// Returns true if the batch can still grow.
    pub(super) fn is_open(&self, batch_size: usize) -> bool {
        !self.is_sealed && self.attempts == 0 && self.size < batch_size
    }

    pub(super) fn accepts(&self, submission: &Submission, batch_size: usize) -> bool {
        self.is_open(batch_size)
            && submission.caller.call != Call::SendBatch
            && self.size + submission.size <= batch_size
    }

    pub(super) fn push(&mut self, submission: Submission) {
        Arc::make_mut(&mut self.records).extend(submission.records);
        self.size += submission.size;
        self.callers.push(submission.caller);
    }

    /// Removes the records of cancelled `send` and `send_batch` calls, unless they have been sent. Returns false if none is left.
    pub(super) fn discard_cancelled(&mut self) -> bool {
        let is_cancelled =
            |caller: &Caller| caller.call != Call::Enqueue && caller.reply.is_closed();
        if self.attempts > 0 || !self.callers.iter().any(is_cancelled) {
            return true;
        }
        let records = std::mem::take(Arc::make_mut(&mut self.records));
        let kept = std::mem::take(&mut self.callers)
            .into_iter()
            .zip(records)
            .filter(|(caller, _)| !is_cancelled(caller));
        (self.callers, *Arc::make_mut(&mut self.records)) = kept.unzip();
        self.size = size_of_records(&self.records);
        !self.callers.is_empty()
    }

    pub(super) fn complete(self, partition: i32, base_offset: Option<Offset>) {
        for (delta, caller) in (0..).zip(self.callers) {
            let offset = base_offset.and_then(|base| base.checked_add(delta));
            // The caller may have stopped waiting.
            let _ = caller.reply.send(Ok(RecordMetadata { partition, offset }));
        }
    }

    /// Fails all records. The error does not claim that they are unwritten if an earlier attempt may have written them.
    pub(super) fn fail(self, error: &Error, failures: &mut Failures) {
        let error = match (error.duplicate(), self.unknown_outcome) {
            (Error::Unreachable { .. }, Some(earlier)) => earlier,
            (Error::Refused { what, code, said }, Some(_)) => Error::Refused {
                what: what + RETRIED,
                code,
                said,
            },
            (error, _) => error,
        };
        for caller in self.callers {
            failures.fail(caller, &error);
        }
    }
}
