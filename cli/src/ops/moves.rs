//! Starts, cancels and lists reassignments.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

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

use super::configs::{self, Kind};
use super::log_dirs::{self, Sizes};
use super::stalls::Copying;
use super::topics;
use crate::out::{Failure, warn};

/// Keeps a request's metadata command far below the controller's limit.
const PARTITIONS_PER_REQUEST: usize = 5_000;

/// A topic, a partition, and its target replicas or `None` to cancel.
pub(crate) type Order = (String, i32, Option<Vec<i32>>);

/// A reassignment in progress.
#[derive(Serialize, Default)]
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
    /// No cause is known, and [`Stalls`](super::stalls::Stalls) has not measured the progress yet.
    pub(crate) is_progress_unknown: bool,
    #[serde(skip)]
    pub(crate) copying: Vec<Copying>,
    #[serde(skip)]
    pub(crate) leader: i32,
}

/// Tells the controller to add no replicas to a topic by itself, even if no partition is reassigned.
pub(crate) async fn fix_replicas(client: &mut Client, topic: &str) -> Result<(), Failure> {
    let request = AlterPartitionReassignmentsRequest {
        fixed_topics: vec![topic.into()],
        ..AlterPartitionReassignmentsRequest::default()
    };
    let what = "cannot set the replication factor";
    client
        .ask(Whom::Anyone, what, &request, |response| {
            (response.error_code, response.error_message.clone())
        })
        .await?;
    Ok(())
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
    add_limits(client, &mut moves, topics).await;
    Ok(moves)
}

/// Adds the throttles and the free space, which may explain a stall. They are only hints, so a failed request is ignored.
async fn add_limits(client: &mut Client, moves: &mut [Move], topics: &[Topic]) {
    let (mut settings, mut free) = (BTreeMap::new(), BTreeMap::new());
    for one in moves.iter_mut().filter(|one| one.stuck.is_none()) {
        for copy in &mut one.copying {
            for (broker, key) in [
                (copy.broker, "follower.replication.throttled.rate"),
                (copy.broker, "catchup.replication.throttled.rate"),
                (one.leader, "leader.replication.throttled.rate"),
            ] {
                if let Entry::Vacant(entry) = settings.entry(broker) {
                    let read =
                        configs::read(client, Kind::Broker, &broker.to_string(), false).await;
                    entry.insert(read.unwrap_or_default());
                }
                let rate = settings[&broker].iter().find(|it| it.name == key);
                if let Some(rate) = rate.and_then(|it| it.value.as_ref()) {
                    copy.throttles
                        .push(format!("{key}={rate} on broker {broker}"));
                }
            }
            if let Entry::Vacant(entry) = free.entry(copy.broker) {
                // Any one topic keeps the response small.
                let read = log_dirs::read_of(client, copy.broker, topics.first()).await;
                let usable = read.into_iter().flatten().map(|it| it.usable_bytes).max();
                entry.insert(usable.and_then(|bytes| u64::try_from(bytes).ok()));
            }
            copy.free_bytes = free[&copy.broker];
        }
    }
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
            .map(|size| size.unsigned_abs())
    };
    let copying = Vec::from_iter(
        row.adding_replicas
            .iter()
            .copied()
            .filter(|id| !isr.contains(id)),
    );
    let bytes_left = copying
        .iter()
        .map(|id| {
            size(leader)
                .unwrap_or(0)
                .saturating_sub(size(*id).unwrap_or(0))
        })
        .sum();
    let staying = row
        .replicas
        .iter()
        .filter(|id| !row.removing_replicas.contains(id));
    let label = format!("{topic}-{}", row.partition_index);
    let are_all_faulty = staying.clone().all(|id| reports.is_faulty(&label, *id));
    let missing = Vec::from_iter(staying.filter(|id| !isr.contains(id)));
    let faulty = copying.iter().find(|id| reports.is_faulty(&label, **id));
    let away = row.removing_replicas.iter().find(|id| !isr.contains(id));
    let stuck = match copying.iter().chain([&leader]).find(|id| !live.contains(id)) {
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
        None if copying.is_empty() => away.map(|id| {
            format!("it may be waiting for broker {id} after an unclean election: start that broker, or repeat the reassignment")
        }),
        None => faulty.map(|id| format!("the new replica on broker {id} is corrupt or has failed")),
    };
    let copying = Vec::from_iter(copying.into_iter().map(|broker| Copying {
        broker,
        size: size(broker),
        leader_size: size(leader),
        ..Copying::default()
    }));
    Move {
        is_size_unknown: size(leader).is_none() && !copying.is_empty(),
        is_progress_unknown: stuck.is_none(),
        copying,
        leader,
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

    #[test]
    fn a_known_cause_needs_no_measurement() {
        let stuck = |leader_id, isr: &[i32], live: &[i32]| {
            let row = OngoingPartitionReassignment {
                replicas: vec![1, 2],
                adding_replicas: vec![2],
                removing_replicas: vec![1],
                ..Default::default()
            };
            let mut topic = Topic::default();
            topic.partitions.resize_with(1, Default::default);
            topic.partitions[0].leader_id = leader_id;
            topic.partitions[0].isr_nodes = isr.into();
            let known = (&Sizes::new(), &Reports::default());
            assess("t".into(), row, Some(&topic), live, known).stuck
        };
        assert_eq!(stuck(1, &[1], &[1, 2]), None);
        assert_eq!(stuck(1, &[1], &[1]).unwrap(), "broker 2 is down");
        assert_eq!(stuck(1, &[1], &[2]).unwrap(), "broker 1 is down");
        assert!(
            stuck(2, &[2], &[2])
                .unwrap()
                .contains("broker 1 after an unclean election")
        );
    }
}
