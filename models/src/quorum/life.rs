//! Three voters in memory, lived through step by step.

mod changes;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use highwater_core::metadata::{Command, Image, LATEST_METADATA_VERSION, METADATA_VERSION, Record};
use highwater_core::wire::Uuid;
use highwater_core::wire::generated::{FeatureLevelRecord, ProducerIdsRecord};
use highwater_core::{BrokerId, MetaEvent, MetaIndex, ProposalId, QuorumMember, QuorumRole, Time};
use highwater_raft::{Effect, Event, Identity, Newcomer, RaftConfig, RaftPeer, Saved, Ticket};

use super::network::{Befallen, Network, Weather};
use super::{CAUGHT_UP, COMPANIES, Loss, ONE_LEADER, ONE_ORDER, SAME_IMAGE, SOUND, Step, VOTERS};

/// Simulated time of a step in which nothing comes to an end.
const STEP: Duration = Duration::from_millis(1_500);

/// How often a command is proposed before voters count as stuck: a leader may be about to be deposed.
const ROUNDS: usize = 4;

/// Simulated time for a command to get around.
const SPREAD: Duration = Duration::from_millis(60);

/// A voter and its disk.
#[derive(Default)]
struct Voter {
    peer: Option<RaftPeer>,
    journal: Vec<(bool, Bytes)>,
    /// Stores that the disk has not answered.
    asked: VecDeque<(Ticket, bool, Bytes)>,
    runs: u64,
    /// Counts its disks.
    directory: u8,
    /// The disk that was replaced last.
    former_disk: Option<(u8, Vec<(bool, Bytes)>)>,
    /// None until a run has told what it begins with.
    image: Option<Image>,
    role: Option<QuorumRole>,
}

impl Voter {
    /// How many commands it knows.
    fn applied(&self) -> usize {
        self.image
            .as_ref()
            .map_or(0, |image| image.index.0 as usize)
    }

    fn saved(&self) -> Option<Saved> {
        let mut saved = Saved::default();
        for (replaces, bytes) in &self.journal {
            if *replaces {
                saved = Saved::default();
            }
            saved.replay(bytes.clone()).ok()?;
        }
        Some(saved)
    }
}

/// What has happened in a life.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Seen {
    /// Terms that had an active controller.
    pub(super) terms: usize,
    pub(super) committed: usize,
    pub(super) frames: Befallen,
    /// A voter was sent a snapshot with commands that it lacked.
    pub(super) installed: bool,
    /// A voter started from a snapshot with commands in it.
    pub(super) resumed: bool,
}

/// Three voters, lived through from their first start.
#[derive(Default)]
pub(super) struct Life {
    now: u64,
    voters: BTreeMap<BrokerId, Voter>,
    network: Network,
    snapshots: bool,
    /// If the voters may change: the nodes' `controller.quorum.voters`.
    founders: Option<BTreeSet<BrokerId>>,
    /// The committed membership, according to the latest controller.
    members: Arc<[QuorumMember]>,
    /// Voter changes that have a result.
    changes: usize,
    /// See [`Seen`].
    installed: bool,
    resumed: bool,
    /// Commands in the order in which they were committed, by whoever told first.
    history: Vec<Arc<Command>>,
    /// Who was elected, by term.
    leaders: BTreeMap<u64, BrokerId>,
    /// The same, once its image held all that was committed before.
    active: BTreeMap<u64, BrokerId>,
    proposed: u64,
    /// How often a voter has learnt what it may promise.
    informed: usize,
    /// The property that does not hold.
    pub(super) broken: Option<&'static str>,
}

impl Life {
    pub(super) fn new(snapshots: bool) -> Self {
        let mut life = Self {
            snapshots,
            ..Self::default()
        };
        for id in VOTERS {
            life.voters.insert(id, Voter::default());
            life.start(id);
        }
        // A cluster is founded by all together.
        life.pass(STEP, &VOTERS, None, |life| life.informed == VOTERS.len());
        life
    }

    pub(super) fn seen(&self) -> Seen {
        Seen {
            terms: self.active.len(),
            committed: self.history.len(),
            frames: self.network.befallen,
            installed: self.installed,
            resumed: self.resumed,
        }
    }

    fn ids(&self) -> Vec<BrokerId> {
        self.voters.keys().copied().collect()
    }

    fn start(&mut self, id: BrokerId) {
        let Some(voter) = self.voters.get_mut(&id) else {
            return;
        };
        let Some(saved) = voter.saved() else {
            self.broken = Some(SOUND);
            return;
        };
        voter.runs += 1;
        voter.image = None;
        let usual = RaftConfig::new(id, VOTERS.into(), id.0 as u64 * 1000 + voter.runs);
        let config = RaftConfig {
            heartbeat: Duration::from_millis(50),
            election_min: Duration::from_millis(100),
            election_max: Duration::from_millis(200),
            snapshot_entries: if self.snapshots {
                2
            } else {
                usual.snapshot_entries
            },
            ..usual
        };
        let config = match &self.founders {
            None => config,
            Some(founders) => RaftConfig {
                // An operator who has grown a single node lists the other controllers, so that it founds no second cluster.
                voters: founders
                    .iter()
                    .copied()
                    .filter(|_| founders.len() > 1 || voter.runs == 1)
                    .collect(),
                identity: Some(Identity {
                    directory: Uuid([voter.directory + 1; 16]),
                    address: id.to_string(),
                    is_controller: true,
                }),
                bootstrap_servers: VOTERS.iter().map(BrokerId::to_string).collect(),
                ..config
            },
        };
        let mut out = Vec::new();
        let now = Time::from_micros(self.now);
        voter.peer = Some(RaftPeer::start(config, saved, now, &mut out));
        self.take(id, out);
    }

    /// Loses power, and what `loss` says.
    fn forget(&mut self, id: BrokerId, loss: Loss) {
        if let Some(voter) = self.voters.get_mut(&id) {
            voter.peer = None;
            voter.role = None;
            let asked = std::mem::take(&mut voter.asked);
            let keep = match loss {
                Loss::Unanswered(pieces) => pieces,
                Loss::Disk | Loss::SecondDisk => {
                    voter.journal.clear();
                    0
                }
            };
            let kept = asked.into_iter().take(keep);
            voter
                .journal
                .extend(kept.map(|(_, replaces, bytes)| (replaces, bytes)));
        }
        self.network.break_off();
        for other in self.ids().into_iter().filter(|other| *other != id) {
            self.tell(other, Event::Lost(id));
        }
        self.start(id);
    }

    fn tell(&mut self, id: BrokerId, input: Event) {
        let mut out = Vec::new();
        let now = Time::from_micros(self.now);
        if let Some(peer) = self
            .voters
            .get_mut(&id)
            .and_then(|voter| voter.peer.as_mut())
        {
            peer.step(now, input, &mut out);
        }
        self.take(id, out);
    }

    fn take(&mut self, id: BrokerId, out: Vec<Effect>) {
        for output in out {
            let Some(voter) = self.voters.get_mut(&id) else {
                return;
            };
            match output {
                Effect::Store(ticket, bytes) => voter.asked.push_back((ticket, false, bytes)),
                Effect::Rewrite(ticket, bytes) => voter.asked.push_back((ticket, true, bytes)),
                Effect::Send(to, bytes) => self.network.send(self.now, id, to, bytes),
                Effect::SendTo(_, address, bytes) => {
                    self.network.send(
                        self.now,
                        id,
                        BrokerId(address.parse().expect("an address is an id")),
                        bytes,
                    );
                }
                Effect::Meta(event) => self.news(id, event),
                Effect::Newcomer(Newcomer::Knows) => self.informed += 1,
                Effect::Newcomer(Newcomer::Waits { .. }) | Effect::JoinRefused(_) => {}
                Effect::Dropped(..) | Effect::Failed(_) => {
                    // The steps do not tell why.
                    eprintln!("voter {id}: {output:?}");
                    self.broken = Some(SOUND);
                }
            }
        }
        let peer = self.voters.get(&id).and_then(|voter| voter.peer.as_ref());
        if let Some(term) = peer.and_then(RaftPeer::leads)
            && *self.leaders.entry(term).or_insert(id) != id
        {
            self.broken = Some(ONE_LEADER);
        }
    }

    fn news(&mut self, id: BrokerId, event: MetaEvent) {
        let Some(voter) = self.voters.get_mut(&id) else {
            return;
        };
        match event {
            MetaEvent::Restored(image) => {
                let (before, commands) = (voter.applied(), image.index.0 as usize);
                match voter.image.replace(Image::clone(&image)) {
                    Some(_) => self.installed |= commands > before,
                    None => self.resumed |= commands > 0,
                }
                if commands < before || *image != self.image_after(commands) {
                    self.broken = Some(SAME_IMAGE);
                }
            }
            MetaEvent::Committed(index, command) => {
                voter
                    .image
                    .get_or_insert_default()
                    .apply_command(index, &command);
                match self.history.get(index.0 as usize - 1) {
                    Some(known) if *known != command => {
                        self.broken = Some(ONE_ORDER);
                    }
                    Some(_) => {}
                    // Each is proposed once.
                    None if self.history.contains(&command) => self.broken = Some(ONE_ORDER),
                    None => self.history.push(command),
                }
            }
            MetaEvent::Role(role) => {
                voter.role = Some(role);
                if let QuorumRole::Active { term } = role {
                    self.active.insert(term, id);
                    if voter.applied() < self.history.len() {
                        self.broken = Some(CAUGHT_UP);
                    }
                }
            }
            MetaEvent::Members(members) if self.leaders.values().next_back() == Some(&id) => {
                self.members = members
            }
            MetaEvent::VotersChanged(..) => self.changes += 1,
            MetaEvent::WentBack(nodes) => panic!("no disk was restored, but {nodes:?} went back"),
            MetaEvent::Proposed(..) | MetaEvent::Members(_) => {}
        }
    }

    /// What the first so many commands make.
    fn image_after(&self, commands: usize) -> Image {
        let mut image = Image::default();
        for (index, command) in (1..).zip(&self.history).take(commands) {
            image.apply_command(MetaIndex(index), command);
        }
        image
    }

    /// Time passes until something is so; `company` talks. The disk of `silent` answers nothing.
    fn pass(
        &mut self,
        span: Duration,
        company: &[BrokerId],
        silent: Option<BrokerId>,
        until: impl Fn(&Self) -> bool,
    ) {
        let end = self.now + span.as_micros() as u64;
        while self.broken.is_none() && !until(self) {
            if self.answer_stores(silent) || self.deliver(company) {
                continue;
            }
            let due = |voter: &Voter| voter.peer.as_ref()?.deadline().map(Time::as_micros);
            let arrival = self.network.deadline();
            let Some(next) = self
                .voters
                .values()
                .filter_map(due)
                .chain(arrival)
                .min()
                .filter(|at| *at < end)
            else {
                self.now = end;
                return;
            };
            self.now = self.now.max(next);
            for id in self.ids() {
                let is_due = due(&self.voters[&id]).is_some_and(|at| at <= self.now);
                let mut out = Vec::new();
                let now = Time::from_micros(self.now);
                let peer = self
                    .voters
                    .get_mut(&id)
                    .and_then(|voter| voter.peer.as_mut());
                if let Some(peer) = peer.filter(|_| is_due) {
                    peer.step(now, Event::TimersDue, &mut out);
                }
                self.take(id, out);
            }
        }
    }

    fn answer_stores(&mut self, silent: Option<BrokerId>) -> bool {
        let asked = |(id, voter): (&BrokerId, &Voter)| {
            (Some(*id) != silent && !voter.asked.is_empty()).then_some(*id)
        };
        let Some(id) = self.voters.iter().find_map(asked) else {
            return false;
        };
        let next = self.voters.get_mut(&id).and_then(|voter| {
            let (ticket, replaces, bytes) = voter.asked.pop_front()?;
            voter.journal.push((replaces, bytes));
            Some(ticket)
        });
        if let Some(ticket) = next {
            self.tell(id, Event::Stored(ticket, Ok(())));
        }
        true
    }

    fn deliver(&mut self, company: &[BrokerId]) -> bool {
        let Some(frame) = self.network.take(self.now) else {
            return false;
        };
        if !self.network.connects(&frame, company) {
            self.tell(frame.from, Event::Lost(frame.to));
        } else if self.network.hands_over(&frame) {
            self.tell(frame.to, Event::Frame(frame.from, frame.bytes));
        }
        true
    }

    /// Whoever of `company` is active in the latest term that had a controller: one that was deposed may not know it.
    fn controller(&self, company: &[BrokerId]) -> Option<(u64, BrokerId)> {
        let latest = self.active.keys().next_back().copied();
        let active = |id: &BrokerId| match self.voters[id].role {
            Some(QuorumRole::Active { term }) if Some(term) == latest => Some((term, *id)),
            _ => None,
        };
        company.iter().find_map(active)
    }

    pub(super) fn step(&mut self, step: Step) {
        let company = COMPANIES[step.company];
        self.network.weather = step.weather;
        let silent = match step.forgets {
            Some((id, Loss::Unanswered(_))) => Some(id),
            Some((id, loss @ Loss::SecondDisk)) => {
                let informed = self.informed;
                self.pass(STEP, company, None, |life| life.informed > informed);
                return self.forget(id, loss);
            }
            Some((_, Loss::Disk)) | None => None,
        };
        let led = |life: &Self| life.controller(company).is_some();
        self.pass(STEP, company, silent, led);
        if step.proposes
            && let Some((term, id)) = self.controller(company)
        {
            let committed = self.history.len();
            self.propose(id, term);
            // The next step may separate who knows it from who does not know it yet.
            self.pass(SPREAD, company, silent, |life| {
                life.history.len() > committed
            });
        } else {
            self.pass(SPREAD, company, silent, |_| false);
        }
        if let Some((id, loss)) = step.forgets {
            self.forget(id, loss);
        }
    }

    /// True if `steps` have led into no dead end. First those who talked last must get on without the third, whom they
    /// may still hear, then all with one another.
    pub(super) fn recovers(&mut self, steps: &[Step]) -> bool {
        if self.network.weather != Weather::OneWay {
            self.network.weather = Weather::Fair;
        }
        // Who has lost its disk rightly waits for both others, and for good if what is committed may be gone with a second.
        let replaced = steps.iter().filter(|step| step.replaces_disk()).count();
        let last = steps.last().filter(|_| replaced == 0);
        last.is_none_or(|step| self.gets_on(COMPANIES[step.company]))
            && (self.gets_on(&VOTERS) || replaced > 1)
    }

    /// True if one of `company` becomes active, and all of them apply what it proposes.
    fn gets_on(&mut self, company: &[BrokerId]) -> bool {
        let before = self.proposed;
        let is_well = |life: &Self| {
            let knows_all = |id| life.voters[id].applied() == life.history.len();
            life.history.last().is_some_and(|last| last.id.seq > before)
                && company.iter().all(knows_all)
        };
        (0..ROUNDS).any(|_| {
            self.pass(STEP, company, None, |life| {
                life.controller(company).is_some()
            });
            if let Some((term, id)) = self.controller(company) {
                self.propose(id, term);
                self.pass(STEP, company, None, is_well);
            }
            is_well(self)
        })
    }

    fn propose(&mut self, id: BrokerId, term: u64) {
        self.proposed += 1;
        let proposal = ProposalId {
            broker: id,
            boot: self.voters[&id].runs,
            seq: self.proposed,
        };
        let ids = ProducerIdsRecord {
            broker_id: id.0,
            count: self.proposed as i32,
            ..ProducerIdsRecord::default()
        };
        let level = self.founders.as_ref().map(|_| FeatureLevelRecord {
            name: METADATA_VERSION.into(),
            level: LATEST_METADATA_VERSION,
            ..FeatureLevelRecord::default()
        });
        let command = Command {
            base: None,
            id: proposal,
            term,
            records: level
                .map(Record::FeatureLevel)
                .into_iter()
                .chain([Record::ProducerIds(ids)])
                .collect(),
        };
        self.tell(id, Event::Propose(proposal, command));
    }
}
