//! The progress of long work.

use std::time::{Duration, Instant};

use highwater_client::mirror::Error;

use crate::mirror::progress;
use crate::units;

const INTERVAL: Duration = Duration::from_secs(5);

/// Prints a line every few seconds.
pub(super) struct Meter {
    printed: Instant,
}

impl Meter {
    pub(super) fn new() -> Self {
        Self {
            printed: Instant::now(),
        }
    }

    /// Prints a line, unless the last one is recent.
    pub(super) fn report(&mut self, line: impl FnOnce() -> String) {
        if self.printed.elapsed() >= INTERVAL {
            self.printed = Instant::now();
            progress(&line());
        }
    }
}

pub(super) fn bytes_of(done: u64, total: u64) -> String {
    format!(
        "{} of {}",
        units::bytes(done.into()),
        units::bytes(total.into())
    )
}

/// Returns the end of a progress line.
pub(super) fn waiting_for(cause: Option<&Error>) -> String {
    cause.map_or_else(String::new, |error| format!("; waiting: {error}"))
}
