//! The peer's part in keeping histories apart: see [`crate::history`].
//!
//! A node follows a leader only once it has seen that the leader's history has all that the node knows to be committed. Otherwise it
//! sends its own history in a join request. The receiver compares it with its own, and responds with that if they have forked. Of the
//! two nodes, the one that went back in time records that in its journal, and fails.

use std::collections::BTreeMap;
use std::time::Duration;

use highwater_core::{BrokerId, MetaEvent, mutant};
use openraft::async_runtime::AsyncRuntime as _;

use super::{Envelope, Running};
use crate::frame::{self, Correlation, Request, Response};
use crate::history::{History, Verdict};
use crate::join::{JoinRequest, JoinResponse};
use crate::machine::Machine;
use crate::output::Effect;
use crate::reconfigure::Reconfigurer;
use crate::runtime::{Instant, Runtime};
use crate::storage::Journal;
use crate::types::LogId;

/// How long a node with a working quorum reports a fork after it was last shown.
const REPORT_TIME: Duration = Duration::from_secs(30);

const MAX_REPORTED: usize = 100;

#[derive(Default)]
pub(super) struct Forks {
    /// The term and the process of the leader whose history was found to have this node's.
    verified: Option<(u64, u64)>,
    /// The end of this node's log, if a leader has used one of its terms again. Its entries then count as evidence, committed or not.
    contested: Option<LogId>,
    /// The nodes that went back in time, and when that was last shown.
    reported: BTreeMap<BrokerId, Instant>,
    /// The nodes that the core was last told of.
    published: Vec<BrokerId>,
    /// When the journal may record the next committed entry.
    next_record: Option<Instant>,
}

impl Forks {
    /// Returns what this node knows to be committed.
    fn committed(&self, journal: &Journal, machine: &Machine) -> Option<History> {
        let end = journal
            .committed()
            .max(machine.last())
            .max(self.contested)?;
        Some(journal.history_of(end))
    }

    /// The same, once the feature level lets this node show it to others.
    pub(super) fn evidence(&self, journal: &Journal, machine: &Machine) -> Option<History> {
        journal
            .committed()
            .and_then(|_| self.committed(journal, machine))
    }
}

/// Returns the error with which a node stops, and refuses to start again.
pub(super) fn went_back(witness: BrokerId) -> String {
    format!(
        "this node's metadata went back in time, as after a restore from an old copy: node {witness} has evidence of later \
         changes. Keep all data directories, and see docs/disaster-recovery.md#a-node-ran-on-an-old-copy"
    )
}

impl Running {
    /// Returns true if openraft may see the request. Otherwise it responds, if there is anything to say.
    pub(super) fn may_serve(&mut self, envelope: &mut Envelope, request: &Request) -> bool {
        let (from, reply_to) = (envelope.from, &*envelope.reply_to);
        // An overtaken request may come from a reverted leader, which learns that from the response's echo.
        let introduction = (envelope.introduction.take()).filter(|_| !envelope.is_overtaken);
        let Some(term) = request.leader().map(|vote| vote.leader_id().term) else {
            return !self.journal.has_gone_back();
        };
        let leader = introduction.as_ref().map(|one| (term, one.process));
        // openraft only tells a deposed leader of the later term.
        let is_deposed = (self.journal.vote()).is_some_and(|own| term < own.leader_id().term);
        let is_trusted = self.journal.committed().is_none()
            || is_deposed
            || leader.is_some() && leader == self.forks.verified;
        mutant!(AnyHistoryIsFollowed => is_trusted = true);
        if is_trusted || self.journal.has_gone_back() {
            return !self.journal.has_gone_back();
        }
        let history = introduction.and_then(|one| one.history);
        let Some(history) = history.filter(|history| history.end.leader_id.term == term) else {
            if let Ok(frame) = frame::response(envelope.correlation, &Response::HistoryNeeded) {
                self.outbox.send(from, reply_to, frame);
            }
            return false;
        };
        let is_reused = |last: &LogId| history.reuses_a_term_of(&self.journal.history_of(*last));
        self.forks.contested = self.journal.last().filter(is_reused);
        let own = self.forks.evidence(&self.journal, &self.machine);
        if let Some(own) = own.filter(|own| history.lacks(own)) {
            self.refuse_leader((from, reply_to), &history, own);
            return false;
        }
        self.forks.verified = leader;
        self.forks.reported.clear();
        let adopted = self.executor.within(|| self.journal.adopt(history.stamps));
        adopted.is_ok()
    }

    /// Sends this node's history to a leader that lacks it. If the leader is unverified and only the clocks indicate a rollback, it goes
    /// to the controllers in this node's settings instead.
    fn refuse_leader(
        &mut self,
        (leader, address): (BrokerId, &str),
        theirs: &History,
        own: History,
    ) {
        let Some(verdict) = own.judge(theirs) else {
            return;
        };
        if !verdict.has_gone_back {
            self.report(leader);
        }
        let may_ask =
            !verdict.has_gone_back || verdict.is_certain || self.is_at_home(leader, address);
        if !may_ask {
            self.report(self.me);
        }
        let (has_log, roster) = (self.has_log(), self.journal.roster());
        let Some(joiner) = &mut self.joiner else {
            return;
        };
        joiner.history = Some(own);
        match may_ask {
            true => joiner.ask(leader, address, has_log),
            false => joiner.ask_all(&roster, &self.network.routes, has_log),
        }
    }

    /// Compares the history in a join request with this node's. Returns true if the request must have no other effect.
    pub(super) fn refuses_history(
        &mut self,
        from: BrokerId,
        correlation: Correlation,
        request: &JoinRequest,
    ) -> bool {
        let own = self.forks.committed(&self.journal, &self.machine);
        let (Some(theirs), Some(own)) = (&request.history, own) else {
            return false;
        };
        // A leader has all that was committed up to its term, and the sender has committed level 4.
        let predates_sender =
            self.leads() >= Some(theirs.end.leader_id.term) && self.journal.predates_histories();
        let verdict = if predates_sender {
            Some(Verdict {
                has_gone_back: true,
                is_certain: true,
            })
        } else if own.has_forked_from(theirs) {
            own.judge(theirs)
        } else {
            // Either this leader is deposed, or the fork shows with its next entry.
            return self.reconfigurer.is_some() && own.lacks(theirs);
        };
        let Some(verdict) = verdict else {
            return true;
        };
        if let Ok(frame) = frame::join_response(correlation, &JoinResponse::Forked(own)) {
            self.outbox.send(from, &request.identity.address, frame);
        }
        match (
            self.is_member(from, request, verdict),
            verdict.has_gone_back,
        ) {
            (true, true) => self.halt(from),
            (true, false) => self.report(from),
            (false, true) => self.report(self.me),
            (false, false) => {}
        }
        true
    }

    /// Returns true if the sender of a join request is a member, and not a copy of one.
    fn is_member(&self, id: BrokerId, request: &JoinRequest, verdict: Verdict) -> bool {
        let has_moved =
            |leader: &Reconfigurer| verdict.is_certain && leader.has_lost(id, self.executor.now());
        let roster = self.journal.roster();
        roster
            .get(id)
            .is_some_and(|member| !member.excludes(request.identity.directory))
            && (self.is_at_home(id, &request.identity.address)
                || self.reconfigurer.as_ref().is_some_and(has_moved))
    }

    /// Returns true for a member whose recorded address, if it has one, is `address`.
    fn is_at_home(&self, id: BrokerId, address: &str) -> bool {
        let roster = self.journal.roster();
        (roster.get(id))
            .is_some_and(|member| member.address.is_empty() || member.address == address)
    }

    /// A node that this one has asked has responded with a history that has forked from this node's.
    pub(super) fn on_fork_response(&mut self, from: BrokerId, theirs: &History) {
        let own = self.forks.committed(&self.journal, &self.machine);
        let own = own.filter(|own| own.has_forked_from(theirs));
        match own.and_then(|own| own.judge(theirs)) {
            Some(verdict) if verdict.has_gone_back => self.halt(from),
            Some(_) => self.report(from),
            None => {}
        }
    }

    fn report(&mut self, id: BrokerId) {
        let reported = &mut self.forks.reported;
        if reported.len() < MAX_REPORTED || reported.contains_key(&id) {
            reported.insert(id, self.executor.now());
        }
    }

    /// Shows this node's history to all members while it knows of a fork, because brokers of the other side may still take writes.
    pub(super) fn spread_proof(&self) {
        let is_witness = self.forks.reported.keys().any(|id| *id != self.me);
        let Some(joiner) = self.joiner.as_ref().filter(|_| is_witness) else {
            return;
        };
        let roster = self.journal.roster();
        for (id, _) in roster.members().filter(|(id, _)| *id != self.me) {
            joiner.ask(
                id,
                &self.network.routes.address(&roster, id),
                self.has_log(),
            );
        }
    }

    /// Stops taking part at once, and fails once the journal has the proof and the last response has had time to leave.
    pub(super) fn halt(&self, witness: BrokerId) {
        if self.journal.has_gone_back() {
            return;
        }
        let stored = self.executor.within(|| self.journal.store_fork(witness));
        let (outbox, heartbeat, patience) = (
            self.outbox.clone(),
            self.config.heartbeat,
            self.config.slowest_fsync(),
        );
        self.executor.spawn(async move {
            Runtime::sleep(heartbeat).await;
            if let Ok(stored) = stored {
                drop(Runtime::timeout(patience, stored).await);
            }
            outbox.push(Effect::Failed(went_back(witness)));
        });
    }

    /// Records the latest committed entry, at intervals, and tells the core which nodes went back in time.
    pub(super) fn update_history(&mut self) {
        let now = self.executor.now();
        let is_due = self.forks.next_record.is_none_or(|at| at <= now);
        let applied = self.machine.last_with_history();
        if let Some(id) = applied.filter(|id| is_due && Some(*id) > self.journal.committed()) {
            self.forks.next_record = Some(now + self.poll_interval);
            if let Err(error) = self.executor.within(|| self.journal.store_committed(id)) {
                self.outbox.push(Effect::Failed(error.to_string()));
            }
        }
        let has_quorum = self
            .contact
            .is_some_and(|at| now < at + self.contact_timeout);
        let hearing = &self.network.hearing;
        self.forks.reported.retain(|id, shown| {
            let follows_again =
                self.reconfigurer.is_some() && hearing.last_response(*id) > Some(*shown);
            !follows_again && (!has_quorum || now < *shown + REPORT_TIME)
        });
        if !self.forks.reported.keys().eq(&self.forks.published) {
            self.forks.published = self.forks.reported.keys().copied().collect();
            let nodes = self.forks.published.as_slice().into();
            self.outbox.meta(MetaEvent::WentBack(nodes));
        }
    }
}
