//! `highwater cluster health`.

use highwater_client::{Client, Topic, Whom};
use highwater_core::wire::generated::ApiVersionsRequest;
use serde_json::{Value, json};

use crate::configs;
use crate::out::{Failure, Out, cell, warn};
use crate::topics::{self, is_offline, is_under_replicated};

/// How many partitions a line of text names. JSON has all of them.
const MAX_LISTED: usize = 10;

/// Partitions that need attention, as `TOPIC-PARTITION`.
#[derive(Default)]
struct Partitions {
    offline: Vec<String>,
    under_replicated: Vec<String>,
    under_min_isr: Vec<String>,
    not_on_preferred_leader: Vec<String>,
}

async fn check_partitions(client: &mut Client, topics: &[Topic]) -> Partitions {
    let mut found = Partitions::default();
    for topic in topics {
        let name = topics::name(topic);
        let min_isr = match topic.partitions.iter().any(is_under_replicated) {
            true => configs::topic_number(client, name, "min.insync.replicas").await,
            false => None,
        };
        for one in &topic.partitions {
            for (applies, list) in [
                (is_offline(one), &mut found.offline),
                (is_under_replicated(one), &mut found.under_replicated),
                (
                    is_under_replicated(one)
                        && min_isr.is_some_and(|min| one.isr_nodes.len() < min),
                    &mut found.under_min_isr,
                ),
                (
                    !is_offline(one) && one.replica_nodes.first() != Some(&one.leader_id),
                    &mut found.not_on_preferred_leader,
                ),
            ] {
                if applies {
                    list.push(format!("{name}-{}", one.partition_index));
                }
            }
        }
    }
    found
}

fn ids(brokers: &[Value]) -> Vec<i32> {
    brokers
        .iter()
        .filter_map(|row| i32::try_from(row["broker"].as_i64()?).ok())
        .collect()
}

/// Splits `brokers` into those that respond and those that do not.
///
/// Without a controller no broker is fenced, so the metadata can list brokers that are gone.
async fn probe(client: &mut Client, brokers: Vec<i32>) -> (Vec<i32>, Vec<i32>) {
    let request = ApiVersionsRequest {
        client_software_name: "highwater".into(),
        client_software_version: env!("CARGO_PKG_VERSION").into(),
        ..ApiVersionsRequest::default()
    };
    let (mut live, mut unreachable) = (Vec::new(), Vec::new());
    for broker in brokers {
        match client.once(Whom::Broker(broker), &request).await {
            Ok(_) => live.push(broker),
            Err(_) => unreachable.push(broker),
        }
    }
    (live, unreachable)
}

pub(super) async fn show(client: &mut Client, out: &mut Out) -> Result<(), Failure> {
    let topics = topics::every(client).await?;
    let brokers = super::brokers(client, &topics).await?;
    let dead = ids(&brokers.dead);
    let (live, unreachable) = probe(client, ids(&brokers.live)).await;
    let controller = match super::quorum::describe(client).await {
        Ok(quorum) if !quorum.voters.is_empty() => quorum.leader,
        Ok(_) => brokers.controller,
        Err(Failure::Said(why)) => {
            warn(&format!("cannot find the active controller: {why}"));
            None
        }
        Err(other) => return Err(other),
    };
    let partitions = check_partitions(client, &topics).await;
    let checks = [
        ("no active controller", controller.is_none()),
        ("dead brokers", !dead.is_empty()),
        ("unreachable brokers", !unreachable.is_empty()),
        ("offline partitions", !partitions.offline.is_empty()),
        (
            "under-replicated partitions",
            !partitions.under_replicated.is_empty(),
        ),
    ];
    let problems: Vec<&str> = checks
        .iter()
        .filter(|check| check.1)
        .map(|check| check.0)
        .collect();
    let fields = [
        ("healthy", json!(problems.is_empty())),
        ("cluster", json!(brokers.cluster_id)),
        ("controller", json!(controller)),
        ("live_brokers", json!(live)),
        ("dead_brokers", json!(dead)),
        ("unreachable_brokers", json!(unreachable)),
        ("topics", json!(topics.len())),
        (
            "partitions",
            json!(
                topics
                    .iter()
                    .map(|topic| topic.partitions.len())
                    .sum::<usize>()
            ),
        ),
        ("offline_partitions", json!(partitions.offline)),
        (
            "under_replicated_partitions",
            json!(partitions.under_replicated),
        ),
        ("under_min_isr_partitions", json!(partitions.under_min_isr)),
        (
            "non_preferred_leaders",
            json!(partitions.not_on_preferred_leader),
        ),
    ];
    // The exit status is the verdict, even if the reader has closed the pipe.
    let printed = print(out, &fields);
    match problems.is_empty() {
        true => printed,
        false => Err(Failure::Said(format!(
            "the cluster is unhealthy: {}",
            problems.join(", ")
        ))),
    }
}

fn print(out: &mut Out, fields: &[(&str, Value)]) -> Result<(), Failure> {
    if out.is_json() {
        out.json(&fields.iter().cloned().collect())?;
        return out.flush();
    }
    for (name, value) in fields {
        let text = match value.as_array().map(Vec::as_slice) {
            Some([]) => "none".to_owned(),
            Some(items) if items.len() > MAX_LISTED => format!(
                "{} and {} more",
                cell(&items[..MAX_LISTED].into()),
                items.len() - MAX_LISTED
            ),
            _ => cell(value),
        };
        out.line(format!("{:<28} {text}", name.replace('_', " ")))?;
    }
    out.flush()
}
