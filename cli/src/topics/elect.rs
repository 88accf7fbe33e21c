//! `highwater topics elect`.

use std::collections::BTreeMap;
use std::time::Duration;

use clap::Args;
use highwater_client::{Client, Error, Whom};
use highwater_core::ErrorCode;
use highwater_core::health::DESCRIBE_UNCLEAN_ELECTION;
use highwater_core::metadata::METADATA_VERSION;
use highwater_core::wire::generated::ElectLeadersRequest;
use highwater_core::wire::generated::elect_leaders_request::TopicPartitions;
use serde_json::json;

use super::TIMEOUT_MS;
use crate::out::{Failure, Out, cell};

const ELECTION_NOT_NEEDED: i16 = 84;

const REPORT_WAIT: Duration = Duration::from_millis(500);
const REPORT_ATTEMPTS: usize = 20;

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
    /// Run an unclean election instead: make the live replica with the most complete log the leader of each offline partition. This can
    /// LOSE acknowledged records.
    #[arg(long)]
    unclean: bool,
    /// Show which replicas an unclean election would choose and what it would lose, and change nothing.
    #[arg(long, requires = "unclean")]
    dry_run: bool,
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

/// The result of one request.
#[derive(Default)]
struct Elections {
    /// By topic and partition: the controller's description of each election that succeeds, if it gives one.
    elected: BTreeMap<String, BTreeMap<i32, Option<String>>>,
    failures: Vec<Error>,
}

async fn request(
    client: &mut Client,
    topics: &[TopicPartitions],
    election_type: i8,
) -> Result<Elections, Failure> {
    let request = ElectLeadersRequest {
        election_type,
        topic_partitions: Some(topics.to_vec()),
        timeout_ms: TIMEOUT_MS,
    };
    let response = client
        .ask(Whom::Anyone, "cannot elect leaders", &request, |response| {
            (response.error_code, None)
        })
        .await?;
    let mut found = Elections::default();
    let names = topics.iter().map(|one| one.topic.to_string());
    found
        .elected
        .extend(names.map(|name| (name, BTreeMap::new())));
    for mut topic in response.replica_election_results {
        topic
            .partition_result
            .sort_by_key(|result| result.partition_id);
        for result in topic.partition_result {
            let message = result.error_message.as_deref();
            match result.error_code {
                0 => {
                    let elected = found.elected.entry(topic.topic.to_string()).or_default();
                    elected.insert(result.partition_id, message.map(str::to_owned));
                }
                ELECTION_NOT_NEEDED => {}
                code => found.failures.push(Error::refused(
                    format!("{}-{}", topic.topic, result.partition_id),
                    code,
                    message,
                )),
            }
        }
    }
    Ok(found)
}

/// Returns what an unclean election would do, or `None` if the cluster cannot tell. Kafka would run an election instead.
async fn describe_unclean(
    client: &mut Client,
    topics: &[TopicPartitions],
) -> Result<Option<Elections>, Failure> {
    let can_describe = crate::ops::brokers::features(client)
        .await?
        .iter()
        .any(|row| row.name == METADATA_VERSION);
    if !can_describe {
        return Ok(None);
    }
    // A broker reports its log with the next heartbeat after a partition has lost its leader.
    let is_early = |error: &Error| error.code() == Some(ErrorCode::BrokerNotAvailable.code());
    for _ in 0..REPORT_ATTEMPTS {
        let plan = request(client, topics, DESCRIBE_UNCLEAN_ELECTION).await?;
        if !plan.failures.iter().any(is_early) {
            return Ok(Some(plan));
        }
        highwater_client::sleep(REPORT_WAIT).await;
    }
    request(client, topics, DESCRIBE_UNCLEAN_ELECTION)
        .await
        .map(Some)
}

pub(super) async fn elect(
    client: &mut Client,
    out: &mut Out,
    command: &Elect,
) -> Result<(), Failure> {
    let topics = selected(client, command).await?;
    let plan = match command.unclean {
        true => {
            // The procedure stops the old leader first.
            crate::ops::brokers::await_stopped(client, |_| true).await?;
            describe_unclean(client, &topics).await?
        }
        false => None,
    };
    let done = match plan {
        Some(plan) if command.dry_run => plan,
        None if command.dry_run => {
            let why = "this cluster cannot describe an election: only Highwater can";
            return Err(Failure::Said(why.to_owned()));
        }
        plan => {
            let mut done = request(client, &topics, command.unclean.into()).await?;
            for (topic, partitions) in &mut done.elected {
                let planned = plan.as_ref().and_then(|plan| plan.elected.get(topic));
                for (number, outcome) in partitions {
                    *outcome = planned.and_then(|planned| planned.get(number)?.clone());
                }
            }
            done
        }
    };
    print(out, command, &done)?;
    match done.failures.as_slice() {
        [] => Ok(()),
        [only] => Err(Failure::Said(format!("election failed for {only}"))),
        [first, ..] => Err(Failure::Said(format!(
            "election failed for {} partitions, first for {first}",
            done.failures.len()
        ))),
    }
}

fn print(out: &mut Out, command: &Elect, done: &Elections) -> Result<(), Failure> {
    if out.is_json() {
        let document = |(topic, partitions): (&String, &BTreeMap<i32, Option<String>>)| {
            let elected = Vec::from_iter(partitions.keys().filter(|_| !command.dry_run));
            let mut document = json!({"topic": topic, "elected": elected});
            if command.unclean {
                document["outcomes"] = json!(partitions);
            }
            document
        };
        let mut documents = Vec::from_iter(done.elected.iter().map(document));
        return out.json(&if command.all {
            documents.into()
        } else {
            documents.remove(0)
        });
    }
    for (topic, partitions) in done.elected.iter().filter(|(_, all)| !all.is_empty()) {
        if !command.dry_run {
            let numbers = cell(&json!(Vec::from_iter(partitions.keys())));
            out.text(&format!(
                "{topic}: elected a new leader for partitions {numbers}"
            ))?;
        }
        for (number, outcome) in partitions {
            if let Some(outcome) = outcome {
                out.text(&format!("{topic}-{number}: {outcome}"))?;
            }
        }
    }
    if done.elected.values().all(BTreeMap::is_empty) && done.failures.is_empty() {
        out.line("no election was needed")?;
    } else if command.dry_run {
        out.line("nothing was changed")?;
    }
    Ok(())
}
