//! The virtual time that a seed may take.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use highwater_io_sim::clock;

use crate::library::cluster::lock;

/// The limit before any extension.
const LIMIT: Duration = Duration::from_secs(1_000);

/// Ends a seed that would run forever. Time in which a client works off a finite backlog does not count, because the backlog's size and
/// the client's pace are both drawn by the seed.
#[derive(Clone, Debug, Default)]
pub(crate) struct TimeLimit {
    extension: Arc<Mutex<Duration>>,
}

impl TimeLimit {
    /// Extends the limit by a period in which a backlog has shrunk.
    pub(crate) fn extend(&self, period: Duration) {
        *lock(&self.extension) += period;
    }

    /// Resolves when the limit is reached.
    pub(crate) async fn reached(&self) {
        let mut remaining = LIMIT;
        while !remaining.is_zero() {
            clock::sleep(remaining).await;
            remaining = std::mem::take(&mut *lock(&self.extension));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_time_without_progress_counts() {
        for periods in [0, 1, 25] {
            madsim::runtime::Runtime::new().block_on(async move {
                let (limit, started) = (TimeLimit::default(), clock::mono());
                let draining = async {
                    for _ in 0..periods {
                        clock::sleep(LIMIT / 10).await;
                        limit.extend(LIMIT / 10);
                    }
                };
                tokio::join!(draining, limit.reached());
                let expected = LIMIT + LIMIT / 10 * periods;
                assert_eq!((clock::mono() - started).as_secs(), expected.as_secs());
            });
        }
    }
}
