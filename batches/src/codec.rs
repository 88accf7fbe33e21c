//! Packing and unpacking, in the framings that Kafka's own clients use.

use std::fmt;
use std::io::{self, Read, Write};

use bytes::Bytes;
use flate2::read::MultiGzDecoder;
use flate2::write::GzEncoder;
use highwater_core::records::Compression;
use lz4_flex::frame::{BlockMode, BlockSize, FrameDecoder, FrameEncoder, FrameInfo};
use ruzstd::decoding::StreamingDecoder;
use ruzstd::encoding::{CompressionLevel, compress_to_vec};

/// How a framed snappy stream begins: the magic of xerial's library, its version, and the oldest that can read it.
const XERIAL: [u8; 16] = *b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01";

/// Bytes of the magic, which tells a framed stream from a bare one.
const XERIAL_MAGIC: usize = 8;

/// Bytes that go into one block of a framed snappy stream.
const SNAPPY_BLOCK: usize = 32 * 1024;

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
            Self::Larger(limit) => write!(f, "it unpacks to more than {limit} bytes"),
            Self::Malformed(why) => write!(f, "it cannot be unpacked: {why}"),
        }
    }
}

impl std::error::Error for Unpackable {}

fn malformed(why: impl fmt::Display) -> Unpackable {
    Unpackable::Malformed(why.to_string())
}

/// Unpacks what follows a batch's header. Whatever `packed` claims, no more than `limit` bytes come of it, and little more
/// memory than that is taken, but for the window that a frame of zstd asks for: up to 128 MiB.
///
/// # Errors
/// If it comes to more than `limit` bytes, or is malformed.
pub fn unpack(codec: Compression, packed: &Bytes, limit: usize) -> Result<Bytes, Unpackable> {
    let unpacked = match codec {
        Compression::None if packed.len() > limit => return Err(Unpackable::Larger(limit)),
        Compression::None => return Ok(packed.clone()),
        Compression::Gzip => bounded(MultiGzDecoder::new(&packed[..]), Vec::new(), limit),
        Compression::Lz4 => bounded(FrameDecoder::new(&packed[..]), Vec::new(), limit),
        Compression::Zstd => zstd(packed, limit),
        Compression::Snappy => snappy(packed, limit),
    };
    unpacked.map(Bytes::from)
}

/// Appends to `out` all that `from` yields, as long as that fits the limit.
fn bounded(from: impl Read, mut out: Vec<u8>, limit: usize) -> Result<Vec<u8>, Unpackable> {
    // One byte more than is allowed shows that there is more.
    let most = (limit - out.len()) as u64 + 1;
    from.take(most).read_to_end(&mut out).map_err(malformed)?;
    if out.len() > limit {
        return Err(Unpackable::Larger(limit));
    }
    Ok(out)
}

/// A stream may have several frames.
fn zstd(packed: &[u8], limit: usize) -> Result<Vec<u8>, Unpackable> {
    let (mut rest, mut out) = (packed, Vec::new());
    while !rest.is_empty() {
        let frame = StreamingDecoder::new(&mut rest).map_err(malformed)?;
        out = bounded(frame, out, limit)?;
    }
    Ok(out)
}

/// Java's clients write blocks with their lengths before them, others a single bare block.
fn snappy(packed: &[u8], limit: usize) -> Result<Vec<u8>, Unpackable> {
    let mut out = Vec::new();
    if !packed.starts_with(&XERIAL[..XERIAL_MAGIC]) {
        unsnap(packed, &mut out, limit)?;
        return Ok(out);
    }
    let short = || malformed("a snappy block is cut off");
    let mut rest = packed.get(XERIAL.len()..).ok_or_else(short)?;
    while !rest.is_empty() {
        let (len, after) = rest.split_first_chunk::<4>().ok_or_else(short)?;
        let len = u32::from_be_bytes(*len) as usize;
        let (block, after) = after.split_at_checked(len).ok_or_else(short)?;
        unsnap(block, &mut out, limit)?;
        rest = after;
    }
    Ok(out)
}

fn unsnap(block: &[u8], out: &mut Vec<u8>, limit: usize) -> Result<(), Unpackable> {
    let len = snap::raw::decompress_len(block).map_err(malformed)?;
    let from = out.len();
    if len > limit - from {
        return Err(Unpackable::Larger(limit));
    }
    out.resize(from + len, 0);
    snap::raw::Decoder::new()
        .decompress(block, &mut out[from..])
        .map_err(malformed)?;
    Ok(())
}

/// Packs `plain` so that every client of Kafka's can read it.
///
/// # Panics
/// Never: a buffer in memory takes whatever is written to it.
pub fn pack(codec: Compression, plain: &[u8]) -> Bytes {
    let packed = match codec {
        Compression::None => Ok(plain.to_vec()),
        Compression::Gzip => gzipped(plain),
        Compression::Snappy => snapped(plain),
        Compression::Lz4 => framed(plain),
        Compression::Zstd => Ok(compress_to_vec(plain, CompressionLevel::Fastest)),
    };
    packed
        .expect("a buffer in memory takes what is written")
        .into()
}

fn gzipped(plain: &[u8]) -> io::Result<Vec<u8>> {
    let mut encoder = GzEncoder::new(Vec::new(), flate2::Compression::default());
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

#[cfg(test)]
mod tests {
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
