//! Several rigs, the calls between them, and a metadata log that each follows at its own pace.
//!
//! How controllers are elected is another model's question.
//! What makes no difference to anybody else happens at once: see `eager`.

mod eager;
mod quorum;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use highwater_core::api::{Body, Client, Origin, Reply, Request};
use highwater_core::metadata::{Command, Image};
use highwater_core::wire::Str;
use highwater_core::wire::generated::CreateTopicsRequest;
use highwater_core::wire::generated::create_topics_request::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig,
};
use highwater_core::{
    BrokerId, CallId, Config, ConnId, Event, Fault, Lack, LogEvent, Lost, MetaEvent, MetaIndex,
    Peer, ReqId, TimerId,
};

use crate::disk::PowerCut;
use crate::links::{BROKER_HEARTBEAT, BROKER_REGISTRATION, LATE, Link, Links, conn};
use crate::rig::Rig;
use crate::shared::Shared;
use quorum::Quorum;

/// Rounds after which brokers count as going round in circles.
const ROUNDS: usize = 1000;

/// All brokers, and what is between them.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Cluster {
    /// The brokers that hold replicas, and the controllers.
    rigs: BTreeMap<BrokerId, Shared<Rig>>,
    /// What is decided, and by whom.
    quorum: Quorum,
    /// How many commands each broker that runs has applied.
    applied: BTreeMap<BrokerId, usize>,
    /// Brokers that started with an empty image, and have not caught up since.
    replaying: BTreeSet<BrokerId>,
    /// The calls between them.
    pub links: Links,
    configs: Shared<BTreeMap<BrokerId, Config>>,
    /// Brokers kept each other busy without end, with no timer and no disk to wait for.
    pub spins: bool,
}

impl Cluster {
    /// A cluster of these brokers and controllers, which may be the same, all of them registered.
    pub(crate) fn new(
        brokers: &[BrokerId],
        controllers: &[BrokerId],
        config: impl Fn(BrokerId) -> Config,
    ) -> Self {
        let others = brokers.iter().filter(|id| !controllers.contains(id));
        let ids = controllers.iter().chain(others).copied();
        let configs = ids.clone().map(|id| (id, config(id))).collect();
        let mut this = Self {
            rigs: BTreeMap::new(),
            quorum: Quorum::new(controllers),
            applied: BTreeMap::new(),
            replaying: BTreeSet::new(),
            links: Links::default(),
            configs: Shared::new(configs),
            spins: false,
        };
        for id in ids {
            this.rigs.insert(id, Shared::new(Rig::member()));
            this.start(id);
            this.settle();
        }
        this
    }

    /// Creates a topic with one partition on these brokers; the first leads.
    pub fn create_topic(&mut self, name: &'static str, replicas: &[BrokerId]) {
        let assignment = CreatableReplicaAssignment {
            partition_index: 0,
            broker_ids: replicas.iter().map(|id| id.0).collect(),
            ..CreatableReplicaAssignment::default()
        };
        // It says what holds anyway, and must not get lost.
        let config = CreatableTopicConfig {
            name: Str::from_static("cleanup.policy"),
            value: Some(Str::from_static("delete")),
            ..CreatableTopicConfig::default()
        };
        let topic = CreatableTopic {
            name: Str::from_static(name),
            num_partitions: -1,
            replication_factor: -1,
            assignments: vec![assignment],
            configs: vec![config],
            ..CreatableTopic::default()
        };
        let request = CreateTopicsRequest {
            topics: vec![topic],
            ..CreateTopicsRequest::default()
        };
        let id = ReqId {
            conn: ConnId(0),
            seq: 0,
        };
        self.send(self.controller(), id, 7, Body::from(request));
        self.settle();
    }

    /// The rig of a broker.
    pub fn rig(&self, id: BrokerId) -> &Rig {
        &self.rigs[&id]
    }

    pub(crate) fn rig_mut(&mut self, id: BrokerId) -> &mut Rig {
        let rig = self.rigs.get_mut(&id).expect("a broker of this cluster");
        rig.make_mut()
    }

    /// All rigs.
    pub fn rigs(&self) -> impl Iterator<Item = (BrokerId, &Rig)> + '_ {
        self.rigs.iter().map(|(&id, rig)| (id, &**rig))
    }

    fn is_up(&self, id: BrokerId) -> bool {
        self.rigs.get(&id).is_some_and(|rig| rig.node.is_some())
    }

    /// Boots a broker: it knows all that is committed, registers, and learns that it has.
    pub fn start(&mut self, id: BrokerId) {
        let running = self.is_up(self.controller());
        let image = if running {
            self.snapshot()
        } else {
            Arc::default()
        };
        self.boot(id, image, self.quorum.commands.len());
        self.learn(id);
    }

    /// Boots a broker that has no snapshot: it knows nothing, registers, and has all commands to apply again.
    pub fn start_empty(&mut self, id: BrokerId) {
        self.replaying.insert(id);
        self.boot(id, Arc::default(), 0);
    }

    fn boot(&mut self, id: BrokerId, image: Arc<Image>, applied: usize) {
        let role = self.quorum.role(id);
        let config = self.configs[&id].clone();
        self.applied.insert(id, applied);
        self.rig_mut(id).boot(&config, image, role);
        self.after();
    }

    /// True if a broker started with an empty image, and has not caught up since.
    pub fn is_replaying(&self, id: BrokerId) -> bool {
        self.replaying.contains(&id)
    }

    /// Such a broker applies one command. Each needs a step: they were all committed before it could apply any.
    pub fn replay(&mut self, id: BrokerId) {
        self.apply_next(id);
        self.after();
    }

    /// Cuts the power of a broker: see [`Rig::crash`]. What it had not answered dies with it; what it sent may arrive.
    pub fn crash(&mut self, id: BrokerId, cut: PowerCut) {
        self.rig_mut(id).crash(cut);
        self.gone(id);
    }

    /// The process of a broker dies, and its disk is damaged: see [`Rig::rot`].
    pub fn rot(&mut self, id: BrokerId, marked: bool) {
        self.rig_mut(id).rot(marked);
        self.gone(id);
    }

    /// The process of a broker dies, and its disk is replaced.
    pub fn replace(&mut self, id: BrokerId) {
        self.rig_mut(id).replace();
        self.gone(id);
    }

    fn gone(&mut self, id: BrokerId) {
        self.forget(id, |_| true);
        self.after();
    }

    /// A broker does not run any more, and `broken` of its connections break.
    fn forget(&mut self, id: BrokerId, broken: impl Fn(&Link) -> bool) {
        self.applied.remove(&id);
        self.replaying.remove(&id);
        let links: Vec<Link> = self.links.busy().filter(broken).collect();
        for link in links {
            if link.0 == id || link.1 == id {
                self.disconnect(link, link.0 == id);
            }
        }
        self.links.forget_late(id);
        // Its idle connections close too, which tells the controller that the process has ended.
        let others = Vec::from_iter(
            self.rigs
                .keys()
                .copied()
                .filter(|other| *other != id && self.is_up(*other)),
        );
        for other in others {
            for link in [BROKER_REGISTRATION, BROKER_HEARTBEAT].map(|api| (id, other, api)) {
                if self.links.calls(link) == 0 {
                    self.rig_mut(other).lose(conn(link));
                }
            }
        }
    }

    /// The disk of a broker fails: none of its logs can be used any more.
    pub fn fail(&mut self, id: BrokerId) {
        let logs: Vec<_> = self.rigs[&id].disks().map(|(log, _)| log).collect();
        for log in logs {
            let failed = Event::Log(log, LogEvent::Failed(Fault::Io));
            self.rig_mut(id).tell(failed);
        }
        // It says so at once.
        self.rig_mut(id).fire(TimerId::Heartbeat);
        self.after();
    }

    /// From now on a broker can write nothing, for want of a descriptor: what it has can be read.
    pub fn lack(&mut self, id: BrokerId) {
        self.rig_mut(id).lack = Some(Lack::Descriptors);
    }

    /// It can write again.
    pub fn relieve(&mut self, id: BrokerId) {
        self.rig_mut(id).relieve();
        self.after();
    }

    /// A connection breaks: all calls on it are lost to their caller. Requests that did not arrive yet may be late.
    pub fn break_link(&mut self, link: Link, late: bool) {
        self.disconnect(link, late);
        self.after();
    }

    fn disconnect(&mut self, link: Link, late: bool) {
        for id in self.links.break_off(link, late) {
            if self.is_up(link.0) {
                let lost = Lost::Call(peer(link.1), id);
                self.rig_mut(link.0).tell(Event::Lost(lost));
            }
        }
        if self.is_up(link.1) {
            self.rig_mut(link.1).lose(conn(link));
        }
    }

    /// Delivers the next request of a connection.
    pub fn deliver_request(&mut self, link: Link) {
        self.take_request(link);
        self.after();
    }

    fn take_request(&mut self, link: Link) {
        if let Some((id, request)) = self.links.next_request(link) {
            self.rig_mut(link.1).tell(of_broker(id, request));
        }
    }

    /// Delivers a request of a connection that has broken: nobody is there to be answered.
    pub fn deliver_late(&mut self, link: Link) {
        if let Some(request) = self.links.next_late(link) {
            let id = ReqId { conn: LATE, seq: 0 };
            let rig = self.rig_mut(link.1);
            rig.tell(of_broker(id, request));
            rig.lose(LATE);
        }
        self.after();
    }

    /// Delivers the answers that there are on a connection. They need no step each: all but the first answer what told
    /// the leader how far the follower is, and say nothing but a high watermark.
    pub fn deliver_answers(&mut self, link: Link) {
        self.take_answers(link);
        self.after();
    }

    fn take_answers(&mut self, link: Link) {
        for (id, answer) in self.links.next_answers(link) {
            let from = peer(link.1);
            self.rig_mut(link.0).tell(Event::Answered(from, id, answer));
        }
    }

    /// Brokers that run and have not applied all that is committed.
    pub fn behind(&self) -> impl Iterator<Item = BrokerId> + '_ {
        let behind = |(_, applied): &(&BrokerId, &usize)| **applied < self.quorum.commands.len();
        self.applied.iter().filter(behind).map(|(&id, _)| id)
    }

    /// A broker applies all that is committed. That it has applied only a part of it needs no step of its own: it may
    /// have done so before the rest was committed.
    pub fn learn(&mut self, id: BrokerId) {
        while self.next_command(id).is_some() {
            self.apply_next(id);
        }
        self.after();
    }

    /// A broker was away for so long that the commands in between are gone: it is given a snapshot of what they did.
    pub fn restore(&mut self, id: BrokerId) {
        let image = self.snapshot();
        self.replaying.remove(&id);
        self.applied.insert(id, self.quorum.commands.len());
        self.rig_mut(id)
            .tell(Event::Meta(MetaEvent::Restored(image)));
        self.after();
    }

    /// What is committed, as it comes out of a snapshot.
    fn snapshot(&self) -> Arc<Image> {
        let bytes = self.image().encode().expect("a short image");
        Arc::new(Image::decode(bytes).expect("what was written"))
    }

    /// True if whoever has applied all that is committed, or was given a snapshot of it, knows the same.
    pub fn knows_the_same(&self) -> bool {
        let all = self.quorum.commands.len();
        let mut up_to_date = self.applied.iter().filter(|(_, applied)| **applied == all);
        up_to_date.all(|(id, _)| {
            let node = self.rigs[id].node.as_ref();
            node.is_none_or(|node| node.image() == self.image())
        })
    }

    fn next_command(&self, id: BrokerId) -> Option<&Arc<Command>> {
        self.quorum.commands.get(*self.applied.get(&id)?)
    }

    fn apply_next(&mut self, id: BrokerId) {
        let Some(command) = self.next_command(id).cloned() else {
            return;
        };
        let applied = self.applied.entry(id).or_default();
        *applied += 1;
        let event = MetaEvent::Committed(MetaIndex(*applied as u64), command);
        self.rig_mut(id).tell(Event::Meta(event));
        if self.next_command(id).is_none() {
            self.replaying.remove(&id);
        }
    }

    /// Ends a broker's operation on the object store, by its index.
    pub(crate) fn end_remote(
        &mut self,
        id: BrokerId,
        at: usize,
        result: highwater_core::remote::RemoteResult,
    ) {
        let rig = self.rig_mut(id);
        let (op, _) = rig.remote.remove(at);
        rig.tell(Event::Remote(op, result));
        self.after();
    }

    /// Tells a broker something.
    pub(crate) fn tell(&mut self, id: BrokerId, event: Event) {
        self.rig_mut(id).tell(event);
        self.after();
    }

    /// Fires a timer of a broker.
    pub fn fire(&mut self, id: BrokerId, timer: TimerId) {
        self.rig_mut(id).fire(timer);
        self.after();
    }

    /// A client asks a broker.
    pub(crate) fn send(&mut self, broker: BrokerId, id: ReqId, version: i16, body: Body) {
        self.rig_mut(broker).send(id, version, body);
        self.after();
    }

    /// A client's connection to a broker ends, and with it what it waits for.
    pub fn hang_up(&mut self, broker: BrokerId, conn: ConnId) {
        self.rig_mut(broker).lose(conn);
        self.after();
    }

    /// The reply to a client, if there is one.
    pub(crate) fn take_response(&mut self, broker: BrokerId, id: ReqId) -> Option<Reply> {
        let there = self.rigs[&broker].responses.contains_key(&id);
        there.then(|| self.rig_mut(broker).responses.remove(&id))?
    }

    /// A sync of a broker's log completes.
    pub fn flush(&mut self, id: BrokerId) {
        let logs: Vec<_> = self.rigs[&id].disks().map(|(log, _)| log).collect();
        for log in logs {
            self.rig_mut(id).flush(log);
        }
        self.after();
    }

    /// Completes the reads of a broker, with which a coordinator loads its log.
    pub fn read(&mut self, id: BrokerId) {
        self.rig_mut(id).settle();
        self.after();
    }

    /// Lets everything happen that can, until nothing is left: syncs, metadata, calls, proposals.
    ///
    /// # Panics
    /// If there is no end of it.
    pub fn settle(&mut self) {
        assert!(self.comes_to_rest(), "the cluster does not come to rest");
    }

    /// Lets everything happen that can; false if there is no end of it.
    pub fn comes_to_rest(&mut self) -> bool {
        for _ in 0..ROUNDS {
            let (behind, unflushed) = (self.behind().next(), self.unflushed().next());
            let (answered, waiting) = (self.links.answered().next(), self.links.waiting().next());
            if let Some(id) = behind {
                self.learn(id);
            } else if let Some(link) = answered {
                self.deliver_answers(link);
            } else if let Some(link) = waiting {
                self.deliver_request(link);
            } else if let Some(id) = unflushed {
                self.flush(id);
            } else if self.held() > 0 {
                self.commit();
            } else {
                return !self.spins;
            }
        }
        false
    }

    /// Brokers with batches that are written and not synced.
    pub fn unflushed(&self) -> impl Iterator<Item = BrokerId> + '_ {
        let dirty =
            |rig: &Rig| rig.node.is_some() && rig.disks().any(|(_, disk)| disk.unflushed() > 0);
        let rigs = self.rigs.iter().filter(move |(_, rig)| dirty(rig));
        rigs.map(|(&id, _)| id)
    }

    fn call(&mut self, from: BrokerId, to: Peer, id: CallId, request: Request) {
        if self.is_up(to.broker) {
            let link = (from, to.broker, request.key());
            self.links.enqueue(link, id, request);
        } else {
            self.rig_mut(from).tell(Event::Lost(Lost::Call(to, id)));
        }
    }
}

fn peer(broker: BrokerId) -> Peer {
    Peer { broker, shard: 0 }
}

/// A request, as it comes from another broker.
fn of_broker(id: ReqId, request: Request) -> Event {
    let client = Client {
        origin: Origin::Broker,
        ..Client::default()
    };
    Event::Request(id, Request { client, ..request })
}
