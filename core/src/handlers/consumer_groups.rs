//! ConsumerGroupHeartbeat and ConsumerGroupDescribe (KIP-848).

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::ToString;
use alloc::vec::Vec;

use crate::coordinator::{
    ConsumerGroup, Context, Coordinators, Heartbeat, heartbeat_refused, must_rejoin,
    reply_committed,
};
use crate::error::{ErrorCode, Reject};
use crate::handlers::once::once;
use crate::handlers::operations;
use crate::image::Image;
use crate::protocol::{Asked, Response, by_topic};
use crate::replica::ReplicaTable;
use crate::security::{Access, Operation, Resource};
use crate::turn::Turn;
use crate::wire::generated::consumer_group_describe_response::{
    Assignment, DescribedGroup, Member, TopicPartitions,
};
use crate::wire::generated::{
    ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, ConsumerGroupHeartbeatRequest,
};
use crate::wire::{Str, Uuid};

/// The topic names and the owned partitions that one heartbeat may list. The main thread sorts them.
const MAX_LISTED: usize = 131_072;

pub(crate) fn consumer_group_heartbeat(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    coordinators: &mut Coordinators,
    asked: &Asked,
    request: &ConsumerGroupHeartbeatRequest,
) {
    let context = Context::of(turn);
    if let Err(reject) = validate(context, asked.version, request) {
        return turn.reply(asked.id, heartbeat_refused(reject));
    }
    let access = Access::new(
        context.config.authorizer.as_ref(),
        turn.has_caught_up.then_some(&context.image.security),
        &asked.client.identity,
        &asked.client.host,
    );
    let heartbeat = Heartbeat {
        context,
        asked,
        request,
        member: if request.member_id.is_empty() {
            turn.next_id().to_string().into()
        } else {
            request.member_id.detach()
        },
        is_under_min_isr: coordinators
            .check_in_sync(turn, replicas, &request.group_id)
            .is_err(),
        may_describe: &|topic| access.allows(Operation::Describe, Resource::Topic, topic),
    };
    let decided = coordinators.decide(turn, replicas, &request.group_id, |groups, fx| {
        groups.consumer_heartbeat(&heartbeat, fx);
    });
    if let Err(code) = decided {
        turn.reply(asked.id, heartbeat_refused(Reject::new(code, "")));
    }
}

fn validate(
    context: Context<'_>,
    version: i16,
    request: &ConsumerGroupHeartbeatRequest,
) -> Result<(), Reject> {
    let settings = &context.config.consumer_groups;
    if let Some(why) = settings.why_unavailable() {
        return Err(Reject::new(ErrorCode::UnsupportedVersion, why));
    }
    let is_blank = |text: &Str| text.trim().is_empty();
    let is_join = request.member_epoch == 0;
    // From version 1 on, the client generates its member id (KIP-1082).
    let needs_id = version >= 1 || !is_join;
    let has_subscription =
        request.subscribed_topic_names.is_some() || request.subscribed_topic_regex.is_some();
    let owned: usize = request
        .topic_partitions
        .iter()
        .flatten()
        .map(|topic| topic.partitions.len())
        .sum();
    let subscribed = request.subscribed_topic_names.as_ref().map_or(0, Vec::len);
    let faults = [
        (
            subscribed.max(owned) > MAX_LISTED,
            "the request lists too many topics or partitions",
        ),
        (
            needs_id && is_blank(&request.member_id),
            "MemberId is empty",
        ),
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
    ];
    if let Some((_, why)) = faults.into_iter().find(|(is_fault, _)| *is_fault) {
        return Err(Reject::new(ErrorCode::InvalidRequest, why));
    }
    // librdkafka resets its epoch when it leaves. If it applies an assignment after that, its next heartbeat has epoch 0, but only the
    // fields that have changed. Admitting it would lose its instance id, rack and assignor, and INVALID_REQUEST would end it.
    if is_join && (request.rebalance_timeout_ms == -1 || !has_subscription || owned > 0) {
        let why = "a join needs RebalanceTimeoutMs and a subscription, and must own no partition";
        return Err(must_rejoin(why));
    }
    let names = || settings.assignors.iter().map(|assignor| assignor.name());
    match &request.server_assignor {
        Some(name) if !names().any(|known| *name == known) => {
            let known = Vec::from_iter(names());
            let why = format!(
                "ServerAssignor {name} is not supported. Supported assignors: {}.",
                known.join(", ")
            );
            Err(Reject::new(ErrorCode::UnsupportedAssignor, why))
        }
        _ => Ok(()),
    }
}

pub(crate) fn consumer_group_describe(
    turn: &mut Turn<'_>,
    replicas: &ReplicaTable,
    coordinators: &Coordinators,
    asked: &Asked,
    request: &ConsumerGroupDescribeRequest,
) {
    let context = Context::of(turn);
    let mut logs = BTreeSet::new();
    let mut describe = |name: &Str| {
        if let Some(why) = context.config.consumer_groups.why_unavailable() {
            return Err(Reject::new(ErrorCode::UnsupportedVersion, why));
        }
        if name.is_empty() {
            return Err(Reject::new(ErrorCode::InvalidGroupId, ""));
        }
        let coordinator = coordinators.of(turn, replicas, name);
        let coordinator = coordinator.map_err(|code| Reject::new(code, ""))?;
        let group = coordinator.state.consumer_groups.get(name);
        let group = group.ok_or_else(|| coordinator.state.no_consumer_group(name))?;
        logs.insert(coordinator.log);
        let mut row = described(context, group);
        if request.include_authorized_operations {
            row.authorized_operations = operations::GROUP;
        }
        Ok(row)
    };
    let groups = once(&request.group_ids, |name| *name).map(|name| DescribedGroup {
        group_id: name.detach(),
        ..describe(name).unwrap_or_else(|reject| DescribedGroup {
            error_code: reject.code.code(),
            error_message: reject.into_message(),
            ..DescribedGroup::default()
        })
    });
    let response = Response::ConsumerGroupDescribe(ConsumerGroupDescribeResponse {
        groups: groups.collect(),
        ..ConsumerGroupDescribeResponse::default()
    });
    reply_committed(turn, replicas, asked.id, logs, response);
}

fn described(context: Context<'_>, group: &ConsumerGroup) -> DescribedGroup {
    let members = group.members().iter().map(|(id, member)| Member {
        member_id: id.clone(),
        instance_id: member.instance.clone(),
        rack_id: member.rack.clone(),
        member_epoch: group.assignment(id).epoch,
        client_id: member.client_id.clone(),
        client_host: member.client_host.clone(),
        subscribed_topic_names: member.topics.iter().cloned().collect(),
        subscribed_topic_regex: Some(member.regex.clone().unwrap_or_default()),
        assignment: named(context.image, group.assignment(id).assigned.keys()),
        target_assignment: named(context.image, group.target(id).iter()),
        member_type: i8::from(member.classic.is_none()),
    });
    let assignor = group.assignor(&context.config.consumer_groups);
    DescribedGroup {
        group_state: Str::from_static(group.state().name()),
        group_epoch: group.epoch(),
        assignment_epoch: group.target_epoch(),
        assignor_name: Str::from_static(assignor.name()),
        members: members.collect(),
        ..DescribedGroup::default()
    }
}

/// Adds the names of the topics, and leaves out deleted topics.
fn named<'a>(image: &Image, partitions: impl Iterator<Item = &'a (Uuid, i32)>) -> Assignment {
    let topics = by_topic(partitions.copied()).into_iter();
    let topics = topics.filter_map(|(topic_id, partitions)| {
        Some(TopicPartitions {
            topic_id,
            topic_name: image.names.get(&topic_id)?.clone(),
            partitions,
        })
    });
    Assignment {
        topic_partitions: topics.collect(),
    }
}
