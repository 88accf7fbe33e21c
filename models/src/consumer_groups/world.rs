//! The state of the model, its steps and its checks.

use std::collections::{BTreeMap, BTreeSet};

use highwater_core::api::{Body, Reply, Response};
use highwater_core::coordinator::{ConsumerGroup, StreamsGroup};
use highwater_core::wire::generated::FindCoordinatorRequest;
use highwater_core::wire::{Str, Uuid};
use highwater_core::{BrokerId, Config, ConnId, Node, Offset, ReqId, TimerId};

use super::client::Client;
use super::streams::Thread;
use super::{Action, Bounds};
use crate::rig::Rig;

pub(super) const GROUP: Str = Str::from_static("g");
pub(super) const TOPICS: [&str; 2] = ["t", "u"];
const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// A request whose response no client reads.
const UNREAD: ReqId = ReqId {
    conn: ConnId(0),
    seq: 1,
};

/// The heartbeats of each member that a group may need to converge, before and after the timeouts of absent members.
const ROUNDS: usize = 6;

/// A state of the model.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct World {
    pub(super) rig: Rig,
    pub(super) clients: [Client; 2],
    /// By partition and epoch: the client that was given it. A static member's processes are one client.
    grants: BTreeMap<(Uuid, i32), usize>,
    has_shared_epoch: bool,
    pub(super) has_unfenced_commit: bool,
    /// Whether the last commit was accepted.
    pub(super) last_commit: Option<bool>,
    next_conn: u64,
    pub(super) left: Bounds,
}

fn config() -> Config {
    let mut config = Config::new(BrokerId(1), "h", 1);
    config.offsets_partitions = 1;
    // Time stands still here, so a wait for further departures would never end.
    config.consumer_groups.has_fixed_heartbeat_interval = true;
    config.streams_groups.initial_rebalance_delay_ms = 0;
    config.streams_groups.num_standby_replicas = 1;
    config
}

impl World {
    pub(super) fn new(bounds: Bounds, is_streams: bool) -> Self {
        let mut rig = Rig::standalone(&config());
        for topic in TOPICS {
            rig.create_topic(topic);
        }
        let find = FindCoordinatorRequest {
            key: GROUP,
            ..FindCoordinatorRequest::default()
        };
        rig.send(UNREAD, 1, Body::FindCoordinator(find));
        rig.lose(UNREAD.conn);
        let mut clients = [Client::new(1, None), Client::new(2, Some("i".into()))];
        if let Some(node) = rig.node.as_ref().filter(|_| is_streams) {
            let topics = TOPICS.map(|name| node.image().topics[name].id);
            for (client, process) in clients.iter_mut().zip(["p", "q"]) {
                client.thread = Some(Thread::new(topics, process));
            }
        }
        Self {
            rig,
            clients,
            grants: BTreeMap::new(),
            has_shared_epoch: false,
            has_unfenced_commit: false,
            last_commit: None,
            next_conn: 3,
            left: bounds,
        }
    }

    pub(super) fn apply(&mut self, action: Action) {
        match action {
            Action::Heartbeat(at) => {
                let client = &mut self.clients[at];
                client.is_waiting = true;
                self.rig
                    .send(client.request_id(), 1, client.heartbeat(client.epoch));
            }
            Action::Deliver(at) => self.deliver(at),
            Action::Revoke(at) => self.clients[at].revoke(),
            Action::Commit(at) => self.commit(at),
            Action::Restart(at) => {
                let client = &self.clients[at];
                let epoch = if client.instance.is_some() { -2 } else { -1 };
                self.send_unread(1, client.heartbeat(epoch));
                self.disconnect(at);
                // The first client comes back as a second thread of the other's process, which still has standby tasks.
                let thread = self.clients[at].thread.as_ref();
                self.clients[at] = Client {
                    thread: thread.map(|thread| thread.restarted_in("q")),
                    ..Client::new(self.next_conn, self.clients[at].instance.clone())
                };
                self.next_conn += 1;
            }
            Action::Die(at) => {
                self.disconnect(at);
                self.clients[at].is_dead = true;
                self.clients[at].owned.clear();
                self.clients[at].thread = None;
            }
            Action::Break(at) => self.disconnect(at),
            Action::Fire(timer) => self.rig.fire(timer),
            Action::Flush => {
                for log in Vec::from_iter(self.rig.disks().map(|(log, _)| log)) {
                    self.rig.flush(log);
                }
            }
            Action::Bounce => self.rig.bounce(OFFSETS_TOPIC),
            Action::Crash(cut) => {
                self.rig.crash(cut);
                self.rig.start(&config());
                self.clients
                    .iter_mut()
                    .for_each(|client| client.is_waiting = false);
            }
        }
        self.rig.settle();
    }

    fn send_unread(&mut self, version: i16, body: Body) {
        self.rig.send(UNREAD, version, body);
        self.rig.lose(UNREAD.conn);
    }

    fn disconnect(&mut self, at: usize) {
        self.clients[at].is_waiting = false;
        self.rig.lose(ConnId(self.clients[at].conn));
    }

    fn deliver(&mut self, at: usize) {
        let client = &mut self.clients[at];
        match self.rig.responses.remove(&client.request_id()) {
            Some(Reply::Body(Response::ConsumerGroupHeartbeat(body))) => client.on_response(body),
            Some(Reply::Body(Response::StreamsGroupHeartbeat(body))) => {
                client.on_streams_response(body);
            }
            _ => return,
        }
        for &partition in &client.assigned {
            self.has_shared_epoch |=
                *self.grants.entry((partition, client.epoch)).or_insert(at) != at;
        }
    }

    fn commit(&mut self, at: usize) {
        let Some((epoch, partitions)) = self.clients[at].first_commit.clone() else {
            return;
        };
        let before = self.log_end();
        self.send_unread(10, self.clients[at].commit(epoch, &partitions));
        let is_accepted = self.log_end() > before;
        let has_successor = self.grants.iter().any(|((partition, since), owner)| {
            *owner != at && *since > epoch && partitions.contains(partition)
        });
        self.has_unfenced_commit |= is_accepted && has_successor;
        self.last_commit = Some(is_accepted);
    }

    fn log_end(&self) -> Option<Offset> {
        let mut partitions = self.rig.node.iter().flat_map(Node::partitions);
        Some(
            partitions
                .find(|partition| &*partition.topic == OFFSETS_TOPIC)?
                .log()?
                .end(),
        )
    }

    fn group(&self) -> Option<&ConsumerGroup> {
        let mut coordinators = self.rig.node.as_ref()?.coordinators();
        coordinators.find_map(|one| one.state.consumer_groups.get(&GROUP))
    }

    fn streams_group(&self) -> Option<&StreamsGroup> {
        let mut coordinators = self.rig.node.as_ref()?.coordinators();
        coordinators.find_map(|one| one.state.streams_groups.get(&GROUP))
    }

    fn are_both_members(&self) -> bool {
        self.clients.iter().all(|client| {
            let (id, streams_group) = (&client.id, self.streams_group());
            self.group()
                .is_some_and(|one| one.members().contains_key(id))
                || streams_group.is_some_and(|one| one.has_member(id))
        })
    }

    pub(super) fn is_answered(&self, at: usize) -> bool {
        self.rig
            .responses
            .contains_key(&self.clients[at].request_id())
    }

    pub(super) fn has_unflushed(&self) -> bool {
        self.rig.disks().any(|(_, disk)| disk.unflushed() > 0)
    }

    pub(super) fn timeouts(&self) -> Vec<TimerId> {
        let armed = self.rig.node.iter().flat_map(Node::armed);
        armed
            .filter(|timer| {
                matches!(
                    timer,
                    TimerId::Session { .. } | TimerId::MemberRebalance { .. }
                )
            })
            .collect()
    }

    /// Returns true if no partition was given to both clients in one epoch, and both consume one only if the coordinator has removed one
    /// of them.
    pub(super) fn has_one_owner(&self) -> bool {
        let [a, b] = &self.clients;
        !self.has_shared_epoch && (a.owned.is_disjoint(&b.owned) || !self.are_both_members())
    }

    /// Returns true if two threads of a process run the same task only if the coordinator has removed one of them.
    pub(super) fn has_one_thread_per_task(&self) -> bool {
        let [a, b] = &self.clients;
        !a.shares_a_task_with(b) || !self.are_both_members()
    }

    /// Returns true if heartbeats, and the timeouts of members that no longer exist, make the group converge.
    pub(super) fn converges(&self) -> bool {
        let mut world = self.clone();
        let alive = Vec::from_iter((0..2).filter(|&at| !self.clients[at].is_dead));
        for round in 0..2 * ROUNDS {
            for &at in &alive {
                if !world.clients[at].is_waiting {
                    world.apply(Action::Heartbeat(at));
                }
                for action in [Action::Flush, Action::Deliver(at), Action::Revoke(at)] {
                    world.apply(action);
                }
            }
            if world.has_converged(&alive) {
                return true;
            }
            for timer in world.timeouts().into_iter().filter(|_| round == ROUNDS) {
                let is_alive = |id: &Str| alive.iter().any(|&at| self.clients[at].id == *id);
                if matches!(&timer, TimerId::Session { member, .. } if !is_alive(member)) {
                    world.apply(Action::Fire(timer));
                }
            }
        }
        false
    }

    fn has_converged(&self, alive: &[usize]) -> bool {
        let clients = || alive.iter().map(|&at| &self.clients[at]);
        let epoch = self.group().map(ConsumerGroup::epoch);
        let epoch = epoch.or_else(|| self.streams_group().map(StreamsGroup::epoch));
        let owned = BTreeSet::from_iter(clients().flat_map(|client| &client.owned));
        let has_share = |client: &Client| {
            Some(client.epoch) == epoch && client.owned.len() * alive.len() == TOPICS.len()
        };
        alive.is_empty() || owned.len() == TOPICS.len() && clients().all(has_share)
    }
}
