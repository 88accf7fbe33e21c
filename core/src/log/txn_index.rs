//! What a log keeps of aborted transactions when it grows: beside each segment a file in Kafka's format (`.txnindex`), so that memory holds of
//! them only where to look.

use alloc::vec::Vec;

use bytes::{Buf, Bytes};

use super::Aborted;
use crate::ids::SegmentId;
use crate::mutant;
use crate::read_plan::IndexPiece;
use crate::wire::generated::AbortedTxn;
use crate::wire::{Message, Reader, Writer};

/// Transactions that are read together.
const TOGETHER: usize = 512;

/// Bytes that one takes: the version of its format, and four numbers.
const ENTRY: usize = 2 + 4 * 8;

/// The only version of the format.
const VERSION: i16 = 0;

impl IndexPiece {
    /// Bytes in it.
    pub fn size(&self) -> usize {
        self.count as usize * ENTRY
    }

    /// The position after it.
    pub fn end(&self) -> u64 {
        self.position + self.size() as u64
    }

    /// What it says; `None` if these are not the bytes that were written.
    pub fn read(&self, mut bytes: Bytes) -> Option<Vec<Aborted>> {
        if bytes.len() != self.size() || crc32c::crc32c(&bytes) != self.crc {
            return None;
        }
        let mut found = Vec::with_capacity(self.count as usize);
        while bytes.has_remaining() {
            let mut r = Reader::new(bytes.split_to(ENTRY), ENTRY);
            let version = r.i16().ok()?;
            let one = AbortedTxn::decode(&mut r, version).ok()?;
            found.push(Aborted {
                producer: one.producer_id,
                first: one.first_offset,
                last: one.last_offset,
                stable: one.last_stable_offset,
            });
        }
        Some(found)
    }
}

/// The transaction index of a segment: the file's content, and the pieces in it. `aborted`: in the order of their markers.
pub fn txn_index(segment: SegmentId, aborted: &[Aborted]) -> (Bytes, Vec<IndexPiece>) {
    let mut w = Writer::with_capacity(aborted.len() * ENTRY);
    for one in aborted {
        w.i16(VERSION);
        let entry = AbortedTxn {
            producer_id: one.producer,
            first_offset: one.first,
            last_offset: one.last,
            last_stable_offset: one.stable,
        };
        entry
            .encode(&mut w, VERSION)
            .expect("every field exists in the only version");
    }
    let (bytes, _) = w.into_parts();
    let together = aborted.chunks(TOGETHER).zip(bytes.chunks(TOGETHER * ENTRY));
    let pieces = together.enumerate().map(|(at, (part, content))| {
        let last = part[part.len() - 1];
        let first = part.iter().map(|one| one.first).min();
        mutant!(PieceBeginsWithFirst => first = Some(part[0].first));
        IndexPiece {
            segment,
            position: (at * TOGETHER * ENTRY) as u64,
            count: part.len() as u32,
            crc: crc32c::crc32c(content),
            first: first.unwrap_or(last.first),
            last: last.last,
            stable: last.stable,
        }
    });
    let pieces = pieces.collect();
    (bytes, pieces)
}
