//! Limits the bytes per second that are copied to replicas outside the ISR (KIP-73).
//!
//! `follower.replication.throttled.rate` limits what a broker receives, and `leader.replication.throttled.rate` what it sends. Each applies
//! to every replica that a reassignment is adding, and to the partitions in the topic's `.throttled.replicas` of the same side.
//! Highwater's own `catchup.replication.throttled.rate` limits what a broker receives for all its replicas outside the ISR.
//!
//! Each rate is one account for the whole broker. It is checked before a fetch, and charged with the bytes of the response.

use core::time::Duration;

use super::partition::Partition;
use crate::ids::BrokerId;
use crate::time::Time;
use crate::turn::Turn;

/// The longest pause. With a tiny rate, a pause could otherwise overflow the clock.
const MAX_PAUSE: Duration = Duration::from_secs(24 * 3_600);

/// An unused account allows the bytes of this many microseconds at once, so that a distant follower reaches the rate too.
const BURST_MICROS: u64 = 500_000;

/// One of the three limits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Throttle {
    Leader,
    Follower,
    CatchUp,
}

impl Throttle {
    /// Returns this broker's rate, if it has one.
    pub(crate) fn rate(self, turn: &Turn<'_>) -> Option<u64> {
        let key = match self {
            Self::Leader => "leader.replication.throttled.rate",
            Self::Follower => "follower.replication.throttled.rate",
            Self::CatchUp => "catchup.replication.throttled.rate",
        };
        turn.image.dynamic_of_broker(turn.me(), key)?.parse().ok()
    }

    /// Returns true if the limit applies to the copy that `follower` makes of a partition.
    pub(crate) fn covers(self, turn: &Turn<'_>, partition: &Partition, follower: BrokerId) -> bool {
        let (me, image, number) = (turn.me(), turn.image, partition.number);
        let Some((_, topic)) = image.topic_by_id(partition.topic_id) else {
            return false;
        };
        let placed = topic.partitions.get(number as usize);
        if placed.is_none_or(|placed| placed.isr.contains(&follower)) {
            return false;
        }
        let key = match self {
            Self::Leader => "leader.replication.throttled.replicas",
            Self::Follower => "follower.replication.throttled.replicas",
            Self::CatchUp => return true,
        };
        let names_me = |entry: &str| match entry.trim().split_once(':') {
            Some((partition, broker)) => {
                partition.parse() == Ok(number) && broker.parse() == Ok(me.0)
            }
            None => entry.trim() == "*",
        };
        (topic.configs.get(key)).is_some_and(|list| list.split(',').any(names_me))
            || image.is_adding(topic.id, number, follower)
    }
}

/// The bytes that were copied under one limit.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Account {
    /// When they are within the rate, in microseconds of the monotonic clock.
    paid_until: u64,
}

impl Account {
    /// Returns when more bytes may be copied, if that is not now.
    pub(crate) fn paused_until(self, now: Time) -> Option<Time> {
        let until = (self.paid_until + 1).saturating_sub(BURST_MICROS);
        (until > now.as_micros()).then_some(Time::from_micros(until))
    }

    /// Returns the bytes that may be copied now. That is 0 only during a pause.
    pub(crate) fn credit(self, now: Time, rate: u64) -> u64 {
        let owed = self.paid_until.saturating_sub(now.as_micros());
        let micros = BURST_MICROS.saturating_sub(owed);
        micros.saturating_mul(rate.max(1)).div_ceil(1_000_000)
    }

    pub(crate) fn charge(&mut self, now: Time, bytes: u64, rate: u64) {
        let until = self.paid_until.max(now.as_micros()) + bytes * 1_000_000 / rate.max(1);
        self.paid_until = until.min(now.after(MAX_PAUSE).as_micros());
    }
}
