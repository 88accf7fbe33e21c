//! Finding and aborting transactions that do not end.

use std::time::Duration;

use clap::Args;
use highwater_client::admin::complete;
use highwater_client::admin::transactions::{describe, is_hanging, owner, producers};
use highwater_client::{Client, Whom};
use highwater_core::Offset;
use highwater_core::wire::generated::WriteTxnMarkersRequest;
use highwater_core::wire::generated::write_txn_markers_request::{
    WritableTxnMarker, WritableTxnMarkerTopic,
};
use serde_json::json;

use super::{PRODUCER_COLUMNS, producer_row};
use crate::ops::topics;
use crate::out::{Failure, Out, warn};
use crate::time;

#[derive(Args, Debug)]
pub(super) struct Find {
    /// Search only this topic [default: all topics].
    #[arg(long, short)]
    topic: Option<String>,
    /// Only these partitions, such as 0,1.
    #[arg(
        long,
        short,
        alias = "partitions",
        value_name = "N",
        value_delimiter = ',',
        requires = "topic"
    )]
    partition: Vec<i32>,
    /// Ignore transactions that have written more recently than this. Use the brokers' transaction.max.timeout.ms.
    #[arg(long, value_name = "DURATION", value_parser = time::duration, default_value = "15m")]
    max_transaction_timeout: Duration,
}

#[derive(Args, Debug)]
pub(super) struct Abort {
    /// The transactional ID. Its transaction is aborted in all partitions, and its producer is fenced.
    #[arg(required_unless_present = "topic", conflicts_with_all = ["topic", "partition", "start_offset"])]
    id: Option<String>,
    /// The topic of a hanging transaction.
    #[arg(long, short, requires_all = ["partition", "start_offset"])]
    topic: Option<String>,
    /// The partition of a hanging transaction.
    #[arg(long, short, value_name = "N")]
    partition: Option<i32>,
    /// The first offset of a hanging transaction, as `find-hanging` shows it.
    #[arg(long, value_name = "OFFSET", value_parser = clap::value_parser!(i64).range(0..))]
    start_offset: Option<Offset>,
}

pub(super) async fn find(
    client: &mut Client,
    out: &mut Out,
    command: &Find,
) -> Result<(), Failure> {
    let names = match &command.topic {
        Some(topic) => vec![topic.clone()],
        None => complete::topics(client, &warn)
            .await?
            .iter()
            .map(|topic| topics::name(topic).to_owned())
            .collect(),
    };
    complete::check_transactions(client, &warn).await?;
    let cutoff = time::now() - command.max_transaction_timeout.as_millis() as i64;
    let mut rows = Vec::new();
    for topic in &names {
        let metadata = client.topic(topic, false).await?;
        for partition in client.partitions(topic, &command.partition).await? {
            if metadata
                .partitions
                .iter()
                .any(|one| one.partition_index == partition && topics::is_offline(one))
            {
                warn(&format!(
                    "{topic}-{partition} is offline and was not searched"
                ));
                continue;
            }
            for producer in producers(client, topic, partition).await? {
                if producer.current_txn_start_offset >= 0
                    && producer.last_timestamp <= cutoff
                    && is_hanging(client, topic, partition, &producer).await?
                {
                    rows.push(producer_row(out, topic, partition, &producer));
                }
            }
        }
    }
    if rows.is_empty() && !out.is_json() {
        return out.line("no hanging transactions");
    }
    out.rows(&PRODUCER_COLUMNS, &rows)
}

pub(super) async fn abort(
    client: &mut Client,
    out: &mut Out,
    command: &Abort,
) -> Result<(), Failure> {
    match (
        &command.id,
        &command.topic,
        command.partition,
        command.start_offset,
    ) {
        (Some(id), ..) => abort_by_id(client, out, id).await,
        (_, Some(topic), Some(partition), Some(start)) => {
            abort_hanging(client, out, topic, partition, start).await
        }
        _ => unreachable!("clap requires one of the two forms"),
    }
}

async fn abort_by_id(client: &mut Client, out: &mut Out, id: &str) -> Result<(), Failure> {
    let state = describe(client, id).await?;
    if state.transaction_state != "Ongoing" {
        return Err(Failure::Said(format!(
            "transactional ID {id} has no open transaction: its state is {}",
            state.transaction_state
        )));
    }
    // InitProducerId bumps the epoch, which makes the coordinator abort the transaction.
    let timeout = Duration::from_millis(state.transaction_timeout_ms.unsigned_abs().into());
    client.transactional_producer(id, timeout).await?;
    out.say(
        &format!("aborted the transaction of {id} and fenced its producer"),
        &json!({"transactional_id": id, "aborted": true}),
    )
}

async fn abort_hanging(
    client: &mut Client,
    out: &mut Out,
    topic: &str,
    partition: i32,
    start: Offset,
) -> Result<(), Failure> {
    client.partitions(topic, &[partition]).await?;
    let producer = producers(client, topic, partition)
        .await?
        .into_iter()
        .find(|one| one.current_txn_start_offset == start);
    let producer = producer.ok_or_else(|| {
        Failure::Said(format!("no open transaction starts at offset {start} of {topic}-{partition}; see `highwater transactions producers {topic}`"))
    })?;
    complete::check_transactions(client, &warn).await?;
    // If the producer committed later, its transaction would be aborted here and committed in the other partitions.
    if let Some(id) = owner(client, topic, partition, &producer).await? {
        return Err(Failure::Said(format!(
            "the transaction is not hanging, because its coordinator still tracks it; abort it with `highwater transactions abort {}`",
            highwater_client::shell::last_argument(&id)
        )));
    }
    let request = WriteTxnMarkersRequest {
        markers: vec![WritableTxnMarker {
            producer_id: producer.producer_id,
            producer_epoch: producer.producer_epoch as i16,
            transaction_result: false,
            topics: vec![WritableTxnMarkerTopic {
                name: topic.into(),
                partition_indexes: vec![partition],
                ..Default::default()
            }],
            // It is -1 if no marker has been written for this producer yet.
            coordinator_epoch: producer.coordinator_epoch.max(0),
            ..WritableTxnMarker::default()
        }],
        ..Default::default()
    };
    let what = format!("cannot abort the transaction in {topic}-{partition}");
    let asked = client.ask(
        Whom::Leader(topic, partition),
        &what,
        &request,
        |response| {
            let mut results = response
                .markers
                .iter()
                .flat_map(|marker| &marker.topics)
                .flat_map(|topic| &topic.partitions);
            (results.next().map_or(-1, |result| result.error_code), None)
        },
    );
    asked.await?;
    out.say(
        &format!("aborted the transaction of producer {} at offset {start} of {topic}-{partition}", producer.producer_id),
        &json!({"topic": topic, "partition": partition, "producer_id": producer.producer_id, "start_offset": start, "aborted": true}),
    )
}
