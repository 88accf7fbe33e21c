//! Writes the tail of a suspended log before the core is told to truncate the log.
//!
//! A truncation closes the log, and cannot end before the tail is written. On a full copy-on-write file system that needs space in spite of
//! the allocation. A closed log could then be neither read nor trimmed, although its old segments may be what fills the disk.

use std::io;
use std::sync::{Arc, Weak};

use highwater_core::{Lack, LogId};

use super::Completion;
use super::exhaustion::{RETRY_BACKOFF, lack};
use super::table::OpenLog;
use crate::io::clock;
use crate::runtime::Sender;

/// The result of one attempt.
#[derive(Debug)]
pub(crate) struct TailAttempt {
    pub(super) log: LogId,
    /// Why the log is suspended.
    pub(super) lack: Lack,
    pub(super) error: Arc<io::Error>,
    /// The tail has found no space, and another attempt follows.
    pub(super) is_blocked: bool,
    in_service: Weak<()>,
}

impl TailAttempt {
    /// Returns false if the log has been truncated or closed since.
    pub(super) fn is_current(&self) -> bool {
        self.in_service.strong_count() > 0
    }
}

/// Retries until the tail is written, and reports each attempt. After any other error the truncation fails the log.
pub(super) fn write(
    log: &OpenLog,
    (cause, error): (Lack, io::Error),
    completions: Sender<Completion>,
) -> impl Future<Output = ()> + use<> {
    let (files, in_service) = (Arc::clone(&log.files), Arc::downgrade(&log.in_service));
    let error = Arc::new(error);
    async move {
        while in_service.strong_count() > 0 {
            let written = files.write_tail().await;
            let is_blocked = written.is_err_and(|error| lack(&error).is_some());
            let _ = completions.send(Completion::TailAttempt(TailAttempt {
                log: files.log,
                lack: cause,
                error: Arc::clone(&error),
                is_blocked,
                in_service: Weak::clone(&in_service),
            }));
            if !is_blocked {
                return;
            }
            clock::sleep(RETRY_BACKOFF).await;
        }
    }
}
