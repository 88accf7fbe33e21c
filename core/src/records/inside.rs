//! Validates the records of a batch without copying them, and finds what the broker must know of them.
//!
//! The rules are those that both Java's and librdkafka's decoders impose.

use super::batch::{Batch, Compression, HEADER_LEN, Header};

/// The timestamp of a record that has none.
pub(crate) const NO_TIMESTAMP: i64 = -1;

/// The longest encodings of a 32-bit and a 64-bit number.
const MAX_VARINT_BYTES: usize = 5;
const MAX_VARLONG_BYTES: usize = 10;

/// The uncompressed records of a batch, in memory or from a decoder.
pub trait RecordSource {
    /// Returns the next bytes: at least ten, unless fewer are left.
    fn peek(&mut self) -> &[u8];

    /// Consumes `len` bytes. Returns `None` if fewer are left.
    fn skip(&mut self, len: usize) -> Option<()>;

    /// Returns a number that rises by one with each consumed byte, and may wrap.
    fn position(&self) -> usize;
}

impl RecordSource for &[u8] {
    #[inline(always)]
    fn peek(&mut self) -> &[u8] {
        self
    }

    #[inline(always)]
    fn skip(&mut self, len: usize) -> Option<()> {
        *self = self.get(len..)?;
        Some(())
    }

    #[inline(always)]
    fn position(&self) -> usize {
        self.len().wrapping_neg()
    }
}

/// What the records of a batch have in common.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct RecordSummary {
    /// The least timestamp of the records that have one, in milliseconds.
    pub(super) min_timestamp: i64,
    pub(super) max_timestamp: i64,
    pub(super) lacks_key: bool,
    /// The size of the largest record, without its length prefix.
    pub largest_record: usize,
}

impl RecordSummary {
    /// Reads `source` to its end. Returns `None` unless it has exactly the records that `header` counts, numbered in order.
    pub fn of(header: &Header, source: &mut impl RecordSource) -> Option<Self> {
        let mut summary = Self {
            min_timestamp: i64::MAX,
            max_timestamp: i64::MIN,
            lacks_key: false,
            largest_record: 0,
        };
        for number in 0..i64::from(header.count) {
            let (record, len) = read_record(header, source)?;
            if record.offset_delta != number {
                return None;
            }
            if record.timestamp != NO_TIMESTAMP {
                summary.min_timestamp = summary.min_timestamp.min(record.timestamp);
            }
            summary.max_timestamp = summary.max_timestamp.max(record.timestamp);
            summary.lacks_key |= record.lacks_key;
            summary.largest_record = summary.largest_record.max(len);
        }
        source.peek().is_empty().then_some(summary)
    }
}

/// The fields of a record that the broker uses.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct RecordInfo {
    pub(crate) offset_delta: i64,
    /// In milliseconds.
    pub(crate) timestamp: i64,
    pub(crate) lacks_key: bool,
}

/// Iterates over the records of a batch as far as they can be read. A compressed batch yields none.
pub(crate) fn record_infos(batch: &Batch) -> impl Iterator<Item = RecordInfo> + '_ {
    let header = batch.header();
    let is_readable = header.compression() == Some(Compression::None);
    let mut source = &batch.bytes()[HEADER_LEN..];
    let count = if is_readable { header.count } else { 0 };
    let records = (0..count).map_while(move |_| read_record(header, &mut source));
    records.map(|(record, _)| RecordInfo {
        timestamp: header.append_time().unwrap_or(record.timestamp),
        ..record
    })
}

/// Returns the next record and its size.
#[inline(always)]
fn read_record(header: &Header, source: &mut impl RecordSource) -> Option<(RecordInfo, usize)> {
    let len = usize::try_from(read_number(source, MAX_VARINT_BYTES)?).ok()?;
    let end = source.position().wrapping_add(len);
    source.skip(1)?;
    let timestamp_delta = read_number(source, MAX_VARLONG_BYTES)?;
    let offset_delta = read_number(source, MAX_VARINT_BYTES)?;
    let has_key = skip_field(source)?;
    skip_field(source)?;
    for _ in 0..usize::try_from(read_number(source, MAX_VARINT_BYTES)?).ok()? {
        skip_field(source)?.then_some(())?;
        skip_field(source)?;
    }
    let record = RecordInfo {
        offset_delta,
        timestamp: header.base_timestamp.wrapping_add(timestamp_delta),
        lacks_key: !has_key,
    };
    (source.position() == end).then_some((record, len))
}

/// Skips a field that follows its length. Returns false for null, which librdkafka knows only as the length -1.
#[inline(always)]
fn skip_field(source: &mut impl RecordSource) -> Option<bool> {
    match read_number(source, MAX_VARINT_BYTES)? {
        -1 => Some(false),
        len => source.skip(usize::try_from(len).ok()?).map(|()| true),
    }
}

/// Reads a zigzag number of up to `max_bytes`. Nearly all take one byte or two.
#[inline(always)]
fn read_number(source: &mut impl RecordSource, max_bytes: usize) -> Option<i64> {
    let (value, len) = match *source.peek() {
        [byte, ..] if byte < 0x80 => (u64::from(byte), 1),
        [low, high, ..] if high < 0x80 => (u64::from(low & 0x7f) | u64::from(high) << 7, 2),
        ref bytes => long_number(bytes, max_bytes)?,
    };
    source.skip(len)?;
    Some((value >> 1) as i64 ^ -((value & 1) as i64))
}

#[inline(never)]
fn long_number(bytes: &[u8], max_bytes: usize) -> Option<(u64, usize)> {
    let mut value = 0u64;
    for (at, &byte) in bytes.iter().take(max_bytes).enumerate() {
        value |= u64::from(byte & 0x7f) << (7 * at);
        if byte < 0x80 {
            return Some((value, at + 1));
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::build::EMPTY;

    #[test]
    fn a_record_that_a_common_client_cannot_decode_is_malformed() {
        let header = Header { count: 1, ..EMPTY };
        // After the length: attributes, timestamp, offset, key, value and the number of headers.
        for (record, is_valid) in [
            (&[12u8, 0, 0, 0, 1, 1, 0][..], true),
            (&[20, 0, 0, 0x80, 0x80, 0x80, 0x80, 0, 1, 1, 0], true),
            // Java reads at most five bytes of a 32-bit number.
            (&[22, 0, 0, 0x80, 0x80, 0x80, 0x80, 0x80, 0, 1, 1, 0], false),
            // A key of length -2.
            (&[12, 0, 0, 0, 3, 1, 0], false),
            (&[10, 0, 0, 0, 1, 1, 0], false),
            (&[14, 0, 0, 0, 1, 1, 0, 0], false),
        ] {
            let summary = RecordSummary::of(&header, &mut &*record);
            assert_eq!(summary.is_some(), is_valid, "{record:?}");
        }
    }
}
