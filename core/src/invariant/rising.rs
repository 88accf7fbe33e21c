//! RISE: what a broker has called committed stays so, what it has deleted stays deleted, and it leads or follows in no earlier epoch than before.
//! For tests whose disks keep what they are given: a follower that has no room for what it was sent knows of more than it can keep.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;

use crate::config::FlushPolicy;
use crate::ids::{Epoch, LogId, Offset};
use crate::log::Log;
use crate::node::Node;
use crate::replica::Partition;

/// How far each log has come.
#[derive(Clone, Debug, Default)]
pub struct Rising(BTreeMap<LogId, Reached>);

#[derive(Clone, Copy, Debug, Default)]
struct Reached {
    hw: Offset,
    start: Offset,
    epoch: Epoch,
}

impl Rising {
    /// Compares all logs with what they were when this was asked last.
    ///
    /// # Errors
    /// What has fallen.
    pub fn check(&mut self, node: &Node) -> Result<(), String> {
        let before = core::mem::take(&mut self.0);
        for partition in node.partitions() {
            let before = before.get(&partition.id).copied().unwrap_or_default();
            let now = Reached::of(partition, before);
            if now.has_fallen(before, partition) {
                let folder = partition.folder();
                return Err(format!("{folder}: {now:?} after {before:?}"));
            }
            self.0.insert(partition.id, now);
        }
        Ok(())
    }
}

impl Reached {
    fn of(partition: &Partition, before: Self) -> Self {
        let epoch = partition.role().epoch().unwrap_or(before.epoch);
        // One that is fetched anew has nothing while it is opened.
        let start = partition.log().map_or(0, Log::start);
        let hw = partition.hw();
        Self { hw, start, epoch }
    }

    fn has_fallen(&self, before: Self, partition: &Partition) -> bool {
        // Who does not wait for the disk may lose what was committed.
        let keeps = partition.log().is_some() && partition.settings.flush == FlushPolicy::Sync;
        // A follower that copies a compacted log again has truncated committed records.
        let keeps = keeps && !partition.is_starting_copy();
        let less = self.hw < before.hw || self.start < before.start;
        self.epoch < before.epoch || (keeps && less)
    }
}
