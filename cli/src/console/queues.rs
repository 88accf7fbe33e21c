//! The view of a queue's jobs, and the actions on a whole queue.

use std::error::Error;

use clap::error::ContextKind;
use clap::{Args, Command, FromArgMatches};
use serde_json::json;

use super::actions::{check_unchanged, done, preview};
use super::api::{ApiError, Outcome, PAGE_ROWS, Params};
use super::records::{LISTED_BYTES, render};
use super::routes::Call;
use super::scan::{MAX_BATCH_BYTES, size};
use crate::ops::queues::create::{self, Create};
use crate::ops::queues::delete::Deletion;
use crate::ops::queues::peek::{Job, detach, peek};
use crate::ops::queues::purge::{self, Purge};
use crate::ops::share;
use crate::out::warn;

/// A larger job is shown undecoded, because a whole page of jobs is in memory until their schemas are loaded.
const MAX_DECODED_JOB_BYTES: u64 = 1 << 20;

pub(super) async fn jobs(
    Call {
        state,
        client,
        params,
        ..
    }: Call<'_>,
) -> Outcome {
    let permit = state.scans.try_acquire();
    let _permit = permit.map_err(|_| ApiError::busy("searches in progress"))?;
    let name = params.required("name")?;
    let decoding = state.connector.schemas.decoding(name);
    let keep = |job: Job| {
        let mut row = render(job.partition, &job.record, LISTED_BYTES);
        row["state"] = job.state.into();
        row["delivery_count"] = job.deliveries.into();
        (
            row,
            (size(&job.record) <= MAX_DECODED_JOB_BYTES).then(|| detach(&job.record)),
        )
    };
    let (jobs, is_complete) = peek(client, name, PAGE_ROWS, MAX_BATCH_BYTES, keep).await?;
    let mut rows = Vec::new();
    for (row, record) in jobs {
        rows.push(match record {
            Some(record) => {
                decoding.load_for(&record).await;
                decoding.annotate(row, &record, LISTED_BYTES)
            }
            None => row,
        });
    }
    // A purge deletes the record of a job in flight, which stays in the backlog until its worker is done.
    let progress = share::offsets(client, name).await?;
    let in_flight = share::total(progress.values().flatten(), |one| one.in_flight);
    Ok(json!({"rows": rows, "is_complete": is_complete, "in_flight": in_flight}))
}

/// Reads the parameters as the options of `queues create`, so that both have the same defaults and limits.
fn options(params: &Params) -> Result<Create, ApiError> {
    let given = params
        .0
        .iter()
        .filter(|(name, value)| *name != "name" && !value.is_empty());
    let options =
        given.map(|(name, value)| format!("--{}={}", name.replace('_', "-"), value.trim()));
    let words = options.chain(["--", params.required("name")?].map(str::to_owned));
    let command = Create::augment_args(Command::new("create").no_binary_name(true));
    let matches = command.try_get_matches_from(words);
    matches
        .and_then(|matches| Create::from_arg_matches(&matches))
        .map_err(|error| {
            let [option, value] =
                [ContextKind::InvalidArg, ContextKind::InvalidValue].map(|kind| error.get(kind));
            ApiError::invalid(match option.zip(value).zip(error.source()) {
                Some(((option, value), why)) => {
                    let option = option.to_string();
                    let field = option
                        .split(' ')
                        .next()
                        .unwrap_or_default()
                        .replace('-', " ");
                    format!("'{value}' is not valid for {}: {why}", field.trim())
                }
                None => error.kind().to_string(),
            })
        })
}

pub(super) async fn create(Call { client, params, .. }: Call<'_>) -> Outcome {
    let options = options(params)?;
    create::create(client, &options).await?;
    done(format!("created queue {}", options.queue))
}

pub(super) async fn purge(Call { client, params, .. }: Call<'_>) -> Outcome {
    let (name, confirm, finished) = (
        params.required("name")?,
        params.get("confirm"),
        params.flag("finished")?,
    );
    let (force, id) = (
        params.flag("force")?,
        client.topic(name, false).await?.topic_id,
    );
    let expected = format!("{id} {finished} {force}");
    if let Some(confirm) = confirm {
        check_unchanged(confirm, &expected)?;
    }
    let options = Purge {
        queue: name.to_owned(),
        finished,
        force,
        dry_run: confirm.is_none(),
    };
    let summary = options.summary(
        &purge::purge(client, &options).await?,
        "tick the second box",
    );
    if confirm.is_some() {
        return done(summary);
    }
    if force {
        warn("other groups lose the records that they have not read");
    }
    if !finished {
        warn("jobs that arrive before you confirm are deleted too");
    }
    preview(format!("this {summary}"), &[], &[], &expected)
}

pub(super) async fn delete(Call { client, params, .. }: Call<'_>) -> Outcome {
    let name = params.required("name")?;
    let deletion = Deletion::plan(client, name).await?;
    let mut expected = name.to_owned();
    for topic in &deletion.topics {
        expected += &format!(" {}", client.topic(topic, false).await?.topic_id);
    }
    let Some(confirm) = params.get("confirm") else {
        return preview(
            format!("this permanently deletes {}", deletion.summary()),
            &[],
            &[],
            &expected,
        );
    };
    check_unchanged(confirm, &expected)?;
    deletion.run(client).await?;
    done(format!("deleted queue {name}"))
}
