//! Tracks the nodes of other clusters that try to reach this one.
//!
//! Such a node proves nothing, so it stops no node. But this cluster may be a backup from before that node's recovery, or may have been
//! founded on empty directories in place of that node's. So the health check fails.

use std::collections::BTreeMap;
use std::time::Duration;

use highwater_core::{BrokerId, Sign};

use crate::io::clock;

/// A rejected node retries several times within this.
const REPORT_TIME: Duration = Duration::from_secs(10);

/// A peer chooses the ids.
const MAX_NODES: usize = 100;

/// When each node's report ends.
#[derive(Default)]
pub(super) struct ForeignNodes(BTreeMap<BrokerId, Duration>);

impl ForeignNodes {
    /// Returns the new list, if it has changed.
    pub(super) fn on_rejected(&mut self, node: BrokerId) -> Option<Sign> {
        let is_new = (self.0.len() < MAX_NODES || self.0.contains_key(&node))
            && self.0.insert(node, clock::mono() + REPORT_TIME).is_none();
        is_new.then(|| self.finding())
    }

    /// Resolves with the new list once a node has stopped trying. Safe to cancel.
    pub(super) async fn expiry(&mut self) -> Sign {
        let Some(first) = self.0.values().copied().min() else {
            return std::future::pending().await;
        };
        clock::sleep_until(first).await;
        self.0.retain(|_, end| *end > first);
        self.finding()
    }

    fn finding(&self) -> Sign {
        Sign::ForeignNodes(self.0.keys().copied().collect())
    }
}
