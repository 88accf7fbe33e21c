//! Remembers which bytes of an open segment have been verified, so that further consumers need not verify them again.

use std::sync::{Mutex, PoisonError};

use highwater_core::records::Range;

/// A reader extends one range, so this many can work on different parts of a segment.
const MAX_RANGES: usize = 8;

/// Ranges of whole batches, none of which touches another.
#[derive(Debug, Default)]
pub(super) struct Verified(Mutex<Vec<Range>>);

impl Verified {
    pub(super) fn contains(&self, range: Range) -> bool {
        let all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.iter()
            .any(|one| one.start <= range.start && range.end <= one.end)
    }

    /// Adds a range. If there are too many, it forgets the one that has gone longest without being extended.
    pub(super) fn insert(&self, range: Range) {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let touched = all.extract_if(.., |one| one.start <= range.end && range.start <= one.end);
        let joined = touched.fold(range, |joined, one| Range {
            start: joined.start.min(one.start),
            end: joined.end.max(one.end),
        });
        if all.len() == MAX_RANGES {
            all.remove(0);
        }
        all.push(joined);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_join_only_where_they_touch_and_the_oldest_is_forgotten() {
        let (verified, range) = (Verified::default(), |start, end| Range { start, end });
        verified.insert(range(0, 10));
        verified.insert(range(11, 20));
        assert!(!verified.contains(range(5, 15)));
        verified.insert(range(10, 11));
        for far in 1..=MAX_RANGES as u64 {
            assert!(verified.contains(range(0, 20)));
            verified.insert(range(100 * far, 100 * far + 1));
        }
        assert!(!verified.contains(range(0, 1)));
    }
}
