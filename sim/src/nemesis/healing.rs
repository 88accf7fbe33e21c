//! The end of faults: who is healed, and who is left alone meanwhile.

use std::time::Duration;

use highwater_io_sim::clock;
use highwater_io_sim::fault::DiskKnobs;
use madsim::net::NetSim;
use madsim::task::NodeId;

use super::Nemesis;
use crate::events;
use crate::exclusions::Exclusion;
use crate::library::cluster::{Machine, restore_link};
use crate::library::{draw, timeline};

/// Simulated time after which no access to a disk is under way that began before the disk was mended, and may yet fail.
const UNDER_WAY: Duration = Duration::from_secs(1);

impl<'a> Nemesis<'a> {
    /// Ends what faults there are. What they have done stays.
    pub(crate) fn rest(&self) {
        self.world.note(format_args!("faults end"));
        self.restarts.take();
        for lasting in self.lasting.take() {
            lasting.abort();
        }
        for node in &self.cluster.nodes {
            highwater_io_sim::fault::end_delays(node.id());
        }
        highwater_io_sim::buggify::set_suspended(true);
        highwater_io_sim::store::set_knobs(Default::default());
        highwater_io_sim::store::set_expiring_suffix(None);
        let net = NetSim::current();
        net.update_config(|config| *config = madsim::net::Config::default());
    }

    /// Brings back the faults that last for the whole fault phase, after [`Self::rest`] and [`Self::heal`].
    pub(super) fn resume_background_faults(&self) {
        highwater_io_sim::buggify::set_suspended(false);
        highwater_io_sim::store::set_knobs(self.plan.store.clone());
        for node in &self.cluster.nodes {
            node.set_disk(&self.plan.disk);
        }
    }

    /// Returns random nodes that can work without the others.
    pub(crate) fn some_majority(&self) -> Vec<&'a Machine> {
        self.leave_out(draw::within(
            self.plan.is_dense.into()..self.cluster.nodes.len() as u64,
        ))
    }

    /// Tries `attempts` times to leave a random node out. A broker and a majority of the voters remain.
    pub(super) fn leave_out(&self, attempts: u64) -> Vec<&'a Machine> {
        let mut nodes = self.all();
        for _ in 0..attempts {
            let mut fewer = nodes.clone();
            fewer.remove(draw::below(nodes.len() as u64) as usize);
            if fewer
                .iter()
                .any(|node| self.world.is_broker(&node.address()))
                && !Exclusion::MajorityOfUnknownVoters.applies_if(!self.is_majority(&fewer))
            {
                nodes = fewer;
            }
        }
        nodes
    }

    pub(crate) fn all(&self) -> Vec<&'a Machine> {
        self.cluster.nodes.iter().collect()
    }

    /// Makes sure that nobody hears of the nodes that are not of `core`.
    pub(crate) fn shut_out(&self, core: &[&Machine]) {
        let is_core = |node: &&Machine| core.iter().any(|other| other.id() == node.id());
        for node in self.cluster.nodes.iter().filter(|node| !is_core(node)) {
            let how = draw::below(4);
            let words = ["power loss on", "crash", "pause", "partition"][how as usize];
            timeline::fault(format!(
                "{words} {} while the other nodes recover",
                node.name
            ));
            match how {
                0 => self.crash(node),
                1 => self.kill(node),
                2 => node.pause(),
                _ => {
                    for (from, to) in self.links(node, &self.all()) {
                        node.cut_link(from, to);
                    }
                }
            }
        }
    }

    /// Mends the links and the disks of `core`, and starts what is down of it. Only who cannot go on without it is
    /// restarted.
    pub(crate) async fn heal(&self, core: &[&Machine]) {
        for node in core {
            node.set_disk(&healthy(&self.plan.disk));
            node.resume();
            for (from, to) in self.links(node, core) {
                restore_link(from, to);
            }
        }
        clock::sleep(UNDER_WAY).await;
        for node in core {
            if events::has_failed(node.id()) && node.has_io_errors() {
                self.world
                    .note(format_args!("node {}: a log has failed", node.id()));
                self.stop(node).await;
            }
            if highwater_io_sim::store::set_private(node.id(), false) {
                self.kill(node);
            }
            if node.is_down() {
                node.restart();
            }
        }
    }

    /// The links between `node` and each of `nodes`, and each client, in both directions.
    fn links(&self, node: &Machine, nodes: &[&Machine]) -> Vec<(NodeId, NodeId)> {
        let me = node.id();
        let others = nodes.iter().map(|other| other.id());
        let others = others.filter(|&other| other != me);
        let others = others.chain(self.clients.iter().copied());
        others
            .flat_map(|other| [(other, me), (me, other)])
            .collect()
    }

    /// Restarts one of `core`.
    pub(crate) async fn restart_one(&self, core: &[&Machine]) {
        let node = core[draw::below(core.len() as u64) as usize];
        timeline::fault(format!("restart {}", node.name));
        self.stop(node).await;
        node.restart();
    }

    /// Restarts every node.
    pub(crate) async fn restart(&self) {
        timeline::fault("restart each node in turn".to_owned());
        for node in &self.cluster.nodes {
            self.stop(node).await;
            if node.is_down() {
                node.restart();
            }
        }
    }
}

/// The same disk without failures.
fn healthy(disk: &DiskKnobs) -> DiskKnobs {
    DiskKnobs {
        sync_fail_per_million: 0,
        read_fail_per_million: 0,
        write_fail_per_million: 0,
        full: false,
        no_descriptors: false,
        hung_syncs: false,
        ..disk.clone()
    }
}
