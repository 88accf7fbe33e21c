//! Treats a quick series of departures, or of new topics, as one change.
//!
//! Kafka's long heartbeat interval has that effect, and clients rely on it. With a short one, a consumer that is about to close would get
//! the partitions of the one that closed just before it, and librdkafka hangs if it is destroyed with such a callback pending.

use crate::time::Wall;

/// A series ends after this long without a change. Members send their next heartbeat by then.
pub(super) const QUIET_MS: u32 = 100;

/// A series that never ends must not keep partitions unassigned.
const MAX_MS: i64 = 1_000;

/// Changes that the group has not acted on yet.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Series {
    first: Wall,
    last: Wall,
}

impl Series {
    /// Returns `series`, or a new one, with a change at `now`.
    pub(super) fn extend(series: Option<Self>, now: Wall) -> Self {
        let first = series.map_or(now, |series| series.first);
        Self { first, last: now }
    }

    /// Returns true while more changes are expected. A clock that is set back ends the wait.
    pub(super) fn is_open(self, now: Wall) -> bool {
        let is_within = |since: Wall, ms| (0..ms).contains(&now.0.saturating_sub(since.0));
        is_within(self.last, QUIET_MS.into()) && is_within(self.first, MAX_MS)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_series_ends_after_a_pause_at_its_limit_or_when_the_clock_is_set_back() {
        let series = Series::extend(None, Wall(0));
        assert_eq!(
            [-1, 0, 99, 100].map(|ms| series.is_open(Wall(ms))),
            [false, true, true, false]
        );
        let series = Series::extend(Some(series), Wall(990));
        assert_eq!(
            [999, 1_000].map(|ms| series.is_open(Wall(ms))),
            [true, false]
        );
    }
}
