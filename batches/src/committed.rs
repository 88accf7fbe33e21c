//! What a consumer shows of a log to who wants only what counts (`isolation.level=read_committed`, KIP-98).

use std::collections::BTreeSet;
use std::iter::Peekable;
use std::vec::IntoIter;

use highwater_core::Offset;
use highwater_core::records::{Batch, Marker};

/// Looks at the batches of one fetched partition, in order.
#[derive(Debug)]
pub struct Committed {
    /// Transactions that were aborted, and have not begun yet: producer and first offset.
    later: Peekable<IntoIter<(i64, Offset)>>,
    /// Producers that are within one.
    within: BTreeSet<i64>,
}

impl Committed {
    /// `aborted`: the producers of the transactions that were aborted, and their first offsets, as the answer to the fetch names them.
    pub fn new(mut aborted: Vec<(i64, Offset)>) -> Self {
        aborted.sort_by_key(|(_, first)| *first);
        Self {
            later: aborted.into_iter().peekable(),
            within: BTreeSet::new(),
        }
    }

    /// True if the records of the next batch count, and are for applications.
    pub fn shows(&mut self, batch: &Batch) -> bool {
        let header = batch.header();
        while let Some((producer, _)) = self
            .later
            .next_if(|(_, first)| *first <= header.last_offset())
        {
            self.within.insert(producer);
        }
        if header.is_control() {
            if Marker::of(batch).is_some_and(|marker| !marker.committed) {
                self.within.remove(&header.producer_id);
            }
            return false;
        }
        !header.is_transactional() || !self.within.contains(&header.producer_id)
    }
}

#[cfg(test)]
mod tests {
    use highwater_core::Wall;
    use highwater_core::records::build::{NewRecord, Producer, batch, transactional, with_header};
    use highwater_core::records::{Header, check_stored};

    use super::*;

    /// The same batch, at this offset.
    fn at(offset: Offset, batch: &Batch) -> Batch {
        let header = Header {
            base_offset: offset,
            ..*batch.header()
        };
        let body = &batch.bytes()[highwater_core::records::HEADER_LEN..];
        check_stored(with_header(&header, body).bytes()).expect("it is whole")
    }

    #[test]
    fn an_aborted_transaction_ends_with_its_marker() {
        let by = |id| Producer {
            id,
            epoch: 0,
            sequence: 0,
        };
        let record = |id| transactional(&[NewRecord::default()], by(id));
        let aborted = Marker {
            committed: false,
            coordinator_epoch: 0,
        };
        let mut committed = Committed::new(vec![(2, 4), (1, 0)]);
        let log = [
            (record(1), false),
            (record(2), true),
            (aborted.batch(1, 0, Wall(0)), false),
            (record(1), true),
            (record(2), false),
            (batch(&[NewRecord::default()], by(2)), true),
        ];
        for (offset, (batch, shown)) in (0..).zip(log) {
            assert_eq!(committed.shows(&at(offset, &batch)), shown, "at {offset}");
        }
    }
}
