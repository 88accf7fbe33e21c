//! A share group that orders by key and has a dead letter topic, with two members and three records: two with one key, and one with a
//! delivery time. Members fetch, accept, release and reject, while locks expire, connections break, leadership moves and the power fails.

mod client;
mod world;

use highwater_core::share::AckType;
use stateright::{Model, Property};

use crate::disk::PowerCut;
use crate::shared::fingerprint;
use crate::walk::Walked;
pub use world::World;

/// How often each event may happen.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Bounds {
    /// Fetches of one record.
    pub fetches: u8,
    /// Times that the clock advances by the lock duration.
    pub ticks: u8,
    /// Broken connections.
    pub breaks: u8,
    /// Times that the node loses the topic or the coordinator, and gets it back.
    pub bounces: u8,
    /// Power cuts.
    pub crashes: u8,
}

/// The model.
#[derive(Clone, Debug)]
pub struct ShareGroups {
    /// How far it explores.
    pub bounds: Bounds,
    /// That all records can end is checked from one state in this many.
    pub drain_sample: u64,
}

/// What may happen next. The numbers are members.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Action {
    /// A member sends a fetch.
    Fetch(usize),
    /// A member acknowledges the record that it holds.
    Acknowledge(usize, AckType),
    /// A response reaches its member.
    Deliver(usize),
    /// The fsyncs of all logs complete.
    Flush,
    /// The clock advances, and the timers that are due fire.
    Tick,
    /// A member's connection breaks.
    Break(usize),
    /// The node loses the leadership of this topic, and gets it back.
    Bounce(&'static str),
    /// The power fails, and the node starts again.
    Crash(PowerCut),
}

impl Model for ShareGroups {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        vec![World::new(self.bounds)]
    }

    fn actions(&self, world: &World, actions: &mut Vec<Action>) {
        let left = world.left;
        for (at, client) in world.clients.iter().enumerate() {
            if world.rig.responses.contains_key(&client.request_id()) {
                actions.push(Action::Deliver(at));
            } else if client.request.is_none() && client.held.is_some() {
                actions.extend(
                    [AckType::Accept, AckType::Release, AckType::Reject]
                        .map(|kind| Action::Acknowledge(at, kind)),
                );
            } else if client.request.is_none() && left.fetches > 0 {
                actions.push(Action::Fetch(at));
            }
            actions.extend((left.breaks > 0 && client.epoch > 0).then_some(Action::Break(at)));
        }
        actions.extend(world.has_unflushed().then_some(Action::Flush));
        actions.extend((left.ticks > 0).then_some(Action::Tick));
        if left.bounces > 0 {
            actions.extend([world::TOPIC, world::OFFSETS_TOPIC].map(Action::Bounce));
        }
        if left.crashes > 0 {
            actions.extend(
                world
                    .rig
                    .power_cuts()
                    .into_iter()
                    .filter(|cut| !cut.torn)
                    .map(Action::Crash),
            );
        }
    }

    fn next_state(&self, last: &World, action: Action) -> Option<World> {
        let mut world = last.clone();
        let left = &mut world.left;
        match action {
            Action::Fetch(_) => left.fetches -= 1,
            Action::Tick => left.ticks -= 1,
            Action::Break(_) => left.breaks -= 1,
            Action::Bounce(_) => left.bounces -= 1,
            Action::Crash(_) => left.crashes -= 1,
            Action::Acknowledge(..) | Action::Deliver(_) | Action::Flush => {}
        }
        world.apply(action);
        // Without a crash or a move to come, a late fsync only delays responses, which `Deliver` covers.
        if world.left.crashes + world.left.bounces == 0 {
            world.flush_all();
        }
        Some(world)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("one member holds a record", |_, world: &World| {
                world.has_one_holder()
            }),
            Property::always(
                "no delivery after a confirmed accept or reject",
                |_, world: &World| !world.was_redelivered,
            ),
            Property::always("no delivery before its time", |_, world: &World| {
                !world.was_early
            }),
            Property::always("keys are delivered in order", |_, world: &World| {
                !world.was_out_of_order
            }),
            Property::always("the node is sound", |_, world: &World| world.rig.is_sound()),
            Property::always(
                "each record ends accepted or dead-lettered",
                |model: &Self, world: &World| {
                    !fingerprint(world).is_multiple_of(model.drain_sample) || world.drains()
                },
            ),
            Property::sometimes(
                "the second record of the key is delivered",
                |_, world: &World| world.clients.iter().any(|client| client.held == Some(1)),
            ),
            Property::sometimes("a dead letter is written", |_, world: &World| {
                world.dead_letters() != 0
            }),
        ]
    }
}

impl Walked for ShareGroups {
    fn is_fault(action: &Action) -> bool {
        matches!(
            action,
            Action::Tick | Action::Break(_) | Action::Bounce(_) | Action::Crash(_)
        )
    }
}
