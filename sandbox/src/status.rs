//! The state of a sandbox, as plain data.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use highwater_core::BrokerId;
use highwater_core::metadata::PartitionImage;

use crate::NodeId;
use crate::cluster::Cluster;
use crate::error::Result;
use crate::fault::Api;

/// The nodes, the topics and the faults in force.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Status {
    /// All nodes, in the order of their ids.
    pub nodes: Vec<NodeStatus>,
    /// The active controller, if there is one.
    pub controller: Option<NodeId>,
    /// The partitions of each topic, including the internal topics. Empty while all nodes are down.
    pub topics: BTreeMap<String, Vec<PartitionStatus>>,
    /// The sets of nodes that [`crate::Sandbox::partition`] has cut off from the other nodes.
    pub network_partitions: Vec<Vec<NodeId>>,
    /// The APIs whose next successful response will be dropped.
    pub pending_drops: Vec<Api>,
    /// The number of responses that have been dropped since the start.
    pub dropped_responses: u64,
}

/// The state of one node.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct NodeStatus {
    /// The `node.id`.
    pub id: NodeId,
    /// Where clients connect. It stays the same after a restart.
    pub address: SocketAddr,
    /// False between a kill and the restart.
    pub is_running: bool,
    /// Whether [`crate::Sandbox::isolate`] is in force.
    pub is_isolated: bool,
    /// The delay of its traffic in each direction.
    pub delay: Duration,
}

/// The state of one partition in the cluster metadata.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct PartitionStatus {
    /// The leader, or `None` if the partition is offline.
    pub leader: Option<NodeId>,
    /// The replicas, with the preferred leader first.
    pub replicas: Vec<NodeId>,
    /// The in-sync replicas.
    pub isr: Vec<NodeId>,
}

fn partition_status(partition: &PartitionImage) -> PartitionStatus {
    let ids = |brokers: &[BrokerId]| brokers.iter().map(|id| id.0).collect();
    PartitionStatus {
        leader: partition.leader.map(|id| id.0),
        replicas: ids(&partition.replicas),
        isr: ids(&partition.isr),
    }
}

impl Cluster {
    pub(crate) fn status(&self) -> Result<Status> {
        let view = self.view()?;
        let rules = &view.rules;
        let nodes = self.ids().map(|id| NodeStatus {
            id,
            address: self.network.addresses(id).advertised,
            is_running: view.running.contains_key(&id),
            is_isolated: rules.isolated.contains(&id),
            delay: rules.delays.get(&id).copied().unwrap_or_default(),
        });
        let topics = view.image().into_iter().flat_map(|image| &image.topics);
        let topics = topics.map(|(name, topic)| {
            (
                name.to_string(),
                topic.partitions.iter().map(partition_status).collect(),
            )
        });
        let sides = rules.partitions.iter();
        Ok(Status {
            nodes: nodes.collect(),
            controller: view.controller().ok().map(|(id, _)| id),
            topics: topics.collect(),
            network_partitions: sides.map(|side| side.iter().copied().collect()).collect(),
            pending_drops: rules.pending_drops.iter().copied().collect(),
            dropped_responses: rules.dropped,
        })
    }
}
