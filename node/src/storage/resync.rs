//! Finds the batch that follows corrupt bytes in a segment.
//!
//! A record's value may contain batches, and those must not become records. So a position counts only if the headers from there on
//! continue each other's offsets up to the end of the segment's data.

use std::io;
use std::ops::Range;

use bytes::Bytes;
use highwater_core::Offset;
use highwater_core::records::{HEADER_LEN, Header};

use crate::io::disk::File;
use crate::io::task;

/// The bytes that are read at a time.
const WINDOW: usize = 64 << 10;

/// Returns the position and the base offset of the first batch after the corrupt one at `position`, which starts at `offsets.start`.
/// The segment's data ends at `offsets.end`. Returns `None` if no batch follows.
pub(super) async fn next_batch(
    file: &File,
    position: u64,
    offsets: Range<Offset>,
) -> io::Result<Option<(u64, Offset)>> {
    let (mut headers, len) = (Headers::new(file), file.len()?);
    let is_later = |header: &Header| (offsets.start + 1..offsets.end).contains(&header.base_offset);
    // If the corrupt batch's length and offsets agree with the next header, they are intact.
    if let Some(corrupt) = headers.at(position).await?
        && let next = position + u64::from(corrupt.len)
        && let Some(header) = headers.at(next).await?.filter(is_later)
        && header.base_offset == corrupt.end_offset()
    {
        return Ok(Some((next, header.base_offset)));
    }
    let mut candidate = position + HEADER_LEN as u64;
    while candidate < len {
        if let Some(first) = headers.at(candidate).await?.filter(is_later) {
            let (mut at, mut last) = (candidate, first);
            loop {
                let next = at + u64::from(last.len);
                let following = headers.at(next).await?;
                let following = following.filter(|it| it.base_offset == last.end_offset());
                if last.end_offset() >= offsets.end && (next == len || following.is_some()) {
                    return Ok(Some((candidate, first.base_offset)));
                }
                let Some(following) = following else { break };
                (at, last) = (next, following);
            }
            // The chains from the headers in between end at the same place.
            candidate = at;
        }
        candidate += 1;
    }
    Ok(None)
}

/// Parses headers at any position, with few reads.
struct Headers<'a> {
    file: &'a File,
    start: u64,
    window: Bytes,
}

impl<'a> Headers<'a> {
    fn new(file: &'a File) -> Self {
        Self {
            file,
            start: 0,
            window: Bytes::new(),
        }
    }

    async fn at(&mut self, position: u64) -> io::Result<Option<Header>> {
        let end = self.start + self.window.len() as u64;
        if position < self.start || position + HEADER_LEN as u64 > end {
            (self.start, self.window) = (position, self.file.read_at(position, WINDOW).await?);
            // Files are read on the calling thread, which other tasks need as well.
            task::yield_now().await;
        }
        let header = Header::parse(&self.window[(position - self.start) as usize..]);
        Ok(header.filter(|header| header.magic == 2))
    }
}

#[cfg(test)]
mod tests {
    use std::io::IoSlice;

    use highwater_core::records::build::{NewRecord, Producer, batch};

    use super::*;
    use crate::io::disk::{self, Open};
    use crate::io::process;
    use crate::testing::temporary;

    fn placed(offset: Offset, value: &[u8]) -> Bytes {
        let record = NewRecord {
            value: Some(Bytes::copy_from_slice(value)),
            ..NewRecord::default()
        };
        batch(&[record], Producer::NONE).placed(offset, 0)
    }

    #[test]
    fn the_next_batch_is_found_whatever_is_corrupt_and_never_inside_a_record() {
        process::run(async {
            let directory = temporary();
            disk::create_dir_all(&directory).await.expect("space");
            let file = File::open(&directory.join("segment"), Open::Create).await;
            let file = file.expect("space");
            let inner = [1, 2].map(|offset| placed(offset, b"inner")).concat();
            let batches = [0, 1, 2].map(|offset| placed(offset, &inner));
            let (whole, len) = (batches.concat(), batches[0].len());
            let next = async |bytes: &[u8], corrupt: usize| {
                let written = file.write_at(0, &[IoSlice::new(bytes)]).await;
                written.expect("space");
                let found = next_batch(&file, (corrupt * len) as u64, corrupt as Offset..3).await;
                found.expect("it is read")
            };
            for bit in 0..8 * HEADER_LEN {
                for corrupt in 0..3 {
                    let mut bytes = whole.clone();
                    bytes[corrupt * len + bit / 8] ^= 1 << (bit % 8);
                    let expected = (((corrupt + 1) * len) as u64, corrupt as Offset + 1);
                    let expected = Some(expected).filter(|_| corrupt < 2);
                    assert_eq!(next(&bytes, corrupt).await, expected, "bit {bit}");
                }
            }
            let mut bytes = whole.clone();
            bytes[..len + HEADER_LEN].fill(0);
            assert_eq!(next(&bytes, 0).await, Some((2 * len as u64, 2)));
            let _ = disk::remove_dir_all(&directory).await;
        });
    }
}
