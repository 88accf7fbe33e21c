//! Creating topics and partitions.

use clap::Args;
use highwater_client::Client;
use serde_json::json;

use super::summary;
use crate::configs::pair;
use crate::ops::configs::Pair;
use crate::ops::topics::{NewTopic, create_topic, grow_topic};
use crate::out::{Failure, Out};

#[derive(Args, Debug)]
pub(super) struct Create {
    /// The topic name.
    topic: String,
    /// Number of partitions [default: the broker's num.partitions].
    #[arg(long, short, value_name = "N", value_parser = clap::value_parser!(i32).range(1..))]
    partitions: Option<i32>,
    /// Replication factor [default: the broker's default.replication.factor, or one for each broker up to 3].
    #[arg(long, short, visible_alias = "replication-factor", value_name = "N", value_parser = clap::value_parser!(i16).range(1..))]
    replicas: Option<i16>,
    /// The broker IDs of each partition, preferred leader first. 1:2,2:3 makes two partitions with two replicas each.
    #[arg(long, value_name = "ID:ID,...", value_parser = assignment, conflicts_with_all = ["partitions", "replicas"])]
    replica_assignment: Option<Assignment>,
    /// A topic config, such as retention.ms=1d. Can be repeated.
    #[arg(long, short, value_name = "NAME=VALUE", value_parser = pair)]
    config: Vec<Pair>,
    /// Do not fail if the topic exists. An existing topic is not changed.
    #[arg(long)]
    if_not_exists: bool,
}

#[derive(Args, Debug)]
pub(super) struct AddPartitions {
    /// The topic.
    topic: String,
    /// The number of partitions to add, not the new total.
    #[arg(value_name = "N", value_parser = clap::value_parser!(i32).range(1..))]
    more: i32,
    /// The broker IDs of each new partition, such as 1:2,2:3.
    #[arg(long, value_name = "ID:ID,...", value_parser = assignment)]
    replica_assignment: Option<Assignment>,
}

/// The broker IDs of each partition.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct Assignment(Vec<Vec<i32>>);

fn assignment(text: &str) -> Result<Assignment, String> {
    let brokers = |partition: &str| partition.split(':').map(|id| id.trim().parse()).collect();
    let partitions: Result<_, _> = text.split(',').map(brokers).collect();
    partitions.map(Assignment).map_err(|_| {
        "write broker IDs with ':' between replicas and ',' between partitions, such as 1:2,2:3"
            .to_owned()
    })
}

pub(super) async fn create(
    client: &mut Client,
    out: &mut Out,
    command: Create,
) -> Result<(), Failure> {
    let (name, if_not_exists) = (&command.topic.clone(), command.if_not_exists);
    let new = NewTopic {
        name: command.topic,
        partitions: command.partitions,
        replicas: command.replicas,
        assignment: command.replica_assignment.unwrap_or_default().0,
        configs: command.config,
        if_not_exists,
        validate_only: false,
    };
    let is_new = create_topic(client, new).await?;
    // Older brokers do not return the partition count and the replication factor.
    let described = client.topic(name, true).await?;
    let mut topic = summary(&described);
    // The topic exists, so a failure here must not fail the command.
    let brokers = client.brokers().await.map_or(0, |brokers| brokers.len());
    crate::ops::durability::warn_of_weak_topics(client, brokers, &[described]).await;
    if if_not_exists {
        topic["created"] = is_new.into();
    }
    let outcome = if is_new {
        format!("created {name}")
    } else {
        format!("{name} already exists")
    };
    out.say(
        &format!(
            "{outcome}: partitions {}, replicas {}",
            topic["partitions"], topic["replicas"]
        ),
        &topic,
    )
}

pub(super) async fn add_partitions(
    client: &mut Client,
    out: &mut Out,
    command: AddPartitions,
) -> Result<(), Failure> {
    let name = command.topic.as_str();
    let count =
        (client.topic(name, false).await?.partitions.len() as i32).saturating_add(command.more);
    let assignment = command.replica_assignment.map(|assignment| assignment.0);
    grow_topic(client, name, count, assignment).await?;
    out.say(
        &format!("{name} now has {count} partitions"),
        &json!({"topic": name, "partitions": count}),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn assignments_are_parsed() {
        assert_eq!(
            assignment("1:2, 2 : 3"),
            Ok(Assignment(vec![vec![1, 2], vec![2, 3]]))
        );
        for wrong in ["", "1:", "1,,2", "1;2"] {
            assert!(assignment(wrong).is_err(), "{wrong}");
        }
    }
}
