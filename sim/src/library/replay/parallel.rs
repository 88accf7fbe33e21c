//! Runs simulations on all cores, with a result that does not depend on the number of cores.

use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::library::cluster::lock;

pub(crate) fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// Returns the lowest index below `count` for which `attempt` returns something, and that value.
pub(crate) fn find_first<T: Send>(
    count: u64,
    attempt: impl Fn(u64) -> Option<T> + Sync,
) -> Option<(u64, T)> {
    let (next, found) = (AtomicU64::new(0), Mutex::new(None));
    std::thread::scope(|scope| {
        for _ in 0..cores() {
            scope.spawn(|| {
                // Indexes are taken in order, so all those below a success are already being attempted.
                while lock(&found).is_none() {
                    let index = next.fetch_add(1, Ordering::Relaxed);
                    if index >= count {
                        return;
                    }
                    if let Some(value) = attempt(index) {
                        let mut found = lock(&found);
                        if found.as_ref().is_none_or(|(first, _)| index < *first) {
                            *found = Some((index, value));
                        }
                    }
                }
            });
        }
    });
    lock(&found).take()
}
