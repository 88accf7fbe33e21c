//! The ends of partitions that clients have seen.

use std::collections::BTreeMap;
use std::time::Duration;

use highwater_core::{Epoch, Offset};
use highwater_io_sim::clock;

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

/// Something that only grows, and since when it is how great.
#[derive(Debug, Default)]
pub(crate) struct Ends(Vec<(Duration, Offset)>);

impl Ends {
    /// It is at least `end` from now on.
    pub(crate) fn rise(&mut self, end: Offset) {
        if end > self.greatest() {
            self.0.push((clock::mono(), end));
        }
    }

    pub(crate) fn greatest(&self) -> Offset {
        self.0.last().map_or(0, |&(_, end)| end)
    }

    /// What it was at an instant.
    pub(crate) fn before(&self, instant: Duration) -> Offset {
        let after = self.0.partition_point(|&(since, _)| since <= instant);
        self.0[..after].last().map_or(0, |&(_, end)| end)
    }
}
