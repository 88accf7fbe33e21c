//! The peer: inputs go in, openraft runs until it has nothing to do, outputs come out.

mod forks;
mod members;

use std::cell::RefCell;
use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use highwater_core::metadata::{Command, Image};
use highwater_core::{
    BrokerId, MetaEvent, Outcome, ProposalId, QuorumMember, QuorumRole, Time, mutant,
};
use openraft::alias::WatchReceiverOf;
use openraft::async_runtime::WatchReceiver as _;
use openraft::errors::ClientWriteError;
use openraft::impls::OneshotResponder;
use openraft::{Raft, RaftMetrics, ServerState};

use crate::backoff::ElectionBackoff;
use crate::codec::Malformed;
use crate::config::{RaftConfig, Start};
use crate::echo::Echoes;
use crate::frame::{self, Correlation, Frame, Introduction, Request, Response};
use crate::hearing::Hearing;
use crate::join::Joiner;
use crate::journal::Saved;
use crate::machine::Machine;
use crate::network::{Calls, Network};
use crate::output::{Effect, Event, Outbox};
use crate::promise::{self, Promise};
use crate::reconfigure::Reconfigurer;
use crate::repeats::Told;
use crate::routes::Routes;
use crate::runtime::{Executor, Instant};
use crate::serve::{State, serve};
use crate::storage::Journal;
use crate::succession::{self, Succession};
use crate::types::{Proposal, Types, broker, node};

/// A voter of the metadata quorum. It has no clock, no disk and no network: see [`Event`] and [`Effect`].
pub struct RaftPeer {
    /// None once the peer has failed.
    running: Option<Running>,
    image: Arc<Image>,
}

struct Running {
    me: BrokerId,
    config: RaftConfig,
    joiner: Option<Joiner>,
    /// The bootstrap servers of a cluster that this node has just founded.
    founders: BTreeSet<BrokerId>,
    /// Present while this node is the active leader.
    reconfigurer: Option<Reconfigurer>,
    executor: Rc<Executor>,
    raft: Raft<Types, Machine>,
    metrics: WatchReceiverOf<Types, RaftMetrics<Types>>,
    machine: Machine,
    journal: Journal,
    calls: Calls,
    network: Network,
    outbox: Outbox,
    role: QuorumRole,
    started: Instant,
    /// While the journal stands still: what this voter was told meanwhile.
    stands_still: Option<Told>,
    /// When the journal last stood still.
    stood_still: Option<Instant>,
    succession: Succession,
    backoff: ElectionBackoff,
    /// The longest time between two calls of [`Self::settle`], which also checks timeouts that have no timer of their own.
    poll_interval: Duration,
    /// How long a majority's response keeps openraft's leader lease valid.
    lease: Duration,
    /// When this voter last heard from a leader, or from a majority as the leader.
    contact: Option<Instant>,
    /// How long without such contact means that the quorum is lost.
    contact_timeout: Duration,
    /// The first commit index that a leader has reported since the start.
    first_commit: Option<u64>,
    /// Proposals that wait for a valid lease, in order, each with its deadline.
    proposals: VecDeque<(ProposalId, Command, Instant)>,
    /// The index of the last snapshot that [`Self::limit_log_bytes`] has seen.
    snapshot: Option<u64>,
    forks: forks::Forks,
    echoes: Echoes,
}

/// What comes with a request.
struct Envelope {
    from: BrokerId,
    reply_to: String,
    correlation: Correlation,
    introduction: Option<Introduction>,
    /// See [`Echoes::on_received`].
    is_overtaken: bool,
}

impl RaftPeer {
    /// Starts from what the journal held: the first news is the image of its snapshot, or an empty one. An empty journal
    /// founds the cluster: every voter may do so at the same time, as all write the same first entry. But it promises nothing
    /// before it has heard from the others whether there was another journal before.
    pub fn start(
        config: RaftConfig,
        saved: Saved,
        now: impl Into<Start>,
        out: &mut Vec<Effect>,
    ) -> Self {
        let started = Running::start(config, saved, now.into());
        let mut peer = Self {
            running: None,
            image: Arc::default(),
        };
        match started {
            Ok(running) => {
                peer.running = Some(running);
                peer.settle(out);
            }
            Err(why) => out.push(Effect::Failed(why)),
        }
        peer
    }

    /// Takes one input to its end. After [`Effect::Failed`], nothing has an effect any more.
    pub fn step(&mut self, now: Time, event: Event, out: &mut Vec<Effect>) {
        let Some(running) = &mut self.running else {
            return;
        };
        running.executor.advance(now.into());
        match event {
            Event::TimersDue => {}
            Event::Stored(ticket, Ok(())) => running.journal.stored(ticket, running.executor.now()),
            Event::Stored(_, Err(failed)) => {
                running.outbox.push(Effect::Failed(failed.to_string()));
            }
            Event::Frame(from, bytes) => running.frame(from, bytes),
            Event::Lost(peer) => running.calls.lost(peer),
            Event::Refused(peer) => {
                running.calls.lost(peer);
                if running.role == (QuorumRole::Follows { controller: peer }) {
                    running.succession.suspect(
                        running.journal.roster().voters(),
                        peer,
                        running.executor.now(),
                    );
                }
            }
            Event::Yield => running.yield_lead(),
            Event::Propose(id, command) => running.propose(id, command),
            Event::ChangeVoters(id, change) => running.change_voters(id, change),
        }
        self.settle(out);
    }

    /// Returns when the next [`Event::TimersDue`] is due.
    pub fn deadline(&self) -> Option<Time> {
        let running = self.running.as_ref()?;
        let now = running.executor.now();
        let still = running.journal.stands_still_at().filter(|at| *at > now);
        let succession = running.succession.deadline();
        let deadlines = [
            running.executor.deadline(),
            Some(now + running.poll_interval),
            running.backoff.deadline().filter(|at| *at > now),
            still,
            succession,
            running.joiner.as_ref().map(Joiner::deadline),
        ];
        deadlines.into_iter().flatten().min().map(Time::from)
    }

    /// The image as of the last [`MetaEvent::Committed`] or [`MetaEvent::Restored`].
    pub fn image(&self) -> Arc<Image> {
        let machine = self.running.as_ref().map(|running| running.machine.image());
        machine.unwrap_or_else(|| self.image.clone())
    }

    /// The term that this voter leads, as far as it knows. It may not be active yet: see [`MetaEvent::Role`].
    pub fn leads(&self) -> Option<u64> {
        self.running.as_ref()?.leads()
    }

    /// Returns the term and the index of the last entry of the metadata log.
    pub fn last_entry(&self) -> Option<(u64, u64)> {
        let last = self.running.as_ref()?.journal.last()?;
        Some((last.leader_id.term, last.index))
    }

    /// Returns true if the quorum has worked recently: this voter heard from a leader, or led and heard from a majority.
    /// An ordinary failover is too short to make it false.
    pub fn has_quorum(&self) -> bool {
        self.running.as_ref().is_some_and(|running| {
            let is_recent = |at| running.executor.now() < at + running.contact_timeout;
            running.is_alone() || running.contact.is_some_and(is_recent)
        })
    }

    /// Returns true once this node has applied all that a leader had committed at some moment since this node's start.
    pub fn has_caught_up(&self) -> bool {
        self.running.as_ref().is_some_and(|running| {
            let applied = running
                .metrics
                .borrow_watched()
                .last_applied
                .map(|id| id.index);
            running.first_commit.is_some() && applied >= running.first_commit
        })
    }

    /// Returns true if the addresses in a [`MetaEvent::Members`] may be contacted. If this node has another address than is recorded
    /// there, it may be a copy, and they may belong to the original cluster.
    pub fn trusts_addresses(&self, members: &[QuorumMember]) -> bool {
        self.running.as_ref().is_some_and(|running| {
            let (roster, routes) = (running.journal.roster(), &running.network.routes);
            let mine = members.iter().find(|member| member.id == running.me);
            let recorded = mine.map_or("", |member| &member.address);
            let is_outdated = recorded.is_empty() && !roster.address(running.me).is_empty();
            !routes.has_moved(&roster) && routes.is_home(recorded) && !is_outdated
        })
    }

    /// Ignores all further events.
    pub(crate) fn stop(&mut self) {
        self.image = self.image();
        self.running = None;
    }

    fn settle(&mut self, out: &mut Vec<Effect>) {
        let Some(running) = &mut self.running else {
            return;
        };
        running.settle();
        let failed = running.outbox.failed();
        let first = out.len();
        running.outbox.drain(out);
        running.echoes.number(&mut out[first..]);
        if failed {
            // What openraft does about the failure is of no interest.
            self.stop();
        }
    }
}

impl Running {
    fn start(config: RaftConfig, saved: Saved, start: Start) -> Result<Self, String> {
        let options = config.check()?;
        if let Some(witness) = saved.fork_witness {
            return Err(forks::went_back(witness));
        }
        // Longer than a heartbeat interval, so that it causes no wake-up in a healthy quorum.
        let poll_interval = Duration::from_millis(options.heartbeat_interval) * 5 / 4;
        let is_new = saved.is_empty();
        let roster = saved.roster();
        if config.identity.is_none()
            && !roster.voters().is_empty()
            && *roster.voters() != config.voters
        {
            return Err(format!(
                "the cluster's voters are {:?}, but controller.quorum.voters has {:?} and this node has no controller listener: \
                 restore both settings",
                roster.voters(),
                config.voters
            ));
        }
        let executor = Executor::new(config.seed, start.mono.into());
        executor.grace.set(config.request_timeout);
        let outbox = Outbox::default();
        let journal = Journal::new(saved, &config, start, outbox.clone());
        let machine = Machine::new(journal.clone(), outbox.clone());
        let calls = Calls::new(executor.draw());
        let network = Network {
            me: config.id,
            routes: Routes::new(&config),
            calls: calls.clone(),
            outbox: outbox.clone(),
            pause: config.heartbeat,
            request_timeout: config.request_timeout,
            journal: journal.clone(),
            hearing: Hearing::new(&config),
        };
        // Who is alone has nobody to ask, and made promises to nobody.
        let may_have_lost_journal = is_new && !config.is_standalone();
        mutant!(VoteWithoutJournal => may_have_lost_journal = false);
        if may_have_lost_journal {
            let promise = executor.within(|| journal.promise(Promise::Nothing));
            promise.map_err(|error| error.to_string())?;
        }
        if journal.may() == Promise::Nothing && config.is_static_voter() {
            let others = config.voters.iter().filter(|id| **id != config.id);
            let links = others.map(|id| network.link(*id)).collect();
            let (journal, outbox) = (journal.clone(), outbox.clone());
            executor.spawn(promise::find_out(links, journal, outbox, config.heartbeat));
        }
        let started = Rc::new(RefCell::new(None));
        let (slot, log, sm) = (started.clone(), journal.clone(), machine.clone());
        let links = network.clone();
        executor.spawn(async move {
            let raft = Raft::new(node(config.id), Arc::new(options), links, log, sm).await;
            slot.replace(Some(raft));
        });
        executor.run();
        let raft: Raft<Types, Machine> = started
            .take()
            .ok_or("internal error: reading the in-memory metadata log did not complete")?
            .map_err(|fatal| fatal.to_string())?;
        let running = Self {
            succession: Succession::new(config.id, config.heartbeat),
            backoff: ElectionBackoff::new(&config),
            started: executor.now(),
            poll_interval,
            lease: config.election_max,
            contact: None,
            first_commit: None,
            contact_timeout: config.election_max * 2 + config.slowest_fsync(),
            proposals: VecDeque::new(),
            snapshot: None,
            forks: forks::Forks::default(),
            echoes: Echoes::new(journal.process()),
            me: config.id,
            joiner: Joiner::new(&config, config.seed, executor.now(), outbox.clone()),
            founders: BTreeSet::new(),
            reconfigurer: None,
            config,
            metrics: executor.within(|| raft.metrics()),
            executor,
            raft,
            machine,
            journal,
            calls,
            network,
            outbox,
            role: QuorumRole::Leaderless,
            stands_still: None,
            stood_still: None,
        };
        if running.is_alone() && running.may_stand() {
            running.check_sole_voter()?;
            let raft = running.raft.clone();
            // The only voter need not wait for an election timeout. A failure of openraft shows in its metrics.
            running
                .executor
                .spawn(async move { drop(raft.trigger().elect(false).await) });
        }
        Ok(running)
    }

    fn frame(&mut self, from: BrokerId, bytes: Bytes) {
        let roster = self.journal.roster();
        let is_known =
            from != self.me && (roster.get(from).is_some() || self.config.voters.contains(&from));
        if is_known {
            self.succession.heard(from, self.executor.now());
        }
        let is_dynamic = self.joiner.is_some() && from.0 >= 0;
        let decoded = frame::split_echo(bytes)
            .and_then(|(echo, bytes)| Ok((echo, Frame::decode_introduced(from, bytes)?)));
        let (echo, (frame, introduction)) = match decoded {
            Ok(decoded) => decoded,
            Err(malformed) => return self.outbox.push(Effect::Dropped(from, malformed)),
        };
        if echo.is_some_and(|echo| self.echoes.proves_revert(echo)) {
            return self.halt(from);
        }
        let is_overtaken =
            echo.is_some_and(|echo| is_known && self.echoes.on_received(from, echo.own));
        let envelope = |reply_to, correlation| Envelope {
            from,
            reply_to,
            correlation,
            introduction,
            is_overtaken,
        };
        match frame {
            Frame::Request(correlation, request) if is_known => {
                let reply_to = self.network.routes.address(&roster, from);
                self.request(envelope(reply_to, correlation), request)
            }
            Frame::Routed(route, correlation, request) if is_dynamic && from != self.me => {
                let (routes, now) = (&self.network.routes, self.executor.now());
                let sender = (from, &*route.reply_to);
                let is_twin = matches!(request, Request::Vote(_) | Request::PreVote(_))
                    && routes.may_be_twin(&roster, sender, (self.started, now), self.lease * 2);
                if self.is_own_directory(route.directory) && !is_twin {
                    routes.learn(&roster, from, &route.reply_to, now);
                    self.request(envelope(route.reply_to, correlation), request);
                }
            }
            Frame::Response(correlation, response) if is_known || is_dynamic => {
                if is_known && matches!(response, Response::HistoryNeeded) {
                    self.echoes.enable(from);
                }
                self.calls.answer(from, correlation, response)
            }
            Frame::Join(correlation, request) if is_dynamic => {
                self.on_join(from, correlation, request)
            }
            Frame::Joined(correlation, response) if is_dynamic => {
                self.on_join_response(from, correlation, response)
            }
            _ => self.outbox.push(Effect::Dropped(
                from,
                Malformed::Nonsense("the sender is not one of the other voters"),
            )),
        }
    }

    fn request(&mut self, mut envelope: Envelope, request: Request) {
        if !self.may_serve(&mut envelope, &request) {
            return;
        }
        let (from, correlation, reply_to) =
            (envelope.from, envelope.correlation, envelope.reply_to);
        if let Request::Append(append) = &request
            && Some(append.vote) >= self.journal.vote()
        {
            self.contact = Some(self.executor.now());
            // A new leader knows what earlier ones committed only once it has committed an entry of its own.
            let commit = append
                .leader_commit
                .filter(|id| id.leader_id.term == append.vote.leader_id.term);
            self.first_commit = self.first_commit.or_else(|| commit.map(|id| id.index));
        }
        if self.would_pile_up(&request)
            || matches!(request, Request::Stand(..)) && !self.may_stand()
        {
            return;
        }
        if let Request::PreVote(request) = &request
            && from < self.me
            && request.last_log_id >= self.journal.last()
            && !promise::is_question(request)
        {
            self.backoff.defer(&self.calls);
        }
        let (raft, outbox) = (self.raft.clone(), self.outbox.clone());
        let state = State {
            may: self.journal.may(),
            vote: self.journal.vote(),
            forgot: self.journal.has_forgotten(),
            misses_leader: self.misses_leader(),
            must_join: self.must_join(from),
        };
        self.executor.spawn(async move {
            let Some(response) = serve(&raft, state, request).await else {
                return;
            };
            if let Ok(bytes) = frame::response(correlation, &response) {
                outbox.send(from, &reply_to, bytes);
            }
        });
    }

    /// True if this would only wait for the disk, and be asked again and again meanwhile.
    fn would_pile_up(&mut self, request: &Request) -> bool {
        let Some(told) = &mut self.stands_still else {
            return false;
        };
        self.journal.votes() || told.is_repeated(request, self.journal.last())
    }

    /// Asks another voter to lead.
    fn yield_lead(&mut self) {
        let metrics = self.metrics.borrow_watched();
        let next = succession::successor(&metrics, self.me);
        if let Some(next) = next.filter(|_| metrics.state == ServerState::Leader) {
            self.succession.yields(self.executor.now());
            self.network
                .link(next)
                .notify(&Request::Stand(metrics.vote, self.journal.last()));
        }
    }

    /// The leader has died, as it seems: this voter is to take its place.
    fn succeed(&self, leader: BrokerId) {
        let metrics = self.metrics.borrow_watched();
        if metrics.current_leader == Some(node(leader)) && self.may_stand() {
            let roster = self.journal.roster();
            let others = roster.voters().iter().copied();
            let others = others.filter(|id| *id != self.me && *id != leader);
            let links = others.map(|id| self.network.link(id)).collect();
            let (may, last) = (self.journal.may(), self.journal.last());
            self.executor
                .within(|| succession::succeed(&self.raft, may, metrics.vote, links, last));
        }
    }

    fn misses_leader(&self) -> bool {
        let leader = self.metrics.borrow_watched().current_leader.map(broker);
        leader.is_some_and(|leader| {
            leader != self.me && self.succession.misses(leader, self.executor.now())
        })
    }

    fn propose(&mut self, id: ProposalId, command: Command) {
        let term = command.term;
        // What has no bytes can be neither stored nor sent.
        let yields = self.succession.is_yielding(self.executor.now());
        if yields || self.role != (QuorumRole::Active { term }) || command.encode().is_err() {
            self.outbox.meta(MetaEvent::Proposed(id, Outcome::Refused));
            return;
        }
        let deadline = self.executor.now() + self.network.request_timeout;
        self.proposals.push_back((id, command, deadline));
    }

    /// Passes waiting proposals to openraft. It refuses them while its lease is expired, and the lease expires whenever the
    /// followers' responses wait for a slow fsync. So a proposal waits for the next response, up to its deadline.
    fn submit_proposals(&mut self) {
        if self.proposals.is_empty() {
            return;
        }
        let now = self.executor.now();
        let acked = self.metrics.borrow_watched().last_quorum_acked;
        let has_lease = acked.is_some_and(|at| now < at.into_inner() + self.lease);
        let can_wait = !has_lease && !self.is_alone() && self.leads().is_some();
        let is_due = |(.., deadline): &mut (_, _, Instant)| !can_wait || *deadline <= now;
        while let Some((id, command, _)) = self.proposals.pop_front_if(is_due) {
            self.submit(id, command);
        }
        self.executor.run();
    }

    fn submit(&self, id: ProposalId, command: Command) {
        let term = command.term;
        let (raft, outbox) = (self.raft.clone(), self.outbox.clone());
        self.executor.spawn(async move {
            let (responder, done) = OneshotResponder::new_pair();
            let command = Proposal(Arc::new(command));
            // A vote may be on its way to the disk, and the term at its end when openraft looks at this.
            let write = raft.write(command).with_leader(term).responder(responder);
            if write.await.is_err() {
                return;
            }
            // The machine tells of success; after any other error the command may be committed all the same.
            if let Ok(Err(ClientWriteError::ForwardToLeader(_))) = done.await {
                outbox.meta(MetaEvent::Proposed(id, Outcome::Refused));
            }
        });
    }

    /// Snapshots and purges by size. openraft counts only entries, and the whole log is in memory.
    fn limit_log_bytes(&mut self) {
        let limit = self.config.snapshot_bytes();
        let snapshot = self.metrics.borrow_watched().snapshot.map(|id| id.index);
        let is_new = std::mem::replace(&mut self.snapshot, snapshot) != snapshot;
        let purge = snapshot.filter(|_| is_new);
        let purge = purge.and_then(|index| self.journal.purge_point(index, limit));
        let is_due = self.machine.unsnapshotted_bytes() > limit;
        if purge.is_none() && !is_due {
            return;
        }
        let raft = self.raft.clone();
        // A failure of openraft shows in its metrics.
        self.executor.spawn(async move {
            if let Some(upto) = purge {
                drop(raft.trigger().purge_log(upto).await);
            }
            if is_due {
                drop(raft.trigger().snapshot().await);
            }
        });
        self.executor.run();
    }

    fn settle(&mut self) {
        if let Some(leader) = self.succession.due(self.executor.now()) {
            self.succeed(leader);
        }
        self.executor.run();
        self.maybe_found();
        self.submit_proposals();
        self.limit_log_bytes();
        let may_elect =
            self.backoff.allows_election(&self.journal, &self.executor) && self.may_stand();
        if self.raft.runtime_config().is_elect_enabled() != may_elect {
            // This wakes openraft, which starts an election that is already due.
            self.raft.runtime_config().elect(may_elect);
            self.executor.run();
        }
        let failure = {
            let metrics = self.metrics.borrow_watched();
            metrics
                .running_state
                .as_ref()
                .err()
                .map(ToString::to_string)
        };
        if let Some(failure) = failure {
            if !self.outbox.failed() {
                self.outbox.push(Effect::Failed(failure));
            }
            return;
        }
        let stands_still = self.executor.within(|| self.journal.stands_still());
        if stands_still {
            if self.stands_still.is_none() {
                self.stands_still = Some(Told::default());
                self.yield_lead();
            }
            self.stood_still = Some(self.executor.now());
        } else {
            self.stands_still = None;
        }
        if self.leads().is_some() {
            self.contact = self.contact.max(
                self.network
                    .hearing
                    .answered_by_majority(&self.journal.roster()),
            );
        }
        let role = self.current_role();
        if role != self.role {
            self.role = role;
            self.outbox.meta(MetaEvent::Role(role));
            self.reset_reconfigurer();
        }
        self.update_history();
        self.update_membership();
    }

    fn leads(&self) -> Option<u64> {
        let metrics = self.metrics.borrow_watched();
        (metrics.state == ServerState::Leader).then_some(metrics.current_term)
    }

    /// Whether the others may have given this leader up, because its journal stood still: until a majority answers what it
    /// said after that.
    fn is_given_up(&self) -> bool {
        let acked = self.metrics.borrow_watched().last_quorum_acked;
        let acked = acked.map(|at| at.into_inner());
        !self.is_alone() && self.stood_still.is_some_and(|at| acked <= Some(at))
    }

    fn current_role(&self) -> QuorumRole {
        if let Some(term) = self.leads() {
            if self.is_given_up() || self.journal.has_gone_back() {
                return QuorumRole::Leaderless;
            }
            // A leader's own blank entry is the first of its term. Once that is applied, so is everything that
            // earlier leaders committed (section 8 of the Raft paper).
            let caught_up = self.machine.term() == Some(term);
            mutant!(ActiveBeforeCaughtUp => caught_up = true);
            return if caught_up {
                QuorumRole::Active { term }
            } else {
                QuorumRole::Leaderless
            };
        }
        match self.metrics.borrow_watched().current_leader {
            Some(leader) if leader != node(self.me) => QuorumRole::Follows {
                controller: broker(leader),
            },
            _ => QuorumRole::Leaderless,
        }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.executor.clear();
    }
}

#[cfg(test)]
mod tests;
