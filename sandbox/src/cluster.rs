//! The nodes of a sandbox, and the faults that act on nodes and on the network.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use highwater::Settings;

use crate::builder::Builder;
use crate::directory::Directory;
use crate::error::{Error, Result};
use crate::fault::Fault;
use crate::network::Network;
use crate::node::Node;
use crate::view::{Check, NodeView, View};
use crate::{NodeId, config};

const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Longer than any client's timeout, and short enough that adding it to an `Instant` cannot overflow.
const MAX_DELAY: Duration = Duration::from_secs(3600);

/// The fields are dropped in this order: the nodes use the network and the directory.
#[derive(Debug)]
pub(crate) struct Cluster {
    running: Mutex<BTreeMap<NodeId, Node>>,
    pub(crate) network: Arc<Network>,
    pub(crate) directory: Directory,
    settings: BTreeMap<NodeId, Settings>,
    pub(crate) warnings: Vec<String>,
    pub(crate) timeout: Duration,
}

impl Cluster {
    pub(crate) fn start(builder: &Builder) -> Result<Self> {
        let mut cluster = Self {
            running: Mutex::default(),
            network: Arc::new(Network::start(builder.nodes, builder.port)?),
            directory: Directory::create()?,
            settings: BTreeMap::new(),
            warnings: Vec::new(),
            timeout: builder.timeout,
        };
        for id in 1..=builder.nodes {
            let (directory, addresses) = (cluster.directory.path(), cluster.network.addresses(id));
            let (settings, warnings) =
                config::settings(id, directory, &addresses, &builder.settings)?;
            cluster.settings.insert(id, settings);
            cluster.warnings = warnings;
        }
        for id in cluster.ids() {
            cluster.start_node(id)?;
        }
        cluster.wait_until_stable()?;
        Ok(cluster)
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = NodeId> {
        self.settings.keys().copied()
    }

    pub(crate) fn check_node(&self, id: NodeId) -> Result<()> {
        match self.settings.contains_key(&id) {
            true => Ok(()),
            false => Err(Error::InvalidArgument(format!(
                "unknown node {id}: the nodes are {:?}",
                Vec::from_iter(self.ids())
            ))),
        }
    }

    fn running(&self) -> MutexGuard<'_, BTreeMap<NodeId, Node>> {
        self.running.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reads the state of all running nodes. Fails if one has stopped by itself, which a test must not overlook.
    pub(crate) fn view(&self) -> Result<View> {
        let mut running = BTreeMap::new();
        for (id, node) in &*self.running() {
            if let Some(why) = node.reported.failure.get() {
                return Err(Error::Failed(format!("node {id} has failed: {why}")));
            }
            running.extend(NodeView::read(&node.reported).map(|view| (*id, view)));
        }
        Ok(View {
            size: self.settings.len(),
            running,
            rules: self.network.rules(),
        })
    }

    /// Repeats `attempt` until its check holds. An error ends the wait at once. `what` completes "waiting for".
    pub(crate) fn wait_for<T>(
        &self,
        what: &str,
        mut attempt: impl FnMut(&View) -> Result<Check<T>>,
    ) -> Result<T> {
        let began = Instant::now();
        loop {
            match attempt(&self.view()?)? {
                Ok(value) => return Ok(value),
                Err(why) if began.elapsed() >= self.timeout => {
                    let timeout = self.timeout;
                    return Err(Error::Timeout(format!(
                        "timed out after {timeout:?} waiting for {what}: {why}"
                    )));
                }
                Err(_) => thread::sleep(POLL_INTERVAL),
            }
        }
    }

    pub(crate) fn wait_until_stable(&self) -> Result<()> {
        self.wait_for("a stable cluster", |view| {
            view.require_quorum()?;
            Ok(view.check_stable())
        })
    }

    pub(crate) fn inject(&self, fault: &Fault) -> Result<()> {
        match *fault {
            Fault::Kill(id) => self.kill(id)?,
            Fault::Restart(id) => self.restart(id)?,
            Fault::Partition(ref ids) => self.partition(ids)?,
            Fault::Isolate(id) => {
                self.check_node(id)?;
                self.network.change(|rules| _ = rules.isolated.insert(id));
            }
            Fault::Delay(id, delay) => self.delay(id, delay)?,
            Fault::Heal => self.network.change(|rules| rules.heal()),
            Fault::MoveLeaders => self.move_all_leaders(false)?,
            Fault::MoveCoordinators => self.move_all_leaders(true)?,
            Fault::DropNextResponse(api) => {
                self.network
                    .change(|rules| _ = rules.pending_drops.insert(api));
            }
        }
        Ok(())
    }

    fn kill(&self, id: NodeId) -> Result<()> {
        self.check_node(id)?;
        // The lock is held until the node has ended, so that a concurrent restart finds its directory unlocked.
        let mut running = self.running();
        let killed = running.remove(&id).map(drop);
        killed.ok_or_else(|| Error::InvalidState(format!("node {id} is already down")))
    }

    fn start_node(&self, id: NodeId) -> Result<()> {
        self.check_node(id)?;
        let mut running = self.running();
        if running.contains_key(&id) {
            return Err(Error::InvalidState(format!(
                "node {id} is running: kill it first"
            )));
        }
        let node = Node::start(id, self.settings[&id].clone(), Arc::clone(&self.network))?;
        running.insert(id, node);
        Ok(())
    }

    fn restart(&self, id: NodeId) -> Result<()> {
        self.start_node(id)?;
        // Nodes that were restarted without a quorum may become ready only now.
        self.wait_for(&format!("the restart of node {id}"), |view| {
            let mut majority = view.majority().into_iter();
            Ok(
                match majority.find(|id| view.running[id].clients_address.is_none()) {
                    Some(id) => Err(format!("node {id} does not accept clients")),
                    None => Ok(()),
                },
            )
        })
    }

    fn partition(&self, ids: &[NodeId]) -> Result<()> {
        ids.iter().try_for_each(|id| self.check_node(*id))?;
        let side = BTreeSet::from_iter(ids.iter().copied());
        if side.is_empty() || side.len() == self.settings.len() {
            return Err(Error::InvalidArgument(format!(
                "cannot partition {ids:?} from the other nodes: each side needs at least one node"
            )));
        }
        self.network
            .change(|rules| _ = rules.partitions.insert(side));
        Ok(())
    }

    fn delay(&self, id: NodeId, delay: Duration) -> Result<()> {
        self.check_node(id)?;
        if delay > MAX_DELAY {
            return Err(Error::InvalidArgument(format!(
                "a delay of {delay:?} is too long: the maximum is {MAX_DELAY:?}"
            )));
        }
        self.network.change(|rules| match delay.is_zero() {
            true => _ = rules.delays.remove(&id),
            false => _ = rules.delays.insert(id, delay),
        });
        Ok(())
    }
}
