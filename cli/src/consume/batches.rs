//! Decodes fetched batches into the records that a consumer sees.

use std::collections::VecDeque;
use std::fmt::Display;
use std::ops::Range;
use std::time::Duration;

use bytes::Buf;
use highwater_batches::{Committed, Record, Records};
use highwater_client::{Client, Fetched, Fetcher, Positions};
use highwater_core::Offset;
use highwater_core::records::{Header, check_stored};

use crate::out::Failure;

/// The limit on a batch's decompressed size.
const MAX_DECOMPRESSED: usize = 512 << 20;

/// The position of the format version, which is the same in all message formats.
const MAGIC_AT: usize = 16;

/// Passes the visible records in `range` to `visit`, until it returns false. Returns the offset to read next.
pub(super) fn for_each_record(
    topic: &str,
    fetched: &Fetched,
    range: Range<Offset>,
    mut visit: impl FnMut(&Record) -> Result<bool, Failure>,
) -> Result<Offset, Failure> {
    let unreadable = |offset: Offset, why: &dyn Display| {
        Failure::Said(format!(
            "{topic}-{}: cannot read the batch at offset {offset}: {why}; use --from to skip it",
            fetched.partition
        ))
    };
    let (mut rest, mut next) = (fetched.batches.clone(), range.start);
    let mut committed = Committed::new(fetched.aborted.clone());
    // The last batch may be incomplete. The next fetch returns all of it.
    while let Some(header) = Header::parse(&rest)
        && header.len as usize <= rest.len()
        && next < range.end
        && let Some(batch) = check_stored(&rest)
    {
        rest.advance(header.len as usize);
        if committed.shows(&batch) {
            let failed = |why| unreadable(header.base_offset, &why);
            for record in Records::of(&batch, MAX_DECOMPRESSED).map_err(failed)? {
                let record = record.map_err(failed)?;
                if range.contains(&record.offset) && !visit(&record)? {
                    return Ok(record.offset + 1);
                }
            }
        }
        next = next.max(header.end_offset().min(range.end));
    }
    // After progress, a bad batch comes first in the next fetch and is reported then.
    if next == range.start && !range.is_empty() {
        return Err(match rest.get(MAGIC_AT) {
            Some(magic @ 0..2) => unreadable(
                next,
                &format!("message format v{magic} is an old format that is not supported"),
            ),
            _ => unreadable(next, &"it is corrupt (CORRUPT_MESSAGE)"),
        });
    }
    Ok(next)
}

/// Returns the offset from which `log` has `count` visible records, or its start if it has fewer.
///
/// `end - count` is only a first guess, because compaction and transactions leave offsets without a visible record.
pub(super) async fn start_of_last(
    client: &mut Client,
    fetcher: &mut Fetcher,
    partition: &(String, i32),
    log: Range<Offset>,
    count: usize,
) -> Result<Offset, Failure> {
    let (mut missing, mut end) = (count, log.end);
    let mut window = Offset::try_from(count).unwrap_or(Offset::MAX);
    while missing > 0 && end - log.start > Offset::try_from(missing).unwrap_or(Offset::MAX) {
        let (start, mut offsets) = (log.start.max(end.saturating_sub(window)), VecDeque::new());
        let mut next = start;
        while next < end {
            let positions = Positions::from([(partition.clone(), next)]);
            for (topic, fetched) in fetcher
                .poll(client, &positions, Duration::from_millis(500))
                .await?
            {
                next = for_each_record(&topic, &fetched, next..end, |record| {
                    offsets.push_back(record.offset);
                    if offsets.len() > missing {
                        offsets.pop_front();
                    }
                    Ok(true)
                })?;
            }
        }
        if offsets.len() == missing {
            return Ok(offsets[0]);
        }
        (missing, end, window) = (missing - offsets.len(), start, window.saturating_mul(2));
    }
    Ok(if missing == 0 { end } else { log.start })
}

#[cfg(test)]
mod tests {
    use highwater_core::records::Compression;
    use highwater_core::records::build::Producer;

    use super::*;

    fn fetched(batches: Vec<u8>) -> Fetched {
        Fetched {
            partition: 0,
            batches: batches.into(),
            end: 5,
            aborted: Vec::new(),
        }
    }

    #[test]
    fn only_records_in_the_range_are_visited() {
        let batch = highwater_batches::batch(
            &vec![Record::default(); 5],
            Producer::NONE,
            Compression::None,
        );
        let mut seen = Vec::new();
        let next = for_each_record("t", &fetched(batch.to_vec()), 1..3, |record| {
            seen.push(record.offset);
            Ok(true)
        });
        assert_eq!((next.unwrap(), seen), (3, vec![1, 2]));
    }

    #[test]
    fn a_short_message_of_an_old_format_is_an_error() {
        let mut message = vec![0; 35];
        (message[11], message[MAGIC_AT]) = (23, 1);
        let result = for_each_record("t", &fetched(message), 0..1, |_| Ok(true));
        assert!(matches!(result, Err(Failure::Said(why)) if why.contains("format v1")));
    }
}
