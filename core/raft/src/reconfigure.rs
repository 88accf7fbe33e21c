//! The leader's side of membership changes: it admits observers, and adds or removes one voter per entry.
//!
//! A change is first recorded as an intent ([`Member::should_vote`]), so the next leader completes it if this one fails. The leader
//! appends a set of voters only if a majority of them responds, because an entry that cannot commit would block the quorum.
//!
//! A voter that has lost its journal has forgotten its votes and acknowledgements. The other voters therefore remove it, admit it as an
//! observer, and add it again once it has caught up. It never votes for a candidate that lacks the entry that admitted it, so nothing that
//! it forgot is relied on.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use highwater_core::{BrokerId, MetaEvent, ProposalId, VoterChange, VoterChangeError, mutant};
use openraft::async_runtime::WatchReceiver as _;
use openraft::{ChangeMembers, EntryPayload, Raft};

use crate::config::{Identity, RaftConfig};
use crate::frame::{self, Correlation};
use crate::join::{JoinRefusal, JoinRequest, JoinResponse};
use crate::machine::Machine;
use crate::membership::{Member, Roster};
use crate::network::Network;
use crate::runtime::{Executor, Instant};
use crate::types::{LogId, Membership, Types, node};

/// Every membership entry lists all nodes.
const MAX_MEMBERS: usize = 1_000;

/// The leader stops replicating to an observer that has been silent for this long. The observer joins again when it returns.
const OBSERVER_EXPIRY: Duration = Duration::from_secs(300);

/// An observer counts as caught up within this many entries of the leader's log end.
const MAX_LAG: u64 = 16;

/// One membership entry. openraft does not let one entry change both the voters and a member's record.
enum Step {
    Record(BTreeMap<BrokerId, Member>),
    Voters(BTreeSet<BrokerId>),
    Expire(BrokerId),
}

#[derive(Clone)]
struct Join {
    correlation: Correlation,
    request: JoinRequest,
}

struct InFlight {
    /// Set when the entry is committed, or has failed.
    result: Rc<Cell<Option<Option<LogId>>>>,
    admits: BTreeMap<BrokerId, Join>,
}

/// The state of one term as the leader.
pub(crate) struct Reconfigurer {
    raft: Raft<Types, Machine>,
    machine: Machine,
    network: Network,
    identity: Option<Identity>,
    /// The leader reaches these at their configured addresses, whatever the membership says.
    static_voters: BTreeSet<BrokerId>,
    since: Instant,
    /// A node that has responded within this time counts as running.
    liveness: Duration,
    /// The earliest time for the next entry after one has failed.
    retry_at: Instant,
    /// Controllers that become voters when they first join.
    founders: BTreeSet<BrokerId>,
    joins: BTreeMap<BrokerId, Join>,
    /// By node: the request that was admitted last, by which entry, and when. A repeated request gets the same response.
    admitted: BTreeMap<BrokerId, (Correlation, LogId, Instant)>,
    change: Option<(ProposalId, VoterChange, Instant)>,
    in_flight: Option<InFlight>,
}

impl Reconfigurer {
    pub(crate) fn new(
        raft: Raft<Types, Machine>,
        machine: Machine,
        network: Network,
        config: &RaftConfig,
        founders: BTreeSet<BrokerId>,
        now: Instant,
    ) -> Self {
        Self {
            raft,
            machine,
            network,
            identity: config.identity.clone(),
            static_voters: config.voters.clone(),
            since: now,
            liveness: config.election_max * 2,
            retry_at: now,
            founders,
            joins: BTreeMap::new(),
            admitted: BTreeMap::new(),
            change: None,
            in_flight: None,
        }
    }

    pub(crate) fn on_change(&mut self, id: ProposalId, change: VoterChange, now: Instant) {
        if self.change.is_some() {
            return self
                .network
                .outbox
                .meta(MetaEvent::VotersChanged(id, Err(VoterChangeError::Busy)));
        }
        self.change = Some((
            id,
            change,
            now + Duration::from_millis(change.timeout_ms.into()),
        ));
    }

    /// Reports the result of the operator's request, if there is one.
    pub(crate) fn finish(&mut self, result: Result<(), VoterChangeError>) {
        if let Some((id, ..)) = self.change.take() {
            self.network
                .outbox
                .meta(MetaEvent::VotersChanged(id, result));
        }
    }

    /// Queues a join request, or returns its response.
    pub(crate) fn on_join(
        &mut self,
        id: BrokerId,
        correlation: Correlation,
        request: JoinRequest,
        now: Instant,
    ) -> Option<JoinResponse> {
        let roster = self.network.journal.roster();
        let refused = |why| Some(JoinResponse::Refused(why));
        if !request.has_log
            && request.is_static_voter
            && roster.is_voter(id)
            && !roster.is_dynamic()
            && id != self.network.me
        {
            // `promise.rs` recovers it.
            return None;
        }
        if !self.machine.allows_membership_changes() {
            return None;
        }
        if let Some(member) = roster.get(id) {
            let is_same = member.describes(&request.identity);
            match self.admitted.get(&id) {
                Some((known, entry, _)) if is_same && *known == correlation => {
                    return Some(JoinResponse::Admitted(*entry));
                }
                _ if is_same && request.has_log => return None,
                _ => {}
            }
            // A copy of a data directory has the member's directory id and log. Only its address differs.
            let may_be_copy = request.has_log
                && !member.address.is_empty()
                && member.address != request.identity.address
                && match id == self.network.me {
                    true => self.identity.as_ref() != Some(&request.identity),
                    false => !self.static_voters.contains(&id),
                };
            mutant!(TwinDisplacesBroker => may_be_copy = false);
            if may_be_copy && !self.is_running(id, now) && now < self.since + self.liveness {
                // This leader may not have heard from the original yet.
                return None;
            }
            let is_other = may_be_copy
                || member.excludes(request.identity.directory)
                || !request.has_log && member.address != request.identity.address;
            // It would take over the vote of a controller that is down.
            let is_misnamed = (roster.is_voter(id) || member.should_vote)
                && !request.has_log
                && !request.identity.is_controller;
            if is_misnamed
                || is_other && self.is_running(id, now)
                || id == self.network.me && !request.has_log
            {
                return refused(JoinRefusal::IdInUse);
            }
        } else if roster.members().count() + self.joins.len() >= MAX_MEMBERS {
            return refused(JoinRefusal::TooManyNodes);
        }
        let in_flight = self
            .in_flight
            .as_ref()
            .and_then(|entry| entry.admits.get(&id));
        if in_flight.is_none_or(|join| join.correlation != correlation) {
            self.joins.insert(
                id,
                Join {
                    correlation,
                    request,
                },
            );
        }
        None
    }

    /// Appends the next membership entry, if one is needed and none is in flight. `is_tick` adds the checks that look at every member.
    pub(crate) fn poll(&mut self, executor: &Executor, is_tick: bool) {
        let now = executor.now();
        let has_completed = self.collect(now);
        if !(is_tick || has_completed || self.change.is_some() || !self.joins.is_empty()) {
            return;
        }
        let roster = self.network.journal.roster();
        let is_idle = self.in_flight.is_none() && self.is_committed();
        self.check_change(&roster, is_idle, now);
        if !is_idle || now < self.retry_at || !self.machine.allows_membership_changes() {
            return;
        }
        let mut admits = BTreeMap::new();
        let step = self
            .record_change(&roster, now)
            .or_else(|| self.follow_intent(&roster, now));
        let step = step
            .or_else(|| self.admit(&roster, &mut admits, now))
            .or_else(|| self.expire(&roster, now));
        if let Some(step) = step {
            let result = self.append(&roster, step, executor);
            self.in_flight = Some(InFlight { result, admits });
        }
    }

    /// Returns true if the latest membership is committed, and the operator has a response.
    pub(crate) fn is_settled(&self) -> bool {
        self.in_flight.is_none() && self.change.is_none() && self.is_committed()
    }

    fn is_committed(&self) -> bool {
        *self
            .raft
            .metrics()
            .borrow_watched()
            .membership_config
            .log_id()
            == self.machine.membership_id()
    }

    /// Handles the end of the entry in flight. Returns true if it has ended.
    fn collect(&mut self, now: Instant) -> bool {
        let Some(done) = self.in_flight.take_if(|entry| entry.result.get().is_some()) else {
            return false;
        };
        let Some(entry) = done.result.get().flatten() else {
            self.retry_at = now + self.network.pause;
            return true;
        };
        for (id, join) in done.admits {
            self.founders.remove(&id);
            self.admitted.insert(id, (join.correlation, entry, now));
            // Requests in flight went to its previous address or directory.
            self.network.calls.lost(id);
            if !join.request.has_log
                && let Ok(frame) =
                    frame::join_response(join.correlation, &JoinResponse::Admitted(entry))
            {
                self.network
                    .outbox
                    .send(id, &join.request.identity.address, frame);
            }
        }
        true
    }

    /// Ends the operator's request if it is complete or overdue.
    fn check_change(&mut self, roster: &Roster, is_idle: bool, now: Instant) {
        let Some((_, change, deadline)) = self.change else {
            return;
        };
        let is_recorded = is_recorded(roster, change);
        if is_idle && is_recorded && roster.is_voter(change.id) == change.should_vote {
            self.finish(Ok(()));
        } else if deadline <= now {
            self.finish(Err(
                match self.obstacle(roster, change.id, change.should_vote, now) {
                    _ if is_recorded => VoterChangeError::Unfinished,
                    Some(obstacle) => obstacle,
                    None => VoterChangeError::Busy,
                },
            ));
        }
    }

    fn record_change(&self, roster: &Roster, now: Instant) -> Option<Step> {
        let (_, change, _) = self.change?;
        if is_recorded(roster, change)
            || self
                .obstacle(roster, change.id, change.should_vote, now)
                .is_some()
        {
            return None;
        }
        let mut members = pinned_voters(roster);
        members
            .entry(change.id)
            .or_insert(roster.get(change.id)?.clone())
            .should_vote = change.should_vote;
        Some(Step::Record(members))
    }

    /// Adds or removes one voter whose recorded intent differs from its state.
    fn follow_intent(&self, roster: &Roster, now: Instant) -> Option<Step> {
        let (id, member) = roster.members().find(|(id, member)| {
            let is_rejoining = member.should_vote && self.joins.contains_key(id);
            member.is_pinned
                && member.should_vote != roster.is_voter(*id)
                && !is_rejoining
                && self
                    .obstacle(roster, *id, member.should_vote, now)
                    .is_none()
                && self.majority_has_membership(&voters_after(roster, *id, member.should_vote))
        })?;
        Some(Step::Voters(voters_after(roster, id, member.should_vote)))
    }

    /// A recent response does not prove that a voter still counts. The entry that records the intent may have pinned it to the
    /// directory of its former disk, and it ignores the leader from then on.
    fn majority_has_membership(&self, voters: &BTreeSet<BrokerId>) -> bool {
        let has_entry = |id: &&BrokerId| {
            **id == self.network.me || self.matched(**id) >= self.machine.membership_id()
        };
        let has_majority = voters.iter().filter(has_entry).count() > voters.len() / 2;
        mutant!(VoterChangeWithoutMajority => has_majority = true);
        has_majority
    }

    /// Returns the last entry that a node is known to have.
    fn matched(&self, id: BrokerId) -> Option<LogId> {
        let metrics = self.raft.metrics();
        *metrics
            .borrow_watched()
            .replication
            .as_ref()?
            .get(&node(id))?
    }

    /// Records the queued nodes, and moves their requests to `admits`. A voter that has lost its journal is removed first.
    fn admit(
        &mut self,
        roster: &Roster,
        admits: &mut BTreeMap<BrokerId, Join>,
        now: Instant,
    ) -> Option<Step> {
        let has_lost_journal = |id: &BrokerId, join: &Join| {
            let is_other_disk = roster
                .get(*id)
                .is_some_and(|member| member.excludes(join.request.identity.directory));
            let has_lost_log = roster.is_voter(*id) && (!join.request.has_log || is_other_disk);
            mutant!(WipedVoterKeepsVote => has_lost_log = false);
            has_lost_log
        };
        let (lost, rest): (BTreeMap<_, _>, _) = std::mem::take(&mut self.joins)
            .into_iter()
            .partition(|(id, join)| has_lost_journal(id, join));
        // The other requests are dropped, and their nodes ask again.
        if let Some((id, join)) = lost
            .into_iter()
            .find(|(id, _)| self.obstacle(roster, *id, false, now).is_none())
        {
            self.joins = rest;
            self.joins.insert(id, join);
            return Some(match roster.is_dynamic() {
                true => Step::Voters(voters_after(roster, id, false)),
                false => Step::Record(pinned_voters(roster)),
            });
        }
        let record = |(id, join): (&BrokerId, &Join)| {
            let known = roster.get(*id);
            let member = Member {
                is_pinned: known.is_none_or(|known| known.is_pinned),
                ..Member::new(
                    &join.request.identity,
                    known.map_or_else(|| self.founders.contains(id), |known| known.should_vote),
                )
            };
            (*id, member)
        };
        let mut members: BTreeMap<_, _> = rest.iter().map(record).collect();
        let routes = &self.network.routes;
        if routes.has_moved(roster) && members.contains_key(&self.network.me) {
            // With this entry the leader trusts the recorded addresses again. A node that it has not met joins by itself.
            for (id, member) in roster.members() {
                members.entry(id).or_insert_with(|| Member {
                    address: routes.address(roster, id),
                    ..member.clone()
                });
            }
        }
        *admits = rest;
        (!members.is_empty()).then_some(Step::Record(members))
    }

    fn expire(&mut self, roster: &Roster, now: Instant) -> Option<Step> {
        let (id, _) = roster.members().find(|(id, member)| {
            let admitted = self.admitted.get(id).map_or(self.since, |(.., at)| *at);
            let last = self
                .network
                .hearing
                .last_response(*id)
                .map_or(admitted, |at| at.max(admitted));
            !roster.is_voter(*id)
                && !member.should_vote
                && *id != self.network.me
                && last + OBSERVER_EXPIRY < now
        })?;
        self.admitted.remove(&id);
        Some(Step::Expire(id))
    }

    /// Returns why the node cannot be added to or removed from the voters now.
    fn obstacle(
        &self,
        roster: &Roster,
        id: BrokerId,
        should_vote: bool,
        now: Instant,
    ) -> Option<VoterChangeError> {
        mutant!(VoterChangeWithoutMajority => return None);
        if should_vote && !self.is_caught_up(id, now) {
            return Some(VoterChangeError::NotCaughtUp);
        }
        let voters = voters_after(roster, id, should_vote);
        let running = voters
            .iter()
            .filter(|id| self.is_running(**id, now))
            .count();
        (running <= voters.len() / 2).then_some(VoterChangeError::NoMajority)
    }

    /// Returns true if this leader has waited long enough to know that a member does not run at its recorded address.
    pub(crate) fn has_lost(&self, id: BrokerId, now: Instant) -> bool {
        !self.is_running(id, now) && now >= self.since + self.liveness
    }

    fn is_running(&self, id: BrokerId, now: Instant) -> bool {
        id == self.network.me
            || self
                .network
                .hearing
                .last_response(id)
                .is_some_and(|at| now < at + self.liveness)
    }

    /// The node must have the latest membership: its progress before that entry may be that of a lost disk.
    fn is_caught_up(&self, id: BrokerId, now: Instant) -> bool {
        let (matched, metrics) = (self.matched(id), self.raft.metrics());
        let last = metrics.borrow_watched().last_log_index;
        let is_near = matched.is_some_and(|matched| Some(matched.index + MAX_LAG) >= last);
        is_near && matched >= self.machine.membership_id() && self.is_running(id, now)
    }

    fn append(
        &self,
        roster: &Roster,
        step: Step,
        executor: &Executor,
    ) -> Rc<Cell<Option<Option<LogId>>>> {
        let (raft, roster, result) = (self.raft.clone(), roster.clone(), Rc::new(Cell::new(None)));
        let slot = result.clone();
        executor.spawn(async move {
            let replace = async |voters: &BTreeSet<BrokerId>, without: Option<BrokerId>| {
                let members = roster.members().filter(|(id, _)| Some(*id) != without);
                let members: BTreeMap<_, _> = members
                    .map(|(id, member)| (node(id), member.clone()))
                    .collect();
                let membership =
                    Membership::new(vec![voters.iter().copied().map(node).collect()], members)
                        .ok()?;
                raft.append_membership(membership, EntryPayload::Blank, [])
                    .await
                    .ok()
            };
            let written = match step {
                Step::Record(members) => {
                    let members = members.into_iter().map(|(id, member)| (node(id), member));
                    raft.change_membership(ChangeMembers::SetNodes(members.collect()), true)
                        .await
                        .ok()
                }
                Step::Voters(voters) => replace(&voters, None).await,
                Step::Expire(id) => replace(roster.voters(), Some(id)).await,
            };
            slot.set(Some(written.map(|written| written.log_id)));
        });
        result
    }
}

fn is_recorded(roster: &Roster, change: VoterChange) -> bool {
    match roster.get(change.id) {
        Some(member) => roster.is_dynamic() && member.should_vote == change.should_vote,
        None => !change.should_vote,
    }
}

fn voters_after(roster: &Roster, id: BrokerId, should_vote: bool) -> BTreeSet<BrokerId> {
    let others = roster.voters().iter().copied().filter(|voter| *voter != id);
    others.chain(should_vote.then_some(id)).collect()
}

/// Returns the records that make a static quorum dynamic.
fn pinned_voters(roster: &Roster) -> BTreeMap<BrokerId, Member> {
    let pin = |(id, member): (BrokerId, &Member)| {
        (
            id,
            Member {
                is_pinned: true,
                should_vote: true,
                ..member.clone()
            },
        )
    };
    roster
        .members()
        .filter(|(_, member)| !member.is_pinned)
        .map(pin)
        .collect()
}
