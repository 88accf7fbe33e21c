//! Finds the original records of dead letters, and writes them to their source partitions.

use std::collections::BTreeMap;
use std::time::Duration;

use highwater_batches::Record;
use highwater_client::{Client, Error, Producer};
use highwater_core::records::Compression;
use highwater_core::wire::Uuid;
use highwater_core::{ErrorCode, Offset};

use super::letter::{self, Source};
use super::page::Page;
use crate::time;

/// The cache of originals is emptied once it has taken this much memory.
const CACHE_BYTES: usize = 32 << 20;

/// The errors that concern one record or its source, so that other dead letters can still be sent.
const OF_ONE_RECORD: [ErrorCode; 6] = [
    ErrorCode::OffsetOutOfRange,
    ErrorCode::UnknownTopicOrPartition,
    ErrorCode::MessageTooLarge,
    ErrorCode::InvalidTopic,
    ErrorCode::TopicAuthorizationFailed,
    ErrorCode::InvalidRecord,
];

pub(super) enum Problem {
    /// This dead letter cannot be sent, for the given reason.
    Unsendable(String),
    /// The run cannot continue.
    Fatal(Error),
}

impl From<Error> for Problem {
    fn from(error: Error) -> Self {
        let is_code = |code: &ErrorCode| error.code() == Some(code.code());
        match OF_ONE_RECORD.iter().any(is_code) {
            true => Self::Unsendable(error.to_string()),
            false => Self::Fatal(error),
        }
    }
}

#[derive(Default)]
pub(super) struct Sender {
    max_batch_bytes: usize,
    /// `None` before the first write, and after a failed one, which leaves the sequence numbers unknown.
    producer: Option<Producer>,
    /// The id and the number of partitions of each source topic.
    topics: BTreeMap<String, (Uuid, usize)>,
    /// The records of the latest fetch from each source partition, because neighbours often fail together.
    originals: BTreeMap<(String, i32), Vec<Record>>,
    cached_bytes: usize,
}

impl Sender {
    pub(super) fn new(max_batch_bytes: usize) -> Self {
        Self {
            max_batch_bytes,
            ..Self::default()
        }
    }

    /// Returns the record to send for a dead letter: its copy, or else the original. `died` is the dead letter's timestamp.
    pub(super) async fn resolve(
        &mut self,
        client: &mut Client,
        source: &Source,
        copy: Option<Record>,
        died: i64,
    ) -> Result<Record, Problem> {
        let Source {
            topic, partition, ..
        } = source;
        // Without this check, a missing partition would be retried until the timeout.
        if !self.topics.contains_key(topic) {
            let found = client.topic(topic, false).await?;
            (self.topics).insert(topic.clone(), (found.topic_id, found.partitions.len()));
        }
        let (topic_id, partitions) = self.topics[topic];
        if !usize::try_from(*partition).is_ok_and(|index| index < partitions) {
            let why = format!("topic {topic} has no partition {partition}");
            return Err(Problem::Unsendable(why));
        }
        if let Some(record) = copy {
            return Ok(record);
        }
        let replaced = |why: &str| Problem::Unsendable(format!("it is not a copy, and {why}"));
        if source.topic_id.is_some_and(|id| id != topic_id) {
            return Err(replaced(&format!(
                "topic {topic} was deleted and created again"
            )));
        }
        let record = self.original(client, source).await?;
        if source.topic_id.is_none() && record.timestamp > died {
            return Err(replaced(&format!(
                "the record at its offset is newer than it, so topic {topic} may have been created again"
            )));
        }
        Ok(record)
    }

    async fn original(&mut self, client: &mut Client, source: &Source) -> Result<Record, Problem> {
        let key = (source.topic.clone(), source.partition);
        if let Some(record) = self.cached(&key, source.offset) {
            return Ok(record);
        }
        let from = BTreeMap::from([(source.partition, source.offset)]);
        let why = match client.fetch(&key.0, &from, Duration::ZERO).await {
            Ok(mut fetched) => match fetched.pop() {
                Some(fetched) => {
                    let page =
                        Page::decode(&fetched, (&key.0, source.offset), self.max_batch_bytes)?;
                    self.cached_bytes += page.bytes;
                    if self.cached_bytes > CACHE_BYTES {
                        (self.originals, self.cached_bytes) = (BTreeMap::new(), page.bytes);
                    }
                    self.originals.insert(key.clone(), page.records);
                    "was removed by compaction, or belongs to an aborted transaction"
                }
                None => "is not below the last stable offset; a transaction may be open",
            },
            Err(error) if error.code() == Some(ErrorCode::OffsetOutOfRange.code()) => {
                "is no longer in the log"
            }
            Err(error) => return Err(error.into()),
        };
        self.cached(&key, source.offset).ok_or_else(|| {
            let (topic, partition, offset) = (&key.0, key.1, source.offset);
            Problem::Unsendable(format!(
                "it is not a copy, and offset {offset} of {topic}-{partition} {why}"
            ))
        })
    }

    fn cached(&self, partition: &(String, i32), offset: Offset) -> Option<Record> {
        let records = self.originals.get(partition)?;
        let at = records.binary_search_by_key(&offset, |record| record.offset);
        let record = &records[at.ok()?];
        Some(Record {
            timestamp: record.timestamp,
            ..letter::content(record)
        })
    }

    /// Writes one batch with `acks=all`. It gets the current time, because retention could delete an old record before it is delivered.
    pub(super) async fn send(
        &mut self,
        client: &mut Client,
        to: &Source,
        records: impl Iterator<Item = Record>,
    ) -> Result<(), Problem> {
        let timestamp = time::now();
        let records = Vec::from_iter(records.map(|record| Record {
            timestamp,
            ..record
        }));
        match self.produce(client, to, &records, Compression::None).await {
            // The topic has accepted the original only because it was compressed.
            Err(error) if error.code() == Some(ErrorCode::MessageTooLarge.code()) => Ok(self
                .produce(client, to, &records, Compression::Zstd)
                .await?),
            sent => Ok(sent?),
        }
    }

    async fn produce(
        &mut self,
        client: &mut Client,
        to: &Source,
        records: &[Record],
        codec: Compression,
    ) -> Result<(), Error> {
        let mut producer = match self.producer.take() {
            Some(producer) => producer,
            None => client.producer().await?,
        };
        (client.produce(&mut producer, (&to.topic, to.partition), records, codec)).await?;
        self.producer = Some(producer);
        Ok(())
    }
}
