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
        let next = self.for_each_record(
            from..Offset::MAX,
            |record| {
                records.push(ConsumerRecord {
                    topic: topic.to_owned(),
                    partition: self.partition,
                    offset: record.offset,
                    timestamp: record.timestamp,
                    key: record.key,
                    value: record.value,
                    headers: record.headers,
                });
                Ok(true)
            },
            |why| {
                Error::Protocol(io::Error::new(
                    ErrorKind::InvalidData,
                    format!("{topic}-{}: {why}", self.partition),
                ))
            },
        )?;
        Ok((records, next))
    }
}
