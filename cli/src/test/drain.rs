//! The second phase of a test: waits without faults until the program has finished, and judges it.
//!
//! A duplicate is a violation as soon as it exists. A missing record may only be late, so it needs more evidence:
//!
//! 1. The program has committed the whole input, and has no open transaction.
//! 2. It has been idle for the quiet time, while it was demonstrably running.
//! 3. It has been stopped with SIGTERM and started again, and has then been idle for the quiet time again.
//! 4. After that start it had nothing left to fetch, and the output of a failing check has not changed.

mod consumer;
mod producer;

use std::time::Duration;

use highwater_io_real::clock;

use super::Run;
use super::judge::Stop;

const TICK: Duration = Duration::from_millis(100);
const PROGRESS_INTERVAL: Duration = Duration::from_secs(15);

/// Measures for how long a value has not changed.
#[derive(Default)]
struct Idle<T> {
    value: Option<T>,
    /// The ticks in which the program was running. A tick counts once however long a busy machine takes for it.
    time: Duration,
    since: Duration,
}

impl<T: Copy + PartialEq> Idle<T> {
    fn tick(&mut self, value: T, is_alive: bool) {
        if self.value != Some(value) {
            *self = Self {
                value: Some(value),
                time: Duration::ZERO,
                since: clock::mono(),
            };
        } else if is_alive {
            self.time += TICK;
        }
    }
}

impl Run<'_> {
    pub(super) async fn drain(&mut self) -> Result<(), Stop> {
        self.feed.set_flowing(false);
        match self.options.reads {
            Some(_) => self.drain_consumer().await,
            None => self.drain_producer().await,
        }
    }

    fn quiet_time(&self) -> Duration {
        self.options.quiet_time.max(2 * self.startup)
    }

    /// Says what the drain is waiting for, now and then.
    fn show_wait(&self, shown: &mut Duration, state: &str) {
        if clock::mono() > *shown + PROGRESS_INTERVAL {
            *shown = clock::mono();
            self.note(&format!("still waiting: {state}"));
        }
    }
}
