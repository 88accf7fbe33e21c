//! Model (e): two producers of one transactional id, the second of which fences the first, on a node that coordinates them, leads what they write to and
//! keeps where their group is. It crashes, partitions lose their leader and get it back, transactions take too long, answers are lost, and requests arrive
//! when nobody waits for them any more. Is anything read that does not count, or half of a transaction, and does each end?
//!
//! Batches are written, and read back, at once: another model asks about that. [`failover`] runs the same producer against three brokers.

mod client;
pub mod failover;
mod history;
mod world;

use highwater_core::wire::Str;
use highwater_core::{LogId, Node, TimerId};
use stateright::{Model, Property};

use crate::disk::PowerCut;
use crate::shared::fingerprint;
use crate::walk::Walked;
use client::Doing;
use history::Leaders;
pub use world::World;

const ID: Str = Str::from_static("id");
const GROUP: Str = Str::from_static("g");
/// Each has one partition, and each transaction writes to all of them.
const TOPICS: [&str; 2] = ["a", "b"];
const TRANSACTION_STATE: &str = "__transaction_state";
const OFFSETS: &str = "__consumer_offsets";
/// Topics whose partitions may lose their leader.
const LED: [&str; 4] = [TRANSACTION_STATE, OFFSETS, TOPICS[0], TOPICS[1]];

/// True for timers by which transactions end.
fn ends(timer: &TimerId) -> bool {
    matches!(timer, TimerId::Transaction { .. } | TimerId::Markers { .. })
}

/// How far the model looks.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Bounds {
    /// Transactions that are begun.
    pub transactions: u8,
    /// Transactions that their producers abort.
    pub aborts: u8,
    /// Transactions that take too long.
    pub timeouts: u8,
    /// Connections that break: an answer is lost, or a request arrives later, if at all.
    pub breaks: u8,
    /// Partitions that lose their leader for a while.
    pub bounces: u8,
    /// Power cuts.
    pub crashes: u8,
    /// Offsets of the group that are committed outside of all transactions.
    pub overtakes: u8,
    /// Ends of transactions that nobody asked for who may.
    pub forgeries: u8,
}

/// The model: producers of old and new ones start from states of their own.
#[derive(Clone, Debug)]
pub struct Transactions {
    /// How far it looks.
    pub bounds: Bounds,
    /// One state in so many is looked at for being a dead end.
    pub rests: u64,
}

/// What may happen next.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Action {
    /// A producer hears its answer, if it waits for one, and does what comes next.
    Go(usize),
    /// The same, and its connection breaks before that arrives.
    Delay(usize),
    /// A producer hears its answer, and aborts its transaction.
    Abort(usize),
    /// An answer is lost.
    Break(usize),
    /// A request arrives whose connection broke.
    Arrive(usize),
    /// Somebody commits an offset of the group outside of all transactions.
    Overtake,
    /// Somebody ends a producer's transaction, in an epoch that nobody has yet.
    Forge(usize),
    /// A timer fires.
    Fire(TimerId),
    /// A sync of a log completes.
    Flush(LogId),
    /// A partition loses its leader.
    Depose(&'static str),
    /// A partition has a leader again.
    Elect(&'static str),
    /// Power is cut, between two batches.
    Crash(PowerCut),
    /// The node starts.
    Start,
}

impl Transactions {
    fn faults(world: &World, node: &Node, actions: &mut Vec<Action>) {
        let left = &world.left;
        if left.overtakes > 0 && world.may_overtake() {
            actions.push(Action::Overtake);
        }
        if left.forgeries > 0 {
            actions.extend((0..world.clients.len()).map(Action::Forge));
        }
        if left.timeouts > 0 {
            let timers = node
                .armed()
                .filter(|timer| matches!(timer, TimerId::Transaction { .. }));
            actions.extend(timers.map(Action::Fire));
        }
        if left.bounces > 0 {
            let led = LED.into_iter().filter(|topic| world.rig.is_led(topic));
            actions.extend(led.map(Action::Depose));
        }
        if left.crashes > 0 {
            let whole = world.rig.power_cuts().into_iter().filter(|cut| !cut.torn);
            actions.extend(whole.map(Action::Crash));
        }
    }
}

impl Model for Transactions {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        [false, true]
            .map(|modern| World::new(self.bounds, modern))
            .into()
    }

    fn actions(&self, world: &World, actions: &mut Vec<Action>) {
        let Some(node) = &world.rig.node else {
            actions.push(Action::Start);
            return;
        };
        let left = &world.left;
        for at in 0..world.clients.len() {
            if world.may_go(at) {
                actions.push(Action::Go(at));
                if left.breaks > 0 {
                    actions.push(Action::Delay(at));
                }
                if left.aborts > 0 {
                    actions.push(Action::Abort(at));
                }
            }
            if left.breaks > 0 && world.clients[at].waits {
                actions.push(Action::Break(at));
            }
        }
        actions.extend((0..world.late.len()).map(Action::Arrive));
        actions.extend(world.unflushed().map(|(log, _)| Action::Flush(log)));
        let markers = node
            .armed()
            .filter(|timer| matches!(timer, TimerId::Markers { .. }));
        actions.extend(markers.map(Action::Fire));
        let lost = LED.into_iter().filter(|topic| !world.rig.is_led(topic));
        actions.extend(lost.map(Action::Elect));
        Self::faults(world, node, actions);
    }

    fn next_state(&self, last: &World, action: Action) -> Option<World> {
        let mut world = last.clone();
        match action {
            Action::Go(at) => {
                world.go(at, false);
            }
            Action::Delay(at) => {
                world.left.breaks -= 1;
                world.go(at, true).then_some(())?;
            }
            Action::Abort(at) => {
                world.left.aborts -= 1;
                world.abort(at).then_some(())?;
            }
            Action::Break(at) => {
                world.left.breaks -= 1;
                world.lose(at);
            }
            Action::Arrive(at) => world.arrive(at),
            Action::Overtake => {
                world.left.overtakes -= 1;
                world.overtake().then_some(())?;
            }
            Action::Forge(at) => {
                world.left.forgeries -= 1;
                world.forge(at).then_some(())?;
            }
            Action::Fire(timer) => {
                if matches!(timer, TimerId::Transaction { .. }) {
                    world.left.timeouts -= 1;
                }
                world.rig.fire(timer);
            }
            Action::Flush(log) => world.rig.flush(log),
            Action::Depose(topic) => {
                world.left.bounces -= 1;
                world.rig.elect(topic, -1);
            }
            Action::Elect(topic) => world.rig.elect(topic, 1),
            Action::Crash(cut) => {
                world.left.crashes -= 1;
                world.crash(cut);
            }
            Action::Start => world.rig.start(&world::config()),
        }
        world.observe();
        Some(world)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(
                "what is read counts, and is whole once all is carried out",
                |_, world: &World| world.is_right(),
            ),
            Property::always("what was read can be read", |_, world: &World| {
                world.is_stable()
            }),
            Property::always("the node is sound", |_, world: &World| world.is_sound()),
            Property::always(
                "every transaction can end",
                |model: &Self, world: &World| {
                    !fingerprint(world).is_multiple_of(model.rests) || world.settles()
                },
            ),
            Property::sometimes("two transactions are read", |_, world: &World| {
                world.history.transactions_read() == 2
            }),
            Property::sometimes("a producer is fenced", |_, world: &World| {
                world.clients.iter().any(|one| one.doing == Doing::Gone)
            }),
        ]
    }
}

impl Walked for Transactions {
    fn is_fault(action: &Action) -> bool {
        match action {
            Action::Fire(timer) => matches!(timer, TimerId::Transaction { .. }),
            Action::Delay(_)
            | Action::Abort(_)
            | Action::Break(_)
            | Action::Depose(_)
            | Action::Overtake
            | Action::Forge(_)
            | Action::Crash(_) => true,
            Action::Go(_)
            | Action::Arrive(_)
            | Action::Flush(_)
            | Action::Elect(_)
            | Action::Start => false,
        }
    }
}
