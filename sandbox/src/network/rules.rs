//! The network faults that are in force.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::NodeId;
use crate::fault::Api;

/// The path through one proxy.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Link {
    /// The node that connects, or `None` for clients.
    pub(crate) from: Option<NodeId>,
    pub(crate) to: NodeId,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Rules {
    /// Each set is cut off from all nodes outside it.
    pub(crate) partitions: BTreeSet<BTreeSet<NodeId>>,
    /// Nodes that are cut off from all other nodes and from clients.
    pub(crate) isolated: BTreeSet<NodeId>,
    pub(crate) delays: BTreeMap<NodeId, Duration>,
    /// APIs whose next successful response is to be dropped.
    pub(crate) pending_drops: BTreeSet<Api>,
    /// The number of responses that have been dropped.
    pub(crate) dropped: u64,
}

impl Rules {
    /// Returns how long bytes take on a link in either direction, or `None` if the link is cut.
    pub(crate) fn latency(&self, Link { from, to }: Link) -> Option<Duration> {
        let ends = || from.into_iter().chain([to]);
        let separates = |side: &BTreeSet<_>| {
            from.is_some_and(|from| side.contains(&from) != side.contains(&to))
        };
        let is_cut = ends().any(|node| self.isolated.contains(&node))
            || self.partitions.iter().any(separates);
        (!is_cut).then(|| ends().filter_map(|node| self.delays.get(&node)).sum())
    }

    pub(crate) fn heal(&mut self) {
        self.partitions.clear();
        self.isolated.clear();
        self.delays.clear();
    }
}
