//! The requests that describe share groups and change their offsets (KIP-932).

pub(crate) use highwater_client::admin::groups::{Offsets, share_offsets as offsets_on_broker};
use highwater_client::{Client, Committed, Error, Verdict, Whom};
use highwater_core::Offset;
use highwater_core::wire::Str;
use highwater_core::wire::generated::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use highwater_core::wire::generated::delete_share_group_offsets_request::DeleteShareGroupOffsetsRequestTopic;
use highwater_core::wire::generated::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup;
use highwater_core::wire::generated::describe_share_group_offsets_response::DescribeShareGroupOffsetsResponsePartition as Progress;
use highwater_core::wire::generated::share_group_describe_response::DescribedGroup;
use highwater_core::wire::generated::{
    AlterShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequest,
    DescribeShareGroupOffsetsRequest, ShareGroupDescribeRequest,
};

use super::groups::{Described, GroupType, Member};
use crate::out::Failure;

fn first_error<'a>(results: impl IntoIterator<Item = (i16, &'a Option<Str>)>) -> Verdict {
    let failed = results.into_iter().find(|(code, _)| *code != 0);
    failed.map_or((0, None), |(code, message)| (code, message.clone()))
}

pub(super) async fn describe(client: &mut Client, group: &str) -> Result<Described, Error> {
    let request = ShareGroupDescribeRequest {
        group_ids: vec![group.into()],
        ..ShareGroupDescribeRequest::default()
    };
    let what = format!("group {group}");
    let mut response = client
        .ask(Whom::Coordinator(group), &what, &request, |response| {
            let one = response.groups.first();
            one.map_or((-1, None), |one| {
                (one.error_code, one.error_message.clone())
            })
        })
        .await?;
    Ok(convert(response.groups.remove(0)))
}

pub(super) fn convert(one: DescribedGroup) -> Described {
    let members = one.members.into_iter().map(|member| {
        let topics = member.assignment.topic_partitions.into_iter();
        Member {
            id: member.member_id,
            client: member.client_id,
            host: member.client_host,
            share: topics
                .map(|topic| (topic.topic_name.to_string(), topic.partitions))
                .collect(),
            tasks: None,
        }
    });
    Described {
        kind: GroupType::Share,
        state: one.group_state.to_lowercase(),
        assignor: one.assignor_name.to_string(),
        members: members.collect(),
    }
}

/// Returns the state of all partitions that the group has. A partition may have an error code instead.
pub(crate) async fn offsets(client: &mut Client, group: &str) -> Result<Offsets, Error> {
    let request = DescribeShareGroupOffsetsRequest {
        groups: vec![DescribeShareGroupOffsetsRequestGroup {
            group_id: group.into(),
            topics: None,
        }],
    };
    let what = format!("offsets of share group {group}");
    let response = client
        .ask(Whom::Coordinator(group), &what, &request, |response| {
            let groups = response.groups.iter();
            first_error(groups.map(|one| (one.error_code, &one.error_message)))
        })
        .await?;
    let mut offsets = Offsets::new();
    for mut topic in response.groups.into_iter().flat_map(|one| one.topics) {
        topic.partitions.sort_by_key(|one| one.partition_index);
        offsets.insert(topic.topic_name.to_string(), topic.partitions);
    }
    Ok(offsets)
}

/// Returns the sum of a field, or `None` if a broker has reported -1 because it does not know the value.
pub(crate) fn total<'a>(
    partitions: impl IntoIterator<Item = &'a Progress>,
    field: fn(&Progress) -> i64,
) -> Option<i64> {
    let mut counts = partitions
        .into_iter()
        .map(|one| if one.error_code == 0 { field(one) } else { -1 });
    counts.try_fold(0_i64, |sum, count| {
        (count >= 0).then(|| sum.saturating_add(count))
    })
}

/// Returns the start offsets that are set. Fails if one is unavailable, so that a reset never works on a part of the group.
pub(crate) async fn start_offsets(client: &mut Client, group: &str) -> Result<Committed, Error> {
    let mut starts = Committed::new();
    for (topic, partitions) in offsets(client, group).await? {
        if let Some(failed) = partitions.iter().find(|one| one.error_code != 0) {
            return Err(partition_error(&topic, failed));
        }
        let set = partitions.iter().filter(|one| one.start_offset >= 0);
        let set = set.map(|one| (one.partition_index, one.start_offset));
        starts.insert(topic, set.collect());
    }
    Ok(starts)
}

pub(super) fn partition_error(topic: &str, failed: &Progress) -> Error {
    Error::refused(
        format!("offsets of {topic}-{}", failed.partition_index),
        failed.error_code,
        failed.error_message.as_deref(),
    )
}

/// Sets start offsets, which discards the state of all records of these partitions. The group must have no members.
pub(crate) async fn alter(
    client: &mut Client,
    group: &str,
    offsets: &Committed,
) -> Result<(), Error> {
    let partition = |(index, offset): (&i32, &Offset)| AlterShareGroupOffsetsRequestPartition {
        partition_index: *index,
        start_offset: *offset,
    };
    let topics = offsets
        .iter()
        .map(|(topic, offsets)| AlterShareGroupOffsetsRequestTopic {
            topic_name: topic.as_str().into(),
            partitions: offsets.iter().map(partition).collect(),
        });
    let request = AlterShareGroupOffsetsRequest {
        group_id: group.into(),
        topics: topics.collect(),
    };
    let what = format!("offsets of share group {group}");
    client
        .ask(Whom::Coordinator(group), &what, &request, |response| {
            let partitions = response.responses.iter().flat_map(|one| &one.partitions);
            let results = partitions.map(|one| (one.error_code, &one.error_message));
            let whole = (response.error_code, &response.error_message);
            first_error([whole].into_iter().chain(results))
        })
        .await
        .map(drop)
}

/// Deletes the group's state for a whole topic. Returns the start offset that each partition had.
pub(crate) async fn delete_offsets(
    client: &mut Client,
    (group, topic): (&str, &str),
    chosen: &[i32],
) -> Result<Vec<(i32, Option<Offset>)>, Failure> {
    if !chosen.is_empty() {
        return Err(Failure::Said(format!(
            "{group} is a share group, whose offsets can only be deleted for a whole topic: leave out --partition"
        )));
    }
    let Some(partitions) = offsets(client, group).await?.remove(topic) else {
        return Err(Failure::Said(format!(
            "share group {group} has no offsets for topic {topic}"
        )));
    };
    let request = DeleteShareGroupOffsetsRequest {
        group_id: group.into(),
        topics: vec![DeleteShareGroupOffsetsRequestTopic {
            topic_name: topic.into(),
        }],
    };
    let what = format!("cannot delete offsets of share group {group}");
    client
        .ask(Whom::Coordinator(group), &what, &request, |response| {
            let topics = response.responses.iter();
            let results = topics.map(|one| (one.error_code, &one.error_message));
            let whole = (response.error_code, &response.error_message);
            first_error([whole].into_iter().chain(results))
        })
        .await?;
    let start = |one: &Progress| (one.start_offset >= 0).then_some(one.start_offset);
    Ok(partitions
        .iter()
        .map(|one| (one.partition_index, start(one)))
        .collect())
}
