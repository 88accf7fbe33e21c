//! A snapshot of what each running node knows. It is read from the nodes directly, so that no fault can hide it.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::mpsc;
use std::time::Duration;

use highwater_core::BrokerId;
use highwater_core::metadata::{Image, PartitionImage, Topic};

use crate::NodeId;
use crate::error::{Error, Result};
use crate::network::{Link, Rules};
use crate::node::Reported;

/// A node whose links are slower than this may miss elections and heartbeats, so calls do not wait for it.
const MAX_LATENCY: Duration = Duration::from_millis(250);

/// A condition that holds, or the reason why it does not hold yet.
pub(crate) type Check<T = ()> = std::result::Result<T, String>;

/// What one node knows.
pub(crate) struct NodeView {
    /// The node's copy of the cluster metadata.
    pub(crate) image: Image,
    pub(crate) is_controller: bool,
    /// The node's own listeners, behind the proxies.
    pub(crate) clients_address: Option<SocketAddr>,
    pub(crate) brokers_address: Option<SocketAddr>,
}

impl NodeView {
    /// Returns `None` if the node has stopped.
    pub(crate) fn read(node: &Reported) -> Option<Self> {
        let embedded = node.embedded.get()?;
        let clients_address = node.clients_address.get().copied();
        let brokers_address = embedded.brokers_address();
        let (send, view) = mpsc::channel();
        embedded.inspect(move |node| {
            let _ = send.send(Self {
                image: node.image().clone(),
                is_controller: node.status().is_controller,
                clients_address,
                brokers_address,
            });
        });
        view.recv().ok()
    }
}

pub(crate) struct View {
    /// The number of nodes, including those that are down.
    pub(crate) size: usize,
    pub(crate) running: BTreeMap<NodeId, NodeView>,
    pub(crate) rules: Rules,
}

impl View {
    /// Returns the running nodes that can form a controller quorum. It is empty if no majority can communicate.
    pub(crate) fn majority(&self) -> Vec<NodeId> {
        let reaches = |from: NodeId, to: NodeId| {
            let latency = self.rules.latency(Link {
                from: Some(from),
                to,
            });
            from == to || latency.is_some_and(|latency| latency <= MAX_LATENCY)
        };
        let ids = || self.running.keys().copied();
        let mut groups = ids().map(|from| Vec::from_iter(ids().filter(|to| reaches(from, *to))));
        groups
            .find(|group| group.len() > self.size / 2)
            .unwrap_or_default()
    }

    /// Returns the newest metadata that any running node has.
    pub(crate) fn image(&self) -> Result<&Image> {
        let images = self.running.values().map(|node| &node.image);
        let newest = images.max_by_key(|image| image.index);
        newest.ok_or_else(|| Error::InvalidState("all nodes are down: restart one".to_owned()))
    }

    /// Returns the active controller. A deposed controller that has not noticed yet has an older term.
    pub(crate) fn controller(&self) -> Check<(NodeId, &NodeView)> {
        let newest_term = self.running.values().map(|node| node.image.term).max();
        let mut nodes = self.running.iter().map(|(id, node)| (*id, node));
        let active =
            nodes.find(|(_, node)| node.is_controller && Some(node.image.term) == newest_term);
        active.ok_or_else(|| "there is no active controller".to_owned())
    }

    pub(crate) fn require_quorum(&self) -> Result<()> {
        match self.majority().is_empty() {
            false => Ok(()),
            true => Err(Error::InvalidState(
                "there is no controller quorum, because no majority of the nodes can communicate: restart nodes or heal the network"
                    .to_owned(),
            )),
        }
    }

    pub(crate) fn topic(&self, name: &str) -> Result<&Topic> {
        let topics = &self.image()?.topics;
        match topics.iter().find(|(known, _)| ***known == *name) {
            Some((_, topic)) => Ok(topic),
            None => {
                let known = Vec::from_iter(topics.keys().map(|name| &**name));
                Err(Error::InvalidArgument(format!(
                    "unknown topic '{name}': the topics are {known:?}"
                )))
            }
        }
    }

    pub(crate) fn partition(&self, topic: &str, partition: i32) -> Result<&PartitionImage> {
        let partitions = &self.topic(topic)?.partitions;
        let found = usize::try_from(partition)
            .ok()
            .and_then(|index| partitions.get(index));
        found.ok_or_else(|| {
            let last = partitions.len().saturating_sub(1);
            Error::InvalidArgument(format!(
                "topic '{topic}' has no partition {partition}: its partitions are 0 to {last}"
            ))
        })
    }

    /// Checks that every node of the majority has the newest metadata, so that a client gets the same answer from each.
    pub(crate) fn check_metadata_replicated(&self) -> Check {
        let newest = self.image().map_err(|error| error.to_string())?.index;
        let mut majority = self.majority().into_iter();
        match majority.find(|id| self.running[id].image.index < newest) {
            Some(id) => Err(format!("node {id} lacks the newest metadata")),
            None => Ok(()),
        }
    }

    /// Checks that the cluster has finished reacting to the faults in force.
    pub(crate) fn check_stable(&self) -> Check {
        let majority = self.majority();
        let (controller, NodeView { image, .. }) = self.controller()?;
        // A slow node may or may not keep its session and its role, so neither outcome is awaited.
        let is_delayed = |id| self.rules.delays.contains_key(&id);
        if !majority.contains(&controller) && !is_delayed(controller) {
            return Err(format!(
                "node {controller} is cut off but is still the controller"
            ));
        }
        for id in (1..).take(self.size) {
            let is_unfenced = image.is_alive(BrokerId(id));
            let node = self.running.get(&id);
            if majority.contains(&id) {
                if !is_unfenced || node.is_none_or(|node| node.clients_address.is_none()) {
                    return Err(format!("node {id} has not joined the cluster"));
                }
            } else if is_unfenced && !is_delayed(id) {
                return Err(format!("node {id} is unreachable but is not fenced"));
            }
        }
        for (name, topic) in &image.topics {
            for (index, partition) in topic.partitions.iter().enumerate() {
                let is_available = |id: &&BrokerId| majority.contains(&id.0);
                // Without an available in-sync replica, the partition is offline until one returns.
                if !partition.isr.iter().any(|id| is_available(&id)) {
                    continue;
                }
                let mut replicas = partition.replicas.iter().filter(is_available);
                if let Some(id) = replicas.find(|id| !partition.isr.contains(id)) {
                    return Err(format!("node {id} is not in the ISR of {name}-{index}"));
                }
                if partition.leader.is_none() {
                    return Err(format!("{name}-{index} has no leader"));
                }
            }
        }
        self.check_metadata_replicated()
    }
}
