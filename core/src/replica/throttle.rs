//! `follower.replication.throttled.rate`: limits the bytes per second that this broker copies for replicas outside the ISR (KIP-73).
//!
//! It applies to every replica that a reassignment is adding, and to those in the topic's `follower.replication.throttled.replicas`.

use core::time::Duration;

use super::partition::Partition;
use crate::time::Time;
use crate::turn::Turn;

/// The longest pause. With a tiny rate, a pause could otherwise overflow the clock.
const MAX_PAUSE: Duration = Duration::from_secs(24 * 3_600);

/// One budget for all throttled replicas of this broker.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Throttle {
    /// When the bytes that were fetched so far are within the rate, in microseconds of the monotonic clock.
    paid_until: u64,
}

impl Throttle {
    /// Counts bytes that a replica has fetched. Returns when it may fetch again, or `None` if it is not throttled.
    pub(super) fn charge(
        &mut self,
        turn: &Turn<'_>,
        partition: &Partition,
        bytes: u64,
    ) -> Option<Time> {
        let rate = rate(turn, partition).filter(|_| bytes > 0)?;
        let now = turn.now.mono;
        let until = self.paid_until.max(now.as_micros()) + bytes * 1_000_000 / rate.max(1);
        self.paid_until = until.min(now.after(MAX_PAUSE).as_micros());
        Some(Time::from_micros(self.paid_until))
    }
}

fn rate(turn: &Turn<'_>, partition: &Partition) -> Option<u64> {
    let (me, image, number) = (turn.me(), turn.image, partition.number);
    let (_, topic) = image.topic_by_id(partition.topic_id)?;
    // Checked first, because it is cheap and true of most fetches.
    if topic.partitions.get(number as usize)?.isr.contains(&me) {
        return None;
    }
    let rate = image
        .dynamic_of_broker(me, "follower.replication.throttled.rate")?
        .parse()
        .ok()?;
    let names_me = |entry: &str| match entry.trim().split_once(':') {
        Some((partition, broker)) => partition.parse() == Ok(number) && broker.parse() == Ok(me.0),
        None => entry.trim() == "*",
    };
    let is_listed = topic
        .configs
        .get("follower.replication.throttled.replicas")
        .is_some_and(|list| list.split(',').any(names_me));
    (is_listed || image.is_adding(topic.id, number, me)).then_some(rate)
}
