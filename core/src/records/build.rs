//! Making a batch: for the records that the broker itself writes, and for clients in tests.

use alloc::string::String;
use alloc::vec::Vec;

use bytes::{BufMut, Bytes};

use super::batch::{Batch, CRC_AT, CRC_FROM, HEADER_LEN, Header, TRANSACTIONAL};
use super::read::{RecordHeaders, StoredRecord};
use crate::ids::{Epoch, Offset};

/// Attributes, and six numbers of variable length, at their longest.
const RECORD_OVERHEAD: usize = 1 + 2 * 10 + 4 * 5;

/// The longest prefix of `records` that fits a batch of `max_bytes`, and at least the first of them.
pub fn fitting(records: &[NewRecord], max_bytes: usize) -> usize {
    let mut size = HEADER_LEN;
    let fits = |record: &&NewRecord| {
        size += record.size();
        size <= max_bytes
    };
    records.iter().take_while(fits).count().max(1)
}

/// One record to be written.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct NewRecord {
    /// The key, or null.
    pub key: Option<Bytes>,
    /// The value, or null (a tombstone on a compacted topic).
    pub value: Option<Bytes>,
    /// Milliseconds since the Unix epoch.
    pub timestamp: i64,
}

impl NewRecord {
    /// Bytes that it takes in a batch, at most.
    pub fn size(&self) -> usize {
        let bytes = |part: &Option<Bytes>| part.as_ref().map_or(0, Bytes::len);
        RECORD_OVERHEAD + bytes(&self.key) + bytes(&self.value)
    }
}

/// Who writes the batch: producer id, epoch and first sequence number.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Producer {
    /// Producer id, or -1.
    pub id: i64,
    /// Producer's epoch, or -1.
    pub epoch: i16,
    /// Sequence number of the first record, or -1.
    pub sequence: i32,
}

impl Producer {
    /// Not idempotent.
    pub const NONE: Self = Self {
        id: -1,
        epoch: -1,
        sequence: -1,
    };
}

/// Builds an uncompressed batch of `records` with base offset 0.
///
/// # Panics
/// If there are no records, or their bytes pass 2 GiB.
pub fn batch(records: &[NewRecord], producer: Producer) -> Batch {
    with_attributes(0, records, producer)
}

/// The same, as part of the producer's transaction.
///
/// # Panics
/// As [`batch`].
pub fn transactional(records: &[NewRecord], producer: Producer) -> Batch {
    with_attributes(TRANSACTIONAL, records, producer)
}

pub(super) fn with_attributes(attributes: i16, records: &[NewRecord], producer: Producer) -> Batch {
    assert!(!records.is_empty(), "a batch has at least one record");
    let base_timestamp = records[0].timestamp;
    let stamps = records.iter().map(|record| record.timestamp);
    let count = i32::try_from(records.len()).expect("records of one batch fit 31 bits");
    let mut packed = Vec::with_capacity(records.len() * 32);
    let mut body = Vec::new();
    for (delta, record) in records.iter().enumerate() {
        body.clear();
        body.push(0);
        put_varint(&mut body, record.timestamp.wrapping_sub(base_timestamp));
        put_varint(&mut body, delta as i64);
        put_bytes(&mut body, record.key.as_deref());
        put_bytes(&mut body, record.value.as_deref());
        put_varint(&mut body, 0);
        put_varint(&mut packed, body.len() as i64);
        packed.extend_from_slice(&body);
    }
    let header = Header {
        attributes,
        last_offset_delta: count - 1,
        base_timestamp,
        max_timestamp: stamps.max().unwrap_or(base_timestamp),
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        base_sequence: producer.sequence,
        count,
        ..EMPTY
    };
    with_header(&header, &packed)
}

/// Builds an uncompressed batch of records with headers, up to a size. All records get one timestamp.
#[derive(Debug)]
pub struct BatchBuilder {
    packed: Vec<u8>,
    count: i32,
    timestamp: i64,
    max_bytes: usize,
}

impl BatchBuilder {
    /// Starts a batch of at most `max_bytes`.
    pub fn new(timestamp: i64, max_bytes: usize) -> Self {
        Self {
            packed: Vec::new(),
            count: 0,
            timestamp,
            max_bytes,
        }
    }

    /// Adds a record with the key, the value and the headers of `original`, and then `headers`. Returns false if it does not fit.
    pub fn push(
        &mut self,
        original: Option<&(StoredRecord, RecordHeaders)>,
        headers: &[(&str, String)],
    ) -> bool {
        let mut body = Vec::from([0, 0]);
        put_varint(&mut body, self.count.into());
        put_bytes(
            &mut body,
            original.and_then(|(record, _)| record.key.as_deref()),
        );
        put_bytes(
            &mut body,
            original.and_then(|(record, _)| record.value.as_deref()),
        );
        put_varint(
            &mut body,
            original.map_or(0, |(_, own)| own.count) + headers.len() as i64,
        );
        body.extend_from_slice(original.map_or(&[], |(_, own)| &own.bytes));
        for (name, value) in headers {
            put_bytes(&mut body, Some(name.as_bytes()));
            put_bytes(&mut body, Some(value.as_bytes()));
        }
        let before = self.packed.len();
        put_varint(&mut self.packed, body.len() as i64);
        if HEADER_LEN + self.packed.len() + body.len() > self.max_bytes {
            self.packed.truncate(before);
            return false;
        }
        self.packed.append(&mut body);
        self.count += 1;
        true
    }

    /// Returns the batch, or `None` if it has no records.
    pub fn finish(self) -> Option<Batch> {
        let header = Header {
            last_offset_delta: self.count - 1,
            base_timestamp: self.timestamp,
            max_timestamp: self.timestamp,
            count: self.count,
            ..EMPTY
        };
        (self.count > 0).then(|| with_header(&header, &self.packed))
    }
}

/// Builds a batch without records: these offsets, both included, were emptied by compaction.
///
/// # Panics
/// If they are not in order, or 2^31 or more.
pub fn hole(first: Offset, last: Offset, leader_epoch: Epoch) -> Batch {
    let header = Header {
        base_offset: first,
        leader_epoch,
        last_offset_delta: i32::try_from(last - first)
            .expect("a batch has fewer than 2^31 offsets"),
        ..EMPTY
    };
    assert!(first <= last, "a hole from {first} to {last}");
    with_header(&header, &[])
}

/// The header of a batch that says nothing.
pub const EMPTY: Header = Header {
    base_offset: 0,
    len: 0,
    leader_epoch: -1,
    magic: 2,
    crc: 0,
    attributes: 0,
    last_offset_delta: 0,
    base_timestamp: -1,
    max_timestamp: -1,
    producer_id: -1,
    producer_epoch: -1,
    base_sequence: -1,
    count: 0,
};

/// Puts a header before records that are packed as its attributes say. Length and checksum are set.
///
/// # Panics
/// If they pass 2 GiB.
pub fn with_header(header: &Header, packed: &[u8]) -> Batch {
    let mut out = Vec::with_capacity(HEADER_LEN + packed.len());
    out.resize(HEADER_LEN, 0);
    out.extend_from_slice(packed);
    in_place(header, out)
}

/// As [`with_header`], without a copy: the header replaces the first [`HEADER_LEN`] bytes of `batch`, and the records follow them.
///
/// # Panics
/// If `batch` is shorter than a header, or longer than 2 GiB.
pub fn in_place(header: &Header, mut batch: Vec<u8>) -> Batch {
    let len = i32::try_from(batch.len() - 12).expect("a batch fits 31 bits");
    let mut out = &mut batch[..HEADER_LEN];
    out.put_i64(header.base_offset);
    out.put_i32(len);
    out.put_i32(header.leader_epoch);
    out.put_i8(2);
    out.put_u32(0);
    out.put_i16(header.attributes);
    out.put_i32(header.last_offset_delta);
    out.put_i64(header.base_timestamp);
    out.put_i64(header.max_timestamp);
    out.put_i64(header.producer_id);
    out.put_i16(header.producer_epoch);
    out.put_i32(header.base_sequence);
    out.put_i32(header.count);
    let crc = crc32c::crc32c(&batch[CRC_FROM..]);
    batch[CRC_AT..CRC_FROM].copy_from_slice(&crc.to_be_bytes());
    let header = Header::parse(&batch).filter(|header| header.last_offset_delta >= 0);
    Batch::new(header.expect("what was just built is whole"), batch.into())
}

fn put_bytes(out: &mut Vec<u8>, bytes: Option<&[u8]>) {
    match bytes {
        None => put_varint(out, -1),
        Some(bytes) => {
            put_varint(out, bytes.len() as i64);
            out.extend_from_slice(bytes);
        }
    }
}

/// Appends a zig-zag variable-length integer of up to 64 bits.
fn put_varint(out: &mut Vec<u8>, value: i64) {
    let mut rest = ((value << 1) ^ (value >> 63)) as u64;
    while rest >= 0x80 {
        out.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    out.push(rest as u8);
}
