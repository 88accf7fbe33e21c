//! A node, as drivers see it: events in, effects out. It owns what all parts of the broker share (the metadata, the timers, parked
//! requests), and lends it to [`crate::broker`] as a [`Turn`] for each event.

mod queries;

pub use queries::{share_offsets, uncommitted, unread_remote};

use alloc::collections::VecDeque;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::time::Duration;

use crate::broker::{Broker, assertions};
use crate::command::Record;
use crate::config::{Boot, Config};
use crate::effect::{Effect, Outbox};
use crate::event::{Event, MetaEvent, Outcome};
use crate::ids::ReadId;
use crate::image::Image;
use crate::limit_cap::LimitCap;
use crate::quorum::{QuorumMember, QuorumRole};
use crate::scan::Scanned;
use crate::time::{Now, Time, TimerId, Timers};
use crate::turn::{
    Admitted, Calls, Clocks, Counters, Evidence, FetchSessions, Next, Park, Reader, RemoteReads,
    Stage, Turn,
};
use crate::wire::Uuid;
use crate::{handlers, mutant};

/// Timers that fire at most before whoever drives the node is heard again.
const MOST_TIMERS: usize = 10_000;

/// The partitions of large fetches after which one step answers no further large fetch.
const MAX_FETCHED_PARTITIONS: usize = 10_000;

/// The capacity that the queue of a turn keeps.
const KEPT_QUEUE_LEN: usize = 1024;

/// A node. All of its state is plain data, so that a model can copy, compare and store it.
#[derive(Clone, Debug)]
pub struct Node {
    config: Arc<Config>,
    limit_cap: LimitCap,
    boot: Arc<Boot>,
    image: Arc<Image>,
    quorum: QuorumRole,
    members: Arc<[QuorumMember]>,
    evidence: Evidence,
    clocks: Clocks,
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
    pub(crate) is_replaced: bool,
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
    /// Returns a node that waits for the metadata log.
    ///
    /// `incarnations` names the earlier processes on this data directory: the last one that is known to have registered, and all that
    /// started later. If the controller has registered another since, the directory is an old copy, and counts as a replaced disk.
    /// `limit_cap` lowers internal limits, so that a small test reaches them.
    pub fn start(
        config: Config,
        boot: Boot,
        incarnations: Vec<Uuid>,
        limit_cap: Option<core::num::NonZeroUsize>,
    ) -> Self {
        let mut broker = Broker::default();
        broker.session.incarnations = incarnations;
        let node = Self {
            config: Arc::new(config),
            limit_cap: LimitCap(limit_cap),
            boot: Arc::new(boot),
            image: Arc::new(Image::default()),
            quorum: QuorumRole::default(),
            members: Arc::default(),
            evidence: Evidence::default(),
            clocks: Clocks::default(),
            stage: Stage::default(),
            timers: Timers::default(),
            park: Park::default(),
            calls: Calls::default(),
            fetch_sessions: FetchSessions::default(),
            reader: Reader::default(),
            remote_reads: RemoteReads::default(),
            admitted: Admitted::default(),
            has_caught_up: false,
            broker,
            counters: Counters::default(),
            was_registered: false,
            is_replaced: false,
            next: VecDeque::new(),
        };
        mutant!(AuthorizeBeforeLoad => node = Self { has_caught_up: true, ..node });
        node
    }

    /// Says that the cluster was recovered, and at which index of the metadata the data directory was last used.
    pub fn after_recovery(mut self, index: Option<u64>) -> Self {
        self.broker.session.recovered_at = index;
        self
    }

    /// Gives the [bookmarks](Image::bookmark) that earlier processes have left in the data directory. `is_put_back`: one of them has found
    /// that the broker [had run elsewhere](Image::has_run_elsewhere), and has not compared all logs.
    pub fn after_bookmarks(
        mut self,
        bookmarks: Vec<alloc::string::String>,
        is_put_back: bool,
    ) -> Self {
        self.broker.session.is_put_back = is_put_back;
        self.broker.session.earlier_bookmarks = bookmarks;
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

    /// Handles one event completely, and appends its effects to `out`.
    pub fn step(&mut self, now: Now, event: Event, out: &mut Outbox) {
        // A model fires timers at any time, so the time of such a firing says nothing about a pause.
        if !matches!(event, Event::Timer(_) | Event::CaughtUp) {
            self.maybe_wake(now, out);
        }
        match event {
            Event::Request(id, request) => {
                self.turn(now, out, |broker, turn| {
                    broker.on_request(turn, id, request)
                });
            }
            Event::Answered(peer, id, answer) => self.turn(now, out, |broker, turn| {
                broker.on_answer(turn, peer.broker, id, answer);
            }),
            Event::Read(read, bytes) => {
                let aborted = Vec::new();
                self.on_read(now, read, Scanned { bytes, aborted }, out);
            }
            Event::Log(log, event) => {
                self.turn(now, out, |broker, turn| {
                    broker.replicas.on_log(turn, log, event);
                });
                if let Some(partition) = self.broker.replicas.table().get(log) {
                    assertions::partition(partition, &self.park);
                }
            }
            Event::Lost(lost) => self.turn(now, out, |broker, turn| broker.on_lost(turn, lost)),
            Event::Meta(event) => {
                self.on_metadata(now, event, out);
                // A broker's registration, like a new controller's first entry, is committed after all that preceded its start.
                self.has_caught_up |= self.stage == Stage::Registered
                    || matches!(self.quorum, QuorumRole::Active { .. });
            }
            Event::Remote(id, result) => {
                self.turn(now, out, |broker, turn| broker.on_remote(turn, id, result))
            }
            Event::Listed(id, listing) => {
                self.turn(now, out, |broker, turn| broker.on_listed(turn, id, listing))
            }
            Event::Scanned(read, scanned) => self.on_read(now, read, scanned, out),
            Event::Stop => self.turn(now, out, Broker::stop),
            Event::TrimEnded(log, stored) => self.turn(now, out, |broker, turn| {
                broker.replicas.on_trim_ended(turn, log, stored);
            }),
            Event::WritesBlocked(log, lack) => self.turn(now, out, |broker, turn| {
                broker.replicas.on_writes_blocked(turn, log, lack);
            }),
            Event::CorruptRange(log, range) => self.turn(now, out, |broker, turn| {
                broker.replicas.table_mut().index_after(turn, log, range);
            }),
            Event::OffsetIndexWritten(log, generation, segment) => {
                self.turn(now, out, |broker, turn| {
                    let table = broker.replicas.table_mut();
                    table.on_offset_index_written(turn, log, generation, segment);
                })
            }
            Event::FetchThrottled(conn) => self.fetch_sessions.on_throttled(conn),
            Event::Found(finding) => {
                self.turn(now, out, |broker, turn| broker.on_found(turn, finding))
            }
            Event::Bookmarked(index) => {
                self.turn(now, out, |broker, turn| broker.on_bookmarked(turn, index))
            }
            Event::DiskMeasured(space) => self.broker.session.disk_space = Some(space),
            Event::CaughtUp => self.has_caught_up |= !self.config.is_broker,
            Event::TimersDue => self.fire_due_timers(now, out),
            Event::Timer(id) => {
                if self.timers.disarm(&id) {
                    self.turn(now, out, |broker, turn| broker.on_timer(turn, id));
                }
            }
        }
    }

    fn on_read(&mut self, now: Now, read: ReadId, scanned: Scanned, out: &mut Outbox) {
        self.turn(now, out, |broker, turn| {
            let chunk = turn.reader.complete(read, scanned);
            broker.on_chunk(turn, chunk);
        });
    }

    /// News of the metadata log. The shared state changes first: a turn sees one image.
    fn on_metadata(&mut self, now: Now, event: MetaEvent, out: &mut Outbox) {
        match event {
            MetaEvent::Committed(index, command) => {
                let delta = Arc::make_mut(&mut self.image).apply_command(index, &command);
                assertions::metadata(&self.image, &delta);
                self.check_registration(out);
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
                self.check_registration(out);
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
            MetaEvent::VotersChanged(id, result) => self.turn(now, out, |_, turn| {
                handlers::on_voters_changed(turn, id, result)
            }),
            MetaEvent::WentBack(nodes) => self.evidence.on_went_back(&nodes),
            MetaEvent::Role(role) => {
                let before = core::mem::replace(&mut self.quorum, role);
                self.turn(now, out, |broker, turn| broker.on_quorum(turn, before));
            }
        }
    }

    /// Detects that another process has registered with this broker's id. That must precede the turn, because the same command may
    /// make that id the leader of partitions.
    fn check_registration(&mut self, out: &mut Outbox) {
        if let Some(broker) = self.image.brokers.get(&self.config.broker) {
            let is_own = broker.incarnation.0 == self.boot.incarnation;
            if self.was_registered && !is_own && !core::mem::replace(&mut self.is_replaced, true) {
                out.push(Effect::Exit);
            }
            self.was_registered |= is_own;
        }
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
        self.clocks.observe(now);
        let mut turn = Turn {
            now,
            config: &self.config,
            limit_cap: self.limit_cap,
            boot: &self.boot,
            image: &self.image,
            quorum: self.quorum,
            members: &self.members,
            evidence: &mut self.evidence,
            clocks: &mut self.clocks,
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
    fn fire_due_timers(&mut self, now: Now, out: &mut Outbox) {
        let (mut fetched, mut next_turn) = (0, now.mono);
        for _ in 0..MOST_TIMERS {
            let Some(id) = self.timers.pop_due(now.mono) else {
                return;
            };
            if let TimerId::Park(request) = id
                && let Some(size) = handlers::large_fetch_size(&self.park, request)
            {
                if fetched >= MAX_FETCHED_PARTITIONS {
                    // It keeps its place among the fetches, and the timers behind it fire now.
                    next_turn = next_turn.after(Duration::from_micros(1));
                    self.timers.arm(id, next_turn);
                    continue;
                }
                fetched += size;
            }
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
}
