//! Finds the batch that follows corrupt bytes in a segment.
//!
//! A record's value may contain batches, and those must not become records. So a position counts only if the headers from there on
//! continue each other's offsets up to a known batch boundary, or the end of the file.

use std::io;
use std::ops::Range;

use bytes::Bytes;
use highwater_core::Offset;
use highwater_core::records::{HEADER_LEN, Header};

use crate::io::disk::File;
use crate::io::task;

/// The bytes that are read at a time.
const WINDOW: usize = 64 << 10;

/// Returns the position and the base offset of the batch after the corrupt one at `positions.start`, which starts at `offsets.start`.
///
/// A batch must end at `positions.end` and at `offsets.end`. Without a later batch below those, the result is `None`.
pub(super) async fn next_batch(
    file: &File,
    positions: Range<u64>,
    offsets: Range<Offset>,
) -> io::Result<Option<(u64, Offset)>> {
    let (mut headers, position, len) = (Headers::new(file), positions.start, positions.end);
    let is_later = |header: &Header| (offsets.start + 1..offsets.end).contains(&header.base_offset);
    // If the corrupt batch's length and its number of offsets agree with what follows, they are intact.
    if let Some(corrupt) = headers.at(position).await? {
        let next = position + u64::from(corrupt.len);
        let end = offsets.start + i64::from(corrupt.last_offset_delta) + 1;
        if (next, end) == (len, offsets.end) {
            return Ok(None);
        }
        let following = headers.at(next).await?.filter(is_later);
        if next < len && following.is_some_and(|header| header.base_offset == end) {
            return Ok(Some((next, end)));
        }
    }
    let mut candidate = position + HEADER_LEN as u64;
    while candidate < len {
        if let Some(first) = headers.at(candidate).await?.filter(is_later) {
            let (mut at, mut last, mut has_end) = (candidate, first, false);
            loop {
                let next = at + u64::from(last.len);
                has_end |= last.end_offset() == offsets.end;
                if has_end && next == len {
                    return Ok(Some((candidate, first.base_offset)));
                }
                match headers.at(next).await? {
                    Some(header) if next < len && header.base_offset == last.end_offset() => {
                        (at, last) = (next, header)
                    }
                    _ => break,
                }
            }
            // The chains from the headers in between end at the same place.
            candidate = at;
        }
        candidate += 1;
    }
    Ok(None)
}

/// Parses headers at any position, with few reads.
pub(super) struct Headers<'a> {
    file: &'a File,
    start: u64,
    window: Bytes,
}

impl<'a> Headers<'a> {
    pub(super) fn new(file: &'a File) -> Self {
        Self {
            file,
            start: 0,
            window: Bytes::new(),
        }
    }

    pub(super) async fn at(&mut self, position: u64) -> io::Result<Option<Header>> {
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
            let inner = [1, 2, 3].map(|offset| placed(offset, b"inner")).concat();
            let batches = [0, 1, 2].map(|offset| placed(offset, &inner));
            let (whole, len) = (batches.concat(), batches[0].len());
            let next = async |bytes: &[u8], corrupt: usize, end: usize| {
                let written = file.write_at(0, &[IoSlice::new(bytes)]).await;
                written.expect("space");
                let positions = (corrupt * len) as u64..(end * len) as u64;
                let found = next_batch(&file, positions, corrupt as Offset..end as Offset).await;
                found.expect("it is read")
            };
            for bit in 0..8 * HEADER_LEN {
                for corrupt in 0..3 {
                    let mut bytes = whole.clone();
                    bytes[corrupt * len + bit / 8] ^= 1 << (bit % 8);
                    let expected = (((corrupt + 1) * len) as u64, corrupt as Offset + 1);
                    let expected = Some(expected).filter(|_| corrupt < 2);
                    assert_eq!(next(&bytes, corrupt, 3).await, expected, "bit {bit}");
                }
            }
            let mut bytes = whole.clone();
            bytes[..2 * len - 1].fill(0);
            assert_eq!(next(&bytes, 0, 3).await, Some((2 * len as u64, 2)));

            // The batch between two corrupt ones is found only if the second is known to start there.
            let mut bytes = whole.clone();
            bytes[..len].fill(0);
            bytes[2 * len..].fill(0);
            assert_eq!(next(&bytes, 0, 3).await, None);
            assert_eq!(next(&bytes, 0, 2).await, Some((len as u64, 1)));
            let _ = disk::remove_dir_all(&directory).await;
        });
    }
}
