//! The life of a log. All transitions are in this file.
//!
//! | State | Appends | Event | Next state | The core is told |
//! | --- | --- | --- | --- | --- |
//! | Closed | Dropped | `Open`, `OpenAdded`, `Refill` | Opening | |
//! | Opening | Dropped | Recovery succeeds | Accepting | `Opened` |
//! | | | ENOSPC or EMFILE | Opening, which retries | `Unwritten`, once |
//! | | | Recovery fails | Closed | `Failed` |
//! | Accepting | Queued | ENOSPC or EMFILE | Suspended | `Unwritten`, once the tail is written. Until then `WritesBlocked`. |
//! | | | `Truncate` | Draining | |
//! | Suspended | Dropped | `Truncate`, which the core sends at once | Draining | |
//! | Draining | Dropped | The queue is written, or has found no space | Truncating | |
//! | Truncating | Dropped | As for Opening | | |
//! | Any but Opening | | Another I/O error | Closed | `Failed` |
//! | Any | | `Remove`, `Quarantine` | Closed | |
//! | Any | | `Refill` | Opening | |
//!
//! Accepting, Suspended and Draining are the [`Phase`]s of an open log, which can be read. A truncated log comes back as a new
//! [`OpenLog`](super::table::OpenLog), with a new journal id.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use highwater_core::mutant;
use highwater_core::recovery::Recovered;
use highwater_core::wire::Uuid;
use highwater_core::{Cut, Fault, Lack, LogEvent, LogId};

use super::blocked_tail::{self, TailAttempt};
use super::recover::OpenedFolder;
use super::table::{Phase, Ticket, Truncation};
use super::{Assignment, Outcome, Storage, lack};

impl Storage {
    pub(super) fn open(&mut self, id: LogId, directory: String, topic_id: Uuid) {
        let ticket = self.logs.set_opening(id);
        self.opener.open(id, ticket, directory, topic_id, None);
    }

    /// Opens a replica that is being added. A directory that was not created for this assignment is quarantined first.
    pub(crate) fn open_added(&mut self, id: LogId, directory: String, assignment: Assignment) {
        let ticket = self.logs.set_opening(id);
        self.opener
            .open(id, ticket, directory, assignment.topic_id, Some(assignment));
    }

    /// Quarantines a log's directory, and opens an empty log in its place.
    pub(super) fn replace_log(&mut self, id: LogId, name: String, topic_id: Uuid, diverged: bool) {
        let former = self.logs.get(id).map(|log| Arc::clone(&log.files));
        self.close(id);
        self.checkpoints.forget(&self.opener.path(&name));
        let (ticket, former) = (
            self.logs.set_opening(id),
            (former, self.checkpoints.clone()),
        );
        self.opener
            .refill((id, ticket), name, (topic_id, diverged), former);
    }

    /// Closes a log, and renames its directory to a stray one.
    pub(crate) fn quarantine(&mut self, id: LogId, name: String) {
        let former = self.logs.get(id).map(|log| Arc::clone(&log.files));
        self.close(id);
        self.logs.set_closed(id);
        self.checkpoints.forget(&self.opener.path(&name));
        self.opener
            .quarantine(id, name, (former, self.checkpoints.clone()));
    }

    /// Closes a log, and deletes its directory.
    pub(super) fn remove(&mut self, id: LogId, name: String, topic_id: Uuid) {
        self.close(id);
        self.logs.set_closed(id);
        mutant!(LateCheckpoint => return self.opener.remove(id, name, topic_id, self.checkpoints.clone()));
        self.checkpoints.forget(&self.opener.path(&name));
        self.opener
            .remove(id, name, topic_id, self.checkpoints.clone());
    }

    /// Handles the end of a recovery.
    pub(super) fn opened(
        &mut self,
        id: LogId,
        ticket: &Ticket,
        opened: Result<OpenedFolder, Fault>,
    ) -> Option<LogEvent> {
        self.opener.free_slot(id);
        match opened {
            _ if !ticket.is_current() => None,
            Ok(OpenedFolder {
                folder,
                mut recovered,
                ..
            }) => {
                // The copy has no spare capacity, and reuses the memory that the backlog frees in this thread's malloc arena.
                recovered.segments = recovered.segments.clone();
                self.logs.set_open(id, &folder);
                Some(LogEvent::Opened(Box::new(recovered)))
            }
            Err(fault) => {
                self.logs.set_closed(id);
                Some(LogEvent::Failed(fault))
            }
        }
    }

    /// Handles a recovery that waits for disk space or file descriptors.
    pub(super) fn not_opened(&mut self, id: LogId, error: &io::Error) -> Option<LogEvent> {
        // The shortage may last, and other logs may not need what this one lacks.
        self.opener.free_slot(id);
        let lack = lack(error)?;
        let is_new = self.logs.is_pending(id) && !self.directory.is_suspended(id);
        is_new.then(|| self.report_unwritten(id, lack, error))
    }

    /// Suspends or closes a log after a failed write or commit.
    pub(super) fn on_write_error(&mut self, id: LogId, error: io::Error) -> Option<LogEvent> {
        if let Some(lack) = lack(&error) {
            return self.suspend(id, lack, error);
        }
        tracing::error!(event = "log_operation_failed", %error, log = id.0, "file operation failed; replica is offline; see docs/troubleshooting.md#failed-replicas");
        self.close(id);
        Some(LogEvent::Failed(Fault::Io))
    }

    /// Drops a log's appends until it is truncated, because they would follow a gap. Returns no event while the log has a tail.
    pub(super) fn suspend(&mut self, id: LogId, lack: Lack, error: io::Error) -> Option<LogEvent> {
        let log = self.logs.get_mut(id);
        let log = log.filter(|log| !matches!(log.phase, Phase::Draining(_)));
        mutant!(GoOnAfterLack => log = None);
        if let Some(log) = log {
            log.queue.clear();
            let before = std::mem::replace(&mut log.phase, Phase::Suspended);
            if !log.files.tail.is_empty() {
                if matches!(before, Phase::Accepting) {
                    let retry = blocked_tail::write(log, (lack, error), self.completions.clone());
                    self.opener.works.spawn(retry);
                }
                return None;
            }
        }
        Some(self.report_unwritten(id, lack, &error))
    }

    /// Handles an attempt to write the tail of a suspended log.
    pub(super) fn on_tail_attempt(&mut self, attempt: &TailAttempt) -> Option<Outcome> {
        let (id, lack) = (attempt.log, attempt.lack);
        attempt.is_current().then(|| {
            let unwritten = self.report_unwritten(id, lack, &attempt.error);
            match attempt.is_blocked {
                true => Outcome::WritesBlocked(id, lack),
                false => Outcome::Log(id, unwritten),
            }
        })
    }

    fn report_unwritten(&mut self, id: LogId, lack: Lack, error: &io::Error) -> LogEvent {
        self.directory.suspend(id, error);
        LogEvent::Unwritten(lack)
    }

    /// Truncates a log to a batch boundary, or fully. The log is later reported as opened, or as failed.
    pub(crate) fn truncate(&mut self, id: LogId, to: Cut) {
        let (checkpoint, quarantine) = (None, None);
        self.drain(
            id,
            Truncation {
                to,
                checkpoint,
                quarantine,
            },
        );
    }

    /// Empties a log, and starts it with `checkpoint`, which must describe an empty log. Otherwise as [`Self::truncate`].
    pub(crate) fn restart(&mut self, id: LogId, checkpoint: Bytes, quarantine: Option<Uuid>) {
        let empty =
            Recovered::from_checkpoint(checkpoint.clone()).expect("the core has checked it");
        let (to, checkpoint) = (Cut::Anew(empty.start), Some(checkpoint));
        self.drain(
            id,
            Truncation {
                to,
                checkpoint,
                quarantine,
            },
        );
    }

    /// Lets a log write its queue before a truncation, because some of those appends may lie below the truncation point.
    fn drain(&mut self, id: LogId, truncation: Truncation) {
        // The core knows if the log has failed or was removed.
        if let Some(log) = self.logs.get_mut(id) {
            log.phase = Phase::Draining(Box::new(truncation));
            // For the core the log is already closed, so background work on it must end without a result.
            (log.in_service, log.latest_trim) = (Arc::default(), None);
            self.checkpoints.forget(&log.files.directory);
            self.truncate_if_drained(id);
        }
    }

    /// Returns the event of a write, unless the log is draining. The core then waits only for the truncation, which may begin now.
    pub(super) fn after_write(&mut self, id: LogId, event: LogEvent) -> Option<LogEvent> {
        let log = self.logs.get_mut(id);
        let Some(log) = log.filter(|log| matches!(log.phase, Phase::Draining(_))) else {
            return Some(event);
        };
        if matches!(event, LogEvent::Unwritten(_)) {
            log.queue.clear();
        }
        self.truncate_if_drained(id);
        None
    }

    fn truncate_if_drained(&mut self, id: LogId) {
        if self
            .logs
            .get(id)
            .is_some_and(|log| !log.has_unwritten_appends())
            && let Some(log) = self.logs.set_closed(id)
            && let Phase::Draining(truncation) = log.phase
        {
            for (segment, file) in log.uncommitted.files.iter() {
                log.files.unsynced.add(*segment, file);
            }
            self.files.close(id);
            self.checkpoints.forget(&log.files.directory);
            let ticket = self.logs.set_truncating(id);
            self.opener.truncate(ticket, log.files, *truncation);
        }
    }

    /// Closes a log that has failed. Returns false if it is not in use: the failure is then that of an earlier log with this id.
    pub(super) fn close(&mut self, id: LogId) -> bool {
        if !self.logs.is_in_use(id) {
            return false;
        }
        if let Some(log) = self.logs.set_closed(id) {
            log.files.release(
                &self.opener.works,
                &self.writer.descriptors,
                &self.completions,
            );
            self.abandon_write(id, log);
        }
        self.files.close(id);
        true
    }
}
