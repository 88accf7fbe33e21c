//! The records inside an uncompressed batch: for what the broker itself must read (its own internal
//! topics) and for clients in tests. The produce and fetch roads never come here.

use core::ops::Range;

use bytes::Bytes;

use super::batch::{Batch, Compression, HEADER_LEN, Header};
use crate::ids::Offset;

/// One record of a batch.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct StoredRecord {
    /// Its offset.
    pub offset: Offset,
    /// Milliseconds since the Unix epoch.
    pub timestamp: i64,
    /// The key, or null.
    pub key: Option<Bytes>,
    /// The value, or null.
    pub value: Option<Bytes>,
}

/// The headers of one record, as they are encoded.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct RecordHeaders {
    pub(super) count: i64,
    pub(super) bytes: Bytes,
}

impl RecordHeaders {
    /// Returns the size of the encoded headers.
    pub(crate) fn len(&self) -> usize {
        self.bytes.len()
    }

    /// Returns the value of the last header with this name, unless that is null.
    pub fn last(&self, name: &str) -> Option<Bytes> {
        let mut rest = self.bytes.clone();
        let headers = core::iter::from_fn(|| Some((field(&mut rest)??, field(&mut rest)?)));
        headers.filter(|(key, _)| key == name.as_bytes()).last()?.1
    }
}

/// Reads the records of a batch one by one. It ends early, after one `Err`, at the first that is
/// malformed, and at once if the batch is compressed.
#[derive(Clone, Debug)]
pub struct Records {
    rest: Bytes,
    left: i32,
    base_offset: Offset,
    base_timestamp: i64,
    append_time: Option<i64>,
}

/// The batch is compressed, or a record in it is malformed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Unreadable;

impl Records {
    /// The records of `batch`.
    pub fn of(batch: &Batch) -> Self {
        let readable = batch.header().compression() == Some(Compression::None);
        let body = readable.then(|| batch.bytes().slice(HEADER_LEN..));
        Self::within(batch.header(), body.unwrap_or_default())
    }

    /// Returns the records in `rest`, which is a part of an uncompressed batch that starts with a record.
    pub(crate) fn within(header: &Header, rest: Bytes) -> Self {
        Self {
            rest,
            left: header.count,
            base_offset: header.base_offset,
            base_timestamp: header.base_timestamp,
            append_time: header.append_time(),
        }
    }

    /// Returns the records together with their headers.
    pub fn with_headers(
        mut self,
    ) -> impl Iterator<Item = Result<(StoredRecord, RecordHeaders), Unreadable>> {
        core::iter::from_fn(move || self.next_with_headers())
    }

    fn next_with_headers(&mut self) -> Option<Result<(StoredRecord, RecordHeaders), Unreadable>> {
        if self.left <= 0 {
            return None;
        }
        self.left -= 1;
        let record = self.one();
        if record.is_none() {
            self.left = 0;
        }
        Some(record.ok_or(Unreadable))
    }

    fn one(&mut self) -> Option<(StoredRecord, RecordHeaders)> {
        let len = usize::try_from(varint(&mut self.rest)?).ok()?;
        if len > self.rest.len() {
            return None;
        }
        let mut body = self.rest.split_to(len);
        if body.is_empty() {
            return None;
        }
        let _attributes = body.split_to(1);
        let produced = self.base_timestamp.wrapping_add(varint(&mut body)?);
        let timestamp = self.append_time.unwrap_or(produced);
        let offset = self.base_offset.checked_add(varint(&mut body)?)?;
        let key = field(&mut body)?;
        let value = field(&mut body)?;
        let count = varint(&mut body)?.max(0);
        let mut bytes = if count > 0 {
            body.clone()
        } else {
            Bytes::new()
        };
        for _ in 0..count {
            field(&mut body)??;
            field(&mut body)?;
        }
        bytes.truncate(bytes.len().saturating_sub(body.len()));
        let record = StoredRecord {
            offset,
            timestamp,
            key,
            value,
        };
        Some((record, RecordHeaders { count, bytes }))
    }
}

impl Iterator for Records {
    type Item = Result<StoredRecord, Unreadable>;

    fn next(&mut self) -> Option<Self::Item> {
        Some(self.next_with_headers()?.map(|(record, _)| record))
    }
}

/// A length-prefixed field: the outer `None` is a malformed one, the inner one is null.
fn field(rest: &mut Bytes) -> Option<Option<Bytes>> {
    let len = varint(rest)?;
    if len < 0 {
        return Some(None);
    }
    let len = usize::try_from(len).ok()?;
    (len <= rest.len()).then(|| Some(rest.split_to(len)))
}

/// Returns the offset and the position of each record in an uncompressed batch's `body`, from the record at `position` on. It is
/// several times as fast as [`Records`]. It ends after one `Err` if a length is wrong, or an offset does not rise within the batch.
pub(crate) fn frames<'a>(
    header: &Header,
    body: &'a [u8],
    mut position: usize,
) -> impl Iterator<Item = Result<(Offset, Range<usize>), Unreadable>> + use<'a> {
    let (base, mut deltas) = (header.base_offset, 0..=i64::from(header.last_offset_delta));
    let frames = core::iter::from_fn(move || {
        let rest = body.get(position..).filter(|rest| !rest.is_empty())?;
        let frame = frame(rest).filter(|(delta, _)| deltas.contains(delta));
        let (delta, len) = frame.unwrap_or((0, rest.len()));
        (deltas, position) = (delta + 1..=*deltas.end(), position + len);
        Some(
            frame
                .map(|_| (base + delta, position - len..position))
                .ok_or(Unreadable),
        )
    });
    frames.take(header.count.max(0) as usize)
}

/// Returns the offset delta and the length of the first record.
fn frame(bytes: &[u8]) -> Option<(i64, usize)> {
    let (len, prefix) = decode_varint(bytes)?;
    let record = bytes[prefix..].get(..usize::try_from(len).ok()?)?;
    let (_, timestamp_len) = decode_varint(record.get(1..)?)?;
    let (delta, _) = decode_varint(&record[1 + timestamp_len..])?;
    Some((delta, prefix + record.len()))
}

/// A zig-zag number of variable length; `None` if it is malformed.
fn varint(rest: &mut Bytes) -> Option<i64> {
    let (value, len) = decode_varint(rest)?;
    bytes::Buf::advance(rest, len);
    Some(value)
}

/// Returns the zig-zag number at the start of `bytes`, and its length.
#[inline]
pub fn decode_varint(bytes: &[u8]) -> Option<(i64, usize)> {
    let mut value = 0u64;
    for (at, &byte) in bytes.iter().take(10).enumerate() {
        value |= u64::from(byte & 0x7f) << (7 * at);
        if byte & 0x80 == 0 {
            return Some(((value >> 1) as i64 ^ -((value & 1) as i64), at + 1));
        }
    }
    None
}
