//! Joining a group: as a new member, again, or as the next process of a static member.

use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;

use super::classic::{Classic, join_refused, sync_refused, topics_of};
use super::member::{Member, protocols};
use super::records::Entry;
use super::{Effects, Groups};
use crate::config::Config;
use crate::error::ErrorCode;
use crate::ids::ReqId;
use crate::mutant;
use crate::notice::Phase;
use crate::protocol::{Asked, Response};
use crate::wire::Str;
use crate::wire::generated::{JoinGroupRequest, JoinGroupResponse};

/// What an operator decides about groups.
#[derive(Clone, Copy, Debug)]
pub(crate) struct GroupLimits {
    /// `group.initial.rebalance.delay.ms`.
    initial_delay: Duration,
    /// `group.min.session.timeout.ms` and `group.max.session.timeout.ms`.
    session_ms: (i32, i32),
    /// `group.max.size`.
    max_size: usize,
}

impl GroupLimits {
    /// As configured.
    pub(crate) fn of(config: &Config) -> Self {
        let delay_ms = config.group_initial_rebalance_delay_ms;
        Self {
            initial_delay: Duration::from_millis(delay_ms.into()),
            max_size: config.group_max_size as usize,
            session_ms: (
                config.group_min_session_timeout_ms,
                config.group_max_session_timeout_ms,
            ),
        }
    }
}

/// A request to join.
#[derive(Debug)]
pub(crate) struct Join<'a> {
    pub(super) asked: &'a Asked,
    pub(super) request: &'a JoinGroupRequest,
    /// What the member proposes, in the order of its preference.
    pub(super) protocols: Vec<(Str, Bytes)>,
    /// An id, should it need a new one.
    pub(super) new_id: Str,
    limits: GroupLimits,
}

impl<'a> Join<'a> {
    /// Who asks for what, and the id that is given if the member is new.
    pub(crate) fn new(
        asked: &'a Asked,
        request: &'a JoinGroupRequest,
        new_id: Str,
        limits: GroupLimits,
    ) -> Self {
        Self {
            asked,
            request,
            protocols: protocols(&request.protocols),
            new_id,
            limits,
        }
    }

    pub(super) fn has_valid_session_timeout(&self) -> bool {
        let (min, max) = self.limits.session_ms;
        (min..=max).contains(&self.request.session_timeout_ms)
    }

    pub(super) fn refused(&self, code: ErrorCode, member: &Str) -> (ReqId, Response) {
        let response = join_refused(self.asked.version, code, member.detach());
        (self.asked.id, response)
    }

    /// The member that this makes of it.
    pub(super) fn member(&self, id: Str) -> Member {
        let request = self.request;
        let millis = |ms: i32| Duration::from_millis(ms.max(0) as u64);
        // Version 0 has but one timeout.
        let rebalance_ms = if request.rebalance_timeout_ms < 0 {
            request.session_timeout_ms
        } else {
            request.rebalance_timeout_ms
        };
        Member {
            id,
            instance: request.group_instance_id.as_ref().map(Str::detach),
            client_id: self.asked.client.id.detach(),
            client_host: self.asked.client.host.clone(),
            session_timeout: millis(request.session_timeout_ms),
            rebalance_timeout: millis(rebalance_ms),
            protocols: self.protocols.clone(),
            assignment: Bytes::new(),
            join: None,
            sync: None,
        }
    }

    /// It waits for the others.
    fn gather(&self, group: &mut Classic, id: &Str, fx: &mut Effects) {
        group.gather(id, self.asked.awaiting(), self.limits.initial_delay, fx);
    }
}

impl Groups {
    pub(crate) fn join(&mut self, join: &Join<'_>, fx: &mut Effects) {
        let request = join.request;
        if !join.has_valid_session_timeout() {
            let code = ErrorCode::InvalidSessionTimeout;
            fx.now.push(join.refused(code, &request.member_id));
            return;
        }
        let known = self.groups.contains_key(&request.group_id);
        if !known && !request.member_id.is_empty() {
            let code = ErrorCode::UnknownMemberId;
            fx.now.push(join.refused(code, &request.member_id));
            return;
        }
        let name = request.group_id.detach();
        let group = self
            .groups
            .entry(name.clone())
            .or_insert_with(|| Classic::new(name.clone()));
        if !group.is_compatible(&request.protocol_type, &join.protocols) {
            let code = ErrorCode::InconsistentGroupProtocol;
            fx.now.push(join.refused(code, &request.member_id));
            if !known {
                self.groups.remove(&name);
            }
            return;
        }
        let instance = request.group_instance_id.as_ref();
        if group.is_full_for(&request.member_id, instance, join.limits.max_size) {
            if group.pending.remove(&request.member_id) {
                fx.disarm(group.session_timer(fx.log, &request.member_id));
                group.maybe_complete_join(fx);
            }
            fx.now
                .push(join.refused(ErrorCode::GroupMaxSizeReached, &Str::default()));
            return;
        }
        if request.member_id.is_empty() {
            let current = instance.and_then(|instance| group.instance(instance));
            if let Some(current) = current {
                let old = current.id.clone();
                replace(group, &old, join, fx);
            } else if join.asked.version >= 4 && instance.is_none() {
                // KIP-394: the client joins with an id, so that one which gives up leaves no member behind.
                group.pending.insert(join.new_id.clone());
                let session = Duration::from_millis(request.session_timeout_ms.max(0) as u64);
                fx.arm(group.session_timer(fx.log, &join.new_id), session);
                fx.now
                    .push(join.refused(ErrorCode::MemberIdRequired, &join.new_id));
            } else {
                enter(group, join.new_id.clone(), join, fx);
            }
            return;
        }
        let member = request.member_id.detach();
        if group.pending.remove(&member) {
            enter(group, member, join, fx);
            return;
        }
        match group.check(&member, instance) {
            Ok(()) => rejoin(group, &member, join, fx),
            Err(code) => fx.now.push(join.refused(code, &member)),
        }
    }
}

/// A member that is new to the group.
fn enter(group: &mut Classic, id: Str, join: &Join<'_>, fx: &mut Effects) {
    if group.members.is_empty() {
        group.protocol_type = Some(join.request.protocol_type.detach());
    }
    group.welcome(join.member(id.clone()));
    join.gather(group, &id, fx);
}

/// A member that joins again.
fn rejoin(group: &mut Classic, id: &Str, join: &Join<'_>, fx: &mut Effects) {
    let same = group
        .members
        .get(id)
        .is_some_and(|member| member.protocols == join.protocols);
    let is_leader = group.leader.as_ref() == Some(id);
    let settled = match group.phase {
        // It did not hear the answer to its join: it gets it once more.
        Phase::Completing => same,
        // The leader asks for a rebalance by joining; so does a member whose subscription changed.
        Phase::Stable => {
            mutant!(LeaderCannotCall => is_leader = false);
            same && !is_leader
        }
        Phase::Empty | Phase::Preparing => false,
    };
    if settled {
        group.arm_session(id, fx);
        fx.now
            .push((join.asked.id, group.joined(join.asked.version, id)));
        return;
    }
    if let Some(old) = group.members.get_mut(id) {
        // Everything that a join says counts, timeouts and client id included.
        *old = Member {
            assignment: old.assignment.clone(),
            join: old.join,
            sync: old.sync,
            ..join.member(id.clone())
        };
    }
    join.gather(group, id, fx);
}

/// A static member came back as a new process: it takes the place, and the id, of the old one (KIP-345).
fn replace(group: &mut Classic, old: &Str, join: &Join<'_>, fx: &mut Effects) {
    let id = join.new_id.clone();
    let Some(before) = group.members.remove(old) else {
        return;
    };
    fx.disarm(group.session_timer(fx.log, old));
    let code = ErrorCode::FencedInstanceId;
    if let Some(awaiting) = before.join {
        let refused = join_refused(awaiting.version, code, old.clone());
        fx.now.push((awaiting.id, refused));
    }
    if let Some(awaiting) = before.sync {
        fx.now.push((awaiting.id, sync_refused(code)));
    }
    let old_leader = group.leader.clone();
    if group.leader.as_ref() == Some(old) {
        group.leader = Some(id.clone());
    }
    if group.unsynced.remove(old) {
        group.unsynced.insert(id.clone());
    }
    let protocol = group.protocol.clone().unwrap_or_default();
    let mut new = join.member(id.clone());
    new.assignment = before.assignment.clone();
    // What a consumer had before, which its metadata says as well, is what it is to have again.
    let (then, now) = (before.metadata(&protocol), new.metadata(&protocol));
    let same = then == now || topics_of(&then).is_some_and(|then| topics_of(&now) == Some(then));
    group.members.insert(id.clone(), new);
    let agrees = group.elect_protocol() == group.protocol;
    let unchanged = group.phase == Phase::Stable && same && agrees;
    let record = Entry::of(group, fx.wall).record(fx.wall);
    if !unchanged || !fx.fits(core::slice::from_ref(&record)) {
        join.gather(group, &id, fx);
        return;
    }
    group.arm_session(&id, fx);
    fx.records.push(record);
    let is_leader = group.leader.as_ref() == Some(&id);
    // KIP-814: a returning leader is told of the members, and that it need not assign. One that does not know
    // this is named as a follower of the id that led before, for an assignment of its own would be unwanted.
    let skips = is_leader && join.asked.version >= 9;
    let leader = if skips {
        group.leader.clone()
    } else {
        old_leader
    };
    fx.committed.push((
        join.asked.id,
        Response::JoinGroup(JoinGroupResponse {
            generation_id: group.generation,
            protocol_type: group.protocol_type.clone(),
            protocol_name: group.protocol.clone(),
            leader: leader.unwrap_or_default(),
            skip_assignment: skips,
            member_id: id,
            members: if skips { group.described() } else { Vec::new() },
            ..JoinGroupResponse::default()
        }),
    ));
}
