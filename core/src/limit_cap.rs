//! A cap on the core's internal limits, for tests.

use core::num::NonZeroUsize;

/// Lowers the limits on concurrent reads and on batched work to this number, so that a small test reaches them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct LimitCap(pub(crate) Option<NonZeroUsize>);

impl LimitCap {
    /// Returns the value of an internal limit that is `shipped` without a cap.
    pub(crate) fn limit(self, shipped: usize) -> usize {
        self.0.map_or(shipped, |cap| shipped.min(cap.get()))
    }
}
