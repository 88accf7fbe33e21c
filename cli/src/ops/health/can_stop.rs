//! `highwater cluster health --can-stop`: what would stop working without one node.

use std::time::Duration;

use highwater_client::health::Reports;
use highwater_client::{Client, Topic};
use highwater_core::finding::Kind;
use highwater_core::health::MAX_VOTER_SILENCE_MS;
use highwater_core::wire::generated::metadata_response::MetadataResponsePartition as Partition;

use crate::ops::quorum::{self, Quorum};
use crate::ops::{configs, topics};
use crate::out::Failure;

const POLL_INTERVAL_MS: i64 = 100;

/// Returns true unless a majority of the voters, without `node`, is confirmed to be running within [`MAX_VOTER_SILENCE_MS`].
///
/// A report from before the check does not count, because its voter may have stopped since. `live` and `down` are brokers.
pub(super) async fn quorum_needs(
    client: &mut Client,
    node: i32,
    mut began: Quorum,
    (live, down): (&[i32], &[i32]),
) -> Result<bool, Failure> {
    let is_needed = |now: &Quorum, began: &Quorum| {
        let voters = Vec::from_iter(now.voters.iter().map(|voter| voter.replica_id));
        loses_quorum(node, &voters, &now.unconfirmed_voters(began, live, down))
    };
    if !is_needed(&began, &began) {
        return Ok(false);
    }
    // Waiting cannot help if there is no majority even with every voter that is not known to be down.
    let voters = Vec::from_iter(began.voters.iter().map(|voter| voter.replica_id));
    if loses_quorum(node, &voters, down) {
        return Ok(true);
    }
    for _ in 0..MAX_VOTER_SILENCE_MS / POLL_INTERVAL_MS {
        highwater_client::sleep(Duration::from_millis(POLL_INTERVAL_MS.unsigned_abs())).await;
        let now = quorum::describe(client).await?;
        if now.leader != began.leader {
            began = now;
        } else if !is_needed(&now, &began) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Returns true if the voters that are up would be no majority without `node`.
fn loses_quorum(node: i32, voters: &[i32], silent: &[i32]) -> bool {
    let remaining = voters
        .iter()
        .filter(|id| **id != node && !silent.contains(id));
    voters.contains(&node) && remaining.count() <= voters.len() / 2
}

/// Returns the partitions that would go offline or reject `acks=all` without `node`, as `TOPIC-PARTITION`. `live` are the brokers that
/// respond. `adding` counts the replicas that a reassignment is adding to a partition.
pub(super) async fn partitions_at_risk(
    client: &mut Client,
    node: i32,
    topics: &[Topic],
    (live, reports): (&[i32], &Reports),
    adding: impl Fn(&str, i32) -> usize,
) -> Vec<String> {
    let mut at_risk = Vec::new();
    for topic in topics {
        let name = topics::name(topic);
        let hosted = Vec::from_iter(
            topic
                .partitions
                .iter()
                .filter(|one| one.isr_nodes.contains(&node)),
        );
        if hosted.is_empty() {
            continue;
        }
        // If the config cannot be read, every replica may be needed.
        let min_isr = configs::topic_number(client, name, "min.insync.replicas")
            .await
            .unwrap_or(usize::MAX);
        for partition in hosted {
            let label = format!("{name}-{}", partition.partition_index);
            let factor = partition
                .replica_nodes
                .len()
                .saturating_sub(adding(name, partition.partition_index));
            let is_faulty = |id: i32| reports.is_faulty(&label, id);
            // A follower finds an object lost only if it has the records. It must stay in the ISR to upload them again.
            let has_last_copy =
                partition.leader_id != node && reports.has(node, Kind::LostObject, &label);
            if has_last_copy || is_needed(node, partition, min_isr.min(factor), live, is_faulty) {
                at_risk.push(label);
            }
        }
    }
    at_risk
}

fn is_needed(
    node: i32,
    partition: &Partition,
    min_isr: usize,
    live: &[i32],
    is_faulty: impl Fn(i32) -> bool,
) -> bool {
    let others = partition.isr_nodes.iter().copied();
    let mut others = others.filter(|id| *id != node && live.contains(id));
    others.clone().count() < min_isr || others.all(is_faulty)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_voter_is_needed_for_a_bare_majority() {
        assert!(!loses_quorum(1, &[1, 2, 3], &[]));
        assert!(loses_quorum(1, &[1, 2, 3], &[2]));
        assert!(!loses_quorum(2, &[1, 2, 3], &[2]), "it is down already");
        assert!(!loses_quorum(4, &[1, 2, 3], &[2]), "it is no voter");
        assert!(loses_quorum(1, &[1, 2], &[]) && loses_quorum(1, &[1], &[]));
    }

    #[test]
    fn a_replica_is_needed_for_the_minimum_isr_and_as_the_last_intact_copy() {
        let partition = Partition {
            isr_nodes: vec![1, 2, 3],
            ..Partition::default()
        };
        let needs = |min_isr, live: &[i32], faulty: &[i32]| {
            is_needed(1, &partition, min_isr, live, |id| faulty.contains(&id))
        };
        assert!(!needs(2, &[1, 2, 3], &[2]));
        assert!(needs(3, &[1, 2, 3], &[]));
        assert!(needs(2, &[1, 2], &[]), "broker 3 is not fenced yet");
        assert!(needs(1, &[1, 2, 3], &[2, 3]));
    }
}
