//! `highwater cluster health`.

use std::time::Duration;

use clap::Args;
use highwater_client::{Client, Topic, Whom};
use highwater_core::ErrorCode;
use highwater_core::health::{
    CORRUPT_REPLICAS, FAILED_REPLICAS, FOREIGN_NODES, LOST_OBJECTS, LOST_REPLICAS, OTHER_HISTORIES,
    QUARANTINED_REPLICAS, SHORT_INTERNAL_TOPICS, UNREADABLE_OBJECTS, UNRECOVERED, WENT_BACK,
};
use highwater_core::wire::generated::ApiVersionsRequest;
use serde_json::{Value, json};

use super::moves::{self, Adding};
use super::quorum::{self, Quorum};
use super::reports::Reports;
use super::{Brokers, can_stop, groups_ahead, quarantined};
use crate::ops::configs;
use crate::out::{Failure, Out, cell, warn};
use crate::topics::{self, is_offline};
use crate::{complete, transactions};

/// How many partitions a line of text names. JSON has all of them.
const MAX_LISTED: usize = 10;

/// A new controller has heard from every standby controller after this long.
const REPORT_WAIT: Duration = Duration::from_secs(1);

#[derive(Args, Debug)]
pub(super) struct Health {
    /// Check instead that this node can stop: the quorum keeps a majority, and each of its partitions keeps min.insync.replicas and an
    /// intact copy.
    #[arg(long, value_name = "ID")]
    can_stop: Option<i32>,
}

/// What the checks look at.
struct Observed {
    topics: Vec<Topic>,
    brokers: Brokers,
    live: Vec<i32>,
    unreachable: Vec<i32>,
    controller: Option<i32>,
    quorum: Quorum,
    is_quorum_denied: bool,
    silent_voters: Vec<i32>,
    adding: Adding,
    reports: Reports,
}

/// The output's fields, and the checks that have failed.
type Verdict = (Vec<(&'static str, Value)>, Vec<&'static str>);

/// Partitions that need attention, as `TOPIC-PARTITION`.
#[derive(Default)]
struct Partitions {
    offline: Vec<String>,
    under_replicated: Vec<String>,
    under_min_isr: Vec<String>,
    not_on_preferred_leader: Vec<String>,
}

async fn check_partitions(client: &mut Client, topics: &[Topic], adding: &Adding) -> Partitions {
    let mut found = Partitions::default();
    let short = topics.iter().filter(|topic| {
        let mut partitions = topic.partitions.iter();
        partitions.any(|one| adding.is_under_replicated(topics::name(topic), one))
    });
    let short = Vec::from_iter(short.map(topics::name));
    let min_isrs = configs::topic_numbers(client, &short, "min.insync.replicas").await;
    for topic in topics {
        let name = topics::name(topic);
        let is_under_replicated = |one| adding.is_under_replicated(name, one);
        let min_isr = min_isrs.get(name).copied();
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

async fn observe(client: &mut Client, topics: Vec<Topic>) -> Result<Observed, Failure> {
    let brokers = super::brokers(client, &topics).await?;
    let (live, unreachable) = probe(client, ids(&brokers.live)).await;
    let down = [ids(&brokers.dead), unreachable.clone()].concat();
    let mut described = quorum::describe(client).await;
    if described.as_ref().is_ok_and(Quorum::has_unheard_voter) {
        highwater_client::sleep(REPORT_WAIT).await;
        described = quorum::describe(client).await;
    }
    let denied = Some(ErrorCode::ClusterAuthorizationFailed.code());
    let is_quorum_denied = described.as_ref().is_err_and(|why| why.code() == denied);
    let (controller, quorum) = match described {
        Ok(quorum) if !quorum.voters.is_empty() => (quorum.leader, quorum),
        Ok(quorum) => (brokers.controller, quorum),
        Err(why) => {
            warn(&format!("cannot find the active controller: {why}"));
            (None, Quorum::default())
        }
    };
    let silent_voters = quorum.silent_voters(&live, &down);
    // A leader that has lost its majority may still believe that it is active.
    let has_majority = quorum.voters.is_empty() || 2 * silent_voters.len() < quorum.voters.len();
    Ok(Observed {
        adding: Adding::read(client, &topics).await,
        reports: Reports::read(client, &live).await,
        controller: controller.filter(|_| has_majority),
        topics,
        brokers,
        live,
        unreachable,
        quorum,
        is_quorum_denied,
        silent_voters,
    })
}

pub(super) async fn show(
    client: &mut Client,
    out: &mut Out,
    command: &Health,
) -> Result<(), Failure> {
    let topics = match command.can_stop {
        Some(_) => complete::topics(client).await?,
        None => topics::every(client).await?,
    };
    let observed = observe(client, topics).await?;
    let ((fields, problems), outcome) = match command.can_stop {
        Some(node) => (
            check_stop(client, &observed, node).await?,
            format!("node {node} cannot stop safely"),
        ),
        None => (
            check_health(client, &observed).await,
            "the cluster is unhealthy".to_owned(),
        ),
    };
    // The exit status is the verdict, even if the reader has closed the pipe.
    let printed = print(out, &fields);
    if problems.is_empty() {
        return printed;
    }
    Err(Failure::Said(format!("{outcome}: {}", problems.join(", "))))
}

/// Returns the JSON output of `cluster health`, with the failed checks, the brokers, the quorum and the reassignments.
pub(crate) async fn overview(client: &mut Client) -> Result<Value, Failure> {
    let topics = topics::every(client).await?;
    let mut seen = observe(client, topics).await?;
    // A user who may not describe the quorum must not be told that it is down.
    if seen.is_quorum_denied {
        seen.controller = seen.brokers.controller;
    }
    let (fields, problems) = check_health(client, &seen).await;
    let mut overview = Value::from_iter(fields);
    overview["problems"] = json!(problems);
    overview["is_quorum_denied"] = json!(seen.is_quorum_denied);
    overview["brokers"] = json!([seen.brokers.live, seen.brokers.dead].concat());
    overview["voters"] = json!(seen.quorum.rows("node", &seen.quorum.voters));
    if seen.controller.is_some() && !seen.is_quorum_denied {
        match moves::list(client, &seen.topics).await {
            Ok(moves) => overview["moves"] = moves.iter().map(moves::Move::to_json).collect(),
            Err(Failure::Said(why)) => warn(&why),
            Err(other) => return Err(other),
        }
    }
    Ok(overview)
}

/// Returns the names of the checks that have failed.
fn problems(checks: &[(&'static str, bool)]) -> Vec<&'static str> {
    let failed = checks.iter().filter(|check| check.1);
    failed.map(|check| check.0).collect()
}

async fn check_health(client: &mut Client, seen: &Observed) -> Verdict {
    let partitions = check_partitions(client, &seen.topics, &seen.adding).await;
    let dead = ids(&seen.brokers.dead);
    let [
        corrupt,
        failed,
        lost,
        lost_objects,
        unreadable_objects,
        mut unrecovered,
        directories,
    ] = [
        CORRUPT_REPLICAS,
        FAILED_REPLICAS,
        LOST_REPLICAS,
        LOST_OBJECTS,
        UNREADABLE_OBJECTS,
        UNRECOVERED,
        QUARANTINED_REPLICAS,
    ]
    .map(|report| seen.reports.replicas(report));
    let (failing_stores, wrong_stores, others) = (
        seen.reports.with_store("failing"),
        seen.reports.with_wrong_store(),
        seen.reports.listed(OTHER_HISTORIES),
    );
    if !others.is_empty() {
        warn(
            "a copy of this cluster, or another cluster, uses its objects, so none is deleted; see docs/tiered-storage.md#copies-of-a-cluster",
        );
    }
    let (short, differing) = (
        seen.reports.listed(SHORT_INTERNAL_TOPICS),
        seen.reports.differing_defaults(),
    );
    // Not a failure, because every rolling change of a default passes through this state.
    if !differing.is_empty() {
        warn(
            "the brokers' defaults differ, so durability or retention depends on which broker leads a partition",
        );
    }
    let [went_back, foreign] = [WENT_BACK, FOREIGN_NODES].map(|report| seen.reports.nodes(report));
    // The original stays healthy beside a copy, as long as one of its brokers has run since before the copy started.
    let is_behind_store = !seen.reports.with_store("behind").is_empty()
        && seen.reports.with_store("original").is_empty();
    let (groups_ahead, has_all_groups) = groups_ahead::find(client, &seen.live, &seen.topics).await;
    let can_read_objects = lost_objects.is_empty()
        && unreadable_objects.is_empty()
        && failing_stores.is_empty()
        && wrong_stores.is_empty();
    let (directories, has_all_directories) = quarantined::find(
        client,
        &directories,
        (&seen.live, &seen.topics),
        can_read_objects,
    )
    .await;
    unrecovered.extend(directories);
    let transactions = transactions::audit::find(client, &seen.live, &seen.topics).await;
    let incomplete = problems(&[
        ("broker reports", seen.reports.is_incomplete),
        ("groups", !has_all_groups),
        ("quarantined directories", !has_all_directories),
        ("transactions", transactions.is_incomplete),
    ]);
    let problems = problems(&[
        (
            "nodes that went back in time (see docs/operations.md#some-nodes-went-back-in-time)",
            !went_back.is_empty(),
        ),
        (
            "a later history in the object store (see docs/tiered-storage.md#copies-of-a-cluster)",
            is_behind_store,
        ),
        (
            "unrecovered replicas (see docs/operations.md#quarantined-directories)",
            !unrecovered.is_empty(),
        ),
        (
            "nodes of another cluster (see docs/operations.md#wrong-cluster)",
            !foreign.is_empty(),
        ),
        ("no active controller", seen.controller.is_none()),
        ("silent voters", !seen.silent_voters.is_empty()),
        ("dead brokers", !dead.is_empty()),
        ("unreachable brokers", !seen.unreachable.is_empty()),
        ("offline partitions", !partitions.offline.is_empty()),
        (
            "under-replicated partitions",
            !partitions.under_replicated.is_empty(),
        ),
        ("corrupt replicas", !corrupt.is_empty()),
        ("failed replicas", !failed.is_empty()),
        (
            "lost replicas (see docs/operations.md#replace-a-disk)",
            !lost.is_empty(),
        ),
        ("lost objects", !lost_objects.is_empty()),
        (
            "unreadable objects (see docs/tiered-storage.md#unreadable-objects)",
            !unreadable_objects.is_empty(),
        ),
        (
            "groups beyond the log end (see `highwater groups reset`)",
            !groups_ahead.is_empty(),
        ),
        (
            "hanging transactions (see docs/operations.md#hanging-transaction)",
            !transactions.hanging.is_empty(),
        ),
        (
            "rolled-back producers (see docs/operations.md#rolled-back-logs)",
            !transactions.rolled_back.is_empty(),
        ),
        ("a failing object store", !failing_stores.is_empty()),
        ("the wrong object store", !wrong_stores.is_empty()),
        (
            "internal topics with too few replicas (see `highwater topics set-replicas`)",
            !short.is_empty(),
        ),
    ]);
    let partition_count: usize = seen.topics.iter().map(|topic| topic.partitions.len()).sum();
    let fields = vec![
        ("healthy", json!(problems.is_empty())),
        ("cluster", json!(seen.brokers.cluster_id)),
        ("controller", json!(seen.controller)),
        ("silent_voters", json!(seen.silent_voters)),
        ("nodes_that_went_back", json!(went_back)),
        ("nodes_of_another_cluster", json!(foreign)),
        ("live_brokers", json!(seen.live)),
        ("dead_brokers", json!(dead)),
        ("unreachable_brokers", json!(seen.unreachable)),
        ("topics", json!(seen.topics.len())),
        ("partitions", json!(partition_count)),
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
        ("corrupt_replicas", json!(corrupt)),
        ("failed_replicas", json!(failed)),
        ("lost_replicas", json!(lost)),
        ("unrecovered_replicas", json!(unrecovered)),
        ("lost_objects", json!(lost_objects)),
        ("unreadable_objects", json!(unreadable_objects)),
        ("groups_beyond_log_end", json!(groups_ahead)),
        ("hanging_transactions", json!(transactions.hanging)),
        ("rolled_back_producers", json!(transactions.rolled_back)),
        ("failing_store_brokers", json!(failing_stores)),
        ("wrong_store_brokers", json!(wrong_stores)),
        ("other_histories", json!(others)),
        ("short_internal_topics", json!(short)),
        ("differing_defaults", json!(differing)),
        ("incomplete_checks", json!(incomplete)),
    ];
    (fields, problems)
}

async fn check_stop(client: &mut Client, seen: &Observed, node: i32) -> Result<Verdict, Failure> {
    let voters = Vec::from_iter(seen.quorum.voters.iter().map(|voter| voter.replica_id));
    let observers = Vec::from_iter(
        seen.quorum
            .observers
            .iter()
            .map(|observer| observer.replica_id),
    );
    let nodes = [
        &voters,
        &observers,
        &ids(&seen.brokers.live),
        &ids(&seen.brokers.dead),
    ];
    if seen.controller.is_some() && !nodes.iter().any(|ids| ids.contains(&node)) {
        return Err(Failure::Said(format!(
            "there is no node {node}: `highwater cluster` lists the nodes"
        )));
    }
    let down = [ids(&seen.brokers.dead), seen.unreachable.clone()].concat();
    let loses_quorum =
        can_stop::quorum_needs(client, node, seen.quorum.clone(), (&seen.live, &down)).await?;
    let adding = |topic: &str, partition| seen.adding.of(topic, partition).len();
    let at_risk = can_stop::partitions_at_risk(
        client,
        node,
        &seen.topics,
        (&seen.live, &seen.reports),
        adding,
    )
    .await;
    let problems = problems(&[
        ("there is no active controller", seen.controller.is_none()),
        ("the quorum would lose its majority", loses_quorum),
        ("partitions would be unavailable", !at_risk.is_empty()),
    ]);
    let fields = vec![
        ("node", json!(node)),
        ("can_stop", json!(problems.is_empty())),
        ("loses_quorum", json!(loses_quorum)),
        ("partitions_at_risk", json!(at_risk)),
    ];
    Ok((fields, problems))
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
