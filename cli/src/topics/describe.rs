//! `highwater topics describe`.

use std::collections::BTreeSet;

use clap::Args;
use highwater_client::{Client, Topic, When};
use highwater_core::wire::generated::metadata_response::MetadataResponsePartition as Partition;
use serde_json::{Value, json};

use crate::cluster::log_dirs::{self, Sizes};
use crate::cluster::moves::Adding;
use crate::configs;
use crate::ops::configs::{Setting, of_topic_if_allowed};
use crate::out::{Failure, Out, warn};

#[derive(Args, Debug)]
pub(super) struct Describe {
    /// The topics [default: all topics, including internal ones]. JSON output is an object for one named topic, and otherwise an array.
    #[arg(value_name = "TOPIC")]
    topics: Vec<String>,
    /// Show only partitions whose ISR is smaller than the replica set, not counting replicas that a reassignment is adding.
    #[arg(long, visible_alias = "under-replicated-partitions")]
    under_replicated: bool,
    /// Show only partitions that have no leader.
    #[arg(long, visible_alias = "unavailable-partitions")]
    offline: bool,
    /// Show the size in bytes of each partition's log on its leader.
    #[arg(long)]
    sizes: bool,
}

pub(crate) fn is_offline(partition: &Partition) -> bool {
    partition.leader_id < 0
}

pub(super) async fn describe(
    client: &mut Client,
    out: &mut Out,
    command: &Describe,
) -> Result<(), Failure> {
    let mut topics = if command.topics.is_empty() {
        super::every(client).await?
    } else {
        Vec::new()
    };
    for name in &command.topics {
        topics.push(client.topic(name, false).await?);
    }
    let is_single = command.topics.len() == 1;
    let is_filtered = command.under_replicated || command.offline;
    let sizes = if command.sizes {
        Some(log_dirs::sizes(client).await?)
    } else {
        None
    };
    let adding = Adding::read(
        client,
        if command.under_replicated {
            &topics
        } else {
            &[]
        },
    )
    .await;
    let mut documents = Vec::new();
    for mut topic in topics {
        let name = super::name(&topic).to_owned();
        topic.partitions.retain(|one| {
            !is_filtered
                || (command.under_replicated && adding.is_under_replicated(&name, one))
                || (command.offline && is_offline(one))
        });
        if is_single || !topic.partitions.is_empty() {
            documents.push(document(client, topic, sizes.as_ref()).await?);
        }
    }
    if out.is_json() {
        return out.json(&if is_single {
            documents.remove(0)
        } else {
            documents.into()
        });
    }
    print(out, command, &documents)
}

fn print(out: &mut Out, command: &Describe, documents: &[Value]) -> Result<(), Failure> {
    let rows =
        |document: &Value, field: &str| document[field].as_array().cloned().unwrap_or_default();
    if documents
        .iter()
        .all(|document| rows(document, "partitions").is_empty())
    {
        return out.line(if command.under_replicated || command.offline {
            "no partitions match"
        } else {
            "no topics"
        });
    }
    let columns = [
        "partition",
        "leader",
        "replicas",
        "in_sync",
        "start",
        "end",
        "bytes",
        "remote_bytes",
        "upload_lag",
    ];
    for (index, document) in documents.iter().enumerate() {
        if index > 0 {
            out.line("")?;
        }
        if command.topics.len() != 1 {
            out.text(&format!(
                "topic {}",
                document["topic"].as_str().unwrap_or_default()
            ))?;
        }
        let is_tiered = rows(document, "partitions")
            .iter()
            .any(|row| row.get("remote_bytes").is_some());
        out.rows(
            &columns[..if is_tiered {
                columns.len()
            } else {
                6 + usize::from(command.sizes)
            }],
            &rows(document, "partitions"),
        )?;
        let configs = rows(document, "configs");
        if !configs.is_empty() {
            out.line("")?;
            out.rows(&configs::COLUMNS, &configs)?;
        }
    }
    Ok(())
}

/// Returns the partitions of `topic` with their offsets, and its configs.
pub(crate) async fn document(
    client: &mut Client,
    mut topic: Topic,
    sizes: Option<&Sizes>,
) -> Result<Value, Failure> {
    topic.partitions.sort_by_key(|one| one.partition_index);
    let name = super::name(&topic);
    // An offline partition has no offsets to show, but must not hide the others.
    let online: Vec<i32> = topic
        .partitions
        .iter()
        .filter(|one| !is_offline(one))
        .map(|one| one.partition_index)
        .collect();
    let start = client.offsets_at_hand(name, &online, When::Start).await;
    let end = client.offsets_at_hand(name, &online, When::End).await;
    let partitions = topic.partitions.iter().map(|one| {
        let mut row = json!({
            "partition": one.partition_index,
            "leader": (!is_offline(one)).then_some(one.leader_id),
            "replicas": one.replica_nodes,
            "in_sync": one.isr_nodes,
            "start": start.get(&one.partition_index),
            "end": end.get(&one.partition_index),
        });
        if let Some(sizes) = sizes {
            row["bytes"] = json!(sizes.get(&(name.to_owned(), one.partition_index, one.leader_id)));
        }
        row
    });
    let mut partitions: Vec<Value> = partitions.collect();
    let settings = of_topic_if_allowed(client, name).await?;
    let configs = settings
        .as_ref()
        .map(|all| Value::from_iter(all.iter().map(configs::row)));
    let enables = |one: &Setting| {
        one.name == "remote.storage.enable"
            && one
                .value
                .as_ref()
                .is_some_and(|value| value.eq_ignore_ascii_case("true"))
    };
    if settings.iter().flatten().any(enables) {
        add_tiered_sizes(client, &topic, &mut partitions).await;
    }
    Ok(
        json!({"topic": name, "id": topic.topic_id.to_string(), "internal": topic.is_internal, "partitions": partitions, "configs": configs}),
    )
}

/// Adds each partition's local and remote bytes and its upload lag, as far as its leader tells them.
async fn add_tiered_sizes(client: &mut Client, topic: &Topic, rows: &mut [Value]) {
    let online = topic.partitions.iter().filter(|one| !is_offline(one));
    for leader in BTreeSet::from_iter(online.map(|one| one.leader_id)) {
        let directories = log_dirs::read_of(client, leader, Some(topic))
            .await
            .inspect_err(|error| warn(&format!("sizes on broker {leader} are missing: {error}")));
        let topics = directories
            .into_iter()
            .flatten()
            .flat_map(|directory| directory.topics);
        for sizes in topics
            .filter(|one| &*one.name == super::name(topic))
            .flat_map(|one| one.partitions)
        {
            let row = rows
                .iter_mut()
                .find(|row| row["partition"] == sizes.partition_index && row["leader"] == leader);
            if let Some(row) = row.filter(|_| sizes.remote_size >= 0) {
                row["bytes"] = sizes.partition_size.into();
                row["remote_bytes"] = sizes.remote_size.into();
                row["upload_lag"] = sizes.upload_lag_bytes.into();
            }
        }
    }
}
