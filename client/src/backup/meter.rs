//! The progress of long work.

use std::time::Duration;

use super::Console;
use crate::io::clock;
use crate::mirror::Error;

const INTERVAL: Duration = Duration::from_secs(5);

/// Prints a line every few seconds.
pub struct Meter {
    console: Console,
    printed: Duration,
}

impl Meter {
    pub fn new(console: Console) -> Self {
        Self {
            console,
            printed: clock::mono(),
        }
    }

    /// Prints a line, unless the last one is recent.
    pub fn report(&mut self, line: impl FnOnce() -> String) {
        if clock::mono() - self.printed >= INTERVAL {
            self.printed = clock::mono();
            (self.console.progress)(&line());
        }
    }
}

pub(super) fn bytes_of(console: Console, done: u64, total: u64) -> String {
    format!("{} of {}", (console.bytes)(done), (console.bytes)(total))
}

/// Returns the end of a progress line.
pub(super) fn waiting_for(cause: Option<&Error>) -> String {
    cause.map_or_else(String::new, |error| format!("; waiting: {error}"))
}
