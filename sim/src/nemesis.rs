//! The nemesis: it brings about the faults of the plan, and undoes what only an operator can undo.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use highwater_core::FlushPolicy;
use highwater_io_sim::entropy::Stream;
use highwater_io_sim::fault::DiskKnobs;
use highwater_io_sim::{clock, task};
use madsim::net::NetSim;
use madsim::task::NodeId;

use crate::coverage::{Phase, Strikes};
use crate::exclusions::Exclusion;
use crate::library::cluster::{Cluster, Machine, restore_link};
use crate::library::{draw, timeline};
use crate::plan::steps::Step;
use crate::plan::{Fault, Plan};
use crate::world::World;
use crate::{audit, cpu, crowd};

mod catch_up;
mod corruption;
mod damage;
mod disaster;
mod healing;
mod hold;
mod mistakes;
mod moment;
mod reassign;
mod recopy;
mod slow;
mod strand;
mod trial;
mod voters;

pub(crate) use catch_up::CatchUpPlan;
pub(crate) use slow::{FailoverPlan, SlowPlan};

/// The longest that faults wait for the first acknowledgement.
const FIRST_ACK: Duration = Duration::from_secs(20);

/// The fault phase ends early once the nodes have handled this many events.
const MAX_STEPS: u64 = 250_000;

/// The longest that an orderly stop may take.
const STOP: Duration = Duration::from_secs(60);

/// What the nemesis has done.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Deeds {
    pub(crate) crashes: u64,
    pub(crate) kills: u64,
    pub(crate) stops: u64,
    pub(crate) partitions: u64,
    pub(crate) pauses: u64,
    pub(crate) resets: u64,
    /// Disks that were damaged or replaced.
    pub(crate) damages: u64,
    /// Single things that went wrong while all was well.
    pub(crate) trials: u64,
    pub(crate) strikes: Strikes,
}

/// The nemesis.
pub(crate) struct Nemesis<'a> {
    world: World,
    cluster: &'a Cluster,
    clients: Vec<NodeId>,
    plan: Plan,
    deeds: RefCell<Deeds>,
    /// Faults that last a while.
    lasting: RefCell<Vec<task::Handle>>,
    /// Held by each of them while it lasts.
    amid: Arc<()>,
    /// The nodes for which a voter change has an unknown outcome.
    uncertain_voters: RefCell<BTreeSet<i32>>,
    /// The nodes that have lost fsynced bytes, to corruption or to an old copy of their disk.
    pub(crate) set_back: RefCell<BTreeSet<i32>>,
    /// The records that must outlive a disaster, once that has happened.
    evidence: RefCell<disaster::Evidence>,
    last_victim: Cell<i32>,
    /// When each node that is down starts again.
    restarts: RefCell<BTreeMap<i32, Duration>>,
    /// The thread's CPU time when the fault phase began, and when it ended.
    cpu_times: Cell<(Option<Duration>, Option<Duration>)>,
}

impl<'a> Nemesis<'a> {
    pub(crate) fn new(
        world: &World,
        cluster: &'a Cluster,
        clients: Vec<NodeId>,
        plan: &Plan,
    ) -> Self {
        Self {
            world: world.clone(),
            cluster,
            clients,
            plan: plan.clone(),
            deeds: RefCell::default(),
            lasting: RefCell::default(),
            amid: Arc::default(),
            uncertain_voters: RefCell::default(),
            set_back: RefCell::default(),
            evidence: RefCell::default(),
            last_victim: Cell::default(),
            restarts: RefCell::default(),
            cpu_times: Cell::default(),
        }
    }

    pub(crate) fn deeds(&self) -> Deeds {
        *self.deeds.borrow()
    }

    fn begin_fault_phase(&self) {
        self.cpu_times.set((cpu::of_thread(), None));
    }

    pub(crate) fn end_fault_phase(&self) {
        self.cpu_times
            .update(|(began, _)| (began, cpu::of_thread()));
    }

    /// Returns the CPU time of the fault phase so far.
    pub(crate) fn cpu_time(&self) -> Duration {
        let (began, ended) = self.cpu_times.get();
        let times = began.zip(ended.or_else(cpu::of_thread));
        times.map_or(Duration::ZERO, |(began, ended)| ended - began)
    }

    /// Injects the faults of `steps`, until the plan's time for faults is over.
    pub(crate) async fn run(&self, steps: &[Step]) {
        if self.plan.waits_for_acks {
            self.first_ack().await;
        }
        self.begin_fault_phase();
        let until = clock::mono() + self.plan.safety;
        let mut last_ms = 0;
        for step in steps {
            let Step::Fault { at_ms, fault, seed } = *step else {
                continue;
            };
            let pause =
                Duration::from_millis(at_ms.saturating_sub(std::mem::replace(&mut last_ms, at_ms)))
                    .min(self.plan.safety);
            let inject = async {
                let moment = async || self.moment(fault, pause).await;
                if let Some(victim) = self.operate(until, moment).await {
                    self.strike(fault, victim).await;
                    self.revive();
                }
            };
            Stream::new(seed, 0).run(inject).await;
        }
        self.operate(until, async || clock::sleep_until(until).await)
            .await;
    }

    /// Waits for `event`, and meanwhile restarts nodes whose logs have failed, as an operator would. Returns `None` from `until` on.
    async fn operate<T>(&self, until: Duration, event: impl AsyncFn() -> T) -> Option<T> {
        while clock::mono() < until && audit::steps() < MAX_STEPS {
            let address = tokio::select! {
                biased;
                address = self.world.offline() => address,
                result = event() => return Some(result),
            };
            clock::sleep(self.draw_duration(&[2_000]) / 4).await;
            if let Some(node) = self
                .cluster
                .at(&address)
                .filter(|node| node.has_io_errors())
            {
                self.stop(node).await;
            }
            self.revive();
        }
        None
    }

    /// Waits until something was acknowledged. Where faults meet no promise they break none, so a seed fails in which nothing is, unless a disk has
    /// failed by itself.
    async fn first_ack(&self) {
        let patience = clock::mono() + FIRST_ACK;
        while self.world.counts().0 == 0 {
            if clock::mono() >= patience {
                if !self.cluster.nodes.iter().any(Machine::has_io_errors) {
                    let what = format!("nothing was acknowledged in {FIRST_ACK:?} without a fault");
                    self.world.violate("idle", what);
                }
                return;
            }
            clock::sleep(Duration::from_millis(20)).await;
        }
    }

    /// Draws how long a fault lasts, from one of these limits in a full seed. In a short one it is at most four sessions.
    fn draw_duration(&self, limits_ms: &[u64]) -> Duration {
        let session_ms = u64::from(self.plan.session_ms);
        let brief = [session_ms / 6, session_ms, 2 * session_ms, 4 * session_ms];
        draw::ms(
            1..draw::pick(if self.plan.is_dense {
                &brief
            } else {
                limits_ms
            }),
        )
    }

    /// Returns the last fault's node, the active controller, a leader, or any node.
    fn victim(&self) -> &Machine {
        if let Some(node) = self
            .cluster
            .broker(self.last_victim.get())
            .filter(|_| draw::percent(25))
        {
            return node;
        }
        let in_charge = self.world.those_in_charge();
        if !in_charge.is_empty()
            && draw::percent(self.plan.aim_percent)
            && let Some(node) = self.cluster.broker(draw::pick(&in_charge))
        {
            return node;
        }
        &self.cluster.nodes[draw::below(self.cluster.nodes.len() as u64) as usize]
    }

    /// Plans the restart of each node that has gone down. Further faults strike meanwhile.
    fn revive(&self) {
        for node in self.cluster.nodes.iter().filter(|node| node.is_down()) {
            if self.restarts.borrow().get(&node.broker) <= Some(&clock::mono()) {
                let downtime = self.draw_duration(&[20, 1_500, 1_500, 8_000]);
                self.restart_after(node, downtime / draw::pick(&[1, 1, 50]));
            }
        }
    }

    fn restart_after(&self, node: &Machine, downtime: Duration) {
        (self.restarts.borrow_mut()).insert(node.broker, clock::mono() + downtime);
        let node = node.clone();
        self.undo_after(downtime, move || {
            if node.is_down() {
                node.restart();
            }
        });
    }

    /// Stops a node in one way or another.
    async fn stop(&self, node: &Machine) {
        match draw::below(3) {
            0 => self.crash(node),
            1 => self.kill(node),
            _ => self.terminate(node).await,
        }
    }

    fn crash(&self, node: &Machine) {
        if Exclusion::PowerLossWithoutFsync.applies_if(self.plan.flush == FlushPolicy::Os) {
            return self.kill(node);
        }
        self.cut_power(node);
    }

    fn cut_power(&self, node: &Machine) {
        self.deeds.borrow_mut().crashes += 1;
        self.evidence.borrow_mut().cut_power(node);
    }

    fn kill(&self, node: &Machine) {
        self.deeds.borrow_mut().kills += 1;
        node.kill();
    }

    async fn terminate(&self, node: &Machine) {
        if node.is_down() {
            return;
        }
        self.deeds.borrow_mut().stops += 1;
        if !node.terminate(STOP).await {
            self.world
                .violate("stop-ends", format!("node {} does not stop", node.id()));
            node.kill();
        } else if draw::percent(50) && node.has_stopped().await && node.is_down() {
            // Whoever has stopped in an orderly way has nothing to lose.
            self.cut_power(node);
        }
    }

    async fn strike(&self, fault: Fault, node: &Machine) {
        if fault
            .feature()
            .is_some_and(|feature| !self.plan.has(feature))
        {
            return;
        }
        timeline::fault(fault.describe(&node.name));
        self.last_victim.set(node.broker);
        let (phase, damages) = (self.phase(), self.deeds().damages);
        match fault {
            Fault::PowerCut => self.crash(node),
            Fault::Kill => self.kill(node),
            Fault::Terminate => self.terminate(node).await,
            Fault::Clog => self.clog(node),
            Fault::Partition => self.partition(node),
            Fault::Blackout => self.cluster.nodes.iter().for_each(|node| self.crash(node)),
            Fault::BadNetwork => self.bad_network(),
            Fault::FailedSyncs => self.disk(node, |disk| {
                disk.sync_fail_per_million = draw::pick(&[20_000, 200_000, 1_000_000]);
            }),
            Fault::SlowSyncs => self.disk(node, |disk| disk.sync_ms = 1..2_000),
            Fault::FailedWrites => self.disk(node, |disk| {
                disk.write_fail_per_million = draw::pick(&[20_000, 500_000]);
            }),
            Fault::FailedReads => self.disk(node, |disk| {
                disk.read_fail_per_million = draw::pick(&[20_000, 500_000]);
            }),
            Fault::SlowStart => {
                // What a node reads back when it starts takes long enough for clients to come meanwhile.
                self.disk(node, |disk| {
                    disk.delay_per_million = draw::pick(&[100_000, 500_000, 1_000_000]);
                    disk.delay_ms = 1..draw::pick(&[100, 400, 1_500]);
                });
                self.kill(node);
            }
            Fault::DiskFull => self.disk(node, |disk| disk.full = true),
            Fault::HungSyncs => self.disk(node, |disk| disk.hung_syncs = true),
            Fault::NoDescriptors => self.disk(node, |disk| disk.no_descriptors = true),
            Fault::Pause => self.pause(node),
            Fault::Reset => self.reset(node),
            Fault::ClockJump => {
                let skew_ms = draw::pick(&[0, 5_000, -5_000, 3_600_000, -1_800_000]);
                self.world.skew_clock(node.id(), skew_ms);
            }
            Fault::Damage => self.damage(node).await,
            // These have struck at their moment.
            Fault::HeldMessage
            | Fault::DroppedMessage
            | Fault::HeldSync
            | Fault::FailedOperation => {}
            Fault::StrandTail => self.strand_tail(node).await,
            Fault::Reassign => self.reassign().await,
            Fault::ChangeVoter => self.change_voter(node).await,
            Fault::WrongStore => self.give_wrong_store(node),
            Fault::EmptiedStore => self.empty_store(),
            Fault::Recopy => self.recopy(node).await,
        }
        if fault.destroys_data() {
            self.resume_background_faults();
        }
        let mut deeds = self.deeds.borrow_mut();
        if !fault.destroys_data() {
            deeds.strikes.count(fault, phase);
        } else if deeds.damages > damages {
            deeds.strikes.count(fault, Phase::Well);
        }
    }

    /// What the cluster is about.
    fn phase(&self) -> Phase {
        let nodes = &self.cluster.nodes;
        if self.world.counts().0 == 0 {
            Phase::Early
        } else if nodes.iter().any(Machine::is_down) {
            Phase::Down
        } else if !nodes.iter().all(Machine::is_ready) {
            Phase::Starting
        } else if Arc::strong_count(&self.amid) > 1 {
            Phase::Amid
        } else {
            Phase::Well
        }
    }

    /// Stops the process for a while: for less or more than any session or lease.
    fn pause(&self, node: &Machine) {
        let duration = self.draw_duration(&[300, 2_000, 10_000, 40_000]);
        node.pause();
        self.deeds.borrow_mut().pauses += 1;
        let node = node.clone();
        self.undo_after(duration, move || node.resume());
    }

    /// Resets the connections between the node and another, or a client.
    fn reset(&self, node: &Machine) {
        let others = self
            .cluster
            .nodes
            .iter()
            .filter(|other| other.id() != node.id());
        let others: Vec<IpAddr> = others.map(Machine::ip).collect();
        let peer = if others.is_empty() || draw::percent(30) {
            crowd::ip(draw::below(self.clients.len() as u64))
        } else {
            draw::pick(&others)
        };
        let broken = highwater_io_sim::fault::reset(node.id(), peer);
        self.world.note(format_args!(
            "{broken} connections of node {} with {peer} are reset",
            node.id()
        ));
        self.deeds.borrow_mut().resets += broken as u64;
    }

    /// Changes the disk for a while.
    fn disk(&self, node: &Machine, change: impl FnOnce(&mut DiskKnobs)) {
        let mut disk = self.plan.disk.clone();
        change(&mut disk);
        node.set_disk(&disk);
        let (node, usual) = (node.clone(), self.plan.disk.clone());
        let duration = self.draw_duration(&[1_500, 5_000, 20_000]);
        self.undo_after(duration, move || node.set_disk(&usual));
    }

    /// Cuts a node off from a client, or from all: other brokers notice nothing.
    fn clog(&self, node: &Machine) {
        if draw::percent(30) {
            self.cut(node, &self.clients);
        } else {
            self.cut(node, &[draw::pick(&self.clients)]);
        }
    }

    /// Cuts a node off from the others, and perhaps from all clients; or from one other, so that the rest hear both.
    fn partition(&self, node: &Machine) {
        let me = node.id();
        let nodes = self.cluster.nodes.iter().map(Machine::id);
        let mut others: Vec<NodeId> = nodes.filter(|&other| other != me).collect();
        if draw::percent(30) {
            others.extend(&self.clients);
        } else if !others.is_empty() && draw::percent(30) {
            others = vec![draw::pick(&others)];
        }
        self.deeds.borrow_mut().partitions += u64::from(!others.is_empty());
        self.cut(node, &others);
    }

    /// Cuts the links between a node and others for a while, in one direction or both.
    fn cut(&self, node: &Machine, others: &[NodeId]) {
        let me = node.id();
        let (hears, speaks) =
            draw::pick(&[(false, false), (false, false), (true, false), (false, true)]);
        let mut links = Vec::new();
        for &other in others {
            if !speaks {
                links.push((me, other));
            }
            if !hears {
                links.push((other, me));
            }
        }
        self.world
            .note(format_args!("node {me} is cut off: {links:?}"));
        for &(from, to) in &links {
            node.cut_link(from, to);
        }
        let duration = self.draw_duration(&[2_000, 8_000, 40_000]);
        self.undo_after(duration, move || {
            links
                .into_iter()
                .for_each(|(from, to)| restore_link(from, to))
        });
    }

    fn bad_network(&self) {
        let slowest = draw::pick(&[20, 200, 1_000]);
        NetSim::current().update_config(|config| {
            config.packet_loss_rate = draw::pick(&[0.0, 0.01, 0.1]);
            config.send_latency = Duration::from_millis(1)..Duration::from_millis(slowest);
        });
        self.undo_after(self.draw_duration(&[3_000]), || {
            NetSim::current().update_config(|config| *config = madsim::net::Config::default());
        });
    }

    /// The caller draws `duration`, because a spawned task does not draw from the fault's stream.
    fn undo_after(&self, duration: Duration, undo: impl FnOnce() + Send + 'static) {
        let amid = Arc::clone(&self.amid);
        self.lasting.borrow_mut().push(task::spawn(async move {
            clock::sleep(duration).await;
            undo();
            drop(amid);
        }));
    }
}
