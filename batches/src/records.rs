//! Records with their headers, in and out of batches of any codec.

use std::fmt;

use bytes::{Buf, Bytes, BytesMut};
use highwater_core::Offset;
use highwater_core::records::build::{self, Producer};
use highwater_core::records::read::decode_varint;
use highwater_core::records::{
    Batch, Compression, HEADER_LEN, Header as BatchHeader, check_stored,
};

use crate::codec::{Unpackable, compressed_batch, pack, unpack};

/// Bytes of unpacked batches to which no more are added.
const ENOUGH: usize = 1 << 20;

/// One record.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Record {
    /// The offset. It is ignored when the record is written.
    pub offset: Offset,
    /// Milliseconds since the Unix epoch.
    pub timestamp: i64,
    /// The key, or null.
    pub key: Option<Bytes>,
    /// The value, or null.
    pub value: Option<Bytes>,
    /// The headers (KIP-82), in order. Names may repeat.
    pub headers: Vec<Header>,
}

/// A header of a record.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Header {
    /// The name. It should be UTF-8, but that is not checked.
    pub name: Bytes,
    /// The value, or null.
    pub value: Option<Bytes>,
}

/// A record whose headers are as they stand in its batch. Two bytes there make a [`Header`] of 64, and a small batch may unpack to millions.
pub(crate) struct Stored {
    pub(crate) offset: Offset,
    pub(crate) timestamp: i64,
    pub(crate) key: Option<Bytes>,
    pub(crate) value: Option<Bytes>,
    /// Their number, and each of them.
    headers: Bytes,
}

/// Why the records of a batch cannot be read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Unreadable {
    /// Its attributes name a codec that nobody knows.
    Codec,
    /// It cannot be unpacked.
    Packed(Unpackable),
    /// There are not as many records in it as it says, or one of them does not end where it should.
    Record,
}

impl fmt::Display for Unreadable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Codec => f.write_str("the batch has an unknown compression codec"),
            Self::Packed(why) => why.fmt(f),
            Self::Record => f.write_str("the batch has a malformed record"),
        }
    }
}

impl std::error::Error for Unreadable {}

/// Reads the records of a batch one by one; ends early, after one `Err`, at the first that is malformed.
#[derive(Clone, Debug)]
pub struct Records {
    rest: Bytes,
    left: i32,
    base_offset: Offset,
    base_timestamp: i64,
    append_time: Option<i64>,
}

impl Records {
    /// The records of `batch`, which may unpack to `limit` bytes.
    ///
    /// # Errors
    /// If it cannot be unpacked within the limit.
    pub fn of(batch: &Batch, limit: usize) -> Result<Self, Unreadable> {
        let header = batch.header();
        let codec = header.compression().ok_or(Unreadable::Codec)?;
        let packed = batch.bytes().slice(HEADER_LEN..);
        Ok(Self {
            rest: unpack(codec, &packed, limit).map_err(Unreadable::Packed)?,
            left: header.count,
            base_offset: header.base_offset,
            base_timestamp: header.base_timestamp,
            append_time: header.append_time(),
        })
    }

    /// The same records, in no more memory than their bytes take.
    pub(crate) fn stored(mut self) -> impl Iterator<Item = Result<Stored, Unreadable>> {
        std::iter::from_fn(move || {
            self.next_with(0, |record, headers| Stored {
                offset: record.offset,
                timestamp: record.timestamp,
                key: record.key,
                value: record.value,
                headers: headers.into_bytes(),
            })
        })
    }

    /// Returns the next record with only its first `max_headers` headers, because a small batch can decompress to millions of them.
    pub fn next_with_max_headers(
        &mut self,
        max_headers: usize,
    ) -> Option<Result<Record, Unreadable>> {
        self.next_with(max_headers, |record, _| record)
    }

    /// Passes the next record, and all its headers as they are stored, to `convert`.
    fn next_with<T>(
        &mut self,
        max_headers: usize,
        convert: impl FnOnce(Record, Cursor<'_>) -> T,
    ) -> Option<Result<T, Unreadable>> {
        if self.left <= 0 {
            return None;
        }
        self.left -= 1;
        let Some((record, headers, len)) = self.decode(max_headers) else {
            self.left = 0;
            return Some(Err(Unreadable::Record));
        };
        let converted = convert(record, headers);
        self.rest.advance(len);
        Some(Ok(converted))
    }

    /// Returns the first record of `self.rest`, its stored headers, and its length.
    fn decode(&self, max_headers: usize) -> Option<(Record, Cursor<'_>, usize)> {
        let mut all = Cursor {
            batch: &self.rest,
            rest: &self.rest,
        };
        let mut body = all.field()??;
        let _attributes = body.rest.split_off_first()?;
        let timestamp = self.base_timestamp.wrapping_add(body.varint()?);
        let mut record = Record {
            offset: self.base_offset.checked_add(body.varint()?)?,
            timestamp: self.append_time.unwrap_or(timestamp),
            key: body.field()?.map(Cursor::into_bytes),
            value: body.field()?.map(Cursor::into_bytes),
            headers: Vec::new(),
        };
        let headers = body;
        for _ in 0..body.varint()? {
            let (name, value) = (body.field()??, body.field()?);
            if record.headers.len() < max_headers {
                record.headers.push(Header {
                    name: name.into_bytes(),
                    value: value.map(Cursor::into_bytes),
                });
            }
        }
        let len = self.rest.len() - all.rest.len();
        body.rest.is_empty().then_some((record, headers, len))
    }
}

/// A part of a batch. It borrows, because each [`Bytes`] costs two atomic operations.
#[derive(Clone, Copy)]
struct Cursor<'a> {
    batch: &'a Bytes,
    rest: &'a [u8],
}

impl Cursor<'_> {
    fn varint(&mut self) -> Option<i64> {
        let (value, len) = decode_varint(self.rest)?;
        self.rest = &self.rest[len..];
        Some(value)
    }

    /// Reads a length, and that many bytes. Returns `Some(None)` for null.
    fn field(&mut self) -> Option<Option<Self>> {
        let Ok(len) = usize::try_from(self.varint()?) else {
            return Some(None);
        };
        let rest = self.rest.split_off(..len)?;
        Some(Some(Self { rest, ..*self }))
    }

    fn into_bytes(self) -> Bytes {
        self.batch.slice_ref(self.rest)
    }
}

impl Iterator for Records {
    type Item = Result<Record, Unreadable>;

    fn next(&mut self) -> Option<Self::Item> {
        self.next_with_max_headers(usize::MAX)
    }
}

/// Builds a batch of `records`, with base offset 0.
///
/// # Panics
/// If there are no records, or their bytes pass 2 GiB.
pub fn batch(records: &[Record], producer: Producer, codec: Compression) -> Bytes {
    assert!(!records.is_empty(), "a batch has at least one record");
    let stamps = records.iter().map(|record| record.timestamp);
    let count = i32::try_from(records.len()).expect("records of one batch fit 31 bits");
    let header = BatchHeader {
        attributes: codec as i16,
        last_offset_delta: count - 1,
        base_timestamp: records[0].timestamp,
        max_timestamp: stamps.max().unwrap_or_default(),
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        base_sequence: producer.sequence,
        count,
        ..build::EMPTY
    };
    // Headers are rare, and may make it grow.
    let size =
        |record: &Record| 16 + len_of(record.key.as_deref()) + len_of(record.value.as_deref());
    let mut out = Vec::with_capacity(HEADER_LEN + records.iter().map(size).sum::<usize>());
    out.resize(HEADER_LEN, 0);
    let mut headers = Vec::new();
    for (delta, record) in (0..).zip(records) {
        headers.clear();
        put_varint(&mut headers, record.headers.len() as i64);
        for header in &record.headers {
            put_field(&mut headers, Some(&header.name));
            put_field(&mut headers, header.value.as_deref());
        }
        let deltas = [record.timestamp.wrapping_sub(header.base_timestamp), delta];
        let fields = [record.key.as_deref(), record.value.as_deref()];
        put_record(&mut out, deltas, fields, &headers);
    }
    let batch = match codec {
        Compression::None => build::in_place(&header, out),
        _ => build::with_header(&header, &pack(codec, &out[HEADER_LEN..])),
    };
    batch.bytes().clone()
}

/// Builds the batch with this header and these records, each with its offset relative to the first. They are packed as the header
/// says.
pub(crate) fn packed(header: &BatchHeader, records: impl Iterator<Item = (i64, Stored)>) -> Batch {
    let mut plain = Vec::new();
    for (delta, record) in records {
        let deltas = [record.timestamp.wrapping_sub(header.base_timestamp), delta];
        let fields = [record.key.as_deref(), record.value.as_deref()];
        put_record(&mut plain, deltas, fields, &record.headers);
    }
    compressed_batch(header, None, &plain)
}

/// True if any of these batches is compressed.
pub fn any_compressed(mut batches: &[u8]) -> bool {
    while let Some(header) = BatchHeader::parse(batches) {
        if header.compression() != Some(Compression::None) {
            return true;
        }
        batches = batches.get(header.len as usize..).unwrap_or_default();
    }
    false
}

/// Whole batches, each as it would be if its producer had not compressed it. One that cannot be unpacked, or comes to more than
/// `limit` bytes, stays as it is. Those that follow once there is a megabyte are left out: a few bytes may hold many that are large.
pub fn uncompressed(mut batches: Bytes, limit: usize) -> Bytes {
    let mut out = BytesMut::new();
    let whole = batches.clone();
    while out.len() < ENOUGH
        && let Some(batch) = check_stored(&batches)
    {
        let header = *batch.header();
        let bytes = batches.split_to(header.len as usize);
        let codec = header
            .compression()
            .filter(|codec| *codec != Compression::None);
        let plain = codec.and_then(|codec| unpack(codec, &bytes.slice(HEADER_LEN..), limit).ok());
        match plain {
            Some(plain) => {
                let header = header.with_compression(Compression::None);
                out.extend_from_slice(build::with_header(&header, &plain).bytes());
            }
            // Most are not compressed: then nothing is copied.
            None if out.is_empty() && batches.is_empty() => return whole,
            None => out.extend_from_slice(&bytes),
        }
    }
    out.freeze()
}

/// Appends a record. `deltas` are those of its timestamp and its offset, `fields` are its key and value, and `headers` are encoded.
fn put_record(out: &mut Vec<u8>, deltas: [i64; 2], fields: [Option<&[u8]>; 2], headers: &[u8]) {
    let field_len = |field| varint_len(length_prefix(field)) + len_of(field);
    let numbers = varint_len(deltas[0]) + varint_len(deltas[1]);
    let len = 1 + numbers + field_len(fields[0]) + field_len(fields[1]) + headers.len();
    put_varint(out, len as i64);
    // The attributes are unused.
    out.push(0);
    deltas.into_iter().for_each(|delta| put_varint(out, delta));
    fields.into_iter().for_each(|field| put_field(out, field));
    out.extend_from_slice(headers);
}

fn len_of(field: Option<&[u8]>) -> usize {
    field.map_or(0, <[u8]>::len)
}

fn length_prefix(field: Option<&[u8]>) -> i64 {
    field.map_or(-1, |field| field.len() as i64)
}

fn put_field(out: &mut Vec<u8>, field: Option<&[u8]>) {
    put_varint(out, length_prefix(field));
    out.extend_from_slice(field.unwrap_or_default());
}

fn zigzag(value: i64) -> u64 {
    ((value << 1) ^ (value >> 63)) as u64
}

fn varint_len(value: i64) -> usize {
    (zigzag(value) | 1).ilog2() as usize / 7 + 1
}

fn put_varint(out: &mut Vec<u8>, value: i64) {
    let mut rest = zigzag(value);
    while rest >= 0x80 {
        out.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    out.push(rest as u8);
}

#[cfg(test)]
mod tests {
    use highwater_core::records::{self, check_client};
    use proptest::prelude::*;

    use super::*;

    fn bytes() -> impl Strategy<Value = Option<Bytes>> {
        let some = proptest::collection::vec(any::<u8>(), 0..200).prop_map(Bytes::from);
        proptest::option::of(some)
    }

    fn record() -> impl Strategy<Value = Record> {
        let header =
            (proptest::collection::vec(any::<u8>(), 0..20), bytes()).prop_map(|(name, value)| {
                Header {
                    name: name.into(),
                    value,
                }
            });
        let headers = proptest::collection::vec(header, 0..4);
        (0..i64::MAX / 2, bytes(), bytes(), headers).prop_map(|(timestamp, key, value, headers)| {
            Record {
                offset: 0,
                timestamp,
                key,
                value,
                headers,
            }
        })
    }

    proptest! {
        #[test]
        fn what_is_written_is_taken_and_read(mut records in proptest::collection::vec(record(), 1..40), attributes in 0..5i16) {
            let codec = [Compression::None, Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd][attributes as usize];
            let made = batch(&records, Producer { id: 7, epoch: 1, sequence: 5 }, codec);
            let checked = check_client(&made).expect("a broker takes it");
            prop_assert_eq!(checked.header().attributes, attributes);
            for (offset, record) in records.iter_mut().enumerate() {
                record.offset = offset as i64;
            }
            let read: Result<Vec<_>, _> = Records::of(&checked, 1 << 20).expect("it unpacks").collect();
            prop_assert_eq!(&read.expect("all can be read"), &records);
            let twice: Bytes = [&made[..], &made].concat().into();
            let plain = uncompressed(twice.clone(), 1 << 20);
            prop_assert!(codec != Compression::None || plain == twice);
            let first = check_stored(&plain).expect("it is whole");
            prop_assert_eq!(plain.len(), 2 * first.len() as usize);
            prop_assert_eq!(first.header().compression(), Some(Compression::None));
            let read = highwater_core::records::read::Records::of(&first);
            prop_assert_eq!(read.filter_map(Result::ok).count(), records.len());
            prop_assert_eq!(uncompressed(twice.clone(), 0).len(), if codec == Compression::None { plain.len() } else { twice.len() });
        }
    }

    #[test]
    fn many_bombs_come_to_no_more_than_one() {
        let record = Record {
            value: Some(vec![0; 2 * ENOUGH].into()),
            ..Record::default()
        };
        let bomb = batch(&[record], Producer::NONE, Compression::Gzip);
        let plain = uncompressed(bomb.repeat(10).into(), 64 * ENOUGH);
        assert!(plain.len() < 3 * ENOUGH, "{}", plain.len());
        let next = check_stored(&plain).map(|batch| batch.len() as usize);
        assert_eq!(next, Some(plain.len()));
        assert!(any_compressed(&bomb) && !any_compressed(&plain));
    }

    #[test]
    fn batches_that_were_compressed_keep_their_places_among_others() {
        let of = |codecs: [Compression; 2]| {
            let one = |(timestamp, codec)| {
                let record = Record {
                    timestamp,
                    ..Record::default()
                };
                batch(&[record], Producer::NONE, codec)
            };
            Bytes::from_iter((0..).zip(codecs).flat_map(one))
        };
        let (plain, packed) = (Compression::None, Compression::Snappy);
        for mixed in [of([plain, packed]), of([packed, plain])] {
            assert!(any_compressed(&mixed));
            assert_eq!(uncompressed(mixed, 1000), of([plain, plain]));
        }
    }

    #[test]
    fn a_length_that_is_not_true_is_found() {
        let header = BatchHeader {
            count: 1,
            ..build::EMPTY
        };
        // Six bytes are a record with neither key nor value.
        for len in [-1, 0, 5, 7, 8] {
            let mut records = Vec::new();
            put_varint(&mut records, len);
            records.extend([0, 0, 0, 1, 1, 0, 0]);
            let read = Records::of(&build::with_header(&header, &records), 1000);
            let read: Vec<_> = read.expect("it is not packed").collect();
            assert_eq!(read, [Err(Unreadable::Record)], "{len}");
        }
    }

    #[test]
    fn a_count_that_is_not_true_is_found() {
        let one = [Record::default()];
        let mut lying = batch(&one, Producer::NONE, Compression::None).to_vec();
        lying[57..61].copy_from_slice(&i32::MAX.to_be_bytes());
        let crc = records::crc(&lying[21..]);
        lying[17..21].copy_from_slice(&crc.to_be_bytes());
        let lying = check_stored(&lying.into()).expect("its checksum is right");
        let mut read = Records::of(&lying, 1000).expect("it is not packed");
        assert!(matches!(read.next(), Some(Ok(_))));
        assert_eq!(read.next(), Some(Err(Unreadable::Record)));
        assert_eq!(read.next(), None);
    }
}
