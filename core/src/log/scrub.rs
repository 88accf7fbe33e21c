//! Reading a segment once more, to see whether it still is what was written. It is fed the bytes in pieces of any size, and keeps none but a header.

use alloc::vec::Vec;

use super::{Epochs, Log};
use crate::ids::{Offset, SegmentId};
use crate::mutant;
use crate::records::{CRC_FROM, HEADER_LEN, Header};

/// A segment that is being checked: the CRC of each batch, and what that does not cover, its offset, length, epoch and magic.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Scrub {
    /// Which one.
    pub segment: SegmentId,
    /// Batches that begin below are checked.
    pub upto: Offset,
    /// Batches that end at or below this offset only have to continue the offsets.
    from: Offset,
    epochs: Epochs,
    /// The offset of the batch that is being checked, and where it begins in the file.
    batch: (Offset, u64),
    /// As much of its header as has come.
    head: Vec<u8>,
    /// How many of its bytes have come, and their CRC.
    taken: (usize, u32),
}

impl Log {
    /// Returns a check of the batches that `plan` yields, or `None` if the log no longer has its segment.
    pub fn scrub_for(&self, plan: &super::ReadPlan) -> Option<Scrub> {
        let scrub = self
            .scrub(plan.from, plan.limit)
            .filter(|scrub| scrub.segment == plan.segment)?;
        Some(Scrub {
            from: plan.from,
            batch: self.segments.holding(plan.from).indexed_at(plan.from),
            ..scrub
        })
    }

    /// The first segment with something from `from` on that lies below `safe`, to be checked that far.
    pub fn scrub(&self, from: Offset, safe: Offset) -> Option<Scrub> {
        let from = from.max(self.oldest());
        let segment = self.segments.holding(from);
        (from < safe).then(|| Scrub {
            segment: segment.id(),
            upto: segment.end.min(safe),
            from: segment.base,
            epochs: self.epochs.clone(),
            batch: (segment.base, 0),
            head: Vec::new(),
            taken: (0, 0),
        })
    }
}

impl Scrub {
    /// Starts at `position`, where the reader knows the batch with its first offset to begin.
    pub fn start_at(&mut self, position: u64) {
        self.batch = (self.from, position);
    }

    /// Starts at the batch of an index entry.
    pub fn start_at_entry(&mut self, entry: &super::IndexEntry) {
        self.batch = (entry.offset, entry.position);
    }

    /// Returns the base offset and the position of the batch that is being checked.
    pub fn current_batch(&self) -> (Offset, u64) {
        self.batch
    }

    /// Where in the file to read on; `None` once all is found sound.
    pub fn position(&self) -> Option<u64> {
        let (offset, begins) = self.batch;
        (offset < self.upto).then_some(begins + self.taken.0 as u64)
    }

    /// Takes the bytes from there on; none, if the file ends there.
    ///
    /// # Errors
    /// Where in the file the first batch begins that is not as it was written.
    pub fn feed(&mut self, mut bytes: &[u8]) -> Result<(), u64> {
        if bytes.is_empty() {
            return Err(self.batch.1);
        }
        while !bytes.is_empty() && self.position().is_some() {
            bytes = self.take(bytes).ok_or(self.batch.1)?;
        }
        Ok(())
    }

    /// Takes what belongs to one batch, and returns the rest; `None` if it is damaged.
    fn take<'a>(&mut self, mut bytes: &'a [u8]) -> Option<&'a [u8]> {
        if self.head.len() < HEADER_LEN {
            let (more, rest) = bytes.split_at(bytes.len().min(HEADER_LEN - self.head.len()));
            self.head.extend_from_slice(more);
            let covered = self.head.get(CRC_FROM..).unwrap_or_default();
            self.taken = (self.head.len(), crc32c::crc32c(covered));
            bytes = rest;
            if self.head.len() < HEADER_LEN {
                return Some(bytes);
            }
        }
        let header = Header::parse(&self.head).filter(|header| self.is_next(header))?;
        let ((taken, crc), len) = (self.taken, header.len as usize);
        let (more, rest) = bytes.split_at(bytes.len().min(len - taken));
        self.taken = if self.is_skipped(&header) {
            (len, header.crc)
        } else {
            (taken + more.len(), crc32c::crc32c_append(crc, more))
        };
        if self.taken.0 == len {
            if self.taken.1 != header.crc {
                return None;
            }
            self.batch = (header.end_offset(), self.batch.1 + len as u64);
            self.head.clear();
            self.taken = (0, 0);
        }
        Some(rest)
    }

    fn is_skipped(&self, header: &Header) -> bool {
        (header.base_offset..self.from).contains(&header.last_offset())
    }

    fn is_next(&self, header: &Header) -> bool {
        let offset = self.batch.0;
        let is_placed = header.base_offset == offset
            && (self.epochs.at(offset) == Some(header.leader_epoch) || self.is_skipped(header));
        mutant!(ScrubTrustsPlaces => is_placed = true);
        header.magic == 2 && is_placed
    }
}
