//! A look at the records inside an uncompressed batch, which copies and allocates nothing: whether there are as many as the header of a
//! client's batch says, and what the broker must know of them.

use super::batch::{Batch, Compression, HEADER_LEN, Header};

/// What a record says that has no timestamp, and a batch of such.
pub(crate) const NO_TIMESTAMP: i64 = -1;

/// What the records of a batch say.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Inside {
    /// The least timestamp of those that have one, in milliseconds.
    pub(super) min_timestamp: i64,
    /// The greatest timestamp, in milliseconds.
    pub(super) max_timestamp: i64,
    /// A record has no key.
    pub(super) lacks_key: bool,
}

/// Walks over the records of `batch`, a whole one. `Ok(None)` if they are compressed.
///
/// # Errors
/// If the batch does not hold exactly the records that its header claims, numbered in order.
pub(super) fn walk(header: &Header, batch: &[u8]) -> Result<Option<Inside>, Malformed> {
    if header.compression() != Some(Compression::None) {
        return Ok(None);
    }
    let mut rest = Rest(batch.get(HEADER_LEN..).ok_or(Malformed)?);
    let mut inside = Inside {
        min_timestamp: i64::MAX,
        max_timestamp: i64::MIN,
        lacks_key: false,
    };
    for number in 0..i64::from(header.count) {
        let said = rest.record(header)?;
        if said.offset_delta != number {
            return Err(Malformed);
        }
        if said.timestamp != NO_TIMESTAMP {
            inside.min_timestamp = inside.min_timestamp.min(said.timestamp);
        }
        inside.max_timestamp = inside.max_timestamp.max(said.timestamp);
        inside.lacks_key |= said.lacks_key;
    }
    if rest.0.is_empty() {
        Ok(Some(inside))
    } else {
        Err(Malformed)
    }
}

/// What a record says of itself.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Said {
    /// Its place after the batch's base offset.
    pub(crate) offset_delta: i64,
    /// In milliseconds.
    pub(crate) timestamp: i64,
    /// It has no key.
    pub(crate) lacks_key: bool,
}

/// What the records of a batch say, as far as they can be read: nothing if they are compressed. A batch may have millions, and whoever
/// looks at them has others waiting.
pub(crate) fn said(batch: &Batch) -> impl Iterator<Item = Said> + '_ {
    let header = batch.header();
    let readable = header.compression() == Some(Compression::None);
    let mut rest = Rest(&batch.bytes()[HEADER_LEN..]);
    let count = if readable { header.count } else { 0 };
    let records = (0..count).map_while(move |_| rest.record(header).ok());
    records.map(|said| Said {
        timestamp: header.append_time().unwrap_or(said.timestamp),
        ..said
    })
}

/// The batch is not what its header says.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Malformed;

/// What is left to look at.
struct Rest<'a>(&'a [u8]);

impl<'a> Rest<'a> {
    /// The next record.
    #[inline(always)]
    fn record(&mut self, header: &Header) -> Result<Said, Malformed> {
        let mut record = Rest(self.take()?.ok_or(Malformed)?);
        record.skip(1)?;
        let timestamp = header.base_timestamp.wrapping_add(record.varint()?);
        let offset_delta = record.varint()?;
        let lacks_key = record.take()?.is_none();
        record.take()?;
        let headers = record.varint()?;
        if headers < 0 {
            return Err(Malformed);
        }
        for _ in 0..headers {
            record.take()?.ok_or(Malformed)?;
            record.take()?;
        }
        if !record.0.is_empty() {
            return Err(Malformed);
        }
        Ok(Said {
            offset_delta,
            timestamp,
            lacks_key,
        })
    }

    fn skip(&mut self, len: usize) -> Result<(), Malformed> {
        self.0 = self.0.get(len..).ok_or(Malformed)?;
        Ok(())
    }

    /// A field with its length before it; `None` for null.
    #[inline(always)]
    fn take(&mut self) -> Result<Option<&'a [u8]>, Malformed> {
        let len = self.varint()?;
        if len < 0 {
            return Ok(None);
        }
        let len = usize::try_from(len).map_err(|_| Malformed)?;
        let (field, rest) = self.0.split_at_checked(len).ok_or(Malformed)?;
        self.0 = rest;
        Ok(Some(field))
    }

    /// A zig-zag number of variable length. Nearly all take one byte or two.
    #[inline(always)]
    fn varint(&mut self) -> Result<i64, Malformed> {
        match *self.0 {
            [byte, ref rest @ ..] if byte < 0x80 => {
                self.0 = rest;
                Ok(signed(u64::from(byte)))
            }
            [low, high, ref rest @ ..] if high < 0x80 => {
                self.0 = rest;
                Ok(signed(u64::from(low & 0x7f) | u64::from(high) << 7))
            }
            _ => self.long_varint(),
        }
    }

    #[inline(never)]
    fn long_varint(&mut self) -> Result<i64, Malformed> {
        let mut value = 0u64;
        for (at, &byte) in self.0.iter().take(10).enumerate() {
            value |= u64::from(byte & 0x7f) << (7 * at);
            if byte & 0x80 == 0 {
                self.0 = &self.0[at + 1..];
                return Ok(signed(value));
            }
        }
        Err(Malformed)
    }
}

/// What a zig-zag number stands for.
#[inline(always)]
fn signed(value: u64) -> i64 {
    (value >> 1) as i64 ^ -((value & 1) as i64)
}
