//! What happens to be so while two producers write under one transactional id, and what must be so.

use highwater_core::api::{Body, Reply, Response};
use highwater_core::wire::Str;
use highwater_core::wire::generated::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use highwater_core::wire::generated::{FindCoordinatorRequest, OffsetCommitRequest};
use highwater_core::{BrokerId, Config, ConnId, LogId, Node, ReqId, TimerId};

use super::client::{Asks, Client, Doing};
use super::history::{History, Leaders};
use super::{Bounds, GROUP, ID, LED, OFFSETS, TOPICS, TRANSACTION_STATE, ends};
use crate::disk::PowerCut;
use crate::rig::Rig;

/// Topics that coordinators read when they begin.
const COORDINATORS: [&str; 2] = [TRANSACTION_STATE, OFFSETS];

/// How often all that can go on without producers does, before a world counts as stuck.
const ROUNDS: usize = 6;

/// What happens to be so.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct World {
    pub(super) rig: Rig,
    pub(super) clients: [Client; 2],
    pub(super) history: History,
    /// Requests whose connections broke, and that may arrive yet.
    pub(super) late: Vec<Asks>,
    pub(super) left: Bounds,
}

pub(super) fn config() -> Config {
    Config {
        offsets_partitions: 1,
        transactions_partitions: 1,
        checkpoint_bytes: 1,
        // A segment for each batch: what was aborted goes to an index at once.
        segment_bytes: 1,
        ..Config::new(BrokerId(1), "h", 1)
    }
}

fn request_of(client: usize) -> ReqId {
    ReqId {
        conn: ConnId(client as u64 + 1),
        seq: 0,
    }
}

impl World {
    /// The first producer has the right to write already.
    pub(super) fn new(bounds: Bounds, modern: bool) -> Self {
        let mut rig = Rig::standalone(&config());
        for topic in TOPICS {
            rig.create_topic(topic);
        }
        for (key, key_type) in [(GROUP, 0), (ID, 1)] {
            let find = FindCoordinatorRequest {
                key,
                key_type,
                ..FindCoordinatorRequest::default()
            };
            let id = ReqId {
                conn: ConnId(0),
                seq: key_type as u64 + 1,
            };
            rig.send(id, 1, Body::FindCoordinator(find));
        }
        let mut world = Self {
            rig,
            clients: [Client::new(modern), Client::new(modern)],
            history: History::default(),
            late: Vec::new(),
            left: bounds,
        };
        world.go(0, false);
        world.rig.settle();
        world.flush_all();
        world.hear(0);
        world.observe();
        world
    }

    pub(super) fn is_answered(&self, at: usize) -> bool {
        self.rig.responses.contains_key(&request_of(at))
    }

    /// True if a producer has something to do.
    pub(super) fn may_go(&self, at: usize) -> bool {
        let client = &self.clients[at];
        match client.doing {
            _ if client.waits => self.is_answered(at),
            Doing::Gone => false,
            Doing::Idle => self.left.transactions > 0,
            _ => true,
        }
    }

    fn hear(&mut self, at: usize) {
        let reply = self.rig.responses.remove(&request_of(at));
        self.history.respond(&mut self.clients[at], reply);
    }

    /// A producer hears its answer and asks for what comes next; `late`: its connection breaks before that arrives. False if there is nothing to
    /// ask for.
    pub(super) fn go(&mut self, at: usize, late: bool) -> bool {
        self.hear(at);
        if self.clients[at].doing == Doing::Idle && self.left.transactions > 0 {
            self.left.transactions -= 1;
            self.history.begin(&mut self.clients[at]);
        }
        self.ask(at, late)
    }

    /// The same, and it wants its transaction aborted.
    pub(super) fn abort(&mut self, at: usize) -> bool {
        self.hear(at);
        self.clients[at].abort() && self.ask(at, false)
    }

    fn ask(&mut self, at: usize, late: bool) -> bool {
        let client = &mut self.clients[at];
        let Some(asks) = self.history.request(client) else {
            return false;
        };
        if late {
            client.lose();
            self.late.push(asks);
        } else {
            self.rig.send(request_of(at), asks.0, asks.1);
        }
        true
    }

    /// A connection breaks: the answer is lost.
    pub(super) fn lose(&mut self, at: usize) {
        self.rig.lose(request_of(at).conn);
        self.clients[at].lose();
    }

    /// A request arrives of which its producer does not know any more.
    pub(super) fn arrive(&mut self, at: usize) {
        // Each that arrives finds fewer that may yet come.
        let id = ReqId {
            conn: ConnId(0),
            seq: self.late.len() as u64 + u64::from(self.left.breaks),
        };
        let (version, body) = self.late.remove(at);
        self.rig.send(id, version, body);
    }

    /// True if whatever is committed now of the group's offsets comes behind all that transactions so far will ever write of them.
    pub(super) fn may_overtake(&self) -> bool {
        self.late.is_empty() && !self.clients.iter().any(Client::moves_group)
    }

    /// Somebody commits an offset of the group outside of all transactions; false if it is refused.
    pub(super) fn overtake(&mut self) -> bool {
        let number = self.history.next_number();
        let row = OffsetCommitRequestPartition {
            committed_offset: number as i64,
            ..OffsetCommitRequestPartition::default()
        };
        let request = OffsetCommitRequest {
            group_id: GROUP,
            generation_id_or_member_epoch: -1,
            topics: vec![OffsetCommitRequestTopic {
                name: Str::from_static(TOPICS[0]),
                partitions: vec![row],
                ..OffsetCommitRequestTopic::default()
            }],
            ..OffsetCommitRequest::default()
        };
        let id = request_of(self.clients.len());
        self.rig.send(id, 8, Body::OffsetCommit(request));
        self.rig.settle();
        self.flush_all();
        let Some(Reply::Body(Response::OffsetCommit(told))) = self.rig.responses.remove(&id) else {
            return false;
        };
        self.history.commit_alone();
        told.topics[0].partitions[0].error_code == 0
    }

    /// Somebody ends the transaction of a producer, in an epoch that nobody has yet; false if there is none.
    pub(super) fn forge(&mut self, at: usize) -> bool {
        let coordinators = self.rig.node.iter().flat_map(Node::transactions);
        let epochs = coordinators.filter_map(|one| Some(one.state.all.get(&ID)?.epoch));
        let epoch = epochs.max().map_or(0, |last| last + 1);
        let Some((version, body)) = self.clients[at].forged(epoch) else {
            return false;
        };
        let id = request_of(self.clients.len());
        self.rig.send(id, version, body);
        self.rig.settle();
        self.flush_all();
        self.rig.responses.remove(&id);
        self.rig.lose(id.conn);
        true
    }

    /// Power is cut. Nothing can arrive on a connection to a process that is gone.
    pub(super) fn crash(&mut self, cut: PowerCut) {
        self.rig.crash(cut);
        self.late.clear();
        self.clients.iter_mut().for_each(Client::lose);
    }

    pub(super) fn unflushed(&self) -> impl Iterator<Item = (LogId, usize)> + '_ {
        let disks = self.rig.disks().map(|(log, disk)| (log, disk.unflushed()));
        disks.filter(|(_, unflushed)| *unflushed > 0)
    }

    fn flush_all(&mut self) {
        for log in self.unflushed().map(|(log, _)| log).collect::<Vec<_>>() {
            self.rig.flush(log);
            self.rig.settle();
        }
    }

    /// What needs no step of its own, and what consumers read meanwhile.
    pub(super) fn observe(&mut self) {
        self.rig.settle();
        self.history.consume(&self.rig);
    }

    pub(super) fn is_right(&self) -> bool {
        self.history.is_right(&self.rig)
    }

    pub(super) fn is_stable(&self) -> bool {
        self.history.is_stable(&self.rig)
    }

    pub(super) fn is_sound(&self) -> bool {
        self.rig.is_sound() && !self.rig.refused
    }

    /// True if this is no dead end: all transactions end if their producers fall silent.
    pub(super) fn settles(&self) -> bool {
        let mut world = self.clone();
        if world.rig.node.is_none() {
            world.rig.start(&config());
        }
        for topic in LED {
            if !world.rig.is_led(topic) {
                world.rig.elect(topic, 1);
            }
        }
        world.rig.settle();
        while !world.late.is_empty() {
            world.arrive(0);
            world.rig.settle();
        }
        for _ in 0..ROUNDS {
            while world.unflushed().next().is_some() {
                world.flush_all();
            }
            let armed = world.rig.node.iter().flat_map(Node::armed);
            for timer in armed.filter(ends).collect::<Vec<_>>() {
                world.rig.fire(timer);
                world.rig.settle();
            }
        }
        world.rig.has_ended() && world.is_right() && world.is_stable() && world.knows_again()
    }

    /// Its coordinators know the same once their logs were compacted and they read them again.
    fn knows_again(&mut self) -> bool {
        self.rig.fire(TimerId::Compaction);
        for topic in COORDINATORS {
            self.rig.bounce(topic);
        }
        self.rig.settle();
        self.flush_all();
        self.is_right()
    }
}
