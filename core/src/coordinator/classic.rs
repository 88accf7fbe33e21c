//! The classic group protocol: members join, a leader assigns, all learn what is theirs. The transitions are
//! Kafka's: Empty, PreparingRebalance, CompletingRebalance, Stable.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;

use super::member::Member;
use super::records::Entry;
use super::{Awaiting, Effects};
use crate::error::ErrorCode;
use crate::ids::LogId;
use crate::mutant;
use crate::notice::{Notice, Phase};
use crate::protocol::Response;
use crate::time::{TimerId, Wall};
use crate::wire::generated::join_group_response::JoinGroupResponseMember;
use crate::wire::generated::{ConsumerProtocolSubscription, JoinGroupResponse, SyncGroupResponse};
use crate::wire::{Message, Reader, Str};

/// The least that members are waited for if nothing else happens meanwhile: a timer that is due at once would be, again and again.
const LEAST_WAIT: Duration = Duration::from_secs(1);

/// Protocols that a member may propose: a client knows a handful, and each is compared with those of all other members.
pub(super) const PROTOCOLS: usize = 100;

/// A group.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Classic {
    /// Its id.
    pub name: Str,
    /// How far it is.
    pub phase: Phase,
    /// Grows with every rebalance.
    pub generation: i32,
    /// `consumer`, `connect`, ...
    pub protocol_type: Option<Str>,
    /// The assignor that the members agreed on.
    pub protocol: Option<Str>,
    /// The member that assigns.
    pub leader: Option<Str>,
    /// Its members, by id.
    pub members: BTreeMap<Str, Member>,
    /// Ids that were given out to clients which have not joined with them yet (KIP-394).
    pub pending: BTreeSet<Str>,
    /// Members that have not asked for their assignment in this generation (KAFKA-12890).
    pub unsynced: BTreeSet<Str>,
    /// When its last member left, if it has none.
    pub(super) emptied: Option<Wall>,
    /// The first rebalance waits a while for more members.
    delayed: Option<Delay>,
}

/// A wait for more members (`group.initial.rebalance.delay.ms`). Whoever comes meanwhile may not be the last: so it begins anew then, up
/// to the time that a rebalance may take (KIP-134).
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Delay {
    /// How long it waits each time.
    each: Duration,
    /// How much longer it may wait after this time.
    left: Duration,
    /// Somebody has come this time.
    came: bool,
}

impl Classic {
    /// A group that nobody has joined.
    pub fn new(name: Str) -> Self {
        Self {
            name,
            phase: Phase::Empty,
            generation: 0,
            protocol_type: None,
            protocol: None,
            leader: None,
            members: BTreeMap::new(),
            pending: BTreeSet::new(),
            unsynced: BTreeSet::new(),
            emptied: None,
            delayed: None,
        }
    }

    /// The member with this `group.instance.id`.
    pub fn instance(&self, instance: &str) -> Option<&Member> {
        self.members
            .values()
            .find(|member| member.instance.as_deref() == Some(instance))
    }

    /// Whether `member` is one of the group, and not a process that another with the same instance id has
    /// replaced.
    pub(super) fn check(&self, member: &Str, instance: Option<&Str>) -> Result<(), ErrorCode> {
        if let Some(instance) = instance {
            return match self.instance(instance) {
                None => Err(ErrorCode::UnknownMemberId),
                Some(current) if current.id != *member => {
                    mutant!(StaticMemberNotFenced => return Ok(()));
                    Err(ErrorCode::FencedInstanceId)
                }
                Some(_) => Ok(()),
            };
        }
        if self.members.contains_key(member) {
            Ok(())
        } else {
            Err(ErrorCode::UnknownMemberId)
        }
    }

    /// Whether a member with these protocols can be one of the group.
    pub(super) fn is_compatible(&self, protocol_type: &Str, protocols: &[(Str, Bytes)]) -> bool {
        if protocols.is_empty() || protocols.len() > PROTOCOLS || protocol_type.is_empty() {
            return false;
        }
        let Some(first) = self.members.values().next() else {
            return true;
        };
        if self.protocol_type.as_ref() != Some(protocol_type) {
            return false;
        }
        let known: BTreeSet<&Str> = protocols.iter().map(|(name, _)| name).collect();
        let knows = |name: &Str| known.contains(name);
        // Who knows all that one member does has something in common with all, for that one has. Thousands may join at once, and nearly
        // always they are alike.
        first.protocols.iter().all(|(name, _)| knows(name))
            || self.common_protocols().iter().any(knows)
    }

    /// The topics that its members read; `None` if that is not told, as by members that are no consumers.
    pub(super) fn subscribed(&self) -> Option<BTreeSet<Str>> {
        if self.protocol_type.as_deref() != Some("consumer") {
            return None;
        }
        let mut topics = BTreeSet::new();
        for member in self.members.values() {
            for (_, metadata) in &member.protocols {
                topics.append(&mut topics_of(metadata)?);
            }
        }
        Some(topics)
    }

    /// Protocols that every member has.
    fn common_protocols(&self) -> BTreeSet<Str> {
        let mut members = self.members.values();
        let Some(first) = members.next() else {
            return BTreeSet::new();
        };
        let mut common: BTreeSet<Str> = first
            .protocols
            .iter()
            .map(|(name, _)| name.clone())
            .collect();
        for member in members {
            let names = member.protocol_names();
            common.retain(|name| names.contains(name.as_str()));
        }
        common
    }

    /// The protocol with the most votes among those that all members have.
    pub(super) fn elect_protocol(&self) -> Option<Str> {
        let common = self.common_protocols();
        let mut votes: BTreeMap<&Str, usize> = BTreeMap::new();
        for choice in self
            .members
            .values()
            .filter_map(|member| member.vote(&common))
        {
            *votes.entry(choice).or_default() += 1;
        }
        let most = votes.values().copied().max()?;
        votes
            .into_iter()
            .find(|&(_, count)| count == most)
            .map(|(name, _)| name.clone())
    }

    /// Changes the group's state, and logs that.
    fn enter(&mut self, state: Phase, fx: &mut Effects) {
        self.phase = state;
        fx.notes.push(Notice::GroupStateChanged {
            group: self.name.clone(),
            state,
            generation: self.generation,
            members: self.members.len(),
        });
    }

    /// Returns true if a join by `member` would exceed `group.max.size`. A known member may always rejoin.
    pub(super) fn is_full_for(
        &self,
        member: &Str,
        instance: Option<&Str>,
        max_size: usize,
    ) -> bool {
        let is_known = self.members.contains_key(member)
            || instance.is_some_and(|id| self.instance(id).is_some());
        self.members.len() >= max_size && !is_known
    }

    /// Calls all members together again.
    pub(super) fn prepare_rebalance(&mut self, initial_delay: Duration, fx: &mut Effects) {
        let has_waiting_syncs = self.phase == Phase::Completing;
        mutant!(SyncsForgotten => has_waiting_syncs = false);
        if has_waiting_syncs {
            self.answer_syncs(ErrorCode::RebalanceInProgress, fx);
        }
        fx.disarm(self.sync_timer(fx.log));
        self.unsynced.clear();
        let is_first = self.phase == Phase::Empty;
        let longest = self.rebalance_timeout();
        self.delayed = (is_first && !initial_delay.is_zero()).then(|| Delay {
            each: initial_delay,
            left: longest.saturating_sub(initial_delay),
            came: false,
        });
        self.enter(Phase::Preparing, fx);
        let wait = self.delayed.map_or(longest, |delay| delay.each);
        fx.arm(self.rebalance_timer(fx.log), wait);
        let completes_at_once = is_first && self.delayed.is_none();
        if completes_at_once {
            // Whoever was only given an id may never use it: nobody who is here waits for that.
            self.complete_join(fx);
        } else {
            self.maybe_complete_join(fx);
        }
    }

    /// A member joins that is new to the group.
    pub(super) fn welcome(&mut self, member: Member) {
        if let Some(delay) = self.delayed.as_mut().filter(|_| self.generation == 0) {
            delay.came = true;
        }
        self.members.insert(member.id.clone(), member);
    }

    fn rebalance_timeout(&self) -> Duration {
        let members = self.members.values();
        let timeouts = members.map(|member| member.rebalance_timeout);
        timeouts.max().unwrap_or_default()
    }

    /// Completes the join if all are here.
    pub(super) fn maybe_complete_join(&mut self, fx: &mut Effects) {
        let waits =
            self.phase != Phase::Preparing || self.delayed.is_some() || !self.pending.is_empty();
        if !waits && self.members.values().all(|member| member.join.is_some()) {
            self.complete_join(fx);
        }
    }

    /// The rebalance has waited long enough: who has not joined is out.
    pub(super) fn on_rebalance_timer(&mut self, fx: &mut Effects) {
        if self.phase != Phase::Preparing {
            return;
        }
        match &mut self.delayed {
            Some(delay) if delay.came && !delay.left.is_zero() => {
                let wait = delay.each.min(delay.left);
                (delay.left, delay.came) = (delay.left - wait, false);
                fx.arm(self.rebalance_timer(fx.log), wait);
            }
            _ => {
                self.delayed = None;
                self.complete_join(fx);
            }
        }
    }

    fn complete_join(&mut self, fx: &mut Effects) {
        let gone: Vec<Str> = self
            .members
            .values()
            .filter(|member| {
                let is_absent = member.join.is_none() && member.instance.is_none();
                mutant!(DeadMemberKept => is_absent = false);
                is_absent
            })
            .map(|member| member.id.clone())
            .collect();
        for id in gone {
            self.members.remove(&id);
            fx.disarm(self.session_timer(fx.log, &id));
        }
        let joined = |id: &Str| {
            self.members.get(id).is_some_and(|member| {
                let has_joined = member.join.is_some();
                mutant!(AbsentLeads => has_joined = true);
                has_joined
            })
        };
        if !self.leader.as_ref().is_some_and(joined) {
            let next = self.members.values().find(|member| member.join.is_some());
            let next = next.map(|member| member.id.clone());
            if next.is_none() && !self.members.is_empty() {
                // Only static members are left, and none has come back yet: wait on. They may have said that nobody is to wait for them at all.
                let wait = self.rebalance_timeout().max(LEAST_WAIT);
                fx.arm(self.rebalance_timer(fx.log), wait);
                return;
            }
            self.leader = next;
        }
        fx.disarm(self.rebalance_timer(fx.log));
        let generation = self.generation + 1;
        mutant!(SameGeneration => generation = self.generation.max(1));
        self.generation = generation;
        self.emptied = self.members.is_empty().then_some(fx.wall);
        if self.members.is_empty() {
            self.enter(Phase::Empty, fx);
            self.protocol = None;
            self.leader = None;
            fx.records.push(Entry::of(self, fx.wall).record(fx.wall));
            return;
        }
        self.protocol = self.elect_protocol();
        self.phase = Phase::Completing;
        self.unsynced = self.members.keys().cloned().collect();
        fx.arm(self.sync_timer(fx.log), self.rebalance_timeout());
        for id in self.members.keys().cloned().collect::<Vec<_>>() {
            let waited = self.members.get_mut(&id);
            let waited = waited.and_then(|member| member.join.take());
            self.arm_session(&id, fx);
            if let Some(awaiting) = waited {
                fx.now
                    .push((awaiting.id, self.joined(awaiting.version, &id)));
            }
        }
    }

    /// What a member is told when its join is done: the leader learns of all others.
    pub(super) fn joined(&self, version: i16, id: &Str) -> Response {
        let is_leader = self.leader.as_ref() == Some(id);
        Response::JoinGroup(JoinGroupResponse {
            generation_id: self.generation,
            protocol_type: self.protocol_type.clone(),
            protocol_name: self
                .protocol
                .clone()
                .or_else(|| (version < 7).then(Str::default)),
            leader: self.leader.clone().unwrap_or_default(),
            member_id: id.clone(),
            members: if is_leader {
                self.described()
            } else {
                Vec::new()
            },
            ..JoinGroupResponse::default()
        })
    }

    /// All members with their metadata, for the leader.
    pub(super) fn described(&self) -> Vec<JoinGroupResponseMember> {
        let protocol = self.protocol.as_deref().unwrap_or("");
        let members = self.members.values().map(|member| JoinGroupResponseMember {
            member_id: member.id.clone(),
            group_instance_id: member.instance.clone(),
            metadata: member.metadata(protocol),
            ..JoinGroupResponseMember::default()
        });
        members.collect()
    }

    /// The leader's assignment: the group is stable, and everyone who waits is told once it is committed.
    pub(super) fn assign(&mut self, assignments: &BTreeMap<Str, Bytes>, fx: &mut Effects) {
        for member in self.members.values_mut() {
            member.assignment = assignments.get(&member.id).cloned().unwrap_or_default();
        }
        let record = Entry::of(self, fx.wall).record(fx.wall);
        if !fx.fits(core::slice::from_ref(&record)) {
            // As in Kafka: all are told, and called together again, for what they are told now is not written.
            for member in self.members.values_mut() {
                member.assignment = Bytes::new();
            }
            self.answer_syncs(ErrorCode::UnknownServerError, fx);
            return self.prepare_rebalance(Duration::ZERO, fx);
        }
        self.enter(Phase::Stable, fx);
        fx.records.push(record);
        for id in self.members.keys().cloned().collect::<Vec<_>>() {
            if let Some(awaiting) = self
                .members
                .get_mut(&id)
                .and_then(|member| member.sync.take())
            {
                let tell = &mut fx.committed;
                mutant!(SyncBeforeCommit => tell = &mut fx.now);
                tell.push((awaiting.id, self.assigned(&id)));
                self.arm_session(&id, fx);
            }
        }
    }

    /// What a member is told of its assignment.
    pub(super) fn assigned(&self, id: &Str) -> Response {
        Response::SyncGroup(SyncGroupResponse {
            protocol_type: self.protocol_type.clone(),
            protocol_name: self.protocol.clone(),
            assignment: self
                .members
                .get(id)
                .map(|member| member.assignment.clone())
                .unwrap_or_default(),
            ..SyncGroupResponse::default()
        })
    }

    /// A member has asked for its assignment.
    pub(super) fn synced(&mut self, id: &Str, fx: &mut Effects) {
        self.unsynced.remove(id);
        if self.unsynced.is_empty() {
            fx.disarm(self.sync_timer(fx.log));
        }
    }

    fn answer_syncs(&mut self, code: ErrorCode, fx: &mut Effects) {
        for id in self.members.keys().cloned().collect::<Vec<_>>() {
            if let Some(awaiting) = self
                .members
                .get_mut(&id)
                .and_then(|member| member.sync.take())
            {
                fx.now.push((awaiting.id, sync_refused(code)));
                self.arm_session(&id, fx);
            }
        }
    }

    /// A member's sync waits for the leader's; its session does not run meanwhile.
    pub(super) fn await_sync(&mut self, id: &Str, awaiting: Awaiting, fx: &mut Effects) {
        self.synced(id, fx);
        fx.disarm(self.session_timer(fx.log, id));
        (fx.waiting).push((awaiting.id, sync_refused(ErrorCode::NotCoordinator)));
        let member = self.members.get_mut(id);
        if let Some(before) = member.and_then(|member| member.sync.replace(awaiting)) {
            // Its client may still listen, on a connection where nothing overtakes an answer that never comes.
            fx.now
                .push((before.id, sync_refused(ErrorCode::RebalanceInProgress)));
        }
    }

    /// Takes a member out, and rebalances if that matters.
    pub(super) fn remove(&mut self, id: &Str, fx: &mut Effects) {
        fx.disarm(self.session_timer(fx.log, id));
        if self.pending.remove(id) {
            self.maybe_complete_join(fx);
            return;
        }
        let Some(member) = self.members.remove(id) else {
            return;
        };
        let refused = ErrorCode::UnknownMemberId;
        if let Some(awaiting) = member.join {
            fx.now.push((
                awaiting.id,
                join_refused(awaiting.version, refused, id.clone()),
            ));
        }
        if let Some(awaiting) = member.sync {
            fx.now.push((awaiting.id, sync_refused(refused)));
        }
        self.unsynced.remove(id);
        match self.phase {
            Phase::Stable | Phase::Completing => self.prepare_rebalance(Duration::ZERO, fx),
            Phase::Preparing => self.maybe_complete_join(fx),
            Phase::Empty => {}
        }
    }

    /// Members that never asked for their assignment are out.
    pub(super) fn on_sync_timer(&mut self, fx: &mut Effects) {
        mutant!(G07NoSyncDeadline => return);
        for id in core::mem::take(&mut self.unsynced) {
            self.remove(&id, fx);
        }
    }

    /// A member was heard of. The session of one that waits for the others does not run, whatever else it says meanwhile.
    pub(super) fn arm_session(&self, id: &Str, fx: &mut Effects) {
        let waits = |member: &Member| member.join.is_some() || member.sync.is_some();
        if let Some(member) = self.members.get(id).filter(|member| !waits(member)) {
            mutant!(SessionOfMemberNeverEnds => return);
            fx.arm(self.session_timer(fx.log, id), member.session_timeout);
        }
    }

    /// A member's join waits for the others, who are called together unless they are already; its session does
    /// not run meanwhile.
    pub(super) fn gather(
        &mut self,
        id: &Str,
        awaiting: Awaiting,
        initial_delay: Duration,
        fx: &mut Effects,
    ) {
        fx.disarm(self.session_timer(fx.log, id));
        let refusal = join_refused(awaiting.version, ErrorCode::NotCoordinator, id.clone());
        fx.waiting.push((awaiting.id, refusal));
        let member = self.members.get_mut(id);
        let overtaken = member.and_then(|member| member.join.replace(awaiting));
        mutant!(OvertakenJoinUnanswered => overtaken = None);
        if let Some(before) = overtaken {
            // The client gave up on it, or sent two at once: no request is left unanswered.
            let code = ErrorCode::RebalanceInProgress;
            fx.now
                .push((before.id, join_refused(before.version, code, id.clone())));
        }
        if self.phase == Phase::Preparing {
            self.maybe_complete_join(fx);
        } else {
            self.prepare_rebalance(initial_delay, fx);
        }
    }

    pub(super) fn session_timer(&self, log: LogId, member: &Str) -> TimerId {
        TimerId::Session {
            log,
            group: self.name.clone(),
            member: member.clone(),
        }
    }

    pub(super) fn rebalance_timer(&self, log: LogId) -> TimerId {
        TimerId::Rebalance {
            log,
            group: self.name.clone(),
        }
    }

    pub(super) fn sync_timer(&self, log: LogId) -> TimerId {
        TimerId::Sync {
            log,
            group: self.name.clone(),
        }
    }
}

/// The topics that a consumer's metadata says it reads, if that is what it is.
pub(super) fn topics_of(metadata: &Bytes) -> Option<BTreeSet<Str>> {
    let mut r = Reader::new(metadata.clone(), metadata.len() * 64 + 4096);
    let version = r.i16().ok()?.min(ConsumerProtocolSubscription::MAX_VERSION);
    let said = ConsumerProtocolSubscription::decode(&mut r, version).ok()?;
    Some(said.topics.iter().map(Str::detach).collect())
}

/// A join that is refused.
pub(crate) fn join_refused(version: i16, code: ErrorCode, member_id: Str) -> Response {
    Response::JoinGroup(JoinGroupResponse {
        error_code: code.code(),
        member_id,
        protocol_name: (version < 7).then(Str::default),
        ..JoinGroupResponse::default()
    })
}

/// A sync that is refused.
pub(crate) fn sync_refused(code: ErrorCode) -> Response {
    Response::SyncGroup(SyncGroupResponse {
        error_code: code.code(),
        ..SyncGroupResponse::default()
    })
}
