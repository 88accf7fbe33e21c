//! Queues checkpoints, and reports when one with a new log start offset is on stable storage.

use std::sync::{Arc, Weak};

use bytes::Bytes;
use highwater_core::{LogId, Offset, SegmentId};
use tokio::sync::oneshot;

use super::Storage;
use super::checkpoint::Waiting;
use super::exhaustion::RETRY_BACKOFF;
use crate::io::{buggify_delay, clock, task};
use crate::storage::Completion;

/// The arguments of `Event::TrimEnded`.
#[derive(Debug)]
pub(crate) struct TrimEnded {
    pub(crate) log: LogId,
    pub(crate) stored: Option<Offset>,
    validity: Weak<()>,
}

impl TrimEnded {
    /// Returns false if the log has been closed since, or if this is a failure and the log has a later trim.
    pub(crate) fn is_current(&self) -> bool {
        self.validity.strong_count() > 0
    }
}

impl Storage {
    /// Replaces the log's checkpoint, and then deletes the segments in `gone`. The shard gets a failure after a backoff, and a success
    /// if `start` is given, which is the checkpoint's log start offset.
    pub(crate) fn trim(
        &mut self,
        id: LogId,
        checkpoint: Bytes,
        gone: Vec<SegmentId>,
        start: Option<Offset>,
    ) {
        let (waiter, written) = oneshot::channel();
        self.queue_trim(id, checkpoint, gone, Some(waiter));
        let Some(log) = self.logs.get_mut(id) else {
            return;
        };
        let latest = Arc::downgrade(log.latest_trim.insert(Arc::default()));
        let (completions, in_service) = (self.completions.clone(), Arc::downgrade(&log.in_service));
        task::spawn(async move {
            let (stored, validity) = match written.await {
                Ok(()) if start.is_none() => return,
                Ok(()) => {
                    buggify_delay("late-trim-completion").await;
                    (start, in_service)
                }
                Err(_) => {
                    clock::sleep(RETRY_BACKOFF).await;
                    (None, latest)
                }
            };
            _ = completions.send(Completion::TrimEnded(TrimEnded {
                log: id,
                stored,
                validity,
            }));
        });
    }

    pub(super) fn queue_trim(
        &self,
        id: LogId,
        checkpoint: Bytes,
        gone: Vec<SegmentId>,
        waiter: Option<oneshot::Sender<()>>,
    ) {
        self.files.forget(id, &gone);
        if let Some(log) = self.logs.get(id).filter(|_| !gone.is_empty()) {
            log.files.release(
                &self.opener.works,
                &self.writer.descriptors,
                &self.completions,
            );
        }
        self.checkpoint(id, checkpoint, gone, waiter);
    }

    pub(super) fn checkpoint(
        &self,
        id: LogId,
        bytes: Bytes,
        gone: Vec<SegmentId>,
        waiter: Option<oneshot::Sender<()>>,
    ) {
        if let Some(log) = self.logs.get(id) {
            let waiting = Waiting {
                bytes,
                gone,
                in_use: log.files.hold(),
                waiters: Vec::from_iter(waiter),
            };
            self.checkpoints.write(&log.files.directory, waiting);
        }
    }
}
