//! Writes markers. Unlike a segment's key, a marker's key is written again after a failure or a deletion.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::io::clock;
use crate::io::store::Store;

/// Google Cloud Storage and R2 reject more frequent writes to one key.
const WRITE_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(super) struct MarkerWriter {
    /// The keys that may not be written yet, and until when.
    blocked: Mutex<BTreeMap<String, Duration>>,
}

impl MarkerWriter {
    /// Creates an empty object, at least [`WRITE_INTERVAL`] after the end of the last attempt at its key.
    pub(super) async fn write(&self, store: &Store, key: &str) -> io::Result<()> {
        // All writes run on one thread.
        while self.blocked().contains_key(key) {
            clock::sleep(WRITE_INTERVAL / 10).await;
        }
        self.blocked().insert(key.to_owned(), Duration::MAX);
        let result = store.upload(key).finish().await;
        self.blocked()
            .insert(key.to_owned(), clock::mono() + WRITE_INTERVAL);
        result
    }

    fn blocked(&self) -> MutexGuard<'_, BTreeMap<String, Duration>> {
        let mut blocked = self.blocked.lock().unwrap_or_else(PoisonError::into_inner);
        let now = clock::mono();
        blocked.retain(|_, until| now < *until);
        blocked
    }
}
