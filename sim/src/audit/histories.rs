//! `one-history`: no replica quarantines its log as that of another history, unless a disaster, lost fsynced bytes or a run
//! without its volume can have caused one.
//!
//! Such a quarantine loses nothing, so no other check sees it. But the replica copies its whole log again, and keeps the former for good.

use std::collections::BTreeSet;
use std::path::Path;

use highwater_core::finding::Cause;
use highwater_core::{BrokerId, Effect, SegmentOp};

use super::logs::entry_of;
use super::{Checked, require};
use crate::events;
use crate::exclusions::Exclusion;

#[derive(Debug, Default)]
pub(super) struct Histories {
    /// The partitions of which a replica has lost fsynced bytes.
    set_back: BTreeSet<String>,
    /// A node has lost its disk, its journal or another file that concerns all of its replicas.
    is_node_set_back: bool,
    /// The brokers that an operator may have unregistered. The controller then forgets which directory they had.
    pub(super) unregistered: BTreeSet<BrokerId>,
}

impl Histories {
    pub(super) fn on_corrupted(&mut self, path: &Path) {
        match entry_of(path).filter(|name| name.ends_with(|it: char| it.is_ascii_digit())) {
            Some(partition) => _ = self.set_back.insert(partition.to_owned()),
            None => self.is_node_set_back = true,
        }
    }

    pub(super) fn on_effects(&self, me: BrokerId, effects: &[Effect]) -> Checked {
        for pair in effects.windows(2) {
            // An empty log has nothing to compare, so it gives way to a leader that starts earlier. Any other log with this cause is also
            // reported as a rollback, which `healthy` sees.
            if let [
                Effect::Report(finding),
                Effect::Segment(
                    _,
                    SegmentOp::Refill {
                        folder,
                        overruled: true,
                        ..
                    },
                ),
            ] = pair
                && finding.cause != Some(Cause::LeaderBehind)
            {
                // A directory that is put back is quarantined where another would be truncated.
                let is_set_back = self.is_node_set_back
                    || self.set_back.contains(folder)
                    || events::was_volume_mounted_again();
                let is_forgotten =
                    finding.cause == Some(Cause::PutBack) && self.unregistered.contains(&me);
                require(
                    Exclusion::SetBackReplica.applies_if(is_set_back)
                        || Exclusion::UnregisteredBroker.applies_if(is_forgotten),
                    "one-history",
                    || format!("{finding:?}"),
                )?;
            }
        }
        Ok(())
    }
}
