//! Decides when each batch is due.
//!
//! Time is divided into slots of one batch each. A stream is the batches for one partition on one connection. With `n` streams, each
//! stream takes every `n`th slot. A stream keeps its next slot when it is delayed or moves to another leader, so the schedule never
//! depends on the responses.

use std::time::Duration;

const NANOS: u128 = 1_000_000_000;

/// Ordered by the next slot.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Stream {
    /// The slot of the next batch.
    pub(super) slot: u64,
    pub(super) partition: i32,
    /// Which of the connections to the leader carries the stream.
    pub(super) connection: u64,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Schedule {
    /// Records per second.
    pub(super) rate: u64,
    pub(super) batch_records: u64,
    /// The warm-up and the measured time together.
    pub(super) length: Duration,
}

impl Schedule {
    /// Returns the time from the start to `slot`. It is computed from the start each time, so rounding errors do not add up.
    pub(super) fn due(&self, slot: u64) -> Duration {
        let records = u128::from(slot) * u128::from(self.batch_records);
        Duration::from_nanos_u128(records * NANOS / u128::from(self.rate))
    }

    /// Returns how many batches are left for a stream that is at `slot` and takes every `period`th slot.
    pub(super) fn remaining(&self, slot: u64, period: u64) -> u64 {
        let slots = (self.length.as_nanos() * u128::from(self.rate))
            .div_ceil(u128::from(self.batch_records) * NANOS);
        (slots as u64).saturating_sub(slot).div_ceil(period)
    }
}

/// Returns all streams at their first slots. `leaders` lists the partitions of each leader.
///
/// Up to `per_request` partitions of a leader share a slot, so that they fit in one request, and the slots that they would have had
/// stay empty. Consecutive requests go to different leaders and connections, so that none of those gets a burst.
pub(super) fn streams(leaders: &[Vec<i32>], connections: u64, per_request: usize) -> Vec<Stream> {
    let mut requests = Vec::new();
    for (leader, partitions) in leaders.iter().enumerate() {
        for (round, chunk) in partitions.chunks(per_request).enumerate() {
            requests.extend((0..connections).map(|connection| (round, connection, leader, chunk)));
        }
    }
    requests.sort_unstable();
    let mut streams = Vec::new();
    for (_, connection, _, chunk) in requests {
        let slot = streams.len() as u64;
        streams.extend(chunk.iter().map(|&partition| Stream {
            slot,
            partition,
            connection,
        }));
    }
    streams
}

#[cfg(test)]
mod tests {
    use super::*;

    fn schedule(rate: u64, batch_records: u64, seconds: u64) -> Schedule {
        Schedule {
            rate,
            batch_records,
            length: Duration::from_secs(seconds),
        }
    }

    #[test]
    fn due_times_do_not_drift() {
        let thirds = schedule(30, 10, 1);
        assert_eq!(thirds.due(0), Duration::ZERO);
        assert_eq!(thirds.due(1), Duration::from_nanos(333_333_333));
        assert_eq!(thirds.due(3_000_000), Duration::from_secs(1_000_000));
    }

    #[test]
    fn exactly_the_slots_before_the_end_are_used() {
        for (rate, batch_records, period) in [(1000, 10, 1), (1000, 7, 3), (5, 4, 64)] {
            let schedule = schedule(rate, batch_records, 2);
            let batches = (0..period)
                .map(|slot| schedule.remaining(slot, period))
                .sum();
            assert!(schedule.due(batches - 1) < schedule.length);
            assert!(schedule.due(batches) >= schedule.length);
        }
    }

    #[test]
    fn the_largest_options_do_not_overflow() {
        let seconds = 14 * 86_400;
        let fastest = schedule(1_000_000_000, 1, seconds);
        assert_eq!(fastest.due(fastest.remaining(0, 1)), fastest.length);
        let slowest = schedule(1, 1_000_000, seconds);
        assert_eq!(slowest.due(1_000_000).as_secs(), 1_000_000_000_000);
    }

    #[test]
    fn requests_alternate_between_leaders_and_connections() {
        let streams = streams(&[vec![0, 2, 4], vec![1]], 2, 2);
        let streams: Vec<_> = streams
            .iter()
            .map(|stream| (stream.slot, stream.connection, stream.partition))
            .collect();
        #[rustfmt::skip]
        assert_eq!(streams, [(0, 0, 0), (0, 0, 2), (2, 0, 1), (3, 1, 0), (3, 1, 2), (5, 1, 1), (6, 0, 4), (7, 1, 4)]);
    }
}
