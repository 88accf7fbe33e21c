//! The state that the clones of a producer share with its tasks.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use highwater_batches::Record;
use highwater_core::Offset;
use highwater_core::records::build::Producer as Stamp;

use super::batch::{Batch, Failures, Submission};
use super::control;
use super::partition::Setback;
use super::topic::{Layout, Topic};
use super::transactions::Transactions;
use crate::background::{Monitor, Service, Waiter, stopped};
use crate::client::REST;
use crate::config::Config;
use crate::error::Error;
use crate::produce::{Acks, Producer};

/// `max.request.size`. A request's first batch may exceed it.
const MAX_REQUEST_SIZE: usize = 1 << 20;

/// One attempt to write a batch.
pub(super) struct Attempt {
    pub(super) topic: String,
    pub(super) partition: i32,
    pub(super) number: u64,
    pub(super) stamp: Stamp,
    pub(super) records: Arc<Vec<Record>>,
}

pub(super) struct State {
    pub(super) config: Arc<Config>,
    pub(super) topics: BTreeMap<String, Topic>,
    /// The newest producer ID and epoch. A partition keeps an older ID until one of its batches fails.
    pub(super) identity: Option<Producer>,
    /// `None` unless the producer is transactional.
    pub(super) transactions: Option<Transactions>,
    /// The number of the next submission.
    pub(super) next_number: u64,
    /// Submissions with lower numbers do not linger.
    flush_below: u64,
    pub(super) failures: Failures,
    /// The broker whose connection failed last. The next lookup avoids it.
    pub(super) suspect: Option<String>,
}

impl Service for State {
    fn run(shared: Arc<Monitor<Self>>) -> impl Future<Output = ()> + Send + 'static {
        control::run(shared)
    }

    fn on_stop(&mut self) {
        let error = stopped();
        self.fail_batches(&|_| true, &error);
        for topic in self.topics.values_mut() {
            topic.fail_count_waiters(&|_| true, &error);
            // The senders have ended too, and only a lookup starts them.
            topic.leaders.clear();
        }
        let has_failed_records = self.failures.unhandled.take().is_some();
        if let Some(transactions) = &mut self.transactions {
            transactions.on_stop(has_failed_records);
        }
    }
}

impl State {
    pub(super) fn new(config: &Config, transactional_id: Option<&str>) -> Self {
        let is_idempotent = config.enable_idempotence && config.acks == Acks::All;
        Self {
            config: Arc::new(config.clone()),
            topics: BTreeMap::new(),
            identity: (!is_idempotent).then(|| Producer::without_idempotence(config.acks)),
            transactions: transactional_id.map(Transactions::new),
            next_number: 0,
            flush_below: 0,
            failures: Failures::default(),
            suspect: None,
        }
    }

    pub(super) fn submit(&mut self, topic: String, submission: Submission) {
        self.next_number += 1;
        let topic = self.topics.entry(topic).or_default();
        topic.submit(submission, &self.config);
    }

    /// Ends the linger of all submissions so far. Returns the argument for [`Self::is_flushed`].
    pub(super) fn start_flush(&mut self) -> u64 {
        self.flush_below = self.next_number;
        self.next_number
    }

    /// Returns true if all submissions with numbers below `end` have an outcome.
    pub(super) fn is_flushed(&self, end: u64) -> bool {
        let mut oldest = self.topics.values().filter_map(Topic::oldest);
        oldest.all(|number| number >= end)
    }

    /// Returns true if the broker at `address` leads a partition, or owes a response.
    pub(super) fn uses(&self, address: &str) -> bool {
        self.topics.values().any(|topic| {
            let mut partitions = topic.partitions.values();
            topic.leaders.values().any(|leader| leader == address)
                || partitions.any(|partition| partition.is_in_flight_to(address))
        })
    }

    /// Returns the partitions for the next request to `address`, in the order of their topics.
    pub(super) fn ready(&self, address: &str, waiter: &mut Waiter) -> Vec<(String, i32)> {
        let mut ready = Vec::new();
        for (name, topic) in &self.topics {
            for (index, partition) in &topic.partitions {
                if partition.oldest().is_some()
                    && topic.leaders.get(index).is_some_and(|at| at == address)
                    && !partition.needs_identity(self.identity.as_ref())
                    && (self.transactions.is_none() || partition.is_in_transaction)
                    && let Some(batch) =
                        partition.ready(address, &self.config, self.flush_below, waiter)
                {
                    ready.push((batch.number, batch.size(), name, *index));
                }
            }
        }
        // The oldest batches come first, so that the size limit starves no partition.
        ready.sort_unstable();
        let (mut chosen, mut total) = (Vec::new(), 0);
        for (_, size, name, index) in ready {
            total += size;
            if total > MAX_REQUEST_SIZE && !chosen.is_empty() {
                break;
            }
            chosen.push((name.clone(), index));
        }
        chosen.sort_unstable();
        chosen
    }

    /// Returns the batches of the next request to `address`, and marks them as in flight.
    pub(super) fn start_request(&mut self, address: &str, waiter: &mut Waiter) -> Vec<Attempt> {
        let ready = self.ready(address, waiter).into_iter();
        let attempts = ready.filter_map(|(topic, partition)| {
            let queue = self
                .topics
                .get_mut(&topic)?
                .partitions
                .get_mut(&partition)?;
            let (batch, stamp) = queue.start(address, self.identity.as_ref()?)?;
            Some(Attempt {
                partition,
                number: batch.number,
                stamp,
                records: Arc::clone(&batch.records),
                topic,
            })
        });
        attempts.collect()
    }

    pub(super) fn on_outcome(
        &mut self,
        attempt: &Attempt,
        outcome: Result<Option<Offset>, Error>,
        now: Duration,
    ) {
        let Some(topic) = self.topics.get_mut(&attempt.topic) else {
            return;
        };
        let Some(partition) = topic.partitions.get_mut(&attempt.partition) else {
            return;
        };
        match outcome {
            Ok(offset) => partition.on_written(attempt.partition, attempt.number, offset),
            Err(error) => {
                let setback = setback(&self.config, &error, now);
                partition.on_attempt_failed(attempt.number, &setback, &mut self.failures);
                if setback.is_retriable() {
                    topic.leaders.remove(&attempt.partition);
                    topic.next_lookup = now + REST;
                }
                self.handle_failures();
            }
        }
    }

    /// Handles the failure of a connection, or of an attempt to open it.
    pub(super) fn on_connection_lost(&mut self, address: &str, error: &Error, now: Duration) {
        let setback = setback(&self.config, error, now);
        for topic in self.topics.values_mut() {
            for (index, partition) in &mut topic.partitions {
                if partition.is_in_flight_to(address) {
                    partition.on_connection_lost(&setback, &mut self.failures);
                    if let Some(transactions) = &mut self.transactions {
                        transactions.needs_epoch = true;
                    }
                } else if topic.leaders.get(index).is_some_and(|at| at == address) {
                    partition.on_setback(&setback, &mut self.failures);
                }
            }
            let before = topic.leaders.len();
            topic.leaders.retain(|_, leader| leader != address);
            if topic.leaders.len() < before {
                topic.next_lookup = now + REST;
            }
        }
        self.suspect = Some(address.to_owned());
        self.handle_failures();
    }

    pub(super) fn on_lookup(&mut self, name: &str, result: Result<Layout, Error>, now: Duration) {
        let Some(topic) = self.topics.get_mut(name) else {
            return;
        };
        let (config, failures) = (&*self.config, &mut self.failures);
        match result {
            Ok(layout) => topic.on_layout(name, layout, (config, now), failures),
            Err(error) => topic.on_lookup_failed(&setback(config, &error, now), failures),
        }
        self.handle_failures();
    }

    /// Handles the result of InitProducerId for a producer without transactions. The request was retried from `since` on.
    pub(super) fn on_producer_id(
        &mut self,
        result: Result<Producer, Error>,
        since: Duration,
        now: Duration,
    ) {
        let error = match result {
            Ok(identity) => return self.identity = Some(identity),
            Err(error) => error,
        };
        let setback = Setback {
            since,
            ..setback(&self.config, &error, now)
        };
        for topic in self.topics.values_mut() {
            for partition in topic.partitions.values_mut() {
                if partition.needs_identity(self.identity.as_ref()) {
                    partition.on_setback(&setback, &mut self.failures);
                }
            }
        }
    }

    /// Fails all submissions that have no batch yet, and the batches for which `must_fail` is true.
    pub(super) fn fail_batches(&mut self, must_fail: &dyn Fn(&Batch) -> bool, error: &Error) {
        for topic in self.topics.values_mut() {
            topic.fail_unrouted(&|_| true, error, &mut self.failures);
            for partition in topic.partitions.values_mut() {
                partition.fail_where(must_fail, error, &mut self.failures);
            }
        }
    }

    fn handle_failures(&mut self) {
        if let Some(error) = self.failures.unhandled.take() {
            self.fail_transaction(&error);
        }
        self.discard_if_aborting();
    }
}

fn setback<'a>(config: &Config, error: &'a Error, now: Duration) -> Setback<'a> {
    Setback {
        error,
        since: now,
        now,
        retry_timeout: config.retry_timeout,
    }
}
