//! Groups records into batches and sends them with the library's producer.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use highwater_batches::Record;
use highwater_client::{Acks, Client, Config, Error, KafkaProducer};
use highwater_core::records::HEADER_LEN;

use super::Produce;
use super::input::{Entries, Entry};
use super::layout::Layout;
use crate::ops::configs;
use crate::out::{Failure, warn};

/// The initial limit on a batch's uncompressed size: half of the default `message.max.bytes`.
const BATCH_BYTES: usize = 512 << 10;

/// The limit in a transaction if the topic's is unknown: the Java producer's default `batch.size`.
const CAUTIOUS_BATCH_BYTES: usize = 16 << 10;

/// MESSAGE_TOO_LARGE and RECORD_LIST_TOO_LARGE.
const TOO_LARGE: [i16; 2] = [10, 18];

/// INVALID_TIMESTAMP and INVALID_RECORD: one record makes the broker reject its whole batch.
const INVALID: [i16; 2] = [32, 87];

/// UNKNOWN_TOPIC_OR_PARTITION, OUT_OF_ORDER_SEQUENCE_NUMBER and UNKNOWN_PRODUCER_ID: what a new topic of the same name can respond.
const MAYBE_REPLACED: [i16; 3] = [3, 45, 59];

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) struct Sender<'a> {
    command: &'a Produce,
    client: Client,
    config: Config,
    producer: KafkaProducer,
    layout: Layout,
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
        let mut config = command.reach.config()?;
        config.acks = command.acks;
        config.compression = command.compression.into();
        config.transaction_timeout = command.transaction_timeout;
        config.waits_until_read = true;
        let (mut client, topic) = (command.reach.client_with(&config)?, &command.topic);
        // The topic comes first, because brokers check a producer more strictly if it is older than the topic.
        let layout = Layout::of(&client.topic(topic, true).await?);
        if let Some(partition) = command.partition {
            client.partitions(topic, &[partition]).await?;
        }
        // Many runs that write one line each should fill all partitions.
        let mut round = std::process::id() as usize;
        let producer = match (&command.transactional_id, command.acks) {
            (Some(id), _) => {
                let mut producer = KafkaProducer::transactional(&config, id).await?;
                producer.begin_transaction().await?;
                producer
            }
            (None, Acks::All) => {
                let identity = client.producer().await?;
                round = usize::try_from(identity.id()).unwrap_or(round);
                KafkaProducer::with_identity(&config, identity)?
            }
            (None, _) => KafkaProducer::new(&config)?,
        };
        // A batch that is too large would fail a transaction, and with acks=0 no response would report it.
        let mut limit =
            async || configs::topic_number(&mut client, topic, "max.message.bytes").await;
        let limit = match (&command.transactional_id, command.acks) {
            (Some(_), _) => limit().await.unwrap_or(CAUTIOUS_BATCH_BYTES),
            (None, Acks::None) => limit().await.unwrap_or(BATCH_BYTES),
            (None, _) => BATCH_BYTES,
        };
        // Later lookups only refresh the layout, so they must not hold up the records for the whole timeout.
        client.set_timeout(LOOKUP_TIMEOUT.min(config.request_timeout));
        client.set_retry_timeout(LOOKUP_TIMEOUT.min(config.retry_timeout));
        Ok(Self {
            command,
            client,
            config,
            producer,
            layout,
            round,
            batch_bytes: BATCH_BYTES.min(limit),
            stored: 0,
        })
    }

    /// Sends records until the input ends. Everything before a bad line is sent before the error is returned.
    pub(super) async fn send_all(&mut self, mut entries: Entries) -> Result<(), String> {
        while let Some(first) = entries.recv().await {
            if self.layout.is_old() {
                self.refresh_layout().await?;
            }
            let (mut together, mut bytes, mut bad_line) = (Vec::new(), 0, None);
            // Records that have already arrived share a batch, but nothing waits for more.
            let mut next = Some(first);
            while let Some(entry) = next.take() {
                if entry
                    .as_ref()
                    .is_ok_and(|entry| self.check_partition(entry).is_err())
                {
                    // The partition may be new.
                    self.refresh_layout().await?;
                }
                match entry.and_then(|entry| self.check_partition(&entry).map(|()| entry)) {
                    Ok(entry) => {
                        bytes += max_size(&entry.record);
                        together.push(entry);
                        next = (bytes < BATCH_BYTES)
                            .then(|| entries.try_recv().ok())
                            .flatten();
                    }
                    Err(why) => bad_line = Some(why),
                }
            }
            while !together.is_empty() {
                together = self.send(together).await?;
            }
            if let Some(why) = bad_line {
                return Err(why);
            }
            self.round = self.round.wrapping_add(1);
        }
        Ok(())
    }

    /// Looks up the topic's partitions. Returns true if the topic was deleted and created again.
    async fn refresh_layout(&mut self) -> Result<bool, String> {
        let name = &self.command.topic;
        let Ok(topic) = self.client.topic(name, false).await else {
            // The next batch reports an outage.
            self.layout.keep();
            return Ok(false);
        };
        let previous = std::mem::replace(&mut self.layout, Layout::of(&topic));
        if previous.topic_id == topic.topic_id {
            return Ok(false);
        }
        let change = format!("topic {name} was deleted and created again");
        if self.command.transactional_id.is_some() {
            return Err(change);
        }
        warn(&format!("{change}; the next records go to the new topic"));
        // The sequence numbers must start again.
        self.producer = KafkaProducer::new(&self.config).map_err(|error| error.to_string())?;
        Ok(true)
    }

    fn named_partition(&self, entry: &Entry) -> Option<i32> {
        let in_input = entry.partition.filter(|_| !self.command.repartition);
        self.command.partition.or(in_input)
    }

    fn check_partition(&self, entry: &Entry) -> Result<(), String> {
        match self.named_partition(entry) {
            Some(partition) if !self.layout.has(partition) => Err(format!(
                "{}: topic {} has no partition {partition}; add partitions to it, or use --repartition",
                entry.origin, self.command.topic
            )),
            _ => Ok(()),
        }
    }

    /// Sends records. Returns those that must be sent again, because the topic was replaced meanwhile.
    async fn send(&mut self, entries: Vec<Entry>) -> Result<Vec<Entry>, String> {
        let mut queues: BTreeMap<i32, Queue> = BTreeMap::new();
        for (index, entry) in entries.iter().enumerate() {
            let chosen = || self.layout.choose(entry.record.key.as_deref(), self.round);
            let partition = self.named_partition(entry).unwrap_or_else(chosen);
            let queue = queues.entry(partition).or_default();
            queue.records.push(entry.record.clone());
            queue.indexes.push(index);
        }
        let stored_before = self.stored;
        let mut rejected: Option<(usize, Error)> = None;
        while let Some((partition, queue)) = queues.pop_first() {
            // After a rejection, the other partitions still get the records that came before it.
            let count = queue
                .indexes
                .partition_point(|index| rejected.as_ref().is_none_or(|(first, _)| index < first));
            let sent = self.send_partition(partition, &queue.records[..count]);
            let Err((at, error)) = sent.await else {
                continue;
            };
            if self.can_split_after(&error) {
                rejected = Some((queue.indexes[at], error));
            } else if rejected.is_none()
                && error
                    .code()
                    .is_some_and(|code| MAYBE_REPLACED.contains(&code))
                && self.refresh_layout().await?
            {
                let others = queues.values().flat_map(|queue| &queue.indexes);
                let unsent = BTreeSet::from_iter(queue.indexes[at..].iter().chain(others));
                let entries = entries.into_iter().enumerate();
                return Ok(entries
                    .filter_map(|(index, entry)| unsent.contains(&index).then_some(entry))
                    .collect());
            } else {
                return Err(format!(
                    "{error}; the batch that starts at {} was not acknowledged",
                    entries[queue.indexes[at]].origin
                ));
            }
        }
        let Some((index, error)) = rejected else {
            return Ok(Vec::new());
        };
        let origin = &entries[index].origin;
        Err(match self.stored - stored_before - index as u64 {
            0 => format!("{origin}: {error}"),
            later => format!(
                "{origin}: {error}; {later} later records were already written to other partitions"
            ),
        })
    }

    /// Returns true if smaller batches can find the record that the broker rejects. Any rejection ends a transaction.
    fn can_split_after(&self, error: &Error) -> bool {
        self.command.transactional_id.is_none() && is_about_records(error)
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
            let topic = &self.command.topic;
            match self.producer.send_batch(topic, partition, batch).await {
                Ok(_) => {
                    sent += count;
                    self.stored += count as u64;
                }
                Err(error) if count == 1 || !self.can_split_after(&error) => {
                    return Err((sent, error));
                }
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
        let Err(why) = sent else {
            if self.command.transactional_id.is_some() {
                let committed = self.producer.commit_transaction().await;
                committed.map_err(|error| {
                    Failure::Said(format!("cannot commit the transaction: {error}"))
                })?;
            }
            return Ok(self.stored);
        };
        if self.command.transactional_id.is_none() {
            return Err(Failure::Said(format!(
                "{why}; {} records were stored",
                self.stored
            )));
        }
        Err(Failure::Said(
            match self.producer.abort_transaction().await {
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
