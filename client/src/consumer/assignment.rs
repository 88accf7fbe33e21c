//! The assigned partitions: their positions, their fetched records, and the offsets to commit.

use std::collections::{BTreeMap, VecDeque};

use highwater_core::Offset;

use super::record::ConsumerRecord;
use crate::assign::Share;
use crate::commit::Committed;
use crate::error::Error;
use crate::fetcher::Positions;

#[derive(Default)]
struct Partition {
    /// The next offset to fetch.
    fetch_position: Offset,
    /// Fetched records that no poll has returned yet.
    buffer: VecDeque<ConsumerRecord>,
    /// The offset to commit. `None` until a poll has returned a record.
    consumed: Option<Offset>,
    is_paused: bool,
}

#[derive(Default)]
pub(super) struct Assignment {
    partitions: BTreeMap<(String, i32), Partition>,
    /// Counts the changes of the offsets to commit, over all assignments.
    version: u64,
    /// The last version that was committed, sent to a transaction or discarded.
    settled_version: u64,
}

impl Assignment {
    pub(super) fn add(&mut self, positions: Positions) {
        for (key, position) in positions {
            self.partitions.entry(key).or_default().fetch_position = position;
        }
    }

    /// Removes partitions. Returns true if that may have discarded offsets that are not committed.
    pub(super) fn remove(&mut self, keys: &[(String, i32)]) -> bool {
        let mut was_consumed = false;
        for partition in keys.iter().filter_map(|key| self.partitions.remove(key)) {
            was_consumed |= partition.consumed.is_some();
        }
        let has_discarded = was_consumed && self.has_uncommitted();
        if self.partitions.values().all(|one| one.consumed.is_none()) {
            self.settle(self.version);
        }
        has_discarded
    }

    pub(super) fn is_empty(&self) -> bool {
        self.partitions.is_empty()
    }

    pub(super) fn by_topic(&self) -> Share {
        let mut by_topic = Share::new();
        for (topic, index) in self.partitions.keys() {
            by_topic.entry(topic.clone()).or_default().push(*index);
        }
        by_topic
    }

    pub(super) fn insert(&mut self, topic: &str, index: i32, offset: Offset) -> Result<(), Error> {
        check_offset(topic, index, offset)?;
        self.partitions
            .entry((topic.to_owned(), index))
            .or_default();
        self.seek(topic, index, offset)
    }

    pub(super) fn partitions(&self) -> Vec<(String, i32)> {
        self.partitions.keys().cloned().collect()
    }

    pub(super) fn version(&self) -> u64 {
        self.version
    }

    pub(super) fn has_uncommitted(&self) -> bool {
        self.settled_version < self.version
    }

    pub(super) fn settle(&mut self, version: u64) {
        self.settled_version = self.settled_version.max(version);
    }

    /// Returns the offset after the last returned record of each partition.
    pub(super) fn consumed(&self) -> Committed {
        let mut offsets = Committed::new();
        for ((topic, index), partition) in &self.partitions {
            if let Some(offset) = partition.consumed {
                let topic = offsets.entry(topic.clone()).or_default();
                topic.insert(*index, offset);
            }
        }
        offsets
    }

    /// Returns the fetch positions of the partitions that are not paused.
    pub(super) fn fetch_positions(&self) -> Positions {
        let active = self.partitions.iter().filter(|(_, one)| !one.is_paused);
        let positions = active.map(|(key, one)| (key.clone(), one.fetch_position));
        positions.collect()
    }

    /// Adds the records that were fetched from offset `from`, unless a seek has moved the position meanwhile.
    pub(super) fn on_fetched(
        &mut self,
        key: &(String, i32),
        from: Offset,
        (records, next): (Vec<ConsumerRecord>, Offset),
    ) {
        let partition = self.partitions.get_mut(key);
        if let Some(partition) = partition.filter(|one| one.fetch_position == from) {
            match partition.buffer.is_empty() {
                true => partition.buffer = records.into(),
                false => partition.buffer.extend(records),
            }
            partition.fetch_position = next;
        }
    }

    pub(super) fn has_records(&self) -> bool {
        let mut partitions = self.partitions.values();
        partitions.any(|one| !one.is_paused && !one.buffer.is_empty())
    }

    /// Removes up to `max` records from the buffers, and counts them as consumed.
    pub(super) fn take_records(&mut self, max: usize) -> Vec<ConsumerRecord> {
        let mut records = Vec::new();
        for partition in self.partitions.values_mut().filter(|one| !one.is_paused) {
            let count = partition.buffer.len().min(max - records.len());
            match records.is_empty() && count == partition.buffer.len() {
                true => records = std::mem::take(&mut partition.buffer).into(),
                false => records.extend(partition.buffer.drain(..count)),
            }
            if let Some(last) = records.last().filter(|_| count > 0) {
                partition.consumed = Some(last.offset.saturating_add(1));
                self.version += 1;
            }
        }
        records
    }

    pub(super) fn position(&self, topic: &str, index: i32) -> Option<Offset> {
        let partition = self.partitions.get(&(topic.to_owned(), index))?;
        let buffered = partition.buffer.front().map(|record| record.offset);
        Some(buffered.unwrap_or(partition.fetch_position))
    }

    pub(super) fn seek(&mut self, topic: &str, index: i32, offset: Offset) -> Result<(), Error> {
        check_offset(topic, index, offset)?;
        let partition = self.get(topic, index)?;
        partition.buffer.clear();
        partition.fetch_position = offset;
        if let Some(consumed) = &mut partition.consumed {
            *consumed = offset;
            self.version += 1;
        }
        Ok(())
    }

    pub(super) fn set_paused(&mut self, topic: &str, index: i32, value: bool) -> Result<(), Error> {
        self.get(topic, index)?.is_paused = value;
        Ok(())
    }

    /// Fails unless all of `offsets` are valid and belong to assigned partitions. The coordinator checks neither.
    pub(super) fn check(&mut self, offsets: &Committed) -> Result<(), Error> {
        for (topic, offsets) in offsets {
            for (index, offset) in offsets {
                check_offset(topic, *index, *offset)?;
                self.get(topic, *index)?;
            }
        }
        Ok(())
    }

    fn get(&mut self, topic: &str, index: i32) -> Result<&mut Partition, Error> {
        let partition = self.partitions.get_mut(&(topic.to_owned(), index));
        partition.ok_or_else(|| {
            Error::Missing(format!(
                "{topic}-{index} is not assigned to this consumer: see KafkaConsumer::assignment"
            ))
        })
    }
}

fn check_offset(topic: &str, index: i32, offset: Offset) -> Result<(), Error> {
    match offset {
        0.. => Ok(()),
        _ => Err(Error::Missing(format!(
            "invalid offset {offset} for {topic}-{index}: an offset is not negative"
        ))),
    }
}
