//! How much to fetch at once, and how fast.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use crate::io::clock;

const MIN_WINDOW: i32 = 64 << 10;
const FIRST_WINDOW: i32 = 4 << 20;
/// The default of `max.partition.fetch.bytes`, which a source's tiered storage must serve in time for its own consumers.
const CONSUMER_WINDOW: i32 = 1 << 20;

/// How long a cluster counts as throttling after a throttled response.
const THROTTLED_FOR: Duration = Duration::from_secs(60);

/// What a round of fetches has returned.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Fill {
    Full,
    Partial,
    /// A partition had records and space, and returned none, as when a read from tiered storage takes too long.
    Withheld,
}

/// The bytes of one round of fetches. A distant source needs large rounds, and a quota or a narrow link needs small ones.
pub(super) struct Window {
    bytes: i32,
    max: i32,
    began: Option<Duration>,
    /// Of the last round.
    pub(super) fill: Fill,
}

impl Window {
    pub(super) fn new(max: i32) -> Self {
        Self {
            bytes: FIRST_WINDOW.min(max),
            max,
            began: None,
            fill: Fill::Partial,
        }
    }

    pub(super) fn bytes(&self) -> i32 {
        self.bytes
    }

    /// Adapts to the last round. Its time includes the caller's write, which must also end within `timeout`.
    pub(super) fn begin_round(&mut self, now: Duration, timeout: Duration) {
        let took = now - self.began.replace(now).unwrap_or(now);
        match self.fill {
            _ if took > timeout / 2 => self.shrink(MIN_WINDOW),
            Fill::Full if took < timeout / 4 => {
                self.bytes = self.bytes.saturating_mul(2).min(self.max)
            }
            Fill::Withheld => self.shrink(CONSUMER_WINDOW),
            Fill::Full | Fill::Partial => {}
        }
    }

    /// Kafka drops a whole response that exceeds what is left of the quota, so a large fetch may never pass.
    pub(super) fn on_throttle(&mut self) {
        self.shrink(MIN_WINDOW);
    }

    /// Restores the window of a caller that has no rounds in which it could grow.
    pub(super) fn on_unthrottled(&mut self) {
        if self.began.is_none() {
            *self = Self::new(self.max);
        }
    }

    fn shrink(&mut self, min: i32) {
        self.bytes = (self.bytes / 4).max(min).min(self.bytes);
    }
}

/// The rate limit and the last throttle, which all connections of one command share.
#[derive(Clone, Default)]
pub struct Pace {
    max_rate: Option<u64>,
    times: Arc<Mutex<Times>>,
}

#[derive(Default)]
struct Times {
    next_fetch: Duration,
    throttled_until: Duration,
}

impl Pace {
    /// `max_rate` is in fetched bytes per second.
    pub fn new(max_rate: Option<u64>) -> Self {
        Self {
            max_rate: max_rate.map(|rate| rate.max(1)),
            ..Self::default()
        }
    }

    fn times(&self) -> MutexGuard<'_, Times> {
        self.times.lock().expect("no holder panics")
    }

    pub(super) fn is_limited(&self) -> bool {
        self.max_rate.is_some()
    }

    /// Limits a burst to the bytes of one second.
    pub(super) fn max_fetch_bytes(&self) -> i32 {
        self.max_rate
            .and_then(|rate| rate.try_into().ok())
            .unwrap_or(i32::MAX)
    }

    /// Waits until the rate limit allows for the bytes that were fetched so far.
    pub(super) async fn wait(&self) {
        let pause = self.times().next_fetch.saturating_sub(clock::mono());
        if !pause.is_zero() {
            clock::sleep(pause).await;
        }
    }

    pub(super) fn charge(&self, bytes: usize) {
        if let Some(rate) = self.max_rate {
            // The time of the fetch itself counts towards its pause.
            let earliest = clock::mono().saturating_sub(Duration::from_secs(1));
            let mut times = self.times();
            times.next_fetch = times.next_fetch.max(earliest)
                + Duration::from_secs_f64(bytes as f64 / rate as f64);
        }
    }

    pub(super) fn on_throttle(&self) {
        self.times().throttled_until = clock::mono() + THROTTLED_FOR;
    }

    pub fn is_throttled(&self) -> bool {
        clock::mono() < self.times().throttled_until
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_window_grows_only_while_rounds_are_full_and_fast() {
        let (mut window, mut now) = (Window::new(16 << 20), Duration::ZERO);
        for (fill, seconds, kib) in [
            (Fill::Partial, 0, 4096),
            (Fill::Full, 1, 8192),
            (Fill::Full, 3, 8192),
            (Fill::Full, 1, 16384),
            (Fill::Full, 1, 16384),
            (Fill::Full, 6, 4096),
            (Fill::Withheld, 1, 1024),
            (Fill::Withheld, 1, 1024),
            (Fill::Partial, 10, 256),
        ] {
            now += Duration::from_secs(seconds);
            window.fill = fill;
            window.begin_round(now, Duration::from_secs(10));
            assert_eq!(window.bytes() >> 10, kib, "at {now:?}");
        }
        window.on_throttle();
        window.on_throttle();
        assert_eq!(window.bytes(), MIN_WINDOW);
    }
}
