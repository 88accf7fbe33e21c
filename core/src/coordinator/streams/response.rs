//! The response to a StreamsGroupHeartbeat: the member's tasks, and the statuses that say why it may have none.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::group::{StreamsGroup, by_subtopology};
use super::heartbeat::StreamsHeartbeat;
use super::layout::{Layout, Problem, some_of};
use super::settings::GroupSettings;
use super::topology::Topology;
use crate::coordinator::{Effects, MemberState};
use crate::error::Reject;
use crate::protocol::Response;
use crate::wire::generated::StreamsGroupHeartbeatResponse;
use crate::wire::generated::create_topics_request::CreatableTopic;
use crate::wire::generated::streams_group_heartbeat_response::{Status, TaskIds};

// Kafka's status codes.
const STALE_TOPOLOGY: i8 = 0;
const MISSING_SOURCE_TOPICS: i8 = 1;
const INCORRECTLY_PARTITIONED_TOPICS: i8 = 2;
const MISSING_INTERNAL_TOPICS: i8 = 3;
const SHUTDOWN_APPLICATION: i8 = 4;
const ASSIGNMENT_DELAYED: i8 = 5;

/// The heartbeat interval of a member that waits for tasks or for internal topics. Nothing processes those until that heartbeat.
const WAITING_INTERVAL_MS: u32 = 500;

/// Kafka's default. Clients use it only for warm-up tasks, which this coordinator does not assign.
const ACCEPTABLE_RECOVERY_LAG: i64 = 10_000;

/// What a heartbeat was decided on.
pub(super) struct Step {
    pub(super) settings: GroupSettings,
    pub(super) topology: Arc<Topology>,
    pub(super) layout: Arc<Layout>,
    /// What is left of the initial rebalance delay.
    pub(super) delay_ms: u32,
}

impl StreamsHeartbeat<'_> {
    /// Returns the response, and the internal topics to create.
    pub(super) fn respond(
        &self,
        group: &mut StreamsGroup,
        step: &Step,
        fx: &Effects,
    ) -> (StreamsGroupHeartbeatResponse, Vec<CreatableTopic>) {
        let (problem, to_create) = self.problem(group, &step.layout);
        let is_creating = !to_create.is_empty() && group.transient.creation_error.is_none();
        let endpoint_epoch = group.endpoint_epoch(fx);
        let has_endpoints = self.request.member_epoch != 0
            && self.request.endpoint_information_epoch == endpoint_epoch;
        let assignment = group.assignment(&self.member);
        let mut interval_ms = step.settings.heartbeat_interval_ms;
        if is_creating || assignment.state == MemberState::Unreleased {
            interval_ms = interval_ms.min(WAITING_INTERVAL_MS);
        } else if step.delay_ms > 0 && problem.is_none() {
            interval_ms = interval_ms.min(step.delay_ms);
        }
        let row = |subtopology_id, partitions| TaskIds {
            subtopology_id,
            partitions,
        };
        let response = StreamsGroupHeartbeatResponse {
            member_id: self.member.clone(),
            member_epoch: assignment.epoch,
            heartbeat_interval_ms: interval_ms as i32,
            task_offset_interval_ms: step.settings.task_offset_interval_ms as i32,
            acceptable_recovery_lag: ACCEPTABLE_RECOVERY_LAG,
            status: Some(self.statuses(group, step, problem)),
            // Every response has the tasks, because the coordinator cannot tell whether the last response was lost.
            active_tasks: Some(by_subtopology(assignment.assigned.active.keys(), row)),
            standby_tasks: Some(by_subtopology(&assignment.assigned.standby, row)),
            warmup_tasks: Some(Vec::new()),
            endpoint_information_epoch: endpoint_epoch,
            partitions_by_user_endpoint: (!has_endpoints)
                .then(|| group.partitions_by_endpoint(&step.topology, &step.layout)),
            ..StreamsGroupHeartbeatResponse::default()
        };
        (response, to_create)
    }

    fn statuses(&self, group: &StreamsGroup, step: &Step, problem: Option<Status>) -> Vec<Status> {
        let current = step.topology.value.epoch;
        let member = group.stored.members.get(&self.member);
        let stale = member.filter(|member| member.topology_epoch < current);
        let stale = stale.map(|member| {
            let own = member.topology_epoch;
            let detail =
                format!("The member has topology epoch {own}, but the group has {current}.");
            status(STALE_TOPOLOGY, detail)
        });
        let delayed = (step.delay_ms > 0).then(|| {
            let detail = "The first assignment waits for streams.initial.rebalance.delay.ms.";
            status(ASSIGNMENT_DELAYED, detail.into())
        });
        let shutdown = group.transient.shutdown_by.as_ref().map(|id| {
            let id = &id[..id.floor_char_boundary(100)];
            let detail = format!("Member {id} has asked the whole application to shut down.");
            status(SHUTDOWN_APPLICATION, detail)
        });
        let all = [stale, delayed, problem, shutdown];
        all.into_iter().flatten().collect()
    }

    /// Returns the status of a group that cannot run, and the internal topics that this client causes to be created.
    fn problem(
        &self,
        group: &mut StreamsGroup,
        layout: &Layout,
    ) -> (Option<Status>, Vec<CreatableTopic>) {
        let last_error = group.transient.creation_error.take();
        let (code, detail) = match &layout.problem {
            None => return (None, Vec::new()),
            Some(Problem::MissingSourceTopics(names)) => {
                let detail = format!("Source topics {} are missing.", some_of(names.iter()));
                (MISSING_SOURCE_TOPICS, detail)
            }
            Some(Problem::IncorrectlyPartitioned(why)) => {
                (INCORRECTLY_PARTITIONED_TOPICS, why.clone())
            }
            Some(Problem::MissingInternalTopics(topics)) => {
                group.transient.creation_error = last_error;
                let names = || topics.iter().map(|topic| &topic.name);
                let mut detail = format!("Internal topics are missing: {}.", some_of(names()));
                let denied = some_of(names().filter(|name| !(self.may_create)(name)));
                if denied.is_empty() {
                    if let Some(why) = &group.transient.creation_error {
                        detail += &format!(" Creation failed: {why}");
                    }
                    let status = status(MISSING_INTERNAL_TOPICS, detail);
                    return (Some(status), topics.clone());
                }
                detail += &format!(" The client has no Create permission for {denied}.");
                (MISSING_INTERNAL_TOPICS, detail)
            }
        };
        (Some(status(code, detail)), Vec::new())
    }
}

fn status(status_code: i8, detail: String) -> Status {
    Status {
        status_code,
        status_detail: detail.into(),
    }
}

/// Returns the response that rejects a heartbeat.
pub(crate) fn streams_heartbeat_refused(reject: Reject) -> Response {
    Response::StreamsGroupHeartbeat(StreamsGroupHeartbeatResponse {
        error_code: reject.code.code(),
        error_message: reject.into_message(),
        ..StreamsGroupHeartbeatResponse::default()
    })
}
