//! StreamsGroupHeartbeat and StreamsGroupDescribe (KIP-1071).

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::sync::Arc;
use alloc::vec::Vec;

use crate::coordinator::{
    Context, Coordinators, StreamsHeartbeat, Topology, reply_committed, streams_heartbeat_refused,
};
use crate::error::{ErrorCode, Reject};
use crate::handlers::once::once;
use crate::handlers::operations;
use crate::protocol::{Asked, Response};
use crate::replica::ReplicaTable;
use crate::security::{Access, Operation, Resource};
use crate::turn::{Call, Turn};
use crate::wire::Str;
use crate::wire::generated::create_topics_request::CreatableTopic;
use crate::wire::generated::streams_group_describe_response::DescribedGroup;
use crate::wire::generated::{
    CreateTopicsRequest, CreateTopicsResponse, StreamsGroupDescribeRequest,
    StreamsGroupDescribeResponse, StreamsGroupHeartbeatRequest,
};

/// The owned tasks, the task offsets, the end offsets and the tags that one heartbeat may list, each. The main thread sorts them.
const MAX_LISTED: usize = 65_536;

/// How long the controller may take to commit internal topics.
const CREATION_TIMEOUT_MS: i32 = 10_000;

/// The `TopologyDescriptionStatus` of a broker that stores no descriptions (KIP-1331).
const DESCRIPTION_NOT_STORED: i8 = 1;

pub(crate) fn streams_group_heartbeat(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    coordinators: &mut Coordinators,
    asked: &Asked,
    request: &StreamsGroupHeartbeatRequest,
) {
    let context = Context::of(turn);
    let parsed = validate(context, request)
        .and_then(|()| request.topology.as_ref().map(Topology::parse).transpose());
    let topology = match parsed {
        Ok(topology) => topology.map(Arc::new),
        Err(reject) => return turn.reply(asked.id, streams_heartbeat_refused(reject)),
    };
    let access = Access::new(
        context.config.authorizer.as_ref(),
        turn.has_caught_up.then_some(&context.image.security),
        &asked.client.identity,
        &asked.client.host,
    );
    let heartbeat = StreamsHeartbeat {
        context,
        asked,
        request,
        member: request.member_id.detach(),
        topology,
        may_create: &|topic| {
            access.allows_cluster(Operation::Create)
                || access.allows(Operation::Create, Resource::Topic, topic)
        },
    };
    let mut missing = Vec::new();
    let decided = coordinators.decide(turn, replicas, &request.group_id, |groups, fx| {
        missing = groups.streams_heartbeat(&heartbeat, fx);
    });
    if let Err(code) = decided {
        turn.reply(asked.id, streams_heartbeat_refused(Reject::new(code, "")));
    } else if !missing.is_empty() {
        create_internal_topics(turn, asked, &request.group_id, missing);
    }
}

/// Asks the controller for a group's internal topics, one request at a time. If that fails, the next heartbeat asks again.
fn create_internal_topics(
    turn: &mut Turn<'_>,
    asked: &Asked,
    group: &Str,
    topics: Vec<CreatableTopic>,
) {
    let call = Call::InternalTopics(group.detach());
    if !turn.calls.any(|other| *other == call) {
        let request = CreateTopicsRequest {
            topics,
            timeout_ms: CREATION_TIMEOUT_MS,
            ..CreateTopicsRequest::default()
        };
        turn.create_topics_for(&asked.client, call, request);
    }
}

/// Passes the controller's first objection on to the group that needs the topics.
pub(crate) fn on_internal_topics(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    coordinators: &mut Coordinators,
    group: &Str,
    response: &CreateTopicsResponse,
) {
    let exists = [ErrorCode::None, ErrorCode::TopicAlreadyExists].map(ErrorCode::code);
    let mut rows = response.topics.iter();
    let error = rows
        .find(|row| !exists.contains(&row.error_code))
        .map(|row| {
            let why = row.error_message.as_deref().unwrap_or_default();
            format!("{}: error {}: {why}", row.name, row.error_code)
        });
    // If the group has moved, its new coordinator makes its own attempt.
    _ = coordinators.decide(turn, replicas, group, |groups, _| {
        groups.on_internal_topics_created(group, error);
    });
}

fn validate(context: Context<'_>, request: &StreamsGroupHeartbeatRequest) -> Result<(), Reject> {
    if let Some(why) = context.config.streams_groups.why_unavailable() {
        return Err(Reject::new(ErrorCode::UnsupportedVersion, why));
    }
    let is_blank = |text: &Str| text.trim().is_empty();
    let is_join = request.member_epoch == 0;
    let lists = [
        &request.active_tasks,
        &request.standby_tasks,
        &request.warmup_tasks,
    ];
    let present = lists.into_iter().flatten().count();
    let rows = || lists.into_iter().flatten().flatten();
    let listed = [
        rows().map(|row| row.partitions.len()).sum(),
        request.task_offsets.as_ref().map_or(0, Vec::len),
        request.task_end_offsets.as_ref().map_or(0, Vec::len),
        request.client_tags.as_ref().map_or(0, Vec::len),
    ];
    let faults = [
        (
            listed.into_iter().any(|count| count > MAX_LISTED),
            "the request lists too many tasks or tags",
        ),
        (is_blank(&request.member_id), "MemberId is empty"),
        (is_blank(&request.group_id), "GroupId is empty"),
        (
            request.instance_id.as_ref().is_some_and(is_blank),
            "InstanceId is empty",
        ),
        (
            request.rack_id.as_ref().is_some_and(is_blank),
            "RackId is empty",
        ),
        (request.member_epoch < -2, "MemberEpoch is invalid"),
        (
            request.member_epoch == -2 && request.instance_id.is_none(),
            "MemberEpoch -2 needs an InstanceId",
        ),
        (
            is_join && request.rebalance_timeout_ms == -1,
            "a join needs RebalanceTimeoutMs",
        ),
        (
            is_join && (present == 0 || rows().next().is_some()),
            "a join needs empty lists of tasks",
        ),
        (
            present != 0 && present != lists.len(),
            "ActiveTasks, StandbyTasks and WarmupTasks must all be present, or none",
        ),
        (
            is_join != request.topology.is_some(),
            "a join needs a Topology, and no other request may have one",
        ),
    ];
    match faults.into_iter().find(|(is_fault, _)| *is_fault) {
        Some((_, why)) => Err(Reject::new(ErrorCode::InvalidRequest, why)),
        None => Ok(()),
    }
}

pub(crate) fn streams_group_describe(
    turn: &mut Turn<'_>,
    replicas: &ReplicaTable,
    coordinators: &Coordinators,
    asked: &Asked,
    request: &StreamsGroupDescribeRequest,
) {
    let mut logs = BTreeSet::new();
    let mut describe = |name: &Str| {
        if let Some(why) = turn.config.streams_groups.why_unavailable() {
            return Err(Reject::new(ErrorCode::UnsupportedVersion, why));
        }
        if name.is_empty() {
            return Err(Reject::new(ErrorCode::InvalidGroupId, ""));
        }
        let coordinator = coordinators.of(turn, replicas, name);
        let coordinator = coordinator.map_err(|code| Reject::new(code, ""))?;
        let group = coordinator.state.streams_groups.get(name);
        let group = group.ok_or_else(|| coordinator.state.no_streams_group(name))?;
        logs.insert(coordinator.log);
        let mut row = group.describe(turn.image);
        if request.include_authorized_operations {
            row.authorized_operations = operations::GROUP;
        }
        if request.include_topology_description {
            row.topology_description_status = DESCRIPTION_NOT_STORED;
        }
        Ok(row)
    };
    let groups = once(&request.group_ids, |name| *name).map(|name| {
        describe(name).unwrap_or_else(|reject| DescribedGroup {
            group_id: name.detach(),
            error_code: reject.code.code(),
            error_message: reject.into_message(),
            ..DescribedGroup::default()
        })
    });
    let response = Response::StreamsGroupDescribe(StreamsGroupDescribeResponse {
        groups: groups.collect(),
        ..StreamsGroupDescribeResponse::default()
    });
    reply_committed(turn, replicas, asked.id, logs, response);
}
