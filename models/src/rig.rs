//! A real core node and the plainest driver that there can be: every output becomes data that a model may act on
//! in any order that the contract of the outputs allows.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use highwater_core::api::{Body, Client, Produce, ProducePartition, ProduceTopic, Reply, Request};
use highwater_core::invariant::answers::Unanswered;
use highwater_core::log::ReadPlan;
use highwater_core::metadata::{Command, Image, Record};
use highwater_core::records::build::{NewRecord, Producer, batch};
use highwater_core::recovery::Recovered;
use highwater_core::remote::{RemoteId, RemoteOp};
use highwater_core::replica::Partition;
use highwater_core::wire::generated::create_topics_request::CreatableTopic;
use highwater_core::wire::generated::{CreateTopicsRequest, PartitionChangeRecord};
use highwater_core::wire::{Str, Uuid};
use highwater_core::{
    Boot, BrokerId, CallId, Config, ConnId, Cut, Effect, Event, Fault, Gen, Lack, LogEvent, LogId,
    Lost, MetaEvent, MetaIndex, Node, Now, Outbox, Peer, ProposalId, QuorumRole, ReadId, ReqId,
    SegmentOp, Time, TimerId, Wall,
};

use crate::disk::{LogDisk, PowerCut};

/// A connection of the model's own, whose replies nobody waits for.
const SETUP: ConnId = ConnId(0);

/// A node, its disk, and what is under way between them.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Rig {
    /// The node, while it runs.
    pub node: Option<Node>,
    /// The metadata log of a node that is alone: a proposal is committed at once, durably.
    commands: Vec<Arc<Command>>,
    /// The node is in a cluster, which delivers its calls and commits its proposals.
    is_member: bool,
    /// The calls of a node that is not alone.
    pub(crate) calls: Vec<(Peer, CallId, Request)>,
    /// The commands that such a node proposes.
    pub(crate) proposals: Vec<Arc<Command>>,
    /// The keys of markers in the object store that the node waits to be created.
    pub(crate) markers: Vec<(RemoteId, String)>,
    /// Disks of logs, by the names of their folders.
    disks: BTreeMap<String, LogDisk>,
    /// The folders of this run's logs.
    folders: BTreeMap<LogId, String>,
    /// Reads that are not answered yet.
    reads: BTreeMap<ReadId, ReadPlan>,
    /// Operations on the object store that have not ended.
    pub(crate) remote: Vec<(RemoteId, RemoteOp)>,
    /// Replies that did not reach their client yet.
    pub(crate) responses: BTreeMap<ReqId, Reply>,
    /// Requests that the node has yet to answer.
    unanswered: Unanswered,
    /// What nothing can be written for.
    pub lack: Option<Lack>,
    /// Runs so far.
    boots: u8,
    /// Data folders so far, before this one.
    replaced: u8,
    /// A log was refused as damaged.
    pub refused: bool,
    /// The node broke a rule that it stops at by itself (`invariant::fast`), which no fault excuses.
    pub broken: bool,
    /// What both clocks say. In most models time stands still, and any armed timer may fire at any moment.
    pub clock_ms: u32,
}

/// A produce of one batch to the first partition of a topic, for all that are in sync.
pub(crate) fn produce_request(
    topic: &'static str,
    records: &[NewRecord],
    producer: Producer,
) -> Body {
    let partition = ProducePartition {
        index: 0,
        batch: Ok(batch(records, producer)),
    };
    let topic = ProduceTopic {
        name: Str::from_static(topic),
        id: Uuid::ZERO,
        partitions: vec![partition],
    };
    Body::Produce(Produce {
        acks: -1,
        timeout_ms: 1000,
        transactional_id: None,
        topics: vec![topic],
    })
}

impl Rig {
    /// A node on an empty disk.
    pub(crate) fn standalone(config: &Config) -> Self {
        let mut rig = Self::off();
        rig.start(config);
        rig
    }

    /// An empty disk, and no node that runs on it.
    pub(crate) fn off() -> Self {
        Self {
            node: None,
            commands: Vec::new(),
            is_member: false,
            calls: Vec::new(),
            proposals: Vec::new(),
            markers: Vec::new(),
            responses: BTreeMap::new(),
            disks: BTreeMap::new(),
            folders: BTreeMap::new(),
            reads: BTreeMap::new(),
            remote: Vec::new(),
            unanswered: Unanswered::default(),
            lack: None,
            boots: 0,
            replaced: 0,
            refused: false,
            broken: false,
            clock_ms: 0,
        }
    }

    /// A node of a cluster, which others bring into contact with one another.
    pub(crate) fn member() -> Self {
        Self {
            is_member: true,
            ..Self::off()
        }
    }

    /// Creates a topic with one partition.
    pub fn create_topic(&mut self, name: &'static str) {
        let topic = CreatableTopic {
            name: Str::from_static(name),
            num_partitions: 1,
            replication_factor: 1,
            ..CreatableTopic::default()
        };
        let request = CreateTopicsRequest {
            topics: vec![topic],
            ..CreateTopicsRequest::default()
        };
        self.send(
            ReqId {
                conn: SETUP,
                seq: 0,
            },
            7,
            Body::from(request),
        );
    }

    /// Boots a node on what the disk holds, as the node's driver does.
    pub fn start(&mut self, config: &Config) {
        let mut image = Image::default();
        for (at, command) in self.commands.iter().enumerate() {
            image.apply_command(MetaIndex(at as u64 + 1), command);
        }
        let term = image.term + 1;
        self.boot(config, Arc::new(image), QuorumRole::Active { term });
    }

    /// The id of the data folder, as the broker tells it when it registers.
    pub fn directory(&self, broker: BrokerId) -> [u8; 16] {
        [broker.0 as u8 ^ self.replaced << 4; 16]
    }

    /// Boots a node that knows this image and this role.
    pub fn boot(&mut self, config: &Config, image: Arc<Image>, role: QuorumRole) {
        self.boots += 1;
        let boot = Boot {
            incarnation: [self.boots ^ (config.broker.0 as u8) << 4; 16],
            new_cluster_id: [9; 16],
            directory: self.directory(config.broker),
            stopped_epoch: None,
        };
        self.node = Some(Node::start(config.clone(), boot, Vec::new(), None));
        self.tell(Event::Meta(MetaEvent::Restored(image)));
        self.tell(Event::Meta(MetaEvent::Role(role)));
    }

    /// Sends a request.
    pub(crate) fn send(&mut self, id: ReqId, version: i16, body: Body) {
        let request = Request {
            version,
            client: Client::default(),
            body,
        };
        self.tell(Event::Request(id, request));
    }

    /// A connection breaks: replies on their way to it are lost.
    pub fn lose(&mut self, conn: ConnId) {
        self.responses.retain(|id, _| id.conn != conn);
        self.tell(Event::Lost(Lost::Connection(conn)));
    }

    /// True if a timer waits for nothing but the end of the turn.
    pub fn is_due(&self, timer: &TimerId) -> bool {
        let due = self.node.as_ref().and_then(|node| node.due(timer));
        due.is_some_and(|due| due.as_micros() <= self.now().mono.as_micros())
    }

    fn now(&self) -> Now {
        Now {
            mono: Time::from_micros(u64::from(self.clock_ms) * 1000),
            wall: Wall(self.clock_ms.into()),
        }
    }

    /// Fires an armed timer.
    pub fn fire(&mut self, timer: TimerId) {
        let now = self.now();
        self.turn(|node, out| node.step(now, Event::Timer(timer), out));
    }

    /// Takes the leadership of a partition from the node and gives it back, under a new epoch.
    pub fn bounce(&mut self, topic: &str) {
        self.elect(topic, -1);
        self.elect(topic, 1);
    }

    /// Gives the leadership of a partition to a broker, or to none (-1), under a new epoch.
    pub fn elect(&mut self, topic: &str, leader: i32) {
        let Some((id, term)) = self.node.as_ref().and_then(|node| {
            let image = node.image();
            Some((image.topics.get(topic)?.id, image.term))
        }) else {
            return;
        };
        let change = PartitionChangeRecord {
            topic_id: id,
            leader,
            new_leader: true,
            ..Default::default()
        };
        let seq = self.commands.len() as u64;
        let id = ProposalId {
            broker: BrokerId(99),
            boot: 0,
            seq,
        };
        self.commit(Command {
            base: None,
            id,
            term,
            records: vec![Record::PartitionChange(change)],
        });
    }

    /// Logs of the running node, with their disks.
    pub fn disks(&self) -> impl Iterator<Item = (LogId, &LogDisk)> + '_ {
        self.folders
            .iter()
            .filter_map(|(&log, folder)| Some((log, self.disks.get(folder)?)))
    }

    /// Returns the running node's replica of a topic with one partition.
    pub(crate) fn partition(&self, topic: &str) -> Option<&Partition> {
        let mut partitions = self.node.iter().flat_map(Node::partitions);
        partitions.find(|partition| &*partition.topic == topic)
    }

    /// The disk of a log, by the name of its folder.
    pub fn disk(&self, folder: &str) -> Option<&LogDisk> {
        self.disks.get(folder)
    }

    /// Writes the next append of a log, if nothing is lacking for that.
    pub fn write(&mut self, log: LogId) {
        if let Some(lack) = self.lack {
            if let Some(disk) = self.disk_mut(log) {
                disk.drop_queue();
            }
            return self.tell(Event::Log(log, LogEvent::Unwritten(lack)));
        }
        if let Some((upto, generation)) = self.disk_mut(log).and_then(LogDisk::write) {
            self.tell(Event::Log(log, LogEvent::Written { upto, generation }));
        }
        if let Some((upto, generation)) = self.disk_mut(log).and_then(LogDisk::take_late) {
            self.tell(Event::Log(log, LogEvent::Flushed { upto, generation }));
        }
    }

    /// What was lacking is there again.
    pub fn relieve(&mut self) {
        if self.lack.take().is_some() {
            let logs: Vec<LogId> = self.folders.keys().copied().collect();
            for log in logs {
                self.tell(Event::Log(log, LogEvent::Writable));
            }
        }
    }

    /// A sync of a log completes.
    pub fn flush(&mut self, log: LogId) {
        if let Some((upto, generation)) = self.disk_mut(log).and_then(LogDisk::flush) {
            self.tell(Event::Log(log, LogEvent::Flushed { upto, generation }));
        }
    }

    /// Reads that wait for their bytes.
    pub fn reads(&self) -> impl Iterator<Item = ReadId> + '_ {
        self.reads.keys().copied()
    }

    /// Answers a read.
    pub fn read(&mut self, read: ReadId) {
        let Some(plan) = self.reads.remove(&read) else {
            return;
        };
        let disk = self.disk_mut(plan.log);
        let bytes = disk.map(|disk| disk.carry_out(plan));
        self.tell(Event::Read(read, bytes.unwrap_or_default()));
    }

    /// Writes all that is to be written, and answers all reads, for models that ask about neither. The last read is answered first: while the others
    /// wait, most can happen.
    pub fn settle(&mut self) {
        loop {
            let queued = self.disks().find(|(_, disk)| disk.queued() > 0);
            let (queued, read) = (queued.map(|(log, _)| log), self.reads().last());
            match (queued, read) {
                (Some(log), _) => self.write(log),
                (None, Some(read)) => self.read(read),
                (None, None) => return,
            }
        }
    }

    /// The bytes that a plan yields.
    pub fn read_plan(&self, plan: ReadPlan) -> bytes::Bytes {
        let disk = self
            .folders
            .get(&plan.log)
            .and_then(|folder| self.disks.get(folder));
        disk.map(|disk| disk.carry_out(plan)).unwrap_or_default()
    }

    /// What a power cut may leave of each log.
    pub fn power_cuts(&self) -> Vec<PowerCut> {
        let unflushed = self.disks.values().map(LogDisk::unflushed).max();
        let unflushed = unflushed.unwrap_or(0);
        let may_be_late = self.disks.values().any(LogDisk::has_late_checkpoint);
        let mut cuts = Vec::new();
        for keep in 0..=unflushed {
            for (torn, late) in [(false, false), (true, false), (false, true), (true, true)] {
                if (!torn || keep < unflushed) && (!late || may_be_late) {
                    cuts.push(PowerCut { keep, torn, late });
                }
            }
        }
        cuts
    }

    /// Power is cut.
    pub fn crash(&mut self, cut: PowerCut) {
        for disk in self.disks.values_mut() {
            disk.crash(cut);
        }
        self.die();
    }

    fn die(&mut self) {
        self.node = None;
        self.folders.clear();
        self.reads.clear();
        self.remote.clear();
        self.responses.clear();
        self.markers.clear();
        self.unanswered = Unanswered::default();
        self.lack = None;
    }

    /// The process dies, and the last batch of each log that was synced is damaged: see [`LogDisk::rot`].
    pub fn rot(&mut self, marked: bool) {
        for disk in self.disks.values_mut() {
            disk.rot(marked);
        }
        self.die();
    }

    /// The process dies, and the next run finds an empty data folder.
    pub fn replace(&mut self) {
        self.die();
        self.disks.clear();
        self.replaced += 1;
    }

    fn disk_mut(&mut self, log: LogId) -> Option<&mut LogDisk> {
        self.disks.get_mut(self.folders.get(&log)?)
    }

    /// Tells the node something.
    pub(crate) fn tell(&mut self, input: Event) {
        if self.node.is_some() {
            self.unanswered.on_event(&input);
        }
        let now = self.now();
        self.turn(|node, out| node.step(now, input, out));
    }

    /// Takes one step of the node, if it runs, and carries out what it wants. One that panics stands still from then
    /// on: so the exploration can tell the steps that lead there.
    fn turn(&mut self, step: impl FnOnce(&mut Node, &mut Outbox)) {
        let Some(node) = self.node.as_mut().filter(|_| !self.broken) else {
            return;
        };
        let mut out = Outbox::new();
        if catch_unwind(AssertUnwindSafe(|| step(node, &mut out))).is_err() {
            self.broken = true;
        } else {
            self.carry_out(out);
        }
    }

    /// True if the node has yet to answer this request.
    pub fn owes(&self, id: ReqId) -> bool {
        self.unanswered.awaits(id)
    }

    /// True if the node, if it runs, is as it must be between two steps, and never stopped by itself.
    pub fn is_sound(&self) -> bool {
        let node = self.node.as_ref();
        !self.broken && node.is_none_or(|node| self.unanswered.check(node).is_ok())
    }

    fn carry_out(&mut self, out: Outbox) {
        for output in out {
            self.unanswered.on_effect(&output);
            match output {
                Effect::Append(append) => {
                    if let Some(disk) = self.disk_mut(append.log) {
                        disk.append(append);
                    }
                }
                Effect::Segment(log, SegmentOp::Open { folder, .. }) => self.open(log, folder),
                Effect::Segment(log, SegmentOp::Refill { folder, .. })
                | Effect::OpenAdded { log, folder, .. } => {
                    self.disks.remove(&folder);
                    self.open(log, folder);
                }
                Effect::Segment(log, SegmentOp::Remove { folder, .. })
                | Effect::Quarantine { log, folder } => {
                    self.disks.remove(&folder);
                    self.folders.remove(&log);
                }
                Effect::Segment(log, SegmentOp::Checkpoint(bytes)) => {
                    if let Some(disk) = self.disk_mut(log) {
                        disk.set_checkpoint(bytes);
                    }
                }
                Effect::Segment(log, SegmentOp::Trim { checkpoint, gone }) => {
                    let start = highwater_core::recovery::log_start(checkpoint.clone());
                    if let Some(disk) = self.disk_mut(log) {
                        disk.trim(checkpoint, &gone);
                        self.tell(Event::TrimEnded(log, start));
                    }
                }
                Effect::Segment(log, SegmentOp::Compact(plan)) => {
                    let events = self.disk_mut(log).map(|disk| disk.compact(&plan));
                    for event in events.into_iter().flatten() {
                        self.tell(Event::Log(log, event));
                    }
                }
                Effect::Segment(
                    log,
                    SegmentOp::Index {
                        generation,
                        segment,
                        aborted,
                    },
                ) => {
                    let disk = self.disk_mut(log);
                    let event = disk.map(|disk| disk.index(generation, segment, &aborted));
                    event
                        .into_iter()
                        .for_each(|event| self.tell(Event::Log(log, event)));
                }
                Effect::Segment(log, SegmentOp::Mark(committed)) => {
                    if let Some(disk) = self.disk_mut(log) {
                        disk.set_mark(committed);
                    }
                }
                // The model's disk finds a batch without an index.
                Effect::WriteOffsetIndex {
                    log,
                    generation,
                    segment,
                    ..
                } => self.tell(Event::OffsetIndexWritten(log, generation, Some(segment))),
                Effect::Read(read, plan) | Effect::Search(read, plan, _) => {
                    self.reads.insert(read, plan);
                }
                Effect::Scan(read, scan) => {
                    let batches = self.read_plan(scan.plan.clone());
                    self.tell(Event::Scanned(read, scan.result_of(batches, Vec::new())));
                }
                Effect::Propose(_, command) => match self.is_member {
                    true => self.proposals.push(Arc::new(command)),
                    false => self.commit(command),
                },
                Effect::Call(peer, id, request) => match self.is_member {
                    true => self.calls.push((peer, id, request)),
                    false => unreachable!("a node that is alone calls nobody"),
                },
                Effect::Truncate {
                    log,
                    generation,
                    to,
                } => self.cut(log, generation, to),
                Effect::Remote(id, op) => self.remote.push((id, op)),
                Effect::CreateMarker(id, key) => self.markers.push((id, key)),
                Effect::Restart {
                    log,
                    generation,
                    checkpoint,
                }
                | Effect::QuarantineAndRestart {
                    log,
                    generation,
                    checkpoint,
                    ..
                } => {
                    let recovered =
                        Recovered::from_checkpoint(checkpoint.clone()).expect("an empty log's");
                    if let Some(disk) = self.disk_mut(log)
                        && disk.cut(Cut::Anew(recovered.start), generation).is_ok()
                    {
                        disk.trim(checkpoint, &[]);
                        self.tell(Event::Log(log, LogEvent::Opened(Box::new(recovered))));
                    }
                }
                Effect::Reply(id, reply) => {
                    if id.conn != SETUP {
                        let again = self.responses.insert(id, reply);
                        assert!(again.is_none(), "{id:?} is answered twice");
                    }
                }
                // A segment's file comes into being with its first batch.
                Effect::Segment(_, SegmentOp::Roll(_) | SegmentOp::Hurry | SegmentOp::Scrub(_))
                | Effect::Notice(_)
                | Effect::KeepSegments(..)
                | Effect::Report(_)
                | Effect::Discard(_)
                | Effect::Exit
                | Effect::Yield
                | Effect::MeasureDisk
                | Effect::Configure(_)
                | Effect::Demand { .. } => {}
                other @ (Effect::ChangeVoters(..) | Effect::Close(_)) => {
                    unreachable!("no model causes {other:?}")
                }
            }
        }
    }

    fn commit(&mut self, command: Command) {
        let command = Arc::new(command);
        self.commands.push(command.clone());
        let index = MetaIndex(self.commands.len() as u64);
        self.tell(Event::Meta(MetaEvent::Committed(index, command)));
    }

    fn cut(&mut self, log: LogId, generation: Gen, to: Cut) {
        match self.disk_mut(log).map(|disk| disk.cut(to, generation)) {
            Some(Ok(recovered)) => {
                self.tell(Event::Log(log, LogEvent::Opened(Box::new(recovered))))
            }
            Some(Err(fault)) => self.refuse(log, fault),
            None => {}
        }
    }

    fn open(&mut self, log: LogId, folder: String) {
        self.folders.insert(log, folder.clone());
        match self.disks.entry(folder).or_default().recover() {
            Ok(recovered) => self.tell(Event::Log(log, LogEvent::Opened(Box::new(recovered)))),
            Err(fault) => self.refuse(log, fault),
        }
    }

    fn refuse(&mut self, log: LogId, fault: Fault) {
        self.refused = true;
        self.tell(Event::Log(log, LogEvent::Failed(fault)));
    }
}
