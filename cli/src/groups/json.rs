//! The JSON form of a group, which the commands and the console share.

use serde_json::{Value, json};

use crate::ops::groups::Member;
use crate::ops::lag::{GroupLag, PartitionLag};

/// Returns the group's name, its total lag, and what qualifies that.
pub(super) fn total(group: &GroupLag) -> Value {
    json!({
        "group": group.name,
        "total_lag": group.total.value(),
        "lag_bound": group.total.bound(),
        "is_stopped": group.is_stopped(),
    })
}

/// Returns the group without its members and partitions.
pub(crate) fn summary(group: &GroupLag) -> Value {
    let mut summary = total(group);
    summary["type"] = json!(format!("{:?}", group.described.kind).to_lowercase());
    summary["state"] = json!(group.described.state);
    summary["assignor"] = json!(group.described.assignor);
    summary
}

pub(crate) fn member(member: &Member) -> Value {
    let partitions = member.share.iter().flat_map(|(topic, partitions)| {
        partitions
            .iter()
            .map(move |partition| format!("{topic}-{partition}"))
    });
    let mut row = json!({
        "member": member.id.as_str(),
        "client": member.client.as_str(),
        "host": member.host.trim_start_matches('/'),
        "partitions": partitions.collect::<Vec<_>>(),
    });
    if let Some(tasks) = &member.tasks {
        row["active_tasks"] = json!(tasks.active);
        row["standby_tasks"] = json!(tasks.standby);
        row["warmup_tasks"] = json!(tasks.warmup);
    }
    row
}

/// A share group's row has the keys of a consumer group's too, with the start offset as `committed`.
pub(crate) fn partition(group: &str, one: &PartitionLag) -> Value {
    let mut row = json!({
        "group": group,
        "topic": one.topic,
        "partition": one.partition,
        "committed": one.committed,
        "end": one.end,
        "lag": one.lag.value(),
        "lag_bound": one.lag.bound(),
        "client": (!one.clients.is_empty()).then(|| one.clients.join(",")),
    });
    if let Some(deliveries) = &one.deliveries {
        row["start_offset"] = json!(one.committed);
        row["backlog"] = json!(one.lag.value());
        row["in_flight"] = json!(deliveries.in_flight);
        row["delayed"] = json!(deliveries.delayed);
        row["redeliveries"] = json!(deliveries.redeliveries);
        row["dead_letters"] = json!(deliveries.dead_letters);
        row["pending_dead_letters"] = json!(deliveries.pending_dead_letters);
    }
    row
}

pub(crate) fn partitions(group: &GroupLag) -> Vec<Value> {
    group
        .partitions
        .iter()
        .map(|one| partition(&group.name, one))
        .collect()
}
