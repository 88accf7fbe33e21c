//! The write-ahead journal, which lets one write and one fsync commit small appends to many logs.
//!
//! An append counts as durable once the journal has it. Its segment is written and fsynced later, and a start replays the journal before it
//! opens any log. docs/internals/journal.md has the design.

mod blocks;
mod file;
mod format;
mod id;
mod index;
mod inspect;
mod overlap;
mod presence;
mod replay;
mod retire;
mod signals;
mod sizing;
mod stale;
mod writer;

use std::path::Path;

use bytes::Bytes;
use highwater_core::SegmentId;
use smallvec::SmallVec;
use tokio::sync::mpsc;

use super::Completion;
use super::commit::{Job, Progress};
use super::log_files::LogFiles;
use super::reservation::{Counter, Reservation};
use crate::runtime::{Pool, Sender};
pub(super) use id::{IdFile, JournalId};
pub use inspect::Journaled;
pub(super) use replay::{Unreplayed, replay};
use sizing::Sizing;
use writer::{Command, Writer};

/// The name of the journal's directory.
pub(super) const DIRECTORY: &str = "highwater.journal";

/// A batch of this size gets an fsync of its segment while the disk is behind. A log with more uncommitted bytes than `MAX_LOG_BYTES`
/// always does. docs/internals/benchmarks.md has the measurement.
pub(super) const LARGE_BATCH_BYTES: u32 = 64 << 10;
pub(super) const MAX_LOG_BYTES: u64 = 128 << 10;

/// The most memory that the entries of one commit take.
const MAX_FRAME_BYTES: u64 = 4 << 20;

/// Where the journal's work runs. Both threads block in their system calls.
#[derive(Clone, Debug)]
pub(super) struct Threads {
    commits: Pool,
    /// Creates, grows and retires the files.
    maintenance: Pool,
}

impl Threads {
    pub(super) fn start() -> Self {
        Self {
            commits: Pool::for_disk("journal", 1),
            maintenance: Pool::for_disk("journal-files", 1),
        }
    }
}

/// Consecutive bytes of a segment that wait for a commit.
#[derive(Debug)]
pub(super) struct PendingEntry {
    segment: SegmentId,
    position: u64,
    parts: SmallVec<[Bytes; 1]>,
    /// Its share of the next frame.
    frame_space: Option<Reservation>,
}

impl PendingEntry {
    /// Leaves the next frame to other entries, because this one's commit begins.
    pub(super) fn dispatched(self) -> Self {
        Self {
            frame_space: None,
            ..self
        }
    }
}

/// The commit pipeline's end of the journal.
#[derive(Debug)]
pub(super) struct Journal {
    writer: mpsc::UnboundedSender<Command>,
    /// The bytes of all pending entries, which therefore fit into one frame.
    pending: Counter,
    max_pending: u64,
}

impl Journal {
    /// Starts a journal of up to `bytes` on disk. It creates no file before it is needed.
    pub(super) fn start(
        data: &Path,
        bytes: u64,
        threads: Threads,
        completions: Sender<Completion>,
    ) -> Self {
        let sizing = Sizing::new(bytes);
        let max_frame_bytes = sizing.max.min(MAX_FRAME_BYTES);
        Self {
            writer: Writer::start(data, sizing, threads, completions),
            pending: Counter::default(),
            max_pending: max_frame_bytes.saturating_sub(format::FRAME_HEADER_LEN as u64),
        }
    }

    /// Begins a log's entry for the next commit. Returns `None` if that commit is full.
    pub(super) fn entry(
        &self,
        log: &LogFiles,
        (segment, position): (SegmentId, u64),
        bytes: Bytes,
    ) -> Option<PendingEntry> {
        let header = format::entry_header_len(directory_name(log))?;
        let entry = PendingEntry {
            segment,
            position,
            parts: SmallVec::new(),
            frame_space: Some(self.pending.reserve(header as u64)),
        };
        self.extend(entry, bytes)
    }

    /// Adds the log's next bytes to its entry. Returns `None` if the next commit is full.
    pub(super) fn extend(&self, mut entry: PendingEntry, bytes: Bytes) -> Option<PendingEntry> {
        entry.frame_space.as_mut()?.grow(bytes.len() as u64);
        entry.parts.push(bytes);
        (self.pending.get() <= self.max_pending).then_some(entry)
    }

    /// Creates a file in the background, if there is none.
    pub(super) fn prepare(&self) {
        let _ = self.writer.send(Command::Prepare);
    }

    /// Commits the entries of `jobs`, of which there is at least one. One `FlushDone` has the results. That or another
    /// one tells when the next commit may begin, which can be earlier or later.
    pub(super) fn commit(&self, jobs: Vec<Job>, progress: Progress, may_pause: bool) {
        let _ = self.writer.send(Command::Commit {
            jobs,
            progress,
            may_pause,
        });
    }

    /// Fsyncs all segments that the journal covers, and removes its files. One `FlushDone` follows.
    pub(super) fn close(&self) {
        let _ = self.writer.send(Command::Close);
    }
}

fn directory_name(log: &LogFiles) -> &[u8] {
    log.directory
        .file_name()
        .unwrap_or_default()
        .as_encoded_bytes()
}
