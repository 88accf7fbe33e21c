//! The queue of batches for one partition: their order, their sequence numbers and their retries.
//!
//! Three rules keep an idempotent producer's records in order and free of duplicates:
//!
//! 1. All batches in flight are on one connection, so their responses arrive in order.
//! 2. A retry is sent alone. So a batch is never more than four behind the newest, and the broker still recognises it as a duplicate.
//! 3. A batch that fails for good leaves a gap in the sequence, or may do so. The partition then retires the producer ID. A later batch
//!    moves to the next ID only if it is certain that no attempt under the retired one has written it.

use std::collections::VecDeque;
use std::time::Duration;

use highwater_core::Offset;
use highwater_core::records::build::Producer as Stamp;

use super::batch::{Batch, Call, Failures, Submission};
use crate::background::Waiter;
use crate::client::{Whom, passes};
use crate::config::Config;
use crate::error::Error;
use crate::produce::Producer;

const OUT_OF_ORDER_SEQUENCE_NUMBER: i16 = 45;
const UNKNOWN_PRODUCER_ID: i16 = 59;

/// A failed attempt to send, or to find out where to send.
pub(super) struct Setback<'a> {
    pub(super) error: &'a Error,
    /// When the errors began.
    pub(super) since: Duration,
    pub(super) now: Duration,
    pub(super) retry_timeout: Duration,
}

impl Setback<'_> {
    pub(super) fn is_retriable(&self) -> bool {
        passes(Whom::Leader("", 0), self.error)
    }

    /// Returns true if a record that was submitted at `submitted` must fail, given errors from `failing_since` on.
    pub(super) fn is_final(&self, failing_since: Duration, submitted: Duration) -> bool {
        let start = failing_since.max(submitted);
        !self.is_retriable() || self.now >= start.saturating_add(self.retry_timeout)
    }
}

#[derive(Default)]
pub(super) struct Partition {
    /// Oldest first. A batch stays here until its outcome is final.
    batches: VecDeque<Batch>,
    /// The number of batches in flight, and the address that they went to.
    in_flight: usize,
    address: String,
    /// The stamp for the next new batch. `None` before the first batch, and after the producer ID was retired.
    next_stamp: Option<Stamp>,
    retired_id: Option<i64>,
    /// When the current run of retriable errors began.
    failing_since: Option<Duration>,
    /// True if the coordinator has added the partition to the open transaction.
    pub(super) is_in_transaction: bool,
    /// The producer ID of the last acknowledged batch. Kafka accepts any sequence number from a producer that it does not know, so
    /// a second batch could overtake a first one that fails (KAFKA-14359).
    known_id: Option<i64>,
}

impl Partition {
    /// Returns the number of the oldest submission without an outcome.
    pub(super) fn oldest(&self) -> Option<u64> {
        self.batches.front().map(|batch| batch.number)
    }

    pub(super) fn is_in_flight_to(&self, address: &str) -> bool {
        self.in_flight > 0 && self.address == address
    }

    pub(super) fn has_batch_for(&self, submission: &Submission, batch_size: usize) -> bool {
        let last = self.batches.back();
        last.is_some_and(|batch| batch.accepts(submission, batch_size))
    }

    pub(super) fn push(&mut self, submission: Submission, batch_size: usize) {
        // A caller that sends again after its own timeout must not queue one copy for each attempt.
        if submission.caller.call != Call::Enqueue {
            self.batches.retain_mut(Batch::discard_cancelled);
        }
        match self.batches.back_mut() {
            Some(batch) if batch.accepts(&submission, batch_size) => batch.push(submission),
            _ => self.batches.push_back(Batch::new(submission)),
        }
    }

    /// Returns true if the oldest batch cannot be sent with `identity`.
    pub(super) fn needs_identity(&self, identity: Option<&Producer>) -> bool {
        self.batches.front().is_some_and(|one| one.stamp.is_none())
            && self.next_stamp.is_none()
            && identity.is_none_or(|identity| Some(identity.id) == self.retired_id)
    }

    /// Starts the sequence again. The queue must be empty.
    pub(super) fn on_new_epoch(&mut self) {
        *self = Self::default();
    }

    /// Returns the batch that may go to `address` now. Submissions below `flush_below` do not linger.
    pub(super) fn ready(
        &self,
        address: &str,
        config: &Config,
        flush_below: u64,
        waiter: &mut Waiter,
    ) -> Option<&Batch> {
        let batch = self.batches.get(self.in_flight)?;
        let is_first_attempt = |batch: &Batch| batch.is_in_flight && batch.attempts == 1;
        let may_follow = self.address == address
            && self
                .next_stamp
                .is_some_and(|stamp| stamp.id < 0 || self.known_id == Some(stamp.id))
            && batch.attempts == 0
            && self.batches.range(..self.in_flight).all(is_first_attempt);
        if self.in_flight > 0 && !may_follow {
            return None;
        }
        let is_due = !batch.is_open(config.batch_size)
            || self.batches.len() > self.in_flight + 1
            || batch.number < flush_below
            || waiter.is_due(batch.created.saturating_add(config.linger));
        is_due.then_some(batch)
    }

    /// Marks the batch that [`Self::ready`] has returned as in flight, and returns it with its stamp.
    pub(super) fn start(&mut self, address: &str, identity: &Producer) -> Option<(&Batch, Stamp)> {
        let batch = self.batches.get_mut(self.in_flight)?;
        let stamp = *batch.stamp.get_or_insert_with(|| {
            let next = self.next_stamp.get_or_insert_with(|| identity.stamp(0));
            let stamp = *next;
            if stamp.id >= 0 {
                // Sequence numbers wrap from 2^31 - 1 to 0.
                next.sequence = stamp.sequence.wrapping_add(batch.records.len() as i32) & i32::MAX;
            }
            stamp
        });
        batch.attempts = batch.attempts.saturating_add(1);
        batch.is_in_flight = true;
        self.in_flight += 1;
        address.clone_into(&mut self.address);
        Some((batch, stamp))
    }

    pub(super) fn on_written(&mut self, partition: i32, number: u64, offset: Option<Offset>) {
        let Some(index) = self.end_attempt(number) else {
            return;
        };
        if index == 0 {
            self.failing_since = None;
        }
        if let Some(batch) = self.batches.remove(index) {
            self.known_id = batch.stamp.map(|stamp| stamp.id);
            batch.complete(partition, offset);
        }
    }

    pub(super) fn on_attempt_failed(
        &mut self,
        number: u64,
        setback: &Setback<'_>,
        failures: &mut Failures,
    ) {
        let Some(index) = self.end_attempt(number) else {
            return;
        };
        let is_gap = matches!(
            setback.error.code(),
            Some(OUT_OF_ORDER_SEQUENCE_NUMBER | UNKNOWN_PRODUCER_ID)
        );
        let current_id = self.next_stamp.map(|stamp| stamp.id);
        let batch = &mut self.batches[index];
        let is_retired = batch.stamp.map(|stamp| stamp.id) != current_id;
        if setback.is_retriable() {
            batch.may_be_written = true;
            if setback.error.leaves_open() {
                batch.unknown_outcome = Some(setback.error.duplicate());
            }
            self.on_setback(setback, failures);
        } else if is_gap && index > 0 {
            // An earlier batch awaits its retry, and this one is sent again after it.
        } else if is_gap && is_retired && !batch.may_be_written {
            batch.stamp = None;
        } else if let Some(batch) = self.batches.remove(index) {
            self.fail(batch, setback.error, failures);
            self.failing_since.take_if(|_| self.batches.is_empty());
        }
    }

    /// Ends all attempts in flight.
    pub(super) fn on_connection_lost(&mut self, setback: &Setback<'_>, failures: &mut Failures) {
        while let Some(batch) = self.batches.iter().find(|batch| batch.is_in_flight) {
            self.on_attempt_failed(batch.number, setback, failures);
        }
    }

    /// Fails the waiting batches for which `setback` is final.
    pub(super) fn on_setback(&mut self, setback: &Setback<'_>, failures: &mut Failures) {
        let since = *self.failing_since.get_or_insert(setback.since);
        let is_final =
            |batch: &Batch| !batch.is_in_flight && setback.is_final(since, batch.created);
        self.fail_where(&is_final, setback.error, failures);
    }

    pub(super) fn fail_where(
        &mut self,
        must_fail: &dyn Fn(&Batch) -> bool,
        error: &Error,
        failures: &mut Failures,
    ) {
        for batch in std::mem::take(&mut self.batches) {
            if must_fail(&batch) {
                self.in_flight -= usize::from(batch.is_in_flight);
                self.fail(batch, error, failures);
            } else {
                self.batches.push_back(batch);
            }
        }
        self.failing_since.take_if(|_| self.batches.is_empty());
    }

    fn fail(&mut self, batch: Batch, error: &Error, failures: &mut Failures) {
        if let Some(stamp) = batch.stamp.filter(|stamp| stamp.id >= 0)
            && self.next_stamp.is_some_and(|next| next.id == stamp.id)
        {
            (self.next_stamp, self.retired_id) = (None, Some(stamp.id));
        }
        batch.fail(error, failures);
    }

    /// Returns the index of a batch that was in flight.
    fn end_attempt(&mut self, number: u64) -> Option<usize> {
        let is_it = |batch: &Batch| batch.number == number && batch.is_in_flight;
        let index = self.batches.iter().position(is_it)?;
        self.batches[index].is_in_flight = false;
        self.in_flight -= 1;
        Some(index)
    }
}
