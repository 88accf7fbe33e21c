//! Decodes a bounded part of a fetch. A small fetch can decompress to gigabytes.

use bytes::Bytes;
use highwater_client::{Error, Fetched, Header, Record};
use highwater_core::Offset;

/// A page ends with the record that brings it to this much memory.
const MAX_BYTES: usize = 8 << 20;

/// Consecutive records of a partition.
pub(super) struct Page {
    pub(super) records: Vec<Record>,
    /// The memory that they take.
    pub(super) bytes: usize,
    /// The offset to fetch next.
    pub(super) next: Offset,
}

impl Page {
    /// Decodes the first records from the offset `from` on. A batch that decompresses to more than `max_batch_bytes` is an error.
    pub(super) fn decode(
        fetched: &Fetched,
        (topic, from): (&str, Offset),
        max_batch_bytes: usize,
    ) -> Result<Self, Error> {
        let (mut records, mut bytes) = (Vec::new(), 0);
        let visit = |mut record: Record| {
            bytes += size_of::<Record>() + record.headers.len() * size_of::<Header>();
            let headers = record.headers.iter_mut();
            let headers = headers.flat_map(|one| [Some(&mut one.name), one.value.as_mut()]);
            let fields = [record.key.as_mut(), record.value.as_mut()].into_iter();
            for field in fields.chain(headers).flatten() {
                // A slice would keep its whole batch in memory.
                *field = Bytes::copy_from_slice(field);
                bytes += field.len();
            }
            records.push(record);
            Ok(bytes < MAX_BYTES)
        };
        let unreadable = |why| {
            let why = format!("{topic}-{}: {why}", fetched.partition);
            Error::Protocol(std::io::Error::new(std::io::ErrorKind::InvalidData, why))
        };
        let range = from..Offset::MAX;
        let next = fetched.for_each_record_within(max_batch_bytes, range, visit, unreadable)?;
        Ok(Self {
            records,
            bytes,
            next,
        })
    }
}

#[cfg(test)]
mod tests {
    use highwater_core::records::Compression;
    use highwater_core::records::build::Producer;

    use super::*;

    fn fetched(records: &[Record]) -> Fetched {
        Fetched {
            partition: 0,
            batches: highwater_batches::batch(records, Producer::NONE, Compression::None),
            end: records.len() as Offset,
            aborted: Vec::new(),
        }
    }

    #[test]
    fn a_large_fetch_is_decoded_in_pages() {
        let record = Record {
            value: Some(vec![0; MAX_BYTES / 2].into()),
            ..Record::default()
        };
        let fetched = fetched(&vec![record; 3]);
        let page = |from| Page::decode(&fetched, ("t", from), usize::MAX).unwrap();
        assert_eq!((page(0).records.len(), page(0).next), (2, 2));
        assert_eq!((page(2).records.len(), page(2).next), (1, 3));
    }

    #[test]
    fn decoded_headers_count_against_the_limit_of_a_batch() {
        let header = Header {
            name: Bytes::new(),
            value: None,
        };
        let fetched = fetched(&[Record {
            headers: vec![header; 100],
            ..Record::default()
        }]);
        let page = |headers: usize| Page::decode(&fetched, ("t", 0), headers * size_of::<Header>());
        assert_eq!(page(100).unwrap().records[0].headers.len(), 100);
        let error = page(99).err().unwrap().to_string();
        assert!(error.contains("more than 99 headers"), "{error}");
    }
}
