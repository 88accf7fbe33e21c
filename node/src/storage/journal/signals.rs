//! Tells the background work on one journal file how soon the writer needs that file.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// From this fill of the active file on, the background work no longer spares the commits.
const URGENT_PERCENT: u64 = 80;

#[derive(Debug, Default)]
pub(super) struct Signals {
    fill_percent: AtomicU64,
    is_closing: AtomicBool,
}

impl Signals {
    /// Records how much of the active file is used.
    pub(super) fn set_fill(&self, percent: u64) {
        self.fill_percent.store(percent, Ordering::Relaxed);
    }

    pub(super) fn fill_percent(&self) -> u64 {
        self.fill_percent.load(Ordering::Relaxed)
    }

    pub(super) fn close(&self) {
        self.is_closing.store(true, Ordering::Relaxed);
    }

    pub(super) fn is_closing(&self) -> bool {
        self.is_closing.load(Ordering::Relaxed)
    }

    pub(super) fn is_urgent(&self) -> bool {
        self.is_closing() || self.fill_percent() >= URGENT_PERCENT
    }
}
