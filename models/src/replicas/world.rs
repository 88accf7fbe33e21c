//! What happens to be so among three replicas and their client, and what must be so.

use std::collections::BTreeMap;

use bytes::Bytes;
use highwater_core::api::{Reply, Response};
use highwater_core::metadata::PartitionImage;
use highwater_core::records::build::{NewRecord, Producer};
use highwater_core::records::{check_stored, read};
use highwater_core::replica::{Partition, Role, State};
use highwater_core::wire::Str;
use highwater_core::{
    BrokerId, Config, ConnId, Epoch, ErrorCode, Fault, FlushPolicy, Node, Offset, ReqId, TimerId,
};

use super::{BROKERS, Bounds};
use crate::cluster::Cluster;
use crate::links::ALTER_PARTITION;
use crate::rig::produce_request;

/// Controllers that hold no replicas.
pub(super) const CONTROLLERS: [BrokerId; 2] = [BrokerId(9), BrokerId(8)];

pub(super) const TOPIC: &str = "t";
pub(super) const FOLDER: &str = "t-0";

/// A replica's batches by their offsets: the leader epoch and the number of each.
type Content = BTreeMap<Offset, (Epoch, u64)>;

/// What happens to be so.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct World {
    pub(super) cluster: Cluster,
    /// Batches that were sent; each carries its number. It is the first of a producer of its own, but if batches are repeated.
    pub(super) sent: u64,
    repeats: bool,
    /// A batch was refused as out of order.
    out_of_order: bool,
    /// A leader found a batch in its log that had been sent to another.
    pub(super) recognised: bool,
    /// Batches that are not answered yet, and who was sent them.
    pub(super) unanswered: BTreeMap<u64, BrokerId>,
    /// Offsets of acknowledged batches.
    pub(super) acked: BTreeMap<u64, Offset>,
    /// The batches that consumers have read, from the first offset on: all that was committed at any time.
    pub(super) read: Vec<u64>,
    /// Who led in which epoch.
    leaders: BTreeMap<Epoch, BrokerId>,
    two_leaders: bool,
    /// Disks that may fail.
    failures: u8,
    /// Disks that may be damaged.
    rots: u8,
    /// Whose log was damaged in a blackout.
    pub(super) blacked_out: Option<BrokerId>,
    /// `min.insync.replicas`.
    pub(super) min_in_sync: usize,
    /// A batch was acknowledged that fewer replicas had synced.
    thin: bool,
    /// Disks that may be replaced.
    replacements: u8,
    /// Elections that an administrator may ask for, and whether each was of somebody who has something.
    pub(super) overrules: u8,
    pub(super) best: bool,
    /// Reassignments that an administrator may ask for.
    pub(super) moves: u8,
    /// A late request has arrived.
    pub(super) was_late: bool,
    /// What may still go wrong.
    pub(super) left: Bounds,
}

fn config(id: BrokerId, min_in_sync: usize, flush: FlushPolicy) -> Config {
    let defaults = Config::new(id, "h", 1);
    Config {
        // Where logs are cut below what is certain, checkpoints vouch for whole segments.
        segment_bytes: match flush {
            FlushPolicy::Os => 1,
            FlushPolicy::Sync => defaults.segment_bytes,
        },
        // Each batch is written with a checkpoint behind it.
        checkpoint_bytes: 1,
        min_insync_replicas: min_in_sync as i32,
        flush,
        ..defaults
    }
}

/// Where the reply to a batch goes.
pub(super) fn request_id(number: u64) -> ReqId {
    ReqId {
        conn: ConnId(1 + number),
        seq: 0,
    }
}

impl World {
    pub(super) fn new(bounds: Bounds, min_in_sync: usize, flush: FlushPolicy) -> Self {
        Self::governed_by(CONTROLLERS, bounds, min_in_sync, flush)
    }

    /// The first of these controllers is active.
    fn governed_by(
        controllers: [BrokerId; 2],
        bounds: Bounds,
        min_in_sync: usize,
        flush: FlushPolicy,
    ) -> Self {
        Self::with_replicas(&BROKERS, controllers, bounds, min_in_sync, flush)
    }

    /// Creates the topic on `replicas`. The first of them leads.
    pub(super) fn with_replicas(
        replicas: &[BrokerId],
        controllers: [BrokerId; 2],
        bounds: Bounds,
        min_in_sync: usize,
        flush: FlushPolicy,
    ) -> Self {
        let config = |id| config(id, min_in_sync, flush);
        let controllers = &controllers[..1 + usize::from(bounds.depositions + bounds.blackouts)];
        let mut cluster = Cluster::new(&BROKERS, controllers, config);
        cluster.create_topic(TOPIC, replicas);
        cluster.links.slow_in_sync = bounds.lags > 0 || bounds.delays > 0 || bounds.depositions > 0;
        if bounds.refusals > 0 {
            cluster.slow_proposals();
        }
        let mut this = Self {
            cluster,
            sent: 0,
            repeats: bounds.repeats > 0,
            out_of_order: false,
            recognised: false,
            unanswered: BTreeMap::new(),
            acked: BTreeMap::new(),
            read: Vec::new(),
            leaders: BTreeMap::new(),
            two_leaders: false,
            failures: bounds.failures,
            rots: bounds.rots,
            blacked_out: None,
            replacements: bounds.replacements,
            overrules: bounds.overrules,
            moves: bounds.moves,
            best: true,
            min_in_sync,
            thin: false,
            was_late: false,
            left: bounds,
        };
        this.observe();
        this
    }

    /// See [`super::Begins::Governing`].
    pub(super) fn governing(broker: BrokerId, bounds: Bounds, min_in_sync: usize) -> Self {
        let controllers = [broker, CONTROLLERS[0]];
        Self::governed_by(controllers, bounds, min_in_sync, FlushPolicy::Sync)
    }

    /// See [`super::Begins::Succeeding`].
    pub(super) fn succeeding(broker: BrokerId, bounds: Bounds, min_in_sync: usize) -> Self {
        let controllers = [CONTROLLERS[0], broker];
        Self::governed_by(controllers, bounds, min_in_sync, FlushPolicy::Sync)
    }

    /// See [`super::Begins::Unsynced`].
    pub(super) fn unsynced(bounds: Bounds, min_in_sync: usize) -> Self {
        let mut this = Self::governed_by(CONTROLLERS, bounds, min_in_sync, FlushPolicy::Os);
        let leader = BROKERS[0];
        for _ in 0..2 {
            this.send(leader);
            this.replicate_without_fsync_on(leader);
        }
        this
    }

    /// Lets the followers fetch and fsync all that `leader` has written.
    pub(super) fn replicate_without_fsync_on(&mut self, leader: BrokerId) {
        loop {
            let answered = self.cluster.links.answered().next();
            let unflushed = self.cluster.unflushed().find(|id| *id != leader);
            if let Some(link) = answered {
                self.cluster.deliver_answers(link);
            } else if let Some(id) = unflushed {
                self.cluster.flush(id);
            } else {
                break;
            }
        }
        self.observe();
    }

    /// See [`super::Begins::Apart`].
    pub(super) fn apart(bounds: Bounds, min_in_sync: usize) -> Self {
        let mut this = Self::new(bounds, min_in_sync, FlushPolicy::Sync);
        let [leader, _, late] = BROKERS;
        let asks = (leader, this.cluster.controller(), ALTER_PARTITION);
        this.cluster.links.slow_in_sync = true;
        this.send(leader);
        for _ in 0..2 {
            this.cluster.fire(leader, TimerId::Lag(late));
        }
        this.cluster.deliver_request(asks);
        if this.cluster.held() > 0 {
            this.cluster.commit();
        }
        // Who is out of the in-sync set is not waited for, and no timer runs any more.
        this.cluster.learn(leader);
        this.cluster.fire(leader, TimerId::Lag(late));
        while !this.cluster.links.is_pending(asks) {
            let behind = this.cluster.behind().next();
            let answered = this.cluster.links.answered().next();
            if let Some(id) = behind {
                this.cluster.learn(id);
            } else if let Some(link) = answered {
                this.cluster.deliver_answers(link);
            } else {
                let id = this.cluster.unflushed().next();
                this.cluster.flush(id.expect("something gets on"));
            }
            this.observe();
        }
        this
    }

    fn nodes(&self) -> impl Iterator<Item = (BrokerId, &Node)> + '_ {
        let rigs = self.cluster.rigs();
        rigs.filter_map(|(id, rig)| Some((id, rig.node.as_ref()?)))
    }

    /// Replicas on brokers that run.
    pub(super) fn replicas(&self) -> impl Iterator<Item = (BrokerId, &Partition)> + '_ {
        self.nodes()
            .filter_map(|(id, node)| Some((id, node.partitions().next()?)))
    }

    /// The partition as the controller has decided.
    pub(super) fn partition(&self) -> &PartitionImage {
        &self.cluster.image().topics[&Str::from_static(TOPIC)].partitions[0]
    }

    /// Brokers that take themselves for the leader, with their epochs.
    pub(super) fn leading(&self) -> Vec<(Epoch, BrokerId)> {
        let epoch = |partition: &Partition| match partition.role() {
            Role::Leader(leader) => Some(leader.epoch),
            _ => None,
        };
        self.replicas()
            .filter_map(|(id, partition)| Some((epoch(partition)?, id)))
            .collect()
    }

    /// Starts a broker: see [`Bounds::replays`].
    pub(super) fn start(&mut self, id: BrokerId) {
        if self.left.replays {
            self.cluster.start_empty(id);
        } else {
            self.cluster.start(id);
        }
    }

    /// Sends the next batch.
    pub(super) fn send(&mut self, to: BrokerId) {
        self.sent += 1;
        self.send_last(to);
    }

    /// Sends the last batch, perhaps again: then an answer to what was sent before reaches nobody.
    pub(super) fn send_last(&mut self, to: BrokerId) {
        let number = self.sent - 1;
        let record = NewRecord {
            value: Some(Bytes::copy_from_slice(&number.to_be_bytes())),
            ..NewRecord::default()
        };
        let (id, sequence) = self.producer_of(number);
        let producer = Producer {
            id,
            epoch: 0,
            sequence,
        };
        let body = produce_request(TOPIC, &[record], producer);
        let id = request_id(number);
        if let Some(before) = self.unanswered.insert(number, to) {
            self.cluster.hang_up(before, id.conn);
        }
        self.cluster.send(to, id, 9, body);
    }

    /// The id of a batch's producer, and its sequence number.
    fn producer_of(&self, number: u64) -> (i64, i32) {
        if self.repeats {
            (0, number as i32)
        } else {
            (number as i64, 0)
        }
    }

    /// Takes note of replies as soon as they are given, and of who leads.
    pub(super) fn observe(&mut self) {
        for (number, broker) in self.unanswered.clone() {
            let reply = self.cluster.take_response(broker, request_id(number));
            if reply.is_some() || self.cluster.rig(broker).node.is_none() {
                self.unanswered.remove(&number);
            }
            let Some(Reply::Body(Response::Produce(response))) = reply else {
                continue;
            };
            let row = &response.responses[0].partition_responses[0];
            self.out_of_order |= row.error_code == ErrorCode::OutOfOrderSequenceNumber.code();
            if row.error_code == 0 {
                self.acked.insert(number, row.base_offset);
                let written = self.content(broker).get(&row.base_offset).copied();
                let mut leading = self.leading().into_iter();
                self.recognised |= leading
                    .any(|(epoch, id)| id == broker && written.is_some_and(|(one, _)| one < epoch));
                // A disk that was replaced may have held it.
                let gone = self.replacements - self.left.replacements;
                let holders = self.holders(row.base_offset) + usize::from(gone);
                self.thin |= holders < self.min_in_sync;
            }
        }
        for (epoch, id) in self.leading() {
            self.two_leaders |= *self.leaders.entry(epoch).or_insert(id) != id;
        }
        self.consume();
    }

    /// Replicas that have synced what is at an offset, whether they run or not.
    fn holders(&self, offset: Offset) -> usize {
        let synced = |id: &&BrokerId| {
            let disk = self.cluster.rig(**id).disk(FOLDER);
            disk.is_some_and(|disk| disk.synced() > offset)
        };
        BROKERS.iter().filter(synced).count()
    }

    /// What is acknowledged rests on as many replicas as were asked for (`min.insync.replicas`, KAFKA-15583).
    pub(super) fn rests_on_enough(&self) -> bool {
        !self.thin
    }

    /// What is in a replica's files, synced or not.
    pub(super) fn content(&self, id: BrokerId) -> Content {
        let disk = self.cluster.rig(id).disk(FOLDER);
        let mut content = BTreeMap::new();
        for bytes in disk.into_iter().flat_map(|disk| disk.read(Offset::MAX)) {
            let Some(batch) = check_stored(bytes) else {
                continue;
            };
            let epoch = batch.header().leader_epoch;
            for record in read::Records::of(&batch).flatten() {
                let value = record.value.as_deref();
                let value = value.and_then(|value| value.try_into().ok());
                let number = u64::from_be_bytes(value.unwrap_or([0xff; 8]));
                content.insert(record.offset, (epoch, number));
            }
        }
        content
    }

    /// Whoever leads in the latest epoch that there was.
    pub(super) fn leader(&self) -> Option<BrokerId> {
        let (&epoch, &id) = self.leaders.last_key_value()?;
        self.leading().contains(&(epoch, id)).then_some(id)
    }

    /// The leader has these batches, where they were, or knows that it may lack some: then it answers nobody.
    pub(super) fn leader_has(&self, mut batches: impl Iterator<Item = (Offset, u64)>) -> bool {
        let is_proven = |leader: &BrokerId| {
            let mut replicas = self.replicas();
            replicas.any(|(id, partition)| id == *leader && !partition.is_unverified())
        };
        self.leader().filter(is_proven).is_none_or(|leader| {
            let content = self.content(leader);
            let there = |offset| content.get(&offset).map(|(_, number)| *number);
            batches.all(|(offset, number)| there(offset) == Some(number))
        })
    }

    /// The leader has everything that was acknowledged.
    pub(super) fn leader_is_complete(&self) -> bool {
        let acked = self.acked.iter();
        self.leader_has(acked.map(|(&number, &offset)| (offset, number)))
    }

    /// Whoever may be elected has all that was acknowledged on stable storage: each of the in-sync set, for they are elected
    /// without being asked. A disk that was replaced says so before anybody counts on it again; one that a blackout has damaged
    /// cannot, and must prove itself if it is elected.
    pub(super) fn in_sync_are_complete(&self) -> bool {
        let Some(&last) = self.acked.values().max() else {
            return true;
        };
        let brokers = &self.cluster.image().brokers;
        let synced = |id: &BrokerId| {
            let rig = self.cluster.rig(*id);
            let known = brokers.get(id).map(|broker| broker.directory.0);
            known != Some(rig.directory(*id))
                || self.blacked_out == Some(*id)
                || rig.disk(FOLDER).is_some_and(|disk| disk.synced() > last)
        };
        self.partition().isr.iter().all(synced)
    }

    /// Any two replicas have the same batches below the lesser of their high watermarks, and at least up to there.
    pub(super) fn replicas_agree(&self) -> bool {
        // Who has yet to hear of an election in which records were lost has them still.
        let epoch = self.partition().leader_epoch;
        let is_late = |partition: &Partition| match partition.role() {
            Role::Leader(leader) => leader.epoch < epoch,
            Role::Follower(follower) => {
                follower.epoch < epoch
                    || partition
                        .log()
                        .is_none_or(|log| log.last_epoch() < Some(epoch))
            }
            Role::None => true,
        };
        let all: Vec<(Content, Offset)> = self
            .replicas()
            .filter(|(_, partition)| partition.log().is_some())
            .filter(|(_, partition)| !(self.is_overruled() && is_late(partition)))
            .map(|(id, partition)| (self.content(id), partition.hw()))
            .collect();
        let below = |content: &Content, hw: Offset| {
            let there = content.range(..hw).map(|(&offset, &batch)| (offset, batch));
            there.collect::<Vec<_>>()
        };
        all.iter().enumerate().all(|(at, (one, hw))| {
            all[at + 1..].iter().all(|(other, other_hw)| {
                let hw = *hw.min(other_hw);
                let batches = below(one, hw);
                batches.len() as u64 == hw as u64 && batches == below(other, hw)
            })
        })
    }

    /// Whoever knows that a replica leads knows of no other in the same epoch.
    pub(super) fn one_leader(&self) -> bool {
        !self.two_leaders
    }

    /// No log is refused, or out of use, but those whose disks have failed.
    pub(super) fn nothing_failed(&self) -> bool {
        let failed = |partition: &Partition| match partition.state() {
            State::Failed(Fault::Overruled { .. }) => !self.is_overruled(),
            State::Failed(_) => true,
            _ => false,
        };
        let refused = self.cluster.rigs().any(|(_, rig)| rig.refused);
        let failed = self.replicas().filter(|(_, partition)| failed(partition));
        let damaged = self.rots - self.left.rots + u8::from(self.blacked_out.is_some());
        let failures = self.failures - self.left.failures;
        (!refused || damaged > 0) && failed.count() <= (failures + damaged).into()
    }

    /// A producer that has not made a mistake is not told that it did.
    pub(super) fn none_is_out_of_order(&self) -> bool {
        !self.out_of_order
    }

    /// Each node is sound, and knows the producers of just the batches in its log, whoever wrote them, and their epochs.
    pub(super) fn nodes_are_sound(&self) -> bool {
        let knows = |(id, partition): (BrokerId, &Partition)| {
            let Some(log) = partition.log() else {
                return true;
            };
            let content = self.content(id);
            let producers = log.producers.iter();
            let batches = producers
                .flat_map(|(id, _, batches)| batches.iter().map(move |batch| (id, batch.first)));
            let mut known: Vec<(i64, i32)> = batches.collect();
            let written = content.values();
            let mut written: Vec<(i64, i32)> = written
                .map(|&(_, number)| self.producer_of(number))
                .collect();
            known.sort_unstable();
            written.sort_unstable();
            let mut epochs = content.iter().map(|(&at, &(epoch, _))| (at, epoch));
            known == written && epochs.all(|(at, epoch)| log.epochs.at(at) == Some(epoch))
        };
        self.cluster.rigs().all(|(_, rig)| rig.is_sound()) && self.replicas().all(knows)
    }

    /// Every batch was acknowledged, and the last one by another leader than the first.
    pub(super) fn second_leader_acknowledged(&self) -> bool {
        let all = self.sent > 1 && self.acked.len() as u64 == self.sent;
        all && self.leading().into_iter().any(|(_, leader)| {
            let content = self.content(leader);
            let mut epochs = self.acked.values().filter_map(|offset| content.get(offset));
            epochs.any(|(epoch, _)| *epoch == 0) && epochs.any(|(epoch, _)| *epoch > 0)
        })
    }

    /// A broker has applied again what once made it the leader, while another leads.
    pub(super) fn relives_its_reign(&self) -> bool {
        self.nodes().any(|(id, node)| {
            let topic = node.image().topics.get(TOPIC);
            self.cluster.is_replaying(id)
                && topic.is_some_and(|topic| topic.partitions[0].leader == Some(id))
                && self.leader().is_some_and(|leader| leader != id)
        })
    }

    /// A log was cut.
    pub(super) fn was_cut(&self) -> bool {
        self.replicas()
            .any(|(_, partition)| partition.log().is_some_and(|log| log.generation().0 > 0))
    }

    /// Returns true if a leader has a batch that it cannot commit, because its ISR is below `min.insync.replicas`.
    pub(super) fn is_blocked_by_min_isr(&self) -> bool {
        let has_uncommitted = |(_, partition): (BrokerId, &Partition)| {
            let serving = partition.serving();
            serving.is_some_and(|(_, log)| log.end() > partition.hw())
        };
        self.partition().isr.len() < self.min_in_sync && self.replicas().any(has_uncommitted)
    }

    /// The in-sync set has become smaller and whole again under the first leader.
    pub(super) fn was_whole_again(&self) -> bool {
        let partition = self.partition();
        partition.leader_epoch == 0
            && partition.partition_epoch > 1
            && partition.isr.len() == BROKERS.len()
    }
}
