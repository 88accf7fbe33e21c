//! The offset index of a sealed segment, as its file stores it. docs/internals/storage.md has the format.

use alloc::vec::Vec;

use bytes::{Buf, BufMut, Bytes};

use super::{IndexEntry, ReadPlan, Segment};

const VERSION: i16 = 0;
const CRC_LEN: usize = 4;
const ENTRY_LEN: usize = 24;

/// Batch boundaries of one segment, in order.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OffsetIndex(pub Vec<IndexEntry>);

impl OffsetIndex {
    /// Returns the content of the index file of `segment`.
    pub fn encode(&self, segment: &Segment) -> Bytes {
        let mut bytes = [&[0; CRC_LEN][..], &header(segment)].concat();
        bytes.reserve_exact(self.0.len() * ENTRY_LEN);
        for entry in &self.0 {
            bytes.put_i64(entry.offset);
            bytes.put_u64(entry.position);
            bytes.put_i64(entry.max_timestamp_before);
        }
        let crc = crc32c::crc32c(&bytes[CRC_LEN..]);
        bytes[..CRC_LEN].copy_from_slice(&crc.to_be_bytes());
        bytes.into()
    }

    /// Returns `None` if the file is corrupt, or describes another segment.
    pub fn decode(file: &[u8], segment: &Segment) -> Option<Self> {
        let (crc, checked) = file.split_at_checked(CRC_LEN)?;
        let entries = checked.strip_prefix(&header(segment)[..])?;
        let entry = |mut bytes: &[u8]| IndexEntry {
            offset: bytes.get_i64(),
            position: bytes.get_u64(),
            max_timestamp_before: bytes.get_i64(),
        };
        (crc == crc32c::crc32c(checked).to_be_bytes())
            .then(|| Self(entries.chunks_exact(ENTRY_LEN).map(entry).collect()))
    }

    /// Returns the entries after [`ReadPlan::near`] at which a read can start, the best first. A search for the first record at or after a
    /// `timestamp` can skip the batches that are older.
    pub fn starts(
        &self,
        plan: &ReadPlan,
        timestamp: Option<i64>,
    ) -> impl Iterator<Item = &IndexEntry> + use<'_> {
        let is_before = |entry: &IndexEntry| {
            let follows_older = timestamp.is_some_and(|time| entry.max_timestamp_before < time);
            entry.offset <= plan.from || follows_older && entry.offset < plan.limit
        };
        let (before, near) = (&self.0[..self.0.partition_point(is_before)], plan.near);
        before.iter().rev().take_while(move |it| it.position > near)
    }

    /// Returns the last entry that a plan's limits allow, if that is beyond [`ReadPlan::jump`].
    pub fn jump(&self, plan: &ReadPlan) -> Option<&IndexEntry> {
        let affordable = plan.bound.min(plan.near + u64::from(plan.max_bytes));
        let is_allowed = |it: &IndexEntry| it.offset <= plan.limit && it.position <= affordable;
        let last = self.0[..self.0.partition_point(is_allowed)].last()?;
        (!plan.skips_holes && last.position > plan.near.max(plan.jump)).then_some(last)
    }
}

/// Ties the file to the segment's content, because a truncated log uses its names again.
fn header(segment: &Segment) -> Vec<u8> {
    let mut bytes = Vec::new();
    bytes.put_i16(VERSION);
    bytes.put_i64(segment.base);
    bytes.put_i64(segment.end);
    bytes.put_u64(segment.size);
    bytes.put_i64(segment.max_timestamp);
    bytes
}
