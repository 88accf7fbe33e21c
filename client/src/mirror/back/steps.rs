//! Turns fetched batches into writes that take exactly the same offsets.

use std::collections::VecDeque;

use bytes::Bytes;
use highwater_batches::{Committed, Record, batch};
use highwater_core::records::Compression;
use highwater_core::records::build::Producer;
use highwater_core::{Offset, mutant};

use crate::io::clock;
use crate::mirror::cluster::Place;
use crate::mirror::compare::{decode, take_batch};
use crate::mirror::error::Result;
use crate::mirror::fetch::Fetched;

/// The most steps of one partition in a round, so that one with many markers does not hold up the others for long.
const MAX_STEPS: usize = 32;

/// More than the bytes that a record needs beside its key, value and headers.
const OVERHEAD: usize = 32;

#[derive(Debug)]
pub(super) struct Step {
    /// The batch is aborted, and its marker takes the last offset.
    pub(super) is_aborted: bool,
    pub(super) batch: Option<Bytes>,
    pub(super) end: Offset,
}

fn size(record: &Record) -> usize {
    let len = |bytes: &Option<Bytes>| bytes.as_ref().map_or(0, Bytes::len);
    let headers = record
        .headers
        .iter()
        .map(|header| OVERHEAD + header.name.len() + len(&header.value));
    OVERHEAD + len(&record.key) + len(&record.value) + headers.sum::<usize>()
}

/// Collects consecutive records of one outcome into batches.
struct Builder {
    steps: VecDeque<Step>,
    records: Vec<Record>,
    bytes: usize,
    is_aborted: bool,
    codec: Compression,
    next: Offset,
}

impl Builder {
    fn flush(&mut self) {
        if self.records.is_empty() {
            return;
        }
        let records = &self.records[..self.records.len() - usize::from(self.is_aborted)];
        let batch = (!records.is_empty()).then(|| batch(records, Producer::NONE, self.codec));
        self.steps.push_back(Step {
            is_aborted: self.is_aborted,
            batch,
            end: self.next,
        });
        self.records.clear();
        self.bytes = 0;
    }

    /// Fills the offsets up to `end` with markers. Returns false if that takes more steps than a round has.
    fn fill_to(&mut self, end: Offset) -> bool {
        while self.next < end && self.steps.len() < MAX_STEPS {
            if !self.is_aborted {
                self.flush();
            }
            self.records.push(Record::default());
            (self.is_aborted, self.next) = (true, self.next + 1);
            self.flush();
        }
        self.next >= end
    }
}

/// Returns the steps from offset `from` on. A batch has at most `max_bytes` of records, unless one record has more.
/// `limit` is the source's `max.message.bytes`.
pub(super) fn plan(
    place: &Place,
    mut fetched: Fetched,
    from: Offset,
    max_bytes: usize,
    limit: Option<usize>,
) -> Result<VecDeque<Step>> {
    let mut committed = Committed::new(fetched.aborted);
    let mut builder = Builder {
        steps: VecDeque::new(),
        records: Vec::new(),
        bytes: 0,
        is_aborted: false,
        codec: Compression::None,
        next: from,
    };
    'batches: while builder.steps.len() < MAX_STEPS
        && let Some(batch) = take_batch(place, &mut fetched.batches)?
    {
        let (header, is_aborted) = (batch.header(), !committed.shows(&batch));
        mutant!(WayBackCommitsAborted => is_aborted = false);
        let codec = header.compression().unwrap_or(Compression::None);
        let records = if header.is_control() || header.count == 0 {
            Vec::new()
        } else {
            decode(place, &batch)?
        };
        // Compressed again, a large record could outgrow the limit that its producer has met.
        if !is_aborted
            && records.iter().any(|record| size(record) > max_bytes)
            && header.base_offset >= from
            && header.count > header.last_offset_delta
            && limit.is_none_or(|limit| batch.bytes().len() <= limit)
        {
            if !builder.fill_to(header.base_offset) {
                break;
            }
            builder.flush();
            builder.next = header.end_offset();
            builder.steps.push_back(Step {
                is_aborted,
                batch: Some(batch.bytes().clone()),
                end: builder.next,
            });
            continue;
        }
        for mut record in records.into_iter().filter(|record| record.offset >= from) {
            // An aborted record only has to take its offset.
            if is_aborted && size(&record) > max_bytes {
                (record.key, record.value) = (Some(Bytes::new()), None);
                record.headers.clear();
            }
            if !builder.fill_to(record.offset) {
                break 'batches;
            }
            if (builder.is_aborted, builder.codec) != (is_aborted, codec)
                || builder.bytes + size(&record) > max_bytes
            {
                builder.flush();
            }
            (builder.is_aborted, builder.codec, builder.next) =
                (is_aborted, codec, record.offset + 1);
            builder.bytes += size(&record);
            builder.records.push(record);
        }
        builder.fill_to(header.end_offset());
    }
    builder.flush();
    Ok(builder.steps)
}

/// Returns a step of empty records towards `start`, for offsets that were deleted before they were copied.
///
/// A fenced copier may still send the real records. An aborted transaction would then land after them, so this is a conditional append.
pub(super) fn pad(from: Offset, start: Offset, max_bytes: usize) -> Step {
    let count = (start - from).min((max_bytes / OVERHEAD).max(1) as Offset);
    let record = Record {
        key: Some(Bytes::new()),
        value: Some(Bytes::new()),
        timestamp: clock::wall_ms(),
        ..Record::default()
    };
    let batch = batch(
        &vec![record; count as usize],
        Producer::NONE,
        Compression::None,
    );
    Step {
        is_aborted: false,
        batch: Some(batch),
        end: from + count,
    }
}

#[cfg(test)]
mod tests {
    use highwater_core::records::build::with_header;
    use highwater_core::records::{HEADER_LEN, Header};

    use super::*;

    #[test]
    fn a_large_record_is_not_compressed_again() {
        let record = Record {
            value: Some(vec![7; 3000].into()),
            ..Record::default()
        };
        let framed = batch(&[record], Producer::NONE, Compression::Snappy);
        // librdkafka writes one snappy block, without the 20 bytes of Java's framing.
        let bare = with_header(&Header::parse(&framed).unwrap(), &framed[HEADER_LEN + 20..])
            .bytes()
            .clone();
        let fetched = Fetched {
            batches: bare.clone(),
            start: 0,
            high_watermark: 1,
            aborted: Vec::new(),
        };
        let steps = plan(
            &Place("t".into(), 0),
            fetched,
            0,
            bare.len() / 2,
            Some(bare.len()),
        )
        .unwrap();
        assert_eq!(
            Vec::from_iter(steps.into_iter().map(|step| (step.batch, step.end))),
            [(Some(bare), 1)]
        );
    }
}
