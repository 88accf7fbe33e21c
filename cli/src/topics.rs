//! `highwater topics`.

mod create;
mod delete_records;
mod describe;
mod elect;
mod restore;

use std::num::NonZeroUsize;

use clap::{Args, Subcommand};
use highwater_client::{Client, Topic};
use serde_json::{Value, json};

use crate::cluster::rebalance::{self, Goal};
use crate::ops::log_dirs;
use crate::ops::topics::{
    TIMEOUT_MS, delete_known, delete_topic, every, name, refuse_to_delete_internal,
};
use crate::out::{Failure, Out};
use crate::reach::Reach;

const UNKNOWN_TOPIC_OR_PARTITION: i16 = 3;

#[derive(Args, Debug)]
pub(crate) struct Topics {
    #[command(flatten)]
    reach: Reach,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// List the topics.
    List {
        /// Include internal topics, such as __consumer_offsets.
        #[arg(long)]
        internal: bool,
        /// Show each topic's size in bytes: of the leaders' logs, and of all replicas.
        #[arg(long)]
        sizes: bool,
    },
    /// Show each partition's leader, replicas, in-sync replicas (ISR) and offsets, and the topic's configs.
    Describe(describe::Describe),
    /// Create a topic.
    Create(create::Create),
    /// Create a tiered topic from the segments that another cluster uploaded to the object store.
    Restore(restore::Restore),
    /// Delete topics and all their records.
    Delete {
        /// The topics to delete.
        #[arg(required = true, value_name = "TOPIC")]
        topics: Vec<String>,
        /// Do not fail if a topic does not exist.
        #[arg(long)]
        if_exists: bool,
        /// Also delete an internal topic, with the state of all groups or transactions in it.
        #[arg(long)]
        force: bool,
    },
    /// Add partitions to a topic. This changes which partition a key maps to.
    AddPartitions(create::AddPartitions),
    /// Change a topic's replication factor. It works for internal topics too.
    ///
    /// Prints the plan, starts it and shows its progress. The moves go on if this command is interrupted.
    #[command(visible_alias = "set-replication-factor")]
    SetReplicas {
        /// The topic.
        topic: String,
        /// The new replication factor.
        #[arg(value_name = "N")]
        factor: NonZeroUsize,
        #[command(flatten)]
        options: rebalance::Options,
    },
    /// Permanently delete the records before an offset or a time, by advancing the log start offset.
    #[command(visible_alias = "trim-prefix")]
    DeleteRecords(delete_records::DeleteRecords),
    /// Run a preferred leader election, which moves leadership back to each partition's first replica.
    Elect(elect::Elect),
}

pub(crate) async fn topics(command: Topics) -> Result<(), Failure> {
    let client = &mut command.reach.client()?;
    let out = &mut command.reach.out();
    match command.command {
        Command::List { internal, sizes } => list(client, out, internal, sizes).await?,
        Command::Describe(command) => describe::describe(client, out, &command).await?,
        Command::Restore(command) => restore::restore(client, out, command).await?,
        Command::Create(command) => create::create(client, out, command).await?,
        Command::Delete {
            topics,
            if_exists,
            force,
        } => {
            for topic in topics.iter().filter(|_| !force) {
                refuse_to_delete_internal(topic)?;
            }
            delete(client, out, &topics, if_exists).await?;
        }
        Command::AddPartitions(command) => create::add_partitions(client, out, command).await?,
        Command::SetReplicas {
            topic,
            factor,
            options,
        } => rebalance::run(client, out, Goal::Replicas(&topic, factor), &options).await?,
        Command::DeleteRecords(command) => delete_records::delete(client, out, &command).await?,
        Command::Elect(command) => elect::elect(client, out, &command).await?,
    }
    out.flush()
}

async fn list(
    client: &mut Client,
    out: &mut Out,
    internal: bool,
    with_sizes: bool,
) -> Result<(), Failure> {
    let mut topics = every(client).await?;
    topics.retain(|topic| internal || !topic.is_internal);
    let mut rows: Vec<Value> = topics.iter().map(summary).collect();
    if rows.is_empty() && !out.is_json() {
        return out.line("no topics yet; create one with: highwater topics create NAME");
    }
    let mut columns = vec!["topic", "partitions", "replicas"];
    if with_sizes {
        columns.extend(["bytes", "replica_bytes"]);
        let sizes = log_dirs::sizes(client).await?;
        for (topic, row) in topics.iter().zip(&mut rows) {
            let size = |partition: i32, broker: i32| {
                sizes
                    .get(&(name(topic).to_owned(), partition, broker))
                    .copied()
            };
            let partitions = topic.partitions.iter();
            let leaders = partitions
                .clone()
                .map(|one| size(one.partition_index, one.leader_id));
            let replicas = partitions.flat_map(|one| {
                one.replica_nodes
                    .iter()
                    .filter_map(|broker| size(one.partition_index, *broker))
            });
            row["bytes"] = leaders.sum::<Option<i64>>().into();
            row["replica_bytes"] = replicas.sum::<i64>().into();
        }
    }
    out.rows(&columns, &rows)
}

fn summary(topic: &Topic) -> Value {
    json!({
        "topic": topic.name.as_deref(),
        "partitions": topic.partitions.len(),
        "replicas": topic.partitions.first().map_or(0, |one| one.replica_nodes.len()),
    })
}

async fn delete(
    client: &mut Client,
    out: &mut Out,
    names: &[String],
    if_exists: bool,
) -> Result<(), Failure> {
    let mut report = |name: &str, is_deleted| {
        let text = match is_deleted {
            true => format!("deleted {name}"),
            false => format!("topic {name} does not exist"),
        };
        out.say(&text, &json!({"topic": name, "deleted": is_deleted}))
    };
    let deleted = match names {
        [_] => Default::default(),
        _ => delete_known(client, names).await?,
    };
    for name in names.iter().filter(|name| deleted.contains(*name)) {
        report(name, true)?;
    }
    for name in names.iter().filter(|name| !deleted.contains(*name)) {
        match delete_topic(client, name).await {
            Ok(()) => report(name, true)?,
            Err(error) if if_exists && error.code() == Some(UNKNOWN_TOPIC_OR_PARTITION) => {
                report(name, false)?
            }
            Err(error) => return Err(error.into()),
        }
    }
    Ok(())
}
