//! Serves members of a consumer group that use the classic protocol.
//!
//! A JoinGroup does what a ConsumerGroupHeartbeat does, and the member epoch is the generation. SyncGroup returns the assignment.
//! Heartbeat returns `REBALANCE_IN_PROGRESS` when the member must join again to make its next step. No member is the leader.

use super::edit::Edit;
use super::group::{ConsumerGroup, Expected, MemberState, Subscription};
use super::migration::{CONSUMER, read_member};
use super::settings::Context;
use crate::coordinator::classic::{PROTOCOLS, sync_refused};
use crate::coordinator::modern::Members;
use crate::coordinator::{Effects, Groups, Join};
use crate::error::{ErrorCode, Reject};
use crate::protocol::{Asked, Response};
use crate::wire::Str;
use crate::wire::generated::leave_group_response::MemberResponse;
use crate::wire::generated::{
    HeartbeatRequest, HeartbeatResponse, JoinGroupResponse, LeaveGroupRequest, LeaveGroupResponse,
    SyncGroupRequest, SyncGroupResponse,
};

impl Groups {
    /// Handles a JoinGroup for a group of either type. An empty consumer group becomes a classic group.
    pub(crate) fn route_join(&mut self, context: Context<'_>, join: &Join<'_>, fx: &mut Effects) {
        let name = &join.request.group_id;
        match self.consumer_groups.get(name) {
            None if self.share_groups.contains_key(name) => fx.now.push(join.refused(
                ErrorCode::InconsistentGroupProtocol,
                &join.request.member_id,
            )),
            None if self.streams_groups.contains_key(name) => self.join_streams_group(join, fx),
            None => self.join(join, fx),
            Some(group) if group.members().is_empty() => {
                self.downgrade_empty(join, fx);
                self.join(join, fx);
            }
            Some(_) => self.join_consumer_group(context, join, fx),
        }
    }

    fn join_consumer_group(&mut self, context: Context<'_>, join: &Join<'_>, fx: &mut Effects) {
        let request = join.request;
        let id = if request.member_id.is_empty() {
            join.new_id.clone()
        } else {
            request.member_id.detach()
        };
        let joined = Edit::run(self, &request.group_id, fx, |edit| {
            edit.join(context, join, &id)
        });
        if let Err(Reject { code, .. }) = joined {
            let is_new = code == ErrorCode::MemberIdRequired;
            fx.now
                .push(join.refused(code, if is_new { &id } else { &request.member_id }));
            return;
        }
        let Some(group) = self.consumer_groups.get_mut(&request.group_id) else {
            return;
        };
        group.arm_session(context, &id, fx);
        group.expect(&id, Expected::Sync, fx);
        let response = JoinGroupResponse {
            generation_id: group.assignment(&id).epoch,
            protocol_type: Some(CONSUMER),
            protocol_name: join.protocols.first().map(|(name, _)| name.clone()),
            member_id: id,
            ..JoinGroupResponse::default()
        };
        fx.committed
            .push((join.asked.id, Response::JoinGroup(response)));
    }

    /// Handles a SyncGroup for a group of either type.
    pub(crate) fn route_sync(
        &mut self,
        context: Context<'_>,
        asked: &Asked,
        request: &SyncGroupRequest,
        fx: &mut Effects,
    ) {
        let Some(group) = self.consumer_groups.get_mut(&request.group_id) else {
            return self.sync(asked, request, fx);
        };
        let response = group.sync(context, request, fx);
        let response = response.map_or_else(sync_refused, Response::SyncGroup);
        fx.committed.push((asked.id, response));
    }

    /// Handles a Heartbeat for a group of either type.
    pub(crate) fn route_heartbeat(
        &mut self,
        context: Context<'_>,
        asked: &Asked,
        request: &HeartbeatRequest,
        fx: &mut Effects,
    ) {
        let name = &request.group_id;
        if self.consumer_groups.contains_key(name) {
            // If a target is too large to store, the member's next JoinGroup reports that.
            _ = Edit::run(self, name, fx, |edit| {
                if !edit.group.members().is_empty() {
                    edit.update_target(context);
                }
                Ok(())
            });
            self.maybe_downgrade(context, name, fx);
        }
        let Some(group) = self.consumer_groups.get_mut(name) else {
            return self.heartbeat(asked, request, fx);
        };
        let code = group.classic_heartbeat(context, request, fx).err();
        let response = HeartbeatResponse {
            error_code: code.map_or(0, ErrorCode::code),
            ..HeartbeatResponse::default()
        };
        fx.now.push((asked.id, Response::Heartbeat(response)));
    }

    /// Handles a LeaveGroup for a group of either type. Admin clients use it to remove members of either protocol.
    pub(crate) fn route_leave(
        &mut self,
        asked: &Asked,
        request: &LeaveGroupRequest,
        fx: &mut Effects,
    ) {
        if !self.consumer_groups.contains_key(&request.group_id) {
            return self.leave(asked, request, fx);
        }
        let mut response = LeaveGroupResponse::default();
        Edit::shrink(self, &request.group_id, fx, |edit| {
            if asked.version < 3 {
                response.error_code = edit.leave(&request.member_id, None).code();
            }
            for member in &request.members {
                let instance = member.group_instance_id.as_ref();
                response.members.push(MemberResponse {
                    member_id: member.member_id.detach(),
                    group_instance_id: instance.map(Str::detach),
                    error_code: edit.leave(&member.member_id, instance).code(),
                });
            }
        });
        fx.committed
            .push((asked.id, Response::LeaveGroup(response)));
    }
}

impl Edit<'_> {
    fn join(&mut self, context: Context<'_>, join: &Join<'_>, id: &Str) -> Result<(), Reject> {
        let (request, reject) = (join.request, |code| Reject::new(code, ""));
        if !join.has_valid_session_timeout() {
            return Err(reject(ErrorCode::InvalidSessionTimeout));
        }
        let (subscription, owned) = read_member(context.image, &join.member(id.clone()))
            .filter(|_| request.protocol_type == CONSUMER && self.group.shares_protocol(join))
            .ok_or_else(|| reject(ErrorCode::InconsistentGroupProtocol))?;
        let instance = request.group_instance_id.as_ref();
        let is_new = request.member_id.is_empty();
        match instance
            .and_then(|instance| self.group.static_member(instance))
            .cloned()
        {
            Some(old) if is_new => self.replace_member(&old, id),
            _ if self.group.members().contains_key(id) || instance.is_some() && !is_new => {
                self.group.classic_member(id, instance).map_err(reject)?;
            }
            // An expired member must learn that it has lost its partitions, or it would commit for them in the new epoch.
            _ if !is_new && !owned.is_empty() => return Err(reject(ErrorCode::UnknownMemberId)),
            _ => self.group.check_capacity(context)?,
        }
        // The id is not remembered (KIP-394): a consumer group does not wait for members that are about to join.
        if is_new && instance.is_none() && join.asked.version >= 4 {
            return Err(reject(ErrorCode::MemberIdRequired));
        }
        self.subscribe(id, subscription);
        self.update_target(context);
        self.reconcile(id, Some(&owned));
        Ok(())
    }

    fn leave(&mut self, id: &Str, instance: Option<&Str>) -> ErrorCode {
        let found = match instance {
            Some(instance) if id.is_empty() => {
                let id = self.group.static_member(instance).cloned();
                id.ok_or(ErrorCode::UnknownMemberId)
            }
            _ => self.group.check_member(id, instance).map(|_| id.detach()),
        };
        found
            .map(|id| self.remove_member(&id))
            .err()
            .unwrap_or(ErrorCode::None)
    }
}

impl ConsumerGroup {
    /// Returns true if all classic members have an assignor in common with the joining one. A downgrade needs that.
    fn shares_protocol(&self, join: &Join<'_>) -> bool {
        let is_shared = |name: &Str| {
            let mut others = self
                .members()
                .values()
                .filter_map(|one| one.classic.as_ref());
            others.all(|other| other.protocols.iter().any(|(known, _)| known == name))
        };
        join.protocols.len() <= PROTOCOLS && join.protocols.iter().any(|(name, _)| is_shared(name))
    }

    fn classic_member(&self, id: &Str, instance: Option<&Str>) -> Result<&Subscription, ErrorCode> {
        self.check_member(id, instance)?;
        let member = self.members().get(id).ok_or(ErrorCode::UnknownMemberId)?;
        member
            .classic
            .as_ref()
            .map(|_| member)
            .ok_or(ErrorCode::UnknownMemberId)
    }

    fn check_generation(&self, id: &Str, generation: i32) -> Result<(), ErrorCode> {
        let is_current = generation == self.assignment(id).epoch;
        is_current.then_some(()).ok_or(ErrorCode::IllegalGeneration)
    }

    /// Starts the member's rebalance timeout. Repeating the demand to join does not extend it.
    fn expect(&mut self, id: &Str, request: Expected, fx: &mut Effects) {
        let before = self.expected.insert(id.clone(), request);
        if let Some(member) = self.members().get(id)
            && (before != Some(request) || request == Expected::Sync)
        {
            fx.arm(self.rebalance_timer(fx.log, id), member.rebalance_timeout());
        }
    }

    fn sync(
        &mut self,
        context: Context<'_>,
        request: &SyncGroupRequest,
        fx: &mut Effects,
    ) -> Result<SyncGroupResponse, ErrorCode> {
        let id = &request.member_id.detach();
        let member = self.classic_member(id, request.group_instance_id.as_ref())?;
        self.check_generation(id, request.generation_id)?;
        let assignment = self.assignment(id);
        // A member that must revoke partitions stays in its epoch, and this response tells it which.
        if assignment.epoch < self.epoch() && assignment.state != MemberState::Unrevoked {
            self.expect(id, Expected::Join, fx);
            return Err(ErrorCode::RebalanceInProgress);
        }
        let is_known = |name: &Str| {
            let mut protocols = member.classic.iter().flat_map(|classic| &classic.protocols);
            protocols.any(|(known, _)| known == name)
        };
        if request
            .protocol_type
            .as_ref()
            .is_some_and(|name| *name != CONSUMER)
            || !request.protocol_name.as_ref().is_none_or(is_known)
        {
            return Err(ErrorCode::InconsistentGroupProtocol);
        }
        if self.expected.get(id) == Some(&Expected::Sync) {
            self.expected.remove(id);
            fx.disarm(self.rebalance_timer(fx.log, id));
        }
        self.arm_session(context, id, fx);
        Ok(SyncGroupResponse {
            protocol_type: Some(CONSUMER),
            protocol_name: request.protocol_name.as_ref().map(Str::detach),
            assignment: self.classic_assignment(context.image, id),
            ..SyncGroupResponse::default()
        })
    }

    fn classic_heartbeat(
        &mut self,
        context: Context<'_>,
        request: &HeartbeatRequest,
        fx: &mut Effects,
    ) -> Result<(), ErrorCode> {
        let id = &request.member_id.detach();
        self.classic_member(id, request.group_instance_id.as_ref())?;
        self.check_generation(id, request.generation_id)?;
        self.arm_session(context, id, fx);
        let assignment = self.assignment(id);
        // Each JoinGroup interrupts an eager consumer, so it waits until all of its missing partitions are free.
        let is_waiting = || {
            self.target(id)
                .iter()
                .any(|one| self.is_owned_by_another(id, one))
        };
        let must_join = assignment.epoch < self.epoch()
            || assignment.state == MemberState::Unrevoked
            || assignment.state == MemberState::Unreleased && !is_waiting();
        if must_join {
            self.expect(id, Expected::Join, fx);
            return Err(ErrorCode::RebalanceInProgress);
        }
        Ok(())
    }
}
