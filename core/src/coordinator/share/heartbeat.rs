//! ShareGroupHeartbeat, and the sessions of members.

use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;

use super::records::Change;
use super::{LastMember, ShareGroup, ShareMember, Subscribed, Told};
use crate::coordinator::modern::check_group_exists;
use crate::coordinator::{Context, Effects, Groups};
use crate::error::{ErrorCode, Reject};
use crate::ids::LogId;
use crate::image::Image;
use crate::protocol::{Asked, Response};
use crate::share::GroupConfig;
use crate::time::TimerId;
use crate::wire::Str;
use crate::wire::generated::share_group_heartbeat_response::{Assignment, TopicPartitions};
use crate::wire::generated::{ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse};

impl Groups {
    /// Handles a heartbeat whose fields have been validated. Returns the partitions that the group has first subscribed to.
    pub(crate) fn share_heartbeat(
        &mut self,
        context: Context<'_>,
        asked: &Asked,
        request: &ShareGroupHeartbeatRequest,
        fx: &mut Effects,
    ) -> Subscribed {
        let mut subscribed = Subscribed::new();
        let decided = self.decide_share_heartbeat(context, asked, request, &mut subscribed, fx);
        fx.committed.push((
            asked.id,
            decided.map_or_else(share_heartbeat_refused, Response::ShareGroupHeartbeat),
        ));
        subscribed
    }

    fn decide_share_heartbeat(
        &mut self,
        context: Context<'_>,
        asked: &Asked,
        request: &ShareGroupHeartbeatRequest,
        subscribed: &mut Subscribed,
        fx: &mut Effects,
    ) -> Result<ShareGroupHeartbeatResponse, Reject> {
        let (name, id) = (request.group_id.detach(), request.member_id.detach());
        check_group_exists(self.share_groups.contains_key(&name), request.member_epoch)?;
        let new_group = ShareGroup::default();
        let group = match self.share_group(&name) {
            Err(_) if request.member_epoch == 0 && !self.is_other_than_share_group(&name) => {
                &new_group
            }
            found => found?,
        };
        group.check_member(context, &id, request.member_epoch)?;
        let mut response = ShareGroupHeartbeatResponse {
            member_id: Some(id.clone()),
            member_epoch: -1,
            ..Default::default()
        };
        if request.member_epoch < 0 {
            self.remove_share_member(&name, &id, fx);
            return Ok(response);
        }
        let mut changes = Vec::new();
        if let Some(member) = updated(group.members.get(&id), asked, request) {
            // These come first. A subscribed topic without a state counts as created later, and a failover can lose the last records.
            (changes, *subscribed) = group.first_subscriptions(context, &member.topics, fx.wall);
            changes.extend(group.changes_for(&id, member));
        }
        self.write_share(&name, changes, fx)?;
        let config = GroupConfig::of(&context.config.share_groups, context.image, &name);
        response.assignment =
            self.tell_assignment((context.image, &config), &name, &id, request, fx)?;
        response.member_epoch = self.share_group(&name)?.member_epoch(&id);
        response.heartbeat_interval_ms = config.heartbeat_interval_ms as i32;
        fx.arm(
            session_timer(fx.log, &name, &id),
            Duration::from_millis(config.session_timeout_ms.into()),
        );
        Ok(response)
    }

    /// Moves a member to the group's epoch. Returns its assignment if the member may not know it.
    fn tell_assignment(
        &mut self,
        (image, config): (&Image, &GroupConfig),
        name: &Str,
        id: &Str,
        request: &ShareGroupHeartbeatRequest,
        fx: &mut Effects,
    ) -> Result<Option<Assignment>, Reject> {
        let group = self.share_group(name)?;
        let told = group.told.get(id);
        let is_current =
            told.is_some_and(|told| (told.epoch, told.metadata) == (group.epoch, image.index));
        let computed = (!is_current).then(|| group.assignment(image, id, config.assigns_all));
        let has_changed =
            (computed.as_ref()).is_some_and(|new| told.is_none_or(|told| told.assignment != *new));
        // A client sends all of its fields when it joins, and after any failed request.
        let is_sent = has_changed
            || request.subscribed_topic_names.is_some()
            || request.member_epoch != group.member_epoch(id);
        if has_changed && request.member_epoch == group.epoch {
            // A topic has changed, which has not raised the epoch yet.
            self.write_share(name, Vec::from([group.next_epoch()]), fx)?;
        }
        let Some(group) = self.share_groups.get_mut(name) else {
            return Ok(None);
        };
        let assignment = computed
            .or_else(|| Some(group.told.remove(id)?.assignment))
            .unwrap_or_default();
        let topics = (assignment.iter().cloned()).map(|(topic_id, partitions)| TopicPartitions {
            topic_id,
            partitions,
        });
        let sent = is_sent.then(|| Assignment {
            topic_partitions: topics.collect(),
        });
        let told = Told {
            epoch: group.epoch,
            previous_epoch: request.member_epoch,
            assignment,
            metadata: image.index,
        };
        group.told.insert(id.clone(), told);
        Ok(sent)
    }

    /// Removes a member that has left, or whose session has expired.
    pub(in crate::coordinator) fn remove_share_member(
        &mut self,
        name: &Str,
        id: &Str,
        fx: &mut Effects,
    ) {
        if let Some(group) = self
            .share_groups
            .get(name)
            .filter(|group| group.members.contains_key(id))
        {
            fx.disarm(session_timer(fx.log, name, id));
            let last = match group.members.len() {
                1 => LastMember {
                    left_at: fx.wall.0,
                    topics: group.members[id].topics.clone(),
                },
                _ => LastMember::default(),
            };
            let epoch = Change::Epoch(Some((group.epoch.saturating_add(1), last)));
            // These records are smaller than those that the member joined with.
            _ = self.write_share(
                name,
                Vec::from([epoch, Change::Member(id.clone(), None)]),
                fx,
            );
        }
    }

    /// Starts the session timeouts of all members after the log has been loaded.
    pub(in crate::coordinator) fn watch_share_groups(
        &self,
        context: Context<'_>,
        fx: &mut Effects,
    ) {
        for (name, group) in &self.share_groups {
            let timeout = GroupConfig::of(&context.config.share_groups, context.image, name)
                .session_timeout_ms;
            for id in group.members.keys() {
                fx.arm(
                    session_timer(fx.log, name, id),
                    Duration::from_millis(timeout.into()),
                );
            }
        }
    }

    /// Returns every timer that share groups may have armed.
    pub(in crate::coordinator) fn share_timers(
        &self,
        log: LogId,
    ) -> impl Iterator<Item = TimerId> + '_ {
        self.share_groups.iter().flat_map(move |(name, group)| {
            group
                .members
                .keys()
                .map(move |id| session_timer(log, name, id))
        })
    }
}

impl ShareGroup {
    /// Checks the id and the epoch of a heartbeat. A known member may join again with epoch 0.
    fn check_member(&self, context: Context<'_>, id: &Str, epoch: i32) -> Result<(), Reject> {
        let max = context.config.share_groups.max_size;
        let is_current = self.told.get(id).map_or(epoch <= self.epoch, |told| {
            [told.epoch, told.previous_epoch].contains(&epoch)
        });
        match self.members.contains_key(id) {
            true if epoch <= 0 || is_current => Ok(()),
            true => Err(Reject::new(
                ErrorCode::FencedMemberEpoch,
                format!(
                    "the member has epoch {epoch}, but the coordinator has {}: it must join again",
                    self.member_epoch(id)
                ),
            )),
            false if epoch != 0 => Err(Reject::new(
                ErrorCode::UnknownMemberId,
                "the member is not in the group",
            )),
            false if self.members.len() >= max as usize => Err(Reject::new(
                ErrorCode::GroupMaxSizeReached,
                format!("the group has reached group.share.max.size={max}"),
            )),
            false => Ok(()),
        }
    }

    fn changes_for(&self, id: &Str, member: ShareMember) -> Vec<Change> {
        let old = self.members.get(id);
        let epoch = old
            .is_none_or(|old| old.topics != member.topics)
            .then(|| self.next_epoch());
        let member = (old != Some(&member)).then(|| Change::Member(id.clone(), Some(member)));
        epoch.into_iter().chain(member).collect()
    }

    pub(super) fn next_epoch(&self) -> Change {
        Change::Epoch(Some((self.epoch.saturating_add(1), LastMember::default())))
    }
}

/// Returns a member with a heartbeat's fields applied, or `None` if the heartbeat has nothing new.
fn updated(
    old: Option<&ShareMember>,
    asked: &Asked,
    request: &ShareGroupHeartbeatRequest,
) -> Option<ShareMember> {
    let client = &asked.client;
    let is_same_client =
        old.is_some_and(|old| (&old.client_id, &old.client_host) == (&client.id, &client.host));
    if is_same_client && request.rack_id.is_none() && request.subscribed_topic_names.is_none() {
        return None;
    }
    let mut member = old.cloned().unwrap_or_default();
    (member.client_id, member.client_host) = (client.id.detach(), client.host.clone());
    member.rack = request.rack_id.as_ref().map(Str::detach).or(member.rack);
    if let Some(names) = &request.subscribed_topic_names {
        member.topics = names.iter().map(Str::detach).collect();
    }
    Some(member)
}

fn session_timer(log: LogId, group: &Str, member: &Str) -> TimerId {
    TimerId::Session {
        log,
        group: group.clone(),
        member: member.clone(),
    }
}

/// Returns the response that rejects a heartbeat.
pub(crate) fn share_heartbeat_refused(reject: Reject) -> Response {
    Response::ShareGroupHeartbeat(ShareGroupHeartbeatResponse {
        error_code: reject.code.code(),
        error_message: reject.into_message(),
        ..ShareGroupHeartbeatResponse::default()
    })
}
