//! Warns of topics for which one disk can have the only copy of an acknowledged record, although the cluster has brokers for three.

use highwater_client::admin::topics::{name, numbers};
use highwater_client::{Client, Topic};

use crate::out::warn;

const MIN_BROKERS: usize = 3;
const MAX_NAMED: usize = 5;

/// The health check has its own finding for internal topics.
pub(crate) async fn warn_of_weak_topics(client: &mut Client, brokers: usize, topics: &[Topic]) {
    if brokers < MIN_BROKERS {
        return;
    }
    let has_one_replica = |topic: &&Topic| {
        topic
            .partitions
            .iter()
            .any(|one| one.replica_nodes.len() == 1)
    };
    let (single, replicated): (Vec<_>, Vec<_>) = topics
        .iter()
        .filter(|topic| !topic.is_internal)
        .partition(has_one_replica);
    let replicated = Vec::from_iter(replicated.into_iter().map(name));
    let min_isrs = numbers(client, &replicated, "min.insync.replicas").await;
    let weak = Vec::from_iter(
        replicated
            .into_iter()
            .filter(|it| min_isrs.get(*it) == Some(&1)),
    );
    if let Some((names, topic)) = listed(&Vec::from_iter(single.into_iter().map(name))) {
        warn(&format!(
            "with one replica, the loss of one disk loses the records of {names}: run `highwater topics set-replicas {topic} 3`"
        ));
    }
    if let Some((names, topic)) = listed(&weak) {
        warn(&format!(
            "with min.insync.replicas=1, one disk can have the only copy of acknowledged records of {names}: with three replicas, run \
             `highwater configs set topic {topic} min.insync.replicas=2`"
        ));
    }
}

/// Returns the topics as text, and the word that stands for them in a command.
fn listed<'a>(topics: &[&'a str]) -> Option<(String, &'a str)> {
    match topics {
        [] => None,
        [only] => Some((format!("topic {only}"), only)),
        _ if topics.len() <= MAX_NAMED => Some((format!("topics {}", topics.join(", ")), "TOPIC")),
        _ => Some((
            format!(
                "topics {} and {} more",
                topics[..MAX_NAMED].join(", "),
                topics.len() - MAX_NAMED
            ),
            "TOPIC",
        )),
    }
}
