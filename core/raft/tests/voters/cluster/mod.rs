//! Peers in memory: a network that drops, delays, doubles and reorders, disks that answer late and in any order, and
//! crashes that leave any prefix. Everything is drawn from one seed, and every output is checked as it comes.

mod disk;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use highwater_core::metadata::{Command, Image, Record};
use highwater_core::wire::generated::ProducerIdsRecord;
use highwater_core::{BrokerId, MetaEvent, MetaIndex, Outcome, ProposalId, QuorumRole, Time};
use highwater_raft::{
    Effect, Event as RaftEvent, Newcomer, RaftConfig, RaftPeer, StoreFailed, Ticket,
};
use rand_xoshiro::SplitMix64;
use rand_xoshiro::rand_core::{RngCore, SeedableRng};

pub(crate) use disk::Disk;

/// Simulated microseconds.
pub(crate) type Micros = u64;

pub(crate) const MS: Micros = 1000;
pub(crate) const SECOND: Micros = 1000 * MS;

/// A generator good enough for tests.
pub(crate) struct Rng(SplitMix64);

impl Rng {
    pub(crate) fn new(seed: u64) -> Self {
        Self(SplitMix64::seed_from_u64(seed))
    }

    pub(crate) fn draw(&mut self) -> u64 {
        self.0.next_u64()
    }

    /// From `from` to below `end`.
    pub(crate) fn range(&mut self, from: u64, end: u64) -> u64 {
        from + self.draw() % (end - from)
    }

    pub(crate) fn chance(&mut self, percent: u64) -> bool {
        self.range(0, 100) < percent
    }
}

/// What goes wrong, in percent of messages and in time.
#[derive(Clone)]
pub(crate) struct Faults {
    pub(crate) drop: u64,
    pub(crate) double: u64,
    pub(crate) delay_max: Micros,
    pub(crate) store_max: Micros,
}

impl Faults {
    pub(crate) const NONE: Self = Self {
        drop: 0,
        double: 0,
        delay_max: MS,
        store_max: MS,
    };
}

pub(crate) struct Voter {
    pub(crate) peer: Option<RaftPeer>,
    pub(crate) disk: Disk,
    pub(crate) run: u64,
    /// Built from the events, as the core does.
    pub(crate) image: Image,
    pub(crate) role: QuorumRole,
    pub(crate) failed: Option<String>,
    pub(crate) fail_stores: bool,
    /// Stores wait until this is false again, and are kept here meanwhile.
    pub(crate) hold_stores: bool,
    held: Vec<Ticket>,
    /// What it said last of its new journal.
    pub(crate) newcomer: Option<Newcomer>,
    pub(crate) restored: u64,
    /// How far its clock is behind.
    pub(crate) lag: Micros,
}

enum Event {
    Frame(BrokerId, BrokerId, Bytes),
    Stored(BrokerId, u64, Ticket, Result<(), StoreFailed>),
}

pub(crate) struct Cluster {
    pub(crate) now: Micros,
    pub(crate) rng: Rng,
    pub(crate) faults: Faults,
    pub(crate) voters: BTreeMap<BrokerId, Voter>,
    pub(crate) snapshot_entries: u64,
    /// From whom to whom no frame gets through.
    pub(crate) cut: BTreeSet<(BrokerId, BrokerId)>,
    /// Every command that any voter saw committed, by index from 1.
    pub(crate) history: Vec<Arc<Command>>,
    /// Who led which term.
    pub(crate) leaders: BTreeMap<u64, BrokerId>,
    pub(crate) accepted: BTreeSet<ProposalId>,
    pub(crate) refused: BTreeSet<ProposalId>,
    pub(crate) dropped: usize,
    /// Bytes that a line from one voter to another takes in a microsecond, one frame after the other.
    pub(crate) speed: Option<u64>,
    lines: BTreeMap<(BrokerId, BrokerId), Micros>,
    pub(crate) keep_frames: bool,
    pub(crate) kept_frames: Vec<(BrokerId, BrokerId, Bytes)>,
    events: BTreeMap<(Micros, u64), Event>,
    next_event: u64,
    next_command: u64,
    trace: DefaultHasher,
}

impl Cluster {
    pub(crate) fn new(size: i32, seed: u64) -> Self {
        Self::with_snapshots(size, seed, 1000)
    }

    pub(crate) fn with_snapshots(size: i32, seed: u64, snapshot_entries: u64) -> Self {
        Self::with_speed(size, seed, snapshot_entries, None)
    }

    /// With the usual times, on a network of this speed.
    pub(crate) fn with_speed(
        size: i32,
        seed: u64,
        snapshot_entries: u64,
        speed: Option<u64>,
    ) -> Self {
        let mut cluster = Self {
            now: 0,
            rng: Rng::new(seed),
            faults: Faults::NONE,
            voters: BTreeMap::new(),
            snapshot_entries,
            cut: BTreeSet::new(),
            history: Vec::new(),
            leaders: BTreeMap::new(),
            accepted: BTreeSet::new(),
            refused: BTreeSet::new(),
            dropped: 0,
            speed,
            lines: BTreeMap::new(),
            keep_frames: false,
            kept_frames: Vec::new(),
            events: BTreeMap::new(),
            next_event: 0,
            next_command: 0,
            trace: DefaultHasher::new(),
        };
        for id in (1..=size).map(BrokerId) {
            let voter = Voter {
                peer: None,
                disk: Disk::default(),
                run: 0,
                image: Image::default(),
                role: QuorumRole::Leaderless,
                failed: None,
                fail_stores: false,
                hold_stores: false,
                held: Vec::new(),
                newcomer: None,
                restored: 0,
                lag: 0,
            };
            cluster.voters.insert(id, voter);
        }
        for id in cluster.ids() {
            cluster.start(id);
        }
        cluster
    }

    pub(crate) fn ids(&self) -> Vec<BrokerId> {
        self.voters.keys().copied().collect()
    }

    pub(crate) fn voter(&mut self, id: BrokerId) -> &mut Voter {
        self.voters.get_mut(&id).expect("a voter")
    }

    pub(crate) fn config(&mut self, id: BrokerId) -> RaftConfig {
        if self.speed.is_some() {
            let voters = self.voters.keys().copied().collect();
            return RaftConfig::new(id, voters, self.rng.draw());
        }
        RaftConfig {
            heartbeat: Duration::from_millis(50),
            election_min: Duration::from_millis(150),
            election_max: Duration::from_millis(300),
            snapshot_entries: self.snapshot_entries,
            ..RaftConfig::new(id, self.voters.keys().copied().collect(), self.rng.draw())
        }
    }

    /// Starts a voter from what is on its disk.
    pub(crate) fn start(&mut self, id: BrokerId) {
        let config = self.config(id);
        let now = Time::from_micros(self.now - self.voters[&id].lag);
        let voter = self.voter(id);
        assert!(voter.peer.is_none(), "it runs");
        voter.run += 1;
        voter.image = Image::default();
        voter.role = QuorumRole::Leaderless;
        let mut out = Vec::new();
        let saved = voter.disk.saved();
        voter.peer = Some(RaftPeer::start(config, saved, now, &mut out));
        self.outputs(id, out);
    }

    /// The process dies: of what was not answered, some prefix is on the disk.
    pub(crate) fn crash(&mut self, id: BrokerId) {
        let keep = self.rng.draw();
        let voter = self.voter(id);
        voter.peer = None;
        voter.role = QuorumRole::Leaderless;
        voter.disk.crash(keep);
        // Some notice at once that nobody listens any more.
        for (at, other) in self.ids().into_iter().enumerate() {
            let refused = keep >> (32 + at) & 1 == 0;
            let news = if refused {
                RaftEvent::Refused
            } else {
                RaftEvent::Lost
            };
            if other != id {
                self.input(other, news(id));
            }
        }
    }

    /// The disk is another, and empty.
    pub(crate) fn replace_disk(&mut self, id: BrokerId) {
        self.crash(id);
        self.voter(id).disk = Disk::default();
        self.voter(id).newcomer = None;
        self.start(id);
    }

    pub(crate) fn is_up(&self, id: BrokerId) -> bool {
        self.voters[&id].peer.is_some()
    }

    pub(crate) fn input(&mut self, id: BrokerId, input: RaftEvent) {
        let now = Time::from_micros(self.now - self.voters[&id].lag);
        let mut out = Vec::new();
        if let Some(peer) = &mut self.voter(id).peer {
            peer.step(now, input, &mut out);
        }
        self.outputs(id, out);
    }

    /// No frame passes between the two sides.
    pub(crate) fn partition(&mut self, side: &[BrokerId]) {
        self.cut.clear();
        for a in self.ids() {
            for b in self.ids() {
                if side.contains(&a) != side.contains(&b) {
                    self.cut.insert((a, b));
                }
            }
        }
    }

    pub(crate) fn heal(&mut self) {
        self.cut.clear();
        self.faults = Faults::NONE;
    }

    /// The active controller of the latest term.
    pub(crate) fn leader(&self) -> Option<BrokerId> {
        let terms = self
            .voters
            .iter()
            .filter_map(|(&id, voter)| match voter.role {
                QuorumRole::Active { term } => Some((term, id)),
                _ => None,
            });
        terms.max().map(|(_, id)| id)
    }

    pub(crate) fn is_active(&self, id: BrokerId) -> bool {
        matches!(self.voters[&id].role, QuorumRole::Active { .. })
    }

    /// Proposes a command where `at` is active.
    pub(crate) fn propose(&mut self, at: BrokerId) -> ProposalId {
        let term = match self.voters[&at].role {
            QuorumRole::Active { term } => term,
            _ => 0,
        };
        self.propose_in(at, term)
    }

    pub(crate) fn propose_in(&mut self, at: BrokerId, term: u64) -> ProposalId {
        self.next_command += 1;
        let id = ProposalId {
            broker: at,
            boot: self.voters[&at].run,
            seq: self.next_command,
        };
        let ids = ProducerIdsRecord {
            broker_id: at.0,
            count: self.next_command as i32,
            ..ProducerIdsRecord::default()
        };
        let records = vec![Record::ProducerIds(ids)];
        self.input(
            at,
            RaftEvent::Propose(
                id,
                Command {
                    id,
                    term,
                    base: None,
                    records,
                },
            ),
        );
        id
    }

    /// One event, or the next deadline.
    pub(crate) fn step(&mut self) {
        let event = self.events.first_key_value().map(|((at, _), _)| *at);
        let deadline =
            |voter: &Voter| Some(voter.peer.as_ref()?.deadline()?.as_micros() + voter.lag);
        let timer = self.voters.values().filter_map(deadline).min();
        match (event, timer) {
            (Some(event), timer) if timer.is_none_or(|timer| event <= timer) => {
                self.now = self.now.max(event);
                if let Some(((_, _), event)) = self.events.pop_first() {
                    self.deliver(event);
                }
            }
            (_, Some(timer)) => {
                self.now = self.now.max(timer);
                for id in self.ids() {
                    let due = deadline(&self.voters[&id]).is_some_and(|at| at <= self.now);
                    if due {
                        self.expire(id);
                    }
                }
            }
            _ => self.now += MS,
        }
    }

    fn expire(&mut self, id: BrokerId) {
        let now = Time::from_micros(self.now - self.voters[&id].lag);
        let mut out = Vec::new();
        if let Some(peer) = &mut self.voter(id).peer {
            peer.step(now, RaftEvent::TimersDue, &mut out);
        }
        self.outputs(id, out);
    }

    pub(crate) fn run_for(&mut self, span: Micros) {
        let end = self.now + span;
        while self.now < end {
            self.step();
        }
    }

    /// Runs until `done`, for a minute at most.
    pub(crate) fn run_until(&mut self, what: &str, done: impl Fn(&Self) -> bool) {
        let end = self.now + 60 * SECOND;
        while !done(self) {
            assert!(self.now < end, "after a minute: not {what}");
            self.step();
        }
    }

    pub(crate) fn elect(&mut self) -> BrokerId {
        self.run_until("led", |cluster| cluster.leader().is_some());
        self.leader().expect("it is led")
    }

    /// True if every voter knows what it may promise.
    pub(crate) fn all_know(&self) -> bool {
        let mut voters = self.voters.values();
        voters.all(|voter| voter.newcomer == Some(Newcomer::Knows))
    }

    pub(crate) fn all_at(&self, index: u64) -> bool {
        self.voters
            .values()
            .all(|voter| voter.image.index.0 == index)
    }

    fn deliver(&mut self, event: Event) {
        match event {
            Event::Frame(from, to, bytes) => {
                if !self.cut.contains(&(from, to)) {
                    self.input(to, RaftEvent::Frame(from, bytes));
                }
            }
            Event::Stored(id, run, ticket, result) => {
                if self.voters[&id].run == run && self.is_up(id) {
                    if result.is_ok() {
                        self.voter(id).disk.answered(ticket);
                    }
                    self.input(id, RaftEvent::Stored(ticket, result));
                }
            }
        }
    }

    fn schedule(&mut self, after: Micros, event: Event) {
        self.next_event += 1;
        self.events
            .insert((self.now + after, self.next_event), event);
    }

    fn outputs(&mut self, id: BrokerId, out: Vec<Effect>) {
        let has_news = out.iter().any(|output| matches!(output, Effect::Meta(_)));
        for output in out {
            (self.now, id).hash(&mut self.trace);
            // To print bytes would take longer than all that voters do with them.
            match &output {
                Effect::Store(_, bytes) | Effect::Rewrite(_, bytes) => bytes.hash(&mut self.trace),
                Effect::Send(to, bytes) => (to, bytes).hash(&mut self.trace),
                other => format!("{other:?}").hash(&mut self.trace),
            }
            match output {
                Effect::Store(ticket, bytes) => {
                    self.voter(id).disk.store(ticket, bytes);
                    self.answer_store(id, ticket);
                }
                Effect::Rewrite(ticket, bytes) => {
                    self.voter(id).disk.rewrite(ticket, bytes);
                    self.answer_store(id, ticket);
                }
                Effect::Send(to, bytes) => self.send(id, to, bytes),
                Effect::SendTo(..) | Effect::JoinRefused(_) => {
                    panic!("these voters have no identity")
                }
                Effect::Meta(event) => self.meta(id, event),
                Effect::Newcomer(news) => self.voter(id).newcomer = Some(news),
                Effect::Dropped(..) => self.dropped += 1,
                Effect::Failed(why) => self.voter(id).failed = Some(why),
            }
        }
        let peer = self.voters[&id].peer.as_ref();
        if let Some(term) = peer.and_then(RaftPeer::leads) {
            let leader = *self.leaders.entry(term).or_insert(id);
            assert_eq!(leader, id, "two leaders in term {term}");
        }
        let voter = &self.voters[&id];
        if let Some(peer) = &voter.peer {
            // Images may be large, and most outputs say nothing of them.
            assert_eq!(peer.image().index, voter.image.index, "an event is missing");
            if has_news {
                assert_eq!(*peer.image(), voter.image, "the events make another image");
            }
        }
    }

    /// The disk takes in what it held up, and what comes from now on.
    pub(crate) fn go_on_storing(&mut self, id: BrokerId) {
        self.voter(id).hold_stores = false;
        for ticket in std::mem::take(&mut self.voter(id).held) {
            self.voter(id).disk.answered(ticket);
            self.input(id, RaftEvent::Stored(ticket, Ok(())));
        }
    }

    fn answer_store(&mut self, id: BrokerId, ticket: Ticket) {
        if self.voters[&id].hold_stores {
            return self.voter(id).held.push(ticket);
        }
        let after = self.rng.range(0, self.faults.store_max);
        let voter = &self.voters[&id];
        let result = if voter.fail_stores {
            Err(StoreFailed("the disk is gone".into()))
        } else {
            Ok(())
        };
        let run = voter.run;
        self.schedule(after, Event::Stored(id, run, ticket, result));
    }

    fn send(&mut self, from: BrokerId, to: BrokerId, bytes: Bytes) {
        if self.keep_frames {
            self.kept_frames.push((from, to, bytes.clone()));
        }
        let copies = 1 + u64::from(self.rng.chance(self.faults.double));
        for _ in 0..copies {
            if !self.rng.chance(self.faults.drop) {
                let mut after = self.rng.range(0, self.faults.delay_max);
                if let Some(speed) = self.speed {
                    let free = self.lines.entry((from, to)).or_default();
                    *free = self.now.max(*free) + bytes.len() as u64 / speed;
                    after += *free - self.now;
                }
                self.schedule(after, Event::Frame(from, to, bytes.clone()));
            }
        }
    }

    fn meta(&mut self, id: BrokerId, event: MetaEvent) {
        match event {
            MetaEvent::Committed(index, command) => self.committed(id, index, command),
            MetaEvent::Restored(image) => {
                let committed = self.history.len() as u64;
                assert!(image.index.0 <= committed, "a snapshot of the future");
                let voter = self.voter(id);
                assert!(image.index >= voter.image.index, "a snapshot of the past");
                voter.image = (*image).clone();
                voter.restored += u64::from(image.index.0 > 0);
            }
            MetaEvent::Proposed(proposal, Outcome::Accepted(_)) => {
                self.accepted.insert(proposal);
            }
            MetaEvent::Proposed(proposal, Outcome::Refused) => {
                let committed = self.history.iter().any(|command| command.id == proposal);
                assert!(!committed, "refused, and yet committed");
                self.refused.insert(proposal);
            }
            MetaEvent::Role(role) => self.role(id, role),
            MetaEvent::WentBack(nodes) => panic!("no disk was restored, but {nodes:?} went back"),
            MetaEvent::Members(_) | MetaEvent::VotersChanged(..) => {}
        }
    }

    fn committed(&mut self, id: BrokerId, index: MetaIndex, command: Arc<Command>) {
        let at = index.0 as usize;
        match self.history.get(at - 1) {
            Some(known) => assert_eq!(*known, command, "two commands at index {at}"),
            None => {
                assert_eq!(self.history.len() + 1, at, "a gap in the history");
                assert!(
                    !self.refused.contains(&command.id),
                    "committed, but was refused"
                );
                self.history.push(command.clone());
            }
        }
        self.voter(id).image.apply_command(index, &command);
    }

    fn role(&mut self, id: BrokerId, role: QuorumRole) {
        assert_ne!(self.voters[&id].role, role, "a role is told once");
        if let QuorumRole::Active { .. } = role {
            let behind = self.voters[&id].image.index.0 < self.history.len() as u64;
            assert!(!behind, "active, but does not know all that is committed");
        }
        self.voter(id).role = role;
    }

    /// A fingerprint of all outputs and their times.
    pub(crate) fn trace(&self) -> u64 {
        self.trace.finish()
    }
}
