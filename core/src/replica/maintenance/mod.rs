//! Background work on this broker's logs: checkpoints, retention, compaction and the scrubber.

mod checkpoints;
mod compaction;
mod files;
mod offset_indexes;
mod retention;
mod scrub;
mod suspension;

pub(super) use checkpoints::Checkpoints;
pub(super) use files::{LogFiles, fsync_timeout};

use core::time::Duration;

use crate::time::TimerId;
use crate::turn::Turn;
use compaction::{CompactionScheduler, compaction_interval};
use retention::{arm_retention, producer_check_interval};
use scrub::Scrubber;

/// The schedule of the work that visits all logs.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Maintenance {
    compaction: CompactionScheduler,
    scrubber: Scrubber,
    /// The interval for which the timer of idle producers is armed.
    producer_check_interval: Duration,
}

impl Maintenance {
    /// Starts the timers, once the broker is registered.
    pub(super) fn start(&mut self, turn: &mut Turn<'_>) {
        arm_retention(turn);
        self.arm_producer_check(turn);
        self.scrubber.schedule(turn);
        let first = turn.config.compaction_check_interval_ms;
        turn.arm(TimerId::Compaction, Duration::from_millis(first.into()));
    }

    /// Adjusts the timers to the broker's dynamic configs.
    pub(super) fn on_broker_configs(&mut self, turn: &mut Turn<'_>) {
        if turn.timers.is_armed(&TimerId::Producers)
            && self.producer_check_interval != producer_check_interval(turn)
        {
            self.arm_producer_check(turn);
        }
        let next = turn.now.mono.after(compaction_interval(turn));
        turn.timers.hasten(TimerId::Compaction, next);
    }
}

/// Returns a duration that a dynamic config of the broker can override.
fn dynamic_duration(turn: &Turn<'_>, key: &str, static_ms: u32) -> Duration {
    let dynamic = turn.image.dynamic_of_broker(turn.me(), key);
    let dynamic_ms: Option<u32> = dynamic.and_then(|value| value.parse().ok());
    Duration::from_millis(dynamic_ms.unwrap_or(static_ms).into())
}
