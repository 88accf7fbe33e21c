//! Ends a seed with something that may lose records: a restore of any nodes, unclean elections, `highwater recover`, or a lost object.
//!
//! The ordinary checks do not allow that, so they are off from here on. A weaker promise remains for each acknowledged record that
//! an intact node knew to be committed, which is called *evidence*: see [`evidence`].

mod evidence;
mod operator;
mod recovered;

use std::time::Duration;

use highwater::{Recovery, RecoveryKind};
use highwater_core::invariant::history::Violation;
use highwater_io_sim::fault::{self, DiskImage};
use highwater_io_sim::{clock, store, task};
use madsim::runtime::{Handle, NodeHandle};

use super::Nemesis;
use crate::health::Checker;
use crate::library::cluster::{Machine, client_machine};
use crate::library::{draw, timeline};
use crate::plan::{Fault, Feature};
pub(super) use evidence::Evidence;
use operator::Operator;
use recovered::Recovered;

/// The faults around a disaster.
const FAULTS: [Fault; 11] = [
    Fault::PowerCut,
    Fault::Blackout,
    Fault::Kill,
    Fault::Terminate,
    Fault::Partition,
    Fault::Pause,
    Fault::Reset,
    Fault::HeldMessage,
    Fault::BadNetwork,
    Fault::SlowSyncs,
    Fault::DiskFull,
];

/// How long the nodes get to find each other, and to act on what they learn.
const SETTLING: Duration = Duration::from_secs(20);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Disaster {
    Restore,
    UncleanElections,
    /// Some nodes may be restored first.
    Recover,
    LostObject,
}

impl<'a> Nemesis<'a> {
    /// Runs one disaster amid other faults. Returns the number of records with evidence.
    pub(crate) async fn run_disaster(&self) -> Result<u64, Violation> {
        let mut kinds = vec![Disaster::Restore; 3];
        kinds.extend([Disaster::UncleanElections, Disaster::Recover]);
        let may_tier = self.plan.has(Feature::Tiered) && !self.plan.uses_defaults;
        if may_tier {
            kinds.extend([Disaster::LostObject; 4]);
        }
        let (disaster, all) = (draw::pick(&kinds), self.all());
        self.rest();
        self.heal(&all).await;
        let machine = client_machine("operator", [10, 3, 0, 1].into());
        let is_tiered = disaster == Disaster::LostObject || may_tier && draw::percent(50);
        let operator = Operator::start(&machine, self.brokers(), &self.plan, is_tiered);

        self.inject_while_writing(&operator).await;
        let backups = self.back_up().await;
        self.inject_while_writing(&operator).await;
        // Nodes that lag have other copies than the rest.
        let lagging = self.all_but_some();
        for node in &lagging {
            timeline::fault(format!("crash {}, which stays down for a while", node.name));
            self.halt(node);
        }
        operator.await_records(draw::within(1..20)).await;
        clock::sleep(draw::ms(1..5_000)).await;

        let recovered = self.cause(disaster, &operator, &backups).await;
        operator.reuse_names();
        self.inject_while_writing(&operator).await;

        self.rest();
        self.heal(&all).await;
        for id in &self.clients {
            Handle::current().kill(*id);
        }
        // A node that has been down learns of the others' history from a snapshot.
        for node in draw::subset(&all) {
            clock::sleep(draw::ms(1..3_000)).await;
            self.halt(node);
            operator.await_records(draw::within(1..20)).await;
            node.restart();
        }
        operator.stop();
        clock::sleep(SETTLING).await;
        let evidence = self.evidence.take();
        evidence.check_kept(&all)?;
        if let Some(recovered) = recovered {
            recovered.check(&all).await?;
        }
        if disaster == Disaster::Restore {
            evidence.check_history(&all).await?;
        }
        // An operator who elects uncleanly has accepted the loss.
        if disaster != Disaster::UncleanElections {
            let checker = Checker::new(&self.world, &self.plan, &all);
            evidence.check_reported(&all, &checker).await?;
        }
        Ok(evidence.len())
    }

    /// Kills a node, or cuts its power.
    fn halt(&self, node: &Machine) {
        match draw::percent(50) {
            true => self.crash(node),
            false => self.kill(node),
        }
    }

    fn brokers(&self) -> Vec<String> {
        let addresses = self.cluster.nodes.iter().map(Machine::address);
        addresses.filter(|one| self.world.is_broker(one)).collect()
    }

    /// Returns random nodes without which the others can work.
    fn all_but_some(&self) -> Vec<&'a Machine> {
        let (mut nodes, majority) = (self.all(), self.some_majority());
        nodes.retain(|node| majority.iter().all(|other| other.id() != node.id()));
        nodes
    }

    async fn inject_while_writing(&self, operator: &Operator) {
        for _ in 0..draw::within(1..4) {
            operator.await_records(draw::within(1..10)).await;
            let fault = draw::pick(&FAULTS);
            self.strike(fault, self.moment(fault, Duration::ZERO).await)
                .await;
            self.await_restarts().await;
        }
    }

    /// A restart that is still pending could start a node while the operator works on its disk.
    async fn await_restarts(&self) {
        self.revive();
        let last = self.restarts.borrow().values().max().copied();
        clock::sleep_until(last.unwrap_or_default() + Duration::from_millis(2)).await;
    }

    /// Copies each node's disk, while it runs or while it is stopped.
    async fn back_up(&self) -> Vec<DiskImage> {
        let (is_offline, mut backups) = (draw::percent(50), Vec::new());
        timeline::fault("back all nodes up".to_owned());
        for node in self.all() {
            if is_offline {
                self.terminate(node).await;
            }
            backups.push(fault::copy_disk(node.id()));
        }
        self.await_restarts().await;
        backups
    }

    async fn cause(
        &self,
        disaster: Disaster,
        operator: &Operator,
        backups: &[DiskImage],
    ) -> Option<Recovered> {
        let (mut witnesses, mut recovered) = (self.all(), None);
        if disaster == Disaster::Restore || disaster == Disaster::Recover && draw::percent(50) {
            let restored = self.draw_restored();
            for node in &restored {
                timeline::fault(format!("restore {} from its backup", node.name));
                self.kill(node);
                fault::restore_disk(node.id(), &backups[node.broker as usize - 1]);
            }
            witnesses.retain(|node| restored.iter().all(|other| other.id() != node.id()));
        }
        if disaster == Disaster::LostObject {
            // A node that runs may have verified the object a moment ago.
            witnesses.retain(|node| node.is_down());
        }
        self.evidence
            .replace(Evidence::collect(&witnesses, &operator.acknowledged()));
        match disaster {
            Disaster::Restore => {}
            Disaster::UncleanElections => {
                timeline::fault("elect uncleanly wherever a partition has no leader".to_owned());
                let (down, up): (Vec<_>, Vec<_>) =
                    self.all().into_iter().partition(|node| node.is_down());
                draw::subset(&up)
                    .into_iter()
                    .for_each(|node| self.halt(node));
                down.into_iter().for_each(Machine::restart);
                operator.elect_uncleanly();
                clock::sleep(draw::ms(1_000..15_000)).await;
            }
            Disaster::Recover => recovered = self.recover(operator.machine()).await,
            Disaster::LostObject => {
                let mut keys = Vec::from_iter(store::objects().into_keys());
                keys.retain(|key| key.contains(operator::TOPIC) && key.ends_with(".segment"));
                for key in draw::subset(&keys) {
                    timeline::fault(format!("the store loses {key}"));
                    store::replace(&key, None);
                }
            }
        }
        self.await_restarts().await;
        recovered
    }

    /// Returns one node, the controllers, or any nodes.
    fn draw_restored(&self) -> Vec<&'a Machine> {
        let mut nodes = self.all();
        match draw::below(4) {
            0 => nodes = vec![draw::pick(&nodes)],
            1 => nodes.retain(|node| self.plan.is_controller(node.broker)),
            2 => nodes = self.some_majority(),
            _ => nodes = draw::subset(&nodes),
        }
        nodes
    }

    /// Stops all nodes, and recovers the cluster from any controller's metadata. Returns `None` if that is refused.
    async fn recover(&self, machine: &NodeHandle) -> Option<Recovered> {
        let mut controllers = self.all();
        if draw::percent(50) {
            timeline::fault("all nodes lose power".to_owned());
            controllers.iter().for_each(|node| self.crash(node));
        } else {
            controllers.iter().for_each(|node| self.kill(node));
        }
        controllers.retain(|node| self.plan.is_controller(node.broker));
        let founder = draw::pick(&controllers);
        timeline::fault(format!("recover the cluster from {}", founder.name));
        let founded = self.run_recover(machine, founder, RecoveryKind::LostQuorum);
        let id = founded.await?;
        let mut nodes = vec![founder.broker];
        for node in self
            .all()
            .into_iter()
            .filter(|node| node.id() != founder.id())
        {
            let joined = self.run_recover(machine, node, RecoveryKind::Join(id));
            nodes.extend(joined.await.map(|_| node.broker));
        }
        nodes.retain(|broker| *broker as usize <= self.plan.brokers);
        Some(Recovered { id, brokers: nodes })
    }

    /// Runs `highwater recover` on another machine with the node's disk, because a stopped node runs no task. Returns the join id.
    async fn run_recover(
        &self,
        machine: &NodeHandle,
        node: &Machine,
        kind: RecoveryKind,
    ) -> Option<highwater_core::wire::Uuid> {
        let settings = self.plan.builder().settings(node.broker as usize);
        fault::restore_disk(machine.id(), &fault::copy_disk(node.id()));
        let (sender, result) = tokio::sync::oneshot::channel();
        machine.spawn(async move {
            task::spawn_pinned("recover", move || async move {
                let mut options = Recovery::default();
                (options.kind, options.skips_unknown_objects) = (kind, true);
                let _ = sender.send(highwater::recover(&settings, &options).await);
            });
        });
        let result = result
            .await
            .expect("the operator's machine is never killed");
        if draw::percent(30) {
            timeline::fault(format!("power loss on {} after `recover`", node.name));
            fault::lose_unsynced(machine.id());
        }
        fault::restore_disk(node.id(), &fault::copy_disk(machine.id()));
        let refused = |error: &_| {
            self.world
                .note(format_args!("recover refuses {}: {error}", node.name))
        };
        result.inspect_err(refused).ok()?.join_id
    }
}
