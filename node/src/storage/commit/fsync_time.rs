//! Estimates how long an fsync takes, which decides whether commits overlap.

use std::time::Duration;

/// Faster fsyncs run one at a time, because overlapping them would save less than the thread switches cost.
const SLOW: Duration = Duration::from_millis(2);

/// A moving average.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::storage) struct FsyncTime(Duration);

impl FsyncTime {
    pub(in crate::storage) fn note(&mut self, took: Duration) {
        self.0 = (3 * self.0 + took) / 4;
    }

    pub(in crate::storage) fn get(self) -> Duration {
        self.0
    }

    pub(in crate::storage) fn is_slow(self) -> bool {
        self.0 >= SLOW
    }
}
