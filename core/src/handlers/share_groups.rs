//! ShareGroupHeartbeat and ShareGroupDescribe (KIP-932), and the request by which leaders store delivery state.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::vec::Vec;

use crate::coordinator::{
    Context, Coordinators, ShareGroup, must_rejoin, reply_committed, share_heartbeat_refused,
};
use crate::error::{ErrorCode, Reject};
use crate::handlers::once::once;
use crate::handlers::operations;
use crate::image::Image;
use crate::protocol::{Asked, Response};
use crate::replica::ReplicaTable;
use crate::share::{GroupConfig, MAX_ID_LEN, STATE_BYTES};
use crate::turn::{Call, Turn};
use crate::wire::Str;
use crate::wire::generated::share_group_describe_response::{
    Assignment, DescribedGroup, Member, TopicPartitions,
};
use crate::wire::generated::share_state_response::ShareStateResult;
use crate::wire::generated::{
    ShareGroupDescribeRequest, ShareGroupDescribeResponse, ShareGroupHeartbeatRequest,
    ShareStateRequest, ShareStateResponse,
};

/// The topics that a member may subscribe to. Each heartbeat looks for each of them in every member's subscription.
const MAX_TOPICS: usize = 4096;

/// Checks what all requests about a share group have in common.
pub(super) fn check_group(group: &str) -> Result<(), Reject> {
    if group.trim().is_empty() || group.len() > MAX_ID_LEN {
        return Err(Reject::new(
            ErrorCode::InvalidGroupId,
            format!("the id of a share group must have 1 to {MAX_ID_LEN} bytes"),
        ));
    }
    Ok(())
}

pub(super) fn check_member(member: &str) -> Result<(), Reject> {
    if member.trim().is_empty() || member.len() > MAX_ID_LEN {
        return Err(Reject::new(
            ErrorCode::InvalidRequest,
            format!("MemberId must have 1 to {MAX_ID_LEN} bytes"),
        ));
    }
    Ok(())
}

pub(crate) fn share_group_heartbeat(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    coordinators: &mut Coordinators,
    asked: &Asked,
    request: &ShareGroupHeartbeatRequest,
) {
    let context = Context::of(turn);
    let (mut subscribed, mut at) = (Vec::new(), turn.now.wall);
    let decided = validate(request).and_then(|()| {
        let decided = coordinators.decide(turn, replicas, &request.group_id, |groups, fx| {
            (subscribed, at) = (groups.share_heartbeat(context, asked, request, fx), fx.wall);
        });
        decided.map_err(|code| Reject::new(code, ""))
    });
    if !subscribed.is_empty() {
        let name = request.group_id.detach();
        let config = GroupConfig::of(&context.config.share_groups, context.image, &name);
        let call = |_: &_| Call::SubscriptionEnds(name.clone(), at);
        turn.list_offsets(subscribed, (-1, config.is_read_committed), call);
    }
    if let Err(reject) = decided {
        turn.reply(asked.id, share_heartbeat_refused(reject));
    }
}

fn validate(request: &ShareGroupHeartbeatRequest) -> Result<(), Reject> {
    check_group(&request.group_id)?;
    check_member(&request.member_id)?;
    // librdkafka can send such a join, as it can to a consumer group.
    if request.member_epoch == 0 && request.subscribed_topic_names.is_none() {
        return Err(must_rejoin("a join needs SubscribedTopicNames"));
    }
    let topics = request.subscribed_topic_names.as_ref().map_or(0, Vec::len);
    let faults = [
        (request.member_epoch < -1, "MemberEpoch is invalid"),
        (
            request
                .rack_id
                .as_ref()
                .is_some_and(|rack| rack.trim().is_empty()),
            "RackId is empty",
        ),
        (
            request.member_epoch == 0 && topics == 0,
            "a join needs SubscribedTopicNames",
        ),
        (
            topics > MAX_TOPICS,
            "a member may subscribe to at most 4096 topics",
        ),
    ];
    faults
        .into_iter()
        .find(|(is_fault, _)| *is_fault)
        .map_or(Ok(()), |(_, why)| {
            Err(Reject::new(ErrorCode::InvalidRequest, why))
        })
}

pub(crate) fn share_group_describe(
    turn: &mut Turn<'_>,
    replicas: &ReplicaTable,
    coordinators: &Coordinators,
    asked: &Asked,
    request: &ShareGroupDescribeRequest,
) {
    let mut logs = BTreeSet::new();
    let mut describe = |name: &Str| {
        check_group(name)?;
        let coordinator = coordinators
            .of(turn, replicas, name)
            .map_err(|code| Reject::new(code, ""))?;
        let mut row = described(turn.image, coordinator.state.share_group(name)?);
        logs.insert(coordinator.log);
        if request.include_authorized_operations {
            row.authorized_operations = operations::GROUP;
        }
        Ok(row)
    };
    let groups = once(&request.group_ids, |name| *name).map(|name| DescribedGroup {
        group_id: name.detach(),
        ..describe(name).unwrap_or_else(|reject: Reject| DescribedGroup {
            error_code: reject.code.code(),
            error_message: reject.into_message(),
            ..DescribedGroup::default()
        })
    });
    let response = Response::ShareGroupDescribe(ShareGroupDescribeResponse {
        groups: groups.collect(),
        ..Default::default()
    });
    reply_committed(turn, replicas, asked.id, logs, response);
}

fn described(image: &Image, group: &ShareGroup) -> DescribedGroup {
    let members = group.members.iter().map(|(id, member)| {
        let topics = group.told_assignment(id).iter().cloned();
        let topics = topics.filter_map(|(topic_id, partitions)| {
            Some(TopicPartitions {
                topic_id,
                topic_name: image.names.get(&topic_id)?.clone(),
                partitions,
            })
        });
        Member {
            member_id: id.clone(),
            rack_id: member.rack.clone(),
            member_epoch: group.member_epoch(id),
            client_id: member.client_id.clone(),
            client_host: member.client_host.clone(),
            subscribed_topic_names: member.topics.iter().cloned().collect(),
            assignment: Assignment {
                topic_partitions: topics.collect(),
            },
        }
    });
    DescribedGroup {
        group_state: Str::from_static(group.state()),
        group_epoch: group.epoch,
        assignment_epoch: group.epoch,
        assignor_name: Str::from_static("simple"),
        members: members.collect(),
        ..DescribedGroup::default()
    }
}

pub(crate) fn share_state(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    coordinators: &mut Coordinators,
    asked: &Asked,
    request: &ShareStateRequest,
) {
    let (image, name) = (turn.image, &request.group_id);
    let decided = coordinators
        .check_in_sync(turn, replicas, name)
        .and_then(|()| {
            coordinators.decide(turn, replicas, name, |groups, fx| {
                let mut loaded = 0;
                let partitions = request.partitions.iter().map(|row| {
                    if row.token < 0 && loaded >= STATE_BYTES {
                        // The leader asks again.
                        return ShareStateResult {
                            error_code: ErrorCode::CoordinatorLoadInProgress.code(),
                            ..Default::default()
                        };
                    }
                    let result = groups.share_state(image, name, row, fx);
                    loaded += result
                        .blocks
                        .iter()
                        .map(|block| block.records.len())
                        .sum::<usize>();
                    result
                });
                let partitions = partitions.collect();
                fx.committed.push((
                    asked.id,
                    Response::ShareState(ShareStateResponse {
                        partitions,
                        ..Default::default()
                    }),
                ));
            })
        });
    if let Err(code) = decided {
        turn.reply(
            asked.id,
            Response::ShareState(ShareStateResponse {
                error_code: code.code(),
                ..Default::default()
            }),
        );
    }
}
