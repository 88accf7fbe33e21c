//! Packing and unpacking, in the framings that Kafka's own clients use.

use std::fmt;
use std::io::{self, Write};

use bytes::Bytes;
use flate2::write::GzEncoder;
use highwater_core::records::build::with_header;
use highwater_core::records::{Batch, Compression, Header};
use lz4_flex::frame::{BlockMode, BlockSize, FrameEncoder, FrameInfo};

use crate::decoder::{XERIAL, decode};

/// Bytes that go into one block of a framed snappy stream.
const SNAPPY_BLOCK: usize = 32 * 1024;

/// The default of `compression.lz4.level`. Kafka uses the fast compressor at this level, and LZ4 HC at all others.
const LZ4_DEFAULT_LEVEL: i32 = 9;

/// Why bytes cannot be unpacked.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Unpackable {
    /// They come to more bytes than the limit.
    Larger(usize),
    /// They are not what their codec makes; the text says more.
    Malformed(String),
}

impl fmt::Display for Unpackable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Larger(limit) => write!(f, "the batch decompresses to more than {limit} bytes"),
            Self::Malformed(why) => write!(f, "the batch cannot be decompressed: {why}"),
        }
    }
}

impl std::error::Error for Unpackable {}

/// Unpacks what follows a batch's header. Whatever `packed` claims, no more than `limit` bytes come of it, and little more
/// memory than that is taken, but for the window that a frame of zstd asks for: up to 128 MiB.
///
/// # Errors
/// If it comes to more than `limit` bytes, or is malformed.
pub fn unpack(codec: Compression, packed: &Bytes, limit: usize) -> Result<Bytes, Unpackable> {
    if codec == Compression::None && packed.len() <= limit {
        return Ok(packed.clone());
    }
    let mut out = Vec::new();
    decode(codec, packed, limit, |stream| stream.read_to_end(&mut out))?;
    Ok(out.into())
}

/// Packs `plain` so that every client of Kafka's can read it.
///
/// # Panics
/// Never: a buffer in memory takes whatever is written to it.
pub fn pack(codec: Compression, plain: &[u8]) -> Bytes {
    compress(codec, None, plain)
        .expect("a buffer in memory takes what is written")
        .into()
}

/// Builds the batch with this header from its uncompressed records. `level` is the codec's
/// `compression.*.level`, or `None` for the default.
///
/// The result may replace acknowledged data on every replica, and its CRC cannot show an encoder's
/// bug. So this decompresses what it compressed, and returns an uncompressed batch if the two differ.
pub(crate) fn compressed_batch(header: &Header, level: Option<i32>, records: &[u8]) -> Batch {
    let codec = header.compression().unwrap_or(Compression::None);
    let compressed = (codec != Compression::None).then(|| compress(codec, level, records).ok());
    verified_batch(header, records, compressed.flatten().map(Bytes::from))
}

fn verified_batch(header: &Header, records: &[u8], compressed: Option<Bytes>) -> Batch {
    let round_trips = |compressed: &Bytes| {
        let decompress = |codec| unpack(codec, compressed, records.len()).ok();
        header.compression().and_then(decompress).as_deref() == Some(records)
    };
    match compressed.filter(round_trips) {
        Some(compressed) => with_header(header, &compressed),
        None => with_header(&header.with_compression(Compression::None), records),
    }
}

fn compress(codec: Compression, level: Option<i32>, plain: &[u8]) -> io::Result<Vec<u8>> {
    match codec {
        Compression::None => Ok(plain.to_vec()),
        Compression::Gzip => gzipped(plain, level),
        Compression::Snappy => snapped(plain),
        Compression::Lz4 => match level.filter(|&level| level != LZ4_DEFAULT_LEVEL) {
            Some(level) => lz4_high_compression(plain, level),
            None => framed(plain),
        },
        Compression::Zstd => {
            zstd::bulk::compress(plain, level.unwrap_or(zstd::DEFAULT_COMPRESSION_LEVEL))
        }
    }
}

fn gzipped(plain: &[u8], level: Option<i32>) -> io::Result<Vec<u8>> {
    // -1 selects the default.
    let level = level.and_then(|level| u32::try_from(level).ok());
    let level = level.map(|level| flate2::Compression::new(level.min(9)));
    let mut encoder = GzEncoder::new(Vec::new(), level.unwrap_or_default());
    encoder.write_all(plain)?;
    encoder.finish()
}

fn snapped(plain: &[u8]) -> io::Result<Vec<u8>> {
    let mut out = XERIAL.to_vec();
    for piece in plain.chunks(SNAPPY_BLOCK) {
        let block = snap::raw::Encoder::new()
            .compress_vec(piece)
            .map_err(io::Error::other)?;
        out.extend_from_slice(&(block.len() as u32).to_be_bytes());
        out.extend_from_slice(&block);
    }
    Ok(out)
}

/// Blocks of 64 KiB that know nothing of each other: Kafka's Java clients read no others.
fn framed(plain: &[u8]) -> io::Result<Vec<u8>> {
    let info = FrameInfo::new()
        .block_mode(BlockMode::Independent)
        .block_size(BlockSize::Max64KB);
    let mut encoder = FrameEncoder::with_frame_info(info, Vec::new());
    encoder.write_all(plain)?;
    encoder.finish().map_err(io::Error::other)
}

/// Writes the same framing as [`framed`], with LZ4 HC.
fn lz4_high_compression(plain: &[u8], level: i32) -> io::Result<Vec<u8>> {
    let mut encoder = lz4::EncoderBuilder::new()
        .block_mode(lz4::BlockMode::Independent)
        .block_size(lz4::BlockSize::Max64KB)
        .block_checksum(lz4::liblz4::BlockChecksum::NoBlockChecksum)
        .checksum(lz4::ContentChecksum::NoChecksum)
        .level(level.unsigned_abs())
        .build(Vec::new())?;
    encoder.write_all(plain)?;
    let (frame, finished) = encoder.finish();
    finished.map(|()| frame)
}

#[cfg(test)]
mod tests {
    use highwater_core::records::build::EMPTY;
    use proptest::prelude::*;

    use super::*;

    const CODECS: [Compression; 5] = [
        Compression::None,
        Compression::Gzip,
        Compression::Snappy,
        Compression::Lz4,
        Compression::Zstd,
    ];

    proptest! {
        #[test]
        fn what_is_packed_is_unpacked(words in proptest::collection::vec(0u16..500, 0..60_000)) {
            let plain: Vec<u8> = words.iter().flat_map(|word| word.to_be_bytes()).collect();
            for codec in CODECS {
                let packed = pack(codec, &plain);
                prop_assert_eq!(&unpack(codec, &packed, plain.len()).expect("it fits")[..], &plain[..]);
                if !plain.is_empty() {
                    let limit = plain.len() - 1;
                    prop_assert_eq!(unpack(codec, &packed, limit), Err(Unpackable::Larger(limit)));
                }
            }
        }

        #[test]
        fn noise_is_refused_or_bounded(noise in proptest::collection::vec(any::<u8>(), 0..300), framed in any::<bool>()) {
            let noise = if framed { [&XERIAL[..], &noise].concat() } else { noise };
            for codec in CODECS {
                if let Ok(plain) = unpack(codec, &Bytes::from(noise.clone()), 1000) {
                    prop_assert!(plain.len() <= 1000);
                }
            }
        }
    }

    #[test]
    fn output_that_does_not_round_trip_is_not_stored() {
        let records = b"acknowledged records".repeat(10);
        for &codec in &CODECS[1..] {
            let header = EMPTY.with_compression(codec);
            let good = pack(codec, &records);
            let stored = |compressed| verified_batch(&header, &records, compressed);
            assert_eq!(stored(Some(good.clone())), with_header(&header, &good));
            let truncated = good.slice(..good.len() / 2);
            for bad in [None, Some(truncated), Some(pack(codec, b"other records"))] {
                assert_eq!(stored(bad), with_header(&EMPTY, &records), "{codec:?}");
            }
        }
    }

    #[test]
    fn a_higher_level_compresses_better() {
        let lines = (0..20_000u32).map(|n| format!("order {} of {}\n", n * n % 977, n % 131));
        let records = lines.collect::<String>().into_bytes();
        for (codec, levels) in [
            (Compression::Gzip, [1, 9]),
            (Compression::Lz4, [LZ4_DEFAULT_LEVEL, 17]),
            (Compression::Zstd, [-131_072, 12]),
        ] {
            let header = EMPTY.with_compression(codec);
            let [low, high] = levels.map(|level| compressed_batch(&header, Some(level), &records));
            assert_eq!(
                [&low, &high].map(|batch| batch.header().compression()),
                [Some(codec); 2]
            );
            assert!(high.len() < low.len(), "{codec:?}");
        }
    }

    #[test]
    fn an_impossible_snappy_length_is_malformed() {
        let unpacked = unpack(
            Compression::Snappy,
            &Bytes::from_static(b"\xff\xff\xff\x7f\0"),
            1000,
        );
        assert!(matches!(unpacked, Err(Unpackable::Malformed(_))));
    }

    #[test]
    fn a_bomb_is_given_up_at_the_limit() {
        let plain = vec![0; 50_000_000];
        for codec in &CODECS[1..] {
            let bomb = pack(*codec, &plain);
            assert!(bomb.len() < plain.len() / 15, "{codec:?} packs zeros");
            assert_eq!(
                unpack(*codec, &bomb, 100_000),
                Err(Unpackable::Larger(100_000))
            );
        }
    }

    #[test]
    fn streams_in_several_frames_are_read_to_their_end() {
        for codec in [Compression::Gzip, Compression::Zstd] {
            let both = [pack(codec, b"one"), pack(codec, b"two")].concat();
            assert_eq!(
                &unpack(codec, &both.into(), 6).expect("it fits")[..],
                b"onetwo"
            );
        }
    }
}
