//! Checks each promise of a node at the moment at which the node makes it. No fault has to follow for a broken one to show.

mod bookmarks;
mod cleanup;
mod commits;
mod duties;
mod histories;
mod holders;
mod levels;
mod logs;
mod markers;
mod objects;
mod rights;
mod votes;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;

use highwater::audit::Step;
use highwater_core::invariant::history::Violation;
use highwater_core::{BrokerId, Cut, Effect, Event, Node};
use highwater_io_sim::shadow::{self, Change};
use madsim::task::NodeId;

pub(crate) use holders::{Holder, Holders};
pub(crate) use rights::Right;

use crate::events;
use crate::library::cluster::Machine;
use crate::plan::Feature;
use crate::world::World;

type Checked = Result<(), Violation>;

/// The machines of the cluster. A copy of a node is not among them.
type Machines = BTreeMap<BrokerId, NodeId>;

thread_local! {
    static AUDIT: RefCell<Option<Audit>> = const { RefCell::new(None) };
    static STEPS: Cell<u64> = const { Cell::new(0) };
}

struct Audit {
    world: World,
    machines: Machines,
    logs: logs::Logs,
    bookmarks: bookmarks::Bookmarks,
    commits: commits::Commits,
    objects: objects::Objects,
    rights: rights::Rights,
    votes: votes::Votes,
    histories: histories::Histories,
}

/// Starts to audit these nodes.
pub(crate) fn start(world: &World, nodes: &[Machine], seed: u64) {
    let machine = |node: &Machine| (BrokerId(node.broker), node.id());
    AUDIT.set(Some(Audit {
        world: world.clone(),
        machines: nodes.iter().map(machine).collect(),
        logs: logs::Logs::new(seed),
        bookmarks: Default::default(),
        commits: Default::default(),
        objects: Default::default(),
        rights: Default::default(),
        votes: votes::Votes::new(!world.features.has(Feature::VoterChanges)),
        histories: Default::default(),
    }));
    highwater::audit::set_auditor(|step| {
        if !matches!(step, Step::Effects(..) | Step::FrameSent(..)) {
            STEPS.set(STEPS.get() + 1);
        }
        crate::aim::on_step(step);
        check(madsim::plugin::node(), |audit, me| audit.on_step(me, step));
    });
    shadow::observe(|change| match change {
        Change::Destructive(path) => check(madsim::plugin::node(), |audit, me| {
            audit.logs.on_destroyed(me, path)
        }),
        Change::Injected(node, path) => check(node, |audit, broker| {
            audit.logs.on_corrupted(broker, path);
            audit.bookmarks.on_corrupted(broker, path);
            audit.votes.on_corrupted(path);
            audit.histories.on_corrupted(path);
            Ok(())
        }),
    });
}

/// Returns the number of events that the nodes have handled. It measures a seed's work, and is the same in every run.
pub(crate) fn steps() -> u64 {
    STEPS.get()
}

/// Records that an operator tries to unregister this node.
pub(crate) fn on_unregister(node: NodeId) {
    check(node, |audit, broker| {
        audit.histories.unregistered.insert(broker);
        Ok(())
    });
}

/// Checks a node after its turn.
pub(crate) fn on_turn(node: &Node) {
    check(madsim::plugin::node(), |audit, me| {
        if audit.world.features.has(Feature::ShareGroups) {
            events::observe_leases(node);
        }
        duties::on_turn(me, node)?;
        audit.objects.on_turn(node)?;
        audit.commits.on_turn(node)
    });
}

fn check(node: NodeId, check: impl FnOnce(&mut Audit, BrokerId) -> Checked) {
    AUDIT.with_borrow_mut(|audit| {
        if let Some(audit) = audit
            && let Some((&broker, _)) = audit.machines.iter().find(|(_, id)| **id == node)
        {
            let checked = check(audit, broker);
            audit.world.check(format_args!("node {broker}"), checked);
        }
    });
}

fn require(holds: bool, property: &'static str, what: impl FnOnce() -> String) -> Checked {
    match holds {
        true => Ok(()),
        false => Err(Violation {
            property,
            what: what(),
        }),
    }
}

impl Audit {
    fn on_step(&mut self, me: BrokerId, step: Step<'_>) -> Checked {
        match step {
            Step::Effects(_, []) => Ok(()),
            Step::Event(node, event) => {
                if let Event::Request(..) = event {
                    events::observe_loading(me, node);
                }
                self.commits.on_event(me, node, event);
                if self.world.features.has(Feature::Acls) {
                    self.rights.on_event(me, node, event);
                }
                self.votes.on_event(&self.machines, node, event)?;
                self.logs.on_event(me, node, event)
            }
            Step::Effects(node, effects) => {
                self.histories.on_effects(me, effects)?;
                holders::observe(node);
                effects.iter().try_for_each(|effect| {
                    self.logs.on_effect(me, node, effect);
                    self.record_empty_start(node, effect);
                    self.bookmarks.on_effect(me, effect)?;
                    cleanup::on_effect(node, effect)?;
                    levels::on_effect(node, effect)?;
                    markers::on_effect(node, effect)?;
                    self.objects.on_effect(node, effect)?;
                    self.rights.on_effect(me, node, effect)?;
                    self.commits.on_effect(me, node, effect)
                })
            }
            Step::FrameReceived(from, frame) => {
                self.votes.on_received(me, from, frame);
                Ok(())
            }
            Step::FrameSent(to, frame) => self.votes.on_sent(&self.machines, me, to, frame),
        }
    }

    fn record_empty_start(&self, node: &Node, effect: &Effect) {
        if let Effect::Truncate { log, to, .. } = effect
            && let (Cut::Anew(start), Some(partition)) = (to, node.partition(*log))
            && let Some(topic) = (self.world.topics.iter()).find(|it| *it.name == *partition.topic)
        {
            topic.contents().on_empty_start(partition.number, *start);
        }
    }
}
