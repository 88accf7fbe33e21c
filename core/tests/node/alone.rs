//! One node, alone, driven through `handle`: its disk and its metadata log do at once what they are told.

mod disk;
mod requests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use highwater_core::api::{Body, Client, Origin, Reply, Request, Response};
use highwater_core::invariant::rising::Rising;
use highwater_core::invariant::watch::Watch;
use highwater_core::log::{Aborted, Compaction, ReadPlan, txn_index};
use highwater_core::metadata::{Command, FEATURES, Image, Record};
use highwater_core::recovery::{Recovered, Recovery, SegmentFile, Step};
use highwater_core::replica::Demands;
use highwater_core::wire::generated::broker_registration_request::{Feature, Listener};
use highwater_core::wire::generated::{
    BrokerHeartbeatRequest, BrokerRegistrationRequest, FetchRequest, PartitionChangeRecord,
};
use highwater_core::wire::{self, Message, Str, Uuid, Writer};
use highwater_core::{
    Answer, Append, Boot, BrokerId, CallId, Config, ConnId, Cut, Effect, Event, Fetched,
    FetchedPartition, Gen, Lack, LogEvent, LogId, MetaEvent, MetaIndex, Node, Notice, Now, Offset,
    Outbox, Outcome, Peer, ProposalId, QuorumRole, ReqId, SegmentId, SegmentOp, Time, TimerId,
    Wall,
};

pub(crate) use disk::{read_back, recovered, recovered_from};
pub(crate) use requests::{
    by, create, create_with, delete, delete_below, one_batch, one_record, produce_batch,
    produce_of, subscription,
};

/// What its first run is.
const BOOT: Boot = Boot {
    incarnation: [1; 16],
    new_cluster_id: [2; 16],
    directory: [2; 16],
    stopped_epoch: None,
};

/// Its controller is the first to be active.
const ACTIVE: QuorumRole = QuorumRole::Active { term: 1 };

/// A node and what it has replied.
#[derive(Clone)]
pub(crate) struct Alone {
    /// The node.
    pub(crate) node: Node,
    /// The time, which stands still unless a test moves it.
    pub(crate) now: Now,
    index: u64,
    /// The commands that were committed.
    pub(crate) history: Vec<Arc<Command>>,
    requests: u64,
    watch: Watch,
    rising: Rising,
    /// The versions of requests, which their replies go out in.
    versions: BTreeMap<ReqId, i16>,
    /// Replies that nobody has looked at yet.
    pub(crate) replies: Vec<(ReqId, Reply)>,
    /// Whether its disk keeps syncs back.
    pub(crate) slow: bool,
    /// Whether its disk keeps writes back as well.
    pub(crate) stuck: bool,
    /// Whether the test has it learn less than a controller would decide: then nobody looks whether that is sound.
    pub(crate) makeshift: bool,
    /// Whether its disk answers reads of any log.
    pub(crate) searches: bool,
    /// Whether it never reads back what it is asked for.
    pub(crate) unread: bool,
    /// Whether its disk keeps back what it reads.
    pub(crate) reads_late: bool,
    /// What it has read, and keeps back.
    pub(crate) read: Vec<Event>,
    /// Proposals that the metadata log refuses from now on.
    pub(crate) refuse: usize,
    /// Writes and syncs that it keeps back.
    pub(crate) undone: Vec<(LogId, LogEvent)>,
    /// What was appended: the topic, and the length of the batch.
    pub(crate) appended: Vec<(Str, u32)>,
    /// What its disk holds, by log.
    pub(crate) stored: BTreeMap<LogId, Vec<Append>>,
    /// The last checkpoint.
    pub(crate) checkpoint: Option<Bytes>,
    /// Connections that it closed.
    pub(crate) closed: Vec<ConnId>,
    /// How often it wanted another controller.
    pub(crate) yields: usize,
    /// What it said of the demands of topics.
    pub(crate) demands: Vec<(Str, Option<Demands>)>,
    /// Settings that were changed while it runs, as its driver was told last.
    pub(crate) configured: BTreeMap<Str, Str>,
    /// Calls of other brokers, which nobody answers.
    pub(crate) calls: usize,
    /// Of each API the last call of another broker that no test has answered.
    pub(crate) called: BTreeMap<i16, (Peer, CallId)>,
    /// The partitions that it asked for, in their order.
    pub(crate) fetched: Vec<i32>,
    /// All that it has done, if that is written down.
    pub(crate) diary: Option<Vec<Effect>>,
    /// By which of its listeners clients come in.
    pub(crate) listener: u16,
    /// The connection of their requests.
    pub(crate) conn: ConnId,
    /// What they call themselves.
    pub(crate) client: Str,
    /// Who they have proved to be.
    pub(crate) identity: highwater_core::security::Identity,
    /// What its disk lacks: it takes in nothing.
    pub(crate) lack: Option<Lack>,
    /// The topics of logs that it opened.
    pub(crate) opened: Vec<Uuid>,
    /// What it told people.
    pub(crate) noted: Vec<Notice>,
    /// The conditions that it has reported, each once.
    pub(crate) notices: Vec<highwater_core::Notice>,
    /// Whether it has told its driver to exit.
    pub(crate) has_exited: bool,
    /// Where logs were cut. One that is cut to nothing is opened again, others when the test says so.
    pub(crate) cuts: Vec<(LogId, Gen, Cut)>,
    /// Segments whose files went, by log.
    pub(crate) trimmed: Vec<(LogId, Offset)>,
    /// Transaction indexes of segments.
    pub(crate) indexes: BTreeMap<(LogId, SegmentId), Bytes>,
    /// Compactions that it was asked for: the test carries them out.
    pub(crate) compactions: Vec<(LogId, Compaction)>,
}

impl Alone {
    /// A node that leads the one partition of topic `t`.
    pub(crate) fn new() -> Self {
        Self::with(|_| {})
    }

    /// A node with a changed configuration.
    pub(crate) fn with(change: impl FnOnce(&mut Config)) -> Self {
        let mut config = Config::new(BrokerId(1), "localhost", 9092);
        change(&mut config);
        let mut alone = Self::join(config, BOOT, &[], ACTIVE);
        alone.create_topic("t", 1, 1);
        alone
    }

    /// Creates a topic.
    pub(crate) fn create_topic(&mut self, name: &str, partitions: i32, replicas: i16) {
        self.ask(7, create(name, partitions, replicas));
    }

    /// Another broker announces itself, at the only time there is here.
    pub(crate) fn register(&mut self, id: BrokerId) {
        self.register_as(id, |_| {});
    }

    /// Another broker announces itself, with a changed request; the answer's code.
    pub(crate) fn register_as(
        &mut self,
        id: BrokerId,
        change: impl FnOnce(&mut BrokerRegistrationRequest),
    ) -> i16 {
        let listener = Listener {
            name: "PLAINTEXT".into(),
            host: "localhost".into(),
            port: 9192,
            ..Listener::default()
        };
        let features = FEATURES.iter().map(|known| Feature {
            name: known.name.into(),
            min_supported_version: *known.levels.start(),
            max_supported_version: *known.levels.end(),
            ..Feature::default()
        });
        let mut request = BrokerRegistrationRequest {
            features: features.collect(),
            broker_id: id.0,
            incarnation_id: Uuid([7; 16]),
            listeners: vec![listener],
            log_dirs: vec![Uuid([7; 16])],
            ..BrokerRegistrationRequest::default()
        };
        change(&mut request);
        match self.ask_as_broker(4, Body::from(request)) {
            Reply::Body(Response::BrokerRegistration(answer)) => answer.error_code,
            other => panic!("an answer of the same kind, not {other:?}"),
        }
    }

    /// What another broker says when it is alive, with a change.
    pub(crate) fn heartbeat_of(
        &self,
        id: BrokerId,
        change: impl FnOnce(&mut BrokerHeartbeatRequest),
    ) -> Body {
        let epoch = self.node.image().broker_epoch(id);
        let mut request = BrokerHeartbeatRequest {
            broker_id: id.0,
            broker_epoch: epoch.expect("it is registered"),
            ..BrokerHeartbeatRequest::default()
        };
        change(&mut request);
        Body::from(request)
    }

    /// The next run of the node, which is told the whole history again.
    pub(crate) fn restart(&self) -> Self {
        self.restart_as(ACTIVE)
    }

    /// The same, with this part in the quorum.
    pub(crate) fn restart_as(&self, role: QuorumRole) -> Self {
        let config = Config::new(BrokerId(1), "localhost", 9092);
        let is_stopped = self.node.is_stopped();
        let boot = Boot {
            incarnation: [3; 16],
            stopped_epoch: self.node.stopped_epoch().filter(|_| is_stopped),
            ..BOOT
        };
        Self::join(config, boot, &self.history, role)
    }

    /// The next run of the node, which opens its logs lazily, and only when the test says so.
    pub(crate) fn restart_lazily(&self) -> Self {
        let mut config = Config::new(BrokerId(1), "localhost", 9092);
        config.lazy_open_threshold = 0;
        let boot = Boot {
            incarnation: [3; 16],
            ..BOOT
        };
        let mut next = Self::join(config, boot, &self.history, QuorumRole::Leaderless);
        (next.unread, next.diary) = (true, Some(Vec::new()));
        next.take(Event::Meta(MetaEvent::Role(ACTIVE)));
        next
    }

    /// The next run of the node, whose disk is another.
    pub(crate) fn replaced(&self) -> Self {
        let config = Config::new(BrokerId(1), "localhost", 9092);
        let boot = Boot {
            incarnation: [3; 16],
            directory: [9; 16],
            ..BOOT
        };
        Self::join(config, boot, &self.history, ACTIVE)
    }

    /// A later run of the node, on its first directory, in which an earlier one has left this bookmark.
    pub(crate) fn restart_with_bookmark(&self, bookmark: &str) -> Self {
        let config = Config::new(BrokerId(1), "localhost", 9092);
        let boot = Boot {
            incarnation: [4; 16],
            ..BOOT
        };
        let node = Node::start(config, boot, Vec::new(), None);
        Self::replay(
            node.after_bookmarks(vec![bookmark.into()], false),
            &self.history,
            ACTIVE,
        )
    }

    /// A node that begins.
    fn join(config: Config, boot: Boot, history: &[Arc<Command>], role: QuorumRole) -> Self {
        Self::replay(Node::start(config, boot, Vec::new(), None), history, role)
    }

    fn replay(node: Node, history: &[Arc<Command>], role: QuorumRole) -> Self {
        let mut alone = Self {
            node,
            now: Now {
                mono: Time::from_micros(0),
                wall: Wall(0),
            },
            index: 0,
            history: Vec::new(),
            requests: 0,
            identity: Default::default(),
            watch: Watch::default(),
            rising: Rising::default(),
            versions: BTreeMap::new(),
            replies: Vec::new(),
            slow: false,
            stuck: false,
            makeshift: false,
            searches: false,
            unread: false,
            reads_late: false,
            read: Vec::new(),
            refuse: 0,
            undone: Vec::new(),
            appended: Vec::new(),
            stored: BTreeMap::new(),
            checkpoint: None,
            closed: Vec::new(),
            yields: 0,
            demands: Vec::new(),
            configured: BTreeMap::new(),
            calls: 0,
            called: BTreeMap::new(),
            fetched: Vec::new(),
            diary: None,
            listener: 0,
            conn: ConnId(1),
            client: "c".into(),
            lack: None,
            opened: Vec::new(),
            noted: Vec::new(),
            notices: Vec::new(),
            has_exited: false,
            cuts: Vec::new(),
            trimmed: Vec::new(),
            indexes: BTreeMap::new(),
            compactions: Vec::new(),
        };
        alone.take(Event::Meta(MetaEvent::Restored(Image::default().into())));
        for command in history {
            let committed = alone.committed(command.clone());
            alone.take(committed);
        }
        alone.take(Event::Meta(MetaEvent::Role(role)));
        alone
    }

    /// What is proposed for a client's request: the metadata log does not take it yet.
    pub(crate) fn propose(&mut self, version: i16, body: Body) -> Command {
        let request = Request {
            version,
            client: Client::default(),
            body,
        };
        let id = ReqId {
            conn: ConnId(2),
            seq: self.requests,
        };
        self.requests += 1;
        self.versions.insert(id, version);
        let mut out = Outbox::new();
        let input = Event::Request(id, request);
        self.watch.on_event(&input);
        self.node.step(self.now, input, &mut out);
        let mut proposed = out.into_iter().filter_map(|output| match output {
            Effect::Propose(_, command) => Some(command),
            _ => None,
        });
        proposed.next().expect("a proposal")
    }

    /// Another controller gives the first partition of a topic to a leader, or to nobody (-1).
    pub(crate) fn elect(&mut self, topic: &str, leader: i32) {
        let change = PartitionChangeRecord {
            topic_id: self.node.image().topics[topic].id,
            new_leader: true,
            leader,
            ..PartitionChangeRecord::default()
        };
        self.learn_of(Record::PartitionChange(change));
    }

    /// Another controller decides something.
    pub(crate) fn learn_of(&mut self, record: Record) {
        let id = ProposalId {
            broker: BrokerId(99),
            boot: self.index,
            seq: 1,
        };
        self.learn(Command {
            base: None,
            id,
            term: 1,
            records: vec![record],
        });
    }

    pub(crate) fn set_feature_level(&mut self, level: i16) {
        let name = highwater_core::metadata::METADATA_VERSION.into();
        self.learn_of(Record::FeatureLevel(wire::generated::FeatureLevelRecord {
            name,
            level,
            ..Default::default()
        }));
    }

    /// It was away while this was decided, and is told all metadata at once.
    pub(crate) fn come_back(&mut self, records: Vec<Record>) {
        let mut image = self.node.image().clone();
        let id = ProposalId {
            broker: BrokerId(98),
            boot: self.index,
            seq: 1,
        };
        let command = Command {
            base: None,
            id,
            term: 1,
            records,
        };
        self.index += 1;
        image.apply_command(MetaIndex(self.index), &command);
        self.take(Event::Meta(MetaEvent::Restored(image.into())));
    }

    /// A command of another controller is committed.
    pub(crate) fn learn(&mut self, command: Command) {
        let committed = self.committed(command.into());
        self.take(committed);
    }

    fn committed(&mut self, command: Arc<Command>) -> Event {
        self.index += 1;
        self.history.push(command.clone());
        Event::Meta(MetaEvent::Committed(MetaIndex(self.index), command))
    }

    /// So much time passes. No timer fires.
    pub(crate) fn pass(&mut self, span: Duration) {
        self.now.mono = self.now.mono.after(span);
        self.now.wall.0 += span.as_millis() as i64;
    }

    /// Takes a heartbeat of another broker whose clock agrees with this node's.
    pub(crate) fn confirm_clock(&mut self, id: BrokerId) {
        let time_ms = self.now.wall.0;
        self.ask(
            2,
            self.heartbeat_of(id, |request| request.time_ms = time_ms),
        );
    }

    /// Advances both clocks until the wall clock shows `wall_ms`.
    pub(crate) fn pass_until(&mut self, wall_ms: i64) {
        let ms = u64::try_from(wall_ms - self.now.wall.0).expect("a later time");
        self.pass(Duration::from_millis(ms));
    }

    /// Gives the node an input, and carries out what follows.
    pub(crate) fn take(&mut self, input: Event) {
        let mut inputs = vec![input];
        while !inputs.is_empty() {
            let mut out = Outbox::new();
            for input in inputs.drain(..) {
                self.watch.on_event(&input);
                self.node.step(self.now, input, &mut out);
            }
            for output in out {
                self.carry_out(output, &mut inputs);
            }
        }
        if !self.makeshift {
            assert_eq!(self.watch.check(&self.node), Ok(()));
            assert_eq!(self.rising.check(&self.node), Ok(()));
        }
    }

    /// The last call of this kind to another broker, which is to be answered, or lost.
    pub(crate) fn take_call<R: wire::Request>(&mut self) -> (Peer, CallId) {
        let call = self.called.remove(&R::API_KEY);
        call.expect("it has called another broker")
    }

    /// Another broker answers this one's last call of this kind.
    pub(crate) fn answer<R: wire::Request>(&mut self, answer: Response) {
        let (peer, call) = self.take_call::<R>();
        let answer = Answer::Body(answer);
        self.take(Event::Answered(peer, call, answer));
    }

    /// Another broker answers this one's fetch with this, in the epoch that this one follows in.
    pub(crate) fn answer_fetch(&mut self, leader: BrokerId, mut part: FetchedPartition) {
        let image = self.node.image().partition(part.topic_id, part.partition);
        part.epoch = image.map_or(-1, |partition| partition.leader_epoch);
        let fetched = Fetched {
            error_code: 0,
            partitions: vec![part],
        };
        self.answer_fetch_with(leader, fetched);
    }

    /// The same, with all of the answer.
    pub(crate) fn answer_fetch_with(&mut self, leader: BrokerId, fetched: Fetched) {
        self.fire(TimerId::Fetch(leader));
        let (peer, call) = self.take_call::<FetchRequest>();
        self.take(Event::Answered(peer, call, Answer::Fetch(fetched)));
    }

    /// Sends a request that must be answered at once.
    pub(crate) fn ask(&mut self, version: i16, body: Body) -> Reply {
        let id = self.send(version, body);
        let (replied, reply) = self.replies.pop().expect("an answer");
        assert_eq!(replied, id);
        reply
    }

    /// Sends a request of another broker, which must be answered at once.
    pub(crate) fn ask_as_broker(&mut self, version: i16, body: Body) -> Reply {
        let id = self.send_as(Origin::Broker, version, body);
        let (replied, reply) = self.replies.pop().expect("an answer");
        assert_eq!(replied, id);
        reply
    }

    /// Sends a request.
    pub(crate) fn send(&mut self, version: i16, body: Body) -> ReqId {
        self.send_as(Origin::Client, version, body)
    }

    /// Sends a request of another broker.
    pub(crate) fn send_as_broker(&mut self, version: i16, body: Body) -> ReqId {
        self.send_as(Origin::Broker, version, body)
    }

    fn send_as(&mut self, origin: Origin, version: i16, body: Body) -> ReqId {
        let id = ReqId {
            conn: self.conn,
            seq: self.requests,
        };
        self.requests += 1;
        self.versions.insert(id, version);
        let client = Client {
            origin,
            listener: self.listener,
            id: self.client.clone(),
            host: "/h".into(),
            identity: self.identity.clone(),
        };
        let request = Request {
            version,
            client,
            body,
        };
        self.take(Event::Request(id, request));
        id
    }

    /// Fires what is due at the only time there is here.
    pub(crate) fn expire(&mut self) {
        let mut out = Outbox::new();
        self.node.step(self.now, Event::TimersDue, &mut out);
        let mut inputs = Vec::new();
        for output in out {
            self.carry_out(output, &mut inputs);
        }
        for input in inputs {
            self.take(input);
        }
    }

    /// Fires an armed timer.
    pub(crate) fn fire(&mut self, timer: TimerId) {
        let mut out = Outbox::new();
        self.node.step(self.now, Event::Timer(timer), &mut out);
        let mut inputs = Vec::new();
        for output in out {
            self.carry_out(output, &mut inputs);
        }
        for input in inputs {
            self.take(input);
        }
    }
}
