//! Decides which appends stay in memory, in a log's [tail](super::tail), and when an I/O thread writes them to their segment.

use std::ops::Range;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use highwater_core::SegmentId;
use highwater_core::probe;
use tokio::sync::mpsc;

use super::commit::FlushDone;
use super::free_space::FreeSpace;
use super::journal::LARGE_BATCH_BYTES;
use super::log_files::LogFiles;
use super::reservation::{Counter, Reservation};
use super::{Completion, lack};
use crate::io::disk::File;
use crate::io::{buggify_delay, clock};
use crate::runtime::{Pool, Sender};

/// A tail is written once it has this many bytes.
const WRITE_BYTES: u64 = 64 << 10;

/// A tail is written at the latest this long after its first byte.
pub(super) const MAX_AGE: Duration = Duration::from_secs(1);

/// Tails that become due within this time share one wake-up.
const AGE_TOLERANCE: Duration = Duration::from_millis(10);

/// Above this much memory in all tails, each is written with its next append.
const HIGH_MEMORY: u64 = 8 << 20;

/// Above this much, appends are written to their segments before they are acknowledged.
pub(super) const MAX_MEMORY: u64 = 12 << 20;

/// The bounds of the space that is allocated beyond a segment's end.
const MIN_AHEAD: u64 = 8 << 10;
const MAX_AHEAD: u64 = 256 << 10;

/// A segment is busy if it needs another allocation within this time. It then has larger bounds, because each step may become an extent.
const BUSY_SECONDS: u64 = 60;
const MIN_BUSY_AHEAD: u64 = 64 << 10;
const MAX_BUSY_AHEAD: u64 = 4 << 20;

/// After a large batch, the upper bound is this many of a busy segment's shares of the free space, up to `MAX_BUSY_AHEAD`.
const SHARES_IF_LARGE: u64 = 16;

/// The writes of a log's tail that are scheduled and have not begun.
#[derive(Debug, Default)]
pub(super) struct Scheduled {
    at_once: AtomicBool,
    by_age: AtomicBool,
    /// The second of the monotonic clock before which another allocation makes the log busy.
    busy_until: AtomicU64,
}

/// Disk blocks to allocate for a log's next appends.
#[derive(Debug)]
pub(super) struct Allocation {
    range: Range<u64>,
    _space: Reservation,
}

impl Allocation {
    /// Returns the allocation that a segment needs after an append of `bytes` that ends at `end`, if any. It grows with the segment, so that
    /// a small log wastes little space and a large one needs few system calls.
    pub(super) fn plan(
        files: &LogFiles,
        (segment, end): (SegmentId, u64),
        bytes: u64,
        free_space: &mut FreeSpace,
    ) -> Option<Self> {
        let ahead = if bytes >= LARGE_BATCH_BYTES.into() {
            let most = SHARES_IF_LARGE * free_space.share_per_log();
            (end / 2).min(most).clamp(MAX_AHEAD, MAX_BUSY_AHEAD)
        } else {
            (end / 2).max(4 * bytes).clamp(MIN_AHEAD, MAX_AHEAD)
        };
        let mut range = files.tail.allocated_to(segment).max(end)..end + ahead;
        if range.start >= end + ahead / 2 || !files.tail.can_allocate() {
            return None;
        }
        let (now, busy_until) = (clock::mono().as_secs(), &files.scheduled.busy_until);
        if now < busy_until.swap(now + BUSY_SECONDS, Ordering::Relaxed) {
            let large = (3 * end).clamp(MIN_BUSY_AHEAD, MAX_BUSY_AHEAD);
            range.end = end + large.min(free_space.share_per_log()).max(ahead);
        }
        let _space = free_space.take_optional(range.end - range.start)?;
        Some(Self { range, _space })
    }

    pub(super) async fn perform(self, files: &LogFiles, segment: SegmentId, file: &File) {
        files.tail.allocate(segment, file, self.range).await;
    }
}

#[derive(Debug)]
struct Request {
    files: Arc<LogFiles>,
    allocation: Option<(Allocation, SegmentId, File)>,
}

#[derive(Debug)]
pub(super) struct WriteBehind {
    memory: Counter,
    /// The tails that the next call of [`Self::dispatch`] writes.
    requests: Vec<Request>,
    /// Takes tails with the time at which each is due, in that order. Its task starts with the first one.
    aging: Option<mpsc::UnboundedSender<(Duration, Weak<LogFiles>)>>,
    threads: Pool,
    completions: Sender<Completion>,
}

impl WriteBehind {
    pub(super) fn new(threads: Pool, completions: Sender<Completion>) -> Self {
        Self {
            memory: Counter::default(),
            requests: Vec::new(),
            aging: None,
            threads,
            completions,
        }
    }

    /// Returns true if a log's tail can take the bytes of a segment up to `end`.
    pub(super) fn accepts(&self, files: &LogFiles, segment: SegmentId, end: u64) -> bool {
        self.memory.get() < MAX_MEMORY && end <= files.tail.allocated_to(segment)
    }

    /// Adds bytes that [`Self::accepts`] to a log's tail, and schedules its write.
    pub(super) fn push(
        &mut self,
        files: &Arc<LogFiles>,
        (segment, file): (SegmentId, &File),
        position: u64,
        bytes: Bytes,
        free_space: &mut FreeSpace,
    ) {
        let len = bytes.len() as u64;
        let buffered = files
            .tail
            .push((segment, file), position, bytes, &self.memory);
        if !files.scheduled.by_age.swap(true, Ordering::SeqCst) {
            let _ = self
                .aging()
                .send((clock::mono() + MAX_AGE, Arc::downgrade(files)));
        }
        if files.scheduled.at_once.load(Ordering::SeqCst) {
            return;
        }
        let allocation = Allocation::plan(files, (segment, position + len), len, free_space);
        if allocation.is_some() || buffered >= WRITE_BYTES || self.memory.get() >= HIGH_MEMORY {
            files.scheduled.at_once.store(true, Ordering::SeqCst);
            self.requests.push(Request {
                files: Arc::clone(files),
                allocation: allocation.map(|it| (it, segment, file.clone())),
            });
        }
    }

    /// Starts the writes that [`Self::push`] has requested. They share a task, because each task may cost a wake-up.
    pub(super) fn dispatch(&mut self) {
        if self.requests.is_empty() {
            return;
        }
        let (requests, completions) =
            (std::mem::take(&mut self.requests), self.completions.clone());
        self.threads.spawn(async move {
            buggify_delay("late-tail-write").await;
            for Request { files, allocation } in requests {
                if let Some((allocation, segment, file)) = allocation {
                    allocation.perform(&files, segment, &file).await;
                }
                files.scheduled.at_once.store(false, Ordering::SeqCst);
                write(files, &completions).await;
            }
        });
    }

    fn aging(&mut self) -> &mpsc::UnboundedSender<(Duration, Weak<LogFiles>)> {
        self.aging.get_or_insert_with(|| {
            let (sender, tails) = mpsc::unbounded_channel();
            self.threads
                .spawn(write_when_due(tails, self.completions.clone()));
            sender
        })
    }
}

async fn write_when_due(
    mut tails: mpsc::UnboundedReceiver<(Duration, Weak<LogFiles>)>,
    completions: Sender<Completion>,
) {
    while let Some((due, files)) = tails.recv().await {
        if clock::mono() + AGE_TOLERANCE < due {
            clock::sleep_until(due).await;
        }
        if let Some(files) = files.upgrade() {
            files.scheduled.by_age.store(false, Ordering::SeqCst);
            write(files, &completions).await;
        }
    }
}

async fn write(files: Arc<LogFiles>, completions: &Sender<Completion>) {
    // If the disk is full, the log's next write suspends it, and the journal keeps its file until the tail is written.
    if let Err(error) = files.write_tail().await
        && lack(&error).is_none()
    {
        probe!(TailWriteFailed);
        let _ = completions.send(Completion::FlushDone(FlushDone::failed(files, error)));
    }
}
