//! What a node knows of lost history. Only the health check reads it.

use alloc::string::String;
use alloc::vec::Vec;

use crate::event::{Finding, QuarantinedLog};
use crate::ids::BrokerId;
use crate::wire::Str;

#[derive(Clone, Debug, Default)]
pub(crate) struct Evidence {
    /// What this node's own part of the quorum has seen.
    pub(crate) own: SuspectNodes,
    /// What the active controller has seen, by its last heartbeat response. No client can ask a controller-only node.
    pub(crate) relayed: SuspectNodes,
    /// See [`Finding`] for the rest.
    pub(crate) has_newer_logs: bool,
    pub(crate) unrecovered: Vec<Str>,
    pub(crate) unrecovered_objects: Vec<String>,
    pub(crate) comparable: Vec<QuarantinedLog>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct SuspectNodes {
    /// The nodes whose metadata went back in time.
    pub(crate) went_back: Vec<i32>,
    /// The nodes of another cluster.
    pub(crate) foreign: Vec<i32>,
    /// The nodes that report [`Finding::LaterMetadata`].
    pub(crate) later_metadata: Vec<i32>,
}

impl Evidence {
    pub(crate) fn on_found(&mut self, me: BrokerId, finding: Finding) {
        match finding {
            Finding::NewerLogs => self.has_newer_logs = true,
            Finding::LaterMetadata(has_it) => self.on_later_metadata(me, has_it),
            Finding::ForeignNodes(nodes) => self.own.foreign = ids(&nodes),
            Finding::UnrecoveredObjects(directories) => self.unrecovered_objects = directories,
            Finding::Quarantined {
                unrecovered,
                comparable,
            } => (self.unrecovered, self.comparable) = (unrecovered, comparable),
        }
    }

    pub(crate) fn on_later_metadata(&mut self, node: BrokerId, has_it: bool) {
        self.own.later_metadata.retain(|id| *id != node.0);
        self.own.later_metadata.extend(has_it.then_some(node.0));
    }

    pub(crate) fn on_went_back(&mut self, nodes: &[BrokerId]) {
        self.own.went_back = ids(nodes);
    }
}

fn ids(nodes: &[BrokerId]) -> Vec<i32> {
    nodes.iter().map(|id| id.0).collect()
}
