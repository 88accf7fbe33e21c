//! What changes the cluster.
//!
//! A destructive action changes nothing unless it has the parameter `confirm`. Without it, the action returns what it would do, and
//! the value of `confirm` that does it.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use highwater::http::StatusCode;
use highwater_client::{Client, Committed, Compression, Record, When, partition_of};
use highwater_io_real::{clock, entropy, process};
use serde_json::{Value, json};
use tokio::sync::Semaphore;

use super::api::{ApiError, Outcome, PAGE_ROWS, position};
use super::overview::call_sandbox;
use super::records;
use super::routes::Call;
use super::scan::MAX_BATCH_BYTES;
use crate::ops::configs;
use crate::ops::redrive::{self, Redrive};
use crate::ops::reset::{self, Effect, Movement, Reset, Target};
use crate::ops::topics::{self, NewTopic};
use crate::ops::{groups, lag, queues};
use crate::out::{cell, collect_warnings, warn};
use crate::schema::Part;
use crate::{record_json, text, time};

/// A longer redrive stops and saves its progress, before the browser's connection is closed.
const MAX_REDRIVE_TIME: Duration = Duration::from_secs(60);

/// Two redrives of one group at a time would both send its dead letters. A process has one console.
static REDRIVES: Semaphore = Semaphore::const_new(1);

/// Waits until the redrive in progress has saved its progress. A signal to the process makes it stop.
pub(super) async fn wait_for_redrive() {
    let _ = REDRIVES.acquire().await;
}

pub(super) fn done(summary: String) -> Outcome {
    Ok(json!({"summary": summary}))
}

pub(super) fn preview(summary: String, columns: &[&str], rows: &[Value], confirm: &str) -> Outcome {
    let shown = &rows[..rows.len().min(PAGE_ROWS)];
    Ok(
        json!({"summary": summary, "columns": columns, "rows": shown, "total": rows.len(), "confirm": confirm}),
    )
}

/// Fails unless `confirm` is what a preview would return now.
pub(super) fn check_unchanged(confirm: &str, expected: &str) -> Result<(), ApiError> {
    let changed = || {
        ApiError::new(
            StatusCode::CONFLICT,
            "nothing was done, because the preview is out of date: preview again",
        )
    };
    (confirm == expected).then_some(()).ok_or_else(changed)
}

pub(super) async fn create_topic(Call { client, params, .. }: Call<'_>) -> Outcome {
    let name = params.required("name")?;
    let lines = text::content_lines(params.get("configs").unwrap_or_default());
    let pairs = lines.map(|(number, line)| {
        crate::configs::pair(line).map_err(|why| format!("line {number} of the configs: {why}"))
    });
    let pairs = pairs.collect::<Result<_, _>>().map_err(ApiError::invalid)?;
    let new = NewTopic {
        name: name.to_owned(),
        partitions: params.parsed("partitions")?,
        replicas: params.parsed("replicas")?,
        configs: pairs,
        ..NewTopic::default()
    };
    topics::create_topic(client, new).await?;
    // The topic's page comes next, so this waits until a broker's metadata has the topic.
    client.topic(name, true).await?;
    done(format!("created topic {name}"))
}

pub(super) async fn delete_topic(
    Call {
        client,
        session,
        params,
        ..
    }: Call<'_>,
) -> Outcome {
    let name = params.required("name")?;
    let topic = client.topic(name, false).await?;
    if topic.is_internal {
        return Err(ApiError::invalid(format!(
            "the console does not delete {name}, in which the brokers keep the state of groups or transactions"
        )));
    }
    let id = topic.topic_id.to_string();
    if let Some(confirm) = params.get("confirm") {
        check_unchanged(confirm, &id)?;
        topics::delete_topic(client, name).await?;
        return done(format!("deleted topic {name}"));
    }
    let partitions = Vec::from_iter(topic.partitions.iter().map(|one| one.partition_index));
    let starts = client.offsets_at_hand(name, &partitions, When::Start).await;
    let ends = client.offsets_at_hand(name, &partitions, When::End).await;
    let counts = partitions
        .iter()
        .map(|one| ends.get(one)?.checked_sub(*starts.get(one)?));
    let records = match counts.collect::<Option<Vec<_>>>() {
        Some(counts) => counts.into_iter().fold(0, i64::saturating_add).to_string(),
        None => "unknown".to_owned(),
    };
    session.invalidate();
    let survey = session.survey().await?.value;
    let readers = survey.groups.iter().filter_map(|group| {
        Some(json!({"group": group.name, "lag": group.lag_in(name)?.to_string()}))
    });
    let readers = Vec::from_iter(readers);
    for effect in queues::effects_of_deleting_topic(client, name).await {
        warn(&effect);
    }
    let at_least = if survey.has_all_groups {
        ""
    } else {
        "at least "
    };
    let summary = format!(
        "topic {name} will be deleted permanently (partitions: {}, records: {records}, groups that read it: {at_least}{})",
        partitions.len(),
        readers.len()
    );
    preview(summary, &["group", "lag"], &readers, &id)
}

/// Takes a record in the form of `produce --input json`.
pub(super) async fn produce(
    Call {
        state,
        client,
        params,
        ..
    }: Call<'_>,
) -> Outcome {
    let topic = params.required("topic")?;
    let record = serde_json::from_str(params.required("record")?)
        .map_err(|error| format!("the record is not JSON: {error}"));
    let (mut record, named) = record
        .and_then(|json| record_json::parse(json, time::now()))
        .map_err(ApiError::invalid)?;
    let chosen = params.parsed("partition")?.or(named);
    let mut partitions = client.partitions(topic, chosen.as_slice()).await?;
    for part in Part::BOTH {
        if let Some(subject) = params.get(&format!("{}_subject", part.name())) {
            let encoder = state
                .connector
                .schemas
                .encoder(topic, part, subject)
                .await
                .map_err(ApiError::invalid)?;
            encoder.encode(&mut record).map_err(ApiError::invalid)?;
            if part == Part::Key && record.value.is_none() && encoder.version > Some(1) {
                warn(
                    "this tombstone deletes no key that has an older version of the subject; `highwater produce --key-version` can",
                );
            }
        } else {
            let checked = state
                .connector
                .schemas
                .check_unencoded(topic, part, &record);
            checked.await.map_err(ApiError::invalid)?;
        }
    }
    if chosen.is_none() && record.key.is_none() {
        let all = client.topic(topic, false).await?.partitions;
        let online = all.iter().filter(|one| !topics::is_offline(one));
        partitions = online.map(|one| one.partition_index).collect();
    }
    let caveat = match (&record.key, &record.value, partitions.len()) {
        (Some(_), None, 2..) => {
            "; this tombstone deletes nothing if the key's producer chose another partition, as librdkafka does by default"
        }
        _ => "",
    };
    let count = partitions.len().max(1);
    let index = record.key.as_ref().map_or_else(
        || entropy::u64() as usize % count,
        |key| partition_of(key, count),
    );
    let partition = partitions.get(index).copied().unwrap_or_default();
    done(store(client, (topic, partition), record).await? + caveat)
}

/// Appends a copy of a record to its own partition. The page does not send the record, because it may have only a part.
pub(super) async fn produce_again(
    Call {
        state,
        client,
        params,
        ..
    }: Call<'_>,
) -> Outcome {
    let topic = params.required("topic")?;
    let id = client.topic(topic, false).await?.topic_id.to_string();
    let (partition, mut record) = records::find(state, client, params).await?;
    let Some(confirm) = params.get("confirm") else {
        let verb = if record.value.is_some() {
            "replaces"
        } else {
            "deletes"
        };
        warn(&format!(
            "every group reads the copy, and in a compacted topic it {verb} the key's current value"
        ));
        let summary = format!(
            "record {} will be appended to {topic}-{partition} again, with the current time",
            record.offset
        );
        return preview(summary, &[], &[], &id);
    };
    check_unchanged(confirm, &id)?;
    record.timestamp = time::now();
    done(store(client, (topic, partition), record).await?)
}

/// Writes a record, and returns a summary.
async fn store(
    client: &mut Client,
    (topic, partition): (&str, i32),
    record: Record,
) -> Result<String, ApiError> {
    let (mut producer, records) = (client.producer().await?, [record]);
    let offset = client.produce(
        &mut producer,
        (topic, partition),
        &records,
        Compression::None,
    );
    let offset = cell(&json!(offset.await?));
    Ok(format!(
        "stored the record in {topic}-{partition} at offset {offset}"
    ))
}

/// Identifies the old and the new offsets of a reset, and its topics, because a topic that was created again reuses its offsets.
async fn fingerprint(
    client: &mut Client,
    before: &Committed,
    after: &Committed,
) -> Result<String, ApiError> {
    let mut hasher = DefaultHasher::new();
    reset::changes(before, after).hash(&mut hasher);
    for topic in after.keys() {
        client.topic(topic, false).await?.topic_id.hash(&mut hasher);
    }
    Ok(hasher.finish().to_string())
}

/// Ends a preview that could not be confirmed, because the coordinator refuses the action while the group has members.
fn check_stopped(name: &str, group: &groups::Described) -> Result<(), ApiError> {
    match group.members.len() {
        0 => Ok(()),
        count => Err(ApiError::new(
            StatusCode::CONFLICT,
            format!("group {name} is active (members: {count}); stop its consumers first"),
        )),
    }
}

/// The confirmed reset sets the offsets that were shown, although a position such as `end` has moved since.
pub(super) async fn reset_offsets(Call { client, params, .. }: Call<'_>) -> Outcome {
    let name = params.required("name")?;
    let request = |target, dry_run| Reset {
        group: name,
        target,
        share: false,
        dry_run,
    };
    if let Some(confirm) = params.get("confirm") {
        let shown = serde_json::from_str::<(Committed, String)>(confirm).ok();
        let shown = shown.filter(|(offsets, _)| {
            !offsets.is_empty() && offsets.values().all(|one| !one.is_empty())
        });
        let (offsets, shown) = shown
            .ok_or_else(|| ApiError::invalid("'confirm' must be the value from the preview"))?;
        let check = request(Target::Offsets(offsets.clone()), true);
        let (before, after) = collect_warnings(reset::run(client, &check)).await.0?;
        check_unchanged(&shown, &fingerprint(client, &before, &after).await?)?;
        reset::run(client, &request(Target::Offsets(offsets), false)).await?;
        return done(format!("reset the offsets of group {name}"));
    }
    let to = position(params.required("to")?)?;
    let selection = params.get("topic").map(reset::selection).transpose();
    let selections = Vec::from_iter(selection.map_err(ApiError::invalid)?);
    let reset = request(Target::Selected(selections, Movement::To(to)), true);
    let (before, after) = reset::run(client, &reset).await?;
    if let Ok(described) = groups::describe(client, name).await {
        check_stopped(name, &described)?;
    }
    let summary = Effect::read(client, name, &before, &after)
        .await?
        .summary(name);
    let rows = Vec::from_iter(reset::changes(&before, &after).iter().map(|it| {
        json!({"topic": it.topic, "partition": it.partition, "before": it.before, "after": it.after})
    }));
    let confirm = json!([after, fingerprint(client, &before, &after).await?]);
    preview(
        summary,
        &["topic", "partition", "before", "after"],
        &rows,
        &confirm.to_string(),
    )
}

pub(super) async fn redrive(
    Call {
        state,
        client,
        params,
        ..
    }: Call<'_>,
) -> Outcome {
    let (name, confirm) = (params.required("name")?, params.get("confirm"));
    let topic = configs::group_value(client, name, queues::DEAD_LETTER_TOPIC).await?;
    let (topic, is_preview) = (topic.unwrap_or_default(), confirm.is_none());
    if let Some(confirm) = confirm {
        check_unchanged(confirm, &topic)?;
    }
    let command = Redrive::new(
        name,
        params.flag("skip_failed")?,
        is_preview,
        MAX_BATCH_BYTES,
    );
    let permit = REDRIVES.try_acquire();
    let _permit = permit.map_err(|_| ApiError::busy("redrives in progress"))?;
    let interrupted = async {
        tokio::select! {
            biased;
            () = process::terminated() => "the console is stopping: redrive again to continue",
            () = clock::sleep(MAX_REDRIVE_TIME) => "stopped after a minute, with dead letters left: redrive again to continue",
        }
    };
    let (report, outcome) =
        redrive::run(client, &command, state.connector.timeout, interrupted).await?;
    if let Err(failure) = outcome {
        // A part may have been sent, so the report is shown with the reason.
        warn(&ApiError::from(failure).message);
    }
    if !report.failed.is_empty() && !params.flag("skip_failed")? {
        warn(
            "a dead letter that cannot be sent holds back the later ones in its partition, unless it is skipped",
        );
    }
    if !is_preview {
        return done(report.summary());
    }
    let rows = report
        .destinations
        .iter()
        .map(|(topic, count)| json!({"topic": topic, "records": count}));
    preview(
        report.summary(),
        &["topic", "records"],
        &Vec::from_iter(rows),
        &topic,
    )
}

pub(super) async fn delete_group(Call { client, params, .. }: Call<'_>) -> Outcome {
    let name = params.required("name")?;
    if params.get("confirm").is_some() {
        groups::delete_group(client, name).await?;
        return done(format!("deleted group {name}"));
    }
    let group = lag::read(client, name).await?;
    if let Some(effect) = queues::effect_of_deleting_group(client, name).await {
        warn(&effect);
    }
    check_stopped(name, &group.described)?;
    let offsets = &crate::groups::json::partitions(&group);
    let summary = format!(
        "group {name} will be deleted with its offsets (partitions: {})",
        offsets.len()
    );
    preview(
        summary,
        &["topic", "partition", "committed", "lag"],
        offsets,
        "yes",
    )
}

/// Passes the other parameters to the sandbox's route with the name `fault`.
pub(super) async fn fault(Call { state, params, .. }: Call<'_>) -> Outcome {
    let fault = params.required("fault")?;
    let mut query = params.0.clone();
    query.remove("fault");
    let result = call_sandbox(state, "POST", &format!("/{fault}"), Vec::from_iter(query)).await?;
    done(match result.get("node") {
        Some(node) => format!("{fault}: moved to node {node}"),
        None => format!("{fault}: done"),
    })
}
