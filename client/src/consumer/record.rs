//! The records that a consumer returns.

use std::io::{self, ErrorKind};

use bytes::Bytes;
use highwater_batches::Header;
use highwater_core::Offset;

use crate::error::Error;
use crate::fetch::Fetched;

/// A record, and where it was read.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ConsumerRecord {
    /// The topic.
    pub topic: String,
    /// The partition.
    pub partition: i32,
    /// The offset in the partition.
    pub offset: Offset,
    /// Milliseconds since the Unix epoch.
    pub timestamp: i64,
    /// The key.
    pub key: Option<Bytes>,
    /// The value. `None` is a tombstone.
    pub value: Option<Bytes>,
    /// The headers.
    pub headers: Vec<Header>,
}

impl ConsumerRecord {
    /// Returns about the bytes of memory that the record takes.
    pub(super) fn memory(&self) -> usize {
        let len = |field: &Option<Bytes>| field.as_ref().map_or(0, Bytes::len);
        let header = |one: &Header| size_of::<Header>() + one.name.len() + len(&one.value);
        let headers: usize = self.headers.iter().map(header).sum();
        size_of::<Self>() + len(&self.key) + len(&self.value) + headers
    }
}

impl Fetched {
    /// Returns the records from offset `from` on, and the offset to fetch next.
    ///
    /// # Errors
    /// If a batch is corrupt, or has an old message format.
    pub fn records(
        &self,
        topic: &str,
        from: Offset,
    ) -> Result<(Vec<ConsumerRecord>, Offset), Error> {
        let mut records = Vec::new();
        let next = self.decode_into(&mut records, topic, from, usize::MAX)?;
        Ok((records, next))
    }

    /// As [`Self::records`], but stops after the record that reaches `max_bytes` of memory, or before a later batch that is unreadable.
    pub(super) fn first_records(
        &self,
        topic: &str,
        from: Offset,
        max_bytes: usize,
    ) -> Result<(Vec<ConsumerRecord>, Offset), Error> {
        let mut records = Vec::new();
        let next = self.decode_into(&mut records, topic, from, max_bytes);
        let next = next.or_else(|error| records.last().map(|last| last.offset + 1).ok_or(error))?;
        Ok((records, next))
    }

    fn decode_into(
        &self,
        records: &mut Vec<ConsumerRecord>,
        topic: &str,
        from: Offset,
        max_bytes: usize,
    ) -> Result<Offset, Error> {
        let mut bytes = 0;
        self.for_each_record(
            from..Offset::MAX,
            |record| {
                let record = ConsumerRecord {
                    topic: topic.to_owned(),
                    partition: self.partition,
                    offset: record.offset,
                    timestamp: record.timestamp,
                    key: record.key,
                    value: record.value,
                    headers: record.headers,
                };
                bytes += record.memory();
                records.push(record);
                Ok(bytes < max_bytes)
            },
            |why| {
                Error::Protocol(io::Error::new(
                    ErrorKind::InvalidData,
                    format!("{topic}-{}: {why}", self.partition),
                ))
            },
        )
    }
}

#[cfg(test)]
mod tests {
    use highwater_batches::{Record, batch};
    use highwater_core::records::Compression;
    use highwater_core::records::build::Producer;

    use super::*;

    #[test]
    fn decoding_stops_at_its_limit_and_continues_there() {
        let record = Record {
            value: Some(vec![0; 1000].into()),
            ..Record::default()
        };
        let fetched = Fetched {
            partition: 0,
            batches: batch(&vec![record; 3], Producer::NONE, Compression::None),
            end: 3,
            aborted: Vec::new(),
        };
        for (from, expected) in [(0, (2, 2)), (2, (1, 3))] {
            let (records, next) = fetched.first_records("t", from, 2000).unwrap();
            assert_eq!((records.len(), next), expected);
        }
    }
}
