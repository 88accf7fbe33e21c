//! The batches in the part of the log from which records are being admitted and acquired.
//!
//! The log's index is sparse, but a fetch may lock only records that fit into its response.

use alloc::vec::Vec;
use core::ops::Range;

use bytes::Bytes;

use super::Clocks;
use crate::ids::{Offset, ReadId};
use crate::records::build::with_header;
use crate::records::read::frames;
use crate::records::{HEADER_LEN, Header};
use crate::replica::Partition;
use crate::turn::{BatchInfo, Chunk, Owner};
use crate::wire::generated::share_fetch_response::AcquiredRecords;

/// A window is dropped this long after its last use. It can hold a chunk from the object store, and compaction or corruption can make
/// it wrong.
const IDLE_MS: i64 = 2_000;

/// Batches of fewer bytes are sent whole, however few of their records are acquired.
const MIN_EXCERPT_BYTES: u32 = 1_024;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Window {
    /// The first offset that was read. A window from the object store can begin with a gap.
    from: Offset,
    batches: Vec<BatchInfo>,
    /// The whole batches, if they are from the object store or were read with their records.
    bytes: Bytes,
    /// The read whose slot a window from the object store holds.
    pub(super) remote: Option<ReadId>,
    pub(super) has_records: bool,
    pub(super) is_read_committed: bool,
    /// It needs its records for admission, because a batch lacks some of its offsets.
    pub(super) has_sparse_batch: bool,
    /// Where admission has stopped within a batch: the next offset, and its position in the batch's body.
    pub(super) cursor: Option<(Offset, usize)>,
    pub(super) expires_at: i64,
}

/// What a fetch gets for its acquired records.
pub(super) struct Taken {
    pub(super) len: u32,
    /// `None` if the batches are to be sent from their segment.
    pub(super) batches: Option<Bytes>,
    /// Most of the records in the batches were not acquired.
    pub(super) is_sparse: bool,
}

impl Window {
    /// Returns `None` if there are no batches.
    pub(super) fn new(
        chunk: &Chunk,
        batches: Vec<BatchInfo>,
        has_sparse_batch: bool,
        now: Clocks,
    ) -> Option<Self> {
        let Owner::Share {
            has_records,
            is_read_committed,
            ..
        } = chunk.read.owner
        else {
            return None;
        };
        let remote = chunk.remote_end.map(|_| chunk.id);
        Some(Self {
            from: chunk.read.from.min(batches.first()?.offsets.start),
            batches,
            bytes: if has_records || remote.is_some() {
                chunk.bytes.clone()
            } else {
                Bytes::new()
            },
            remote,
            has_records,
            is_read_committed,
            has_sparse_batch,
            cursor: None,
            expires_at: now.mono + IDLE_MS,
        })
    }

    /// Returns all offsets that it describes.
    pub(super) fn span(&self) -> Range<Offset> {
        self.from
            ..self
                .batches
                .last()
                .map_or(self.from, |last| last.offsets.end)
    }

    /// Returns the offsets that can be sent. Local batches may have moved to the object store since they were scanned.
    pub(super) fn offsets(&self, replica: &Partition) -> Option<Range<Offset>> {
        let start = if self.remote.is_some() {
            self.from
        } else {
            self.from.max(replica.log()?.start())
        };
        Some(start..self.span().end)
    }

    pub(super) fn memory(&self) -> usize {
        self.batches.len() * size_of::<BatchInfo>() + self.bytes.len()
    }

    /// Frees the records of a local window. Its batches can still be sent whole.
    pub(super) fn drop_records(&mut self) {
        if self.remote.is_none() {
            (self.bytes, self.has_records) = (Bytes::new(), false);
        }
    }

    pub(super) fn renew(&mut self, now: Clocks) {
        self.expires_at = now.mono + IDLE_MS;
    }

    /// Returns the batches from the one that has `offset` on.
    pub(super) fn batches_from(&self, offset: Offset) -> &[BatchInfo] {
        &self.batches[self
            .batches
            .partition_point(|batch| batch.offsets.end <= offset)..]
    }

    /// Returns the header and the body of a batch whose records can be read.
    pub(super) fn contents(&self, batch: &BatchInfo) -> Option<(Header, Bytes)> {
        let range = (self.has_records && batch.is_readable)
            .then_some(batch.bytes.start as usize..batch.bytes.end as usize)?;
        let bytes = self.bytes.slice(range);
        Some((Header::parse(&bytes)?, bytes.slice(HEADER_LEN..)))
    }

    /// Returns the end of the batches from `first` on that fit into `max_bytes`. `at_least_one` allows a first batch of any size.
    pub(super) fn end_within(
        &self,
        first: Offset,
        max_bytes: u32,
        at_least_one: bool,
    ) -> Option<Offset> {
        let rest = self.batches_from(first);
        let before = rest.first()?.bytes.start;
        let count = (rest.partition_point(|batch| batch.bytes.end - before <= max_bytes))
            .max(at_least_one.into());
        Some(rest.get(count.checked_sub(1)?)?.offsets.end)
    }

    /// Returns the batches for acquired records. If those are the smaller part of their batches, it leaves the other records out.
    pub(super) fn take(&self, runs: &[AcquiredRecords], count: u32) -> Option<Taken> {
        let (rest, last) = (
            self.batches_from(runs.first()?.first_offset),
            runs.last()?.last_offset,
        );
        let batches = &rest[..rest.partition_point(|batch| batch.offsets.start <= last)];
        let bytes = batches.first()?.bytes.start..batches.last()?.bytes.end;
        let all: u64 = batches.iter().map(|batch| u64::from(batch.count)).sum();
        let is_sparse = 2 * u64::from(count) < all && bytes.end - bytes.start >= MIN_EXCERPT_BYTES;
        let whole =
            || (self.remote).map(|_| self.bytes.slice(bytes.start as usize..bytes.end as usize));
        let batches = is_sparse
            .then(|| self.excerpt(batches, runs))
            .flatten()
            .or_else(whole);
        let len = batches
            .as_ref()
            .map_or(bytes.end - bytes.start, |batches| batches.len() as u32);
        Some(Taken {
            len,
            batches,
            is_sparse,
        })
    }

    /// Builds batches of only the acquired records. As after compaction, each keeps the offsets and the producer of its original.
    fn excerpt(&self, batches: &[BatchInfo], runs: &[AcquiredRecords]) -> Option<Bytes> {
        let (mut out, mut wanted) = (
            Vec::new(),
            runs.iter()
                .flat_map(|run| run.first_offset..=run.last_offset)
                .peekable(),
        );
        for batch in batches {
            if wanted.peek().is_none_or(|next| *next >= batch.offsets.end) {
                continue;
            }
            let (header, body) = self.contents(batch)?;
            let (mut kept, mut count, mut records) =
                (Vec::new(), 0, frames(&header, &body, 0).flatten());
            while let Some(offset) = wanted.next_if(|next| *next < batch.offsets.end) {
                let (_, bytes) = records.find(|(other, _)| *other == offset)?;
                kept.extend_from_slice(&body[bytes]);
                count += 1;
            }
            out.extend_from_slice(with_header(&Header { count, ..header }, &kept).bytes());
        }
        Some(out.into())
    }
}
