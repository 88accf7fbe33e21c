//! The write-ahead journal, which lets one fsync commit small writes to many logs.
//!
//! A write goes to its segment, and a copy goes to the journal. Once the copy is fsynced, the write counts as durable. The segments are
//! fsynced later, and a start replays the journal before it opens any log. docs/internals/journal.md has the design.

mod blocks;
mod file;
mod format;
mod id;
mod replay;
mod writer;

use std::io::IoSlice;
use std::path::Path;

use highwater_core::SegmentId;
use tokio::sync::mpsc;

use super::flush::Job;
use crate::shell::Event;
use format::Frame;
pub(super) use id::{IdFile, JournalId};
pub(super) use replay::{Unreplayed, replay};
pub(super) use writer::Threads;
use writer::{Command, Writer};

/// The name of the journal's directory.
pub(super) const DIRECTORY: &str = "highwater.journal";

/// A log with more unsynced bytes gets an fsync of its own, which costs less than writing them twice.
pub(super) const MAX_LOG_BYTES: u64 = 128 << 10;

/// The most memory that the entries of one group commit take.
const MAX_FRAME_BYTES: u64 = 4 << 20;

/// The shard's end of the journal. It collects the entries of the next group commit.
#[derive(Debug)]
pub(super) struct Journal {
    writer: mpsc::UnboundedSender<Command>,
    frame: Frame,
    max_frame_bytes: usize,
    /// The most logs that one file may cover. Each keeps a descriptor open until the file is retired.
    pub(super) max_logs: usize,
}

impl Journal {
    /// Starts a journal of up to `bytes` on disk, which keeps up to `open_files` segments open. It creates no file before its first commit.
    pub(super) fn start(
        data: &Path,
        bytes: u64,
        open_files: usize,
        threads: Threads,
        shell: mpsc::UnboundedSender<Event>,
    ) -> Self {
        // One file takes new entries while the other is retired.
        let (file_bytes, max_logs) = (bytes / 2, open_files.div_ceil(2));
        Self {
            writer: Writer::start(data, file_bytes, max_logs, threads, shell),
            frame: Frame::default(),
            max_frame_bytes: file_bytes.min(MAX_FRAME_BYTES) as usize,
            max_logs,
        }
    }

    /// Adds a write to the next commit. Returns false if that commit is full.
    pub(super) fn add(
        &mut self,
        (id, directory): (JournalId, &Path),
        at: (SegmentId, u64),
        parts: &[IoSlice<'_>],
    ) -> bool {
        let name = directory.file_name().unwrap_or_default();
        let log = (id, name.as_encoded_bytes());
        self.frame.push(log, at, parts, self.max_frame_bytes)
    }

    /// Commits the entries that were added, which hold all writes of `jobs`. Unless there is no job, one `FlushDone` follows.
    pub(super) fn commit(&mut self, jobs: Vec<Job>) {
        let frame = std::mem::take(&mut self.frame);
        if !jobs.is_empty() {
            let _ = self.writer.send(Command::Commit(frame, jobs));
        }
    }

    /// Fsyncs all segments that the journal covers, and removes its files. One `FlushDone` follows.
    pub(super) fn close(self) {
        let _ = self.writer.send(Command::Close);
    }
}
