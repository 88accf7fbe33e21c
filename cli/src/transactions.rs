//! `highwater transactions`: the tools of KIP-664.

mod fence;
mod hanging;

use clap::{Args, Subcommand};
use highwater_client::Client;
use highwater_client::admin::transactions::{describe, list, producers};
use highwater_core::wire::generated::describe_producers_response::ProducerState;
use serde_json::{Value, json};

use crate::out::{Failure, Out, cell};
use crate::reach::Reach;
use crate::time;

const STATES: [&str; 8] = [
    "Empty",
    "Ongoing",
    "PrepareCommit",
    "PrepareAbort",
    "CompleteCommit",
    "CompleteAbort",
    "PrepareEpochFence",
    "Dead",
];

#[derive(Args, Debug)]
pub(crate) struct Transactions {
    #[command(flatten)]
    reach: Reach,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// List the transactional IDs and the state of their transactions.
    List {
        /// Only transactions in these states.
        #[arg(long, value_parser = STATES, ignore_case = true, value_delimiter = ',')]
        state: Vec<String>,
    },
    /// Show a transaction's state, producer, start time and partitions.
    Describe {
        /// The transactional ID.
        id: String,
    },
    /// Show the idempotent and transactional producers of a topic's partitions.
    #[command(visible_alias = "describe-producers")]
    Producers {
        /// The topic.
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
    /// Find transactions that are open in a partition but unknown to their coordinator. They block the last stable offset (LSO).
    FindHanging(hanging::Find),
    /// Abort an open transaction by its transactional ID, or a hanging one by its partition and start offset.
    Abort(hanging::Abort),
    /// Fence all producers of a transactional ID, also those that only partitions remember. An open transaction is aborted.
    Fence {
        /// The transactional ID.
        id: String,
    },
}

pub(crate) async fn transactions(command: Transactions) -> Result<(), Failure> {
    let client = &mut command.reach.client()?;
    let out = &mut command.reach.out();
    match command.command {
        Command::List { state } => show_list(client, out, &state).await?,
        Command::Describe { id } => show_transaction(client, out, &id).await?,
        Command::Producers { topic, partition } => {
            let mut rows = Vec::new();
            for partition in client.partitions(&topic, &partition).await? {
                let producers = producers(client, &topic, partition).await?;
                rows.extend(
                    producers
                        .iter()
                        .map(|producer| producer_row(out, &topic, partition, producer)),
                );
            }
            out.rows(&PRODUCER_COLUMNS, &rows)?;
        }
        Command::FindHanging(command) => hanging::find(client, out, &command).await?,
        Command::Fence { id } => fence::fence(client, out, &id).await?,
        Command::Abort(command) => hanging::abort(client, out, &command).await?,
    }
    out.flush()
}

async fn show_list(client: &mut Client, out: &mut Out, states: &[String]) -> Result<(), Failure> {
    let mut found = list(client, &[]).await?;
    found.retain(|(_, one)| {
        states.is_empty()
            || states
                .iter()
                .any(|state| state.eq_ignore_ascii_case(&one.transaction_state))
    });
    let rows = found.iter().map(|(coordinator, one)| {
        json!({
            "transactional_id": one.transactional_id.as_str(),
            "state": one.transaction_state.as_str(),
            "producer_id": one.producer_id,
            "coordinator": coordinator,
        })
    });
    out.rows(
        &["transactional_id", "state", "producer_id", "coordinator"],
        &rows.collect::<Vec<_>>(),
    )
}

async fn show_transaction(client: &mut Client, out: &mut Out, id: &str) -> Result<(), Failure> {
    let state = describe(client, id).await?;
    let partitions = state.topics.iter().flat_map(|one| {
        one.partitions
            .iter()
            .map(|partition| format!("{}-{partition}", one.topic))
    });
    let fields = [
        ("transactional_id", json!(id)),
        ("state", json!(state.transaction_state.as_str())),
        ("producer_id", json!(state.producer_id)),
        ("producer_epoch", json!(state.producer_epoch)),
        ("timeout_ms", json!(state.transaction_timeout_ms)),
        (
            "start_timestamp",
            timestamp(out, state.transaction_start_time_ms),
        ),
        ("partitions", partitions.collect()),
    ];
    if out.is_json() {
        return out.json(&fields.into_iter().collect());
    }
    fields.iter().try_for_each(|(name, value)| {
        out.line(format!("{:<17} {}", name.replace('_', " "), cell(value)))
    })
}

/// Returns a timestamp as milliseconds for JSON, and as a date for text.
fn timestamp(out: &Out, ms: i64) -> Value {
    match ms {
        ..0 => Value::Null,
        _ if out.is_json() => ms.into(),
        _ => time::moment(ms).into(),
    }
}

const PRODUCER_COLUMNS: [&str; 7] = [
    "topic",
    "partition",
    "producer_id",
    "producer_epoch",
    "last_sequence",
    "last_timestamp",
    "start_offset",
];

fn producer_row(out: &Out, topic: &str, partition: i32, producer: &ProducerState) -> Value {
    json!({
        "topic": topic,
        "partition": partition,
        "producer_id": producer.producer_id,
        "producer_epoch": producer.producer_epoch,
        "coordinator_epoch": producer.coordinator_epoch,
        "last_sequence": producer.last_sequence,
        "last_timestamp": timestamp(out, producer.last_timestamp),
        "start_offset": (producer.current_txn_start_offset >= 0).then_some(producer.current_txn_start_offset),
    })
}
