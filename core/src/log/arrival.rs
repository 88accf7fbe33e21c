//! When a segment's last record arrived in the partition. Retention waits for that as well as for the timestamps, which producers choose.
//!
//! The leader takes the time of each append. A follower takes the leader's, so that a copy renews nothing. Checkpoints store it. Records
//! that recovery finds beyond the checkpoint count from the recovery, which can only keep them longer.

use core::hash::{Hash, Hasher};

use super::Segments;
use crate::ids::Offset;
use crate::time::Wall;

/// Wall-clock milliseconds. Equality and hash do not see it, because a replica's files do not determine it.
#[derive(Clone, Copy, Eq, Debug)]
pub struct Arrival(pub i64);

impl Arrival {
    /// Of an empty segment, and of one from before 0.6.0. Only its timestamps count.
    pub const NONE: Self = Self(-1);

    /// Of a segment whose last batch has no time yet. It does not expire.
    pub(super) const PENDING: Self = Self(i64::MAX);
}

impl PartialEq for Arrival {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Hash for Arrival {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl Segments {
    /// Records when the last batch arrived.
    pub(crate) fn on_arrival(&mut self, time: Arrival) {
        if let Some(active) = self.iter_mut().next_back() {
            active.arrival = time;
        }
    }

    /// Gives a time to the segments that recovery has read.
    pub(crate) fn on_recovered(&mut self, now: Wall) {
        self.reset_arrivals(now, |time| time == Arrival::PENDING.0);
    }

    /// Lets the segments whose arrival is invalid count from `now`.
    pub(crate) fn reset_arrivals(&mut self, now: Wall, is_invalid: impl Fn(i64) -> bool) {
        let invalid = self.iter_mut().filter(|it| is_invalid(it.arrival.0));
        invalid.for_each(|segment| segment.arrival = Arrival(now.0));
    }

    /// Returns the latest arrival of the segments with records from `from` up to `end`.
    pub(crate) fn arrival_between(&self, from: Offset, end: Offset) -> Arrival {
        let overlapping = self.iter().filter(|it| it.base < end && from < it.end);
        (overlapping.map(|it| it.arrival.0).max()).map_or(Arrival::NONE, Arrival)
    }
}
