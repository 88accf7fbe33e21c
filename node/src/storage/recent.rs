//! Tells which records of a log were appended so recently that they are read from memory, and need no verification.

use std::time::Duration;

use highwater_core::Offset;

/// Older records may have been written back, evicted and read from the disk again.
const MAX_AGE: Duration = Duration::from_secs(2);

/// The time and the base offset of two appends, the older first. Together they cover at least half of [`MAX_AGE`].
#[derive(Debug, Default)]
pub(super) struct RecentAppends([Option<(Duration, Offset)>; 2]);

impl RecentAppends {
    pub(super) fn on_append(&mut self, now: Duration, offset: Offset) {
        let [_, newer] = self.0;
        if newer.is_none_or(|(time, _)| now - time >= MAX_AGE / 2) {
            self.0 = [newer, Some((now, offset))];
        }
    }

    /// Returns true if all records from `offset` on are recent.
    pub(super) fn cover(&self, now: Duration, offset: Offset) -> bool {
        let mut appends = self.0.iter().flatten();
        appends.any(|&(time, first)| first <= offset && now - time < MAX_AGE)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_of_the_last_second_are_recent_and_none_after_two_seconds() {
        let (mut recent, time) = (RecentAppends::default(), Duration::from_millis);
        assert!(!recent.cover(time(0), 0));
        // A record's offset is its time in milliseconds.
        for now in (0..10_000).step_by(100) {
            recent.on_append(time(now), now as Offset);
            assert!(recent.cover(time(now), now.saturating_sub(1_000) as Offset));
            assert!(!recent.cover(time(now), now as Offset - 2_000));
        }
        assert!(!recent.cover(time(11_900), 9_900));
    }
}
