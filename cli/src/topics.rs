//! `highwater topics`.

use clap::{Args, Subcommand};
use highwater_client::{Client, Error, Topic, When, Whom};
use highwater_core::wire::generated::create_partitions_request::CreatePartitionsTopic;
use highwater_core::wire::generated::create_topics_request::{
    CreatableTopic, CreatableTopicConfig,
};
use highwater_core::wire::generated::elect_leaders_request::TopicPartitions;
use highwater_core::wire::generated::{
    CreatePartitionsRequest, CreateTopicsRequest, DeleteTopicsRequest, ElectLeadersRequest,
    MetadataRequest,
};
use serde_json::{Value, json};

use crate::configs::{self, Kind, Pair, pair};
use crate::out::{Failure, Out};
use crate::reach::Reach;

/// How long the cluster may take, in milliseconds, before it says that it is not done.
const TIMEOUT_MS: i32 = 30_000;

/// Answers of an election: the leader is a new one, or is right as it is.
const ELECTED: i16 = 0;
const NOT_NEEDED: i16 = 84;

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
        /// Those of the cluster itself, too.
        #[arg(long)]
        internal: bool,
    },
    /// Show a topic's partitions: who leads them, who has them, and which offsets are there.
    Describe {
        /// The topic.
        topic: String,
    },
    /// Create a topic.
    Create {
        /// Its name.
        topic: String,
        /// How many partitions it has; the cluster's `num.partitions` if not said.
        #[arg(long, short, value_name = "N", value_parser = clap::value_parser!(i32).range(1..))]
        partitions: Option<i32>,
        /// How many brokers have each of them; the cluster's `default.replication.factor` if not said.
        #[arg(long, short, value_name = "N", value_parser = clap::value_parser!(i16).range(1..))]
        replicas: Option<i16>,
        /// A setting of the topic's own, such as retention.ms=86400000.
        #[arg(long, short, value_name = "NAME=VALUE", value_parser = pair)]
        config: Vec<Pair>,
    },
    /// Delete topics, with all their records.
    Delete {
        /// The topics.
        #[arg(required = true, value_name = "TOPIC")]
        topics: Vec<String>,
    },
    /// Add partitions to a topic. Records of a key may then go to another partition than before.
    AddPartitions {
        /// The topic.
        topic: String,
        /// How many more.
        #[arg(value_name = "N", value_parser = clap::value_parser!(i32).range(1..))]
        more: i32,
    },
    /// Have the first replica of each partition lead, which spreads the work as it was meant.
    Elect {
        /// The topic.
        topic: String,
        /// Instead, where nobody leads whose log works, have any replica lead that is there. Records are LOST that only those had which are not there.
        #[arg(long)]
        unclean: bool,
    },
}

pub(crate) async fn topics(command: Topics) -> Result<(), Failure> {
    let mut client = command.reach.client()?;
    let out = &mut command.reach.out();
    match command.command {
        Command::List { internal } => list(&mut client, out, internal).await?,
        Command::Describe { topic } => describe(&mut client, out, &topic).await?,
        Command::Create {
            topic,
            partitions,
            replicas,
            config,
        } => {
            let config = config
                .into_iter()
                .map(|(name, value)| CreatableTopicConfig {
                    name: name.into(),
                    value: Some(value.into()),
                });
            let wanted = CreatableTopic {
                name: topic.into(),
                num_partitions: partitions.unwrap_or(-1),
                replication_factor: replicas.unwrap_or(-1),
                configs: config.collect(),
                ..CreatableTopic::default()
            };
            create(&mut client, out, wanted).await?;
        }
        Command::Delete { topics } => {
            for topic in topics {
                delete(&mut client, out, &topic).await?;
            }
        }
        Command::AddPartitions { topic, more } => {
            add_partitions(&mut client, out, &topic, more).await?
        }
        Command::Elect { topic, unclean } => elect(&mut client, out, &topic, unclean).await?,
    }
    out.flush()
}

async fn list(client: &mut Client, out: &mut Out, internal: bool) -> Result<(), Failure> {
    let mut all = every(client).await?;
    all.retain(|topic| internal || !topic.is_internal);
    let rows: Vec<Value> = all.iter().map(summary).collect();
    if rows.is_empty() && !out.is_json() {
        return out.line("no topics yet; create one with: highwater topics create NAME");
    }
    out.rows(&["topic", "partitions", "replicas"], &rows)
}

/// All topics, by name.
pub(crate) async fn every(client: &mut Client) -> Result<Vec<Topic>, Failure> {
    let request = MetadataRequest {
        topics: None,
        allow_auto_topic_creation: false,
        ..MetadataRequest::default()
    };
    let answer = client
        .ask(Whom::Anyone, "the list of topics", &request, |answer| {
            (answer.error_code, None)
        })
        .await?;
    let mut topics = answer.topics;
    topics.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(topics)
}

fn summary(topic: &Topic) -> Value {
    json!({
        "topic": topic.name.as_deref(),
        "partitions": topic.partitions.len(),
        "replicas": topic.partitions.first().map_or(0, |one| one.replica_nodes.len()),
    })
}

async fn describe(client: &mut Client, out: &mut Out, name: &str) -> Result<(), Failure> {
    let mut topic = client.topic(name, false).await?;
    topic.partitions.sort_by_key(|one| one.partition_index);
    // Of partitions that nobody leads, or whose leader cannot use its log, nobody can tell the offsets; the others are shown all the same.
    let led = topic.partitions.iter().filter(|one| one.leader_id >= 0);
    let led: Vec<i32> = led.map(|one| one.partition_index).collect();
    let start = client.offsets_at_hand(name, &led, When::Start).await;
    let end = client.offsets_at_hand(name, &led, When::End).await;
    let partitions: Vec<Value> = topic
        .partitions
        .iter()
        .map(|one| {
            json!({
                "partition": one.partition_index,
                "leader": (one.leader_id >= 0).then_some(one.leader_id),
                "replicas": one.replica_nodes,
                "in_sync": one.isr_nodes,
                "start": start.get(&one.partition_index),
                "end": end.get(&one.partition_index),
            })
        })
        .collect();
    let settings = configs::read(client, Kind::Topic, name, false).await?;
    if out.is_json() {
        return out.json(&json!({
            "topic": name,
            "id": topic.topic_id.to_string(),
            "internal": topic.is_internal,
            "partitions": partitions,
            "configs": settings,
        }));
    }
    out.rows(
        &["partition", "leader", "replicas", "in_sync", "start", "end"],
        &partitions,
    )?;
    if !settings.is_empty() {
        out.line("")?;
        out.rows(&configs::COLUMNS, &settings)?;
    }
    Ok(())
}

async fn create(client: &mut Client, out: &mut Out, wanted: CreatableTopic) -> Result<(), Failure> {
    let name = wanted.name.to_string();
    let request = CreateTopicsRequest {
        topics: vec![wanted],
        timeout_ms: TIMEOUT_MS,
        ..CreateTopicsRequest::default()
    };
    let what = format!("topic {name}");
    client
        .ask(Whom::Anyone, &what, &request, |answer| {
            answer.topics.first().map_or((-1, None), |one| {
                (one.error_code, one.error_message.clone())
            })
        })
        .await?;
    // Older brokers do not say what they made of it.
    let made = summary(&client.topic(&name, true).await?);
    let text = format!(
        "created {name}: partitions {}, replicas {}",
        made["partitions"], made["replicas"]
    );
    out.say(&text, &made)
}

async fn delete(client: &mut Client, out: &mut Out, name: &str) -> Result<(), Failure> {
    let request = DeleteTopicsRequest {
        topic_names: vec![name.into()],
        timeout_ms: TIMEOUT_MS,
        ..DeleteTopicsRequest::default()
    };
    let what = format!("topic {name}");
    client
        .ask(Whom::Anyone, &what, &request, |answer| {
            answer.responses.first().map_or((-1, None), |one| {
                (one.error_code, one.error_message.clone())
            })
        })
        .await?;
    out.say(
        &format!("deleted {name}"),
        &json!({"topic": name, "deleted": true}),
    )
}

async fn add_partitions(
    client: &mut Client,
    out: &mut Out,
    name: &str,
    more: i32,
) -> Result<(), Failure> {
    let count = client.topic(name, false).await?.partitions.len() as i32;
    let count = count.saturating_add(more);
    let request = CreatePartitionsRequest {
        topics: vec![CreatePartitionsTopic {
            name: name.into(),
            count,
            assignments: None,
        }],
        timeout_ms: TIMEOUT_MS,
        ..CreatePartitionsRequest::default()
    };
    let what = format!("partitions of {name}");
    client
        .ask(Whom::Anyone, &what, &request, |answer| {
            answer.results.first().map_or((-1, None), |one| {
                (one.error_code, one.error_message.clone())
            })
        })
        .await?;
    out.say(
        &format!("partitions of {name}: {count}"),
        &json!({"topic": name, "partitions": count}),
    )
}

async fn elect(
    client: &mut Client,
    out: &mut Out,
    name: &str,
    unclean: bool,
) -> Result<(), Failure> {
    let partitions = client.topic(name, false).await?.partitions;
    let numbers = partitions.iter().map(|one| one.partition_index);
    let request = ElectLeadersRequest {
        election_type: unclean.into(),
        topic_partitions: Some(vec![TopicPartitions {
            topic: name.into(),
            partitions: numbers.collect(),
        }]),
        timeout_ms: TIMEOUT_MS,
        ..ElectLeadersRequest::default()
    };
    let what = format!("leaders of {name}");
    let answer = client
        .ask(Whom::Anyone, &what, &request, |answer| {
            (answer.error_code, None)
        })
        .await?;
    let rows = answer.replica_election_results.iter();
    let mut rows: Vec<_> = rows.flat_map(|topic| &topic.partition_result).collect();
    rows.sort_by_key(|row| row.partition_id);
    let elected = rows.iter().filter(|row| row.error_code == ELECTED);
    let elected: Vec<i32> = elected.map(|row| row.partition_id).collect();
    let text = match &elected[..] {
        [] => format!("no partition of {name} has another leader"),
        some => format!("partitions of {name} that have another leader: {some:?}"),
    };
    out.say(&text, &json!({"topic": name, "elected": elected}))?;
    match rows
        .iter()
        .find(|row| ![ELECTED, NOT_NEEDED].contains(&row.error_code))
    {
        Some(row) => {
            let what = format!("{name}-{}", row.partition_id);
            Err(Error::refused(what, row.error_code, row.error_message.as_deref()).into())
        }
        None => Ok(()),
    }
}
