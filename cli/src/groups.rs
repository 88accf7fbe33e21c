//! `highwater groups`.

pub(crate) mod describe;
pub(crate) mod json;
mod lag;
mod offsets_file;
pub(crate) mod redrive;
pub(crate) mod reset;

use clap::{Args, Subcommand};
use highwater_client::{Client, Error, Whom};
use highwater_core::wire::generated::OffsetDeleteRequest;
use highwater_core::wire::generated::offset_delete_request::{
    OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use serde_json::json;

use crate::ops::groups::{self, delete_group};
use crate::ops::redrive::Redrive;
use crate::ops::{queues, share};
use crate::out::{Failure, Out, warn};
use crate::reach::Reach;

#[derive(Args, Debug)]
pub(crate) struct Groups {
    #[command(flatten)]
    reach: Reach,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// List the groups of all types.
    List,
    /// Show a group's state, members, committed offsets and lag.
    ///
    /// For a share group, also show the records in flight, the delayed records, redeliveries, dead letters, and the age of the oldest
    /// unfinished record. Apache Kafka reports only the backlog and that age.
    Describe {
        /// The group ID.
        group: String,
    },
    /// Show the lag of each partition: the high watermark minus the committed offset, or a share group's backlog.
    Lag {
        /// The groups to show [default: all groups].
        #[arg(value_name = "GROUP")]
        groups: Vec<String>,
        /// Refresh every two seconds.
        #[arg(long, short)]
        watch: bool,
        /// Show one row per group, with its total lag.
        #[arg(long)]
        total: bool,
    },
    /// Reset the committed offsets, or a share group's start offsets, of a group that has no active members. Applies at once unless --dry-run is given.
    #[command(visible_alias = "seek")]
    Reset(reset::Reset),
    /// Like `reset`, but applies only with --execute, as kafka-consumer-groups does. Without that or --dry-run, it previews and fails.
    ResetOffsets(reset::Reset),
    /// Delete a group's committed offsets for a topic that it is not subscribed to.
    DeleteOffsets {
        /// The group ID.
        group: String,
        /// The topic.
        #[arg(long, short)]
        topic: String,
        /// Only these partitions, such as 0,1.
        #[arg(
            long,
            short,
            alias = "partitions",
            value_name = "N",
            value_delimiter = ','
        )]
        partition: Vec<i32>,
    },
    /// Delete groups that have no active members, with their committed offsets.
    Delete {
        /// The groups to delete.
        #[arg(required = true, value_name = "GROUP")]
        groups: Vec<String>,
    },
    /// Send a share group's dead letters back to the partitions that they came from.
    ///
    /// Each becomes a new record at the end of its partition, so every other group of that topic sees the record again, and in a
    /// compacted topic it replaces the key's current value. The dead letters stay in their topic. The progress is saved as the offsets
    /// of the consumer group GROUP.highwater-redrive, so the next run sends only new dead letters.
    Redrive(Redrive),
}

pub(crate) async fn groups(command: Groups) -> Result<(), Failure> {
    let mut client = command.reach.client()?;
    let out = &mut command.reach.out();
    match command.command {
        Command::List => list(&mut client, out).await?,
        Command::Describe { group } => describe::show(&mut client, out, &group).await?,
        Command::Lag {
            groups,
            watch,
            total,
        } => lag::show(&mut client, out, groups, watch, total).await?,
        Command::Reset(command) => reset::reset(&mut client, out, &command).await?,
        Command::ResetOffsets(command) => {
            reset::reset_if_executed(&mut client, out, command).await?
        }
        Command::DeleteOffsets {
            group,
            topic,
            partition,
        } => {
            let deleted = delete_offsets(&mut client, &group, &topic, &partition).await?;
            print_deleted(out, &topic, &deleted)?
        }
        Command::Redrive(options) => {
            redrive::redrive(&mut client, out, &options, command.reach.timeout()).await?;
        }
        Command::Delete { groups } => {
            for group in groups {
                delete(&mut client, out, &group).await?;
            }
        }
    }
    out.flush()
}

async fn list(client: &mut Client, out: &mut Out) -> Result<(), Failure> {
    let listing = groups::list(client).await?;
    let rows = Vec::from_iter(
        listing
            .groups
            .iter()
            .map(|group| json!({"group": group.name, "state": group.state, "type": group.kind})),
    );
    if rows.is_empty() && listing.is_complete && !out.is_json() {
        return out
            .line("no consumer groups; create one with: highwater consume TOPIC --group NAME");
    }
    out.rows(&["group", "state", "type"], &rows)
}

/// Returns the partitions with the offsets that they had.
pub(crate) async fn delete_offsets(
    client: &mut Client,
    group: &str,
    topic: &str,
    chosen: &[i32],
) -> Result<Vec<(i32, Option<i64>)>, Failure> {
    if groups::is_share_group(client, group).await {
        return share::delete_offsets(client, (group, topic), chosen).await;
    }
    let mut offsets = client
        .stored_offsets(group)
        .await?
        .remove(topic)
        .unwrap_or_default();
    if let Some(missing) = chosen
        .iter()
        .find(|partition| !offsets.contains_key(partition))
    {
        return Err(Failure::Said(format!(
            "group {group} has no committed offset for {topic}-{missing}"
        )));
    }
    offsets.retain(|partition, _| chosen.is_empty() || chosen.contains(partition));
    if offsets.is_empty() {
        return Err(Failure::Said(format!(
            "group {group} has no committed offsets for topic {topic}"
        )));
    }
    let partitions = offsets
        .keys()
        .map(|&partition_index| OffsetDeleteRequestPartition { partition_index });
    let request = OffsetDeleteRequest {
        group_id: group.into(),
        topics: vec![OffsetDeleteRequestTopic {
            name: topic.into(),
            partitions: partitions.collect(),
        }],
    };
    let what = format!("cannot delete offsets of group {group}");
    let response = client
        .ask(Whom::Coordinator(group), &what, &request, |response| {
            (response.error_code, None)
        })
        .await?;
    let mut results = response.topics.iter().flat_map(|topic| &topic.partitions);
    if let Some(failed) = results.find(|result| result.error_code != 0) {
        return Err(Error::refused(
            format!("{what} for {topic}-{}", failed.partition_index),
            failed.error_code,
            None,
        )
        .into());
    }
    let deleted = offsets
        .into_iter()
        .map(|(partition, offset)| (partition, Some(offset)));
    Ok(deleted.collect())
}

fn print_deleted(
    out: &mut Out,
    topic: &str,
    offsets: &[(i32, Option<i64>)],
) -> Result<(), Failure> {
    let rows = offsets.iter().map(|(partition, offset)| json!({"topic": topic, "partition": partition, "deleted_offset": offset}));
    out.rows(
        &["topic", "partition", "deleted_offset"],
        &rows.collect::<Vec<_>>(),
    )
}

async fn delete(client: &mut Client, out: &mut Out, group: &str) -> Result<(), Failure> {
    let effect = queues::effect_of_deleting_group(client, group).await;
    delete_group(client, group).await?;
    if let Some(effect) = effect {
        warn(&effect);
    }
    out.say(
        &format!("deleted {group}"),
        &json!({"group": group, "deleted": true}),
    )
}
