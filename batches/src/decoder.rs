//! Decompresses the records of a batch as a stream, and judges whether consumers can read its framing.

use std::cell::Cell;
use std::io::{self, Cursor, ErrorKind, Read};

use flate2::bufread::GzDecoder;
use highwater_core::records::Compression;
use lz4_flex::frame::FrameDecoder;
use zstd::zstd_safe::DCtx;

use crate::codec::Unpackable;

/// The header of a framed snappy stream: the magic of xerial's library, its version, and the oldest version that can read it.
pub(crate) const XERIAL: [u8; 16] = *b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01";
const XERIAL_MAGIC: &[u8] = XERIAL.split_at(8).0;

const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];

const LZ4_MAGIC: [u8; 4] = [0x04, 0x22, 0x4d, 0x18];
const LZ4_INDEPENDENT_BLOCKS: u8 = 0x20;
const LZ4_BLOCK_CHECKSUMS: u8 = 0x10;
const LZ4_CONTENT_SIZE: u8 = 0x08;
const LZ4_CONTENT_CHECKSUM: u8 = 0x04;
const LZ4_UNCOMPRESSED_BLOCK: u32 = 1 << 31;

/// A thread keeps a zstd context of up to this size. The window of the default level takes 2 MiB.
const MAX_KEPT_ZSTD_BYTES: usize = 3 << 20;

/// The kind of error with which a stream exceeds its limit.
const TOO_LARGE: ErrorKind = ErrorKind::FileTooLarge;

/// Which consumers can decompress a batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Framing {
    Portable,
    /// Kafka accepts it, but librdkafka fails at it or misses records.
    JavaOnly,
    /// Java's clients fail at it, so Kafka refuses it.
    Unreadable,
}

/// Lets `consume` read up to `limit` decompressed bytes. The framing is known only if it reads to the end.
///
/// The decoder holds one block in memory. That is all records for bare snappy, and a window of up to 128 MiB for zstd.
pub(crate) fn decode<T>(
    codec: Compression,
    compressed: &[u8],
    limit: usize,
    consume: impl FnOnce(&mut dyn Read) -> io::Result<T>,
) -> Result<(T, Framing), Unpackable> {
    let run = |stream: &mut dyn Read| {
        let result = consume(&mut Limited {
            stream,
            left: limit,
        });
        result.map_err(|error| match error.kind() {
            TOO_LARGE => Unpackable::Larger(limit),
            _ => Unpackable::Malformed(error.to_string()),
        })
    };
    Ok(match codec {
        Compression::None => (run(&mut &*compressed)?, Framing::Portable),
        Compression::Gzip => {
            let mut members = GzipMembers {
                member: GzDecoder::new(compressed),
                framing: Framing::Portable,
            };
            (run(&mut members)?, members.framing)
        }
        Compression::Snappy => {
            let mut blocks = SnappyBlocks::new(compressed, limit);
            (run(&mut blocks)?, blocks.framing)
        }
        Compression::Lz4 => (
            run(&mut FrameDecoder::new(compressed))?,
            lz4_framing(compressed).unwrap_or(Framing::Unreadable),
        ),
        Compression::Zstd => {
            thread_local! {
                /// Setting up a context and its window takes about as long as decompressing a small batch.
                static CONTEXT: Cell<Option<DCtx<'static>>> = const { Cell::new(None) };
            }
            let mut context = CONTEXT.take().unwrap_or_default();
            // After an error the context is in the middle of a frame, and is dropped.
            let value = run(&mut zstd::stream::read::Decoder::with_context(
                compressed,
                &mut context,
            ))?;
            if context.sizeof() <= MAX_KEPT_ZSTD_BYTES {
                CONTEXT.set(Some(context));
            }
            (value, Framing::Portable)
        }
    })
}

struct Limited<'a> {
    stream: &'a mut dyn Read,
    left: usize,
}

impl Read for Limited<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        // One byte more than is allowed shows that there is more.
        let wanted = buffer.len().min(self.left.saturating_add(1));
        let len = self.stream.read(&mut buffer[..wanted])?;
        self.left = self.left.checked_sub(len).ok_or(TOO_LARGE)?;
        Ok(len)
    }
}

/// As in Java, a stream may have several members, and bytes after the last are ignored. librdkafka reads only the first member.
struct GzipMembers<'a> {
    member: GzDecoder<&'a [u8]>,
    framing: Framing,
}

impl Read for GzipMembers<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let (len, rest) = (self.member.read(buffer)?, *self.member.get_ref());
            if len > 0 || buffer.is_empty() || !rest.starts_with(&GZIP_MAGIC) {
                return Ok(len);
            }
            (self.member, self.framing) = (GzDecoder::new(rest), Framing::JavaOnly);
        }
    }
}

/// Java's clients write a header and blocks with their lengths. Others write a single bare block.
struct SnappyBlocks<'a> {
    rest: &'a [u8],
    is_framed: bool,
    has_header: bool,
    block: Cursor<Vec<u8>>,
    limit: usize,
    framing: Framing,
}

impl<'a> SnappyBlocks<'a> {
    fn new(compressed: &'a [u8], limit: usize) -> Self {
        Self {
            rest: compressed,
            is_framed: compressed.starts_with(XERIAL_MAGIC),
            has_header: false,
            block: Cursor::default(),
            limit,
            framing: Framing::Portable,
        }
    }

    /// Consumes a header or a block, and returns the block. Returns `None` if the stream is truncated.
    fn next_block(&mut self) -> Option<Option<&'a [u8]>> {
        if !self.is_framed {
            return Some(Some(std::mem::take(&mut self.rest)));
        }
        // Streams may be concatenated. As a length, the magic would be negative.
        if let Some(versions) = self.rest.strip_prefix(XERIAL_MAGIC) {
            if i32::from_be_bytes(*versions.first_chunk()?) < 1 {
                self.framing = Framing::Unreadable;
            } else if self.has_header && self.framing == Framing::Portable {
                self.framing = Framing::JavaOnly;
            }
            (self.rest, self.has_header) = (self.rest.get(XERIAL.len()..)?, true);
            return Some(None);
        }
        let (len, rest) = self.rest.split_first_chunk()?;
        let (block, rest) = rest.split_at_checked(u32::from_be_bytes(*len) as usize)?;
        self.rest = rest;
        Some(Some(block))
    }

    fn decompress(&mut self, block: &[u8]) -> io::Result<()> {
        let len = snap::raw::decompress_len(block)?;
        // The densest element, a copy, makes 64 bytes of three.
        if len / 32 > block.len() {
            return Err(io::Error::other(
                "a snappy block declares more bytes than it can hold",
            ));
        }
        if len > self.limit {
            return Err(TOO_LARGE.into());
        }
        self.block.set_position(0);
        self.block.get_mut().resize(len, 0);
        snap::raw::Decoder::new().decompress(block, self.block.get_mut())?;
        Ok(())
    }
}

impl Read for SnappyBlocks<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let len = self.block.read(buffer)?;
            if len > 0 || buffer.is_empty() || self.rest.is_empty() {
                return Ok(len);
            }
            let truncated = || io::Error::other("a snappy block is truncated");
            if let Some(block) = self.next_block().ok_or_else(truncated)? {
                self.decompress(block)?;
            }
        }
    }
}

/// Follows the blocks of an LZ4 frame, because our decoder also takes linked blocks, the legacy format and a frame without its end mark.
/// Returns `None` for those.
fn lz4_framing(frame: &[u8]) -> Option<Framing> {
    let descriptor = frame.strip_prefix(&LZ4_MAGIC)?;
    let flags = *descriptor
        .first()
        .filter(|flags| *flags & LZ4_INDEPENDENT_BLOCKS != 0)?;
    let optional = |flag: u8, len: usize| if flags & flag == 0 { 0 } else { len };
    let mut rest = descriptor.get(3 + optional(LZ4_CONTENT_SIZE, 8)..)?;
    loop {
        let (size, after) = rest.split_first_chunk()?;
        let size = u32::from_le_bytes(*size);
        let len = (size & !LZ4_UNCOMPRESSED_BLOCK) as usize;
        // Java also ends the frame at an empty uncompressed block, and ignores what follows the frame.
        if len == 0 {
            let trailing = after.get(optional(LZ4_CONTENT_CHECKSUM, 4)..)?;
            return Some(match (size, trailing) {
                (0, []) => Framing::Portable,
                _ => Framing::JavaOnly,
            });
        }
        rest = after.get(len + optional(LZ4_BLOCK_CHECKSUMS, 4)..)?;
    }
}
