//! Creates a queue.

use std::time::Duration;

use clap::Args;
use highwater_client::{Client, Committed, When};
use highwater_core::ErrorCode;

use super::{ASSIGN_ALL, DEAD_LETTER_TOPIC, is_queue};
use crate::ops::configs::{self, Kind, Pair};
use crate::ops::{groups, share, topics};
use crate::out::Failure;
use crate::time;

const LOCK_DURATION: &str = "share.record.lock.duration.ms";
const JOB_TIMEOUT: &str = "share.queue.job.timeout.ms";

/// The default `share.retry.backoff.max.ms`.
const MAX_BACKOFF: Duration = Duration::from_secs(900);

/// The dead-letter topic's `max.message.bytes`. A copy is not compressed, so it can be much larger than its job's batch.
const MAX_COPY_BYTES: u32 = 65 << 20;

#[derive(Args, Debug)]
pub(crate) struct Create {
    /// The name of the queue, which is also that of its topic and of its share group.
    pub(crate) queue: String,
    /// How long a worker may take for a job before another one gets it: from the broker's group.share.min.record.lock.duration.ms (15s)
    /// to 7d. A worker that disconnects loses its jobs at once.
    #[arg(long, value_name = "DURATION", default_value = "12h", value_parser = time::duration)]
    job_timeout: Duration,
    /// How often a job is delivered before it becomes a dead letter.
    #[arg(long, value_name = "N", default_value_t = 5)]
    max_deliveries: u32,
    /// The wait before a failed job's next delivery. It doubles with each delivery, up to 15 minutes. A longer wait stays as given.
    #[arg(long, value_name = "DURATION", default_value = "5s", value_parser = time::duration)]
    backoff: Duration,
    /// The most jobs that a worker takes from a broker at a time. More raise the throughput of short jobs.
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(i32).range(1..))]
    prefetch: i32,
    /// Number of partitions. Every worker reads all of them.
    #[arg(long, short, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(i32).range(1..))]
    partitions: i32,
    /// Replication factor [default: the broker's default.replication.factor, or one for each broker up to 3].
    #[arg(long, short, value_name = "N", value_parser = clap::value_parser!(i16).range(1..))]
    replicas: Option<i16>,
    /// Do not fail if the queue exists. An existing queue is not changed.
    #[arg(long)]
    if_not_exists: bool,
}

/// Returns false if the queue exists.
///
/// The config that marks a queue comes last. So after a failure the same command continues.
pub(crate) async fn create(client: &mut Client, command: &Create) -> Result<bool, Failure> {
    let (name, dead_letters) = (&command.queue, &format!("dlq.{}", command.queue));
    if is_queue(client, name).await? {
        let text = format!("queue {name} already exists");
        return if command.if_not_exists {
            Ok(false)
        } else {
            Err(Failure::Said(text))
        };
    }
    let keep = [
        ("cleanup.policy", "delete"),
        ("retention.ms", "-1"),
        ("retention.bytes", "-1"),
    ];
    let max_bytes = MAX_COPY_BYTES.to_string();
    let accept = [
        ("errors.deadletterqueue.group.enable", "true"),
        ("max.message.bytes", &max_bytes),
    ];
    let wanted = [
        (dead_letters, 1, [&keep[..], &accept].concat()),
        (name, command.partitions, keep.to_vec()),
    ];
    let has_begun = configs::group_value(client, name, DEAD_LETTER_TOPIC)
        .await?
        .as_ref()
        == Some(dead_letters)
        && configs::group_value(client, name, JOB_TIMEOUT)
            .await?
            .is_some_and(|ms| ms != "0");
    if !has_begun {
        check_names(client, name, dead_letters).await?;
    }
    check_job_timeout(client, command).await?;
    let new_topic = |topic: &str, partitions, configs: &[_], validate_only| topics::NewTopic {
        name: topic.to_owned(),
        partitions: Some(partitions),
        replicas: command.replicas,
        assignment: Vec::new(),
        configs: pairs(configs),
        if_not_exists: true,
        validate_only,
    };
    // An option that the controller rejects must leave nothing behind.
    for (topic, partitions, configs) in wanted.iter().rev() {
        topics::create_topic(client, new_topic(topic, *partitions, configs, true)).await?;
    }
    configs::set_for_group(client, name, command.group_configs(dead_letters)).await?;
    for (topic, partitions, configs) in &wanted {
        let partitions = *partitions;
        if !topics::create_topic(client, new_topic(topic, partitions, configs, false)).await? {
            check_configs(client, topic, configs).await?;
            check_layout(client, topic, partitions, command.replicas).await?;
        }
    }
    let partitions = Vec::from_iter(0..client.topic(name, true).await?.partitions.len() as i32);
    let starts = client.offsets(name, &partitions, When::Start).await?;
    // Workers that were started first begin at the same offsets.
    if let Err(error) = share::alter(client, name, &Committed::from([(name.clone(), starts)])).await
        && error.code() != Some(ErrorCode::NonEmptyGroup.code())
    {
        return Err(error.into());
    }
    configs::set_for_group(client, name, pairs(&[(ASSIGN_ALL, "true")])).await?;
    Ok(true)
}

/// Refuses to take over a topic or a group, because a queue has other settings and `queues purge` deletes records.
async fn check_names(client: &mut Client, name: &str, dead_letters: &str) -> Result<(), Failure> {
    let topics = topics::every(client).await?;
    let taken = match topics
        .iter()
        .map(topics::name)
        .find(|topic| [name, dead_letters].contains(topic))
    {
        Some(topic) => format!("topic {topic}"),
        // A share group without offsets has only workers that wait for the topic.
        None if (groups::list(client).await?.groups.iter())
            .any(|group| group.name == name && !group.is_share())
            || !share::offsets(client, name).await?.is_empty() =>
        {
            format!("group {name}")
        }
        None => return Ok(()),
    };
    Err(Failure::Said(format!(
        "{taken} exists and is not part of a queue; choose another name"
    )))
}

/// Checks that an existing topic is from an earlier attempt. A producer may have created it since, with a retention that loses jobs.
async fn check_configs(
    client: &mut Client,
    topic: &str,
    wanted: &[(&str, &str)],
) -> Result<(), Failure> {
    let rows = configs::read(client, Kind::Topic, topic, true).await?;
    let has = |name: &str, value: &str| {
        rows.iter()
            .any(|row| row.name == name && row.value.as_deref() == Some(value))
    };
    match wanted.iter().find(|(name, value)| !has(name, value)) {
        Some((name, value)) => Err(Failure::Said(format!(
            "topic {topic} exists without {name}={value}; set that, or choose another name"
        ))),
        None => Ok(()),
    }
}

/// Checks that a topic from an earlier attempt has the partitions and the replicas that are asked for now.
async fn check_layout(
    client: &mut Client,
    topic: &str,
    partitions: i32,
    replicas: Option<i16>,
) -> Result<(), Failure> {
    let existing = client.topic(topic, true).await?.partitions;
    let (count, factor) = (
        existing.len(),
        existing.first().map_or(0, |one| one.replica_nodes.len()),
    );
    // One partition is the default, so a topic that has grown is accepted.
    if (partitions == 1 || partitions as usize == count)
        && replicas.is_none_or(|wanted| wanted as usize == factor)
    {
        return Ok(());
    }
    Err(Failure::Said(format!(
        "topic {topic} exists with {count} partitions and {factor} replicas; change the topic or the options, or choose another name"
    )))
}

/// Refuses a timeout that the broker would replace: 0 means "not set", and a short one is raised to the shortest lock duration.
async fn check_job_timeout(client: &mut Client, command: &Create) -> Result<(), Failure> {
    let (name, ms) = (command.queue.as_str(), command.job_timeout.as_millis());
    if ms == 0 {
        return Err(Failure::Said(
            "the job timeout cannot be 0; the longest is 7d".to_owned(),
        ));
    }
    let usual = configs::group_value(client, name, LOCK_DURATION).await?;
    if usual.and_then(|text| text.parse().ok()) <= Some(ms) {
        return Ok(());
    }
    // The broker's limit is not readable without rights on the cluster, but the broker checks a lock duration against it.
    let value = ms.to_string();
    match configs::change(
        client,
        (Kind::Group, name),
        (LOCK_DURATION, Some(&value)),
        true,
    )
    .await
    {
        Err(Failure::Said(why)) => Err(Failure::Said(format!(
            "the job timeout must be from the shortest lock duration to 7d, and was refused as a lock duration: {why}"
        ))),
        checked => checked,
    }
}

impl Create {
    fn group_configs(&self, dead_letters: &str) -> Vec<Pair> {
        pairs(&[
            (JOB_TIMEOUT, &self.job_timeout.as_millis().to_string()),
            ("share.queue.prefetch", &self.prefetch.to_string()),
            ("share.auto.offset.reset", "earliest"),
            ("share.isolation.level", "read_committed"),
            (
                "share.delivery.count.limit",
                &self.max_deliveries.to_string(),
            ),
            (
                "share.retry.backoff.ms",
                &self.backoff.as_millis().to_string(),
            ),
            (
                "share.retry.backoff.max.ms",
                &self.backoff.max(MAX_BACKOFF).as_millis().to_string(),
            ),
            (DEAD_LETTER_TOPIC, dead_letters),
            ("errors.deadletterqueue.copy.record.enable", "true"),
        ])
    }
}

fn pairs(configs: &[(&str, &str)]) -> Vec<Pair> {
    configs
        .iter()
        .map(|&(name, value)| (name.to_owned(), value.to_owned()))
        .collect()
}
