//! The result of a read, and which of its offsets have records for the reader.

use alloc::vec::Vec;
use core::cmp::Ordering;
use core::ops::Range;

use bytes::Bytes;

use super::{Owner, Read};
use crate::ids::{Offset, ReadId, SegmentId};
use crate::log::{Aborted, PassOver};
use crate::mutant;
use crate::records::read::frames;
use crate::records::{Batch, Compression, HEADER_LEN, Header, check_stored};
use crate::remote::{Cause, RemoteRecords};

/// A compressed batch that claims more records, or more records than bytes, is inspected. Only validation checks its count.
const MAX_TRUSTED_COUNT: u32 = 1 << 16;

/// Consecutive batches of one segment or object. After a failure it has none.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Chunk {
    pub(crate) id: ReadId,
    pub(crate) read: Read,
    /// The batches, or only their headers.
    pub(crate) bytes: Bytes,
    /// The aborted transactions that may have records among them.
    pub(crate) aborted: Vec<Aborted>,
    /// For a local read: the segment, and a position at or before the first batch.
    pub(crate) position: Option<(SegmentId, u64)>,
    /// For a read from the object store that has succeeded: where the next one starts.
    pub(crate) remote_end: Option<Offset>,
    /// For one that has failed: why.
    pub(crate) failure: Option<Cause>,
    /// The failure is a missing or corrupt object, so a retry cannot help.
    pub(crate) is_lost: bool,
}

/// What a share group needs to know of a batch.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct BatchInfo {
    pub(crate) offsets: Range<Offset>,
    /// Its place among the chunk's whole batches.
    pub(crate) bytes: Range<u32>,
    pub(crate) max_timestamp: i64,
    /// Its records for this reader. It has none if it is a marker, is empty, or is aborted and the reader is `read_committed`.
    pub(crate) count: u32,
    /// The chunk has its records, uncompressed and well-formed.
    pub(crate) is_readable: bool,
}

/// The batches of a chunk, for a share group.
#[derive(Default)]
pub(crate) struct Outline {
    pub(crate) batches: Vec<BatchInfo>,
    /// The offsets up to the last batch's end that are known to have no record for the reader.
    pub(crate) absent: Vec<Range<Offset>>,
    /// A batch may lack records at some of its offsets. Only a read with records can tell which.
    pub(crate) has_sparse_batch: bool,
}

impl Chunk {
    pub(crate) fn fill(&mut self, records: RemoteRecords) {
        let aborted = records.aborted.iter().map(|one| Aborted {
            producer: one.producer_id,
            first: one.first_offset,
            last: one.last_offset,
            stable: 0,
        });
        (self.aborted, self.bytes, self.remote_end) =
            (aborted.collect(), records.batches, Some(records.end));
    }

    /// Returns true if the records were deleted while the read was queued, or while it ran in the object store.
    pub(crate) fn is_obsolete(&self) -> bool {
        self.position.is_none() && self.remote_end.is_none() && self.failure.is_none()
    }

    /// Returns the whole batches, up to the first one whose checksum is wrong.
    pub(crate) fn batches(&self) -> impl Iterator<Item = Batch> + use<> {
        let mut rest = self.bytes.clone();
        core::iter::from_fn(move || {
            check_stored(&rest).inspect(|batch| _ = rest.split_to(batch.len() as usize))
        })
    }

    /// Describes the committed batches. It stops at the first that does not continue the log, because a header that is read alone has
    /// no checksum.
    pub(crate) fn outline(&self, high_watermark: Offset) -> Outline {
        let Owner::Share {
            has_records,
            is_read_committed,
            ..
        } = self.read.owner
        else {
            return Outline::default();
        };
        let mut aborted = self.aborted.clone();
        aborted.retain(|one| is_read_committed && one.last >= self.read.from);
        aborted.sort_by_key(|one| one.first);
        let (mut aborted, mut outline) = (PassOver::new(aborted), Outline::default());
        let (mut rest, mut next, mut position) = (self.bytes.clone(), self.read.from, 0u32);
        let is_remote = self.remote_end.is_some();
        while let Some(header) = Header::parse(&rest) {
            let end = (header.base_offset).saturating_add(i64::from(header.last_offset_delta) + 1);
            let follows = end > next.max(header.base_offset)
                && match header.base_offset.cmp(&next) {
                    Ordering::Less => outline.batches.is_empty(),
                    Ordering::Equal => true,
                    // Objects omit compaction's holes, and their chunks have a checksum.
                    Ordering::Greater => {
                        mutant!(ShareStopsAtRemoteGap => is_remote = false);
                        is_remote
                    }
                };
            let len = if has_records || is_remote {
                header.len as usize
            } else {
                HEADER_LEN
            };
            if !follows
                || end > high_watermark
                || len > rest.len()
                || has_records && check_stored(&rest).is_none()
            {
                break;
            }
            let body = rest.split_to(len).slice(HEADER_LEN..);
            let is_hidden = aborted.is_aborted(&header) || header.is_control() || header.count <= 0;
            let mut batch = BatchInfo {
                offsets: header.base_offset..end,
                bytes: position..position.saturating_add(header.len),
                max_timestamp: header.max_timestamp,
                count: if is_hidden { 0 } else { header.count as u32 },
                is_readable: false,
            };
            outline.add_absent(next..if is_hidden { end } else { header.base_offset });
            if !is_hidden {
                let is_compressed = header.compression() != Some(Compression::None);
                outline.has_sparse_batch |= header.count <= header.last_offset_delta
                    || is_compressed && header.count as u32 > header.len.min(MAX_TRUSTED_COUNT);
                batch.is_readable =
                    has_records && !is_compressed && outline.add_gaps(&header, &body);
            }
            (next, position) = (end, batch.bytes.end);
            outline.batches.push(batch);
        }
        outline
    }
}

impl Outline {
    fn add_absent(&mut self, offsets: Range<Offset>) {
        if !offsets.is_empty() {
            self.absent.push(offsets);
        }
    }

    /// Adds the offsets of a batch that have no record. Adds none, and returns false, if the batch is malformed.
    fn add_gaps(&mut self, header: &Header, body: &[u8]) -> bool {
        let (known, mut next) = (self.absent.len(), header.base_offset);
        for frame in frames(header, body, 0) {
            let Ok((offset, _)) = frame else {
                self.absent.truncate(known);
                return false;
            };
            self.add_absent(next..offset);
            next = offset + 1;
        }
        self.add_absent(next..header.end_offset());
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::LogId;
    use crate::records::build::{NewRecord, Producer, batch, with_header};

    fn outline(bytes: Bytes, from: Offset, is_remote: bool) -> Outline {
        let owner = Owner::Share {
            group: "g".into(),
            has_records: true,
            is_read_committed: false,
        };
        let chunk = Chunk {
            failure: None,
            is_lost: false,
            id: ReadId(1),
            read: Read {
                owner,
                log: LogId(0),
                from,
                limit: 9,
            },
            bytes,
            aborted: Vec::new(),
            position: None,
            remote_end: is_remote.then_some(9),
        };
        chunk.outline(Offset::MAX)
    }

    #[test]
    fn only_batches_from_the_object_store_may_have_gaps() {
        let one = batch(&[NewRecord::default()], Producer::NONE);
        let bytes = Bytes::from([1, 3, 2].map(|offset| one.placed(offset, 0)).concat());
        for (is_remote, from, expected) in [(true, 0, 2), (false, 0, 0), (false, 1, 1)] {
            assert_eq!(
                outline(bytes.clone(), from, is_remote).batches.len(),
                expected
            );
        }
        assert_eq!(outline(bytes, 0, true).absent, [0..1, 2..3]);
    }

    #[test]
    fn offsets_that_a_batch_only_claims_are_absent() {
        let one = batch(&[NewRecord::default()], Producer::NONE);
        for count in [1, 2_000_000_000] {
            let header = Header {
                last_offset_delta: 1_999_999_999,
                count,
                ..*one.header()
            };
            let bytes = with_header(&header, &one.bytes()[HEADER_LEN..])
                .bytes()
                .clone();
            assert_eq!(
                outline(bytes, 0, false).absent.first(),
                Some(&(1..2_000_000_000))
            );
        }
    }
}
