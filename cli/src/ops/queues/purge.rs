//! Deletes a queue's jobs.

use clap::Args;
use highwater_client::{Client, Committed, When};
use highwater_core::ErrorCode;

use super::check_queue;
use crate::ops::share;
use crate::ops::topics::advance_log_start;
use crate::out::Failure;

#[derive(Args, Debug)]
pub(crate) struct Purge {
    /// The queue.
    pub(crate) queue: String,
    /// Delete only the finished jobs before the oldest unfinished one, which frees their disk space.
    #[arg(long)]
    pub(crate) finished: bool,
    /// Count the jobs without deleting any.
    #[arg(long)]
    pub(crate) dry_run: bool,
}

pub(crate) struct Purged {
    pub(crate) records: i64,
    pub(crate) waiting_jobs: i64,
}

impl Purge {
    pub(crate) fn summary(&self, purged: &Purged) -> String {
        let verb = if self.dry_run {
            "would delete"
        } else {
            "deleted"
        };
        format!(
            "{verb} {} records of queue {}, among them {} waiting jobs",
            purged.records, self.queue, purged.waiting_jobs
        )
    }
}

pub(crate) async fn purge(client: &mut Client, command: &Purge) -> Result<Purged, Failure> {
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
    Ok(Purged {
        records: offsets,
        waiting_jobs: unfinished,
    })
}
