//! `highwater topics elect`.

use std::collections::BTreeMap;

use clap::Args;
use highwater_client::{Client, Error, Whom};
use highwater_core::wire::generated::ElectLeadersRequest;
use highwater_core::wire::generated::elect_leaders_request::TopicPartitions;
use serde_json::json;

use super::TIMEOUT_MS;
use crate::out::{Failure, Out, cell};

const ELECTION_NOT_NEEDED: i16 = 84;

#[derive(Args, Debug)]
pub(super) struct Elect {
    /// The topic.
    #[arg(required_unless_present = "all")]
    topic: Option<String>,
    /// Elect leaders in all topics. JSON output is then an array.
    #[arg(long, visible_alias = "all-topics", conflicts_with_all = ["topic", "partition"])]
    all: bool,
    /// Only these partitions, such as 0,1.
    #[arg(
        long,
        short,
        alias = "partitions",
        value_name = "N",
        value_delimiter = ','
    )]
    partition: Vec<i32>,
    /// Run an unclean election instead: make an out-of-sync replica the leader of each offline partition. This can LOSE acknowledged records.
    #[arg(long)]
    unclean: bool,
}

async fn selected(client: &mut Client, command: &Elect) -> Result<Vec<TopicPartitions>, Failure> {
    let mut topics = Vec::new();
    match &command.topic {
        Some(topic) => topics.push(TopicPartitions {
            topic: topic.as_str().into(),
            partitions: client.partitions(topic, &command.partition).await?,
        }),
        None => topics.extend(super::every(client).await?.iter().map(|topic| {
            TopicPartitions {
                topic: super::name(topic).into(),
                partitions: topic
                    .partitions
                    .iter()
                    .map(|one| one.partition_index)
                    .collect(),
            }
        })),
    }
    Ok(topics)
}

pub(super) async fn elect(
    client: &mut Client,
    out: &mut Out,
    command: &Elect,
) -> Result<(), Failure> {
    let topics = selected(client, command).await?;
    let mut elected: BTreeMap<String, Vec<i32>> = topics
        .iter()
        .map(|one| (one.topic.to_string(), Vec::new()))
        .collect();
    let request = ElectLeadersRequest {
        election_type: command.unclean.into(),
        topic_partitions: Some(topics),
        timeout_ms: TIMEOUT_MS,
    };
    let response = client
        .ask(Whom::Anyone, "cannot elect leaders", &request, |response| {
            (response.error_code, None)
        })
        .await?;
    let mut failures = Vec::new();
    for mut topic in response.replica_election_results {
        topic
            .partition_result
            .sort_by_key(|result| result.partition_id);
        for result in topic.partition_result {
            match result.error_code {
                0 => elected
                    .entry(topic.topic.to_string())
                    .or_default()
                    .push(result.partition_id),
                ELECTION_NOT_NEEDED => {}
                code => failures.push(Error::refused(
                    format!("{}-{}", topic.topic, result.partition_id),
                    code,
                    result.error_message.as_deref(),
                )),
            }
        }
    }
    if out.is_json() {
        let mut documents: Vec<_> = elected
            .iter()
            .map(|(topic, partitions)| json!({"topic": topic, "elected": partitions}))
            .collect();
        out.json(&if command.all {
            documents.into()
        } else {
            documents.remove(0)
        })?;
    } else {
        elected.retain(|_, partitions| !partitions.is_empty());
        for (topic, partitions) in &elected {
            out.text(&format!(
                "{topic}: elected a new leader for partitions {}",
                cell(&json!(partitions))
            ))?;
        }
        if elected.is_empty() && failures.is_empty() {
            out.line("no election was needed")?;
        }
    }
    match failures.as_slice() {
        [] => Ok(()),
        [only] => Err(Failure::Said(format!("election failed for {only}"))),
        [first, ..] => Err(Failure::Said(format!(
            "election failed for {} partitions, first for {first}",
            failures.len()
        ))),
    }
}
