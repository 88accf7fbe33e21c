//! Does a copy of a broker's data directory, which starts on another machine, leave the running broker its id?
//!
//! The copy talks only to the controller, on a connection of its own.

use std::sync::Arc;

use highwater_core::api::{Client, Origin, Reply, Request};
use highwater_core::{Answer, BrokerId, Config, ConnId, Event, QuorumRole, ReqId, TimerId};
use stateright::{Model, Property};

use crate::cluster::Cluster;
use crate::disk::PowerCut;
use crate::links::{BROKER_HEARTBEAT, BROKER_REGISTRATION};
use crate::rig::Rig;
use crate::shared::fingerprint;
use crate::walk::Walked;

const BROKER: BrokerId = BrokerId(1);
const CONTROLLER: BrokerId = BrokerId(2);
const TWIN_REQUEST: ReqId = ReqId {
    conn: ConnId(50),
    seq: 0,
};

/// Half of it passes with two of the twin's attempts.
const SESSION_MS: u32 = 400;

/// How often each thing may happen.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Twin {
    /// The twin's attempts to register.
    pub attempts: u8,
    /// The broker's heartbeats.
    pub heartbeats: u8,
    /// Resets of the broker's connections to the controller.
    pub resets: u8,
}

/// A step of the model.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Action {
    /// The twin tries to register.
    Attempt,
    /// The broker sends a heartbeat.
    Heartbeat,
    /// The broker's connections to the controller are reset.
    Reset,
    /// The broker's session expires.
    Fence,
    /// The broker's process ends.
    Crash,
}

/// A state of the model.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct World {
    cluster: Cluster,
    twin: Rig,
    left: Twin,
    /// The twin's attempts since the broker lost its connection, or `None` while it has one.
    attempts_unopposed: Option<u8>,
    /// The twin has registered in place of a broker that the controller had to take for running.
    has_displaced: bool,
    has_registered: bool,
    /// A node's equality ignores what its controller knows of processes, which is this model's subject.
    processes: u64,
}

fn config(id: BrokerId, host: &str) -> Config {
    Config {
        broker_session_timeout_ms: SESSION_MS,
        ..Config::new(id, host, 1)
    }
}

impl World {
    fn new(bounds: Twin) -> Self {
        let cluster = Cluster::new(&[BROKER], &[CONTROLLER], |id| config(id, "h"));
        let mut twin = cluster.rig(BROKER).clone();
        twin.crash(PowerCut::default());
        let role = QuorumRole::Follows {
            controller: CONTROLLER,
        };
        twin.boot(
            &config(BROKER, "twin"),
            Arc::new(cluster.image().clone()),
            role,
        );
        Self {
            cluster,
            twin,
            left: bounds,
            attempts_unopposed: None,
            has_displaced: false,
            has_registered: false,
            processes: 0,
        }
    }

    fn is_running(&self) -> bool {
        self.cluster.rig(BROKER).node.is_some()
    }

    fn attempt(&mut self) {
        let registered = |world: &Self| world.cluster.image().brokers[&BROKER].incarnation;
        let (before, was_alive) = (registered(self), self.cluster.image().is_alive(BROKER));
        if self.twin.calls.is_empty() {
            self.twin.fire(TimerId::Heartbeat);
        }
        for (to, id, request) in std::mem::take(&mut self.twin.calls) {
            let client = Client {
                origin: Origin::Broker,
                ..Client::default()
            };
            self.cluster.tell(
                CONTROLLER,
                Event::Request(TWIN_REQUEST, Request { client, ..request }),
            );
            self.cluster.settle();
            if let Some(Reply::Body(response)) =
                self.cluster.take_response(CONTROLLER, TWIN_REQUEST)
            {
                self.twin
                    .tell(Event::Answered(to, id, Answer::Body(response)));
            }
        }
        self.attempts_unopposed = self.attempts_unopposed.map(|count| count + 1);
        if registered(self) != before {
            self.has_registered = true;
            self.has_displaced =
                was_alive && self.attempts_unopposed.is_none_or(|count| count <= 2);
        }
    }

    fn step(&mut self, action: Action) {
        match action {
            Action::Attempt => {
                self.left.attempts -= 1;
                self.attempt();
            }
            Action::Heartbeat => {
                (self.left.heartbeats, self.attempts_unopposed) = (self.left.heartbeats - 1, None);
                self.cluster.fire(BROKER, TimerId::Heartbeat);
            }
            Action::Reset => {
                self.left.resets -= 1;
                self.attempts_unopposed.get_or_insert(0);
                for api in [BROKER_REGISTRATION, BROKER_HEARTBEAT] {
                    self.cluster.break_link((BROKER, CONTROLLER, api), false);
                }
            }
            Action::Fence => self
                .cluster
                .fire(CONTROLLER, TimerId::BrokerSession(BROKER)),
            Action::Crash => {
                self.attempts_unopposed.get_or_insert(0);
                self.cluster.crash(BROKER, PowerCut::default());
            }
        }
        self.cluster.settle();
        self.processes = fingerprint(&format!("{:?}", self.cluster.rig(CONTROLLER).node));
    }
}

impl Model for Twin {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        vec![World::new(*self)]
    }

    fn actions(&self, world: &World, actions: &mut Vec<Action>) {
        let (left, is_running) = (world.left, world.is_running());
        let possible = [
            (left.attempts > 0, Action::Attempt),
            (left.heartbeats > 0 && is_running, Action::Heartbeat),
            (left.resets > 0 && is_running, Action::Reset),
            (world.cluster.image().is_alive(BROKER), Action::Fence),
            (is_running, Action::Crash),
        ];
        let possible = possible
            .into_iter()
            .filter(|(may, _)| *may && !world.has_registered);
        actions.extend(possible.map(|(_, action)| action));
    }

    fn next_state(&self, world: &World, action: Action) -> Option<World> {
        let mut world = world.clone();
        world.step(action);
        Some(world)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("no node stops", |_, world: &World| {
                world.twin.is_sound() && world.cluster.rigs().all(|(_, rig)| rig.is_sound())
            }),
            Property::always("a running broker keeps its id", |_, world: &World| {
                !world.has_displaced
            }),
            Property::sometimes(
                "the twin replaces a broker that has ended",
                |_, world: &World| world.has_registered && !world.is_running(),
            ),
            Property::sometimes("the twin is refused every time", |_, world: &World| {
                world.left.attempts == 0 && !world.has_registered
            }),
        ]
    }
}

impl Walked for Twin {
    fn is_fault(action: &Action) -> bool {
        matches!(action, Action::Reset | Action::Fence | Action::Crash)
    }
}
