//! Reads every topic that the program writes, as a `read_committed` consumer does.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use highwater_batches::Record;
use highwater_client::{Client, When};
use highwater_core::wire::Uuid;
use highwater_core::{ErrorCode, Offset};
use highwater_testkit::Partition;
use highwater_testkit::delivery::Entry;

use super::Options;
use super::codec::Codec;
use super::gateway::Gateway;
use super::judge::Stop;
use super::options::{Topic, has_topic};

/// The output is kept in memory, up to these limits.
const MAX_RECORDS: usize = 1_000_000;
const MAX_BYTES: usize = 1 << 30;

/// A committed record.
pub(super) struct Stored {
    pub(super) id: Option<Bytes>,
    pub(super) partition: Partition,
    pub(super) record: Record,
}

pub(super) struct Output<'a> {
    options: &'a Options,
    gateway: &'a Gateway,
    pub(super) codec: &'a Codec,
    client: Client,
    topic_ids: BTreeMap<String, Uuid>,
    positions: BTreeMap<Partition, Offset>,
    pub(super) records: Vec<Stored>,
    bytes: usize,
    /// The IDs in the topics of `--writes` and `--also-writes`.
    pub(super) ids: BTreeSet<Bytes>,
}

impl<'a> Output<'a> {
    pub(super) fn new(
        options: &'a Options,
        gateway: &'a Gateway,
        codec: &'a Codec,
        client: Client,
    ) -> Self {
        let (positions, records, ids) = Default::default();
        Self {
            options,
            gateway,
            codec,
            client,
            topic_ids: BTreeMap::new(),
            positions,
            records,
            bytes: 0,
            ids,
        }
    }

    pub(super) fn of(&self, topic: &str) -> impl Iterator<Item = &Stored> {
        self.records
            .iter()
            .filter(move |stored| stored.partition.0 == topic)
    }

    pub(super) fn ids_of(&self, topic: &str) -> BTreeSet<&Bytes> {
        self.of(topic)
            .filter_map(|stored| stored.id.as_ref())
            .collect()
    }

    /// Returns the records of the declared outputs, or else of all topics but the inputs.
    pub(super) fn results(&self) -> impl Iterator<Item = &Stored> {
        self.records
            .iter()
            .filter(|stored| match self.options.writes.is_empty() {
                true => !self.options.is_input(&stored.partition.0),
                false => self.options.is_output(&stored.partition.0),
            })
    }

    /// Returns the records of these topics that have an ID.
    pub(super) fn entries(&self, topics: &[Topic]) -> Vec<Entry> {
        let records = self
            .records
            .iter()
            .filter(|stored| has_topic(topics, &stored.partition.0));
        let entry = |Stored {
                         id,
                         partition: (topic, partition),
                         record,
                     }: &Stored| {
            Some(Entry::record(
                id.clone()?,
                None,
                (topic, *partition, record.offset),
                record.timestamp,
            ))
        };
        records.filter_map(entry).collect()
    }

    /// Reads up to the last stable offsets. Returns true if an open transaction has records beyond them.
    pub(super) async fn read(&mut self) -> Result<bool, Stop> {
        let mut topics = BTreeSet::from_iter(
            self.options
                .outputs()
                .flatten()
                .map(|(topic, _)| topic.clone()),
        );
        topics.extend(self.gateway.state().application.sent().keys().cloned());
        let mut is_open = false;
        for topic in &topics {
            is_open |= match self.read_topic(topic).await {
                // Kafka Streams deletes the processed records of a repartition topic, and a program may delete a topic, during the read.
                Err(_) if !self.is_full() => self.read_topic(topic).await?,
                result => result?,
            };
        }
        Ok(is_open)
    }

    fn is_full(&self) -> bool {
        self.records.len() > MAX_RECORDS || self.bytes > MAX_BYTES
    }

    /// Returns the partitions that a topic has now, because the program may add some, or create the topic again.
    async fn partitions(&mut self, topic: &str) -> Result<Vec<i32>, Stop> {
        let described = match self.client.topic(topic, false).await {
            Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition.code()) => {
                return Ok(Vec::new());
            }
            described => described?,
        };
        let id = described.topic_id;
        if self
            .topic_ids
            .insert(topic.to_owned(), id)
            .is_some_and(|earlier| earlier != id)
        {
            self.positions.retain(|(name, _), _| name != topic);
            self.records.retain(|stored| stored.partition.0 != topic);
            let outputs = self
                .records
                .iter()
                .filter(|stored| self.options.is_output(&stored.partition.0));
            self.ids = outputs.filter_map(|stored| stored.id.clone()).collect();
        }
        Ok(described
            .partitions
            .iter()
            .map(|one| one.partition_index)
            .collect())
    }

    async fn read_topic(&mut self, topic: &str) -> Result<bool, Stop> {
        let partitions = self.partitions(topic).await?;
        if partitions.is_empty() {
            return Ok(false);
        }
        let ends = self.client.offsets(topic, &partitions, When::End).await?;
        if ends.iter().all(|(partition, end)| {
            self.positions
                .get(&(topic.to_owned(), *partition))
                .unwrap_or(&0)
                >= end
        }) {
            return Ok(false);
        }
        if !self.options.is_output(topic) {
            for (partition, start) in self.client.offsets(topic, &partitions, When::Start).await? {
                let position = self
                    .positions
                    .entry((topic.to_owned(), partition))
                    .or_default();
                *position = start.max(*position);
            }
        }
        let mut is_open = false;
        for (partition, stable) in self
            .client
            .offsets(topic, &partitions, When::Stable)
            .await?
        {
            is_open |= stable < ends[&partition];
            self.read_partition(&(topic.to_owned(), partition), stable)
                .await?;
        }
        Ok(is_open)
    }

    async fn read_partition(&mut self, partition: &Partition, end: Offset) -> Result<(), Stop> {
        let topic = &partition.0;
        while let position = self.positions.get(partition).copied().unwrap_or(0)
            && position < end
        {
            let positions = BTreeMap::from([(partition.1, position)]);
            for fetched in self
                .client
                .fetch(topic, &positions, Duration::from_millis(50))
                .await?
            {
                let keep = |record: Record| {
                    let id = self.codec.id(topic, &record);
                    self.ids
                        .extend(id.clone().filter(|_| self.options.is_output(topic)));
                    self.bytes += [&record.key, &record.value]
                        .into_iter()
                        .flatten()
                        .map(Bytes::len)
                        .sum::<usize>();
                    self.records.push(Stored {
                        id,
                        partition: partition.clone(),
                        record,
                    });
                    Ok(true)
                };
                let next = fetched.for_each_record(position..Offset::MAX, keep, Stop::Unknown)?;
                self.positions.insert(partition.clone(), next);
            }
            if self.is_full() {
                return Err(Stop::Unknown(format!(
                    "the output is too large to compare: the limits are {MAX_RECORDS} records and 1 GiB"
                )));
            }
        }
        Ok(())
    }
}
