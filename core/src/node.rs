//! A node, as drivers see it: inputs in, outputs out. It keeps what all parts of the broker share (the metadata, the timers, who
//! waits) and makes a turn of it for each input; what inputs mean is said in [`crate::broker`].

use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use crate::api::{self, Admitted, FetchSessions, RemoteReads};
use crate::broker::Broker;
use crate::calls::Calls;
use crate::config::Config;
use crate::coordinator::{Coordinator, Transactions};
use crate::health;
use crate::ids::{BrokerId, LogId, Offset, ReadId, ReqId};
use crate::input::{Boot, Input, MetaEvent, Outcome, QuorumRole};
use crate::invariant;
use crate::log::ReadPlan;
use crate::metadata::{Image, Record};
use crate::mutant::{self, Mutant};
use crate::notice::Notice;
use crate::observe::{self, OffsetSeen, PartitionSeen};
use crate::options::Options;
use crate::output::Outbox;
use crate::quorum::QuorumMember;
use crate::reader::{Reader, Scanned};
use crate::replica::{Partition, Replicas};
use crate::security::Security;
use crate::time::{Now, Time, TimerId, Timers, Wall};
use crate::turn::{Counters, Next, Stage, Turn};
use crate::waiting::Park;

/// Timers that fire at most before whoever drives the node is heard again.
const MOST_TIMERS: usize = 10_000;

/// The capacity that the queue of a turn keeps.
const KEPT_QUEUE_LEN: usize = 1024;

/// A node. All of its state is plain data, so that a model can copy, compare and store it.
#[derive(Clone, Debug)]
pub struct Node {
    config: Arc<Config>,
    options: Options,
    boot: Arc<Boot>,
    image: Arc<Image>,
    quorum: QuorumRole,
    members: Arc<[QuorumMember]>,
    stage: Stage,
    timers: Timers,
    park: Park,
    calls: Calls,
    fetch_sessions: FetchSessions,
    reader: Reader,
    remote_reads: RemoteReads,
    admitted: Admitted,
    /// The node has caught up with the metadata log since it started.
    has_caught_up: bool,
    broker: Broker,
    counters: Counters,
    /// The metadata has shown the registration of this process.
    was_registered: bool,
    is_replaced: bool,
    notices: Vec<Notice>,
    /// Empty between turns: kept for its room.
    next: VecDeque<Next>,
}

/// What a node differs in from another: neither what it was born with, nor how much it has counted.
type Compared<'a> = (
    &'a Image,
    QuorumRole,
    &'a [QuorumMember],
    Stage,
    &'a Timers,
    &'a Park,
    &'a Calls,
    &'a FetchSessions,
    (&'a Reader, &'a RemoteReads),
    &'a Admitted,
    &'a Broker,
);

impl PartialEq for Node {
    fn eq(&self, other: &Self) -> bool {
        self.compared() == other.compared()
    }
}

impl Eq for Node {}

impl core::hash::Hash for Node {
    fn hash<H: core::hash::Hasher>(&self, state: &mut H) {
        self.compared().hash(state);
    }
}

impl Node {
    /// A node that knows nothing yet: it waits for the metadata log.
    pub fn new(config: Config, boot: Boot) -> Self {
        Self::with_options(config, boot, Options::default())
    }

    /// As [`Node::new`], with the driver's options.
    pub fn with_options(config: Config, boot: Boot, options: Options) -> Self {
        Self {
            config: Arc::new(config),
            options,
            boot: Arc::new(boot),
            image: Arc::new(Image::default()),
            quorum: QuorumRole::default(),
            members: Arc::default(),
            stage: Stage::default(),
            timers: Timers::default(),
            park: Park::default(),
            calls: Calls::default(),
            fetch_sessions: FetchSessions::default(),
            reader: Reader::default(),
            remote_reads: RemoteReads::default(),
            admitted: Admitted::default(),
            has_caught_up: mutant::is(Mutant::AuthorizeBeforeLoad),
            broker: Broker::default(),
            counters: Counters::default(),
            was_registered: false,
            is_replaced: false,
            notices: Vec::new(),
            next: VecDeque::new(),
        }
    }

    /// Names the earlier processes on this data directory: the last one that is known to have registered, and all that started later.
    /// If the controller has registered another since, the directory is an old copy, and counts as a replaced disk.
    pub fn after_incarnations(mut self, incarnations: Vec<crate::wire::Uuid>) -> Self {
        self.broker.session.incarnations = incarnations;
        self
    }

    fn compared(&self) -> Compared<'_> {
        (
            &self.image,
            self.quorum,
            &self.members,
            self.stage,
            &self.timers,
            &self.park,
            &self.calls,
            &self.fetch_sessions,
            (&self.reader, &self.remote_reads),
            &self.admitted,
            &self.broker,
        )
    }

    /// Takes one input to its end: what follows from it goes into `out`.
    pub fn handle(&mut self, now: Now, input: Input, out: &mut Outbox) {
        self.maybe_wake(now, out);
        match input {
            Input::Request(id, request) => {
                self.turn(now, out, |broker, turn| {
                    broker.on_request(turn, id, request)
                });
            }
            Input::Answered(peer, id, answer) => self.turn(now, out, |broker, turn| {
                broker.on_answer(turn, peer.broker, id, answer);
            }),
            Input::Read(read, bytes) => {
                let aborted = Vec::new();
                self.on_read(now, read, Scanned { bytes, aborted }, out);
            }
            Input::Log(log, event) => {
                self.turn(now, out, |broker, turn| {
                    broker.replicas.on_log(turn, log, event);
                });
                if let Some(partition) = self.broker.replicas.get(log) {
                    invariant::fast::partition(partition, &self.park);
                }
            }
            Input::Lost(lost) => self.turn(now, out, |broker, turn| broker.on_lost(turn, lost)),
            Input::Meta(event) => {
                self.on_metadata(now, event, out);
                // A broker's registration, like a new controller's first entry, is committed after all that preceded its start.
                self.has_caught_up |= self.stage == Stage::Registered
                    || matches!(self.quorum, QuorumRole::Active { .. });
            }
            Input::Remote(id, result) => {
                self.turn(now, out, |broker, turn| broker.on_remote(turn, id, result))
            }
            Input::Scanned(read, scanned) => self.on_read(now, read, scanned, out),
            Input::Stop => self.turn(now, out, Broker::stop),
        }
    }

    fn on_read(&mut self, now: Now, read: ReadId, scanned: Scanned, out: &mut Outbox) {
        self.turn(now, out, |broker, turn| {
            let chunk = turn.reader.complete(read, scanned);
            broker.on_chunk(turn, chunk);
        });
    }

    /// Completes a [`SegmentOp::Trim`](crate::SegmentOp::Trim), if [`Options::reports_trims`] is set. `stored` is the
    /// [log start offset](crate::recovery::log_start) of its checkpoint, or `None` if that was not written. The core then retries at
    /// once, so the driver reports only the failure of a log's latest `Trim`, after a backoff.
    ///
    /// The driver reports nothing for a log that was closed meanwhile, and need not report a checkpoint that did not raise the
    /// [stored log start](Partition::stored_start).
    pub fn on_trim_ended(
        &mut self,
        now: Now,
        log: LogId,
        stored: Option<Offset>,
        out: &mut Outbox,
    ) {
        self.maybe_wake(now, out);
        self.turn(now, out, |broker, turn| {
            broker.replicas.on_trim_ended(turn, log, stored);
        });
    }

    /// News of the metadata log. The shared state changes first: a turn sees one image.
    fn on_metadata(&mut self, now: Now, event: MetaEvent, out: &mut Outbox) {
        match event {
            MetaEvent::Committed(index, command) => {
                let delta = Arc::make_mut(&mut self.image).apply(index, &command);
                invariant::fast::metadata(&self.image, &delta);
                self.check_registration();
                let mut records = command.records.iter();
                let changes_access = records
                    .any(|record| matches!(record, Record::Acl(_) | Record::ScramCredential(_)));
                self.turn(now, out, |broker, turn| {
                    if changes_access {
                        broker.on_access_changed(turn);
                    }
                    broker.on_committed(turn, command.id, &delta);
                });
            }
            MetaEvent::Restored(image) => {
                let before = core::mem::replace(&mut self.image, image);
                self.check_registration();
                self.turn(now, out, |broker, turn| {
                    if before.security != turn.image.security {
                        broker.on_access_changed(turn);
                    }
                    broker.on_restored(turn, &before);
                });
            }
            MetaEvent::Proposed(_, Outcome::Accepted(_)) => {}
            MetaEvent::Proposed(proposal, Outcome::Refused) => {
                self.turn(now, out, |broker, turn| broker.on_refused(turn, proposal));
            }
            MetaEvent::Members(members) => {
                let before = core::mem::replace(&mut self.members, members);
                self.turn(now, out, |broker, turn| broker.on_members(turn, &before));
            }
            MetaEvent::VotersChanged(id, result) => {
                self.turn(now, out, |_, turn| api::on_voters_changed(turn, id, result))
            }
            MetaEvent::Role(role) => {
                let before = core::mem::replace(&mut self.quorum, role);
                self.turn(now, out, |broker, turn| broker.on_quorum(turn, before));
            }
        }
    }

    /// Detects that another process has registered with this broker's id. That must precede the turn, because the same command may
    /// make that id the leader of partitions.
    fn check_registration(&mut self) {
        if let Some(broker) = self.image.brokers.get(&self.config.broker) {
            let is_own = broker.incarnation.0 == self.boot.incarnation;
            self.is_replaced |= self.was_registered && !is_own;
            self.was_registered |= is_own;
        }
    }

    /// Returns true once another process has registered with this broker's id. The node ignores all inputs from then on, and the
    /// driver must exit.
    pub fn is_replaced(&self) -> bool {
        self.is_replaced
    }

    /// Tells the node that it has applied all that the quorum's leader had committed at some moment since the node's start. A standby
    /// controller uses the stored users and ACLs from then on. A broker waits for its registration instead.
    pub fn on_caught_up(&mut self) {
        self.has_caught_up |= !self.config.is_broker;
    }

    /// Returns the notices since the last call. A driver need not call it.
    pub fn take_notices(&mut self) -> Vec<Notice> {
        core::mem::take(&mut self.notices)
    }

    /// That the process has stood still comes before anything that has happened meanwhile.
    fn maybe_wake(&mut self, now: Now, out: &mut Outbox) {
        // No other broker is held to less: a write that the kernel holds up must not cost the lead.
        let session =
            core::time::Duration::from_millis(self.config.broker_session_timeout_ms.into());
        if self.timers.take_pause(now.mono, session) {
            self.turn(now, out, Broker::on_pause);
        }
    }

    /// Lets the broker take a step, and all that follows from it.
    fn turn(&mut self, now: Now, out: &mut Outbox, step: impl FnOnce(&mut Broker, &mut Turn<'_>)) {
        if self.is_replaced {
            return;
        }
        let mut turn = Turn {
            now,
            config: &self.config,
            options: self.options,
            boot: &self.boot,
            image: &self.image,
            quorum: self.quorum,
            members: &self.members,
            stage: &mut self.stage,
            timers: &mut self.timers,
            park: &mut self.park,
            calls: &mut self.calls,
            fetch_sessions: &mut self.fetch_sessions,
            reader: &mut self.reader,
            remote_reads: &mut self.remote_reads,
            admitted: &mut self.admitted,
            has_caught_up: self.has_caught_up,
            counters: &mut self.counters,
            out,
            notices: &mut self.notices,
            next: &mut self.next,
        };
        step(&mut self.broker, &mut turn);
        self.broker.pass_on(&mut turn);
        // A change of all partitions queues an item for each.
        self.next.shrink_to(KEPT_QUEUE_LEN);
    }

    /// The earliest armed timer.
    pub fn deadline(&self) -> Option<Time> {
        self.timers.deadline()
    }

    /// Fires every timer that is due, or a great many: what is armed for at once each time that it fires must not stop all else.
    pub fn expire(&mut self, now: Now, out: &mut Outbox) {
        self.maybe_wake(now, out);
        for _ in 0..MOST_TIMERS {
            let Some(id) = self.timers.pop_due(now.mono) else {
                return;
            };
            self.turn(now, out, |broker, turn| broker.on_timer(turn, id));
        }
    }

    /// All armed timers: a model may fire any of them.
    pub fn armed(&self) -> impl Iterator<Item = TimerId> + '_ {
        self.timers.armed()
    }

    /// When an armed timer is due.
    pub fn due(&self, id: &TimerId) -> Option<Time> {
        self.timers.due(id)
    }

    /// Fires one armed timer.
    pub fn fire(&mut self, now: Now, id: TimerId, out: &mut Outbox) {
        if self.timers.disarm(&id) {
            self.turn(now, out, |broker, turn| broker.on_timer(turn, id));
        }
    }

    /// True once clients may be let in: registered, every log open or out of use, and every coordinator loaded, for some
    /// clients take a coordinator that is still loading for one that never will be. With more than
    /// [`Config::lazy_open_threshold`] logs, only the coordinators' logs must be open.
    ///
    /// A node without the broker role is ready once it knows the cluster and its active controller.
    pub fn is_serving(&self) -> bool {
        if !self.config.is_broker {
            return self.image.cluster_id.is_some() && self.quorum != QuorumRole::Leaderless;
        }
        self.stage == Stage::Registered
            && self.broker.coordinators.are_ready()
            && self.broker.transactions.are_ready()
            && self.broker.replicas.are_ready(&self.image)
    }

    /// Returns true once every log that the broker had at its start is open or out of use.
    pub fn has_opened_logs(&self) -> bool {
        self.stage == Stage::Registered && !self.broker.replicas.is_starting()
    }

    /// True once an orderly stop has nothing more to do: nobody is to take over what this broker leads, and everything
    /// appended is on stable storage.
    pub fn is_stopped(&self) -> bool {
        self.stage == Stage::Stopping
            && !self.timers.is_armed(&TimerId::HandOver)
            && !self.timers.is_armed(&TimerId::Yield)
            && self.broker.replicas.all_flushed()
    }

    /// The epoch of this run of the broker, if it has nothing to miss once it is stopped: the next run may say so
    /// ([`crate::Boot::stopped_epoch`]). `None` if it never registered, or if a log of it is out of use or has not been
    /// read back: what an earlier run left there need not be on stable storage.
    pub fn stopped_epoch(&self) -> Option<i64> {
        let replicas = &self.broker.replicas;
        let mine = self.image.brokers.get(&self.config.broker)?;
        let is_whole = replicas.offline().next().is_none()
            && replicas.are_open()
            && !replicas.iter().any(|one| one.is_unverified())
            // The next process would stay eligible, and could not tell that it must not offer this log.
            && self.image.eligible_for(self.config.broker).all(|(topic, number)| {
                let log = replicas.local(&self.image, topic, number);
                log.is_ok_and(|log| replicas.partition(log).has_kept_its_log())
            });
        (mine.incarnation.0 == self.boot.incarnation && is_whole).then_some(mine.epoch)
    }

    /// The partitions on this node.
    pub fn partitions(&self) -> impl Iterator<Item = &Partition> + '_ {
        self.broker.replicas.iter()
    }

    /// The coordinators on this node, those that still read their logs among them.
    pub fn coordinators(&self) -> impl Iterator<Item = &Coordinator> + '_ {
        self.broker.coordinators.iter()
    }

    /// The same, of transactions.
    pub fn transactions(&self) -> impl Iterator<Item = &Coordinator<Transactions>> + '_ {
        self.broker.transactions.iter()
    }

    /// Partitions on this node that take in nothing: their logs have failed, or lack something.
    pub fn offline(&self) -> impl Iterator<Item = &Partition> + '_ {
        self.broker.replicas.offline()
    }

    /// How the partitions on this node are, from the one with the log `from` on, at most `most` of them.
    pub fn partitions_seen(&self, from: LogId, most: usize) -> Vec<PartitionSeen> {
        observe::partitions(&self.image, &self.broker.replicas, from, most)
    }

    /// Where the groups are that this node coordinates: at most `most` partitions, behind the one that `after` tells of.
    pub fn offsets_seen(&self, after: Option<&OffsetSeen>, most: usize) -> Vec<OffsetSeen> {
        let (replicas, coordinators) = (&self.broker.replicas, &self.broker.coordinators);
        observe::offsets(&self.image, replicas, coordinators, after, most)
    }

    /// How to read the first batch of a log from `from` on that consumers can read, and the partition; `None` if there is
    /// none.
    pub fn unread(&self, log: LogId, from: Offset) -> Option<(&Partition, ReadPlan)> {
        observe::unread(&self.broker.replicas, log, from)
    }

    /// Returns the level at which a topic's batches are recompressed, or `None` for the codec's default. An
    /// [`Output::Demand`](crate::Output::Demand) follows each change.
    pub fn compression_level(&self, topic_id: crate::wire::Uuid) -> Option<i32> {
        let (_, topic) = self.image.topic_by_id(topic_id)?;
        crate::replica::Settings::of(topic, &self.image, &self.config).compression_level
    }

    /// Returns this broker's place in the cluster.
    pub fn status(&self) -> observe::Status {
        let me = self.config.broker;
        let is_failed_leader = |partition: &&Partition| {
            let placed = self.image.partition(partition.topic_id, partition.number);
            !partition.is_suspended() && placed.is_some_and(|placed| placed.leader == Some(me))
        };
        observe::Status {
            failed_leaders: self.offline().filter(is_failed_leader).count(),
            is_controller: matches!(self.quorum, QuorumRole::Active { .. }),
            is_fenced: self.config.is_broker && !self.image.is_alive(self.config.broker),
            is_session_expired: self.broker.replicas.is_session_expired(),
            short_internal_topics: health::short_internal_topics(&self.image, &self.config).count(),
            lost_replicas: health::lost_replicas(&self.image, &self.broker.replicas).count(),
            lost_objects: self.broker.replicas.with_lost_objects(&self.image).count(),
            is_store_failing: self.broker.replicas.is_store_failing(),
            has_wrong_store: self
                .broker
                .replicas
                .has_wrong_store(&self.image, &self.config),
            other_histories: self.broker.replicas.other_histories().count(),
        }
    }

    /// Returns true if the upload of a log is to take corrupt batches as they are, because no other replica can have intact ones.
    pub fn uploads_corrupt_batches(&self, log: LogId) -> bool {
        self.partition(log).is_some_and(|partition| {
            let placed = self.image.partition(partition.topic_id, partition.number);
            partition.is_corrupt() && placed.is_some_and(|placed| placed.replicas.len() == 1)
        })
    }

    /// Returns the keys and values of [`health::DEFAULTS`]. A controller-only node has none.
    pub fn defaults(&self) -> Vec<(&'static str, String)> {
        if !self.config.is_broker {
            return Vec::new();
        }
        health::defaults(&self.image, &self.config)
    }

    /// Counts the voters that this node, as the active controller, has not heard from lately. It is 0 on any other node.
    pub fn silent_voters(&self, now: Wall) -> usize {
        let max_ms = health::MAX_VOTER_SILENCE_MS.max(self.config.broker_session_timeout_ms.into());
        let is_silent = |member: &&QuorumMember| {
            let heard = self.broker.controller.last_heard(member.id);
            member.is_voter
                && member.id != self.config.broker
                && heard.is_none_or(|(_, at)| now.0 - at > max_ms)
        };
        match self.quorum {
            QuorumRole::Active { .. } => self.members.iter().filter(is_silent).count(),
            QuorumRole::Follows { .. } | QuorumRole::Leaderless => 0,
        }
    }

    /// Returns this broker's replica with this log.
    pub fn partition(&self, log: LogId) -> Option<&Partition> {
        self.broker.replicas.get(log)
    }

    /// Returns the settings of a topic that has a replica on this broker.
    pub fn topic_settings(&self, topic_id: crate::wire::Uuid) -> Option<&crate::replica::Settings> {
        self.broker.replicas.topic_settings(topic_id)
    }

    /// The metadata that this node has applied.
    pub fn image(&self) -> &Image {
        &self.image
    }

    /// Returns the ACLs, credentials and quotas, or `None` while they may be older than the node's start.
    pub fn security(&self) -> Option<&Security> {
        self.has_caught_up.then_some(&self.image.security)
    }

    /// Returns the voters and observers of the metadata quorum.
    pub fn members(&self) -> &[QuorumMember] {
        &self.members
    }

    /// This broker.
    pub(crate) fn broker_id(&self) -> BrokerId {
        self.config.broker
    }

    /// Who waits, and for what.
    pub(crate) fn park(&self) -> &Park {
        &self.park
    }

    /// Returns the requests that are to be answered later.
    pub(crate) fn parked(&self) -> impl Iterator<Item = ReqId> + '_ {
        self.park.requests()
    }

    /// Checks that no share fetch waits for a record or a read that it could have.
    pub(crate) fn check_share_fetches(&self) -> Result<(), String> {
        (self.broker.shares).check_fetches(&self.park, &self.broker.replicas, self.options)
    }

    pub(crate) fn reader(&self) -> &Reader {
        &self.reader
    }

    /// The replicas on this node.
    pub(crate) fn replicas(&self) -> &Replicas {
        &self.broker.replicas
    }

    /// A broker that lives, and that this broker as the active controller would not miss if it died: there is none.
    pub(crate) fn unwatched(&self) -> Option<BrokerId> {
        let is_controller = matches!(self.quorum, QuorumRole::Active { .. });
        let others = self.image.alive().map(|(id, _)| id);
        let mut others = others
            .filter(|id| is_controller && !(self.config.is_broker && *id == self.config.broker));
        others.find(|id| !self.timers.is_armed(&TimerId::BrokerSession(*id)))
    }
}
