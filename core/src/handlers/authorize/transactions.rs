//! The rules of the producer id and transaction APIs.

use alloc::vec::Vec;

use super::{Guard, Verdict, refused};
use crate::error::ErrorCode;
use crate::handlers::transactions::{exists, rows};
use crate::handlers::txn_offsets::refused_topics;
use crate::security::Operation::{Alter, ClusterAction, Describe, IdempotentWrite, Read, Write};
use crate::security::Resource::{Cluster, Group, Topic, TransactionalId};
use crate::wire::Str;
use crate::wire::generated::describe_transactions_response::TransactionState;
use crate::wire::generated::write_txn_markers_response::{
    WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopicResult,
};
use crate::wire::generated::{
    AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, AddPartitionsToTxnRequest,
    AddPartitionsToTxnResponse, DescribeTransactionsRequest, DescribeTransactionsResponse,
    EndTxnRequest, EndTxnResponse, InitProducerIdRequest, InitProducerIdResponse,
    ListTransactionsRequest, ListTransactionsResponse, TxnOffsetCommitRequest,
    TxnOffsetCommitResponse, WriteTxnMarkersRequest, WriteTxnMarkersResponse,
};

/// Write on the transactional id. Without one: Write on any topic, or IdempotentWrite on the cluster.
pub(in crate::handlers) fn init_producer_id(
    guard: &mut Guard<'_>,
    request: &mut InitProducerIdRequest,
) -> Verdict<InitProducerIdResponse> {
    let (is_allowed, resource) = match &request.transactional_id {
        Some(id) => (guard.check(Write, TransactionalId, id), TransactionalId),
        None => (
            guard.access.allows_any(Write, Topic) || guard.check_cluster(IdempotentWrite),
            Cluster,
        ),
    };
    if is_allowed {
        return Verdict::Allow;
    }
    Verdict::Deny(InitProducerIdResponse {
        producer_id: -1,
        producer_epoch: -1,
        ..refused(resource.denied())
    })
}

/// Returns the error unless the client has Write on the transactional id and Read on the group.
fn offsets_error(guard: &mut Guard<'_>, id: &Str, group: &Str) -> Option<ErrorCode> {
    if !guard.check(Write, TransactionalId, id) {
        return Some(TransactionalId.denied());
    }
    (!guard.check(Read, Group, group)).then_some(Group.denied())
}

/// Write on the transactional id, and Read on the group.
pub(in crate::handlers) fn add_offsets_to_txn(
    guard: &mut Guard<'_>,
    request: &mut AddOffsetsToTxnRequest,
) -> Verdict<AddOffsetsToTxnResponse> {
    offsets_error(guard, &request.transactional_id, &request.group_id)
        .map_or(Verdict::Allow, |code| Verdict::Deny(refused(code)))
}

/// Write on the transactional id.
pub(in crate::handlers) fn end_txn(
    guard: &mut Guard<'_>,
    request: &mut EndTxnRequest,
) -> Verdict<EndTxnResponse> {
    match guard.check(Write, TransactionalId, &request.transactional_id) {
        true => Verdict::Allow,
        false => Verdict::Deny(refused(TransactionalId.denied())),
    }
}

/// Write on the transactional id, and Read on the group and on each topic.
pub(in crate::handlers) fn txn_offset_commit(
    guard: &mut Guard<'_>,
    request: &mut TxnOffsetCommitRequest,
) -> Verdict<TxnOffsetCommitResponse> {
    if let Some(code) = offsets_error(guard, &request.transactional_id, &request.group_id) {
        return Verdict::Deny(refused_topics(&request.topics, code));
    }
    let by_id = guard.version >= 6;
    let denied: Vec<_> = request
        .topics
        .extract_if(.., |topic| {
            !guard.check_topic(Read, by_id, &topic.name, topic.topic_id)
        })
        .collect();
    // The handler would add the group to the transaction, even for no offset.
    if request.topics.is_empty() {
        return Verdict::Deny(refused_topics(&denied, Topic.denied()));
    }
    Verdict::unless(denied, |topics| refused_topics(&topics, Topic.denied()))
}

/// Describe on each transactional id. A topic is listed with Describe on it.
pub(in crate::handlers) fn describe_transactions(
    guard: &mut Guard<'_>,
    request: &mut DescribeTransactionsRequest,
) -> Verdict<DescribeTransactionsResponse> {
    let denied =
        guard.remove_denied_names(&mut request.transactional_ids, Describe, TransactionalId);
    let rows = denied.iter().map(|id| TransactionState {
        transactional_id: id.detach(),
        error_code: TransactionalId.denied().code(),
        ..Default::default()
    });
    Verdict::unless(rows.collect(), |transaction_states| {
        DescribeTransactionsResponse {
            transaction_states,
            ..Default::default()
        }
    })
    .filtered()
}

/// A transactional id is listed with Describe on it.
pub(in crate::handlers) fn list_transactions(
    _: &mut Guard<'_>,
    _: &mut ListTransactionsRequest,
) -> Verdict<ListTransactionsResponse> {
    Verdict::Restrict(None)
}

/// Write on the transactional id and on every topic. From version 4 on it is an inter-broker API, and needs ClusterAction.
pub(in crate::handlers) fn add_partitions_to_txn(
    guard: &mut Guard<'_>,
    request: &mut AddPartitionsToTxnRequest,
) -> Verdict<AddPartitionsToTxnResponse> {
    if guard.version >= 4 {
        return match guard.check_cluster(ClusterAction) {
            true => Verdict::Allow,
            false => Verdict::Deny(AddPartitionsToTxnResponse {
                error_code: Cluster.denied().code(),
                ..Default::default()
            }),
        };
    }
    let topics = &request.v3_and_below_topics;
    let may_write = guard.check(
        Write,
        TransactionalId,
        &request.v3_and_below_transactional_id,
    );
    if may_write
        && topics
            .iter()
            .all(|topic| guard.check(Write, Topic, &topic.name))
    {
        return Verdict::Allow;
    }
    let code =
        |partition: &(Str, i32)| match (may_write, guard.access.allows(Write, Topic, &partition.0))
        {
            (false, _) => TransactionalId.denied(),
            (true, false) => Topic.denied(),
            (true, true) if exists(guard.image, partition) => ErrorCode::OperationNotAttempted,
            (true, true) => ErrorCode::UnknownTopicOrPartition,
        };
    Verdict::Deny(AddPartitionsToTxnResponse {
        results_by_topic_v3_and_below: rows(topics, guard.version, |partitions| {
            partitions.iter().map(code).collect()
        }),
        ..Default::default()
    })
}

/// Alter or ClusterAction on the cluster.
pub(in crate::handlers) fn write_txn_markers(
    guard: &mut Guard<'_>,
    request: &mut WriteTxnMarkersRequest,
) -> Verdict<WriteTxnMarkersResponse> {
    if guard.access.allows_cluster(Alter) || guard.check_cluster(ClusterAction) {
        return Verdict::Allow;
    }
    let markers = request.markers.iter().map(|marker| {
        let topics = marker.topics.iter().map(|topic| {
            let rows = topic.partition_indexes.iter().map(|&partition_index| {
                WritableTxnMarkerPartitionResult {
                    partition_index,
                    error_code: Cluster.denied().code(),
                    ..Default::default()
                }
            });
            WritableTxnMarkerTopicResult {
                name: topic.name.detach(),
                partitions: rows.collect(),
                ..Default::default()
            }
        });
        WritableTxnMarkerResult {
            producer_id: marker.producer_id,
            topics: topics.collect(),
            ..Default::default()
        }
    });
    Verdict::Deny(WriteTxnMarkersResponse {
        markers: markers.collect(),
        ..Default::default()
    })
}
