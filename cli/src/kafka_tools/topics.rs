//! `kafka-topics`.

use clap::{ArgGroup, Parser};
use highwater_client::{Client, Topic};
use regex_lite::Regex;

use super::{Connection, TIMEOUT_SECONDS};
use crate::configs::pair;
use crate::ops::configs::{Pair, of_topic_if_allowed};
use crate::ops::topics::{
    NewTopic, create_topic, delete_topic, every, grow_topic, is_offline, name,
    refuse_to_delete_internal,
};
use crate::out::{Failure, Out, escape, warn};

/// List, create, describe, grow or delete topics.
#[derive(Parser, Debug)]
#[command(group = ArgGroup::new("action").required(true))]
pub(super) struct Options {
    #[command(flatten)]
    connection: Connection,
    /// List topics.
    #[arg(long, group = "action")]
    list: bool,
    /// Create a topic.
    #[arg(long, group = "action", requires = "topic")]
    create: bool,
    /// Describe topics.
    #[arg(long, group = "action")]
    describe: bool,
    /// Raise the number of partitions to --partitions.
    #[arg(long, group = "action", requires_all = ["topic", "partitions"], conflicts_with_all = ["replication_factor", "config"])]
    alter: bool,
    /// Delete topics and all their records.
    #[arg(long, group = "action", requires = "topic")]
    delete: bool,
    /// The name for --create, and otherwise a regular expression.
    #[arg(long)]
    topic: Option<String>,
    /// The number of partitions.
    #[arg(long, allow_negative_numbers = true, conflicts_with_all = ["list", "describe", "delete"])]
    partitions: Option<i32>,
    /// The new topic's replication factor.
    #[arg(long, allow_negative_numbers = true, conflicts_with_all = ["list", "describe", "delete"])]
    replication_factor: Option<i16>,
    /// A config of the new topic. Can be repeated.
    #[arg(long, value_name = "NAME=VALUE", value_parser = pair, conflicts_with_all = ["list", "describe", "delete"])]
    config: Vec<Pair>,
    /// Do not fail if the new topic exists.
    #[arg(long)]
    if_not_exists: bool,
    /// Do not fail if no topic matches.
    #[arg(long)]
    if_exists: bool,
    /// Leave out internal topics.
    #[arg(long)]
    exclude_internal: bool,
}

pub(super) async fn topics(options: Options, out: &mut Out) -> Result<(), Failure> {
    let client = &mut options.connection.client(TIMEOUT_SECONDS)?;
    let done = match options.create {
        true => create(client, out, options).await,
        false => for_each_match(client, out, &options).await,
    };
    // Kafka reports an error on both streams, and scripts search either.
    if let Err(Failure::Said(why)) = &done {
        out.text(&format!("Error while executing topic command : {why}"))?;
    }
    done
}

async fn create(client: &mut Client, out: &mut Out, options: Options) -> Result<(), Failure> {
    let name = options.topic.unwrap_or_default();
    let new = NewTopic {
        name: name.clone(),
        partitions: options.partitions,
        replicas: options.replication_factor,
        configs: options.config,
        if_not_exists: true,
        ..NewTopic::default()
    };
    match create_topic(client, new).await? {
        true => out.text(&format!("Created topic {name}.")),
        false if options.if_not_exists => Ok(()),
        false => Err(Failure::Said(format!("Topic '{name}' already exists."))),
    }
}

/// Reads Kafka's pattern for topics, in which a comma separates alternatives.
pub(super) fn pattern(given: &str) -> Result<Regex, Failure> {
    let pattern = given.replace(',', "|").replace(' ', "");
    Regex::new(&format!("^(?:{})$", pattern.trim_matches(['"', '\''])))
        .map_err(|_| Failure::Said(format!("{given} is an invalid regex.")))
}

async fn for_each_match(
    client: &mut Client,
    out: &mut Out,
    options: &Options,
) -> Result<(), Failure> {
    let given = options.topic.as_deref().unwrap_or(".*");
    let pattern = pattern(given)?;
    let mut topics = every(client).await?;
    topics.retain(|topic| {
        pattern.is_match(name(topic)) && !(options.exclude_internal && topic.is_internal)
    });
    if options.list {
        return out.line(Vec::from_iter(topics.iter().map(|topic| escape(name(topic)))).join("\n"));
    }
    if topics.is_empty() && options.topic.is_some() && !options.if_exists {
        return Err(Failure::Said(format!(
            "Topic '{given}' does not exist as expected"
        )));
    }
    if options.delete && topics.iter().all(|topic| topic.is_internal) {
        topics
            .iter()
            .try_for_each(|topic| refuse_to_delete_internal(name(topic)))?;
    }
    for topic in &topics {
        match options.partitions {
            // A pattern such as `.*` is meant for the user's own topics.
            _ if topic.is_internal && topics.len() > 1 && !options.describe => warn(&format!(
                "the internal topic {} is left as it is",
                name(topic)
            )),
            Some(count) => grow_topic(client, name(topic), count, None).await?,
            None if options.delete => delete_topic(client, name(topic)).await?,
            None => describe(client, out, topic).await?,
        }
    }
    Ok(())
}

async fn describe(client: &mut Client, out: &mut Out, topic: &Topic) -> Result<(), Failure> {
    let configs = of_topic_if_allowed(client, name(topic)).await?;
    let configs = configs
        .iter()
        .flatten()
        .map(|one| format!("{}={}", one.name, one.value.as_deref().unwrap_or("null")));
    let name = escape(name(topic));
    out.line(format!(
        "Topic: {name}\tTopicId: {}\tPartitionCount: {}\tReplicationFactor: {}\tConfigs: {}",
        topic.topic_id,
        topic.partitions.len(),
        topic
            .partitions
            .first()
            .map_or(0, |one| one.replica_nodes.len()),
        escape(&Vec::from_iter(configs).join(",")),
    ))?;
    let ids = |ids: &[i32]| Vec::from_iter(ids.iter().map(i32::to_string)).join(",");
    for partition in &topic.partitions {
        let leader = if is_offline(partition) {
            "none".to_owned()
        } else {
            partition.leader_id.to_string()
        };
        // Kafka prints the same when it has only a Metadata response, which lacks the eligible leaders.
        out.line(format!(
            "\tTopic: {name}\tPartition: {}\tLeader: {leader}\tReplicas: {}\tIsr: {}\tElr: N/A\tLastKnownElr: N/A",
            partition.partition_index,
            ids(&partition.replica_nodes),
            ids(&partition.isr_nodes),
        ))?;
    }
    Ok(())
}
