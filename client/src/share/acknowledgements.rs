//! Acknowledgements that have not been sent yet.

use std::collections::BTreeMap;

use highwater_core::Offset;
use highwater_core::wire::generated::share_acknowledge_request::{
    AcknowledgePartition, AcknowledgeTopic, AcknowledgementBatch,
};

use super::PartitionId;

/// The acknowledge type of an acquired offset that has no record.
pub(super) const GAP: i8 = 0;

/// The outcome of one delivery of a record.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum AcknowledgeType {
    /// The record was processed.
    Accept = 1,
    /// Deliver the record again, unless it has reached the group's delivery limit.
    Release = 2,
    /// The record cannot be processed. It becomes a dead letter if the group has a dead-letter topic.
    Reject = 3,
    /// Restart the record's lock, because processing takes longer (KIP-1222). The record must be acknowledged again later.
    Renew = 4,
}

/// For each partition, ranges that do not overlap: the last offset and the acknowledge type, by first offset.
#[derive(Debug, Default)]
pub(super) struct Acknowledgements(BTreeMap<PartitionId, BTreeMap<Offset, (Offset, i8)>>);

impl Acknowledgements {
    pub(super) fn add(&mut self, partition: PartitionId, first: Offset, last: Offset, kind: i8) {
        let ranges = self.0.entry(partition).or_default();
        ranges.insert(first, (last, kind));
    }

    pub(super) fn has_renewal(&self) -> bool {
        let mut ranges = self.0.values().flat_map(BTreeMap::values);
        ranges.any(|(_, kind)| *kind == AcknowledgeType::Renew as i8)
    }

    /// Returns the topics of a ShareAcknowledge request, in which neighbours of the same type form one batch.
    pub(super) fn topics(&self) -> Vec<AcknowledgeTopic> {
        let mut topics: Vec<AcknowledgeTopic> = Vec::new();
        for (&(topic_id, partition_index), ranges) in &self.0 {
            let partition = AcknowledgePartition {
                partition_index,
                acknowledgement_batches: batches(ranges),
            };
            match topics.last_mut().filter(|last| last.topic_id == topic_id) {
                Some(topic) => topic.partitions.push(partition),
                None => topics.push(AcknowledgeTopic {
                    topic_id,
                    partitions: vec![partition],
                }),
            }
        }
        topics
    }
}

fn batches(ranges: &BTreeMap<Offset, (Offset, i8)>) -> Vec<AcknowledgementBatch> {
    let mut batches: Vec<AcknowledgementBatch> = Vec::new();
    for (&first_offset, &(last_offset, kind)) in ranges {
        match batches.last_mut() {
            Some(batch)
                if batch.last_offset == first_offset - 1 && batch.acknowledge_types == [kind] =>
            {
                batch.last_offset = last_offset;
            }
            _ => batches.push(AcknowledgementBatch {
                first_offset,
                last_offset,
                acknowledge_types: vec![kind],
            }),
        }
    }
    batches
}

#[cfg(test)]
mod tests {
    use highwater_core::wire::Uuid;

    use super::*;

    #[test]
    fn only_neighbours_of_one_type_are_merged() {
        let mut pending = Acknowledgements::default();
        for (offset, kind) in [(1, 1), (0, 1), (2, 4), (2, 2), (3, 1), (5, 1)] {
            pending.add((Uuid::ZERO, 0), offset, offset, kind);
        }
        pending.add((Uuid::ZERO, 1), 6, 9, GAP);
        let topics = pending.topics();
        let ranges = |partition: &AcknowledgePartition| -> Vec<_> {
            let batches = partition.acknowledgement_batches.iter();
            batches
                .map(|one| (one.first_offset, one.last_offset, one.acknowledge_types[0]))
                .collect()
        };
        assert_eq!(topics.len(), 1);
        assert_eq!(
            ranges(&topics[0].partitions[0]),
            [(0, 1, 1), (2, 2, 2), (3, 3, 1), (5, 5, 1)]
        );
        assert_eq!(ranges(&topics[0].partitions[1]), [(6, 9, GAP)]);
        assert!(!pending.has_renewal());
    }
}
