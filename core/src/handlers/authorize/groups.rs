//! The rules of the group and offset APIs.

use alloc::vec::Vec;

use super::{Guard, Verdict, refused};
use crate::error::ErrorCode;
use crate::handlers::offsets::refused_topic;
use crate::security::Operation::{ClusterAction, Delete, Describe, Read};
use crate::security::Resource::{Group, Topic, TransactionalId};
use crate::wire::Str;
use crate::wire::generated::delete_groups_response::DeletableGroupResult;
use crate::wire::generated::describe_groups_response::DescribedGroup;
use crate::wire::generated::find_coordinator_response::Coordinator;
use crate::wire::generated::offset_delete_response::{
    OffsetDeleteResponsePartition, OffsetDeleteResponseTopic,
};
use crate::wire::generated::offset_fetch_response::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions,
    OffsetFetchResponseTopic, OffsetFetchResponseTopics,
};
use crate::wire::generated::{
    ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, ConsumerGroupHeartbeatRequest,
    ConsumerGroupHeartbeatResponse, DeleteGroupsRequest, DeleteGroupsResponse,
    DescribeGroupsRequest, DescribeGroupsResponse, FindCoordinatorRequest, FindCoordinatorResponse,
    ListGroupsRequest, ListGroupsResponse, OffsetCommitRequest, OffsetCommitResponse,
    OffsetDeleteRequest, OffsetDeleteResponse, OffsetFetchRequest, OffsetFetchResponse,
    consumer_group_describe_response,
};

/// Read on the group and on each topic.
pub(in crate::handlers) fn offset_commit(
    guard: &mut Guard<'_>,
    request: &mut OffsetCommitRequest,
) -> Verdict<OffsetCommitResponse> {
    let respond = |topics: &[_], code| OffsetCommitResponse {
        topics: topics
            .iter()
            .map(|topic| refused_topic(topic, code))
            .collect(),
        ..Default::default()
    };
    if !guard.check(Read, Group, &request.group_id) {
        return Verdict::Deny(respond(&request.topics, Group.denied()));
    }
    let by_id = guard.version >= 10;
    let denied = request
        .topics
        .extract_if(.., |topic| {
            !guard.check_topic(Read, by_id, &topic.name, topic.topic_id)
        })
        .collect();
    Verdict::unless(denied, |topics| respond(&topics, Topic.denied()))
}

/// Describe on each group and on each topic.
pub(in crate::handlers) fn offset_fetch(
    guard: &mut Guard<'_>,
    request: &mut OffsetFetchRequest,
) -> Verdict<OffsetFetchResponse> {
    if guard.version < 8 {
        return offset_fetch_of_one_group(guard, request);
    }
    let denied = guard.remove_denied(&mut request.groups, Describe, Group, |group| {
        &group.group_id
    });
    let mut rows = Vec::from_iter(denied.iter().map(|group| OffsetFetchResponseGroup {
        group_id: group.group_id.detach(),
        error_code: Group.denied().code(),
        ..Default::default()
    }));
    let by_id = guard.version >= 10;
    for group in &mut request.groups {
        let Some(topics) = &mut group.topics else {
            continue;
        };
        let denied = topics.extract_if(.., |topic| {
            !guard.check_topic(Describe, by_id, &topic.name, topic.topic_id)
        });
        let topics = Vec::from_iter(denied.map(|topic| {
            let rows = topic.partition_indexes.iter().map(|&partition_index| {
                OffsetFetchResponsePartitions {
                    partition_index,
                    committed_offset: -1,
                    error_code: Topic.denied().code(),
                    ..Default::default()
                }
            });
            OffsetFetchResponseTopics {
                name: topic.name.detach(),
                topic_id: topic.topic_id,
                partitions: rows.collect(),
                ..Default::default()
            }
        }));
        if !topics.is_empty() {
            rows.push(OffsetFetchResponseGroup {
                group_id: group.group_id.detach(),
                topics,
                ..Default::default()
            });
        }
    }
    Verdict::unless(rows, |groups| OffsetFetchResponse {
        groups,
        ..Default::default()
    })
    .filtered()
}

fn offset_fetch_of_one_group(
    guard: &mut Guard<'_>,
    request: &mut OffsetFetchRequest,
) -> Verdict<OffsetFetchResponse> {
    let is_allowed = guard.check(Describe, Group, &request.group_id);
    // Version 1 has error codes only in its partitions.
    if !is_allowed && guard.version >= 2 {
        return Verdict::Deny(refused(Group.denied()));
    }
    let code = if is_allowed {
        Topic.denied()
    } else {
        Group.denied()
    };
    let denied = request.topics.iter_mut().flat_map(|topics| {
        Vec::from_iter(topics.extract_if(.., |topic| {
            !is_allowed || !guard.check(Describe, Topic, &topic.name)
        }))
    });
    let topics =
        Vec::from_iter(denied.map(|topic| {
            let rows = topic.partition_indexes.iter().map(|&partition_index| {
                OffsetFetchResponsePartition {
                    partition_index,
                    committed_offset: -1,
                    error_code: code.code(),
                    ..Default::default()
                }
            });
            OffsetFetchResponseTopic {
                name: topic.name.detach(),
                partitions: rows.collect(),
                ..Default::default()
            }
        }));
    let respond = |topics| OffsetFetchResponse {
        topics,
        ..Default::default()
    };
    if is_allowed {
        Verdict::unless(topics, respond).filtered()
    } else {
        Verdict::Deny(respond(topics))
    }
}

/// Describe on each group or transactional id.
pub(in crate::handlers) fn find_coordinator(
    guard: &mut Guard<'_>,
    request: &mut FindCoordinatorRequest,
) -> Verdict<FindCoordinatorResponse> {
    let (version, key_type) = (guard.version, request.key_type);
    let mut error = |key: &Str| match key_type {
        0 => (!guard.check(Describe, Group, key)).then_some(Group.denied()),
        1 => (!guard.check(Describe, TransactionalId, key)).then_some(TransactionalId.denied()),
        _ => (!guard.check_cluster(ClusterAction)).then_some(ErrorCode::ClusterAuthorizationFailed),
    };
    if version < 4 {
        return error(&request.key).map_or(Verdict::Allow, |code| {
            Verdict::Deny(FindCoordinatorResponse {
                node_id: -1,
                port: -1,
                ..refused(code)
            })
        });
    }
    let mut coordinators = Vec::new();
    request.coordinator_keys.retain(|key| {
        let code = error(key);
        coordinators.extend(code.map(|code| Coordinator {
            key: key.detach(),
            node_id: -1,
            port: -1,
            error_code: code.code(),
            ..Default::default()
        }));
        code.is_none()
    });
    let respond = |coordinators| FindCoordinatorResponse {
        coordinators,
        ..Default::default()
    };
    // The handler would create the coordinators' topic, even for no key.
    if request.coordinator_keys.is_empty() {
        Verdict::Deny(respond(coordinators))
    } else {
        Verdict::unless(coordinators, respond)
    }
}

/// Describe on each group.
pub(in crate::handlers) fn describe_groups(
    guard: &mut Guard<'_>,
    request: &mut DescribeGroupsRequest,
) -> Verdict<DescribeGroupsResponse> {
    let denied = guard.remove_denied_names(&mut request.groups, Describe, Group);
    let rows = denied.iter().map(|name| DescribedGroup {
        group_id: name.detach(),
        error_code: Group.denied().code(),
        ..Default::default()
    });
    Verdict::unless(rows.collect(), |groups| DescribeGroupsResponse {
        groups,
        ..Default::default()
    })
    .filtered()
}

/// Read on the group, and Describe on each topic that the member subscribes to by name. The handler filters what a pattern matches.
pub(in crate::handlers) fn consumer_group_heartbeat(
    guard: &mut Guard<'_>,
    request: &mut ConsumerGroupHeartbeatRequest,
) -> Verdict<ConsumerGroupHeartbeatResponse> {
    if !guard.check(Read, Group, &request.group_id) {
        return Verdict::Deny(refused(Group.denied()));
    }
    let mut topics = request.subscribed_topic_names.iter().flatten();
    if topics.all(|topic| guard.check(Describe, Topic, topic)) {
        Verdict::Allow
    } else {
        Verdict::Deny(refused(Topic.denied()))
    }
}

/// Describe on each group, and on each topic in the group's assignments.
pub(in crate::handlers) fn consumer_group_describe(
    guard: &mut Guard<'_>,
    request: &mut ConsumerGroupDescribeRequest,
) -> Verdict<ConsumerGroupDescribeResponse> {
    let denied = guard.remove_denied_names(&mut request.group_ids, Describe, Group);
    let rows = denied
        .iter()
        .map(|name| consumer_group_describe_response::DescribedGroup {
            group_id: name.detach(),
            error_code: Group.denied().code(),
            ..Default::default()
        });
    Verdict::unless(rows.collect(), |groups| ConsumerGroupDescribeResponse {
        groups,
        ..Default::default()
    })
    .filtered()
}

/// Describe on the cluster lists all groups. Otherwise a group is listed with Describe on it.
pub(in crate::handlers) fn list_groups(
    guard: &mut Guard<'_>,
    _: &mut ListGroupsRequest,
) -> Verdict<ListGroupsResponse> {
    if guard.access.allows_cluster(Describe) {
        Verdict::Allow
    } else {
        Verdict::Restrict(None)
    }
}

/// Delete on each group.
pub(in crate::handlers) fn delete_groups(
    guard: &mut Guard<'_>,
    request: &mut DeleteGroupsRequest,
) -> Verdict<DeleteGroupsResponse> {
    let denied = guard.remove_denied_names(&mut request.groups_names, Delete, Group);
    let rows = denied.iter().map(|name| DeletableGroupResult {
        group_id: name.detach(),
        error_code: Group.denied().code(),
        ..Default::default()
    });
    Verdict::unless(rows.collect(), |results| DeleteGroupsResponse {
        results,
        ..Default::default()
    })
}

/// Delete on the group, and Read on each topic.
pub(in crate::handlers) fn offset_delete(
    guard: &mut Guard<'_>,
    request: &mut OffsetDeleteRequest,
) -> Verdict<OffsetDeleteResponse> {
    if !guard.check(Delete, Group, &request.group_id) {
        return Verdict::Deny(refused(Group.denied()));
    }
    let denied = guard.remove_denied(&mut request.topics, Read, Topic, |topic| &topic.name);
    let rows = denied.into_iter().map(|topic| {
        let rows = topic
            .partitions
            .iter()
            .map(|row| OffsetDeleteResponsePartition {
                partition_index: row.partition_index,
                error_code: Topic.denied().code(),
                ..Default::default()
            });
        OffsetDeleteResponseTopic {
            name: topic.name.detach(),
            partitions: rows.collect(),
            ..Default::default()
        }
    });
    Verdict::unless(rows.collect(), |topics| OffsetDeleteResponse {
        topics,
        ..Default::default()
    })
}
