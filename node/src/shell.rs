//! The shard's loop: it feeds the core and carries out what the core wants. It decides nothing.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{fmt, io};

use bytes::Bytes;
use highwater_batches::Options;
use highwater_core::api::{FetchReply, Origin, RecordsResponse, Reply, Request, Response};
use highwater_core::invariant::watch::Watch;
use highwater_core::log::ReadPlan;
use highwater_core::metadata::JOURNAL_METADATA_VERSION;
use highwater_core::recovery::log_start;
use highwater_core::remote::{RemoteError, RemoteId, RemoteResult};
use highwater_core::replica::Partition;
use highwater_core::security::QuotaKind;
use highwater_core::wire::Str;
use highwater_core::{
    BrokerId, CallId, ConnId, Fault, Input, LogEvent, LogId, Lost, MetaEvent, Node, Note, Now,
    Outbox, Output, Peer, ReadId, ReqId, SegmentOp, Wall,
};
use tokio::sync::{mpsc, oneshot};

use crate::budget::Hold;
use crate::counts::Counts;
use crate::demands::Topics;
use crate::descriptors::Descriptors;
use crate::events;
use crate::guests::Guests;
use crate::incarnations::Incarnations;
use crate::instant::{Alarm, mono};
use crate::io::{buggify, clock};
use crate::logs::{Files, FlushDone, Logs, OpenedFolder, TrimEnded};
use crate::notices::Notices;
use crate::peers::Peers;
use crate::properties;
use crate::remote::Remote;
use crate::reply::{Answer, Asked};
use crate::security::Policy;
use crate::settings::Settings;
use crate::unsent::Unsent;

/// Takes a connection's responses, each with the number of its request. An empty channel of tokio would take a kilobyte.
pub(crate) type AnswerSender = futures_channel::mpsc::UnboundedSender<(u64, Box<Answer>)>;

/// Something for the shard.
#[derive(Debug)]
pub(crate) enum Event {
    /// A connection, where it came in, and where its answers go.
    Connected(ConnId, Origin, AnswerSender),
    /// A request of a connection, what its answer needs of it, and the room that it takes until it is handled.
    Request(ReqId, Asked, Request, Option<Hold>),
    /// A connection has ended.
    Closed(ConnId),
    /// A broker has answered a call.
    Answered(Peer, CallId, highwater_core::Answer),
    /// No answer to a call will come.
    CallLost(Peer, CallId),
    /// Nobody listens where this broker should be.
    ListenerLost(BrokerId),
    /// News of a log.
    Log(LogId, LogEvent),
    /// A log's folder is recovered, or refused.
    Opened(LogId, Result<OpenedFolder, Fault>),
    /// A log's folder cannot be opened for now, and is tried again.
    NotOpened(LogId, io::Error),
    /// The offloaded writes to these logs have ended.
    WritesDone(Vec<LogId>),
    /// A part of a round of syncs has ended.
    FlushDone(FlushDone),
    /// A checkpoint with a new log start offset was written, or has failed.
    TrimEnded(TrimEnded),
    /// What was left to the operating system is to be synced.
    FlushDue,
    /// What logs lacked may be there again.
    Writable,
    /// The bytes that the core asked for.
    Read(ReadId, Bytes),
    /// The batches or headers that the core asked for.
    Scanned(ReadId, highwater_core::share::Scanned),
    /// A read of the core that waited for what it lacked.
    ReadAgain(ReadId, ReadPlan),
    /// An operation on the object store has ended.
    Remote(RemoteId, RemoteResult),
    /// The object store has failed the check at the start.
    RemoteCheckFailed(RemoteError),
    /// News of the metadata log.
    Meta(MetaEvent),
    /// The node has applied all that the quorum's leader had committed after the node's start.
    CaughtUp,
    /// Somebody wants to look at the node.
    Look(Look),
    /// Stop in an orderly way.
    Stop,
    /// The node cannot go on.
    Fatal(String),
}

/// A look at the node, which tells what it sees by itself.
pub(crate) struct Look(pub(crate) Box<dyn FnOnce(&Node) + Send>);

impl fmt::Debug for Look {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Look")
    }
}

/// One shard and what it drives.
#[derive(Debug)]
pub(crate) struct Shell {
    node: Node,
    outbox: Outbox,
    inbox: mpsc::UnboundedReceiver<Event>,
    logs: Logs,
    peers: Peers,
    /// The voter of the metadata quorum.
    quorum: mpsc::UnboundedSender<highwater_raft::Input>,
    connections: BTreeMap<ConnId, Connection>,
    unsent: Unsent,
    topics: Topics,
    /// Requests whose answers may be large, and for which there is no room yet.
    later: VecDeque<(ReqId, Asked, Request, Option<Hold>)>,
    /// Told once, when clients may be let in.
    serving: Option<oneshot::Sender<()>>,
    is_opening_logs: bool,
    /// Whether the controller has taken the broker in.
    registered: Arc<AtomicBool>,
    stopping: bool,
    /// Inputs handled before outputs are carried out: what came together is written and synced together.
    turn_inputs: usize,
    /// If the node is to be checked after each turn.
    checks: Option<Watch>,
    own: Own,
    counts: Arc<Counts>,
    policy: Arc<Policy>,
    /// The dynamic broker configs that were applied last.
    dynamic: BTreeMap<String, String>,
    notices: Notices,
}

/// What is the node's own, and not the core's: some of it can be changed while it runs.
#[derive(Debug)]
pub(crate) struct Own {
    /// As they were at the start.
    pub(crate) settings: Settings,
    /// Who may connect.
    pub(crate) guests: Guests,
    /// What it may have open.
    pub(crate) descriptors: Descriptors,
    pub(crate) remote: Remote,
    pub(crate) incarnations: Incarnations,
}

/// A connection, as the shard knows it.
#[derive(Debug)]
struct Connection {
    origin: Origin,
    answers: AnswerSender,
    /// Requests whose answers may be large, by their numbers: they are encoded here, so that it is known what they take.
    asked: BTreeMap<u64, Asked>,
}

impl Shell {
    pub(crate) fn new(
        node: Node,
        inbox: mpsc::UnboundedReceiver<Event>,
        logs: Logs,
        peers: Peers,
        quorum: mpsc::UnboundedSender<highwater_raft::Input>,
        serving: oneshot::Sender<()>,
        own: Own,
    ) -> Self {
        let settings = &own.settings;
        Self {
            node,
            outbox: Outbox::new(),
            inbox,
            logs,
            peers,
            quorum,
            connections: BTreeMap::new(),
            unsent: Unsent::new(settings.in_flight_bytes, own.descriptors.answers),
            topics: Topics::new().validating(&settings.config),
            later: VecDeque::new(),
            serving: Some(serving),
            is_opening_logs: settings.config.is_broker,
            registered: Arc::default(),
            stopping: false,
            turn_inputs: settings.turn_inputs,
            checks: settings.deep_checks.then(Watch::default),
            policy: Policy::new(settings),
            own,
            counts: Arc::new(Counts::new()),
            dynamic: BTreeMap::new(),
            notices: Notices::default(),
        }
    }

    /// Returns the counters behind the metrics.
    pub(crate) fn counts(&self) -> Arc<Counts> {
        Arc::clone(&self.counts)
    }

    pub(crate) fn policy(&self) -> Arc<Policy> {
        Arc::clone(&self.policy)
    }

    /// Whether the controller has taken the broker in, now and later.
    pub(crate) fn registered(&self) -> Arc<AtomicBool> {
        Arc::clone(&self.registered)
    }

    /// The room that answers take.
    pub(crate) fn unsent(&self) -> Unsent {
        self.unsent.clone()
    }

    /// What topics demand of batches, now and later.
    pub(crate) fn topics(&self) -> Topics {
        self.topics.clone()
    }

    /// Runs until an orderly stop is complete; the epoch of the broker that stopped, if it lacks nothing.
    ///
    /// # Errors
    /// Why the node cannot go on.
    pub(crate) async fn run(mut self) -> Result<Option<i64>, String> {
        let mut alarm = Alarm::default();
        loop {
            let idle = self.logs.checkpoints_idle();
            let event = tokio::select! {
                biased;
                event = self.inbox.recv() => event,
                () = alarm.by(self.node.deadline()) => None,
                () = idle.notified(), if self.stopping => None,
                () = self.unsent.room(), if !self.later.is_empty() => None,
            };
            self.take_turn(event)?;
            self.node.expire(now(), &mut self.outbox);
            self.carry_out().await;
            self.logs.flush(self.stopping);
            for notice in self.node.take_notices() {
                self.notices.log(notice);
            }
            if let Some(checks) = &mut self.checks
                && let Err(what) = checks.check_in_turns(&self.node)
            {
                panic!("{what}");
            }
            if let Some(witness) = self.own.settings.witness {
                witness(&self.node);
            }
            // Told once: what asks every partition must not be asked in every turn.
            if self.serving.is_some()
                && self.node.is_serving()
                && let Some(serving) = self.serving.take()
            {
                let cluster = self.node.image().public_cluster_id().unwrap_or_default();
                tracing::info!(
                    event = "node_ready",
                    cluster = cluster.as_str(),
                    "accepting client connections"
                );
                let _ = serving.send(());
            }
            if self.is_opening_logs && self.serving.is_none() && self.node.has_opened_logs() {
                self.is_opening_logs = false;
                tracing::info!(event = "logs_opened", "finished opening the logs");
                self.logs.set_strays_aside();
            }
            if self.stopping && self.node.is_stopped() && self.logs.is_idle() {
                return Ok(self.node.stopped_epoch());
            }
        }
    }

    /// Takes what has arrived, up to a limit, or up to a request whose answer may be large: its size must be known before
    /// another one is made.
    fn take_turn(&mut self, first: Option<Event>) -> Result<(), String> {
        if !self.later.is_empty()
            && self.unsent.has_room()
            && let Some((id, asked, request, _hold)) = self.later.pop_front()
        {
            self.ask(id, asked, request);
        }
        let Some(mut event) = first else {
            return Ok(());
        };
        for _ in 0..self.turn_inputs {
            let may_tell_all =
                matches!(&event, Event::Request(_, asked, ..) if asked.may_tell_all());
            self.take(event)?;
            if may_tell_all {
                return Ok(());
            }
            match self.inbox.try_recv() {
                Ok(next) => event = next,
                Err(_) => return Ok(()),
            }
        }
        self.take(event)
    }

    fn ask(&mut self, id: ReqId, asked: Asked, request: Request) {
        if asked.may_tell_all()
            && let Some(connection) = self.connections.get_mut(&id.conn)
        {
            connection.asked.insert(id.seq, asked);
        }
        let timed = self
            .policy
            .quota(QuotaKind::Request, &request.client)
            .map(|quota| (quota, clock::mono()));
        self.handle(Input::Request(id, request));
        // The client's next response reports the throttle.
        if let Some((quota, start)) = timed {
            self.policy.charge_time(&quota, start);
        }
    }

    fn take(&mut self, event: Event) -> Result<(), String> {
        match event {
            Event::Connected(conn, origin, answers) => {
                let connection = Connection {
                    origin,
                    answers,
                    asked: BTreeMap::new(),
                };
                self.connections.insert(conn, connection);
            }
            Event::Request(id, asked, request, hold) => {
                if asked.may_tell_all() && !(self.later.is_empty() && self.unsent.has_room()) {
                    self.later.push_back((id, asked, request, hold));
                } else {
                    self.ask(id, asked, request);
                }
            }
            Event::Closed(conn) => {
                self.connections.remove(&conn);
                self.later.retain(|(id, ..)| id.conn != conn);
                self.handle(Input::Lost(Lost::Connection(conn)));
            }
            Event::Answered(peer, call, _) if buggify("peer-response-lost") => {
                self.handle(Input::Lost(Lost::Call(peer, call)));
            }
            Event::Answered(peer, call, answer) => {
                self.handle(Input::Answered(peer, call, answer));
            }
            Event::CallLost(peer, call) => self.handle(Input::Lost(Lost::Call(peer, call))),
            Event::ListenerLost(broker) => self.handle(Input::Lost(Lost::Listener(broker))),
            Event::Log(log, event) => {
                let is_of_former = matches!(event, LogEvent::Failed(_)) && !self.logs.failed(log);
                if !is_of_former {
                    self.handle(Input::Log(log, event));
                }
            }
            Event::Opened(log, opened) => {
                if opened.is_ok() {
                    self.logs.report_opening_progress(log);
                }
                if let Some(event) = self.logs.opened(log, opened) {
                    self.handle(Input::Log(log, event));
                }
            }
            Event::NotOpened(log, error) => {
                if let Some(event) = self.logs.not_opened(log, &error) {
                    self.handle(Input::Log(log, event));
                }
            }
            Event::WritesDone(logs) => {
                for log in logs {
                    if let Some(event) = self.logs.write_done(log) {
                        self.handle(Input::Log(log, event));
                    }
                }
            }
            Event::FlushDone(done) => {
                for (log, event) in self.logs.flush_done(done) {
                    self.handle(Input::Log(log, event));
                }
            }
            Event::TrimEnded(trim) => {
                if trim.is_current() {
                    self.node
                        .on_trim_ended(now(), trim.log, trim.stored, &mut self.outbox);
                }
            }
            Event::FlushDue => self.logs.flush_due(),
            Event::Writable => {
                for log in self.logs.writable() {
                    self.handle(Input::Log(log, LogEvent::Writable));
                }
            }
            Event::Read(read, bytes) => self.handle(Input::Read(read, bytes)),
            Event::Scanned(read, scanned) => self.handle(Input::Scanned(read, scanned)),
            Event::ReadAgain(read, plan) => self.outbox.push(Output::Read(read, plan)),
            Event::Remote(id, result) => self.handle(Input::Remote(id, result)),
            Event::RemoteCheckFailed(error) => self.outbox.push(Output::Note(Note::RemoteFailed {
                operation: "check",
                folder: String::new(),
                error,
            })),
            Event::Meta(event) => {
                self.handle(Input::Meta(event));
                if self.node.is_replaced() {
                    let why = "another process has registered with this node.id, so this one stops; see docs/operations.md#duplicate-node";
                    return Err(why.to_owned());
                }
                if let Some(configured) = self.own.settings.config.cluster_id()
                    && self.node.image().excludes_cluster_id(configured)
                {
                    return Err(format!(
                        "cluster.id is {configured}, but this node's metadata is that of cluster {}; see docs/operations.md#wrong-cluster",
                        self.node.image().public_cluster_id().unwrap_or_default()
                    ));
                }
                self.publish_security();
                if self.node.image().metadata_version() >= JOURNAL_METADATA_VERSION
                    && !self.stopping
                {
                    self.logs.start_journal(self.own.settings.journal_bytes);
                }
            }
            Event::CaughtUp => {
                self.node.on_caught_up();
                self.publish_security();
            }
            Event::Look(Look(look)) => look(&self.node),
            Event::Stop => {
                self.stopping = true;
                self.handle(Input::Stop);
            }
            Event::Fatal(why) => return Err(why),
        }
        Ok(())
    }

    fn publish_security(&self) {
        if let Some(security) = self.node.security() {
            if let Some(id) = self.node.image().cluster_id {
                let _ = self.policy.cluster_id.set(id.0);
            }
            self.policy.publish(security);
        }
    }

    fn handle(&mut self, input: Input) {
        if let Some(checks) = &mut self.checks {
            checks.on_input(&input);
        }
        self.node.handle(now(), input, &mut self.outbox);
    }

    /// Carries out outputs until the core wants nothing more. Appends are queued first and written in one
    /// piece; their being written may make the core want more.
    async fn carry_out(&mut self) {
        loop {
            let outputs = std::mem::take(&mut self.outbox);
            for output in outputs {
                if let Some(checks) = &mut self.checks {
                    checks.on_output(&output);
                }
                self.route(output).await;
            }
            for (log, event) in self.logs.write().await {
                self.handle(Input::Log(log, event));
            }
            // Work that continues on a timer must not starve the connections that share this thread.
            if (self.node.deadline()).is_some_and(|due| due.as_micros() <= now().mono.as_micros()) {
                crate::io::task::yield_now().await;
            }
            // Followers are told of all that was written together. Who waits to be heard comes before timers that say it was not.
            if self.inbox.is_empty() {
                self.node.expire(now(), &mut self.outbox);
            }
            if self.outbox.is_empty() {
                return;
            }
        }
    }

    async fn route(&mut self, output: Output) {
        match &output {
            Output::Note(note @ Note::RemoteFailed { .. }) => self.own.remote.report(note),
            output => events::report_output(output),
        }
        match output {
            Output::Reply(id, Reply::Body(mut response)) => {
                if let Response::DescribeLogDirs(described) = &mut response {
                    self.logs.tell_room(described).await;
                }
                self.answer(id, Answer::Body(response));
            }
            Output::Reply(id, Reply::Nothing) => self.answer(id, Answer::Nothing),
            Output::Reply(id, Reply::Fetch(reply)) => self.answer_fetch(id, reply, Answer::Fetch),
            Output::Reply(id, Reply::ShareFetch(reply)) => {
                self.answer_fetch(id, reply, Answer::ShareFetch)
            }
            Output::Append(append) => {
                if self
                    .node
                    .partition(append.log)
                    .is_some_and(|partition| partition.leading().is_some())
                {
                    self.counts
                        .on_appended(append.log, append.batch.len().into());
                }
                self.logs.append(append);
            }
            Output::Segment(log, SegmentOp::Compact(plan)) => {
                let epochs = self
                    .node
                    .partition(log)
                    .and_then(|partition| Some(partition.log()?.epochs.clone()));
                if let Some(event) = self.logs.compact(log, plan, epochs) {
                    self.handle(Input::Log(log, event));
                }
            }
            Output::Segment(log, SegmentOp::Trim { checkpoint, gone }) => {
                let stored = self.node.partition(log).map(Partition::stored_start);
                let start = log_start(checkpoint.clone()).filter(|start| Some(*start) > stored);
                self.logs.trim(log, checkpoint, gone, start);
            }
            Output::Segment(log, op) => {
                if matches!(op, SegmentOp::Remove { .. }) {
                    self.counts.on_log_removed(log);
                }
                if let Some(event) = self.logs.segment(log, op) {
                    self.handle(Input::Log(log, event));
                }
            }
            Output::Scan(read, scan) => {
                let check = self.logs.check_for(&scan.plan, &self.node);
                self.logs.scan(read, *scan, check);
            }
            Output::Read(read, plan) => {
                let check = self.logs.check_for(&plan, &self.node);
                self.logs.read(read, plan, check);
            }
            Output::Demand {
                topic_id,
                topic,
                demands,
            } => {
                let settings = self.node.topic_settings(topic_id);
                let options = Options {
                    level: settings.and_then(|settings| settings.compression_level),
                    max_record_bytes: settings.and_then(|settings| settings.max_decompressed_bytes),
                };
                self.topics.learn(topic_id, topic, demands, options);
            }
            Output::Configure(set) => self.configure(&set),
            Output::Propose(id, command) => {
                let _ = self
                    .quorum
                    .send(highwater_raft::Input::Propose(id, command));
            }
            Output::ChangeVoters(id, change) => {
                let _ = self
                    .quorum
                    .send(highwater_raft::Input::ChangeVoters(id, change));
            }
            Output::Yield => {
                let _ = self.quorum.send(highwater_raft::Input::Yield);
            }
            Output::Close(conn) => {
                self.connections.remove(&conn);
            }
            Output::Note(note) => {
                self.counts.on_note(&note);
                if matches!(note, Note::Registered { .. }) {
                    self.registered.store(true, Ordering::Relaxed);
                    self.own.incarnations.confirm();
                }
            }
            Output::Truncate { log, to, .. } => {
                if let Some(event) = self.logs.truncate(log, to).await {
                    self.handle(Input::Log(log, event));
                }
            }
            Output::Restart {
                log, checkpoint, ..
            } => {
                if let Some(event) = self.logs.restart(log, checkpoint).await {
                    self.handle(Input::Log(log, event));
                }
            }
            Output::Remote(id, op) => self.own.remote.start(id, op, &self.logs, &self.node),
            Output::Call(peer, call, request) => {
                self.peers.call(peer, call, request);
            }
        }
    }

    /// Heeds what was set while the node runs. The controller has looked at it; what cannot be read all the same changes nothing.
    fn configure(&mut self, set: &BTreeMap<Str, Str>) {
        let text = |(name, value): (&Str, &Str)| (name.to_string(), value.trim().to_owned());
        let pairs: BTreeMap<String, String> = set.iter().map(text).collect();
        let before = std::mem::replace(&mut self.dynamic, pairs.clone());
        let changed = pairs
            .iter()
            .filter(|(key, value)| before.get(*key) != Some(value));
        for (key, value) in changed {
            if let Some(consequence) =
                properties::consequence(key, value, self.own.settings.config.flush)
            {
                events::report(events::NodeEvent::Core(&Note::ConfigIgnored {
                    resource: Str::from(format!("broker {}", self.own.settings.config.broker)),
                    key: key.as_str().into(),
                    value: value.as_str().into(),
                    consequence,
                }));
            }
        }
        let mut settings = self.own.settings.clone();
        if let Err(error) = properties::changeable(&pairs, &mut settings) {
            tracing::warn!(event = "dynamic_config_ignored", %error, "cannot apply the changed broker configs");
            return;
        }
        self.logs.key_bytes = settings.compaction_key_bytes;
        self.policy
            .set_connection_rate(settings.max_connection_rate);
        self.own.guests.limit(settings.max_connections);
    }

    fn answer(&mut self, id: ReqId, mut answer: Answer) {
        if buggify("closed-before-response") {
            self.connections.remove(&id.conn);
        }
        // A connection that is gone wants no answer.
        let Some(connection) = self.connections.get_mut(&id.conn) else {
            return;
        };
        if let Some(asked) = connection.asked.remove(&id.seq)
            && let Answer::Body(response) = &mut answer
        {
            match asked.encode(response) {
                Ok((bytes, errors)) => {
                    self.counts.on_errors(asked.key, &errors);
                    let held = self.unsent.hold(bytes.len());
                    answer = Answer::Ready(bytes, held);
                }
                Err(error) => {
                    tracing::error!(event = "response_encoding_failed", %error, "failed to encode a response; closing connection");
                    self.connections.remove(&id.conn);
                    return;
                }
            }
        }
        let _ = connection
            .answers
            .unbounded_send((id.seq, Box::new(answer)));
    }

    fn answer_fetch<R: RecordsResponse>(
        &mut self,
        id: ReqId,
        mut reply: FetchReply<R>,
        answer: fn(FetchReply<R>, Files) -> Answer,
    ) {
        let Some(origin) = self.connections.get(&id.conn).map(|conn| conn.origin) else {
            return;
        };
        match self.logs.lend(&mut reply, origin, &self.unsent) {
            Some(mut files) => {
                let checks = reply.plans.iter().enumerate().filter_map(|(at, plan)| {
                    Some((at, self.logs.check_for_fetch(plan, origin, &self.node)?))
                });
                files.checks.extend(checks);
                self.answer(id, answer(reply, files));
            }
            None => drop(self.connections.remove(&id.conn)),
        }
    }
}

fn now() -> Now {
    Now {
        mono: mono(),
        wall: Wall(clock::wall_ms()),
    }
}

#[cfg(all(test, simulated))]
mod tests;
