//! What the broker writes among the records of clients, and consumers never show to applications.

use alloc::vec::Vec;

use super::batch::{Batch, CONTROL, TRANSACTIONAL};
use super::build::{NewRecord, Producer, with_attributes};
use super::read::Records;
use crate::ids::{Epoch, Offset};
use crate::time::Wall;

/// Types of control records, as their keys tell them.
const ABORT: i16 = 0;
const COMMIT: i16 = 1;

/// How a transaction has ended: a batch of one record in each partition that it wrote to (KIP-98).
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Marker {
    /// What the transaction wrote counts. Otherwise consumers pass it over.
    pub committed: bool,
    /// Epoch of the coordinator that has it written.
    pub coordinator_epoch: Epoch,
}

impl Marker {
    /// The marker that a batch is, if it is one.
    pub fn of(batch: &Batch) -> Option<Self> {
        if !batch.header().is_control() {
            return None;
        }
        let record = Records::of(batch).next()?.ok()?;
        // Both begin with a version, of which 0 is the only one.
        let kind = record.key.as_ref()?.get(2..4)?.try_into().ok()?;
        let epoch = record.value.as_ref()?.get(2..6)?.try_into().ok()?;
        let committed = match i16::from_be_bytes(kind) {
            ABORT => false,
            COMMIT => true,
            _ => return None,
        };
        Some(Self {
            committed,
            coordinator_epoch: i32::from_be_bytes(epoch),
        })
    }

    /// The batch that says so of the transaction of a producer.
    pub fn batch(self, producer_id: i64, producer_epoch: i16, wall: Wall) -> Batch {
        self.numbered_batch(producer_id, producer_epoch, None, wall)
    }

    /// Like [`Self::batch`], with the transaction's number in the base sequence, which Kafka leaves at -1 in a marker.
    pub fn numbered_batch(
        self,
        producer_id: i64,
        producer_epoch: i16,
        number: Option<CommitNumber>,
        wall: Wall,
    ) -> Batch {
        let kind = if self.committed { COMMIT } else { ABORT };
        let (mut key, mut value) = (Vec::from([0; 2]), Vec::from([0; 2]));
        key.extend_from_slice(&kind.to_be_bytes());
        value.extend_from_slice(&self.coordinator_epoch.to_be_bytes());
        let record = NewRecord {
            key: Some(key.into()),
            value: Some(value.into()),
            timestamp: wall.0,
        };
        let producer = Producer {
            id: producer_id,
            epoch: producer_epoch,
            sequence: CommitNumber::encode(number),
        };
        with_attributes(TRANSACTIONAL | CONTROL, &[record], producer)
    }
}

/// Orders the commits of a producer that keeps its epoch. All markers of one transaction have the same number, so a backup can match them
/// across partitions, and a leader can recognize a repeated one. It is the offset of the transaction's PrepareCommit record, modulo 2³¹.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct CommitNumber(i32);

impl CommitNumber {
    /// Returns the number for the PrepareCommit record at this offset.
    pub fn at(offset: Offset) -> Self {
        Self(offset as i32 & i32::MAX)
    }

    /// Reads a marker's base sequence, or the field of a request.
    pub fn decode(field: i32) -> Option<Self> {
        (field >= 0).then_some(Self(field))
    }

    pub(crate) fn encode(number: Option<Self>) -> i32 {
        number.map_or(-1, |number| number.0)
    }

    /// Returns true if this commit is later than `other`. Their records must be less than 2³⁰ offsets apart.
    pub fn is_after(self, other: Self) -> bool {
        (1..1 << 30).contains(&(self.0.wrapping_sub(other.0) & i32::MAX))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_marker_is_read_as_it_was_written() {
        for committed in [false, true] {
            let marker = Marker {
                committed,
                coordinator_epoch: 7,
            };
            let batch = marker.batch(3, 2, Wall(5));
            assert_eq!(Marker::of(&batch), Some(marker));
            let header = batch.header();
            assert!(header.is_control() && header.is_transactional());
            assert_eq!((header.producer_id, header.producer_epoch), (3, 2));
            assert_eq!((header.base_sequence, header.max_timestamp), (-1, 5));
        }
    }

    #[test]
    fn commit_numbers_keep_their_order_when_they_wrap() {
        for offset in [0, (1 << 31) - 1, (1 << 32) - 1, 1 << 40] {
            let [first, second] = [offset, offset + 1].map(CommitNumber::at);
            assert!(second.is_after(first) && !first.is_after(second) && !first.is_after(first));
            assert_eq!(CommitNumber::decode(second.0), Some(second));
        }
    }

    #[test]
    fn what_clients_write_is_no_marker() {
        let record = NewRecord {
            key: Some([0, 0, 0, 1].as_slice().into()),
            value: Some([0; 6].as_slice().into()),
            timestamp: 0,
        };
        let batch = super::super::build::batch(&[record], Producer::NONE);
        assert_eq!(Marker::of(&batch), None);
    }
}
