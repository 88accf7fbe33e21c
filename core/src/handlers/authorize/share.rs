//! The rules of the share group APIs.

use alloc::vec::Vec;

use super::{Guard, Verdict, refused};
use crate::protocol::Refuse;
use crate::security::Operation::{Delete, Describe, Read};
use crate::security::Resource::{Group, Topic};
use crate::wire::generated::alter_share_group_offsets_response::{
    AlterShareGroupOffsetsResponsePartition, AlterShareGroupOffsetsResponseTopic,
};
use crate::wire::generated::delete_share_group_offsets_response::DeleteShareGroupOffsetsResponseTopic;
use crate::wire::generated::describe_share_group_offsets_response::{
    DescribeShareGroupOffsetsResponseGroup, DescribeShareGroupOffsetsResponsePartition,
    DescribeShareGroupOffsetsResponseTopic,
};
use crate::wire::generated::share_group_describe_response::DescribedGroup;
use crate::wire::generated::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, DeleteShareGroupOffsetsRequest,
    DeleteShareGroupOffsetsResponse, DescribeShareGroupOffsetsRequest,
    DescribeShareGroupOffsetsResponse, ListShareRecordsRequest, ListShareRecordsResponse,
    ShareAcknowledgeRequest, ShareAcknowledgeResponse, ShareFetchRequest, ShareFetchResponse,
    ShareGroupDescribeRequest, ShareGroupDescribeResponse, ShareGroupHeartbeatRequest,
    ShareGroupHeartbeatResponse,
};
use crate::wire::{Str, Uuid};

/// Read on the group, and Describe on each topic that the member subscribes to.
pub(in crate::handlers) fn heartbeat(
    guard: &mut Guard<'_>,
    request: &mut ShareGroupHeartbeatRequest,
) -> Verdict<ShareGroupHeartbeatResponse> {
    if !guard.check(Read, Group, &request.group_id) {
        return Verdict::Deny(refused(Group.denied()));
    }
    if request
        .subscribed_topic_names
        .iter()
        .flatten()
        .all(|topic| guard.check(Describe, Topic, topic))
    {
        Verdict::Allow
    } else {
        Verdict::Deny(refused(Topic.denied()))
    }
}

/// Describe on each group, and on each topic in the group's assignments.
pub(in crate::handlers) fn describe(
    guard: &mut Guard<'_>,
    request: &mut ShareGroupDescribeRequest,
) -> Verdict<ShareGroupDescribeResponse> {
    let denied = guard.remove_denied_names(&mut request.group_ids, Describe, Group);
    let rows = denied.iter().map(|name| DescribedGroup {
        group_id: name.detach(),
        error_code: Group.denied().code(),
        ..Default::default()
    });
    Verdict::unless(rows.collect(), |groups| ShareGroupDescribeResponse {
        groups,
        ..Default::default()
    })
    .filtered()
}

/// Read on the group, and on each topic.
pub(in crate::handlers) fn fetch(
    guard: &mut Guard<'_>,
    request: &mut ShareFetchRequest,
) -> Verdict<ShareFetchResponse> {
    read(
        guard,
        request.group_id.as_ref(),
        request.topics.iter().map(|topic| topic.topic_id),
    )
}

/// Read on the group, and on each topic.
pub(in crate::handlers) fn acknowledge(
    guard: &mut Guard<'_>,
    request: &mut ShareAcknowledgeRequest,
) -> Verdict<ShareAcknowledgeResponse> {
    read(
        guard,
        request.group_id.as_ref(),
        request.topics.iter().map(|topic| topic.topic_id),
    )
}

/// The handler rejects forbidden topics, because it also knows those of the session. They are checked here to log the denial.
fn read<R: Default + Refuse>(
    guard: &mut Guard<'_>,
    group: Option<&Str>,
    topics: impl Iterator<Item = Uuid>,
) -> Verdict<R> {
    if !guard.check(Read, Group, group.map_or("", Str::as_str)) {
        return Verdict::Deny(refused(Group.denied()));
    }
    for topic in topics {
        guard.check_topic(Read, true, &Str::default(), topic);
    }
    Verdict::Allow
}

/// Describe on each group and on each topic.
pub(in crate::handlers) fn describe_offsets(
    guard: &mut Guard<'_>,
    request: &mut DescribeShareGroupOffsetsRequest,
) -> Verdict<DescribeShareGroupOffsetsResponse> {
    let denied = guard.remove_denied(&mut request.groups, Describe, Group, |group| {
        &group.group_id
    });
    let row = |group_id: &Str| DescribeShareGroupOffsetsResponseGroup {
        group_id: group_id.detach(),
        ..Default::default()
    };
    let mut rows =
        Vec::from_iter(
            denied
                .iter()
                .map(|group| DescribeShareGroupOffsetsResponseGroup {
                    error_code: Group.denied().code(),
                    ..row(&group.group_id)
                }),
        );
    for group in &mut request.groups {
        let denied = group.topics.as_mut().map_or_else(Vec::new, |topics| {
            guard.remove_denied(topics, Describe, Topic, |topic| &topic.topic_name)
        });
        let topics = Vec::from_iter(denied.iter().map(|topic| {
            let partitions = topic.partitions.iter().map(|&partition_index| {
                DescribeShareGroupOffsetsResponsePartition {
                    partition_index,
                    start_offset: -1,
                    error_code: Topic.denied().code(),
                    ..Default::default()
                }
            });
            DescribeShareGroupOffsetsResponseTopic {
                topic_name: topic.topic_name.detach(),
                topic_id: Uuid::ZERO,
                partitions: partitions.collect(),
            }
        }));
        if !topics.is_empty() {
            rows.push(DescribeShareGroupOffsetsResponseGroup {
                topics,
                ..row(&group.group_id)
            });
        }
    }
    Verdict::unless(rows, |groups| DescribeShareGroupOffsetsResponse {
        groups,
        ..Default::default()
    })
    .filtered()
}

/// Read on the group and on each topic.
pub(in crate::handlers) fn alter_offsets(
    guard: &mut Guard<'_>,
    request: &mut AlterShareGroupOffsetsRequest,
) -> Verdict<AlterShareGroupOffsetsResponse> {
    if !guard.check(Read, Group, &request.group_id) {
        return Verdict::Deny(refused(Group.denied()));
    }
    let denied = guard.remove_denied(&mut request.topics, Read, Topic, |topic| &topic.topic_name);
    let rows = denied.iter().map(|topic| {
        let partitions =
            topic
                .partitions
                .iter()
                .map(|row| AlterShareGroupOffsetsResponsePartition {
                    partition_index: row.partition_index,
                    error_code: Topic.denied().code(),
                    error_message: None,
                });
        AlterShareGroupOffsetsResponseTopic {
            topic_name: topic.topic_name.detach(),
            topic_id: Uuid::ZERO,
            partitions: partitions.collect(),
        }
    });
    Verdict::unless(rows.collect(), |responses| AlterShareGroupOffsetsResponse {
        responses,
        ..Default::default()
    })
}

/// Delete on the group, and Read on each topic.
pub(in crate::handlers) fn delete_offsets(
    guard: &mut Guard<'_>,
    request: &mut DeleteShareGroupOffsetsRequest,
) -> Verdict<DeleteShareGroupOffsetsResponse> {
    if !guard.check(Delete, Group, &request.group_id) {
        return Verdict::Deny(refused(Group.denied()));
    }
    let denied = guard.remove_denied(&mut request.topics, Read, Topic, |topic| &topic.topic_name);
    let rows = denied
        .iter()
        .map(|topic| DeleteShareGroupOffsetsResponseTopic {
            topic_name: topic.topic_name.detach(),
            error_code: Topic.denied().code(),
            ..Default::default()
        });
    Verdict::unless(rows.collect(), |responses| {
        DeleteShareGroupOffsetsResponse {
            responses,
            ..Default::default()
        }
    })
}

/// Describe on the group and on the topic.
pub(in crate::handlers) fn list_records(
    guard: &mut Guard<'_>,
    request: &mut ListShareRecordsRequest,
) -> Verdict<ListShareRecordsResponse> {
    if !guard.check(Describe, Group, &request.group_id) {
        Verdict::Deny(refused(Group.denied()))
    } else if !guard.check(Describe, Topic, &request.topic_name) {
        Verdict::Deny(refused(Topic.denied()))
    } else {
        Verdict::Allow
    }
}
