//! What the engine's background work reports, and what the core is told of it.

use std::io;

use bytes::Bytes;
use highwater_core::log::ReadPlan;
use highwater_core::share::Scanned;
use highwater_core::{
    CorruptRange, Fault, Gen, Lack, LogEvent, LogId, Offset, ReadId, SegmentId, Sign,
};

use super::Storage;
use super::blocked_tail::TailAttempt;
use super::commit::FlushDone;
use super::recover::OpenedFolder;
use super::table::Ticket;
use super::trim::TrimEnded;

/// The end of some background work. It must be passed to [`Storage::complete`], in the order in which it was sent.
#[derive(Debug)]
pub(crate) enum Completion {
    Log(LogId, LogEvent),
    /// A log's directory was recovered, or refused.
    Opened(LogId, Ticket, Result<OpenedFolder, Fault>),
    /// A log cannot be opened for lack of disk space or file descriptors. The attempt is repeated.
    NotOpened(LogId, io::Error),
    /// The offloaded writes to these logs have ended.
    WritesDone(Vec<LogId>),
    FlushDone(FlushDone),
    /// A checkpoint with a new log start offset was written, or has failed.
    TrimEnded(TrimEnded),
    TailAttempt(TailAttempt),
    /// The scrubber has found where intact batches follow corrupt ones.
    CorruptRange(LogId, CorruptRange),
    /// With its segment, if the index file is durable.
    OffsetIndexWritten(LogId, Gen, Option<SegmentId>),
    /// The quarantined directories have changed.
    Found(Sign),
    /// The writes that were left to the operating system must be fsynced now.
    FlushDue,
    /// Disk space and file descriptors are available again.
    Writable,
    Read(ReadId, Bytes),
    Scanned(ReadId, Scanned),
    /// A read found no file descriptor, and has waited.
    ReadAgain(ReadId, ReadPlan),
}

/// What the core must be told.
#[derive(Debug)]
pub(crate) enum Outcome {
    Log(LogId, LogEvent),
    Read(ReadId, Bytes),
    Scanned(ReadId, Scanned),
    /// The read must be started again.
    ReadAgain(ReadId, ReadPlan),
    /// The log start offset that is now on disk, or `None` if the trim has failed.
    TrimEnded(LogId, Option<Offset>),
    WritesBlocked(LogId, Lack),
    CorruptRange(LogId, CorruptRange),
    OffsetIndexWritten(LogId, Gen, Option<SegmentId>),
    Found(Sign),
}

impl Storage {
    /// Applies a completion. It has no outcome if its log was truncated or removed meanwhile.
    pub(crate) fn complete(&mut self, completion: Completion) -> Vec<Outcome> {
        let of_log = |id, event: Option<_>| Vec::from_iter(event.map(|it| Outcome::Log(id, it)));
        match completion {
            Completion::Log(id, event) => {
                let is_current = match event {
                    LogEvent::Failed(_) => self.close(id),
                    LogEvent::FsyncProgress => self.directory.commits.are_all_progressing(),
                    _ => true,
                };
                of_log(id, is_current.then_some(event))
            }
            Completion::Opened(id, ticket, opened) => {
                if opened.is_ok() {
                    // Other logs may have waited for this one's turn to end.
                    self.opener.progress.on_step(id);
                }
                of_log(id, self.opened(id, &ticket, opened))
            }
            Completion::NotOpened(id, error) => of_log(id, self.not_opened(id, &error)),
            Completion::WritesDone(ids) => ids
                .into_iter()
                .filter_map(|id| Some(Outcome::Log(id, self.write_done(id)?)))
                .collect(),
            Completion::FlushDone(done) => {
                let events = self.flush_done(done).into_iter();
                events.map(|(id, event)| Outcome::Log(id, event)).collect()
            }
            Completion::TrimEnded(trim) if trim.is_current() => {
                vec![Outcome::TrimEnded(trim.log, trim.stored)]
            }
            Completion::TrimEnded(_) => Vec::new(),
            Completion::TailAttempt(attempt) => Vec::from_iter(self.on_tail_attempt(&attempt)),
            Completion::CorruptRange(id, range) => vec![Outcome::CorruptRange(id, range)],
            Completion::OffsetIndexWritten(id, generation, segment) => {
                vec![Outcome::OffsetIndexWritten(id, generation, segment)]
            }
            Completion::Found(finding) => vec![Outcome::Found(finding)],
            Completion::FlushDue => {
                self.directory.commits.schedule_deferred(&mut self.logs);
                Vec::new()
            }
            Completion::Writable => {
                let resumed = self.directory.resume().into_iter();
                resumed
                    .map(|id| Outcome::Log(id, LogEvent::Writable))
                    .collect()
            }
            Completion::Read(read, bytes) => vec![Outcome::Read(read, bytes)],
            Completion::Scanned(read, scanned) => vec![Outcome::Scanned(read, scanned)],
            Completion::ReadAgain(read, plan) => vec![Outcome::ReadAgain(read, plan)],
        }
    }

    /// Handles the end of a commit, and returns the events for the core.
    pub(super) fn flush_done(&mut self, done: FlushDone) -> Vec<(LogId, LogEvent)> {
        let results = self.directory.commits.finish(done, &mut self.logs);
        let event = |(id, result)| match result {
            Ok((upto, generation)) => Some((id, LogEvent::Flushed { upto, generation })),
            // The log was removed, or has failed already, and the core knows that.
            Err(_) if !self.logs.is_in_use(id) => None,
            // If an fsync itself has failed, the state on disk is unknown, and the error never counts as exhaustion.
            Err(error) => Some((id, self.on_write_error(id, error)?)),
        };
        results.into_iter().filter_map(event).collect()
    }
}
