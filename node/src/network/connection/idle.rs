//! Connections on which nothing happens: `connections.max.idle.ms`.

use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use tokio::sync::Notify;

use crate::io::clock;

/// When something last happened on a connection. A client that waits for an answer is not idle, however long it waits.
#[derive(Debug)]
pub(crate) struct Idle {
    limit: Option<Duration>,
    /// Milliseconds of the monotonic clock.
    last: AtomicU64,
    /// Until then the client may be processing records whose locks would end with the connection.
    locked_until: AtomicU64,
    unanswered: AtomicUsize,
    /// An answer is on its way out.
    answers: AtomicBool,
    /// Told when it is not any more.
    sent: Notify,
}

impl Idle {
    /// A connection begins. With no limit it may be idle for ever.
    pub(crate) fn new(limit: Option<Duration>) -> Self {
        Self {
            limit,
            last: AtomicU64::new(millis(clock::mono())),
            locked_until: AtomicU64::new(0),
            unanswered: AtomicUsize::new(0),
            answers: AtomicBool::new(false),
            sent: Notify::new(),
        }
    }

    /// Something happened: the moment is returned.
    pub(crate) fn note(&self) -> Duration {
        let now = clock::mono();
        self.last.store(millis(now), Ordering::Relaxed);
        now
    }

    /// Keeps the connection open for as long as a share group's locks last.
    pub(crate) fn hold_for(&self, lock_ms: i32) {
        let until = millis(clock::mono()) + u64::try_from(lock_ms).unwrap_or(0);
        self.locked_until.fetch_max(until, Ordering::Relaxed);
    }

    /// A request waits for its answer.
    pub(crate) fn asked(&self) {
        self.unanswered.fetch_add(1, Ordering::Relaxed);
    }

    /// An answer goes out.
    pub(crate) fn answers(&self) {
        self.answers.store(true, Ordering::Relaxed);
    }

    /// Resolves once no answer waits for the client to take it.
    pub(crate) async fn answers_sent(&self) {
        while self.answers.load(Ordering::Relaxed) {
            self.sent.notified().await;
        }
    }

    /// Resolves once no request waits for its answer.
    pub(crate) async fn all_answered(&self) {
        self.unanswered_at_most(0).await;
    }

    /// Resolves once at most `limit` requests wait for their responses.
    pub(crate) async fn unanswered_at_most(&self, limit: usize) {
        while self.unanswered.load(Ordering::Relaxed) > limit {
            self.sent.notified().await;
        }
    }

    /// A request is answered: the moment is returned.
    pub(crate) fn answered(&self) -> Duration {
        self.answers.store(false, Ordering::Relaxed);
        self.unanswered.fetch_sub(1, Ordering::Relaxed);
        self.sent.notify_one();
        self.note()
    }

    /// Resolves once the connection has been idle for too long.
    pub(crate) async fn over(&self) -> io::Error {
        let Some(limit) = self.limit else {
            return std::future::pending().await;
        };
        loop {
            let waits = self.unanswered.load(Ordering::Relaxed) > 0;
            let last = Duration::from_millis(self.last.load(Ordering::Relaxed));
            let since = if waits { clock::mono() } else { last };
            let locked_until = Duration::from_millis(self.locked_until.load(Ordering::Relaxed));
            let due = since.saturating_add(limit).max(locked_until);
            if clock::mono() >= due {
                let text = format!("the connection was idle for {} ms", limit.as_millis());
                return io::Error::new(io::ErrorKind::TimedOut, text);
            }
            clock::sleep_until(due).await;
        }
    }
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::process;

    #[test]
    fn who_waits_for_an_answer_is_not_idle() {
        process::run(async {
            let limit = Duration::from_millis(50);
            let idle = Idle::new(Some(limit));
            let ends = async || {
                tokio::select! {
                    biased;
                    _ = idle.over() => true,
                    () = clock::sleep(limit * 4) => false,
                }
            };
            idle.asked();
            assert!(!ends().await);
            idle.answered();
            assert!(ends().await);
            idle.hold_for(60_000);
            assert!(!ends().await);
        });
    }
}
