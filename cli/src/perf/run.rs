//! The state that the tasks of one `perf produce` share.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use highwater_client::Error;
use highwater_io_real::clock;
use tokio::sync::watch;

use super::produce::Options;
use super::schedule::{Schedule, Stream};
use super::stats::Stats;
use super::timer::Timer;

/// Why a run stopped sending.
#[derive(Debug)]
pub(super) enum End {
    /// Every scheduled batch was sent.
    Complete,
    Deadline,
    Interrupted,
    /// An error that is not retriable.
    Failed(Error),
}

pub(super) struct Run {
    pub(super) options: Options,
    /// The encoded batch that every request carries.
    pub(super) batch: Bytes,
    /// `None` without `--rate`.
    pub(super) schedule: Option<Schedule>,
    /// The number of streams, which is the distance between two slots of one stream.
    pub(super) period: u64,
    /// The time of slot 0, by [`clock::mono`].
    pub(super) start: Duration,
    pub(super) timeout: Duration,
    pub(super) timer: Timer,
    pub(super) stats: Mutex<Stats>,
    pub(super) end: watch::Sender<Option<End>>,
}

impl Run {
    pub(super) fn stats(&self) -> MutexGuard<'_, Stats> {
        self.stats.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns when the stream's next batch is due. Without a schedule, every batch is due from the start.
    pub(super) fn due(&self, stream: &Stream) -> Duration {
        self.schedule.map_or(self.start, |schedule| {
            self.start + schedule.due(stream.slot)
        })
    }

    pub(super) fn has_batches(&self, stream: &Stream) -> bool {
        self.schedule
            .is_none_or(|schedule| schedule.remaining(stream.slot, self.period) > 0)
    }

    /// Returns the time since the end of the warm-up.
    pub(super) fn measured(&self) -> Option<Duration> {
        clock::mono().checked_sub(self.start + self.options.warmup)
    }

    /// Stops sending. Requests in flight still complete. The first reason is kept, unless a failure follows another kind.
    pub(super) fn stop(&self, reason: End) {
        self.end.send_modify(|end| match (&*end, &reason) {
            (Some(End::Failed(_)), _) => {}
            (None, _) | (_, End::Failed(_)) => *end = Some(reason),
            _ => {}
        });
    }

    pub(super) async fn stopped(&self) {
        // This cannot fail, because `self` holds the sender.
        let _ = self.end.subscribe().wait_for(Option::is_some).await;
    }
}
