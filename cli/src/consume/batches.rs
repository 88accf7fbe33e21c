//! Decodes fetched batches into the records that a consumer sees.

use std::collections::VecDeque;
use std::ops::Range;
use std::time::Duration;

use highwater_batches::Record;
use highwater_client::{Client, Fetched, Fetcher, Positions};
use highwater_core::Offset;

use crate::out::Failure;

/// Passes the visible records in `range` to `visit`, until it returns false. Returns the offset to read next.
pub(super) fn for_each_record(
    topic: &str,
    fetched: &Fetched,
    range: Range<Offset>,
    mut visit: impl FnMut(&Record) -> Result<bool, Failure>,
) -> Result<Offset, Failure> {
    let unreadable = |why| {
        Failure::Said(format!(
            "{topic}-{}: {why}; use --from to skip it",
            fetched.partition
        ))
    };
    fetched.for_each_record(range, |record| visit(&record), unreadable)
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
        (message[11], message[16]) = (23, 1);
        let result = for_each_record("t", &fetched(message), 0..1, |_| Ok(true));
        assert!(matches!(result, Err(Failure::Said(why)) if why.contains("format v1")));
    }
}
