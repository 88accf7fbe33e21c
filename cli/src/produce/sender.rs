//! Sends records with the library's producer, in rounds of what has arrived.
//!
//! In a round all partitions are written at the same time. Each has one batch in flight, so that no record is stored after one that
//! its partition has rejected.

use std::cell::Cell;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use highwater_batches::Record;
use highwater_client::{Acks, Client, Config, Error, KafkaProducer};
use highwater_core::records::HEADER_LEN;

use super::Produce;
use super::layout::Layout;
use super::read_ahead::{Entries, Entry, Origin, READ_AHEAD_BYTES, max_size};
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
    turn: usize,
    /// Shrinks when the broker rejects a batch as too large.
    batch_bytes: Cell<usize>,
    stored: Cell<u64>,
}

/// The records that are sent together.
#[derive(Default)]
struct Round {
    /// By partition.
    queues: Vec<Queue>,
    count: usize,
    memory: usize,
    /// The size of the records without a key that went to the current turn's partition.
    turn_bytes: usize,
}

/// The records for one partition.
#[derive(Default)]
struct Queue {
    records: Vec<Record>,
    /// For each record: its index in the round, the partition that the input names, and its origin.
    sources: Vec<(usize, Option<i32>, Origin)>,
}

/// Why a partition has not stored its records from `sent` on.
struct Unsent {
    partition: usize,
    sent: usize,
    error: Error,
}

impl Round {
    fn source(&self, unsent: &Unsent) -> (usize, Origin) {
        let (index, _, origin) = self.queues[unsent.partition].sources[unsent.sent];
        (index, origin)
    }

    /// Returns the unsent records in input order.
    fn into_entries(mut self, failed: &[Unsent]) -> Vec<Entry> {
        let mut left = Vec::new();
        for unsent in failed {
            let queue = std::mem::take(&mut self.queues[unsent.partition]);
            left.extend(
                queue
                    .sources
                    .into_iter()
                    .zip(queue.records)
                    .skip(unsent.sent),
            );
        }
        left.sort_by_key(|((index, ..), _)| *index);
        let entries = left
            .into_iter()
            .map(|((_, partition, origin), record)| Entry {
                record,
                partition,
                origin,
            });
        entries.collect()
    }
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
        let mut turn = std::process::id() as usize;
        let producer = match (&command.transactional_id, command.acks) {
            (Some(id), _) => {
                let mut producer = KafkaProducer::transactional(&config, id).await?;
                producer.begin_transaction().await?;
                producer
            }
            (None, Acks::All) => {
                let identity = client.producer().await?;
                turn = usize::try_from(identity.id()).unwrap_or(turn);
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
            turn,
            batch_bytes: BATCH_BYTES.min(limit).into(),
            stored: Cell::new(0),
        })
    }

    /// Sends records until the input ends. Everything before a bad line is sent before the error is returned.
    pub(super) async fn send_all(&mut self, mut entries: Entries) -> Result<(), String> {
        while let Some(first) = entries.next().await {
            if self.layout.is_old() {
                self.refresh_layout().await?;
            }
            let (mut round, mut bad_line) = (Round::default(), None);
            // Records that have already arrived share a round, but nothing waits for more.
            let mut next = Some(first);
            while let Some(entry) = next.take() {
                if entry.as_ref().is_ok_and(|entry| !self.has_partition(entry)) {
                    // The partition may be new, and so may the topic.
                    self.send(std::mem::take(&mut round)).await?;
                    self.refresh_layout().await?;
                }
                match entry.and_then(|entry| self.add(&mut round, entry)) {
                    Ok(true) => next = entries.try_next(),
                    Ok(false) => {}
                    Err(why) => bad_line = Some(why),
                }
            }
            self.send(round).await?;
            if let Some(why) = bad_line {
                return Err(why);
            }
            self.turn = self.turn.wrapping_add(1);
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

    fn has_partition(&self, entry: &Entry) -> bool {
        self.named_partition(entry)
            .is_none_or(|partition| self.layout.has(partition))
    }

    /// Adds a record to its partition's queue. Returns true if the round takes more.
    fn add(&mut self, round: &mut Round, entry: Entry) -> Result<bool, String> {
        let (size, key) = (max_size(&entry.record), entry.record.key.as_deref());
        let partition = match self.named_partition(&entry) {
            Some(partition) if !self.layout.has(partition) => {
                return Err(format!(
                    "{}: topic {} has no partition {partition}; add partitions to it, or use --repartition",
                    entry.origin, self.command.topic
                ));
            }
            Some(partition) => partition,
            None if key.is_some() => self.layout.choose(key, self.turn),
            None => {
                if round.turn_bytes > 0 && HEADER_LEN + round.turn_bytes + size > BATCH_BYTES {
                    (self.turn, round.turn_bytes) = (self.turn.wrapping_add(1), 0);
                }
                round.turn_bytes += size;
                self.layout.choose(None, self.turn)
            }
        } as usize;
        if round.queues.len() <= partition {
            round.queues.resize_with(partition + 1, Queue::default);
        }
        let queue = &mut round.queues[partition];
        (queue.sources).push((round.count, entry.partition, entry.origin));
        round.count += 1;
        round.memory += entry.memory();
        queue.records.push(entry.record);
        // The broker may well reject a record that is larger than a batch. If it is the last, no later one is stored.
        Ok(round.memory < READ_AHEAD_BYTES && size <= self.batch_bytes.get())
    }

    /// Sends a round. If the topic was replaced meanwhile, it sends the rest to the new topic.
    async fn send(&mut self, mut round: Round) -> Result<(), String> {
        loop {
            let stored_before = self.stored.get();
            let queues = round.queues.iter().enumerate();
            let sending: FuturesUnordered<_> = queues
                .filter(|(_, queue)| !queue.records.is_empty())
                .map(|(partition, queue)| self.send_partition(partition, &queue.records))
                .collect();
            // In the order of their occurrence: in a transaction, the first failure causes the others.
            let outcomes: Vec<_> = sending.collect().await;
            let failed = Vec::from_iter(outcomes.into_iter().filter_map(Result::err));
            let is_fatal = |unsent: &&Unsent| !self.can_split_after(&unsent.error);
            let Some(fatal) = failed.iter().find(is_fatal) else {
                let Some(rejected) = failed.iter().min_by_key(|one| round.source(one).0) else {
                    return Ok(());
                };
                let ((index, origin), error) = (round.source(rejected), &rejected.error);
                return Err(match self.stored.get() - stored_before - index as u64 {
                    0 => format!("{origin}: {error}"),
                    later => format!(
                        "{origin}: {error}; {later} later records were already written to other partitions"
                    ),
                });
            };
            let may_be_replaced =
                (fatal.error.code()).is_some_and(|code| MAYBE_REPLACED.contains(&code));
            if !may_be_replaced || !self.refresh_layout().await? {
                return Err(format!(
                    "{}; the batch that starts at {} was not acknowledged",
                    fatal.error,
                    round.source(fatal).1
                ));
            }
            for entry in std::mem::take(&mut round).into_entries(&failed) {
                self.add(&mut round, entry)?;
            }
        }
    }

    /// Returns true if smaller batches can find the record that the broker rejects. Any rejection ends a transaction.
    fn can_split_after(&self, error: &Error) -> bool {
        self.command.transactional_id.is_none() && is_about_records(error)
    }

    /// Sends records in order, and halves a rejected batch until one record is left.
    async fn send_partition(&self, partition: usize, records: &[Record]) -> Result<(), Unsent> {
        let (mut producer, topic) = (self.producer.clone(), &self.command.topic);
        let (mut sent, mut max_count) = (0, usize::MAX);
        while sent < records.len() {
            let count = fitting(&records[sent..], self.batch_bytes.get()).min(max_count);
            let batch = &records[sent..sent + count];
            match producer.send_batch(topic, partition as i32, batch).await {
                Ok(_) => {
                    sent += count;
                    self.stored.update(|stored| stored + count as u64);
                }
                Err(error) if count == 1 || !self.can_split_after(&error) => {
                    return Err(Unsent {
                        partition,
                        sent,
                        error,
                    });
                }
                Err(error) if error.code().is_some_and(|code| TOO_LARGE.contains(&code)) => {
                    let half = batch.iter().map(max_size).sum::<usize>() / 2;
                    self.batch_bytes.update(|limit| limit.min(half));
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
            return Ok(self.stored.get());
        };
        if self.command.transactional_id.is_none() {
            return Err(Failure::Said(format!(
                "{why}; {} records were stored",
                self.stored.get()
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
