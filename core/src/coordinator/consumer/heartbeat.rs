//! ConsumerGroupHeartbeat: a member joins, changes its subscription, reports what it owns, or leaves.

use alloc::format;

use super::batching::{QUIET_MS, Series};
use super::edit::Edit;
use super::group::{Assignment, ConsumerGroup, MemberState, Partitions, Subscription};
use super::records::Change;
use super::settings::Context;
use crate::coordinator::modern::{Members, STATIC_LEAVE_EPOCH, check_group_exists};
use crate::coordinator::{Effects, Groups};
use crate::error::{ErrorCode, Reject};
use crate::mutant;
use crate::protocol::{Asked, Response, by_topic};
use crate::wire::Str;
use crate::wire::generated::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
    consumer_group_heartbeat_response as wire,
};

/// An owner learns that it must revoke only from a heartbeat, so the interval is most of a rebalance's time. Unless it is configured,
/// it is this much for each member of the coordinator's partition, which makes 200 heartbeats a second, and at least the minimum.
const INTERVAL_MS_PER_MEMBER: u32 = 5;
const MIN_INTERVAL_MS: u32 = 500;

/// A member that waits for partitions sends its heartbeats this many times as often. Nobody consumes them until then.
const WAITING_SPEEDUP: u32 = 5;

/// The interval of a member whose pattern is still being matched.
const MATCHING_INTERVAL_MS: u32 = 50;

/// A heartbeat whose fields have been validated.
pub(crate) struct Heartbeat<'a> {
    pub(crate) context: Context<'a>,
    pub(crate) asked: &'a Asked,
    pub(crate) request: &'a ConsumerGroupHeartbeatRequest,
    /// The request's member id, or a new one if a client of version 0 joins without.
    pub(crate) member: Str,
    /// Whether the client may describe a topic.
    pub(crate) may_describe: &'a dyn Fn(&str) -> bool,
    /// A record would not be committed, and every group in the coordinator's log would wait for it.
    pub(crate) is_under_min_isr: bool,
}

impl Groups {
    pub(crate) fn consumer_heartbeat(&mut self, heartbeat: &Heartbeat<'_>, fx: &mut Effects) {
        let response = match self.decide_heartbeat(heartbeat, fx) {
            Ok(response) => Response::ConsumerGroupHeartbeat(response),
            Err(reject) => heartbeat_refused(reject),
        };
        // Even a heartbeat that writes nothing waits, because it can report an assignment that is not committed yet.
        let queue = &mut fx.committed;
        mutant!(ConsumerHeartbeatBeforeCommit => queue = &mut fx.now);
        queue.push((heartbeat.asked.id, response));
    }

    fn decide_heartbeat(
        &mut self,
        heartbeat: &Heartbeat<'_>,
        fx: &mut Effects,
    ) -> Result<ConsumerGroupHeartbeatResponse, Reject> {
        let (context, request) = (heartbeat.context, heartbeat.request);
        let name = &request.group_id;
        let is_known = self.consumer_groups.contains_key(name);
        check_group_exists(is_known, request.member_epoch)?;
        let is_of_another_type =
            self.share_groups.contains_key(name) || self.streams_groups.contains_key(name);
        if !is_known && request.member_epoch != 0 || is_of_another_type {
            return Err(self.no_consumer_group(name));
        }
        if request.member_epoch < 0 {
            return Edit::run(self, name, fx, |edit| heartbeat.leave(edit));
        }
        let mut response = if self.groups.contains_key(name) {
            self.upgrade(context, name, fx, |edit| heartbeat.update(edit))?
        } else {
            Edit::run(self, name, fx, |edit| heartbeat.update(edit))?
        };
        if let Some(group) = self.consumer_groups.get(name) {
            group.arm_session(context, &heartbeat.member, fx);
            let interval_ms = self.heartbeat_interval_ms(context, name);
            let is_waiting = group.assignment(&heartbeat.member).state == MemberState::Unreleased;
            let waiting_ms = (interval_ms / WAITING_SPEEDUP)
                .clamp(MIN_INTERVAL_MS / WAITING_SPEEDUP, MIN_INTERVAL_MS);
            let regex = (group.members().get(&heartbeat.member)).and_then(|one| one.regex.as_ref());
            let is_matching = regex.is_some_and(|regex| group.checked.matching.contains_key(regex));
            let is_batching = group.checked.departures.is_some()
                || regex.is_some_and(|regex| group.checked.topic_changes.contains_key(regex));
            response.heartbeat_interval_ms = if is_matching && !heartbeat.is_under_min_isr {
                MATCHING_INTERVAL_MS
            } else if is_batching && !heartbeat.is_under_min_isr {
                interval_ms.min(QUIET_MS)
            } else if is_waiting {
                interval_ms.min(waiting_ms)
            } else {
                interval_ms
            } as i32;
        }
        Ok(response)
    }

    fn heartbeat_interval_ms(&self, context: Context<'_>, name: &Str) -> u32 {
        let max_ms = context.heartbeat_interval_ms(name);
        let max_members = (max_ms / INTERVAL_MS_PER_MEMBER) as usize;
        if context.has_fixed_heartbeat_interval(name) || self.consumer_groups.len() > max_members {
            return max_ms;
        }
        let members: usize = self
            .consumer_groups
            .values()
            .map(|group| group.members().len())
            .sum();
        (members.min(max_members) as u32 * INTERVAL_MS_PER_MEMBER)
            .max(MIN_INTERVAL_MS)
            .min(max_ms)
    }

    /// Returns the error for a request about a consumer group that does not exist.
    pub(crate) fn no_consumer_group(&self, name: &Str) -> Reject {
        let why = if self.groups.contains_key(name)
            || self.share_groups.contains_key(name)
            || self.streams_groups.contains_key(name)
            || self.has_offsets(name)
        {
            format!("Group {name} is not a consumer group.")
        } else {
            format!("Group {name} not found.")
        };
        Reject::new(ErrorCode::GroupIdNotFound, why)
    }
}

impl Heartbeat<'_> {
    fn update(&self, edit: &mut Edit<'_>) -> Result<ConsumerGroupHeartbeatResponse, Reject> {
        let (request, id) = (self.request, &self.member);
        let owned = request.topic_partitions.as_ref().map(|topics| {
            Partitions::from_iter(
                topics
                    .iter()
                    .flat_map(|topic| topic.partitions.iter().map(|&one| (topic.topic_id, one))),
            )
        });
        // A member that joins owns nothing, whether it says so or not.
        let owned = owned.or_else(|| (request.member_epoch == 0).then(Partitions::default));
        if request.member_epoch == 0 {
            self.admit(edit)?;
        } else {
            self.check_member(edit.group)?;
            check_epoch(
                edit.group.assignment(id),
                request.member_epoch,
                owned.as_ref(),
            )?;
        }
        if let Some(subscription) = self.subscription(edit.group.members().get(id)) {
            edit.subscribe(id, subscription);
        }
        if let Some(regex) = edit
            .group
            .members()
            .get(id)
            .and_then(|one| one.regex.clone())
            // A stable group writes nothing but refreshed patterns, and those can wait.
            .filter(|regex| {
                !self.is_under_min_isr || !edit.group.stored.regexes.contains_key(regex)
            })
        {
            edit.resolve_regex(self.context, &regex, self.may_describe)?;
        }
        let expects_departures =
            (edit.group.checked.departures).is_some_and(|series| series.is_open(edit.wall));
        if !expects_departures || edit.has_raised_epoch || request.member_epoch == 0 {
            edit.update_target(self.context);
        }
        let has_changed = edit.reconcile(id, owned.as_ref());
        // A client reports what it owns when that changes and after any failed request, so a lost assignment is sent again.
        Ok(self.response(edit.group, has_changed || owned.is_some()))
    }

    /// Checks a join. A known member may join again with epoch 0, which is how a fenced member returns (KAFKA-19233).
    fn admit(&self, edit: &mut Edit<'_>) -> Result<(), Reject> {
        let (id, instance) = (&self.member, self.request.instance_id.as_ref());
        let group = &*edit.group;
        if group.members().contains_key(id) {
            mutant!(ConsumerRejoinFenced => check_epoch(group.assignment(id), 0, None)?);
            self.check_member(group)?;
            if group.assignment(id).epoch == STATIC_LEAVE_EPOCH {
                edit.replace_member(id, id);
            }
            return Ok(());
        }
        let Some(old) = instance
            .and_then(|instance| group.static_member(instance))
            .cloned()
        else {
            return group.check_capacity(self.context);
        };
        // A classic member does not announce that it stops, so its successor cannot wait for that.
        let is_classic = group.members()[&old].classic.is_some();
        if !is_classic && group.assignment(&old).epoch != STATIC_LEAVE_EPOCH {
            let why = "another member has this group.instance.id and has not left the group";
            return Err(Reject::new(ErrorCode::UnreleasedInstanceId, why));
        }
        edit.replace_member(&old, id);
        Ok(())
    }

    fn check_member(&self, group: &ConsumerGroup) -> Result<(), Reject> {
        match group.check_member(&self.member, self.request.instance_id.as_ref()) {
            Ok(member) if !member.is_classic => Ok(()),
            Err(code @ ErrorCode::FencedInstanceId) => Err(Reject::new(
                code,
                "another member has taken over this group.instance.id",
            )),
            _ => Err(Reject::new(
                ErrorCode::UnknownMemberId,
                "the member is not in the group",
            )),
        }
    }

    /// Returns the member with the request's fields applied, or `None` if the request has none. An absent field is unchanged.
    fn subscription(&self, old: Option<&Subscription>) -> Option<Subscription> {
        let (request, client) = (self.request, &self.asked.client);
        let has_fields = request.rebalance_timeout_ms != -1
            || request.subscribed_topic_names.is_some()
            || request.subscribed_topic_regex.is_some()
            || request.server_assignor.is_some()
            || request.rack_id.is_some();
        if !has_fields {
            return None;
        }
        // A join states everything, so a static member does not inherit the pattern or the assignor of its previous process.
        let mut new = match old {
            Some(old) if request.member_epoch != 0 => old.clone(),
            _ => Subscription {
                instance: old.map_or_else(
                    || request.instance_id.as_ref().map(Str::detach),
                    |old| old.instance.clone(),
                ),
                ..Subscription::default()
            },
        };
        (new.client_id, new.client_host) = (client.id.detach(), client.host.clone());
        new.rack = request.rack_id.as_ref().map(Str::detach).or(new.rack);
        new.assignor = request
            .server_assignor
            .as_ref()
            .map(Str::detach)
            .or(new.assignor);
        if request.rebalance_timeout_ms != -1 {
            new.rebalance_timeout_ms = request.rebalance_timeout_ms;
        }
        if let Some(names) = &request.subscribed_topic_names {
            new.topics = names.iter().map(Str::detach).collect();
        }
        if let Some(regex) = &request.subscribed_topic_regex {
            new.regex = (!regex.is_empty()).then(|| regex.detach());
        }
        Some(new)
    }

    fn response(
        &self,
        group: &ConsumerGroup,
        has_assignment: bool,
    ) -> ConsumerGroupHeartbeatResponse {
        let assignment = group.assignment(&self.member);
        ConsumerGroupHeartbeatResponse {
            member_id: Some(self.member.clone()),
            member_epoch: assignment.epoch,
            assignment: has_assignment.then(|| {
                let topics = by_topic(assignment.assigned.keys().copied()).into_iter();
                let topics = topics.map(|(topic_id, partitions)| wire::TopicPartitions {
                    topic_id,
                    partitions,
                });
                wire::Assignment {
                    topic_partitions: topics.collect(),
                }
            }),
            ..ConsumerGroupHeartbeatResponse::default()
        }
    }

    fn leave(&self, edit: &mut Edit<'_>) -> Result<ConsumerGroupHeartbeatResponse, Reject> {
        let (id, epoch) = (&self.member, self.request.member_epoch);
        self.check_member(edit.group)?;
        if epoch == STATIC_LEAVE_EPOCH {
            // Its partitions wait for the next process until the session expires.
            let mut assignment = edit.group.assignment(id).clone();
            (assignment.epoch, assignment.previous_epoch) = (epoch, epoch);
            assignment.revoking.clear();
            edit.write(Change::Assignment(id.clone(), Some(assignment)));
        } else {
            edit.remove_member(id);
            if self.context.batches_changes(&edit.group.name) {
                let departures = &mut edit.group.checked.departures;
                *departures = Some(Series::extend(*departures, edit.wall));
            }
        }
        Ok(ConsumerGroupHeartbeatResponse {
            member_id: Some(id.clone()),
            member_epoch: epoch,
            ..ConsumerGroupHeartbeatResponse::default()
        })
    }
}

impl ConsumerGroup {
    /// Checks that the group can take one more member.
    pub(super) fn check_capacity(&self, context: Context<'_>) -> Result<(), Reject> {
        let max = context.settings().max_size;
        if self.members().len() < max as usize {
            return Ok(());
        }
        let why = format!("the group has reached group.consumer.max.size={max}");
        Err(Reject::new(ErrorCode::GroupMaxSizeReached, why))
    }
}

/// Accepts the member's epoch. Also accepts its previous epoch, in case the response was lost, unless it claims other partitions.
fn check_epoch(current: &Assignment, epoch: i32, owned: Option<&Partitions>) -> Result<(), Reject> {
    let is_assigned =
        |owned: &Partitions| owned.iter().all(|one| current.assigned.contains_key(one));
    if epoch == current.epoch || epoch == current.previous_epoch && owned.is_some_and(is_assigned) {
        return Ok(());
    }
    let why = format!(
        "the member has epoch {epoch}, but the coordinator has {}: it must give up its partitions and join again",
        current.epoch
    );
    Err(Reject::new(ErrorCode::FencedMemberEpoch, why))
}

/// Returns the response that rejects a heartbeat.
pub(crate) fn heartbeat_refused(reject: Reject) -> Response {
    Response::ConsumerGroupHeartbeat(ConsumerGroupHeartbeatResponse {
        error_code: reject.code.code(),
        error_message: reject.into_message(),
        ..ConsumerGroupHeartbeatResponse::default()
    })
}
