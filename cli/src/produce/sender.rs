//! Groups records into batches and sends them.

use std::collections::BTreeMap;

use highwater_batches::Record;
use highwater_client::{Acks, Client, Error, Producer, When};
use highwater_core::records::HEADER_LEN;

use super::Produce;
use super::input::{Entries, Entry, Origin};
use crate::configs;
use crate::out::Failure;
use highwater_client::partition_of;

/// The initial limit on a batch's uncompressed size: half of the default `message.max.bytes`.
const BATCH_BYTES: usize = 512 << 10;

/// MESSAGE_TOO_LARGE and RECORD_LIST_TOO_LARGE.
const TOO_LARGE: [i16; 2] = [10, 18];

/// INVALID_TIMESTAMP and INVALID_RECORD: one record makes the broker reject its whole batch.
const INVALID: [i16; 2] = [32, 87];

pub(super) struct Sender<'a> {
    command: &'a Produce,
    client: Client,
    producer: Producer,
    partitions: Vec<i32>,
    /// Selects the partition for the next records without a key.
    round: usize,
    /// Shrinks when the broker rejects a batch as too large.
    batch_bytes: usize,
    stored: u64,
}

/// The records for one partition, and the index of each among the records that are sent together.
#[derive(Default)]
struct Queue {
    records: Vec<Record>,
    indexes: Vec<usize>,
}

impl<'a> Sender<'a> {
    pub(super) async fn connect(command: &'a Produce) -> Result<Self, Failure> {
        let mut client = command.reach.client()?;
        // The topic comes first, because brokers check a producer more strictly if it is older than the topic.
        client.topic(&command.topic, true).await?;
        let partitions = client
            .partitions(&command.topic, command.partition.as_slice())
            .await?;
        let producer = match (&command.transactional_id, command.acks) {
            (Some(id), _) => {
                client
                    .transactional_producer(id, command.transaction_timeout)
                    .await?
            }
            (None, Acks::All) => client.producer().await?,
            (None, acks) => Producer::without_idempotence(acks),
        };
        // With acks=0 no response would report that a batch is too large.
        let limit = match command.acks {
            Acks::None => {
                configs::topic_number(&mut client, &command.topic, "max.message.bytes").await
            }
            _ => None,
        };
        Ok(Self {
            command,
            client,
            // Many runs that write one line each should fill all partitions.
            round: usize::try_from(producer.id()).unwrap_or_else(|_| std::process::id() as usize),
            producer,
            partitions,
            batch_bytes: BATCH_BYTES.min(limit.unwrap_or(usize::MAX)),
            stored: 0,
        })
    }

    /// Sends records until the input ends. Everything before a bad line is sent before the error is returned.
    pub(super) async fn send_all(&mut self, mut entries: Entries) -> Result<(), String> {
        while let Some(first) = entries.recv().await {
            let (mut together, mut bytes, mut bad_line) = (Vec::new(), 0, None);
            // Records that have already arrived share a batch, but nothing waits for more.
            let mut next = Some(first);
            while let Some(entry) = next.take() {
                match entry.and_then(|entry| Ok((self.partition(&entry)?, entry))) {
                    Ok((partition, entry)) => {
                        bytes += max_size(&entry.record);
                        together.push((partition, entry));
                        next = (bytes < BATCH_BYTES)
                            .then(|| entries.try_recv().ok())
                            .flatten();
                    }
                    Err(why) => bad_line = Some(why),
                }
            }
            self.send(together).await?;
            if let Some(why) = bad_line {
                return Err(why);
            }
            self.round = self.round.wrapping_add(1);
        }
        Ok(())
    }

    fn partition(&self, entry: &Entry) -> Result<i32, String> {
        let count = self.partitions.len();
        let is_explicit = self.command.partition.is_none() && !self.command.repartition;
        match (entry.partition.filter(|_| is_explicit), &entry.record.key) {
            (Some(partition), _) if self.partitions.binary_search(&partition).is_ok() => {
                Ok(partition)
            }
            (Some(partition), _) => Err(format!(
                "{}: topic {} has no partition {partition}; add partitions to it, or use --repartition",
                entry.origin, self.command.topic
            )),
            (None, Some(key)) => Ok(self.partitions[partition_of(key, count)]),
            (None, None) => Ok(self.partitions[self.round % count]),
        }
    }

    async fn send(&mut self, entries: Vec<(i32, Entry)>) -> Result<(), String> {
        let mut queues: BTreeMap<i32, Queue> = BTreeMap::new();
        let mut origins: Vec<Origin> = Vec::new();
        for (index, (partition, entry)) in entries.into_iter().enumerate() {
            let queue = queues.entry(partition).or_default();
            queue.records.push(entry.record);
            queue.indexes.push(index);
            origins.push(entry.origin);
        }
        let stored_before = self.stored;
        let mut rejected: Option<(usize, Error)> = None;
        for (partition, queue) in queues {
            // After a rejection, the other partitions still get the records that came before it.
            let count = queue
                .indexes
                .partition_point(|index| rejected.as_ref().is_none_or(|(first, _)| index < first));
            match self
                .send_partition(partition, &queue.records[..count])
                .await
            {
                Ok(()) => {}
                Err((at, error)) if is_about_records(&error) => {
                    rejected = Some((queue.indexes[at], error))
                }
                Err((at, error)) => {
                    return Err(format!(
                        "{error}; the batch that starts at {} was not acknowledged",
                        origins[queue.indexes[at]]
                    ));
                }
            }
        }
        let Some((index, error)) = rejected else {
            return Ok(());
        };
        Err(match self.stored - stored_before - index as u64 {
            0 => format!("{}: {error}", origins[index]),
            later => format!(
                "{}: {error}; {later} later records were already written to other partitions",
                origins[index]
            ),
        })
    }

    /// Sends records in order, and halves a rejected batch until one record is left. An error has the index of the first unsent record.
    async fn send_partition(
        &mut self,
        partition: i32,
        records: &[Record],
    ) -> Result<(), (usize, Error)> {
        let (mut sent, mut max_count) = (0, usize::MAX);
        while sent < records.len() {
            let count = fitting(&records[sent..], self.batch_bytes).min(max_count);
            let batch = &records[sent..sent + count];
            let (target, codec) = (
                (self.command.topic.as_str(), partition),
                self.command.compression.into(),
            );
            match self
                .client
                .produce(&mut self.producer, target, batch, codec)
                .await
            {
                Ok(_) => {
                    sent += count;
                    self.stored += count as u64;
                }
                Err(error) if count == 1 || !is_about_records(&error) => return Err((sent, error)),
                Err(error) if error.code().is_some_and(|code| TOO_LARGE.contains(&code)) => {
                    self.batch_bytes = batch.iter().map(max_size).sum::<usize>() / 2;
                }
                Err(_) => max_count = count / 2,
            }
        }
        Ok(())
    }

    /// Ends the transaction, if there is one. Returns the number of records written.
    pub(super) async fn finish(mut self, sent: Result<(), String>) -> Result<u64, Failure> {
        if self.command.acks == Acks::None {
            // A response on the same connections shows that the brokers have read the records, so closing cannot discard them.
            self.client
                .offsets_at_hand(&self.command.topic, &self.partitions, When::End)
                .await;
        }
        let Err(why) = sent else {
            let committed = self.client.end_transaction(&mut self.producer, true).await;
            committed.map_err(|error| {
                Failure::Said(format!("cannot commit the transaction: {error}"))
            })?;
            return Ok(self.stored);
        };
        if self.command.transactional_id.is_none() {
            return Err(Failure::Said(format!(
                "{why}; {} records were stored",
                self.stored
            )));
        }
        // An interrupted request may have been written only in part.
        self.client.disconnect();
        Err(Failure::Said(
            match self.client.end_transaction(&mut self.producer, false).await {
                Ok(()) => format!("{why}; the transaction was aborted"),
                Err(error) => format!(
                    "{why}; the transaction was not committed, and aborting it failed: {error}"
                ),
            },
        ))
    }
}

fn is_about_records(error: &Error) -> bool {
    error
        .code()
        .is_some_and(|code| TOO_LARGE.contains(&code) || INVALID.contains(&code))
}

/// Returns an upper bound on a record's encoded size.
fn max_size(record: &Record) -> usize {
    // The attributes byte, a 10-byte timestamp delta, and five varints of up to 5 bytes.
    const FIXED: usize = 36;
    let len = |bytes: Option<&[u8]>| bytes.map_or(0, <[u8]>::len);
    let headers = record
        .headers
        .iter()
        .map(|header| 10 + header.name.len() + len(header.value.as_deref()));
    FIXED + len(record.key.as_deref()) + len(record.value.as_deref()) + headers.sum::<usize>()
}

/// Returns how many of `records` fit in a batch of `limit` bytes, but at least one.
fn fitting(records: &[Record], limit: usize) -> usize {
    let mut bytes = HEADER_LEN;
    let fits = |record: &&Record| {
        bytes += max_size(record);
        bytes <= limit
    };
    records.iter().take_while(fits).count().max(1)
}

#[cfg(test)]
mod tests {
    use highwater_batches::{Header, batch};
    use highwater_core::records::Compression;
    use highwater_core::records::build::Producer;

    use super::*;

    #[test]
    fn a_batch_stays_within_its_limit() {
        let record = |n: i64| Record {
            timestamp: n << 40,
            value: Some("v".into()),
            headers: vec![Header {
                name: "trace".into(),
                value: Some(vec![0; 200].into()),
            }],
            ..Record::default()
        };
        let records: Vec<Record> = (0..100).map(record).collect();
        let size = batch(
            &records[..fitting(&records, 10_000)],
            Producer::NONE,
            Compression::None,
        )
        .len();
        assert!((8000..=10_000).contains(&size), "{size}");
        assert_eq!(fitting(&records, 1), 1);
    }
}
