//! openraft's network: a call leaves as a frame, and waits for the frame that answers it.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use highwater_core::metadata::Image;
use highwater_core::wire::WireError;
use highwater_core::{BrokerId, mutant};
use openraft::async_runtime::{AsyncRuntime as _, Oneshot as _, OneshotSender as _, Select2};
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Timeout, Unreachable};
use openraft::network::{Backoff, RPCOption, RPCTypes, RaftNetworkFactory, RaftNetworkV2};
use openraft::raft::{AppendError, AppendResult};

use crate::codec::Snapshot;
use crate::frame::{self, Correlation, Introduction, Request, Response, Route};
use crate::hearing::Hearing;
use crate::history::History;
use crate::membership::Member;
use crate::output::Outbox;
use crate::promise;
use crate::routes::Routes;
use crate::runtime::{Executor, Oneshot, Runtime, Sender};
use crate::storage::Journal;
use crate::types::{
    AppendRequest, AppendResponse, LogId, NodeId, SnapshotMeta, SnapshotResponse, Types, Vote,
    VoteRequest, VoteResponse, broker, last_log_id, node,
};

/// Calls that wait for an answer.
#[derive(Clone)]
pub(crate) struct Calls(Rc<RefCell<Waiting>>);

struct Waiting {
    next: Correlation,
    calls: BTreeMap<Correlation, Pending>,
    /// The followers that have asked for this node's history, and so can read an [`Introduction`].
    introduced: BTreeSet<BrokerId>,
}

struct Pending {
    to: BrokerId,
    is_pre_vote: bool,
    answer: Sender<Response>,
}

impl Calls {
    /// Correlation ids count up from `first`, which must differ from run to run: an answer to an earlier run of this
    /// voter is no answer to this one.
    pub(crate) fn new(first: Correlation) -> Self {
        Self(Rc::new(RefCell::new(Waiting {
            next: first,
            calls: BTreeMap::new(),
            introduced: BTreeSet::new(),
        })))
    }

    fn begin(&self, pending: Pending) -> Call {
        let mut waiting = self.0.borrow_mut();
        let correlation = waiting.next;
        waiting.next = correlation.wrapping_add(1);
        waiting.calls.insert(correlation, pending);
        Call {
            calls: self.clone(),
            correlation,
        }
    }

    /// An answer has come: to nobody, if it is late or if another voter was asked.
    pub(crate) fn answer(&self, from: BrokerId, correlation: Correlation, response: Response) {
        let mut waiting = self.0.borrow_mut();
        let asked = waiting.calls.get(&correlation).map(|call| call.to);
        if asked == Some(from)
            && let Some(Pending { answer, .. }) = waiting.calls.remove(&correlation)
        {
            // The caller may have given up in this very turn.
            let _ = answer.send(response);
        }
    }

    /// No answer of this voter will come any more.
    pub(crate) fn lost(&self, peer: BrokerId) {
        self.0.borrow_mut().calls.retain(|_, call| call.to != peer);
    }

    /// Fails this voter's pre-votes that wait for a response. Returns true if there were any.
    pub(crate) fn abandon_pre_votes(&self) -> bool {
        let calls = &mut self.0.borrow_mut().calls;
        let before = calls.len();
        calls.retain(|_, call| !call.is_pre_vote);
        calls.len() < before
    }
}

/// A call that waits; it is forgotten when the caller gives up.
struct Call {
    calls: Calls,
    correlation: Correlation,
}

impl Drop for Call {
    fn drop(&mut self) {
        self.calls.0.borrow_mut().calls.remove(&self.correlation);
    }
}

/// Makes the links to the other voters.
#[derive(Clone)]
pub(crate) struct Network {
    pub(crate) me: BrokerId,
    pub(crate) routes: Routes,
    pub(crate) calls: Calls,
    pub(crate) outbox: Outbox,
    /// How long to leave alone a voter that cannot be reached.
    pub(crate) pause: Duration,
    pub(crate) request_timeout: Duration,
    pub(crate) journal: Journal,
    pub(crate) hearing: Hearing,
}

impl Network {
    pub(crate) fn link(&self, peer: BrokerId) -> Link {
        Link {
            me: self.me,
            routes: self.routes.clone(),
            peer,
            calls: self.calls.clone(),
            outbox: self.outbox.clone(),
            pause: self.pause,
            request_timeout: self.request_timeout,
            journal: self.journal.clone(),
            hearing: self.hearing.clone(),
        }
    }
}

impl RaftNetworkFactory<Types> for Network {
    type Network = Link;

    async fn new_client(&mut self, target: NodeId, _: &Member) -> Link {
        self.link(broker(target))
    }
}

/// The way to one voter.
pub(crate) struct Link {
    me: BrokerId,
    routes: Routes,
    pub(crate) peer: BrokerId,
    calls: Calls,
    outbox: Outbox,
    pause: Duration,
    request_timeout: Duration,
    journal: Journal,
    hearing: Hearing,
}

impl Link {
    /// Returns the peer's address and the frame for a request.
    fn encode(
        &self,
        correlation: Correlation,
        request: &Request,
        history: Option<History>,
    ) -> Result<(String, Bytes), WireError> {
        let roster = self.journal.roster();
        let route = roster
            .get(self.peer)
            .filter(|member| member.is_pinned)
            .map(|member| Route {
                directory: member.directory,
                reply_to: self.routes.own().to_owned(),
            });
        let mut frame = frame::request(correlation, route.as_ref(), request)?;
        if request.leader().is_some() && self.calls.0.borrow().introduced.contains(&self.peer) {
            let process = self.journal.process();
            frame = frame::introduced(&Introduction { process, history }, &frame)?;
        }
        Ok((self.routes.address(&roster, self.peer), frame))
    }

    /// Sends a request that has no response.
    pub(crate) fn notify(&self, request: &Request) {
        if let Ok((address, frame)) = self.encode(0, request, None) {
            self.outbox.send(self.peer, &address, frame);
        }
    }

    /// Asks what vote and what log the other has, with a candidacy that nobody supports.
    pub(crate) async fn ask(&self, limit: Duration) -> Option<VoteResponse> {
        let question = Request::PreVote(promise::question(self.me));
        let option = RPCOption::new(limit);
        match self.call(&question, RPCTypes::Vote, &option).await {
            Ok(Response::Vote(answer)) => Some(answer),
            _ => None,
        }
    }

    /// Asks whether the other would have this voter take the place of a leader that seems to have died.
    pub(crate) async fn supports(&self, vote: Vote, last: Option<LogId>) -> bool {
        let question = VoteRequest {
            leadership_transfer_from: Some(vote),
            ..VoteRequest::new(vote, last)
        };
        let (question, option) = (Request::PreVote(question), RPCOption::new(self.pause));
        let answer = self.call(&question, RPCTypes::Vote, &option).await;
        matches!(answer, Ok(Response::Vote(answer)) if answer.vote_granted)
    }

    /// Whoever may not vote for a candidate may not be that candidate.
    fn may_stand(&self, request: &VoteRequest) -> Result<(), RPCError<Types>> {
        if self.journal.may().votes(request) {
            return Ok(());
        }
        Err(
            Unreachable::from_string("this voter lost its metadata log, and may not vote yet")
                .into(),
        )
    }

    /// Returns why this voter must not send now, so that the others elect a leader without it.
    fn must_be_silent(&self, action: RPCTypes) -> Option<&'static str> {
        if self.journal.has_gone_back() {
            return Some("this node went back in time");
        }
        if self.journal.stands_still() {
            return Some("writes to the metadata log are stalled");
        }
        // A candidate is no leader, and must be heard.
        let leads = !matches!(action, RPCTypes::Vote);
        (leads
            && self
                .hearing
                .rests(&self.journal.roster(), Executor::current().now()))
        .then_some("no majority of the voters responds")
    }

    /// Sends a request, and again with this leader's history if the follower asks for that.
    async fn call(
        &self,
        request: &Request,
        action: RPCTypes,
        option: &RPCOption,
    ) -> Result<Response, RPCError<Types>> {
        let response = self.exchange(request, None, action, option).await?;
        let (Response::HistoryNeeded, Some(vote)) = (&response, request.leader()) else {
            return Ok(response);
        };
        self.calls.0.borrow_mut().introduced.insert(self.peer);
        let history = self.journal.leader_history(vote.leader_id().term);
        self.exchange(request, history, action, option).await
    }

    /// Sends a request, and sends it again whenever openraft's deadline for it passes. The response to any copy completes
    /// the call, so heartbeats keep their interval and a slow voter still counts.
    ///
    /// The call fails after the request timeout, or once this voter's own vote or the peer's address has changed.
    async fn exchange(
        &self,
        request: &Request,
        history: Option<History>,
        action: RPCTypes,
        option: &RPCOption,
    ) -> Result<Response, RPCError<Types>> {
        if let Some(why) = self.must_be_silent(action) {
            return Err(Unreachable::from_string(why).into());
        }
        let (answer, mut answered) = Oneshot::channel();
        let call = self.calls.begin(Pending {
            to: self.peer,
            is_pre_vote: matches!(request, Request::PreVote(request) if !promise::is_question(request)),
            answer,
        });
        let (address, bytes) = self
            .encode(call.correlation, request, history)
            .map_err(|error| Unreachable::new(&error))?;
        let interval = option.hard_ttl() + on_its_way(bytes.len());
        let (executor, vote) = (Executor::current(), self.journal.vote());
        let began = executor.now();
        loop {
            if self.must_be_silent(action).is_none() {
                self.outbox.send(self.peer, &address, bytes.clone());
            }
            if let Ok(response) =
                Runtime::timeout_at(executor.now() + interval, &mut answered).await
            {
                let response = response.map_err(|closed| Unreachable::new(&closed))?;
                if !matches!(response, Response::HistoryNeeded) {
                    self.hearing.answered(self.peer, executor.now());
                }
                return Ok(response);
            }
            let waited = executor.now() - began;
            let is_abandoned = waited >= self.request_timeout
                || self.journal.vote() != vote
                || self.routes.address(&self.journal.roster(), self.peer) != address;
            mutant!(LateRaftResponseIgnored => is_abandoned = true);
            if is_abandoned {
                return Err(RPCError::Timeout(Timeout {
                    action,
                    id: node(self.me),
                    target: node(self.peer),
                    timeout: waited,
                }));
            }
        }
    }
}

/// Returns the transfer time of a frame at 4 MB/s. Sending a copy sooner would fill a slow link with copies.
fn on_its_way(bytes: usize) -> Duration {
    mutant!(LargeFrameTimesOut => return Duration::ZERO);
    Duration::from_micros(bytes as u64 / 4)
}

/// The answer is to another kind of question.
fn mismatched() -> RPCError<Types> {
    Unreachable::from_string("a voter sent a response of the wrong type").into()
}

impl RaftNetworkV2<Types> for Link {
    type SnapshotData = Arc<Image>;

    async fn append_entries(
        &mut self,
        request: AppendRequest,
        option: RPCOption,
    ) -> Result<AppendResult<Types>, RPCError<Types>> {
        // A stream of openraft's goes on after a snapshot has taken its place, with entries that are gone. Nothing but an error ends it.
        let next = request.prev_log_id.map_or(0, |prev| prev.index + 1);
        if self.journal.has_missed(next) {
            return Err(Unreachable::from_string(
                "the entries to send were replaced by a snapshot",
            )
            .into());
        }
        let (previous, last) = (request.prev_log_id, last_log_id(&request));
        let request = Request::Append(request);
        match self
            .call(&request, RPCTypes::AppendEntries, &option)
            .await?
        {
            Response::Append(AppendResponse::Success) => Ok(Ok(last)),
            Response::Append(AppendResponse::PartialSuccess(accepted))
                if (previous..=last).contains(&accepted) =>
            {
                Ok(Ok(accepted))
            }
            Response::Append(AppendResponse::Conflict) => Ok(Err(AppendError::Conflict {
                log_id: previous.ok_or_else(mismatched)?,
                hint: None,
            })),
            Response::Append(AppendResponse::HigherVote(vote)) => {
                Ok(Err(AppendError::HigherVote(vote)))
            }
            _ => Err(mismatched()),
        }
    }

    async fn vote(
        &mut self,
        request: VoteRequest,
        option: RPCOption,
    ) -> Result<VoteResponse, RPCError<Types>> {
        self.may_stand(&request)?;
        let request = Request::Vote(request);
        match self.call(&request, RPCTypes::Vote, &option).await? {
            Response::Vote(response) => Ok(response),
            _ => Err(mismatched()),
        }
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest,
        option: RPCOption,
    ) -> Result<VoteResponse, RPCError<Types>> {
        self.may_stand(&request)?;
        let request = Request::PreVote(request);
        match self.call(&request, RPCTypes::Vote, &option).await? {
            Response::Vote(response) => Ok(response),
            _ => Err(mismatched()),
        }
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: openraft::alias::SnapshotOf<Types, Arc<Image>>,
        cancel: impl Future<Output = ReplicationClosed> + 'static,
        option: RPCOption,
    ) -> Result<SnapshotResponse, StreamingError<Types>> {
        let meta: SnapshotMeta = snapshot.meta;
        let image = snapshot.snapshot;
        let request = Request::Snapshot(vote, Snapshot { meta, image });
        let call = self.call(&request, RPCTypes::InstallSnapshot, &option);
        match Runtime::select2(cancel, call).await {
            Select2::First(closed) => Err(closed.into()),
            Select2::Second(Ok(Response::Snapshot(response))) => Ok(response),
            Select2::Second(Ok(_)) => Err(mismatched().into()),
            Select2::Second(Err(error)) => Err(error.into()),
        }
    }

    fn backoff(&self) -> Option<Backoff> {
        Some(Backoff::new(std::iter::repeat(self.pause)))
    }
}

#[cfg(test)]
mod tests {
    use highwater_core::Time;
    use openraft::storage::RaftLogReader as _;

    use super::*;
    use crate::config::RaftConfig;
    use crate::journal::tests::{blank, id};
    use crate::journal::{Record, Saved};
    use crate::runtime::tests::run;
    use crate::types::{Entry, Membership};

    const LIMIT: Duration = Duration::from_secs(1);

    /// From voter 1, which has this journal, to voter 2, which never answers.
    fn link(saved: Saved) -> Link {
        let config = RaftConfig::new(BrokerId(1), [1, 2, 3].map(BrokerId).into(), 1);
        let outbox = Outbox::default();
        Link {
            me: config.id,
            routes: Routes::new(&config),
            peer: BrokerId(2),
            calls: Calls::new(0),
            journal: Journal::new(saved, &config, Time::from_micros(0).into(), outbox.clone()),
            outbox,
            pause: config.heartbeat,
            request_timeout: LIMIT,
            hearing: Hearing::new(&config),
        }
    }

    #[test]
    fn nothing_is_kept_of_a_call_that_was_given_up() {
        run(async {
            let link = link(Saved::default());
            assert!(link.ask(LIMIT).await.is_none());
            assert!(link.calls.0.borrow().calls.is_empty());
        });
    }

    #[test]
    fn a_leader_that_rests_is_silent_but_may_stand_again() {
        run(async {
            let mut saved = Saved::default();
            let payload = openraft::EntryPayload::Membership(Membership::new_with_defaults(
                vec![[1, 2, 3].into()],
                [],
            ));
            saved.apply(Record::Entry(Entry {
                payload,
                ..blank(0, 0)
            }));
            let mut link = link(saved);
            link.hearing.answered(link.peer, Executor::current().now());
            Runtime::sleep(5 * LIMIT).await;
            assert!(!is_sent_behind(&mut link, None).await);
            let candidacy = VoteRequest::new(Vote::new(6, 1), None);
            let asked = link.vote(candidacy, RPCOption::new(LIMIT)).await;
            assert!(matches!(asked, Err(RPCError::Timeout(_))));
        });
    }

    #[test]
    fn a_stream_of_entries_that_are_purged_ends_and_the_next_is_not_hindered() {
        run(async {
            let mut saved = Saved::default();
            saved.apply(Record::Purge(LogId::new_term_index(5, 7)));
            saved.apply(Record::Entry(blank(5, 8)));
            let mut link = link(saved);
            for end in [6, 9] {
                let read = link.journal.limited_get_log_entries(4, end).await;
                assert_eq!(read.expect("it is in memory"), []);
                assert!(!is_sent_behind(&mut link, id(5, 3)).await);
                assert!(is_sent_behind(&mut link, id(5, 3)).await);
            }
        });
    }

    async fn is_sent_behind(link: &mut Link, prev: Option<LogId>) -> bool {
        let request = AppendRequest {
            vote: Vote::new_committed(5, 1),
            prev_log_id: prev,
            entries: Vec::new(),
            leader_commit: None,
        };
        let asked = link.append_entries(request, RPCOption::new(LIMIT)).await;
        matches!(asked, Err(RPCError::Timeout(_)))
    }
}
