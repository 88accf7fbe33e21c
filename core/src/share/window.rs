//! The batch boundaries in the part of the log from which records are being acquired.
//!
//! The log's index is sparse, but a fetch may lock only records that fit into its response.

use alloc::vec::Vec;
use core::ops::Range;

use bytes::Bytes;

use super::Clocks;
use crate::ids::Offset;
use crate::records::Header;
use crate::replica::Partition;

/// A window is dropped this long after its last use. It can hold a chunk from the object store, and compaction or corruption can make
/// it wrong.
const IDLE_MS: i64 = 2_000;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Window {
    start: Offset,
    /// For each batch, the offset after it and the bytes of the window up to there.
    ends: Vec<(Offset, u32)>,
    /// The batches, if they are from the object store.
    remote: Option<Bytes>,
    pub(super) expires_at: i64,
}

impl Window {
    /// Returns the window of consecutive batches, or `None` if there are none.
    pub(super) fn new(headers: &[Header], remote: Option<Bytes>, now: Clocks) -> Option<Self> {
        let ends = headers.iter().scan(0u32, |bytes, header| {
            *bytes = bytes.saturating_add(header.len);
            Some((header.end_offset(), *bytes))
        });
        Some(Self {
            start: headers.first()?.base_offset,
            ends: ends.collect(),
            expires_at: now.mono + IDLE_MS,
            remote,
        })
    }

    pub(super) fn is_remote(&self) -> bool {
        self.remote.is_some()
    }

    /// Returns the offsets that can be sent. Local batches may have moved to the object store since they were scanned.
    pub(super) fn offsets(&self, replica: &Partition) -> Option<Range<Offset>> {
        let start = if self.is_remote() {
            self.start
        } else {
            self.start.max(replica.log()?.start())
        };
        Some(start..self.ends.last()?.0)
    }

    /// Returns the index of the batch that has `offset`, and the bytes before it.
    fn locate(&self, offset: Offset) -> (usize, u32) {
        let at = self.ends.partition_point(|(end, _)| *end <= offset);
        (at, self.ends[..at].last().map_or(0, |(_, bytes)| *bytes))
    }

    /// Returns the end of the batches from `first` on that fit into `max_bytes`. `at_least_one` allows a first batch of any size.
    pub(super) fn end_within(
        &self,
        first: Offset,
        max_bytes: u32,
        at_least_one: bool,
    ) -> Option<Offset> {
        let (at, before) = self.locate(first);
        let rest = &self.ends[at..];
        let count = rest
            .partition_point(|(_, bytes)| bytes - before <= max_bytes)
            .max(at_least_one.into());
        rest.get(count.checked_sub(1)?).map(|(end, _)| *end)
    }

    /// Returns the size of the batches that have these offsets, and the batches themselves if they are from the object store.
    pub(super) fn take(&mut self, offsets: Range<Offset>, now: Clocks) -> (u32, Option<Bytes>) {
        let (_, from) = self.locate(offsets.start);
        let to = self
            .ends
            .get(self.locate(offsets.end - 1).0)
            .map_or(from, |(_, bytes)| *bytes);
        self.expires_at = now.mono + IDLE_MS;
        (
            to - from,
            self.remote
                .as_ref()
                .map(|bytes| bytes.slice(from as usize..to as usize)),
        )
    }
}
