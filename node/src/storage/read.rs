//! Reads of open logs: for the core, and for the connections that send records.

use std::io::{self, ErrorKind};
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use highwater_batches::{any_compressed, uncompressed};
use highwater_core::log::{ReadPlan, Scrub};
use highwater_core::mutant;
use highwater_core::records::{HEADER_LEN, Header, Range, Walk};
use highwater_core::share::{Scan, Scanned};
use highwater_core::{Fault, LogEvent, LogId, Node, ReadId, SegmentId};

use super::exhaustion::RETRY_BACKOFF;
use super::ranges::{Lookup, Unreadable, intact_part, walk};
use super::{Completion, InUse, LazyFile, OpenSegment, SegmentSource, Storage, lack};
use crate::io::{buggify_delay, clock, task};
use crate::runtime::Sender;

/// The bytes that are read at a time among batches that are smaller than `SMALL_BATCH`. Of a larger batch only the header is read.
const READ_BYTES: u64 = 64 * 1024;
const SMALL_BATCH: u32 = 4096;

impl Storage {
    /// Returns the handle of a segment that was written to, or `None` if the log is not open.
    pub(crate) fn file(&self, id: LogId, segment: SegmentId) -> Option<Arc<LazyFile>> {
        Some(self.files.get((id, segment), self.logs.get(id)?))
    }

    /// Returns true if responses are being sent from a segment's file, so that another one needs no further descriptor.
    pub(crate) fn is_pinned(&self, id: LogId, segment: SegmentId) -> bool {
        self.files.is_pinned((id, segment))
    }

    /// Keeps a log from being truncated while the result lives. Returns `None` if the log is not open.
    pub(crate) fn hold(&self, id: LogId) -> Option<InUse> {
        self.logs.get(id).map(|log| log.files.hold())
    }

    /// Returns `None` if the log is not open.
    pub(crate) fn sealed_segments(&self, id: LogId) -> Option<SegmentSource> {
        self.logs.get(id).map(SegmentSource::of)
    }

    /// Returns where a reader on another thread reports what it could not read.
    pub(crate) fn completions(&self) -> Sender<Completion> {
        self.completions.clone()
    }

    /// Returns the check that a read must pass, unless its batches were just appended to a log without known corruption.
    fn check_for(&self, plan: &ReadPlan, node: &Node) -> Option<Scrub> {
        let partition = node.partition(plan.log)?;
        let recent = &self.logs.get(plan.log)?.recent;
        let is_needed = !recent.cover(clock::mono(), plan.from) || partition.is_corrupt();
        mutant!(RecoveredBatchesUnverified => is_needed = false);
        partition.log().filter(|_| is_needed)?.scrub_for(plan)
    }

    /// Returns what a read needs beside its plan.
    pub(crate) fn lookup_for(&self, plan: &ReadPlan, node: &Node) -> Lookup {
        Lookup {
            check: self.check_for(plan, node),
            index: self.index_file(plan.log, plan.segment, node),
            ..Lookup::default()
        }
    }

    /// Returns what a fetch needs beside its plan, or `None` if that is nothing.
    pub(crate) fn lookup_for_fetch(&self, plan: &ReadPlan, node: &Node) -> Option<Lookup> {
        Some(self.lookup_for(plan, node)).filter(|it| it.check.is_some() || it.index.is_some())
    }

    /// Starts a read of the core.
    pub(crate) fn read(&self, read: ReadId, plan: ReadPlan, lookup: Lookup) {
        let (id, completions, in_use) = (plan.log, self.completions(), self.hold(plan.log));
        let bytes = self.read_batches(plan.clone(), lookup, true);
        task::spawn(async move {
            let completion = match bytes.await {
                Ok(bytes) => Completion::Read(read, bytes),
                // The segment was replaced before it could be opened.
                Err(error) if error.kind() == ErrorKind::NotFound => {
                    Completion::Read(read, Bytes::new())
                }
                Err(error) if lack(&error).is_some() => {
                    drop(in_use);
                    clock::sleep(RETRY_BACKOFF).await;
                    let _ = completions.send(Completion::ReadAgain(read, plan));
                    return;
                }
                Err(error) => {
                    tracing::error!(event = "log_read_failed", %error, log = id.0, "failed to read a log; see docs/troubleshooting.md#failed-replicas");
                    let _ = completions.send(Completion::Log(id, LogEvent::Failed(Fault::Io)));
                    // The read keeps its slot in the core until it completes.
                    Completion::Read(read, Bytes::new())
                }
            };
            let _ = completions.send(completion);
            drop(in_use);
        });
    }

    /// Starts a read for a share group. After a failure the result is empty, and the core tries again.
    pub(crate) fn scan(&self, read: ReadId, Scan { plan, has_records }: Scan, lookup: Lookup) {
        let (completions, in_use) = (self.completions(), self.hold(plan.log));
        let (indexes, unreadable) = (self.unlisted(&plan), Unreadable::at(&plan));
        let bytes = self.read_batches(plan, lookup, has_records);
        task::spawn(async move {
            let bytes = bytes.await;
            if bytes
                .as_ref()
                .map_or_else(|error| lack(error).is_none(), Bytes::is_empty)
            {
                // The core checks whether the segment is corrupt, or has only been replaced.
                let _ = completions.send(unreadable.event());
            }
            let aborted = match indexes {
                Some(indexes) => indexes.read().await,
                None => Ok(Vec::new()),
            };
            let scanned = bytes.and_then(|bytes| aborted.map(|aborted| Scanned { bytes, aborted }));
            buggify_delay("late-share-read").await;
            let _ = completions.send(Completion::Scanned(read, scanned.unwrap_or_default()));
            drop(in_use);
        });
    }

    /// Reads the whole batches that a plan allows and decompresses them, or reads only their headers.
    fn read_batches(
        &self,
        mut plan: ReadPlan,
        mut lookup: Lookup,
        has_records: bool,
    ) -> impl Future<Output = io::Result<Bytes>> + use<> {
        let file = self.file(plan.log, plan.segment);
        let decompression = Arc::clone(&self.decompression);
        let limit = self.options.max_decompressed_bytes;
        async move {
            let (file, max_bytes) = (file.ok_or(ErrorKind::NotFound)?, plan.max_bytes);
            let file = file.open().await?;
            lookup.seek(&mut plan, file).await?;
            let range = walk(&mut Walk::new(plan, max_bytes), file).await?;
            let range = intact_part(range, lookup.check, file).await?;
            if !has_records {
                return read_headers(file, range).await;
            }
            let bytes = file.read_at(range.start, range.len() as usize).await?;
            if lookup.is_verbatim || !any_compressed(&bytes) {
                return Ok(bytes);
            }
            let _permit = decompression.acquire().await;
            Ok(task::compute(move || uncompressed(bytes, limit)).await)
        }
    }
}

async fn read_headers(file: &OpenSegment, range: Range) -> io::Result<Bytes> {
    let (mut headers, mut position, mut len) = (BytesMut::new(), range.start, HEADER_LEN as u64);
    while position < range.end {
        let bytes = file
            .read_at(position, len.min(range.end - position) as usize)
            .await?;
        let mut at = 0;
        while let Some(header) = bytes.get(at..).and_then(Header::parse) {
            headers.extend_from_slice(&bytes[at..at + HEADER_LEN]);
            at += header.len as usize;
            len = if header.len < SMALL_BATCH {
                READ_BYTES
            } else {
                HEADER_LEN as u64
            };
        }
        if at == 0 {
            break;
        }
        position += at as u64;
    }
    Ok(headers.freeze())
}
