//! Limits the bytes per second that are copied to replicas outside the ISR (KIP-73).
//!
//! `follower.replication.throttled.rate` limits what a broker receives, and `leader.replication.throttled.rate` what it sends. Each applies
//! to every replica that a reassignment is adding, and to the partitions in the topic's `.throttled.replicas` of the same side.
//! Highwater's own `catchup.replication.throttled.rate` limits what a broker receives for all its replicas outside the ISR.

use alloc::collections::BTreeMap;
use core::time::Duration;

use super::partition::Partition;
use crate::ids::{BrokerId, LogId, Offset};
use crate::log::ReadPlan;
use crate::time::Time;
use crate::turn::Turn;

/// The longest pause. With a tiny rate, a pause could otherwise overflow the clock.
const MAX_PAUSE: Duration = Duration::from_secs(24 * 3_600);

/// The broker's rate and the topic's list of replicas.
type Keys = (&'static str, &'static str);

const FOLLOWER: Keys = (
    "follower.replication.throttled.rate",
    "follower.replication.throttled.replicas",
);
const LEADER: Keys = (
    "leader.replication.throttled.rate",
    "leader.replication.throttled.replicas",
);

const CATCH_UP_RATE: &str = "catchup.replication.throttled.rate";

/// The bytes that were copied at one rate.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Budget {
    /// When they are within the rate, in microseconds of the monotonic clock.
    paid_until: u64,
}

impl Budget {
    fn pay(&mut self, now: Time, bytes: u64, rate: u64) -> u64 {
        let until = self.paid_until.max(now.as_micros()) + bytes * 1_000_000 / rate.max(1);
        self.paid_until = until.min(now.after(MAX_PAUSE).as_micros());
        self.paid_until
    }
}

/// What this broker's replicas may fetch. Each rate has its own budget, so that a paused move does not pause the other replicas.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Throttle {
    listed: Budget,
    catch_up: Budget,
}

impl Throttle {
    /// Counts bytes that a replica has fetched. Returns when it may fetch again, or `None` if it is not throttled.
    pub(super) fn charge(
        &mut self,
        turn: &Turn<'_>,
        partition: &Partition,
        bytes: u64,
    ) -> Option<Time> {
        let (me, now) = (turn.me(), turn.now.mono);
        let placed = turn.image.partition(partition.topic_id, partition.number)?;
        if bytes == 0 || placed.isr.contains(&me) {
            return None;
        }
        let listed =
            rate(turn, FOLLOWER, partition, me).map(|rate| self.listed.pay(now, bytes, rate));
        let catch_up = turn
            .image
            .dynamic_of_broker(me, CATCH_UP_RATE)
            .and_then(|rate| rate.parse().ok());
        listed
            .max(catch_up.map(|rate| self.catch_up.pay(now, bytes, rate)))
            .map(Time::from_micros)
    }
}

/// One budget for all throttled followers of this broker.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct LeaderThrottle {
    budget: Budget,
    /// Each follower waits only for the bytes up to its own last response, so followers take turns.
    paused_until: BTreeMap<BrokerId, u64>,
    /// The last fetch offset of each follower that reads a segment with an index file.
    fetch_offsets: BTreeMap<(BrokerId, LogId), Offset>,
}

impl LeaderThrottle {
    /// Returns true if this broker has a rate.
    pub(crate) fn is_set(turn: &Turn<'_>) -> bool {
        turn.image.dynamic_of_broker(turn.me(), LEADER.0).is_some()
    }

    /// Returns the rate for a fetch from `offset`. A follower that has caught up has none, because it may be joining the ISR.
    pub(crate) fn rate(
        turn: &Turn<'_>,
        partition: &Partition,
        follower: BrokerId,
        offset: Offset,
    ) -> Option<u64> {
        partition.leading().filter(|_| offset < partition.hw())?;
        rate(turn, LEADER, partition, follower)
    }

    /// Returns the bytes to count for a plan. In a segment with an index file, only the driver knows where the response ends. The bytes of
    /// the previous response count instead, which the fetch offset shows.
    pub(crate) fn bytes_of(
        &mut self,
        follower: BrokerId,
        partition: &Partition,
        plan: &ReadPlan,
    ) -> Option<u64> {
        let (segments, key) = (&partition.log()?.segments, (follower, plan.log));
        if !segments.get(plan.segment)?.has_index_file() {
            self.fetch_offsets.remove(&key);
        } else if let Some(previous) = self.fetch_offsets.insert(key, plan.from) {
            // The follower may have fetched without a throttle in between.
            let most = plan.max_bytes.max(partition.settings.max_message_bytes);
            return Some(segments.bytes_between(previous, plan.from, most.into()));
        }
        Some(segments.bytes_of(plan))
    }

    /// Forgets the fetch offsets, once the broker has no rate.
    pub(crate) fn on_unset(&mut self) {
        self.fetch_offsets.clear();
    }

    /// Returns when `follower` gets throttled records again, if that is not now.
    pub(crate) fn paused_until(&self, follower: BrokerId, now: Time) -> Option<Time> {
        let until = self.paused_until.get(&follower).copied();
        until
            .filter(|until| *until > now.as_micros())
            .map(Time::from_micros)
    }

    /// Counts bytes that are sent to `follower`.
    pub(crate) fn charge(&mut self, follower: BrokerId, now: Time, bytes: u64, rate: u64) {
        self.paused_until
            .insert(follower, self.budget.pay(now, bytes, rate));
    }
}

/// Returns this broker's rate for the copy that `follower` makes of a partition.
fn rate(
    turn: &Turn<'_>,
    (rate, replicas): Keys,
    partition: &Partition,
    follower: BrokerId,
) -> Option<u64> {
    let (me, image, number) = (turn.me(), turn.image, partition.number);
    let (_, topic) = image.topic_by_id(partition.topic_id)?;
    // Checked first, because it is cheap and true of most fetches.
    if topic
        .partitions
        .get(number as usize)?
        .isr
        .contains(&follower)
    {
        return None;
    }
    let rate = image.dynamic_of_broker(me, rate)?.parse().ok()?;
    let names_me = |entry: &str| match entry.trim().split_once(':') {
        Some((partition, broker)) => partition.parse() == Ok(number) && broker.parse() == Ok(me.0),
        None => entry.trim() == "*",
    };
    let is_listed = (topic.configs.get(replicas)).is_some_and(|list| list.split(',').any(names_me));
    (is_listed || image.is_adding(topic.id, number, follower)).then_some(rate)
}
