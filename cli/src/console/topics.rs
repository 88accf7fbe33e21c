//! The views of topics.

use std::cmp::Reverse;

use serde_json::{Value, json};

use super::api::{ApiError, Outcome};
use super::routes::Call;
use super::survey::TopicRow;
use crate::ops::{log_dirs, topics};

fn row(topic: &TopicRow) -> Value {
    json!({
        "topic": topic.name,
        "internal": topic.is_internal,
        "is_mirror": topic.is_mirror,
        "partitions": topic.partitions,
        "replicas": topic.replicas,
        "offline": topic.offline,
        "short_of_replicas": topic.short_of_replicas,
        "records": topic.records,
        "bytes": topic.bytes,
        "remote_bytes": topic.remote_bytes,
        "rate": topic.rate,
        "groups": topic.groups,
        "max_lag": topic.max_lag.value(),
        "lag_bound": topic.max_lag.bound(),
    })
}

pub(super) async fn list(
    Call {
        session, params, ..
    }: Call<'_>,
) -> Outcome {
    let key: fn(&TopicRow) -> Option<i64> = match params.get("sort") {
        None | Some("name") => |_| None,
        Some("records") => |topic| topic.records,
        Some("bytes") => |topic| topic.bytes,
        Some("rate") => |topic| topic.rate.map(|rate| (rate * 1000.0) as i64),
        Some("lag") => |topic| topic.max_lag.value(),
        Some(_) => {
            return Err(ApiError::invalid(
                "sort by name, records, bytes, rate or lag",
            ));
        }
    };
    let (survey, has_internal, matches) = (
        session.survey().await?,
        params.flag("internal")?,
        params.filter(),
    );
    let topics = survey.value.topics.iter();
    let mut topics = Vec::from_iter(
        topics.filter(|topic| (has_internal || !topic.is_internal) && matches(&topic.name)),
    );
    topics.sort_by_key(|topic| Reverse(key(topic)));
    let (topics, mut page) = params.page("page", &topics)?;
    page["rows"] = topics.iter().copied().map(row).collect();
    page["has_all_groups"] = json!(survey.value.has_all_groups);
    page["data_age_ms"] = json!(survey.age.as_millis() as u64);
    Ok(page)
}

/// Returns `topics describe --sizes` for one page of a topic's partitions.
pub(super) async fn describe(Call { client, params, .. }: Call<'_>) -> Outcome {
    let mut topic = client.topic(params.required("name")?, false).await?;
    topic.partitions.sort_by_key(|one| one.partition_index);
    let (partitions, mut page) = params.page("page", &topic.partitions)?;
    topic.partitions = partitions.to_vec();
    let sizes = log_dirs::sizes_of(client, Some(&topic)).await?;
    let described = topics::describe::read(client, topic, Some(&sizes)).await?;
    page["rows"] = json!(described.partitions);
    if let Some(mirror) = super::mirror::describe(client, params.required("name")?).await {
        page["mirror"] = mirror;
    }
    Ok(page)
}
