//! The peer's part in the membership: founding a cluster, joining one, and changing it as the leader.

use std::collections::BTreeMap;

use highwater_core::wire::Uuid;
use highwater_core::{
    BrokerId, MetaEvent, ProposalId, QuorumRole, VoterChange, VoterChangeError, mutant,
};

use super::Running;
use crate::frame::{self, Correlation};
use crate::join::{JoinRefusal, JoinRequest, JoinResponse, Progress};
use crate::membership::Member;
use crate::output::{Effect, Newcomer};
use crate::promise::Promise;
use crate::reconfigure::Reconfigurer;
use crate::storage;
use crate::types::node;

impl Running {
    /// Returns true if this node is the only voter.
    pub(super) fn is_alone(&self) -> bool {
        self.journal.roster().is_only_voter(self.me)
            && self.journal.may().is_kept_by(self.journal.last())
    }

    /// Refuses to lead a cluster of one if the settings describe a node of another cluster.
    pub(super) fn check_sole_voter(&self) -> Result<(), String> {
        let is_broker_only = self
            .config
            .identity
            .as_ref()
            .is_some_and(|me| !me.is_controller);
        let names_others = !self.journal.roster().is_dynamic()
            && self.config.voters.iter().any(|id| *id != self.me);
        if is_broker_only || names_others {
            return Err("this node is the only voter of the cluster in its data directory, but its settings name other controllers: \
                 use an empty directory to join them, or see docs/cluster-changes.md#grow-a-single-node".to_owned());
        }
        Ok(())
    }

    /// Returns true if a request that is addressed to this directory is meant for this node.
    pub(super) fn is_own_directory(&self, directory: Uuid) -> bool {
        directory == Uuid::ZERO
            || self
                .joiner
                .as_ref()
                .is_some_and(|joiner| joiner.identity.directory == directory)
    }

    /// Returns true if this node may start an election.
    ///
    /// A node that copies the log replays old memberships. One of them may list its id as a voter, even as the only one.
    pub(super) fn may_stand(&self) -> bool {
        let roster = self.journal.roster();
        let is_me = roster
            .get(self.me)
            .is_none_or(|member| !member.is_pinned || self.is_own_directory(member.directory));
        let may_vote = is_me && self.journal.may().is_kept_by(self.journal.last());
        mutant!(ReplayedVoterElects => may_vote = true);
        may_vote
    }

    /// Returns true if only the leader can tell `id` what it may promise after the loss of its journal.
    pub(super) fn must_join(&self, id: BrokerId) -> bool {
        let roster = self.journal.roster();
        let is_founded = !roster.voters().is_empty();
        let is_dynamic = is_founded
            && (roster.is_dynamic() || !roster.is_voter(id) || !roster.is_voter(self.me));
        mutant!(StaticRecoveryAfterChange => is_dynamic = false);
        is_dynamic
    }

    /// Writes the first entry of a static quorum, once this voter knows that the cluster is new. All voters write the same entry.
    pub(super) fn maybe_found(&self) {
        let is_new = match self.journal.may() {
            Promise::Any => true,
            Promise::Nothing => false,
            Promise::Beyond { last, .. } => last.is_none_or(|last| last.index == 0),
        };
        if is_new && !self.journal.is_founded() && self.config.is_static_voter() {
            self.found(self.config.voters.iter().map(|id| (*id, Member::default())));
        }
    }

    /// Writes the first entry and starts an election.
    fn found(&self, voters: impl Iterator<Item = (BrokerId, Member)>) {
        let voters: BTreeMap<_, _> = voters.map(|(id, member)| (node(id), member)).collect();
        let (raft, outbox) = (self.raft.clone(), self.outbox.clone());
        self.executor.spawn(async move {
            if let Err(error) = raft.initialize(voters).await {
                outbox.push(Effect::Failed(error.to_string()));
            }
        });
        self.executor.run();
    }

    /// Returns false until this node has been admitted, or has founded a cluster.
    pub(super) fn has_log(&self) -> bool {
        match self.journal.may() {
            Promise::Nothing => false,
            Promise::Beyond { last: None, .. } => self.journal.is_founded(),
            Promise::Any | Promise::Beyond { .. } => true,
        }
    }

    pub(super) fn on_join(
        &mut self,
        from: BrokerId,
        correlation: Correlation,
        request: JoinRequest,
    ) {
        if self.refuses_history(from, correlation, &request) {
            return;
        }
        let (reply_to, has_log) = (request.identity.address.clone(), self.has_log());
        let (roster, routes) = (self.journal.roster(), &self.network.routes);
        let is_member = |member: &Member| !member.excludes(request.identity.directory);
        if roster.get(from).is_some_and(is_member) {
            routes.learn(&roster, from, &reply_to, self.executor.now());
        }
        let response = match (&mut self.reconfigurer, &self.joiner) {
            // Its own entry comes first, and records what it has learned.
            (Some(_), _) if routes.has_moved(&roster) => None,
            (Some(leader), _) => leader.on_join(from, correlation, request, self.executor.now()),
            (None, Some(joiner)) => {
                let is_new = !has_log && !self.journal.has_forgotten() && !joiner.has_seen_cluster;
                match self.role {
                    QuorumRole::Follows { controller }
                        if !routes.address(&roster, controller).is_empty() =>
                    {
                        let address = routes.address(&roster, controller);
                        Some(JoinResponse::Leader(controller, address))
                    }
                    _ if is_new => joiner
                        .identity
                        .is_controller
                        .then(|| JoinResponse::New(joiner.identity.clone())),
                    _ => (self.journal.is_founded())
                        .then(|| JoinResponse::NoLeader(routes.own().to_owned())),
                }
            }
            (None, None) => None,
        };
        if let Some(Ok(frame)) =
            response.map(|response| frame::join_response(correlation, &response))
        {
            self.outbox.send(from, &reply_to, frame);
        }
    }

    pub(super) fn on_join_response(
        &mut self,
        from: BrokerId,
        correlation: Correlation,
        response: JoinResponse,
    ) {
        let has_log = self.has_log();
        if let JoinResponse::Forked(history) = &response
            && (self.joiner.as_ref()).is_some_and(|joiner| joiner.has_sent(correlation))
        {
            return self.on_fork_response(from, history);
        }
        // The recorded address still leads to this node, under another name. The leader records the new one once the old one fails.
        let is_reached = self
            .contact
            .is_some_and(|at| self.executor.now() < at + self.lease);
        if has_log && is_reached && matches!(response, JoinResponse::Refused(JoinRefusal::IdInUse))
        {
            return self.network.routes.on_alias();
        }
        let named = match &response {
            JoinResponse::Leader(id, address) => Some((*id, address)),
            JoinResponse::NoLeader(address) => Some((from, address)),
            _ => None,
        };
        if let Some((id, address)) = named {
            let (roster, now) = (self.journal.roster(), self.executor.now());
            self.network.routes.learn(&roster, id, address, now);
        }
        let Some(progress) = self
            .joiner
            .as_mut()
            .and_then(|joiner| joiner.on_response(from, correlation, response, has_log))
        else {
            return;
        };
        let promise = match &progress {
            Progress::Admitted(entry) => Promise::Beyond {
                term: entry.leader_id.term,
                last: Some(*entry),
            },
            Progress::Found(_) => Promise::Beyond {
                term: 0,
                last: None,
            },
        };
        let Ok(stored) = self.executor.within(|| self.journal.promise(promise)) else {
            return;
        };
        let outbox = self.outbox.clone();
        self.executor.spawn(async move {
            if storage::until(stored).await.is_ok() {
                outbox.push(Effect::Newcomer(Newcomer::Knows));
            }
        });
        if let (Progress::Found(founders), Some(joiner)) = (progress, &self.joiner) {
            self.found([(self.me, Member::new(&joiner.identity, true))].into_iter());
            self.founders = founders;
        }
    }

    pub(super) fn change_voters(&mut self, id: ProposalId, change: VoterChange) {
        match &mut self.reconfigurer {
            Some(leader) => leader.on_change(id, change, self.executor.now()),
            None => self.outbox.meta(MetaEvent::VotersChanged(
                id,
                Err(VoterChangeError::NotLeader),
            )),
        }
    }

    /// This node's role has changed.
    pub(super) fn reset_reconfigurer(&mut self) {
        if let Some(mut former) = self.reconfigurer.take() {
            former.finish(Err(VoterChangeError::NotLeader));
        }
        if matches!(self.role, QuorumRole::Active { .. }) && self.joiner.is_some() {
            let (raft, machine, network) = (
                self.raft.clone(),
                self.machine.clone(),
                self.network.clone(),
            );
            let founders = std::mem::take(&mut self.founders);
            self.reconfigurer = Some(Reconfigurer::new(
                raft,
                machine,
                network,
                &self.config,
                founders,
                self.executor.now(),
            ));
        }
    }

    /// Asks to join if necessary. As the leader, appends the next membership entry.
    pub(super) fn update_membership(&mut self) {
        let (now, has_log, roster) = (self.executor.now(), self.has_log(), self.journal.roster());
        if self.is_alone() {
            // Otherwise the quorum would count as lost between the addition of a second voter and its first response.
            self.contact = Some(now);
        }
        let Some(joiner) = &mut self.joiner else {
            return;
        };
        let is_tick = joiner.is_due(now);
        if is_tick {
            joiner.history = self.forks.evidence(&self.journal, &self.machine);
        }
        let member = roster.get(self.me);
        let is_outdated = self.machine.allows_membership_changes()
            && member.is_none_or(|member| !member.describes(&joiner.identity));
        let Some(leader) = &mut self.reconfigurer else {
            // The voters of a static quorum may run a release that knows no join requests.
            let is_cut_off = (member.is_none_or(|member| member.is_pinned)
                || self.config.voters.is_empty())
                && self.contact.is_none_or(|at| at + self.lease < now);
            let routes = &self.network.routes;
            if is_tick && (!has_log || is_outdated || is_cut_off || routes.has_moved(&roster)) {
                joiner.ask_all(&roster, routes, has_log);
            }
            if is_tick {
                self.spread_proof();
            }
            return;
        };
        if is_outdated {
            leader.on_join(self.me, 0, joiner.request(true), now);
        }
        // Checked before the poll, so that the operator's response leaves one tick before the leadership does.
        let must_yield = is_tick && !roster.is_voter(self.me) && leader.is_settled();
        let is_ready = !self.succession.is_yielding(now) && !must_yield;
        if is_ready {
            self.executor
                .within(|| leader.poll(&self.executor, is_tick));
            self.executor.run();
        }
        if must_yield {
            self.yield_lead();
        }
    }
}
