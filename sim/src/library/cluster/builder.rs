//! Starts the nodes of a cluster.

use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;

use highwater::{Properties, Settings};
use highwater_io_sim::{fault, task};
use madsim::net::NetSim;

use super::machine::{Machine, SharedState, Status};
use super::{CLIENT_PORT, CONTROLLER_PORT, Cluster, DATA, bridge, lock};
use crate::library::timeline::{self, Span};

const MAX_NODES: usize = 200;

type Configure = Arc<dyn Fn(&mut Settings) + Send + Sync>;

/// Starts a [`Cluster`] inside a madsim runtime that the caller owns.
///
/// Most tests use [`Simulation`](crate::Simulation), which also runs seeds and explains failures.
///
/// ```
/// madsim::runtime::Runtime::new().block_on(async {
///     let cluster = highwater_sim::ClusterBuilder::new().nodes(3).set("min.insync.replicas", "2").start();
///     cluster.ready().await;
///     cluster.crash(2);
/// });
/// ```
#[derive(Clone)]
#[must_use]
pub struct ClusterBuilder {
    pub(crate) nodes: usize,
    properties: Vec<(String, String)>,
    configure: Vec<Configure>,
}

impl fmt::Debug for ClusterBuilder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = f.debug_struct("ClusterBuilder");
        fields
            .field("nodes", &self.nodes)
            .field("properties", &self.properties)
            .finish_non_exhaustive()
    }
}

impl Default for ClusterBuilder {
    fn default() -> Self {
        Self::new()
    }
}

impl ClusterBuilder {
    /// Returns a builder for three nodes with a broker's default settings.
    pub fn new() -> Self {
        Self {
            nodes: 3,
            properties: Vec::new(),
            configure: Vec::new(),
        }
    }

    /// Sets the number of nodes. Their `node.id`s count from 1, and each is a broker and a controller.
    ///
    /// # Panics
    /// Unless `count` is from 1 to 200.
    #[track_caller]
    pub fn nodes(mut self, count: usize) -> Self {
        assert!(
            (1..=MAX_NODES).contains(&count),
            "a cluster has 1 to {MAX_NODES} nodes, not {count}"
        );
        self.nodes = count;
        self
    }

    /// Sets a key of `server.properties` on every node. Starting the cluster panics if a broker would reject or ignore the key.
    pub fn set(mut self, key: &str, value: &str) -> Self {
        self.properties.push((key.to_owned(), value.to_owned()));
        self
    }

    /// Like [`Self::set`], but does not replace a value.
    pub(crate) fn set_default(mut self, key: &str, value: &str) -> Self {
        self.properties
            .insert(0, (key.to_owned(), value.to_owned()));
        self
    }

    /// Changes each node's [`Settings`], which include internal limits that have no key.
    #[doc(hidden)]
    pub fn configure(mut self, change: impl Fn(&mut Settings) + Send + Sync + 'static) -> Self {
        self.configure.push(Arc::new(change));
        self
    }

    /// Starts the nodes, and returns without waiting for them.
    ///
    /// # Panics
    /// If a setting is invalid, or outside a madsim runtime.
    #[track_caller]
    pub fn start(&self) -> Cluster {
        assert!(
            highwater_io_sim::is_simulation(),
            "ClusterBuilder::start needs a madsim runtime: use Simulation::run"
        );
        super::links::reset();
        let mut nodes = Vec::new();
        for id in 1..=self.nodes {
            let settings = self.settings(id);
            let process = move |state| run_broker(settings.clone(), state, true);
            nodes.push(Machine::start(
                format!("node {id}"),
                id as i32,
                ip(id),
                process,
            ));
            NetSim::current().add_dns_record(&host_name(id), ip(id));
        }
        Cluster::new(nodes)
    }

    /// Starts a second machine with this `node.id` and another address. Its disk can be filled until the caller next waits.
    #[cfg(feature = "workloads")]
    pub(crate) fn start_copy(&self, id: i32) -> Machine {
        let settings = self.settings_at(id as usize, copy_ip(id));
        let process = move |state| run_broker(settings.clone(), state, false);
        Machine::start(format!("copy of node {id}"), id, copy_ip(id), process)
    }

    #[track_caller]
    pub(crate) fn settings(&self, id: usize) -> Settings {
        self.settings_at(id, ip(id))
    }

    #[track_caller]
    fn settings_at(&self, id: usize, ip: IpAddr) -> Settings {
        let mut own = vec![("node.id", id.to_string()), ("log.dirs", DATA.to_owned())];
        let mut listeners = format!("PLAINTEXT://{ip}:{CLIENT_PORT}");
        if self.nodes > 1 {
            listeners += &format!(",CONTROLLER://{ip}:{CONTROLLER_PORT}");
            let voters =
                (1..=self.nodes).map(|id| format!("{id}@{}:{CONTROLLER_PORT}", host_name(id)));
            own.push(("controller.quorum.voters", Vec::from_iter(voters).join(",")));
            own.push(("controller.listener.names", "CONTROLLER".to_owned()));
        }
        own.push(("listeners", listeners));
        let mut properties = Properties::default();
        for (key, value) in &own {
            properties.set(key, value, "the simulation");
        }
        for (key, value) in &self.properties {
            let is_own = own.iter().any(|(name, _)| name == key) || key == "advertised.listeners";
            assert!(
                !is_own,
                "cannot set {key}: the simulation chooses the nodes' IDs, addresses and directories"
            );
            properties.set(key, value, "set");
        }
        let mut settings = match properties.into_settings(&host_name(id)) {
            Ok((settings, warnings)) if warnings.is_empty() => settings,
            Ok((_, warnings)) => panic!("a broker would ignore a setting: {}", warnings.join("; ")),
            Err(error) => panic!("invalid broker setting: {error}"),
        };
        for change in &self.configure {
            change(&mut settings);
        }
        settings
    }
}

fn ip(id: usize) -> IpAddr {
    IpAddr::from([10, 0, 0, id as u8])
}

#[cfg(feature = "workloads")]
fn copy_ip(id: i32) -> IpAddr {
    IpAddr::from([10, 0, 200, id as u8])
}

/// Returns the controller listener of the machine that [`ClusterBuilder::start_copy`] starts.
#[cfg(feature = "workloads")]
pub(crate) fn copy_controller_address(id: i32) -> String {
    format!("{}:{CONTROLLER_PORT}", copy_ip(id))
}

fn host_name(id: usize) -> String {
    format!("broker-{id}")
}

async fn run_broker(settings: Settings, state: SharedState, has_bridge: bool) {
    let me = madsim::plugin::node();
    let result = highwater::run(settings, |addresses: &str| {
        timeline::note(format_args!("ready at {addresses}"));
        lock(&state).status = Status::Ready;
        let first = addresses.split(',').next().unwrap_or_default();
        if has_bridge {
            task::spawn(bridge::serve(first.to_owned()));
        }
    })
    .await;
    let result = result.map_err(|error| error.to_string());
    timeline::note(format_args!("the broker exited: {result:?}"));
    timeline::begin(me, Span::Down(me), "exited");
    lock(&state).status = Status::Exited(result);
    fault::kill(me);
}
