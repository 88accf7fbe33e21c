//! Selects the acquired records from the batches of a ShareFetch response, which may also contain other members' records.

use highwater_core::Offset;
use highwater_core::wire::Records;
use highwater_core::wire::generated::share_fetch_response::PartitionData;

use super::acknowledgements::{AcknowledgeType, GAP};
use crate::consumer::ConsumerRecord;
use crate::error::Error;
use crate::fetch::Fetched;

#[derive(Debug, Default)]
pub(super) struct Acquired {
    /// The records, with their delivery counts.
    pub(super) records: Vec<(ConsumerRecord, i16)>,
    /// Acquired ranges that the application will not see: first offset, last offset and acknowledge type.
    pub(super) unused: Vec<(Offset, Offset, i8)>,
    /// Why the batches could not be decoded.
    pub(super) error: Option<Error>,
}

pub(super) fn acquired(topic: &str, data: PartitionData) -> Acquired {
    let mut ranges = data.acquired_records;
    ranges.sort_by_key(|range| range.first_offset);
    let mut found = Acquired::default();
    let Some(start) = ranges.first().map(|range| range.first_offset) else {
        return found;
    };
    let fetched = Fetched {
        partition: data.partition_index,
        batches: match data.records {
            Some(Records::Inline(batches)) => batches,
            _ => bytes::Bytes::new(),
        },
        end: Offset::MAX,
        // With read_committed, the broker does not let a member acquire aborted records.
        aborted: Vec::new(),
    };
    let (records, decoded_end) = fetched.records(topic, start).unwrap_or_else(|error| {
        found.error = Some(error);
        (Vec::new(), start)
    });
    let mut records = records.into_iter().peekable();
    for range in ranges {
        let mut next = range.first_offset;
        while let Some(record) = records.next_if(|record| record.offset <= range.last_offset) {
            if record.offset < next {
                continue;
            }
            if record.offset > next {
                found.unused.push((next, record.offset - 1, GAP));
            }
            next = record.offset + 1;
            found.records.push((record, range.delivery_count));
        }
        // A gap is never delivered again, so only offsets within the decoded batches may count as gaps.
        let undecoded = decoded_end.max(next);
        let gap = (next, range.last_offset.min(undecoded - 1), GAP);
        let rest = (undecoded, range.last_offset, AcknowledgeType::Release as i8);
        let nonempty = [gap, rest].into_iter().filter(|one| one.0 <= one.1);
        found.unused.extend(nonempty);
    }
    found
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use highwater_batches::{Record, batch};
    use highwater_core::records::Compression;
    use highwater_core::records::build::Producer;
    use highwater_core::wire::generated::share_fetch_response::AcquiredRecords;

    use super::*;

    /// Returns a batch of three records. The base offset is not covered by the CRC.
    fn three_from(base: Offset) -> Vec<u8> {
        let records = vec![Record::default(); 3];
        let mut bytes = batch(&records, Producer::NONE, Compression::None).to_vec();
        bytes[..8].copy_from_slice(&base.to_be_bytes());
        bytes
    }

    fn select(batches: Vec<u8>, ranges: &[(Offset, Offset, i16)]) -> Acquired {
        let ranges = ranges.iter().map(|range| AcquiredRecords {
            first_offset: range.0,
            last_offset: range.1,
            delivery_count: range.2,
        });
        let data = PartitionData {
            records: Some(Bytes::from(batches).into()),
            acquired_records: ranges.collect(),
            ..PartitionData::default()
        };
        acquired("t", data)
    }

    #[test]
    fn only_acquired_records_are_returned_and_missing_offsets_are_gaps() {
        let found = select(
            [three_from(0), three_from(5), three_from(10)].concat(),
            &[(1, 1, 2), (4, 5, 1), (7, 8, 3)],
        );
        let records = found.records.iter();
        let records = Vec::from_iter(records.map(|(record, count)| (record.offset, *count)));
        assert_eq!(records, [(1, 2), (5, 1), (7, 3)]);
        assert_eq!(found.unused, [(4, 4, GAP), (8, 8, GAP)]);
    }

    #[test]
    fn offsets_that_were_not_decoded_are_released() {
        let mut batches = [three_from(0), three_from(3)].concat();
        *batches.last_mut().unwrap() ^= 1;
        let found = select(batches.clone(), &[(0, 5, 1)]);
        assert_eq!((found.records.len(), found.unused), (3, vec![(3, 5, 2)]));
        let found = select(batches, &[(3, 5, 1)]);
        assert!(found.error.is_some() && found.records.is_empty());
        assert_eq!(found.unused, [(3, 5, 2)]);
    }
}
