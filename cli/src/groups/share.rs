//! The requests that describe share groups and change their offsets (KIP-932).

use std::collections::BTreeMap;

use highwater_client::{Client, Committed, Error, Verdict, When, Whom};
use highwater_core::Offset;
use highwater_core::wire::Str;
use highwater_core::wire::live::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use highwater_core::wire::live::delete_share_group_offsets_request::DeleteShareGroupOffsetsRequestTopic;
use highwater_core::wire::live::describe_share_group_offsets_request::{
    DescribeShareGroupOffsetsRequestGroup, DescribeShareGroupOffsetsRequestTopic,
};
use highwater_core::wire::live::describe_share_group_offsets_response::DescribeShareGroupOffsetsResponsePartition as Progress;
use highwater_core::wire::live::{
    AlterShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequest,
    DescribeShareGroupOffsetsRequest, ShareGroupDescribeRequest,
};
use serde_json::{Value, json};

use super::describe::{Described, GroupType, Member};
use crate::out::{Failure, Out, warn};
use crate::time;

/// The state of a group's partitions, by topic.
pub(crate) type Offsets = BTreeMap<String, Vec<Progress>>;

const GROUPS_PER_REQUEST: usize = 200;

/// The columns of `groups describe`.
pub(super) const COLUMNS: [&str; 11] = [
    "topic",
    "partition",
    "start_offset",
    "end",
    "backlog",
    "in_flight",
    "delayed",
    "redeliveries",
    "dead_letters",
    "pending_dead_letters",
    "oldest_age",
];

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
    let one = response.groups.remove(0);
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
    Ok(Described {
        kind: GroupType::Share,
        state: one.group_state.to_lowercase(),
        assignor: one.assignor_name.to_string(),
        members: members.collect(),
    })
}

/// Returns the state of all partitions that the group has. A partition may have an error code instead.
pub(crate) async fn offsets(client: &mut Client, group: &str) -> Result<Offsets, Error> {
    offsets_in(client, group, None).await
}

/// As [`offsets`], for these partitions if any are named.
pub(crate) async fn offsets_in(
    client: &mut Client,
    group: &str,
    topics: Option<Vec<DescribeShareGroupOffsetsRequestTopic>>,
) -> Result<Offsets, Error> {
    let request = DescribeShareGroupOffsetsRequest {
        groups: vec![DescribeShareGroupOffsetsRequestGroup {
            group_id: group.into(),
            topics,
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

/// As [`offsets`], by group, for groups that `broker` coordinates. A group with an error is left out.
pub(crate) async fn offsets_on_broker(
    client: &mut Client,
    broker: i32,
    groups: &[&str],
) -> Result<BTreeMap<String, Offsets>, Error> {
    let mut found = BTreeMap::new();
    for groups in groups.chunks(GROUPS_PER_REQUEST) {
        let group = |group: &&str| DescribeShareGroupOffsetsRequestGroup {
            group_id: (*group).into(),
            topics: None,
        };
        let groups = groups.iter().map(group).collect();
        let request = DescribeShareGroupOffsetsRequest { groups };
        let response = client.once(Whom::Broker(broker), &request).await?;
        for group in response.groups {
            if group.error_code == 0 {
                let topics = group.topics.into_iter();
                let topics = topics.map(|topic| (topic.topic_name.to_string(), topic.partitions));
                found.insert(group.group_id.to_string(), topics.collect());
            }
        }
    }
    Ok(found)
}

/// Returns the sum of a field, or `None` if a broker has reported -1 because it does not know the value.
pub(crate) fn total<'a>(
    partitions: impl IntoIterator<Item = &'a Progress>,
    field: fn(&Progress) -> i64,
) -> Option<i64> {
    let mut counts = partitions.into_iter().map(field);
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

fn partition_error(topic: &str, failed: &Progress) -> Error {
    Error::refused(
        format!("offsets of {topic}-{}", failed.partition_index),
        failed.error_code,
        failed.error_message.as_deref(),
    )
}

/// Returns a row for each partition. It has the keys of a consumer group's rows too, with the start offset as `committed`.
pub(super) async fn partitions(
    client: &mut Client,
    group: &str,
    described: &Described,
) -> Result<Vec<Value>, Error> {
    let mut rows = Vec::new();
    for (topic, partitions) in offsets(client, group).await? {
        let indexes = Vec::from_iter(partitions.iter().map(|one| one.partition_index));
        let ends = client.offsets_at_hand(&topic, &indexes, When::End).await;
        for one in partitions {
            if one.error_code != 0 {
                warn(&partition_error(&topic, &one).to_string());
            }
            // A broker reports -1 for what it does not know. Kafka knows only the start offset and the lag.
            let known = |value: i64| (value >= 0 && one.error_code == 0).then_some(value);
            let readers = described.members.iter().filter(|member| {
                let assigned = member.share.get(&topic);
                assigned.is_some_and(|assigned| assigned.contains(&one.partition_index))
            });
            let readers = Vec::from_iter(readers.map(|member| member.client.as_str()));
            rows.push(json!({
                "group": group,
                "topic": topic,
                "partition": one.partition_index,
                "committed": known(one.start_offset),
                "end": ends.get(&one.partition_index),
                "lag": known(one.lag),
                "client": (!readers.is_empty()).then(|| readers.join(",")),
                "start_offset": known(one.start_offset),
                "backlog": known(one.lag),
                "in_flight": known(one.in_flight),
                "delayed": known(one.delayed),
                "redeliveries": known(one.redeliveries),
                "dead_letters": known(one.dead_letters),
                "pending_dead_letters": known(one.pending_dead_letters),
            }));
        }
    }
    Ok(rows)
}

/// Adds the age of the oldest unfinished record to each row. This reads one batch of each partition that has a backlog.
pub(super) async fn add_ages(client: &mut Client, rows: &mut [Value]) {
    let mut has_warned = false;
    for row in rows {
        let age_ms = match oldest_timestamp(client, row).await {
            Ok(timestamp) => timestamp.map(|timestamp| (time::now() - timestamp).max(0)),
            Err(error) => {
                if !std::mem::replace(&mut has_warned, true) {
                    warn(&format!("cannot read the oldest record: {error}"));
                }
                None
            }
        };
        row["oldest_age_ms"] = json!(age_ms);
        row["oldest_age"] = json!(age_ms.map(age));
    }
}

async fn oldest_timestamp(client: &mut Client, row: &Value) -> Result<Option<i64>, Error> {
    let number = |key: &str| row[key].as_i64();
    let (Some(topic), Some(partition), Some(start), Some(1..), Some(_)) = (
        row["topic"].as_str(),
        number("partition"),
        number("start_offset"),
        number("backlog"),
        number("end"),
    ) else {
        return Ok(None);
    };
    let record = client.first_record(topic, partition as i32, start).await?;
    // -1 stands for a record without a timestamp.
    Ok(record.map(|record| record.timestamp).filter(|ms| *ms >= 0))
}

/// Formats milliseconds with the two largest units, such as `3m20s`.
fn age(ms: i64) -> String {
    let seconds = ms / 1000;
    match seconds {
        0 => format!("{ms}ms"),
        1..60 => format!("{seconds}s"),
        60..3600 => format!("{}m{}s", seconds / 60, seconds % 60),
        3600..86_400 => format!("{}h{}m", seconds / 3600, seconds % 3600 / 60),
        _ => format!("{}d{}h", seconds / 86_400, seconds % 86_400 / 3600),
    }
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

/// Deletes the group's state for a whole topic.
pub(super) async fn delete_offsets(
    client: &mut Client,
    out: &mut Out,
    (group, topic): (&str, &str),
    chosen: &[i32],
) -> Result<(), Failure> {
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
    let rows = partitions.iter().map(|one| {
        let offset = (one.start_offset >= 0).then_some(one.start_offset);
        json!({"topic": topic, "partition": one.partition_index, "deleted_offset": offset})
    });
    out.rows(
        &["topic", "partition", "deleted_offset"],
        &Vec::from_iter(rows),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ages_have_at_most_two_units() {
        let shown = [999, 59_999, 200_000, 3_660_000, 90_000_000].map(age);
        assert_eq!(shown, ["999ms", "59s", "3m20s", "1h1m", "1d1h"]);
    }
}
