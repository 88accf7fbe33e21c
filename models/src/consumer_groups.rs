//! A consumer group of KIP-848 with two members, one of them static, and a coordinator that crashes or moves. Members join, revoke,
//! commit late, leave, restart and time out, and responses are lost. A partition must never have two owners, a commit of a former owner
//! must fail, and the group must always be able to converge.
//!
//! The same model runs a Streams group (KIP-1071) with one standby for each task. A process must then never run a task on two threads.

mod client;
mod streams;
mod world;

use highwater_core::TimerId;
use stateright::{Model, Property};

use crate::disk::PowerCut;
use crate::shared::fingerprint;
use crate::walk::Walked;
pub use world::World;

/// How often each event may happen.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Bounds {
    /// Offset commits.
    pub commits: u8,
    /// Session and rebalance timeouts.
    pub timeouts: u8,
    /// Clients that leave, and whose next process joins.
    pub restarts: u8,
    /// Clients that die for good.
    pub deaths: u8,
    /// Lost responses.
    pub breaks: u8,
    /// Times that the coordinator loses its partition and gets it back.
    pub bounces: u8,
    /// Power cuts.
    pub crashes: u8,
}

/// The model.
#[derive(Clone, Debug)]
pub struct ConsumerGroups {
    /// How far it explores.
    pub bounds: Bounds,
    /// Convergence is checked from one state in this many.
    pub convergence_sample: u64,
    /// The group is a Streams group.
    pub is_streams: bool,
}

/// What may happen next. The numbers are clients.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Action {
    /// A client sends a heartbeat.
    Heartbeat(usize),
    /// A response reaches its client.
    Deliver(usize),
    /// A client finishes revoking partitions.
    Revoke(usize),
    /// A client's first commit arrives, however long ago the client prepared it.
    Commit(usize),
    /// A client leaves, and its next process starts.
    Restart(usize),
    /// A client dies.
    Die(usize),
    /// A client's connection breaks.
    Break(usize),
    /// A member's timeout expires.
    Fire(TimerId),
    /// An fsync of the coordinator's log completes.
    Flush,
    /// The coordinator loses its partition and gets it back.
    Bounce,
    /// The power fails, and the node starts again.
    Crash(PowerCut),
}

impl Model for ConsumerGroups {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        vec![World::new(self.bounds, self.is_streams)]
    }

    fn actions(&self, world: &World, actions: &mut Vec<Action>) {
        let left = &world.left;
        for (at, client) in world
            .clients
            .iter()
            .enumerate()
            .filter(|(_, client)| !client.is_dead)
        {
            let enabled = [
                (!client.is_waiting, Action::Heartbeat(at)),
                (world.is_answered(at), Action::Deliver(at)),
                (client.must_revoke(), Action::Revoke(at)),
                (
                    left.commits > 0 && client.first_commit.is_some(),
                    Action::Commit(at),
                ),
                (left.restarts > 0 && client.epoch > 0, Action::Restart(at)),
                (left.deaths > 0, Action::Die(at)),
                (left.breaks > 0 && client.is_waiting, Action::Break(at)),
            ];
            actions.extend(
                enabled
                    .into_iter()
                    .filter_map(|(is_enabled, action)| is_enabled.then_some(action)),
            );
        }
        actions.extend(world.has_unflushed().then_some(Action::Flush));
        actions.extend((left.bounces > 0).then_some(Action::Bounce));
        if left.timeouts > 0 {
            actions.extend(world.timeouts().into_iter().map(Action::Fire));
        }
        if left.crashes > 0 {
            let whole = world.rig.power_cuts().into_iter().filter(|cut| !cut.torn);
            actions.extend(whole.map(Action::Crash));
        }
    }

    fn next_state(&self, last: &World, action: Action) -> Option<World> {
        let mut world = last.clone();
        let left = &mut world.left;
        match action {
            Action::Commit(_) => left.commits -= 1,
            Action::Restart(_) => left.restarts -= 1,
            Action::Die(_) => left.deaths -= 1,
            Action::Break(_) => left.breaks -= 1,
            Action::Fire(_) => left.timeouts -= 1,
            Action::Bounce => left.bounces -= 1,
            Action::Crash(_) => left.crashes -= 1,
            Action::Heartbeat(_) | Action::Deliver(_) | Action::Revoke(_) | Action::Flush => {}
        }
        world.apply(action);
        // Without a crash or a move to come, a late fsync only delays responses, which `Deliver` covers.
        if world.left.crashes + world.left.bounces == 0 {
            world.apply(Action::Flush);
        }
        Some(world)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let mut properties = vec![
            Property::always("one owner", |_, world: &World| world.has_one_owner()),
            Property::always("former owners are fenced", |_, world: &World| {
                !world.has_unfenced_commit
            }),
            Property::always("the node is sound", |_, world: &World| world.rig.is_sound()),
            Property::always("the group converges", |model: &Self, world: &World| {
                !fingerprint(world).is_multiple_of(model.convergence_sample) || world.converges()
            }),
            Property::sometimes("both members own a partition", |_, world: &World| {
                world.clients.iter().all(|client| client.owned.len() == 1)
            }),
        ];
        if self.is_streams {
            properties.extend([
                Property::always("one thread of a process", |_, world: &World| {
                    world.has_one_thread_per_task()
                }),
                Property::sometimes("both members have a standby", |_, world: &World| {
                    let threads = world.clients.iter().flat_map(|client| &client.thread);
                    threads.filter(|thread| thread.owned.len() == 1).count() == 2
                }),
            ]);
        }
        if self.bounds.commits > 0 {
            properties.extend([
                Property::sometimes("a commit is accepted", |_, world: &World| {
                    world.last_commit == Some(true)
                }),
                Property::sometimes("a commit is rejected", |_, world: &World| {
                    world.last_commit == Some(false)
                }),
            ]);
        }
        properties
    }
}

impl Walked for ConsumerGroups {
    fn is_fault(action: &Action) -> bool {
        !matches!(
            action,
            Action::Heartbeat(_)
                | Action::Deliver(_)
                | Action::Revoke(_)
                | Action::Commit(_)
                | Action::Flush
        )
    }
}
