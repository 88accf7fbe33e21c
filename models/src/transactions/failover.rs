//! Exactly-once delivery on three brokers, while the transaction coordinator fails over and its markers cross the network.
//!
//! | Broker | Leads |
//! | --- | --- |
//! | 1 | `__transaction_state`, until it is fenced |
//! | 2 | `b`, and `__transaction_state` after the failover |
//! | 3 | `a` and `__consumer_offsets` |
//!
//! Every partition has three replicas and `min.insync.replicas=2`. Only `__transaction_state` changes its leader. One producer writes each
//! transaction to `a` and `b`, and commits an offset in it. A `read_committed` consumer must get each committed transaction once and
//! nothing of an aborted one, and every transaction must be able to end.
//!
//! These take a step each: the producer's requests, every WriteTxnMarkers request and response between two brokers, each follower's
//! replication of the first coordinator's log, and that coordinator's discovery that it is deposed. All else happens at once, such as an
//! fsync, transaction verification, and all other replication.

mod world;

use highwater_core::{BrokerId, Node, TimerId};
use stateright::{Model, Property};

use crate::links::{Link, WRITE_TXN_MARKERS};
use crate::shared::fingerprint;
use crate::walk::Walked;
pub use world::World;

const BROKERS: [BrokerId; 3] = [BrokerId(1), BrokerId(2), BrokerId(3)];
/// The coordinator before the failover.
const FIRST: BrokerId = BROKERS[0];

/// How far the model looks. The coordinator fails over at most once.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Bounds {
    /// Transactions that the producer begins.
    pub transactions: u8,
    /// Transactions that it aborts, after it has written all of them.
    pub aborts: u8,
    /// Connections that break with a WriteTxnMarkers request or response on them.
    pub breaks: u8,
    /// The first coordinator fails by losing power. Otherwise it is fenced while it keeps running.
    pub crashes: bool,
}

/// The model. It has one initial state for a producer that keeps its epoch, and one for a producer of KIP-890.
#[derive(Clone, Debug)]
pub struct Failover {
    /// How far it looks.
    pub bounds: Bounds,
    /// Progress is checked from one state in so many.
    pub rests: u64,
}

/// What may happen next.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Action {
    /// The producer sends its next request to a broker that believes it is the leader.
    Send(BrokerId),
    /// The producer aborts its transaction there instead of committing it.
    Abort(BrokerId),
    /// A follower gets the first coordinator's next records.
    Replicate(Link),
    /// A WriteTxnMarkers request arrives.
    Request(Link),
    /// Its response arrives.
    Response(Link),
    /// Its connection breaks. If the request has not arrived, it may still do so.
    Break(Link),
    /// The request of a broken connection arrives.
    Late(Link),
    /// A coordinator's backoff ends, and it sends the missing markers again.
    Retry(BrokerId, TimerId),
    /// The controller fences the first coordinator, and the other brokers learn of it.
    FailOver,
    /// The first coordinator learns of it too.
    Learn,
}

impl Model for Failover {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        [false, true]
            .map(|modern| World::new(self.bounds, modern))
            .into()
    }

    fn actions(&self, world: &World, actions: &mut Vec<Action>) {
        let (cluster, links) = (&world.cluster, &world.cluster.links);
        actions.extend(world.destinations().map(Action::Send));
        if world.may_abort() {
            actions.extend(world.destinations().map(Action::Abort));
        }
        actions.extend(links.waiting().map(Action::Request));
        actions.extend(links.answered().map(|link| match link.2 {
            WRITE_TXN_MARKERS => Action::Response(link),
            _ => Action::Replicate(link),
        }));
        if world.left.breaks > 0 {
            let markers = links.busy().filter(|link| link.2 == WRITE_TXN_MARKERS);
            actions.extend(markers.map(Action::Break));
        }
        actions.extend(links.late().into_iter().map(Action::Late));
        for (id, rig) in cluster.rigs() {
            let timers = rig.node.iter().flat_map(Node::armed);
            let backoffs = timers.filter(|timer| matches!(timer, TimerId::Markers { .. }));
            actions.extend(backoffs.map(|timer| Action::Retry(id, timer)));
        }
        if !world.has_failed_over() {
            actions.push(Action::FailOver);
        } else if cluster.behind().any(|id| id == FIRST) {
            actions.push(Action::Learn);
        }
    }

    fn next_state(&self, last: &World, action: Action) -> Option<World> {
        let mut world = last.clone();
        match action {
            Action::Send(to) => world.send(to),
            Action::Abort(to) => world.abort(to).then_some(())?,
            Action::Replicate(link) | Action::Response(link) => world.cluster.deliver_answers(link),
            Action::Request(link) => world.cluster.deliver_request(link),
            Action::Break(link) => {
                world.left.breaks -= 1;
                world.cluster.break_link(link, true);
            }
            Action::Late(link) => world.cluster.deliver_late(link),
            Action::Retry(id, timer) => world.cluster.fire(id, timer),
            Action::FailOver => world.fail_over(),
            Action::Learn => world.cluster.learn(FIRST),
        }
        world.observe();
        Some(world)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let mut properties = vec![
            Property::always(
                "each commit is read once, and no abort",
                |_, world: &World| world.is_right(),
            ),
            Property::always("the nodes are sound", |_, world: &World| world.is_sound()),
            Property::always(
                "every transaction can end",
                |model: &Self, world: &World| {
                    !fingerprint(world).is_multiple_of(model.rests) || world.settles()
                },
            ),
            Property::sometimes(
                "the second coordinator's marker is written on another broker",
                |_, world: &World| world.has_remote_marker_of_successor(),
            ),
            Property::sometimes(
                "a deposed coordinator's marker can arrive during the next transaction",
                |_, world: &World| world.is_stale_marker_in_flight(),
            ),
            Property::sometimes(
                "every transaction is read after a failover",
                |model: &Self, world: &World| {
                    world.has_remote_marker_of_successor()
                        && world.history.transactions_read()
                            == usize::from(model.bounds.transactions)
                },
            ),
        ];
        if !self.bounds.crashes {
            properties.push(Property::sometimes(
                "the deposed coordinator truncates its log",
                |_, world: &World| world.has_first_truncated(),
            ));
        }
        properties
    }
}

impl Walked for Failover {
    fn is_fault(action: &Action) -> bool {
        matches!(
            action,
            Action::Abort(_) | Action::Break(_) | Action::FailOver
        )
    }
}
