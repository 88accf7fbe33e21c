//! `highwater topics describe`.

use clap::Args;
use highwater_client::Client;
use highwater_client::admin::topics::Adding;
use serde_json::{Value, json};

use crate::configs;
use crate::ops::log_dirs::{self};
use crate::ops::topics::describe::{self, Description};
use crate::ops::topics::is_offline;
use crate::out::{Failure, Out, to_rows};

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
            documents.push(describe::read(client, topic, sizes.as_ref()).await?);
        }
    }
    if out.is_json() {
        return out.json(&if is_single {
            to_json(&documents[0])
        } else {
            documents.iter().map(to_json).collect()
        });
    }
    print(out, command, &documents)
}

fn config_rows(document: &Description) -> Option<Vec<Value>> {
    Some(
        document
            .configs
            .as_ref()?
            .iter()
            .map(configs::row)
            .collect(),
    )
}

fn to_json(document: &Description) -> Value {
    json!({
        "topic": super::name(&document.topic),
        "id": document.topic.topic_id.to_string(),
        "internal": document.topic.is_internal,
        "partitions": document.partitions,
        "configs": config_rows(document),
    })
}

fn print(out: &mut Out, command: &Describe, documents: &[Description]) -> Result<(), Failure> {
    if documents.iter().all(|it| it.partitions.is_empty()) {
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
            out.text(&format!("topic {}", super::name(&document.topic)))?;
        }
        let is_tiered = document
            .partitions
            .iter()
            .any(|row| row.remote_bytes.is_some());
        out.rows(
            &columns[..if is_tiered {
                columns.len()
            } else {
                6 + usize::from(command.sizes)
            }],
            &to_rows(&document.partitions),
        )?;
        let configs = config_rows(document).unwrap_or_default();
        if !configs.is_empty() {
            out.line("")?;
            out.rows(&configs::COLUMNS, &configs)?;
        }
    }
    Ok(())
}
