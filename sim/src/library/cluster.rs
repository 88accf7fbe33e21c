//! A running cluster, the application's processes, and the faults that a test can inject.

mod bridge;
mod builder;
mod feed;
mod groups;
mod links;
mod machine;
pub(crate) mod observer;
mod process;
mod topics;

use std::fmt;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use highwater_client::KafkaProducer;
use highwater_io_sim::buggify;
use highwater_io_sim::clock;
use highwater_io_sim::entropy::Stream;
use highwater_io_sim::fault::{self, DiskKnobs};
use madsim::net::NetSim;
use madsim::runtime::NodeHandle;
use madsim::task::NodeId;
use tokio::sync::Notify;

pub use builder::ClusterBuilder;
#[cfg(feature = "workloads")]
pub(crate) use builder::copy_controller_address;
pub(crate) use links::restore_link;
#[cfg(feature = "workloads")]
pub(crate) use links::{is_cut, reset_timed_out, retransmitted_by};
#[cfg(feature = "workloads")]
pub(crate) use machine::ON_RESTART;
pub(crate) use machine::{Machine, Status, client_machine};
use observer::Observer;
pub(crate) use topics::TopicReader;

use crate::library::replay::Failure;
use crate::library::timeline;

const CLIENT_PORT: u16 = 9092;
const CONTROLLER_PORT: u16 = 9093;

/// A node's data directory.
pub(crate) const DATA: &str = "/data";

/// What a fault hits. Pass a node ID such as `2`, or the name of a process such as `"billing"`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Target<'a> {
    /// The node with this `node.id`.
    Node(i32),
    /// The process that [`Cluster::spawn`] started under this name.
    Process(&'a str),
}

impl From<i32> for Target<'_> {
    fn from(id: i32) -> Self {
        Self::Node(id)
    }
}

impl<'a> From<&'a str> for Target<'a> {
    fn from(name: &'a str) -> Self {
        Self::Process(name)
    }
}

/// A handle to simulated nodes and application processes. Clones refer to the same cluster.
///
/// A fault takes effect at once, and lasts until the test undoes it. Injecting one panics with a message if its target does not exist,
/// or if the simulation has ended.
///
/// ```
/// use highwater_sim::Simulation;
///
/// Simulation::new().topic("orders", 1).seeds(2).run(async |cluster| {
///     cluster.produce("orders", "order-1", "3 apples").await;
///     let leader = cluster.leader("orders", 0).await;
///     cluster.power_loss(leader);
///     assert_eq!(cluster.records("orders").await.len(), 1);
///     assert_ne!(cluster.leader("orders", 0).await, leader);
/// });
/// ```
#[derive(Clone)]
pub struct Cluster {
    pub(crate) nodes: Vec<Machine>,
    pub(crate) shared: Arc<Shared>,
}

pub(crate) struct Shared {
    /// Identifies the simulation.
    network: Weak<NetSim>,
    /// Runs the test's body. No fault hits it.
    pub(crate) test_machine: NodeHandle,
    pub(crate) processes: Mutex<Vec<Machine>>,
    /// The links that `partition_between` has cut.
    cut_links: Mutex<Vec<(Machine, Machine)>>,
    pub(crate) observer: Mutex<Observer>,
    /// The number of aimed faults and of feeds that have not ended.
    pub(crate) unfinished: Mutex<u64>,
    producer: tokio::sync::Mutex<Option<KafkaProducer>>,
    /// When the last random fault is over.
    pub(crate) faults_end: Mutex<Duration>,
    /// The number of random faults that have hit a target.
    pub(crate) random_faults: Mutex<u64>,
    /// The latest error that a process returned. It often explains missing output.
    pub(crate) last_exit: Mutex<Option<String>>,
    failure: Mutex<Option<Failure>>,
    failed: Notify,
}

impl fmt::Debug for Cluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Cluster")
            .field("nodes", &self.nodes)
            .finish_non_exhaustive()
    }
}

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Cluster {
    fn new(nodes: Vec<Machine>) -> Self {
        let shared = Shared {
            network: Arc::downgrade(&NetSim::current()),
            test_machine: client_machine("test", IpAddr::from([10, 1, 0, 1])),
            processes: Mutex::default(),
            cut_links: Mutex::default(),
            observer: Mutex::default(),
            unfinished: Mutex::default(),
            producer: tokio::sync::Mutex::default(),
            faults_end: Mutex::default(),
            random_faults: Mutex::default(),
            last_exit: Mutex::default(),
            failure: Mutex::default(),
            failed: Notify::new(),
        };
        let shared = Arc::new(shared);
        observer::install(&shared);
        Self { nodes, shared }
    }

    /// Returns the value for a client's `bootstrap.servers`.
    pub fn bootstrap_servers(&self) -> String {
        self.addresses().join(",")
    }

    /// Returns the nodes' IDs.
    pub fn node_ids(&self) -> Vec<i32> {
        self.nodes.iter().map(|node| node.broker).collect()
    }

    /// Waits until every node accepts clients.
    ///
    /// # Panics
    /// If a node is down, because it would never become ready.
    pub async fn ready(&self) {
        while let Some(node) = self.nodes.iter().find(|node| !node.is_ready()) {
            assert!(
                !node.is_down(),
                "{} is down ({:?}), so it cannot become ready",
                node.name,
                node.status()
            );
            clock::sleep(Duration::from_millis(10)).await;
        }
    }

    /// Kills a node or a process, as SIGKILL does. Its connections close, and its disk keeps what was not fsynced. The
    /// destructors of a process do not run.
    #[track_caller]
    pub fn crash<'a>(&self, target: impl Into<Target<'a>>) {
        self.inject("crash", target.into()).kill();
    }

    /// Cuts the power of a node or a process. Its disk loses what was not fsynced, and its peers notice only by their timeouts.
    #[track_caller]
    pub fn power_loss<'a>(&self, target: impl Into<Target<'a>>) {
        self.inject("power loss on", target.into()).cut_power();
    }

    /// Starts a node or a process again. If it is running, it is killed first.
    #[track_caller]
    pub fn restart<'a>(&self, target: impl Into<Target<'a>>) {
        let machine = self.find(target.into());
        if !machine.is_down() {
            timeline::fault(format!("kill and restart {}", machine.name));
        }
        machine.restart();
    }

    /// Freezes a node or a process, as SIGSTOP or a long garbage collection does.
    #[track_caller]
    pub fn pause<'a>(&self, target: impl Into<Target<'a>>) {
        self.inject("pause", target.into()).pause();
    }

    /// Undoes [`Self::pause`].
    #[track_caller]
    pub fn resume<'a>(&self, target: impl Into<Target<'a>>) {
        self.find(target.into()).resume();
    }

    /// Cuts a node or a process off from everything else. Data on open connections waits until [`Self::heal`].
    #[track_caller]
    pub fn partition<'a>(&self, target: impl Into<Target<'a>>) {
        self.inject("partition", target.into()).set_isolated(true);
    }

    /// Cuts the network between two targets, in both directions. Both can still reach everything else.
    #[track_caller]
    pub fn partition_between<'a>(&self, one: impl Into<Target<'a>>, other: impl Into<Target<'a>>) {
        let (one, other) = (self.find(one.into()), self.find(other.into()));
        assert!(
            one.id() != other.id(),
            "cannot partition {} from itself",
            one.name
        );
        timeline::fault(format!("partition {} from {}", one.name, other.name));
        for (from, to) in [(&one, &other), (&other, &one)] {
            from.cut_link(from.id(), to.id());
            lock(&self.shared.cut_links).push((from.clone(), to.clone()));
        }
    }

    /// Ends all network partitions.
    #[track_caller]
    pub fn heal(&self) {
        for machine in self.machines() {
            machine.set_isolated(false);
        }
        for (from, to) in lock(&self.shared.cut_links).drain(..) {
            restore_link(from.id(), to.id());
        }
    }

    /// Fills a node's disk, so that its writes fail with ENOSPC.
    #[track_caller]
    pub fn fill_disk(&self, node: i32) {
        set_full(&self.inject("fill the disk of", node.into()), true);
    }

    /// Undoes [`Self::fill_disk`].
    #[track_caller]
    pub fn free_disk(&self, node: i32) {
        set_full(&self.find(node.into()), false);
    }

    /// Undoes every fault: heals the network, frees the disks, resumes what is paused and restarts what has crashed.
    #[track_caller]
    pub fn recover(&self) {
        self.heal();
        for machine in self.machines() {
            set_full(&machine, false);
            machine.resume();
            if machine.status() == Status::Killed {
                machine.restart();
            }
        }
    }

    /// Waits until the last of the [random faults](crate::Simulation::random_faults) is over, and every [feed](Self::feed) has ended.
    pub async fn random_faults_ended(&self) {
        let end = *lock(&self.shared.faults_end);
        clock::sleep_until(end).await;
        while *lock(&self.shared.unfinished) > 0 {
            clock::sleep(Duration::from_millis(100)).await;
        }
    }

    /// Returns the result of a node or a process that has exited by itself and has not been restarted.
    #[track_caller]
    pub fn exit_status<'a>(&self, target: impl Into<Target<'a>>) -> Option<Result<(), String>> {
        match self.find(target.into()).status() {
            Status::Exited(result) => Some(result),
            _ => None,
        }
    }

    /// Returns madsim's ID of a target's machine, for madsim's own functions. A process gets a new ID at
    /// each restart.
    #[track_caller]
    pub fn machine<'a>(&self, target: impl Into<Target<'a>>) -> NodeId {
        self.find(target.into()).id()
    }

    /// Returns `HOST:PORT` of each node.
    pub(crate) fn addresses(&self) -> Vec<String> {
        self.nodes.iter().map(Machine::address).collect()
    }

    /// Returns the node that clients reach at `address`.
    pub(crate) fn at(&self, address: &str) -> Option<&Machine> {
        self.nodes.iter().find(|node| node.address() == address)
    }

    pub(crate) fn broker(&self, id: i32) -> Option<&Machine> {
        self.nodes.iter().find(|node| node.broker == id)
    }

    /// Fails the run, unless it has already failed.
    pub(crate) fn fail(&self, failure: Failure) {
        lock(&self.shared.failure).get_or_insert(failure);
        self.shared.failed.notify_one();
    }

    /// Waits for [`Self::fail`].
    pub(crate) async fn failure(&self) -> Failure {
        self.shared.failed.notified().await;
        lock(&self.shared.failure)
            .clone()
            .expect("`fail` has set it")
    }

    #[track_caller]
    fn machines(&self) -> Vec<Machine> {
        self.check_running();
        [self.nodes.clone(), lock(&self.shared.processes).clone()].concat()
    }

    /// Records a fault for the report, and returns its machine.
    #[track_caller]
    fn inject(&self, action: &str, target: Target<'_>) -> Machine {
        let machine = self.find(target);
        timeline::fault(format!("{action} {}", machine.name));
        machine
    }

    #[track_caller]
    fn find(&self, target: Target<'_>) -> Machine {
        self.check_running();
        let processes = lock(&self.shared.processes).clone();
        match target {
            Target::Node(id) => match self.broker(id) {
                Some(node) => node.clone(),
                None => panic!(
                    "there is no node {id}: the node IDs are {:?}",
                    self.node_ids()
                ),
            },
            Target::Process(name) => match processes.iter().find(|process| process.name == name) {
                Some(process) => process.clone(),
                None => {
                    let names = Vec::from_iter(processes.iter().map(|process| &process.name));
                    panic!("there is no process {name:?}: Cluster::spawn has started {names:?}")
                }
            },
        }
    }

    #[track_caller]
    fn check_running(&self) {
        let is_running = highwater_io_sim::is_simulation()
            && self
                .shared
                .network
                .ptr_eq(&Arc::downgrade(&NetSim::current()));
        assert!(
            is_running,
            "this cluster's simulation has ended: use a Cluster only inside the closure that received it"
        );
    }
}

pub(crate) fn set_full(machine: &Machine, full: bool) {
    if full {
        // The next write must fail, although the broker has allocated blocks for it.
        buggify::enable("early-free-space-check", 1_000_000, Stream::new(0, 0));
    }
    machine.set_disk(&DiskKnobs {
        full,
        ..fault::disk(machine.id())
    });
}
