//! WriteTxnMarkers: a coordinator, or an administrator, ends a transaction in partitions that this broker leads.
//!
//! A request that its coordinator has abandoned can still arrive, for example over a connection that a network partition has stalled. By
//! then a retry may have ended the transaction, and the producer may have opened its next one. If the producer keeps its epoch, nothing in
//! Kafka's request tells the two transactions apart. So a coordinator adds two things, and the leader rejects the delayed request:
//!
//! - The partition's topic id and leader epoch. They have changed if the retry went to another leader.
//! - The number of its broker's lost requests. If the retry went to this leader, it had a higher number.

use alloc::collections::{BTreeMap, BTreeSet};

use super::fetch::check_epoch;
use crate::coordinator::{BUMPED, Coordinators, Groups, reply_committed};
use crate::error::ErrorCode;
use crate::ids::{BrokerId, LogId};
use crate::image::Image;
use crate::protocol::{Asked, Origin, Response};
use crate::records::{CommitNumber, Marker};
use crate::replica::ReplicaTable;
use crate::turn::Turn;
use crate::wire::Uuid;
use crate::wire::generated::write_txn_markers_request::WritableTxnMarkerTopic;
use crate::wire::generated::write_txn_markers_response::{
    WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopicResult,
};
use crate::wire::generated::{WriteTxnMarkersRequest, WriteTxnMarkersResponse};

/// For each broker that has lost a request: the highest broker epoch and number of lost requests that it has sent.
///
/// Memory is enough, because a broker leads in new leader epochs after a restart.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct MarkerFences(BTreeMap<BrokerId, (i64, i64)>);

impl MarkerFences {
    /// Records a request's numbers, or fails if its sender has since sent higher ones. A sender that still waits for the request retries it.
    fn admit(&mut self, image: &Image, request: &WriteTxnMarkersRequest) -> Result<(), ErrorCode> {
        let sender = BrokerId(request.sender_id);
        let numbers = (request.sender_epoch, request.lost_requests);
        if self.0.get(&sender).is_some_and(|fence| numbers < *fence) {
            return Err(ErrorCode::TransactionCoordinatorFenced);
        }
        if request.lost_requests > 0 {
            if !image.brokers.contains_key(&sender) {
                return Err(ErrorCode::BrokerIdNotRegistered);
            }
            self.0.insert(sender, numbers);
        }
        Ok(())
    }
}

pub(crate) fn write_txn_markers(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    groups: &mut Coordinators<Groups>,
    fences: &mut MarkerFences,
    asked: &Asked,
    request: &WriteTxnMarkersRequest,
) {
    let admitted = match asked.client.origin {
        Origin::Broker => fences.admit(turn.image, request),
        Origin::Client => Ok(()),
    };
    // The coordinator stores them as evidence against a rollback.
    let reports_positions = asked.client.origin == Origin::Broker;
    let mut logs = BTreeSet::new();
    let mut response = WriteTxnMarkersResponse::default();
    for marker in &request.markers {
        let is_bumped = marker.transaction_version >= BUMPED;
        let producer = (marker.producer_id, marker.producer_epoch, is_bumped);
        let end = Marker {
            committed: marker.transaction_result,
            coordinator_epoch: marker.coordinator_epoch,
        };
        let number = CommitNumber::decode(marker.commit_number);
        let mut write = |topic: &WritableTxnMarkerTopic, row: usize| {
            admitted?;
            let log = target(turn.image, replicas, topic, row)?;
            let upto = replicas.appender(log).append_marker(
                turn,
                producer,
                end,
                (number, marker.next_may_be_open),
            )?;
            logs.insert(log);
            let (partition, mut result) = (
                replicas.partition(log),
                WritableTxnMarkerPartitionResult::default(),
            );
            let Some(upto) = upto else {
                return Ok(result);
            };
            groups.on_marker(log, marker.producer_id, end, upto);
            if let Some((leader, _)) = partition
                .leading()
                // A mirror appends no marker.
                .filter(|_| {
                    reports_positions && end.committed && !turn.image.is_mirror(&partition.topic)
                })
            {
                (result.topic_id, result.marker_offset, result.leader_epoch) =
                    (partition.topic_id, upto - 1, leader.epoch);
            }
            Ok::<_, ErrorCode>(result)
        };
        let topics = marker.topics.iter().map(|topic| {
            let rows = topic.partition_indexes.iter().enumerate();
            let rows = rows.map(|(row, &partition_index)| WritableTxnMarkerPartitionResult {
                partition_index,
                ..write(topic, row).unwrap_or_else(|code| WritableTxnMarkerPartitionResult {
                    error_code: code.code(),
                    ..WritableTxnMarkerPartitionResult::default()
                })
            });
            WritableTxnMarkerTopicResult {
                name: topic.name.detach(),
                partitions: rows.collect(),
                ..WritableTxnMarkerTopicResult::default()
            }
        });
        response.markers.push(WritableTxnMarkerResult {
            producer_id: marker.producer_id,
            topics: topics.collect(),
            ..WritableTxnMarkerResult::default()
        });
    }
    let response = Response::WriteTxnMarkers(response);
    reply_committed(turn, replicas, asked.id, logs, response);
}

/// Returns the log of one of a topic's rows, after checking the topic id and the leader epoch if the request has them.
fn target(
    image: &Image,
    replicas: &ReplicaTable,
    topic: &WritableTxnMarkerTopic,
    row: usize,
) -> Result<LogId, ErrorCode> {
    let known = image.topics.get(&topic.name);
    let known = known.ok_or(ErrorCode::UnknownTopicOrPartition)?;
    if topic.topic_id != Uuid::ZERO && topic.topic_id != known.id {
        return Err(ErrorCode::InconsistentTopicId);
    }
    let log = replicas.local(image, known.id, topic.partition_indexes[row])?;
    if let Some(&epoch) = topic.leader_epochs.get(row) {
        let partition = replicas.partition(log);
        let (leader, _) = partition.serving().ok_or_else(|| partition.unavailable())?;
        check_epoch(epoch, leader.epoch)?;
    }
    Ok(log)
}
