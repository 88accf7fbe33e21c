//! Checks the health of a cluster, and whether a node can stop.

mod can_stop;
mod groups_ahead;
mod quarantined;
mod report;

use std::time::Duration;

use highwater_client::{Client, Topic, Whom};
use highwater_core::ErrorCode;
use highwater_core::health::{
    CORRUPT_REPLICAS, FAILED_REPLICAS, FOREIGN_NODES, LOST_OBJECTS, LOST_REPLICAS, OTHER_HISTORIES,
    PENDING_OFFSETS, QUARANTINED_REPLICAS, SHORT_INTERNAL_TOPICS, UNREADABLE_OBJECTS, UNRECOVERED,
    UNRECOVERED_OBJECTS, WENT_BACK,
};

use super::brokers::{self, Broker, Brokers};
use super::moves::{self, Adding};
use super::quorum::{self, Quorum};
use super::reports::Reports;
use super::topics::{self, is_offline};
use super::{complete, configs, transactions};
use crate::out::{Failure, warn};

pub(crate) use report::{Overview, Report, StopCheck};

/// A new controller has heard from every standby controller after this long.
const REPORT_WAIT: Duration = Duration::from_secs(1);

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

fn ids(brokers: &[Broker]) -> Vec<i32> {
    brokers.iter().map(|broker| broker.id).collect()
}

/// Splits `brokers` into those that respond and those that do not.
///
/// Without a controller no broker is fenced, so the metadata can list brokers that are gone.
async fn probe(client: &mut Client, brokers: Vec<i32>) -> (Vec<i32>, Vec<i32>) {
    let request = brokers::api_versions_request();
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
    let brokers = brokers::list(client, &topics).await?;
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

pub(crate) async fn check(client: &mut Client) -> Result<Report, Failure> {
    let topics = topics::every(client).await?;
    let seen = observe(client, topics).await?;
    Ok(check_health(client, &seen, false).await)
}

/// As [`check`], with the brokers, the quorum and the reassignments.
pub(crate) async fn overview(client: &mut Client) -> Result<Overview, Failure> {
    let topics = topics::every(client).await?;
    let mut seen = observe(client, topics).await?;
    // A user who may not describe the quorum must not be told that it is down.
    if seen.is_quorum_denied {
        seen.controller = seen.brokers.controller;
    }
    let mut overview = Overview {
        report: check_health(client, &seen, true).await,
        is_quorum_denied: seen.is_quorum_denied,
        brokers: [seen.brokers.live, seen.brokers.dead].concat(),
        voters: seen.quorum.progress(&seen.quorum.voters),
        moves: None,
    };
    if seen.controller.is_some() && !seen.is_quorum_denied {
        match moves::list(client, &seen.topics).await {
            Ok(moves) => overview.moves = Some(moves),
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

/// A check that `is_polled` reads no objects for groups, because the store may charge for each read.
async fn check_health(client: &mut Client, seen: &Observed, is_polled: bool) -> Report {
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
    let depth = groups_ahead::Depth {
        has_loss: !unrecovered.is_empty() || !lost.is_empty(),
        reads_objects: can_read_objects && !is_polled,
    };
    let (groups_ahead, has_all_groups) = groups_ahead::find(
        client,
        &seen.live,
        &seen.topics,
        &seen.reports.listed(PENDING_OFFSETS),
        depth,
    )
    .await;
    let unrecovered_objects = seen.reports.listed(UNRECOVERED_OBJECTS);
    let transactions =
        transactions::audit::find(client, &seen.live, &seen.topics, &seen.reports).await;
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
            "suspended retention and compaction (see docs/operations.md#later-metadata)",
            unrecovered
                .iter()
                .any(|it| it.starts_with(highwater_core::health::LATER_METADATA)),
        ),
        (
            "unrecovered objects (see docs/operations.md#unrecovered-objects)",
            !unrecovered_objects.is_empty(),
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
    Report {
        healthy: problems.is_empty(),
        cluster: seen.brokers.cluster_id.clone(),
        controller: seen.controller,
        silent_voters: seen.silent_voters.clone(),
        nodes_that_went_back: went_back,
        nodes_of_another_cluster: foreign,
        live_brokers: seen.live.clone(),
        dead_brokers: dead,
        unreachable_brokers: seen.unreachable.clone(),
        topics: seen.topics.len(),
        partitions: partition_count,
        offline_partitions: partitions.offline,
        under_replicated_partitions: partitions.under_replicated,
        under_min_isr_partitions: partitions.under_min_isr,
        non_preferred_leaders: partitions.not_on_preferred_leader,
        corrupt_replicas: corrupt,
        failed_replicas: failed,
        lost_replicas: lost,
        unrecovered_replicas: unrecovered,
        unrecovered_objects,
        lost_objects,
        unreadable_objects,
        groups_beyond_log_end: groups_ahead,
        hanging_transactions: transactions.hanging,
        rolled_back_producers: transactions.rolled_back,
        failing_store_brokers: failing_stores,
        wrong_store_brokers: wrong_stores,
        other_histories: others,
        short_internal_topics: short,
        differing_defaults: differing,
        incomplete_checks: incomplete,
        problems,
    }
}

pub(crate) async fn check_stop(client: &mut Client, node: i32) -> Result<StopCheck, Failure> {
    let topics = complete::topics(client).await?;
    let seen = observe(client, topics).await?;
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
    Ok(StopCheck {
        node,
        can_stop: problems.is_empty(),
        loses_quorum,
        partitions_at_risk: at_risk,
        problems,
    })
}
