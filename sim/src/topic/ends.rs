//! The ends of partitions that clients have seen.

use std::collections::BTreeMap;

use highwater_core::{Epoch, Offset};

/// The greatest high watermark of each partition, by the leader epoch in which it was reported, if that is known.
#[derive(Debug, Default)]
pub(crate) struct HighWatermarks(BTreeMap<(i32, Option<Epoch>), Offset>);

impl HighWatermarks {
    pub(crate) fn observe(&mut self, partition: i32, epoch: Option<Epoch>, end: Offset) {
        let known = self.0.entry((partition, epoch)).or_default();
        *known = end.max(*known);
    }

    pub(crate) fn greatest(&self, partition: i32) -> Offset {
        self.between(partition, None, Epoch::MAX)
    }

    /// A deposed leader may report less than its successors, but not less than its predecessors.
    pub(crate) fn up_to(&self, partition: i32, epoch: Epoch) -> Offset {
        self.between(partition, Some(Epoch::MIN), epoch)
    }

    pub(crate) fn within(&self, partition: i32, epoch: Epoch) -> Offset {
        self.between(partition, Some(epoch), epoch)
    }

    fn between(&self, partition: i32, first: Option<Epoch>, last: Epoch) -> Offset {
        let seen = self.0.range((partition, first)..=(partition, Some(last)));
        seen.map(|(_, end)| *end).max().unwrap_or(0)
    }
}
