//! The public handle to a running cluster.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use crate::NodeId;
use crate::admin::Coordinator;
use crate::builder::Builder;
use crate::cluster::Cluster;
use crate::error::Error;
use crate::fault::{Api, Fault};
use crate::runner::RunningSchedule;
use crate::schedule::{Schedule, Step};
use crate::status::Status;

/// A running cluster. Dropping it stops the nodes and deletes their data.
///
/// It can be shared between threads. A method that takes a node, a topic or a partition returns [`Error::InvalidArgument`] if there is
/// no such thing, and a method that waits returns [`Error::Timeout`] after [`Builder::timeout`].
#[derive(Debug)]
pub struct Sandbox {
    cluster: Arc<Cluster>,
}

impl Sandbox {
    pub(crate) fn new(cluster: Cluster) -> Self {
        Self {
            cluster: Arc::new(cluster),
        }
    }

    /// Returns a builder for three nodes without topics.
    pub fn builder() -> Builder {
        Builder::default()
    }

    /// Returns the value for a client's `bootstrap.servers`: the addresses of all nodes, separated by commas.
    pub fn bootstrap_servers(&self) -> String {
        let address = |id| self.cluster.network.addresses(id).advertised.to_string();
        Vec::from_iter(self.cluster.ids().map(address)).join(",")
    }

    /// Returns the address at which a node accepts clients. It stays the same after a restart.
    pub fn address(&self, node: NodeId) -> Result<SocketAddr, Error> {
        self.cluster.check_node(node)?;
        Ok(self.cluster.network.addresses(node).advertised)
    }

    /// Returns the temporary directory. The data of node 1 is in its subdirectory `node-1`.
    pub fn directory(&self) -> &Path {
        self.cluster.directory.path()
    }

    /// Returns warnings about broker settings that are unknown or have no effect.
    pub fn warnings(&self) -> &[String] {
        &self.cluster.warnings
    }

    /// Returns the nodes, the topics and the faults in force.
    ///
    /// # Errors
    /// If a node has stopped by itself. [`Sandbox::kill`] clears that state.
    pub fn status(&self) -> Result<Status, Error> {
        self.cluster.status()
    }

    /// Creates a topic, as [`Builder::topic`] does.
    ///
    /// # Errors
    /// If the topic exists, its name is invalid, or fewer nodes are available than it needs for its replicas.
    pub fn create_topic(&self, name: &str, partitions: i32) -> Result<(), Error> {
        self.cluster.create_topic(name, partitions)
    }

    /// Returns the leader of a partition in the cluster metadata. Right after a fault, that may still be the failed node.
    ///
    /// # Errors
    /// If the partition is offline.
    pub fn leader(&self, topic: &str, partition: i32) -> Result<NodeId, Error> {
        self.cluster.leader(topic, partition)
    }

    /// Returns the coordinator of a consumer group. The group need not exist yet.
    pub fn group_coordinator(&self, group: &str) -> Result<NodeId, Error> {
        let partition = self
            .cluster
            .coordinator_partition(Coordinator::Group, group)?;
        self.leader(&Coordinator::Group.topic(), partition)
    }

    /// Returns the coordinator of a `transactional.id`. No producer needs to have used it yet.
    pub fn transaction_coordinator(&self, id: &str) -> Result<NodeId, Error> {
        let partition = self
            .cluster
            .coordinator_partition(Coordinator::Transaction, id)?;
        self.leader(&Coordinator::Transaction.topic(), partition)
    }

    /// Waits until the cluster has finished reacting to the faults in force.
    ///
    /// Then the nodes that are down or cut off are fenced, and their partitions have new leaders where that is possible. All other
    /// nodes are in the ISRs of their partitions, and have the same metadata. A node that is delayed by more than 250 ms is ignored.
    ///
    /// # Errors
    /// If no majority of the nodes can communicate.
    pub fn wait_until_stable(&self) -> Result<(), Error> {
        self.cluster.wait_until_stable()
    }

    /// Stops a node abruptly, like `kill -9`. Its connections close, and new ones are refused.
    ///
    /// There is no controlled shutdown, so the other nodes have to detect the failure. What the node wrote to its files is kept.
    ///
    /// # Errors
    /// If the node is already down.
    pub fn kill(&self, node: NodeId) -> Result<(), Error> {
        self.inject(&Fault::Kill(node))
    }

    /// Starts a killed node with its data and its address, and waits until it accepts clients.
    ///
    /// It does not wait if the node cannot reach a majority of the nodes, so several nodes can be restarted one after another.
    ///
    /// # Errors
    /// If the node is running.
    pub fn restart(&self, node: NodeId) -> Result<(), Error> {
        self.inject(&Fault::Restart(node))
    }

    /// Cuts the network between these nodes and the other nodes, until [`Sandbox::heal`]. Clients still reach all nodes.
    ///
    /// Connections stay open and carry nothing. Several partitions add up.
    ///
    /// # Errors
    /// If one side would be empty.
    pub fn partition(&self, nodes: &[NodeId]) -> Result<(), Error> {
        self.inject(&Fault::Partition(nodes.to_vec()))
    }

    /// Cuts a node off from the other nodes and from all clients, until [`Sandbox::heal`]. To a client, the node hangs.
    pub fn isolate(&self, node: NodeId) -> Result<(), Error> {
        self.inject(&Fault::Isolate(node))
    }

    /// Delays all traffic to and from a node, until [`Sandbox::heal`] or a delay of zero. A round trip is delayed twice.
    ///
    /// # Errors
    /// If the delay is longer than an hour.
    pub fn delay(&self, node: NodeId, delay: Duration) -> Result<(), Error> {
        self.inject(&Fault::Delay(node, delay))
    }

    /// Ends all partitions, isolations and delays. The bytes that they held back are delivered.
    pub fn heal(&self) {
        self.cluster.network.change(|rules| rules.heal());
    }

    /// Moves the leadership of a partition to another in-sync replica, and returns the new leader.
    ///
    /// The old leader keeps its connections and responds with NOT_LEADER_OR_FOLLOWER. It leaves the ISR for a moment, as in a
    /// controlled shutdown. The call includes [`Sandbox::wait_until_stable`] before and after the move.
    ///
    /// # Errors
    /// If the partition has no second in-sync replica, or there is no controller quorum.
    pub fn move_leader(&self, topic: &str, partition: i32) -> Result<NodeId, Error> {
        self.cluster.move_leader(topic, partition)
    }

    /// Moves the coordinator of a consumer group, and returns the new one. Groups in the same partition of `__consumer_offsets` move too.
    ///
    /// # Errors
    /// As [`Sandbox::move_leader`].
    pub fn move_group_coordinator(&self, group: &str) -> Result<NodeId, Error> {
        let partition = self
            .cluster
            .coordinator_partition(Coordinator::Group, group)?;
        self.move_leader(&Coordinator::Group.topic(), partition)
    }

    /// Moves the coordinator of a `transactional.id`, and returns the new one. Ids in the same partition of `__transaction_state` move too.
    ///
    /// # Errors
    /// As [`Sandbox::move_leader`].
    pub fn move_transaction_coordinator(&self, id: &str) -> Result<NodeId, Error> {
        let partition = self
            .cluster
            .coordinator_partition(Coordinator::Transaction, id)?;
        self.move_leader(&Coordinator::Transaction.topic(), partition)
    }

    /// Drops the next successful response of this API, to any client, and closes that client's connection.
    ///
    /// The broker has executed the request, but the client cannot know that. Responses with errors pass. A second call has no effect
    /// while the first is pending. [`Status::dropped_responses`] shows whether the drop has happened.
    pub fn drop_next_response(&self, api: Api) {
        self.cluster
            .network
            .change(|rules| _ = rules.pending_drops.insert(api));
    }

    /// Injects a fault that is given as data, such as a step of a [`Schedule`].
    ///
    /// # Errors
    /// As the method that the variant stands for.
    pub fn inject(&self, fault: &Fault) -> Result<(), Error> {
        self.cluster.inject(fault)
    }

    /// Injects the faults of a schedule in the background, until the returned handle is stopped or dropped.
    ///
    /// `observer` is called after each step, with its result.
    ///
    /// ```no_run
    /// use highwater_sandbox::{Sandbox, Schedule};
    ///
    /// let sandbox = Sandbox::builder().topic("orders", 3).start()?;
    /// let faults = sandbox.run_schedule(&Schedule::new(7), |step, _| println!("{}", step.fault))?;
    /// // Run the application here.
    /// faults.stop()?;
    /// sandbox.wait_until_stable()?;
    /// # Ok::<(), highwater_sandbox::Error>(())
    /// ```
    ///
    /// # Errors
    /// As [`Schedule::steps`].
    pub fn run_schedule(
        &self,
        schedule: &Schedule,
        observer: impl FnMut(&Step, Result<(), &Error>) + Send + 'static,
    ) -> Result<RunningSchedule, Error> {
        let steps = schedule.steps(self.cluster.ids().last().unwrap_or_default())?;
        RunningSchedule::start(Arc::downgrade(&self.cluster), steps, observer)
    }
}
