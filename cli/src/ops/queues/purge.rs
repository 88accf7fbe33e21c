//! Deletes a queue's jobs.

use std::collections::BTreeMap;

use clap::Args;
use highwater_client::{Client, Committed, When};
use highwater_core::{ErrorCode, Offset};

use super::{check_queue, readers};
use crate::ops::topics::advance_log_start;
use crate::ops::{groups, share};
use crate::out::Failure;

type Offsets = BTreeMap<i32, Offset>;

#[derive(Args, Debug)]
pub(crate) struct Purge {
    /// The queue.
    pub(crate) queue: String,
    /// Delete only the finished jobs before the oldest unfinished one, which frees their disk space.
    #[arg(long)]
    pub(crate) finished: bool,
    /// Also delete the records that another group has not read.
    #[arg(long)]
    pub(crate) force: bool,
    /// Count the jobs without deleting any.
    #[arg(long)]
    pub(crate) dry_run: bool,
}

pub(crate) struct Purged {
    pub(crate) records: i64,
    pub(crate) waiting_jobs: i64,
    /// The records that stay in the topic, because the groups in `spared_for` have not read them.
    pub(crate) spared_records: i64,
    pub(crate) spared_for: Vec<String>,
}

impl Purge {
    /// `to_force` completes "unless you ...".
    pub(crate) fn summary(&self, purged: &Purged, to_force: &str) -> String {
        let verb = if self.dry_run {
            "would delete"
        } else {
            "deleted"
        };
        let (
            queue,
            Purged {
                records,
                waiting_jobs,
                spared_records,
                ..
            },
        ) = (&self.queue, purged);
        if *spared_records == 0 {
            return format!(
                "{verb} {records} records of queue {queue}, among them {waiting_jobs} waiting jobs"
            );
        }
        format!(
            "{verb} {records} records and {waiting_jobs} waiting jobs of queue {queue}; its topic keeps {spared_records} records for the \
             groups that have not read them ({}), unless you {to_force}",
            purged.spared_for.join(", ")
        )
    }
}

pub(crate) async fn purge(client: &mut Client, command: &Purge) -> Result<Purged, Failure> {
    let Purge {
        queue,
        finished,
        force,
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
    let (limits, spared_for) = match force {
        true => (targets.clone(), Vec::new()),
        false => spare_unread(client, queue, &starts, &targets).await?,
    };
    let count = |(partition, end): (&i32, &Offset)| {
        starts
            .get(partition)
            .map_or(0, |start| (end - start).max(0))
    };
    let records: i64 = limits.iter().map(count).sum();
    let spared_records = targets.iter().map(count).sum::<i64>() - records;
    // Only new start offsets take the jobs that stay in the topic out of the queue, and those cannot be set while it has workers.
    let needs_reset = !finished && spared_records > 0;
    let has_workers = || {
        Failure::Said(format!(
            "nothing was purged, because queue {queue} has workers (NON_EMPTY_GROUP) and other groups have not read its jobs ({}); \
             stop the workers first, or use --force to delete the records for those groups too",
            spared_for.join(", ")
        ))
    };
    if needs_reset && !groups::describe(client, queue).await?.members.is_empty() {
        return Err(has_workers());
    }
    if !dry_run {
        if needs_reset && !skip_to(client, queue, &targets).await? {
            return Err(has_workers());
        }
        for (partition, limit) in limits.iter().filter(|limit| count(*limit) > 0) {
            advance_log_start(client, queue, *partition, *limit).await?;
        }
        // Leaders drop deleted jobs from the backlog only while a worker fetches.
        if !finished && !needs_reset {
            skip_to(client, queue, &targets).await?;
        }
    }
    Ok(Purged {
        records,
        waiting_jobs: unfinished,
        spared_records,
        spared_for,
    })
}

/// Sets the queue's start offsets. Returns false if that fails because it has workers.
async fn skip_to(client: &mut Client, queue: &str, offsets: &Offsets) -> Result<bool, Failure> {
    let offsets = Committed::from([(queue.to_owned(), offsets.clone())]);
    match share::alter(client, queue, &offsets).await {
        Err(error) if error.code() == Some(ErrorCode::NonEmptyGroup.code()) => Ok(false),
        altered => Ok(altered.map(|()| true)?),
    }
}

/// Lowers each target to the offset of the topic's slowest other group. Also returns the groups that are before a target.
async fn spare_unread(
    client: &mut Client,
    queue: &str,
    starts: &Offsets,
    targets: &Offsets,
) -> Result<(Offsets, Vec<String>), Failure> {
    let unknown = |why: String| {
        Failure::Said(format!(
            "nothing was purged, because it is unknown what other groups have read of topic {queue}: {why}; try again, or use --force"
        ))
    };
    let found = readers::find(client, queue, &[queue.to_owned()]).await;
    let found = found.map_err(|error| unknown(error.to_string()))?;
    if !found.is_complete {
        return Err(unknown("some groups have no coordinator".to_owned()));
    }
    let (mut limits, mut names) = (targets.clone(), Vec::new());
    for (name, partitions) in found.groups {
        let mut is_behind = false;
        for (partition, limit) in &mut limits {
            // A reader of the topic that has no offset in a partition may have all of it to read.
            let known = partitions.iter().find(|one| one.partition == *partition);
            let next = known.and_then(|one| one.committed);
            let next = next.max(starts.get(partition).copied()).unwrap_or(0);
            is_behind |= next < targets[partition];
            *limit = next.min(*limit);
        }
        names.extend(is_behind.then_some(name));
    }
    Ok((limits, names))
}
