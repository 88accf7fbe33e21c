//! `highwater topics delete-records`.

use clap::Args;
use highwater_client::{Client, When};
use serde_json::json;

use crate::ops::topics::advance_log_start;
use crate::out::{Failure, Out};
use crate::position::{Bounds, POSITION, Position, position};
use crate::time;

#[derive(Args, Debug)]
pub(super) struct DeleteRecords {
    /// The topic. Its cleanup.policy must include delete.
    topic: String,
    /// The first record to keep: an offset, a time such as 2026-12-17T09:30:00Z, or an age such as 7d. `end` deletes all records.
    #[arg(long, visible_alias = "offset", value_name = POSITION, value_parser = position, allow_negative_numbers = true)]
    before: Position,
    /// Only these partitions, such as 0,1.
    #[arg(
        long,
        short,
        alias = "partitions",
        value_name = "N",
        value_delimiter = ','
    )]
    partition: Vec<i32>,
    /// Show the new log start offsets without deleting anything. Does not check the topic's cleanup.policy.
    #[arg(long)]
    dry_run: bool,
}

pub(super) async fn delete(
    client: &mut Client,
    out: &mut Out,
    command: &DeleteRecords,
) -> Result<(), Failure> {
    let topic = command.topic.as_str();
    let partitions = client.partitions(topic, &command.partition).await?;
    let bounds = Bounds::read(client, topic, &partitions).await?;
    // Deletion cannot be undone, so a position beyond the end is an error here, and is not moved to the end.
    let reject = |why: String| Failure::Said(format!("{why}; nothing was deleted"));
    let targets = match command.before {
        Position::When(When::At(ms)) if ms > time::now() => {
            return Err(reject(format!("{} is in the future", time::moment(ms))));
        }
        Position::When(when) => client.offsets(topic, &partitions, when).await?,
        Position::Offset(offset) => {
            bounds.reject_timestamp(offset)?;
            if let Some((partition, end)) = bounds.end.iter().find(|(_, end)| offset > **end) {
                return Err(reject(format!(
                    "{topic}-{partition}: offset {offset} is beyond the high watermark {end} (OFFSET_OUT_OF_RANGE); use --partition to select other partitions"
                )));
            }
            partitions
                .iter()
                .map(|partition| (*partition, offset))
                .collect()
        }
    };
    let (mut rows, mut failure) = (Vec::new(), None);
    for (partition, target) in targets {
        let before = bounds.start[&partition];
        let now = match command.dry_run || target <= before {
            true => Ok(target.max(before)),
            false => advance_log_start(client, topic, partition, target).await,
        };
        match now {
            Ok(now) => rows.push(json!({"topic": topic, "partition": partition, "old_start": before, "new_start": now})),
            Err(error) => {
                failure = Some(error);
                break;
            }
        }
    }
    // Also after a failure, because the earlier partitions have changed.
    if !rows.is_empty() {
        out.rows(&["topic", "partition", "old_start", "new_start"], &rows)?;
    }
    if command.dry_run && !out.is_json() {
        out.line("dry run: nothing was deleted")?;
    }
    failure.map_or(Ok(()), Err)
}
