//! The last phase of a test: waits without faults until the program has finished, and judges it.
//!
//! A duplicate is a violation as soon as it exists. A missing record may only be late, so it needs more evidence:
//!
//! 1. The program has committed the whole input, and has no open transaction. The record does not wait in another topic.
//! 2. It has been idle for the quiet time, while it was demonstrably running.
//! 3. It has been stopped with SIGTERM and started again, and has then been idle for the quiet time again.
//! 4. After that start it had nothing left to fetch, and the output of a failing check has not changed.
//!
//! If the program has skipped the record, points 1, 2 and 4 apply to that record alone, because the later input cannot bring it back.

mod consumer;
mod held;
mod producer;

use std::time::Duration;

use highwater_io_real::clock;

use super::Run;
use super::judge::Stop;

const TICK: Duration = Duration::from_millis(100);
/// Each tick also asks the brokers about every topic and group.
const MAX_TICK: Duration = Duration::from_millis(250);
const PROGRESS_INTERVAL: Duration = Duration::from_secs(15);

/// How long a finished program must be idle before it passes.
const SETTLED: Duration = Duration::from_millis(500);

/// Measures for how long a value has not changed.
#[derive(Default)]
struct Idle<T> {
    value: Option<T>,
    /// The time for which the program was running. A tick counts for at most `MAX_TICK`, however long a busy machine takes for it.
    time: Duration,
    since: Duration,
    last_tick: Duration,
}

impl<T: Copy + PartialEq> Idle<T> {
    fn tick(&mut self, value: T, is_alive: bool) {
        let elapsed = clock::mono() - std::mem::replace(&mut self.last_tick, clock::mono());
        if self.value != Some(value) {
            *self = Self {
                value: Some(value),
                time: Duration::ZERO,
                since: clock::mono(),
                last_tick: clock::mono(),
            };
        } else if is_alive {
            self.time += elapsed.min(MAX_TICK);
        }
    }
}

impl Run<'_> {
    pub(super) async fn drain(&mut self) -> Result<(), Stop> {
        self.set_flowing(false);
        while self.load.is_active.get() {
            self.supervisor.sleep(TICK).await?;
        }
        match self.options.reads.is_empty() {
            false => self.drain_consumer().await,
            true => self.drain_producer().await,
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
