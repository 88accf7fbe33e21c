//! Batches as their topic demands them.

use bytes::Bytes;
use highwater_core::ErrorCode;
use highwater_core::records::build::with_header;
use highwater_core::records::{Batch, Compression, HEADER_LEN};
use highwater_core::replica::Demands;

use crate::UNPACKED;
use crate::codec::{Unpackable, compressed_batch, unpack};
use crate::decoder::{Framing, decode};
use crate::summary::summarize;

/// Looks into a client's batch, and makes another of its records if their topic demands it; `None` if it is right as it is. If a record
/// lacks the key that it needs, all come back uncompressed, whatever the topic demands: so the core sees which it is. No batch comes
/// back that is larger than the topic takes.
///
/// # Errors
/// The error code that refuses it: it cannot be unpacked, its records are not what its header says, or they are too large.
pub fn meet(batch: &Batch, demands: Demands) -> Result<Option<Bytes>, ErrorCode> {
    meet_at_level(batch, demands, None)
}

/// Does what [`meet`] does, and recompresses at `level`, the topic's `compression.*.level`. `None` selects the codec's default.
///
/// # Errors
/// As [`meet`].
pub fn meet_at_level(
    batch: &Batch,
    demands: Demands,
    level: Option<i32>,
) -> Result<Option<Bytes>, ErrorCode> {
    meet_with(
        batch,
        demands,
        Options {
            level,
            max_record_bytes: None,
        },
    )
}

/// Topic configs that apply to a batch once it is decompressed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Options {
    /// `compression.*.level`, or `None` for the codec's default.
    pub level: Option<i32>,
    /// `max.decompressed.message.bytes`, or `None` for no limit.
    pub max_record_bytes: Option<u32>,
}

/// Does what [`meet`] does, with `options`.
///
/// # Errors
/// As [`meet`].
pub fn meet_with(
    batch: &Batch,
    demands: Demands,
    options: Options,
) -> Result<Option<Bytes>, ErrorCode> {
    meet_within(batch, demands, options, UNPACKED)
}

/// Does what [`meet_with`] does, and decompresses at most `max_bytes`.
///
/// # Errors
/// As [`meet`]. `MESSAGE_TOO_LARGE` if the batch decompresses to more.
pub fn meet_within(
    batch: &Batch,
    demands: Demands,
    options: Options,
    max_bytes: usize,
) -> Result<Option<Bytes>, ErrorCode> {
    let validated = validate(batch, demands, options, max_bytes)?.batch;
    Ok((validated.header() != batch.header()).then(|| validated.bytes().clone()))
}

/// A batch whose records were validated.
#[derive(Debug)]
pub struct Validated {
    /// It knows its records' timestamps and keys, and has the right max timestamp.
    pub batch: Batch,
    /// True if the records were compressed again or decompressed, so that the batch may be larger than the client's.
    pub is_converted: bool,
}

/// Does what [`meet_within`] does. Only a conversion holds the decompressed records in memory.
///
/// # Errors
/// As [`meet_within`].
pub fn validate(
    batch: &Batch,
    demands: Demands,
    options: Options,
    max_bytes: usize,
) -> Result<Validated, ErrorCode> {
    let header = batch.header();
    let from = header
        .compression()
        .ok_or(ErrorCode::UnsupportedCompressionType)?;
    let to = demands.compression.unwrap_or(from);
    let uncompressed_limit = max_bytes.min(demands.max_bytes as usize);
    let limit = match to {
        Compression::None => uncompressed_limit,
        _ => max_bytes,
    };
    let error_code = |error| match error {
        Unpackable::Larger(_) => ErrorCode::MessageTooLarge,
        Unpackable::Malformed(_) => ErrorCode::InvalidRecord,
    };
    let body = batch.bytes().slice(HEADER_LEN..);
    let (summary, framing) =
        decode(from, &body, limit, |stream| summarize(header, stream)).map_err(error_code)?;
    let max_record = options
        .max_record_bytes
        .filter(|_| from != Compression::None);
    if framing == Framing::Unreadable
        || max_record.is_some_and(|max| summary.largest_record > max as usize)
    {
        return Err(ErrorCode::InvalidRecord);
    }
    let batch = batch.clone().with_summary(&summary);
    let header = batch.header();
    let converted = |batch: Batch| {
        (batch.len() <= demands.max_bytes).then(|| Validated {
            batch: batch.with_summary(&summary),
            is_converted: true,
        })
    };
    if demands.keys && batch.lacks_key() {
        let records = unpack(from, &body, uncompressed_limit).ok();
        let header = header.with_compression(Compression::None);
        return (records.and_then(|records| converted(with_header(&header, &records))))
            .ok_or(ErrorCode::InvalidRecord);
    }
    if from == to && framing == Framing::Portable {
        return Ok(Validated {
            batch,
            is_converted: false,
        });
    }
    let records = unpack(from, &body, limit).map_err(error_code)?;
    converted(compressed_batch(
        &header.with_compression(to),
        options.level,
        &records,
    ))
    .ok_or(ErrorCode::MessageTooLarge)
}

#[cfg(test)]
mod tests {
    use highwater_core::records::build::Producer;
    use highwater_core::records::check_client;

    use super::*;
    use crate::{Record, Records, batch};

    const CODECS: [Compression; 5] = [
        Compression::None,
        Compression::Gzip,
        Compression::Snappy,
        Compression::Lz4,
        Compression::Zstd,
    ];

    fn record(key: Option<&'static [u8]>, value: &'static [u8]) -> Record {
        Record {
            timestamp: 7,
            key: key.map(Bytes::from_static),
            value: Some(Bytes::from_static(value)),
            ..Record::default()
        }
    }

    fn sent(records: &[Record], codec: Compression) -> Batch {
        let producer = Producer {
            id: 3,
            epoch: 1,
            sequence: 8,
        };
        check_client(&batch(records, producer, codec)).expect("a client may send it")
    }

    fn demands(compression: Option<Compression>, keys: bool) -> Demands {
        Demands {
            compression,
            keys,
            max_bytes: 10_000,
        }
    }

    #[test]
    fn records_are_packed_as_their_topic_demands() {
        let records = [record(Some(b"k"), &[1; 300]), record(None, b"two")];
        for (from, to) in CODECS.iter().flat_map(|from| CODECS.map(|to| (*from, to))) {
            let sent = sent(&records, from);
            let made = meet(&sent, demands(Some(to), false)).expect("it is taken");
            let made = made.unwrap_or_else(|| sent.bytes().clone());
            let made = check_client(&made).expect("it is whole");
            assert_eq!(made.header().compression(), Some(to), "{from:?}");
            assert_eq!(made.header().base_sequence, 8);
            let read = |batch| -> Vec<Record> {
                let records = Records::of(batch, 10_000).expect("it can be unpacked");
                records.map(|one| one.expect("it can be read")).collect()
            };
            assert_eq!(read(&made), read(&sent), "{from:?} to {to:?}");
        }
    }

    #[test]
    fn a_missing_key_is_found_though_it_is_packed() {
        for codec in &CODECS[1..] {
            let keyed = sent(&[record(Some(b"k"), b"one")], *codec);
            assert_eq!(meet(&keyed, demands(None, true)), Ok(None));
            let both = [record(Some(b"k"), b"one"), record(None, b"two")];
            let made = meet(&sent(&both, *codec), demands(Some(*codec), true));
            let made = made
                .expect("that is for the core to refuse")
                .expect("another");
            let made = check_client(&made).expect("it is whole");
            assert!(made.lacks_key());
            assert_eq!(made.header().compression(), Some(Compression::None));
        }
    }

    #[test]
    fn nothing_comes_back_that_is_too_large() {
        let large: Vec<u8> = (0..5_000u32).flat_map(|n| (n * n).to_be_bytes()).collect();
        let mut large = Record {
            value: Some(large.into()),
            ..Record::default()
        };
        let table = demands(None, true);
        let keyless = sent(&[large.clone()], Compression::Gzip);
        assert_eq!(meet(&keyless, table), Err(ErrorCode::InvalidRecord));
        large.key = Some(Bytes::from_static(b"k"));
        let keyed = sent(&[large], Compression::Gzip);
        assert_eq!(meet(&keyed, table), Ok(None));
        let packed = demands(Some(Compression::Lz4), true);
        assert_eq!(meet(&keyed, packed), Err(ErrorCode::MessageTooLarge));
    }

    #[test]
    fn a_batch_may_be_as_large_as_its_topic_allows() {
        let records = [record(Some(b"k"), &[1; 300])];
        let size = sent(&records, Compression::None).len();
        let taken = |max_bytes| {
            let demands = Demands {
                max_bytes,
                ..demands(Some(Compression::None), false)
            };
            meet(&sent(&records, Compression::Lz4), demands).is_ok()
        };
        assert_eq!([size, size - 1].map(taken), [true, false]);
    }

    #[test]
    fn a_compressed_record_may_be_as_large_as_its_topic_allows() {
        let batch = sent(
            &[record(None, &[1; 300]), record(None, &[1; 300])],
            Compression::Gzip,
        );
        let taken = |max| {
            meet_with(
                &batch,
                demands(None, false),
                Options {
                    level: None,
                    max_record_bytes: Some(max),
                },
            )
        };
        assert_eq!(
            [310, 300].map(taken),
            [Ok(None), Err(ErrorCode::InvalidRecord)]
        );
    }

    #[test]
    fn framings_are_accepted_as_kafka_accepts_them() {
        use std::io::Write as _;

        let plain = sent(&[record(Some(b"k"), &[1; 300])], Compression::None);
        let records = &plain.bytes()[HEADER_LEN..];
        let pack = |codec, bytes| crate::pack(codec, bytes).to_vec();
        let halves = |codec| [pack(codec, &records[..9]), pack(codec, &records[9..])].concat();
        let skippable = b"\x50\x2a\x4d\x18\x01\0\0\0x".to_vec();
        let linked =
            lz4_flex::frame::FrameInfo::new().block_mode(lz4_flex::frame::BlockMode::Linked);
        let mut linked = lz4_flex::frame::FrameEncoder::with_frame_info(linked, Vec::new());
        linked.write_all(records).expect("it is in memory");
        for (codec, body, is_accepted) in [
            (
                Compression::Gzip,
                [halves(Compression::Gzip), vec![0; 7]].concat(),
                true,
            ),
            (Compression::Snappy, halves(Compression::Snappy), true),
            (
                Compression::Zstd,
                [skippable, halves(Compression::Zstd)].concat(),
                true,
            ),
            (
                Compression::Lz4,
                linked.finish().expect("it is in memory"),
                false,
            ),
        ] {
            let batch = with_header(&plain.header().with_compression(codec), &body);
            assert_eq!(
                meet(&batch, demands(None, true)).is_ok(),
                is_accepted,
                "{codec:?}"
            );
        }
    }

    #[test]
    fn only_framings_that_java_and_librdkafka_read_are_stored() {
        use Compression::{Gzip, Lz4, Snappy};

        let plain = sent(&[record(Some(b"k"), &[1; 300])], Compression::None);
        let records = &plain.bytes()[HEADER_LEN..];
        let pack = |codec| crate::pack(codec, records).to_vec();
        let halves = |codec| {
            [
                crate::pack(codec, &records[..9]),
                crate::pack(codec, &records[9..]),
            ]
            .concat()
        };
        let unclosed = pack(Lz4)[..pack(Lz4).len() - 4].to_vec();
        let block = lz4_flex::block::compress(records);
        let legacy = [
            &b"\x02\x21\x4c\x18"[..],
            &(block.len() as u32).to_le_bytes(),
            &block,
        ]
        .concat();
        let mut version_zero = pack(Snappy);
        version_zero[11] = 0;
        let with_body =
            |codec, body: &[u8]| with_header(&plain.header().with_compression(codec), body);
        let stored = |codec, body: Vec<u8>| meet(&with_body(codec, &body), demands(None, false));
        for (codec, body) in [
            (Lz4, unclosed.clone()),
            (Lz4, legacy),
            (Snappy, version_zero),
        ] {
            assert_eq!(
                stored(codec, body),
                Err(ErrorCode::InvalidRecord),
                "{codec:?}"
            );
        }
        for (codec, body) in [
            (Gzip, halves(Gzip)),
            (Snappy, halves(Snappy)),
            (Lz4, [pack(Lz4), vec![0]].concat()),
            (Lz4, [unclosed, vec![0, 0, 0, 0x80]].concat()),
        ] {
            let portable = with_body(codec, &pack(codec)).bytes().clone();
            assert_eq!(stored(codec, body), Ok(Some(portable)), "{codec:?}");
            assert_eq!(stored(codec, pack(codec)), Ok(None));
        }
    }

    #[test]
    fn timestamps_inside_a_compressed_batch_count() {
        let records = [5, 9, 2].map(|timestamp| Record {
            timestamp,
            ..record(None, b"value")
        });
        for (from, to, in_header) in [
            (Compression::Gzip, None, -1),
            (Compression::Lz4, None, 2),
            (Compression::Zstd, Some(Compression::Snappy), 100),
        ] {
            let batch = sent(&records, from).with_max_timestamp(in_header);
            let validated =
                validate(&batch, demands(to, false), Options::default(), UNPACKED).unwrap();
            assert_eq!(validated.is_converted, to.is_some());
            assert_eq!(validated.batch.min_timestamp(), 2);
            assert_eq!(
                check_client(validated.batch.bytes())
                    .unwrap()
                    .header()
                    .max_timestamp,
                9
            );
        }
    }

    #[test]
    fn what_is_not_what_it_says_is_refused() {
        let zeros = [record(Some(b"k"), &[0; 20_000])];
        let bomb = sent(&zeros, Compression::Gzip);
        let plain = demands(Some(Compression::None), false);
        assert_eq!(meet(&bomb, plain), Err(ErrorCode::MessageTooLarge));
        let header = bomb.header().with_compression(Compression::Zstd);
        let lying = with_header(&header, &bomb.bytes()[HEADER_LEN..]);
        assert_eq!(meet(&lying, plain), Err(ErrorCode::InvalidRecord));
        let header = highwater_core::records::Header {
            count: 2,
            last_offset_delta: 1,
            ..*bomb.header()
        };
        let miscounted = with_header(&header, &bomb.bytes()[HEADER_LEN..]);
        assert_eq!(
            meet(&miscounted, demands(None, true)),
            Err(ErrorCode::InvalidRecord)
        );
    }
}
