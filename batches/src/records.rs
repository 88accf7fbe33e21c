//! Records with their headers, in and out of batches of any codec.

use std::fmt;

use bytes::{BufMut, Bytes, BytesMut};
use highwater_core::Offset;
use highwater_core::records::build::{self, Producer};
use highwater_core::records::read::{field, varint};
use highwater_core::records::{
    Batch, Compression, HEADER_LEN, Header as BatchHeader, check_stored,
};

use crate::codec::{Unpackable, compressed_batch, unpack};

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

impl From<&Record> for Stored {
    fn from(record: &Record) -> Self {
        let mut headers = BytesMut::new();
        put_varint(&mut headers, record.headers.len() as i64);
        for header in &record.headers {
            put_field(&mut headers, Some(&header.name));
            put_field(&mut headers, header.value.as_deref());
        }
        Self {
            offset: record.offset,
            timestamp: record.timestamp,
            key: record.key.clone(),
            value: record.value.clone(),
            headers: headers.freeze(),
        }
    }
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
        std::iter::from_fn(move || self.next_with(drop))
    }

    /// Returns the next record with only its first `max_headers` headers, because a small batch can decompress to millions of them.
    pub fn next_with_max_headers(
        &mut self,
        max_headers: usize,
    ) -> Option<Result<Record, Unreadable>> {
        let mut headers = Vec::new();
        let stored = self
            .next_with(|header| headers.extend((headers.len() < max_headers).then_some(header)))?;
        Some(stored.map(|stored| Record {
            offset: stored.offset,
            timestamp: stored.timestamp,
            key: stored.key,
            value: stored.value,
            headers,
        }))
    }

    /// The next record, whose headers are shown to `each`.
    fn next_with(&mut self, each: impl FnMut(Header)) -> Option<Result<Stored, Unreadable>> {
        if self.left <= 0 {
            return None;
        }
        self.left -= 1;
        let record = self.one(each);
        if record.is_none() {
            self.left = 0;
        }
        Some(record.ok_or(Unreadable::Record))
    }

    fn one(&mut self, mut each: impl FnMut(Header)) -> Option<Stored> {
        let len = usize::try_from(varint(&mut self.rest)?).ok()?;
        if len == 0 || len > self.rest.len() {
            return None;
        }
        let mut body = self.rest.split_to(len);
        let _attributes = body.split_to(1);
        let timestamp = self.base_timestamp.wrapping_add(varint(&mut body)?);
        let offset = self.base_offset.checked_add(varint(&mut body)?)?;
        let (key, value) = (field(&mut body)?, field(&mut body)?);
        let headers = body.clone();
        for _ in 0..varint(&mut body)? {
            let name = field(&mut body)??;
            let value = field(&mut body)?;
            each(Header { name, value });
        }
        body.is_empty().then_some(Stored {
            offset,
            timestamp: self.append_time.unwrap_or(timestamp),
            key,
            value,
            headers,
        })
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
    let records = records.iter().map(Stored::from);
    packed(&header, (0..).zip(records)).bytes().clone()
}

/// Builds the batch with this header and these records, each with its offset relative to the first. They are packed as the header
/// says.
pub(crate) fn packed(header: &BatchHeader, records: impl Iterator<Item = (i64, Stored)>) -> Batch {
    let mut plain = BytesMut::new();
    let mut body = BytesMut::new();
    for (delta, record) in records {
        body.clear();
        put_record(&mut body, &record, header.base_timestamp, delta);
        put_varint(&mut plain, body.len() as i64);
        plain.put_slice(&body);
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

fn put_record(body: &mut BytesMut, record: &Stored, base_timestamp: i64, delta: i64) {
    body.put_i8(0);
    put_varint(body, record.timestamp.wrapping_sub(base_timestamp));
    put_varint(body, delta);
    put_field(body, record.key.as_deref());
    put_field(body, record.value.as_deref());
    body.put_slice(&record.headers);
}

fn put_field(out: &mut BytesMut, field: Option<&[u8]>) {
    put_varint(out, field.map_or(-1, |field| field.len() as i64));
    out.put_slice(field.unwrap_or_default());
}

fn put_varint(out: &mut BytesMut, value: i64) {
    let mut rest = ((value << 1) ^ (value >> 63)) as u64;
    while rest >= 0x80 {
        out.put_u8(rest as u8 | 0x80);
        rest >>= 7;
    }
    out.put_u8(rest as u8);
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
            let mut records = BytesMut::new();
            put_varint(&mut records, len);
            records.put_slice(&[0, 0, 0, 1, 1, 0, 0]);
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
