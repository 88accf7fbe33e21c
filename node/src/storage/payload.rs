//! The bytes of a small write, for its log's tail and for the journal.
//!
//! A large batch stays in the buffer in which it arrived, which saves the main thread a copy. That keeps the whole request in its memory
//! budget, so the batch is copied after all if the disk takes too long.

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use highwater_core::LogId;

use super::table::LogTable;
use crate::io::clock;

/// The longest that a batch which waits for a commit or a write may keep its request.
pub(super) const MAX_SHARED: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(super) struct Payload {
    pub(super) copied: Bytes,
    /// Follows `copied`, and is a part of a request.
    pub(super) shared: Option<Bytes>,
}

impl From<Bytes> for Payload {
    fn from(copied: Bytes) -> Self {
        Self {
            copied,
            shared: None,
        }
    }
}

impl Payload {
    pub(super) fn parts(&self) -> impl Iterator<Item = &Bytes> {
        std::iter::once(&self.copied).chain(&self.shared)
    }
}

/// The logs that may have shared bytes.
#[derive(Debug, Default)]
pub(super) struct Sharing {
    logs: BTreeSet<LogId>,
    since: Duration,
}

impl Sharing {
    pub(super) fn add(&mut self, log: LogId) {
        if self.logs.is_empty() {
            self.since = clock::mono();
        }
        self.logs.insert(log);
    }

    /// Copies the bytes that still wait, once the first of them has been shared for [`MAX_SHARED`].
    pub(super) fn copy_overdue(&mut self, logs: &mut LogTable) {
        if self.logs.is_empty() || clock::mono() - self.since < MAX_SHARED {
            return;
        }
        for id in std::mem::take(&mut self.logs) {
            if let Some(log) = logs.get_mut(id) {
                log.uncommitted.unshare();
                log.files.tail.unshare();
            }
        }
    }
}
