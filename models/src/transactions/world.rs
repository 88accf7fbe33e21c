//! What happens to be so while two producers write under one transactional id, and what must be so.

use std::collections::BTreeMap;

use highwater_core::api::{Body, Reply, Response};
use highwater_core::coordinator::{Pending, TransactionPhase};
use highwater_core::invariant::history::Value;
use highwater_core::invariant::transactions::{
    Fate, Ledger, Written, judge, keeps_order, reads_what_counts, reads_what_stays,
};
use highwater_core::log::PassOver;
use highwater_core::records::{check_stored, read};
use highwater_core::replica::Partition;
use highwater_core::wire::Str;
use highwater_core::wire::generated::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use highwater_core::wire::generated::{FindCoordinatorRequest, OffsetCommitRequest};
use highwater_core::{BrokerId, Config, ConnId, LogId, Node, Offset, ReqId, TimerId};

use super::client::{Asks, Client, Doing};
use super::{Bounds, GROUP, ID, LED, TOPICS};
use crate::disk::PowerCut;
use crate::rig::Rig;

/// Topics that coordinators read when they begin.
const COORDINATORS: [&str; 2] = [LED[0], LED[1]];

/// How often all that can go on without producers does, before a world counts as stuck.
const ROUNDS: usize = 6;

/// What happens to be so.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct World {
    pub(super) rig: Rig,
    pub(super) clients: [Client; 2],
    /// What producers know of the end of each transaction.
    fates: Vec<Fate>,
    /// Which of them are no transactions, but offsets that were committed outside of all.
    alone: Vec<usize>,
    /// What was read of each partition so far, and up to where.
    shown: BTreeMap<i32, (Vec<(Offset, Value)>, Offset)>,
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
            fates: Vec::new(),
            alone: Vec::new(),
            shown: BTreeMap::new(),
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
        let client = &mut self.clients[at];
        if let Some(Reply::Body(answer)) = self.rig.responses.remove(&request_of(at)) {
            let number = client.number;
            if let Some(fate) = client.hear(&answer) {
                self.fates[number] = fate;
            }
        }
    }

    /// A producer hears its answer and asks for what comes next; `late`: its connection breaks before that arrives. False if there is nothing to
    /// ask for.
    pub(super) fn go(&mut self, at: usize, late: bool) -> bool {
        self.hear(at);
        if self.clients[at].doing == Doing::Idle && self.left.transactions > 0 {
            self.left.transactions -= 1;
            self.clients[at].begin(self.fates.len());
            self.fates.push(Fate::Abandoned);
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
        let Some(asks) = client.next() else {
            return false;
        };
        if client.doing == Doing::Ending(true) {
            // From now on nobody can be sure.
            self.fates[client.number] = Fate::Unknown;
        }
        client.waits = true;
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
        let number = self.fates.len();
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
        self.fates.push(Fate::Committed);
        self.alone.push(number);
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

    fn partition(&self, topic: &str) -> Option<&Partition> {
        let mut partitions = self.rig.node.iter().flat_map(Node::partitions);
        partitions.find(|partition| &*partition.topic == topic)
    }

    /// True if a partition is led and answered for.
    pub(super) fn is_led(&self, topic: &str) -> bool {
        let partition = self.partition(topic);
        partition.is_some_and(|partition| partition.serving().is_some())
    }

    /// What those read of a partition who want only what is committed, from an offset on, and how far they get.
    fn read(&self, number: usize, from: Offset) -> Option<(Vec<(Offset, Value)>, Offset)> {
        let partition = self.partition(TOPICS[number])?;
        let (_, log) = partition.serving()?;
        let stable = partition.stable();
        let disk = self.rig.disk(&partition.folder())?;
        let indexed = log.transactions.indexed(0, stable);
        let indexed = indexed.iter().flat_map(|piece| disk.indexed(piece));
        let mut aborted = log.transactions.aborted(0, stable);
        aborted.extend(indexed);
        aborted.sort_by_key(|one| one.first);
        let mut aborted = PassOver::new(aborted);
        let mut all = Vec::new();
        for batch in disk.read(stable).filter_map(check_stored) {
            let header = batch.header();
            if aborted.is_aborted(header) || header.is_control() || header.base_offset < from {
                continue;
            }
            for record in read::Records::of(&batch).flatten() {
                let number = record.value.and_then(|value| value.first().copied());
                let value = Value {
                    producer: number.map_or(u64::MAX, u64::from),
                    number: 0,
                };
                all.push((record.offset, value));
            }
        }
        Some((all, stable))
    }

    /// What needs no step of its own, and what consumers read meanwhile.
    pub(super) fn observe(&mut self) {
        self.rig.settle();
        for (number, topic) in TOPICS.iter().enumerate() {
            let stable = self.partition(topic).map_or(0, Partition::stable);
            let upto = self.shown.get(&(number as i32)).map_or(0, |shown| shown.1);
            if stable > upto
                && let Some((read, upto)) = self.read(number, upto)
            {
                let shown = self.shown.entry(number as i32).or_default();
                shown.0.extend(read);
                shown.1 = upto;
            }
        }
    }

    /// All that was decided is carried out, and nothing is on its way.
    fn is_at_rest(&self) -> bool {
        let node = self.rig.node.as_ref().filter(|node| node.is_serving());
        let mut coordinators = node.into_iter().flat_map(Node::transactions);
        let coordinates = coordinators.next().is_some_and(|one| {
            let mut all = one.state.all.values();
            !all.any(|one| one.is_ending())
        });
        coordinates && LED.iter().all(|topic| self.is_led(topic))
    }

    /// What producers know and consumers read now. `sure`: what producers were told is to be seen already.
    fn ledger(&self, sure: bool) -> Ledger {
        let fate = |fate: &Fate| match fate {
            Fate::Committed if !sure => Fate::Unknown,
            fate => *fate,
        };
        let written = self.fates.iter().enumerate().map(|(number, known)| {
            let is_alone = self.alone.contains(&number);
            let topics = if is_alone { 0 } else { TOPICS.len() as i32 };
            let written = Written {
                records: (0..topics).map(|topic| (topic, 1)).collect(),
                offset: true,
                fate: fate(known),
                ..Written::default()
            };
            (number as u64, written)
        });
        let mut ledger = Ledger {
            written: written.collect(),
            committed: self.committed(),
            ..Ledger::default()
        };
        for number in 0..TOPICS.len() {
            let key = number as i32;
            if let Some((read, _)) = self.read(number, 0) {
                ledger.read.insert(key, read);
                let shown = self.shown.get(&key);
                ledger
                    .read_before
                    .extend(shown.map(|shown| (key, shown.clone())));
            }
        }
        ledger
    }

    /// Where the group is.
    fn committed(&self) -> Offset {
        let mut coordinators = self.rig.node.iter().flat_map(Node::coordinators);
        let offsets = coordinators.find_map(|one| one.state.offsets.get(&GROUP));
        let one = offsets.and_then(|offsets| offsets.get(&(Str::from_static(TOPICS[0]), 0)));
        one.map_or(-1, |one| one.offset)
    }

    /// Nothing is read that does not count, and what was read stays; once all is carried out, each transaction is there as a whole or not at all.
    pub(super) fn is_right(&self) -> bool {
        if self.is_at_rest() {
            return judge(&self.ledger(true)).is_ok();
        }
        let ledger = self.ledger(false);
        let judges = [reads_what_counts, keeps_order, reads_what_stays];
        judges.iter().all(|judge| judge(&ledger).is_ok())
    }

    /// Nobody who reads is sent back.
    pub(super) fn is_stable(&self) -> bool {
        self.shown.iter().all(|(number, (_, upto))| {
            let partition = self.partition(TOPICS[*number as usize]);
            let serving = partition.filter(|partition| partition.serving().is_some());
            serving.is_none_or(|partition| partition.stable() >= *upto)
        })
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
            if !world.is_led(topic) {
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
        world.has_ended() && world.is_right() && world.is_stable() && world.knows_again()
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

    /// Nobody knows of a transaction that is open.
    fn has_ended(&self) -> bool {
        let node = self.rig.node.iter();
        let is_open = |partition: &Partition| partition.stable() < partition.hw();
        let none_open = !node.clone().flat_map(Node::partitions).any(is_open);
        let none_pending = node
            .flat_map(Node::coordinators)
            .all(|one| one.state.pending == Pending::default());
        self.is_at_rest() && none_open && none_pending && !self.is_ongoing()
    }

    /// The coordinator has a transaction that is open.
    pub(super) fn is_ongoing(&self) -> bool {
        let mut coordinators = self.rig.node.iter().flat_map(Node::transactions);
        coordinators.any(|one| {
            let mut all = one.state.all.values();
            all.any(|one| one.phase == TransactionPhase::Ongoing)
        })
    }

    /// How many transactions are read of a partition.
    pub(super) fn transactions_read(&self) -> usize {
        self.shown
            .values()
            .map(|(read, _)| read.len())
            .max()
            .unwrap_or(0)
    }
}

/// True for timers by which transactions end.
fn ends(timer: &TimerId) -> bool {
    matches!(timer, TimerId::Transaction { .. } | TimerId::Markers { .. })
}
