//! `highwater queues`.

use clap::{Args, Subcommand};
use highwater_client::Client;
use serde_json::{Value, json};

use crate::groups::{describe, redrive};
use crate::ops::queues::delete::Deletion;
use crate::ops::queues::{check_queue, create, dead_letters, is_queue, peek, purge};
use crate::ops::redrive::{MAX_BATCH_BYTES, Redrive};
use crate::ops::{groups, share};
use crate::out::{Failure, Out, escape_json, warn};
use crate::reach::Reach;
use crate::record_json;
use crate::schema::{DecodeOptions, Decoder};

#[derive(Args, Debug)]
pub(crate) struct Queues {
    #[command(flatten)]
    reach: Reach,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// Create a queue: its topic, its share group and its dead-letter topic, with settings that keep every job.
    Create(create::Create),
    /// List the queues and their backlogs.
    List,
    /// Show a queue's workers, and its backlog in each partition.
    Describe {
        /// The queue.
        queue: String,
    },
    /// Show the oldest unfinished jobs, without taking them.
    Peek {
        /// The queue.
        queue: String,
        /// How many jobs to show.
        #[arg(long, short = 'n', value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u16).range(1..=500))]
        count: u16,
        #[command(flatten)]
        schemas: DecodeOptions,
    },
    /// Delete a queue's jobs. Workers finish the jobs that they hold, and dead letters stay. So do the records that another group
    /// has not read.
    Purge(purge::Purge),
    /// Send a queue's dead letters back to it, as new jobs.
    Redrive(Redrive),
    /// Permanently delete a queue that has no workers: its jobs, its dead letters, its groups and its configs.
    Delete {
        /// The queue.
        queue: String,
        /// Show what would be deleted.
        #[arg(long)]
        dry_run: bool,
    },
}

pub(crate) async fn queues(command: Queues) -> Result<(), Failure> {
    let (client, out) = (&mut command.reach.client()?, &mut command.reach.out());
    match command.command {
        Command::Create(options) => create(client, out, &options).await?,
        Command::List => list(client, out).await?,
        Command::Describe { queue } => {
            check_queue(client, &queue).await?;
            describe::show(client, out, &queue).await?;
        }
        Command::Peek {
            queue,
            count,
            schemas,
        } => {
            let decoder = schemas
                .decoder(&command.reach)
                .map_err(Failure::Said)?
                .for_topic(&queue);
            peek(client, out, &queue, count.into(), &decoder).await?;
        }
        Command::Delete { queue, dry_run } => delete(client, out, &queue, dry_run).await?,
        Command::Purge(options) => purge(client, out, &options).await?,
        Command::Redrive(options) => {
            redrive::redrive(client, out, &options, command.reach.timeout()).await?
        }
    }
    out.flush()
}

async fn list(client: &mut Client, out: &mut Out) -> Result<(), Failure> {
    let mut rows = Vec::new();
    let listing = groups::list(client).await?;
    for group in listing.groups.iter().filter(|one| one.is_share()) {
        let name = &group.name;
        if is_queue(client, name).await?
            && let Some(partitions) = share::offsets(client, name).await?.remove(name)
        {
            let total = |field| share::total(&partitions, field);
            let dead_letters = dead_letters(client, name).await;
            rows.push(json!({
                "queue": name,
                "backlog": total(|one| one.lag),
                "in_flight": total(|one| one.in_flight),
                "delayed": total(|one| one.delayed),
                "dead_letters": total(|one| one.dead_letters),
                "has_workers": !group.is_stopped(),
                "waiting_dead_letters": dead_letters.and_then(|one| one.waiting.exact()),
            }));
        }
    }
    if rows.is_empty() && listing.is_complete && !out.is_json() {
        return out.line("no queues; create one with: highwater queues create NAME");
    }
    out.rows(
        &[
            "queue",
            "backlog",
            "in_flight",
            "delayed",
            "dead_letters",
            "has_workers",
            "waiting_dead_letters",
        ],
        &rows,
    )
}

async fn create(
    client: &mut Client,
    out: &mut Out,
    options: &create::Create,
) -> Result<(), Failure> {
    let (name, is_new) = (&options.queue, create::create(client, options).await?);
    let text = match is_new {
        true => format!(
            "created queue {name}: produce to the topic {name}, and consume as the share group {name}; dead letters go to dlq.{name}"
        ),
        false => format!("queue {name} already exists"),
    };
    out.say(
        &text,
        &json!({"queue": name, "dead_letter_topic": format!("dlq.{name}"), "created": is_new}),
    )
}

async fn peek(
    client: &mut Client,
    out: &mut Out,
    queue: &str,
    count: usize,
    decoder: &Decoder,
) -> Result<(), Failure> {
    let keep = |job: peek::Job| peek::Job {
        record: peek::detach(&job.record),
        ..job
    };
    let (jobs, is_complete) = peek::peek(client, queue, count, MAX_BATCH_BYTES, keep).await?;
    let (mut rows, mut objects) = (Vec::new(), Vec::new());
    for job in jobs {
        let parts = decoder
            .load_and_decode(&job.record)
            .await
            .map_err(Failure::Said)?;
        let mut row = record_json::document(&job.record);
        row.insert("partition".to_owned(), job.partition.into());
        row.insert("state".to_owned(), job.state.into());
        row.insert("delivery_count".to_owned(), job.deliveries.into());
        if out.is_json() {
            objects.push(parts.append_to(row));
            continue;
        }
        // The table has no columns for binary data, which would look like null.
        for field in ["key", "value"] {
            if let Some(Value::String(encoded)) = row.get(&format!("{field}_base64")) {
                row.insert(field.to_owned(), format!("base64:{encoded}").into());
            }
        }
        for (part, result) in parts.0 {
            match result {
                Ok(decoded) => _ = row.insert(part.name().to_owned(), decoded.json.into()),
                Err(why) => warn(&format!(
                    "{queue}-{}, offset {}: cannot decode the {}: {why}",
                    job.partition,
                    job.record.offset,
                    part.name()
                )),
            }
        }
        rows.push(row.into());
    }
    if out.is_json() {
        return out.line(&*escape_json(&format!("[{}]", objects.join(","))));
    }
    if rows.is_empty() && is_complete {
        return out.line("no unfinished jobs");
    }
    out.rows(
        &[
            "partition",
            "offset",
            "state",
            "delivery_count",
            "key",
            "value",
        ],
        &rows,
    )
}

async fn purge(client: &mut Client, out: &mut Out, options: &purge::Purge) -> Result<(), Failure> {
    let purged = purge::purge(client, options).await?;
    let document = json!({
        "queue": options.queue,
        "records": purged.records,
        "waiting_jobs": purged.waiting_jobs,
        "spared_records": purged.spared_records,
        "spared_for": purged.spared_for,
        "dry_run": options.dry_run,
    });
    out.say(&options.summary(&purged, "use --force"), &document)
}

async fn delete(
    client: &mut Client,
    out: &mut Out,
    queue: &str,
    dry_run: bool,
) -> Result<(), Failure> {
    let deletion = Deletion::plan(client, queue).await?;
    if !dry_run {
        deletion.run(client).await?;
    }
    let document = json!({
        "queue": queue,
        "topics": deletion.topics,
        "unfinished_jobs": deletion.unfinished_jobs.exact(),
        "waiting_dead_letters": deletion.waiting_dead_letters.exact(),
        "dry_run": dry_run,
    });
    let verb = if dry_run { "would delete" } else { "deleted" };
    out.say(&format!("{verb} {}", deletion.summary()), &document)
}
