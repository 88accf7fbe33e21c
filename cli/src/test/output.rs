//! Reads the program's output topics as a `read_committed` consumer does.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use highwater_batches::Record;
use highwater_client::{Client, When};
use highwater_core::Offset;
use highwater_testkit::delivery::Entry;

use super::Options;
use super::judge::Stop;

/// The output is kept in memory, up to these limits.
const MAX_RECORDS: usize = 1_000_000;
const MAX_BYTES: usize = 1 << 30;

pub(super) struct Output<'a> {
    options: &'a Options,
    client: Client,
    positions: BTreeMap<(&'a str, i32), Offset>,
    records: Vec<(&'a str, i32, Record)>,
    bytes: usize,
    /// The records that have an ID.
    pub(super) entries: Vec<Entry>,
    pub(super) ids: BTreeSet<Bytes>,
}

impl<'a> Output<'a> {
    pub(super) fn new(options: &'a Options, client: Client) -> Self {
        let (positions, records, entries, ids) = Default::default();
        Self {
            options,
            client,
            positions,
            records,
            bytes: 0,
            entries,
            ids,
        }
    }

    pub(super) fn records(&self) -> impl Iterator<Item = (&str, i32, &Record)> {
        self.records
            .iter()
            .map(|(topic, partition, record)| (*topic, *partition, record))
    }

    pub(super) fn count(&self) -> usize {
        self.records.len()
    }

    /// Reads up to the last stable offsets. Returns true if an open transaction has records beyond them.
    pub(super) async fn read(&mut self) -> Result<bool, Stop> {
        let mut is_open = false;
        for (topic, count) in &self.options.writes {
            let partitions = Vec::from_iter(0..*count);
            let ends = self.client.offsets(topic, &partitions, When::End).await?;
            for (partition, stable) in self
                .client
                .offsets(topic, &partitions, When::Stable)
                .await?
            {
                is_open |= stable < ends[&partition];
                self.read_partition(topic, partition, stable).await?;
            }
        }
        Ok(is_open)
    }

    async fn read_partition(
        &mut self,
        topic: &'a str,
        partition: i32,
        end: Offset,
    ) -> Result<(), Stop> {
        let matcher = self.options.output_matcher();
        while let position = *self.positions.entry((topic, partition)).or_default()
            && position < end
        {
            for fetched in self
                .client
                .fetch(
                    topic,
                    &BTreeMap::from([(partition, position)]),
                    Duration::from_millis(50),
                )
                .await?
            {
                let keep = |record: Record| {
                    if let Some(id) = matcher.id(&record) {
                        self.ids.insert(id.clone());
                        self.entries.push(Entry::record(
                            id,
                            None,
                            (topic, partition, record.offset),
                            record.timestamp,
                        ));
                    }
                    self.bytes += [&record.key, &record.value]
                        .into_iter()
                        .flatten()
                        .map(Bytes::len)
                        .sum::<usize>();
                    self.records.push((topic, partition, record));
                    Ok(true)
                };
                let next = fetched.for_each_record(position..Offset::MAX, keep, Stop::Unknown)?;
                self.positions.insert((topic, partition), next);
            }
            if self.records.len() > MAX_RECORDS || self.bytes > MAX_BYTES {
                return Err(Stop::Unknown(format!(
                    "the output is too large to compare: the limits are {MAX_RECORDS} records and 1 GiB"
                )));
            }
        }
        Ok(())
    }
}
