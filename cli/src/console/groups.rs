//! The views of groups and queues.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::time::Duration;

use highwater_client::{Client, Error, When};
use highwater_core::{ErrorCode, Offset};
use highwater_io_real::clock;
use serde_json::{Value, json};

use super::api::{ApiError, Outcome, PAGE_ROWS};
use super::routes::Call;
use super::scan::MAX_BATCH_BYTES;
use super::sessions::Session;
use super::survey::GroupRow;
use crate::groups::json as group_json;
use crate::ops::figure::Figure;
use crate::ops::groups::GroupType;
use crate::ops::{lag, queues};
use crate::out::{collect_warnings, warn};
use crate::time;

/// How long a view reads records for their age. The next refresh continues with the others.
const AGE_TIME: Duration = Duration::from_millis(250);

/// How long the list of queues counts waiting dead letters.
const DEAD_LETTER_TIME: Duration = Duration::from_millis(500);

/// An older lag gets no verdict such as "caught up".
const MAX_VERDICT_AGE: Duration = Duration::from_secs(30);

/// How long the timestamps are remembered, and how many.
const TIMESTAMP_LIFETIME: Duration = Duration::from_secs(60);
const MAX_TIMESTAMPS: usize = 1_000;

/// The most batches without a record, such as transaction markers, that are skipped in search of a timestamp.
const MAX_SKIPPED: usize = 8;

/// The timestamp of the first record from an offset on, by topic, partition and offset. A stalled group thus costs no fetch on a refresh.
#[derive(Default)]
pub(super) struct Timestamps {
    known: HashMap<(String, i32, Offset), Option<i64>>,
    since: Duration,
}

/// Returns the age in milliseconds of the first record from `offset` on, or `None` if it is not known by `deadline`.
async fn age_ms(
    client: &mut Client,
    session: &Session,
    (topic, partition, offset): (&str, i32, Offset),
    deadline: Duration,
) -> Option<i64> {
    let key = (topic.to_owned(), partition, offset);
    let known = {
        let mut timestamps = session.timestamps.borrow_mut();
        if clock::mono() > timestamps.since + TIMESTAMP_LIFETIME
            || timestamps.known.len() >= MAX_TIMESTAMPS
        {
            timestamps.known.clear();
            timestamps.since = clock::mono();
        }
        timestamps.known.get(&key).copied()
    };
    let timestamp = match known {
        Some(timestamp) => timestamp,
        None if clock::mono() >= deadline => None,
        None => {
            let read = first_timestamp(client, (topic, partition), offset).await;
            let failed = |error: &Error| warn(&format!("cannot read the lag in seconds: {error}"));
            let timestamp = read.inspect_err(failed).ok().flatten();
            session.timestamps.borrow_mut().known.insert(key, timestamp);
            timestamp
        }
    };
    Some(time::now().saturating_sub(timestamp?).max(0))
}

async fn first_timestamp(
    client: &mut Client,
    (topic, partition): (&str, i32),
    mut offset: Offset,
) -> Result<Option<i64>, Error> {
    for _ in 0..MAX_SKIPPED {
        let fetched = match client
            .fetch_partition((topic, partition), offset, 1, Duration::ZERO)
            .await
        {
            // Retention has deleted records that the group has not read.
            Err(error) if error.code() == Some(ErrorCode::OffsetOutOfRange.code()) => {
                let start = client.offsets(topic, &[partition], When::Start).await?;
                offset = start
                    .into_values()
                    .find(|start| *start > offset)
                    .ok_or(error)?;
                continue;
            }
            fetched => fetched?,
        };
        let (Some(fetched), mut timestamp) = (fetched, None) else {
            break;
        };
        let visit = |record: highwater_client::Record| {
            timestamp = Some(record.timestamp);
            Ok(false)
        };
        offset = fetched.for_each_record_within(
            MAX_BATCH_BYTES,
            offset..Offset::MAX,
            visit,
            Error::Missing,
        )?;
        if timestamp.is_some() {
            // -1 stands for a record without a timestamp.
            return Ok(timestamp.filter(|ms| *ms >= 0));
        }
    }
    Ok(None)
}

pub(super) async fn list(
    Call {
        session,
        client,
        params,
        ..
    }: Call<'_>,
) -> Outcome {
    let (kind, topic, matches) = (params.get("type"), params.get("topic"), params.filter());
    let lag = |group: &GroupRow| {
        topic.map_or_else(
            || group.lag(),
            |topic| group.lag_in(topic).unwrap_or_default(),
        )
    };
    let survey = session.survey().await?;
    let groups = survey.value.groups.iter().filter(|group| {
        kind.is_none_or(|kind| group.kind == kind)
            && topic.is_none_or(|topic| group.lag_in(topic).is_some())
            && matches(&group.name)
    });
    let mut groups = Vec::from_iter(groups);
    match params.get("sort") {
        None | Some("lag") => groups.sort_by_cached_key(|group| Reverse(lag(group).value())),
        Some("name") => {}
        Some(_) => return Err(ApiError::invalid("sort by name or lag")),
    }
    let (groups, mut page) = params.page("page", &groups)?;
    let (mut rows, deadline) = (Vec::new(), clock::mono() + AGE_TIME);
    for group in groups {
        let age = match group
            .worst
            .as_ref()
            .filter(|worst| topic.is_none_or(|topic| topic == worst.topic))
        {
            Some(worst) => {
                age_ms(
                    client,
                    session,
                    (&worst.topic, worst.partition, worst.offset),
                    deadline,
                )
                .await
            }
            None => lag(group).exact().filter(|lag| *lag == 0),
        };
        let queue = group.queue.as_ref();
        rows.push(json!({
            "group": group.name,
            "type": group.kind,
            "state": group.state,
            "topics": Value::from_iter(group.topics.iter().take(3).map(|(name, _)| name.as_str())),
            "topic_count": group.topics.len(),
            "is_stopped": group.is_stopped,
            "lag": lag(group).value(),
            "lag_bound": lag(group).bound(),
            "is_lag_partial": lag(group).is_partial(),
            "age_ms": age,
            "is_age_partial": group.lagging_partitions > 1 && age != Some(0),
            "trend": (!survey.is_overdue).then(|| trend(session, &group.name, group.lag())),
            "in_flight": queue.and_then(|queue| queue.in_flight),
            "delayed": queue.and_then(|queue| queue.delayed),
            "dead_letters": queue.and_then(|queue| queue.dead_letters),
        }));
    }
    let deadline = clock::mono() + DEAD_LETTER_TIME;
    for (group, row) in groups.iter().zip(&mut rows) {
        if kind == Some("share") && clock::mono() < deadline {
            let dead_letters = queues::dead_letters(client, &group.name).await;
            row["waiting_dead_letters"] = json!(dead_letters.and_then(|one| one.waiting.exact()));
        }
    }
    page["has_all_groups"] = json!(survey.value.has_all_groups);
    page["rows"] = rows.into();
    page["data_age_ms"] = json!(survey.age.as_millis() as u64);
    Ok(page)
}

fn trend(session: &Session, group: &str, lag: Figure) -> Value {
    let lag = lag.exact().filter(|_| lag.age() < MAX_VERDICT_AGE);
    session.history.borrow().group(group).trend(lag)
}

/// Returns `groups describe` with one page of its members and of its partitions, the largest lag first.
pub(super) async fn describe(
    Call {
        session,
        client,
        params,
        ..
    }: Call<'_>,
) -> Outcome {
    let name = params.required("name")?;
    // The history is shown only if the coordinator describes the group to this user now.
    let mut group = lag::read(client, name).await?;
    if let Some(caveat) = group.caveat() {
        warn(&caveat);
    }
    group.partitions.sort_by_key(|one| Reverse(one.lag.value()));
    let (partitions, mut offsets) = params.page("page", &group.partitions)?;
    let (mut rows, mut ages, deadline) = (Vec::new(), Vec::new(), clock::mono() + AGE_TIME);
    for one in partitions {
        let mut row = group_json::partition(name, one);
        row["age_ms"] = json!(one.lag.value().filter(|lag| *lag <= 0).map(|_| 0));
        if let (Some(offset), Some(1..)) = (one.next, one.lag.value()) {
            let age = age_ms(
                client,
                session,
                (&one.topic, one.partition, offset),
                deadline,
            )
            .await;
            row["age_ms"] = json!(age);
            ages.extend(age);
        }
        rows.push(row);
    }
    offsets["rows"] = rows.into();
    let (shown, mut members) = params.page("members", &group.described.members)?;
    members["rows"] = shown
        .iter()
        .map(group_json::member)
        .map(shorten_lists)
        .collect();
    let lagging = group
        .partitions
        .iter()
        .filter(|one| one.lag.value() > Some(0));
    let caught_up = group.total.exact().filter(|lag| *lag == 0);
    let mut page = group_json::summary(&group);
    page["is_age_partial"] = json!(ages.len() < lagging.count() || group.total.is_partial());
    page["age_ms"] = json!(ages.into_iter().max().or(caught_up));
    page["is_lag_partial"] = json!(group.total.is_partial());
    page["offsets"] = offsets;
    page["members"] = members;
    if group.described.kind == GroupType::Share {
        match queues::is_queue(client, name).await {
            Ok(is_queue) => page["is_queue"] = is_queue.into(),
            Err(failure) => page["why_kind_is_unknown"] = ApiError::from(failure).message.into(),
        }
        let dead_letters = queues::dead_letters(client, name).await;
        page["dead_letter_topic"] = json!(dead_letters.as_ref().map(|one| &one.topic));
        if let Some(dead_letters) = dead_letters {
            page["waiting_dead_letters"] = json!(dead_letters.waiting.exact());
            page["is_dead_letter_topic_missing"] = json!(dead_letters.is_topic_missing);
        }
    }
    // This adds a point to the history. Its failures and warnings concern the lists.
    let _ = collect_warnings(session.survey()).await;
    page["trend"] = trend(session, name, group.total);
    page["history"] = session.history.borrow().group(name).lag.to_json();
    Ok(page)
}

/// One member can have thousands of partitions.
fn shorten_lists(mut member: Value) -> Value {
    let fields = member
        .as_object_mut()
        .into_iter()
        .flat_map(|fields| fields.values_mut());
    for items in fields
        .filter_map(Value::as_array_mut)
        .filter(|items| items.len() > PAGE_ROWS)
    {
        let more = items.len() - PAGE_ROWS;
        items.truncate(PAGE_ROWS);
        items.push(format!("and {more} more").into());
    }
    member
}
