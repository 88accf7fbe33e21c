//! The producer's view of a topic: its metadata, and the choice of a record's partition.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use highwater_core::ErrorCode;
use tokio::sync::oneshot;

use super::batch::{Call, Failures, Submission};
use super::partition::{Partition, Setback};
use crate::client::{REST, UNKNOWN_TOPIC};
use crate::config::Config;
use crate::error::Error;
use crate::io::entropy;
use crate::partitioner::partition_of;

/// How long a topic's partition count is cached: Kafka's default `metadata.max.age.ms`.
const METADATA_MAX_AGE: Duration = Duration::from_secs(300);

/// The result of a metadata lookup.
pub(super) struct Layout {
    /// At least 1.
    pub(super) count: usize,
    /// The address of each partition's leader, if it has one.
    pub(super) leaders: BTreeMap<i32, String>,
}

type CountReply = oneshot::Sender<Result<usize, Error>>;

#[derive(Default)]
pub(super) struct Topic {
    /// The partition count, and when it was looked up.
    count: Option<(usize, Duration)>,
    /// A failed request removes its partition from here, which causes a lookup.
    pub(super) leaders: BTreeMap<i32, String>,
    pub(super) partitions: BTreeMap<i32, Partition>,
    /// Submissions that wait for the partition count, oldest first.
    unrouted: VecDeque<Submission>,
    /// Calls of `partition_for` that wait for the partition count, and when they began.
    count_waiters: Vec<(Duration, CountReply)>,
    /// When the current run of failed lookups began.
    failing_since: Option<Duration>,
    /// The earliest time for the next lookup.
    pub(super) next_lookup: Duration,
    /// The partition that the last record without a key went to.
    sticky: Option<usize>,
}

impl Topic {
    fn count(&self, now: Duration) -> Option<usize> {
        let fresh = self.count.filter(|(_, at)| now < *at + METADATA_MAX_AGE);
        fresh.map(|(count, _)| count)
    }

    /// Returns the number of the oldest submission without an outcome.
    pub(super) fn oldest(&self) -> Option<u64> {
        let routed = self.partitions.values().filter_map(Partition::oldest);
        let unrouted = self.unrouted.front().map(|first| first.number);
        routed.chain(unrouted).min()
    }

    /// Returns true if a call waits for the partition count. The lookup then asks the cluster to create a missing topic.
    pub(super) fn needs_count(&self) -> bool {
        !self.unrouted.is_empty() || !self.count_waiters.is_empty()
    }

    pub(super) fn needs_lookup(&self) -> bool {
        let is_stuck = |(index, partition): (&i32, &Partition)| {
            partition.oldest().is_some() && !self.leaders.contains_key(index)
        };
        self.needs_count() || self.partitions.iter().any(is_stuck)
    }

    pub(super) fn request_count(&mut self, reply: CountReply, now: Duration) {
        if let Some(count) = self.count(now) {
            let _ = reply.send(Ok(count));
        } else {
            self.count_waiters.retain(|(_, reply)| !reply.is_closed());
            self.count_waiters.push((now, reply));
        }
    }

    pub(super) fn submit(&mut self, submission: Submission, config: &Config) {
        let needs_count = submission.caller.call != Call::SendBatch;
        match self.count(submission.time) {
            _ if !self.unrouted.is_empty() => self.unrouted.push_back(submission),
            None if needs_count => self.unrouted.push_back(submission),
            count => self.route(submission, count.unwrap_or(1), config),
        }
    }

    fn route(&mut self, submission: Submission, count: usize, config: &Config) {
        let key = submission.records.first().and_then(|one| one.key.as_ref());
        let index = (submission.partition)
            .or_else(|| config.partitioner.partition(key?, count))
            .unwrap_or_else(|| self.sticky_partition(&submission, count, config.batch_size));
        let partition = self.partitions.entry(index).or_default();
        partition.push(submission, config.batch_size);
    }

    /// Stays with a partition while its batch can grow, and then moves to the next one that has a leader (KIP-480).
    fn sticky_partition(&mut self, next: &Submission, count: usize, batch_size: usize) -> i32 {
        // A random start keeps short-lived producers from all writing to partition 0.
        let random = || partition_of(&entropy::bytes16(), count);
        let mut index = self.sticky.unwrap_or_else(random) % count;
        let current = self.partitions.get(&(index as i32));
        if !current.is_some_and(|partition| partition.has_batch_for(next, batch_size)) {
            let mut others = (1..=count).map(|step| (index + step) % count);
            let led = others.find(|other| self.leaders.contains_key(&(*other as i32)));
            index = led.unwrap_or(index);
        }
        self.sticky = Some(index);
        index as i32
    }

    pub(super) fn on_layout(
        &mut self,
        name: &str,
        layout: Layout,
        (config, now): (&Config, Duration),
        failures: &mut Failures,
    ) {
        let Layout { count, leaders } = layout;
        (self.count, self.leaders) = (Some((count, now)), leaders);
        (self.failing_since, self.next_lookup) = (None, now + REST);
        for (_, reply) in self.count_waiters.drain(..) {
            let _ = reply.send(Ok(count));
        }
        for submission in std::mem::take(&mut self.unrouted) {
            self.route(submission, count, config);
        }
        for (index, partition) in &mut self.partitions {
            if partition.oldest().is_none() || self.leaders.contains_key(index) {
                continue;
            }
            let code = match usize::try_from(*index) {
                Ok(index) if index < count => ErrorCode::LeaderNotAvailable.code(),
                _ => UNKNOWN_TOPIC,
            };
            let setback = Setback {
                error: &Error::refused(format!("{name}-{index}"), code, None),
                since: now,
                now,
                retry_timeout: config.retry_timeout,
            };
            partition.on_setback(&setback, failures);
        }
    }

    pub(super) fn on_lookup_failed(&mut self, setback: &Setback<'_>, failures: &mut Failures) {
        self.next_lookup = setback.now + REST;
        let since = *self.failing_since.get_or_insert(setback.since);
        let is_final = |submitted| setback.is_final(since, submitted);
        self.fail_unrouted(&is_final, setback.error, failures);
        self.fail_count_waiters(&is_final, setback.error);
        for (index, partition) in &mut self.partitions {
            if !self.leaders.contains_key(index) {
                partition.on_setback(setback, failures);
            }
        }
        if !self.needs_count() {
            self.failing_since = None;
        }
    }

    /// Fails the submissions that wait for the partition count, if `must_fail` is true for their time.
    pub(super) fn fail_unrouted(
        &mut self,
        must_fail: &dyn Fn(Duration) -> bool,
        error: &Error,
        failures: &mut Failures,
    ) {
        while let Some(submission) = self.unrouted.pop_front_if(|first| must_fail(first.time)) {
            failures.fail(submission.caller, error);
        }
    }

    pub(super) fn fail_count_waiters(
        &mut self,
        must_fail: &dyn Fn(Duration) -> bool,
        error: &Error,
    ) {
        for (_, reply) in self.count_waiters.extract_if(.., |one| must_fail(one.0)) {
            let _ = reply.send(Err(error.duplicate()));
        }
    }
}
