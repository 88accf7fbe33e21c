//! `highwater queues purge`.

use clap::Args;
use highwater_client::{Client, Committed, When};
use highwater_core::ErrorCode;
use serde_json::json;

use super::check_queue;
use crate::groups::share;
use crate::out::{Failure, Out};
use crate::topics::advance_log_start;

#[derive(Args, Debug)]
pub(super) struct Purge {
    /// The queue.
    queue: String,
    /// Delete only the finished jobs before the oldest unfinished one, which frees their disk space.
    #[arg(long)]
    finished: bool,
    /// Count the jobs without deleting any.
    #[arg(long)]
    dry_run: bool,
}

pub(super) async fn purge(
    client: &mut Client,
    out: &mut Out,
    command: &Purge,
) -> Result<(), Failure> {
    let Purge {
        queue,
        finished,
        dry_run,
    } = command;
    check_queue(client, queue).await?;
    let partitions = client.partitions(queue, &[]).await?;
    let starts = client.offsets(queue, &partitions, When::Start).await?;
    let progress = share::offsets(client, queue)
        .await?
        .remove(queue)
        .unwrap_or_default();
    let (targets, unfinished) = match finished {
        true => (
            share::start_offsets(client, queue)
                .await?
                .remove(queue)
                .unwrap_or_default(),
            0,
        ),
        false => {
            let ends = client.offsets(queue, &partitions, When::End).await?;
            let waiting = ends.iter().map(|(partition, end)| {
                let known =
                    (progress.iter()).find(|one| one.partition_index == *partition && one.lag >= 0);
                known.map_or_else(
                    || end - starts.get(partition).unwrap_or(&0),
                    |one| (one.lag - one.in_flight).max(0),
                )
            });
            let waiting = waiting.sum();
            (ends, waiting)
        }
    };
    let mut offsets = 0;
    for (&partition, &target) in &targets {
        let count = (starts.get(&partition)).map_or(0, |start| (target - start).max(0));
        if count > 0 && !dry_run {
            advance_log_start(client, queue, partition, target).await?;
        }
        offsets += count;
    }
    // Leaders drop deleted jobs from the backlog only while a worker fetches.
    if !finished
        && !dry_run
        && let Err(error) =
            share::alter(client, queue, &Committed::from([(queue.clone(), targets)])).await
        && error.code() != Some(ErrorCode::NonEmptyGroup.code())
    {
        return Err(error.into());
    }
    let verb = if *dry_run { "would delete" } else { "deleted" };
    out.say(
        &format!("{verb} {offsets} records of queue {queue}, among them {unfinished} waiting jobs"),
        &json!({"queue": queue, "records": offsets, "waiting_jobs": unfinished, "dry_run": dry_run}),
    )
}
