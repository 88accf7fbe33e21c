//! Starts, cancels and lists reassignments.

use highwater_client::health::Reports;
use highwater_client::{Client, Error, Topic, Whom};
use highwater_core::ErrorCode;
use highwater_core::wire::generated::alter_partition_reassignments_request::{
    ReassignablePartition, ReassignableTopic,
};
use highwater_core::wire::generated::list_partition_reassignments_response::OngoingPartitionReassignment;
use highwater_core::wire::generated::{
    AlterPartitionReassignmentsRequest, ListPartitionReassignmentsRequest,
};
use serde::Serialize;

use super::log_dirs::{self, Sizes};
use super::topics;
use crate::out::{Failure, warn};

/// Keeps a request's metadata command far below the controller's limit.
const PARTITIONS_PER_REQUEST: usize = 5_000;

/// A topic, a partition, and its target replicas or `None` to cancel.
pub(crate) type Order = (String, i32, Option<Vec<i32>>);

/// A reassignment in progress.
#[derive(Serialize)]
pub(crate) struct Move {
    pub(crate) topic: String,
    pub(crate) partition: i32,
    replicas: Vec<i32>,
    adding: Vec<i32>,
    removing: Vec<i32>,
    pub(crate) bytes_left: u64,
    /// The leader's size is unknown, so `bytes_left` means nothing.
    pub(crate) is_size_unknown: bool,
    pub(crate) stuck: Option<String>,
}

/// Sends the orders, which must be sorted by topic.
pub(crate) async fn submit(client: &mut Client, orders: &[Order]) -> Result<(), Failure> {
    for orders in orders.chunks(PARTITIONS_PER_REQUEST) {
        let topics = orders.chunk_by(|one, next| one.0 == next.0).map(|orders| {
            let row = |(_, number, replicas): &Order| ReassignablePartition {
                partition_index: *number,
                replicas: replicas.clone(),
            };
            ReassignableTopic {
                name: orders[0].0.as_str().into(),
                partitions: orders.iter().map(row).collect(),
            }
        });
        let request = AlterPartitionReassignmentsRequest {
            topics: topics.collect(),
            ..AlterPartitionReassignmentsRequest::default()
        };
        let what = "cannot reassign partitions";
        let response = client
            .ask(Whom::Anyone, what, &request, |response| {
                (response.error_code, response.error_message.clone())
            })
            .await?;
        for topic in &response.responses {
            // A reassignment can end before its cancellation arrives.
            let ok = [0, ErrorCode::NoReassignmentInProgress.code()];
            if let Some(row) = topic
                .partitions
                .iter()
                .find(|row| !ok.contains(&row.error_code))
            {
                let error = Error::refused(
                    format!("{}-{}", topic.name, row.partition_index),
                    row.error_code,
                    row.error_message.as_deref(),
                );
                return Err(Failure::Said(format!(
                    "{error}; `highwater cluster moves` lists what is in progress"
                )));
            }
        }
    }
    Ok(())
}

pub(crate) async fn list(client: &mut Client, topics: &[Topic]) -> Result<Vec<Move>, Failure> {
    let request = ListPartitionReassignmentsRequest::default();
    let what = "cannot list the reassignments";
    let response = client
        .ask(Whom::Anyone, what, &request, |response| {
            (response.error_code, response.error_message.clone())
        })
        .await?;
    if response.topics.is_empty() {
        return Ok(Vec::new());
    }
    let (live, sizes) = (client.brokers().await?, log_dirs::sizes(client).await?);
    let (mut moves, reports) = (Vec::new(), Reports::read(client, &live, &warn).await);
    for moving in response.topics {
        let topic = topics
            .iter()
            .find(|topic| topics::name(topic) == moving.name.as_str());
        moves.extend(moving.partitions.into_iter().map(|row| {
            assess(
                moving.name.to_string(),
                row,
                topic,
                &live,
                (&sizes, &reports),
            )
        }));
    }
    Ok(moves)
}

fn assess(
    topic: String,
    row: OngoingPartitionReassignment,
    described: Option<&Topic>,
    live: &[i32],
    (sizes, reports): (&Sizes, &Reports),
) -> Move {
    let partition = described.and_then(|topic| {
        topic
            .partitions
            .iter()
            .find(|one| one.partition_index == row.partition_index)
    });
    let (leader, isr) = partition.map_or((-1, &[][..]), |partition| {
        (partition.leader_id, &partition.isr_nodes)
    });
    let size = |broker: i32| {
        sizes
            .get(&(topic.clone(), row.partition_index, broker))
            .map_or(0, |size| size.unsigned_abs())
    };
    let copying = Vec::from_iter(
        row.adding_replicas
            .iter()
            .copied()
            .filter(|id| !isr.contains(id)),
    );
    let bytes_left = copying
        .iter()
        .map(|id| size(leader).saturating_sub(size(*id)))
        .sum();
    let staying = row
        .replicas
        .iter()
        .filter(|id| !row.removing_replicas.contains(id));
    let label = format!("{topic}-{}", row.partition_index);
    let are_all_faulty = staying.clone().all(|id| reports.is_faulty(&label, *id));
    let missing = Vec::from_iter(staying.filter(|id| !isr.contains(id)));
    let stuck = match copying.iter().find(|id| !live.contains(id)) {
        _ if leader < 0 => Some("the partition has no leader to copy from".to_owned()),
        Some(down) => Some(format!("broker {down} is down")),
        None if are_all_faulty => {
            Some("all of its target replicas are corrupt or have failed".to_owned())
        }
        None if !copying.is_empty() && reports.is_faulty(&label, leader) => Some(format!(
            "the replica of its leader {leader} is corrupt or has failed"
        )),
        None if copying.is_empty() && !missing.is_empty() => Some(format!(
            "too few of its target replicas are in the ISR: it waits for {missing:?}"
        )),
        None => None,
    };
    let leader_size = sizes.get(&(topic.clone(), row.partition_index, leader));
    Move {
        is_size_unknown: leader_size.is_none() && !copying.is_empty(),
        topic,
        partition: row.partition_index,
        replicas: row.replicas,
        adding: row.adding_replicas,
        removing: row.removing_replicas,
        bytes_left,
        stuck,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_size_of_a_move_without_a_leader_is_unknown() {
        let row = OngoingPartitionReassignment {
            replicas: vec![1, 2],
            adding_replicas: vec![2],
            ..Default::default()
        };
        let known = (&Sizes::new(), &Reports::default());
        assert!(assess("t".into(), row, None, &[2], known).is_size_unknown);
    }
}
