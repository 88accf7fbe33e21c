//! Runs the health check of `highwater_client::health`, and checks whether a node can stop.

mod can_stop;
mod report;

use highwater_client::Client;
use highwater_client::admin::complete;
use highwater_client::health::{Health, assess, ids, observe};

use super::{brokers, moves, quorum, topics, upgrade};
use crate::out::{Failure, warn};

pub(crate) use report::{Overview, Report, StopCheck};

/// Checks the cluster's health, and that all bootstrap addresses belong to the cluster.
pub(crate) async fn check(client: &mut Client) -> Result<Health, Failure> {
    let topics = topics::every(client).await?;
    let mut seen = observe(client, topics, &warn).await?;
    seen.compare_bootstrap_addresses(client, &warn).await;
    Ok(assess(client, seen, false, &warn).await)
}

/// Checks the cluster's health, and adds the brokers, the quorum and the reassignments.
pub(crate) async fn overview(client: &mut Client) -> Result<Overview, Failure> {
    let topics = topics::every(client).await?;
    let mut seen = observe(client, topics, &warn).await?;
    seen.compare_bootstrap_addresses(client, &warn).await;
    // A user who may not describe the quorum must not be told that it is down.
    if seen.is_quorum_denied {
        seen.controller = seen.brokers.controller;
    }
    let health = assess(client, seen, true, &warn).await;
    let seen = &health.seen;
    upgrade::warn_if_unfinished(client, &seen.live).await;
    let mut overview = Overview {
        report: Report::from(&health),
        is_quorum_denied: seen.is_quorum_denied,
        brokers: [
            brokers::rows(&seen.brokers.live),
            brokers::rows(&seen.brokers.dead),
        ]
        .concat(),
        voters: quorum::progress(&seen.quorum, &seen.quorum.voters),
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

pub(crate) async fn check_stop(client: &mut Client, node: i32) -> Result<StopCheck, Failure> {
    let topics = complete::topics(client, &warn).await?;
    let seen = observe(client, topics, &warn).await?;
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
    upgrade::warn_if_unfinished(client, &seen.live).await;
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
