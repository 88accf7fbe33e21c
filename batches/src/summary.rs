//! Validates the records of a compressed batch while it is decompressed, in a buffer of fixed size.

use std::io::{self, Read};

use highwater_core::records::{Header, RecordSource, RecordSummary};

const BUFFER_BYTES: usize = 16 << 10;

/// What [`RecordSource::peek`] promises.
const LOOKAHEAD: usize = 10;

/// Reads `stream` to its end, and fails unless it has the records that `header` describes.
pub(crate) fn summarize(header: &Header, stream: &mut dyn Read) -> io::Result<RecordSummary> {
    let mut window = Window {
        stream,
        buffer: [0; BUFFER_BYTES],
        start: 0,
        end: 0,
        discarded: 0,
        ended: None,
    };
    let summary = RecordSummary::of(header, &mut window);
    window.ended.transpose()?;
    summary.ok_or_else(|| io::Error::other("a record is malformed"))
}

struct Window<'a> {
    stream: &'a mut dyn Read,
    buffer: [u8; BUFFER_BYTES],
    /// The range of `buffer` that is not consumed yet.
    start: usize,
    end: usize,
    /// The bytes of the stream before `buffer`.
    discarded: usize,
    /// How the stream has ended, once it has.
    ended: Option<io::Result<()>>,
}

impl Window<'_> {
    #[inline(never)]
    fn refill(&mut self) {
        self.buffer.copy_within(self.start..self.end, 0);
        self.discarded += self.start;
        (self.start, self.end) = (0, self.end - self.start);
        while self.end < LOOKAHEAD && self.ended.is_none() {
            match self.stream.read(&mut self.buffer[self.end..]) {
                Ok(len @ 1..) => self.end += len,
                result => self.ended = Some(result.map(drop)),
            }
        }
    }
}

impl RecordSource for Window<'_> {
    #[inline]
    fn peek(&mut self) -> &[u8] {
        if self.end - self.start < LOOKAHEAD {
            self.refill();
        }
        &self.buffer[self.start..self.end]
    }

    #[inline]
    fn skip(&mut self, mut len: usize) -> Option<()> {
        while len > self.end - self.start {
            len -= self.end - self.start;
            self.start = self.end;
            self.refill();
            if self.end == 0 {
                return None;
            }
        }
        self.start += len;
        Some(())
    }

    fn position(&self) -> usize {
        self.discarded + self.start
    }
}

#[cfg(test)]
mod tests {
    use highwater_core::records::build::Producer;
    use highwater_core::records::{Compression, HEADER_LEN};
    use proptest::prelude::*;

    use super::*;
    use crate::{Record, batch};

    proptest! {
        #[test]
        fn a_stream_gets_the_same_verdict_as_a_slice(
            records in proptest::collection::vec((0usize..40_000, any::<i32>()), 1..4),
            damage in any::<Option<(u8, u8)>>(),
            split in any::<prop::sample::Index>(),
        ) {
            let record = |&(len, time): &(usize, i32)| Record {
                timestamp: time.into(),
                value: Some(vec![1; len].into()),
                ..Record::default()
            };
            let bytes = batch(&Vec::from_iter(records.iter().map(record)), Producer::NONE, Compression::None);
            let (header, mut body) = (Header::parse(&bytes).unwrap(), bytes[HEADER_LEN..].to_vec());
            if let Some((at, byte)) = damage {
                body[usize::from(at) % 7] = byte;
            }
            let expected = RecordSummary::of(&header, &mut &body[..]);
            prop_assert!(expected.is_some() || damage.is_some());
            let (first, second) = body.split_at(split.index(body.len()));
            prop_assert_eq!(summarize(&header, &mut first.chain(second)).ok(), expected);
        }
    }
}
